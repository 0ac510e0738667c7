from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class FromApp(_message.Message):
    __slots__ = ("hello", "replies", "busy_us", "is_stopped")
    HELLO_FIELD_NUMBER: _ClassVar[int]
    REPLIES_FIELD_NUMBER: _ClassVar[int]
    BUSY_US_FIELD_NUMBER: _ClassVar[int]
    IS_STOPPED_FIELD_NUMBER: _ClassVar[int]
    hello: Hello
    replies: _containers.RepeatedCompositeFieldContainer[Reply]
    busy_us: int
    is_stopped: bool
    def __init__(self, hello: _Optional[_Union[Hello, _Mapping]] = ..., replies: _Optional[_Iterable[_Union[Reply, _Mapping]]] = ..., busy_us: _Optional[int] = ..., is_stopped: _Optional[bool] = ...) -> None: ...

class Hello(_message.Message):
    __slots__ = ("name", "version", "oldest", "wants_ticks", "wants_network", "guards", "durable", "has_cluster_copy", "takes_updates")
    NAME_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    OLDEST_FIELD_NUMBER: _ClassVar[int]
    WANTS_TICKS_FIELD_NUMBER: _ClassVar[int]
    WANTS_NETWORK_FIELD_NUMBER: _ClassVar[int]
    GUARDS_FIELD_NUMBER: _ClassVar[int]
    DURABLE_FIELD_NUMBER: _ClassVar[int]
    HAS_CLUSTER_COPY_FIELD_NUMBER: _ClassVar[int]
    TAKES_UPDATES_FIELD_NUMBER: _ClassVar[int]
    name: str
    version: int
    oldest: int
    wants_ticks: bool
    wants_network: bool
    guards: bool
    durable: _containers.RepeatedScalarFieldContainer[str]
    has_cluster_copy: bool
    takes_updates: bool
    def __init__(self, name: _Optional[str] = ..., version: _Optional[int] = ..., oldest: _Optional[int] = ..., wants_ticks: _Optional[bool] = ..., wants_network: _Optional[bool] = ..., guards: _Optional[bool] = ..., durable: _Optional[_Iterable[str]] = ..., has_cluster_copy: _Optional[bool] = ..., takes_updates: _Optional[bool] = ...) -> None: ...

class ToApp(_message.Message):
    __slots__ = ("inputs", "level")
    INPUTS_FIELD_NUMBER: _ClassVar[int]
    LEVEL_FIELD_NUMBER: _ClassVar[int]
    inputs: _containers.RepeatedCompositeFieldContainer[Input]
    level: int
    def __init__(self, inputs: _Optional[_Iterable[_Union[Input, _Mapping]]] = ..., level: _Optional[int] = ...) -> None: ...

class Input(_message.Message):
    __slots__ = ("dpid", "number", "unix_ms", "load", "lost", "shared", "gained", "packet", "port", "flow_removed", "error", "tick", "changed", "timer", "result", "work", "request", "rewind", "update", "removal")
    DPID_FIELD_NUMBER: _ClassVar[int]
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    UNIX_MS_FIELD_NUMBER: _ClassVar[int]
    LOAD_FIELD_NUMBER: _ClassVar[int]
    LOST_FIELD_NUMBER: _ClassVar[int]
    SHARED_FIELD_NUMBER: _ClassVar[int]
    GAINED_FIELD_NUMBER: _ClassVar[int]
    PACKET_FIELD_NUMBER: _ClassVar[int]
    PORT_FIELD_NUMBER: _ClassVar[int]
    FLOW_REMOVED_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    TICK_FIELD_NUMBER: _ClassVar[int]
    CHANGED_FIELD_NUMBER: _ClassVar[int]
    TIMER_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    WORK_FIELD_NUMBER: _ClassVar[int]
    REQUEST_FIELD_NUMBER: _ClassVar[int]
    REWIND_FIELD_NUMBER: _ClassVar[int]
    UPDATE_FIELD_NUMBER: _ClassVar[int]
    REMOVAL_FIELD_NUMBER: _ClassVar[int]
    dpid: int
    number: int
    unix_ms: int
    load: Load
    lost: Empty
    shared: Shared
    gained: Empty
    packet: Packet
    port: Port
    flow_removed: str
    error: str
    tick: Empty
    changed: Empty
    timer: str
    result: Named
    work: Named
    request: Request
    rewind: Shared
    update: Update
    removal: Removal
    def __init__(self, dpid: _Optional[int] = ..., number: _Optional[int] = ..., unix_ms: _Optional[int] = ..., load: _Optional[_Union[Load, _Mapping]] = ..., lost: _Optional[_Union[Empty, _Mapping]] = ..., shared: _Optional[_Union[Shared, _Mapping]] = ..., gained: _Optional[_Union[Empty, _Mapping]] = ..., packet: _Optional[_Union[Packet, _Mapping]] = ..., port: _Optional[_Union[Port, _Mapping]] = ..., flow_removed: _Optional[str] = ..., error: _Optional[str] = ..., tick: _Optional[_Union[Empty, _Mapping]] = ..., changed: _Optional[_Union[Empty, _Mapping]] = ..., timer: _Optional[str] = ..., result: _Optional[_Union[Named, _Mapping]] = ..., work: _Optional[_Union[Named, _Mapping]] = ..., request: _Optional[_Union[Request, _Mapping]] = ..., rewind: _Optional[_Union[Shared, _Mapping]] = ..., update: _Optional[_Union[Update, _Mapping]] = ..., removal: _Optional[_Union[Removal, _Mapping]] = ...) -> None: ...

class Named(_message.Message):
    __slots__ = ("name", "json")
    NAME_FIELD_NUMBER: _ClassVar[int]
    JSON_FIELD_NUMBER: _ClassVar[int]
    name: str
    json: str
    def __init__(self, name: _Optional[str] = ..., json: _Optional[str] = ...) -> None: ...

class Request(_message.Message):
    __slots__ = ("method", "path", "body")
    METHOD_FIELD_NUMBER: _ClassVar[int]
    PATH_FIELD_NUMBER: _ClassVar[int]
    BODY_FIELD_NUMBER: _ClassVar[int]
    method: str
    path: str
    body: str
    def __init__(self, method: _Optional[str] = ..., path: _Optional[str] = ..., body: _Optional[str] = ...) -> None: ...

class Removal(_message.Message):
    __slots__ = ("reason", "table", "priority", "packets", "bytes", "seconds")
    REASON_FIELD_NUMBER: _ClassVar[int]
    TABLE_FIELD_NUMBER: _ClassVar[int]
    PRIORITY_FIELD_NUMBER: _ClassVar[int]
    PACKETS_FIELD_NUMBER: _ClassVar[int]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    SECONDS_FIELD_NUMBER: _ClassVar[int]
    reason: str
    table: int
    priority: int
    packets: int
    bytes: int
    seconds: float
    def __init__(self, reason: _Optional[str] = ..., table: _Optional[int] = ..., priority: _Optional[int] = ..., packets: _Optional[int] = ..., bytes: _Optional[int] = ..., seconds: _Optional[float] = ...) -> None: ...

class Empty(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class Load(_message.Message):
    __slots__ = ("state", "version", "ports")
    class StateEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: bytes
        def __init__(self, key: _Optional[str] = ..., value: _Optional[bytes] = ...) -> None: ...
    STATE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    PORTS_FIELD_NUMBER: _ClassVar[int]
    state: _containers.ScalarMap[str, bytes]
    version: int
    ports: _containers.RepeatedCompositeFieldContainer[Port]
    def __init__(self, state: _Optional[_Mapping[str, bytes]] = ..., version: _Optional[int] = ..., ports: _Optional[_Iterable[_Union[Port, _Mapping]]] = ...) -> None: ...

class Update(_message.Message):
    __slots__ = ("changes", "version", "ports")
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    PORTS_FIELD_NUMBER: _ClassVar[int]
    changes: _containers.RepeatedCompositeFieldContainer[Change]
    version: int
    ports: _containers.RepeatedCompositeFieldContainer[Port]
    def __init__(self, changes: _Optional[_Iterable[_Union[Change, _Mapping]]] = ..., version: _Optional[int] = ..., ports: _Optional[_Iterable[_Union[Port, _Mapping]]] = ...) -> None: ...

class Packet(_message.Message):
    __slots__ = ("in_port", "data", "table", "cookie", "vlan", "metadata")
    IN_PORT_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    TABLE_FIELD_NUMBER: _ClassVar[int]
    COOKIE_FIELD_NUMBER: _ClassVar[int]
    VLAN_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    in_port: int
    data: bytes
    table: int
    cookie: int
    vlan: int
    metadata: int
    def __init__(self, in_port: _Optional[int] = ..., data: _Optional[bytes] = ..., table: _Optional[int] = ..., cookie: _Optional[int] = ..., vlan: _Optional[int] = ..., metadata: _Optional[int] = ...) -> None: ...

class Port(_message.Message):
    __slots__ = ("number", "name", "is_up", "speed_kbps", "mac")
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    IS_UP_FIELD_NUMBER: _ClassVar[int]
    SPEED_KBPS_FIELD_NUMBER: _ClassVar[int]
    MAC_FIELD_NUMBER: _ClassVar[int]
    number: int
    name: str
    is_up: bool
    speed_kbps: int
    mac: str
    def __init__(self, number: _Optional[int] = ..., name: _Optional[str] = ..., is_up: _Optional[bool] = ..., speed_kbps: _Optional[int] = ..., mac: _Optional[str] = ...) -> None: ...

class Shared(_message.Message):
    __slots__ = ("cluster", "links", "hosts")
    class ClusterEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: Item
        def __init__(self, key: _Optional[str] = ..., value: _Optional[_Union[Item, _Mapping]] = ...) -> None: ...
    CLUSTER_FIELD_NUMBER: _ClassVar[int]
    LINKS_FIELD_NUMBER: _ClassVar[int]
    HOSTS_FIELD_NUMBER: _ClassVar[int]
    cluster: _containers.MessageMap[str, Item]
    links: _containers.RepeatedCompositeFieldContainer[Link]
    hosts: _containers.RepeatedCompositeFieldContainer[Host]
    def __init__(self, cluster: _Optional[_Mapping[str, Item]] = ..., links: _Optional[_Iterable[_Union[Link, _Mapping]]] = ..., hosts: _Optional[_Iterable[_Union[Host, _Mapping]]] = ...) -> None: ...

class Item(_message.Message):
    __slots__ = ("value", "revision")
    VALUE_FIELD_NUMBER: _ClassVar[int]
    REVISION_FIELD_NUMBER: _ClassVar[int]
    value: str
    revision: int
    def __init__(self, value: _Optional[str] = ..., revision: _Optional[int] = ...) -> None: ...

class Link(_message.Message):
    __slots__ = ("from_dpid", "from_port", "to_dpid", "to_port")
    FROM_DPID_FIELD_NUMBER: _ClassVar[int]
    FROM_PORT_FIELD_NUMBER: _ClassVar[int]
    TO_DPID_FIELD_NUMBER: _ClassVar[int]
    TO_PORT_FIELD_NUMBER: _ClassVar[int]
    from_dpid: int
    from_port: int
    to_dpid: int
    to_port: int
    def __init__(self, from_dpid: _Optional[int] = ..., from_port: _Optional[int] = ..., to_dpid: _Optional[int] = ..., to_port: _Optional[int] = ...) -> None: ...

class Host(_message.Message):
    __slots__ = ("mac", "vlan", "dpid", "port", "addresses")
    MAC_FIELD_NUMBER: _ClassVar[int]
    VLAN_FIELD_NUMBER: _ClassVar[int]
    DPID_FIELD_NUMBER: _ClassVar[int]
    PORT_FIELD_NUMBER: _ClassVar[int]
    ADDRESSES_FIELD_NUMBER: _ClassVar[int]
    mac: str
    vlan: int
    dpid: int
    port: int
    addresses: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, mac: _Optional[str] = ..., vlan: _Optional[int] = ..., dpid: _Optional[int] = ..., port: _Optional[int] = ..., addresses: _Optional[_Iterable[str]] = ...) -> None: ...

class Reply(_message.Message):
    __slots__ = ("dpid", "number", "passes", "commands", "changes", "error")
    DPID_FIELD_NUMBER: _ClassVar[int]
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    PASSES_FIELD_NUMBER: _ClassVar[int]
    COMMANDS_FIELD_NUMBER: _ClassVar[int]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    dpid: int
    number: int
    passes: bool
    commands: _containers.RepeatedCompositeFieldContainer[Command]
    changes: _containers.RepeatedCompositeFieldContainer[Change]
    error: str
    def __init__(self, dpid: _Optional[int] = ..., number: _Optional[int] = ..., passes: _Optional[bool] = ..., commands: _Optional[_Iterable[_Union[Command, _Mapping]]] = ..., changes: _Optional[_Iterable[_Union[Change, _Mapping]]] = ..., error: _Optional[str] = ...) -> None: ...

class Change(_message.Message):
    __slots__ = ("key", "value")
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    key: str
    value: bytes
    def __init__(self, key: _Optional[str] = ..., value: _Optional[bytes] = ...) -> None: ...

class Command(_message.Message):
    __slots__ = ("flow", "forward", "send", "set", "declare", "group", "meter", "timer", "ask", "work", "respond", "port", "move_to", "at")
    FLOW_FIELD_NUMBER: _ClassVar[int]
    FORWARD_FIELD_NUMBER: _ClassVar[int]
    SEND_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    DECLARE_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    METER_FIELD_NUMBER: _ClassVar[int]
    TIMER_FIELD_NUMBER: _ClassVar[int]
    ASK_FIELD_NUMBER: _ClassVar[int]
    WORK_FIELD_NUMBER: _ClassVar[int]
    RESPOND_FIELD_NUMBER: _ClassVar[int]
    PORT_FIELD_NUMBER: _ClassVar[int]
    MOVE_TO_FIELD_NUMBER: _ClassVar[int]
    AT_FIELD_NUMBER: _ClassVar[int]
    flow: str
    forward: str
    send: Send
    set: Set
    declare: Declare
    group: str
    meter: str
    timer: Timer
    ask: Ask
    work: Named
    respond: Respond
    port: ChangePort
    move_to: int
    at: int
    def __init__(self, flow: _Optional[str] = ..., forward: _Optional[str] = ..., send: _Optional[_Union[Send, _Mapping]] = ..., set: _Optional[_Union[Set, _Mapping]] = ..., declare: _Optional[_Union[Declare, _Mapping]] = ..., group: _Optional[str] = ..., meter: _Optional[str] = ..., timer: _Optional[_Union[Timer, _Mapping]] = ..., ask: _Optional[_Union[Ask, _Mapping]] = ..., work: _Optional[_Union[Named, _Mapping]] = ..., respond: _Optional[_Union[Respond, _Mapping]] = ..., port: _Optional[_Union[ChangePort, _Mapping]] = ..., move_to: _Optional[int] = ..., at: _Optional[int] = ...) -> None: ...

class Timer(_message.Message):
    __slots__ = ("name", "after_ms", "repeats")
    NAME_FIELD_NUMBER: _ClassVar[int]
    AFTER_MS_FIELD_NUMBER: _ClassVar[int]
    REPEATS_FIELD_NUMBER: _ClassVar[int]
    name: str
    after_ms: int
    repeats: bool
    def __init__(self, name: _Optional[str] = ..., after_ms: _Optional[int] = ..., repeats: _Optional[bool] = ...) -> None: ...

class Ask(_message.Message):
    __slots__ = ("name", "question")
    NAME_FIELD_NUMBER: _ClassVar[int]
    QUESTION_FIELD_NUMBER: _ClassVar[int]
    name: str
    question: str
    def __init__(self, name: _Optional[str] = ..., question: _Optional[str] = ...) -> None: ...

class Respond(_message.Message):
    __slots__ = ("status", "json")
    STATUS_FIELD_NUMBER: _ClassVar[int]
    JSON_FIELD_NUMBER: _ClassVar[int]
    status: int
    json: str
    def __init__(self, status: _Optional[int] = ..., json: _Optional[str] = ...) -> None: ...

class Send(_message.Message):
    __slots__ = ("actions", "data")
    ACTIONS_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    actions: str
    data: bytes
    def __init__(self, actions: _Optional[str] = ..., data: _Optional[bytes] = ...) -> None: ...

class Set(_message.Message):
    __slots__ = ("key", "value", "expects")
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    EXPECTS_FIELD_NUMBER: _ClassVar[int]
    key: str
    value: str
    expects: int
    def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ..., expects: _Optional[int] = ...) -> None: ...

class Declare(_message.Message):
    __slots__ = ("dpid", "name", "flow")
    DPID_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    FLOW_FIELD_NUMBER: _ClassVar[int]
    dpid: int
    name: str
    flow: str
    def __init__(self, dpid: _Optional[int] = ..., name: _Optional[str] = ..., flow: _Optional[str] = ...) -> None: ...

class ChangePort(_message.Message):
    __slots__ = ("number", "action")
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    ACTION_FIELD_NUMBER: _ClassVar[int]
    number: int
    action: str
    def __init__(self, number: _Optional[int] = ..., action: _Optional[str] = ...) -> None: ...
