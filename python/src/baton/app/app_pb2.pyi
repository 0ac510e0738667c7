from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class FromApp(_message.Message):
    __slots__ = ("hello", "replies", "busy_us")
    HELLO_FIELD_NUMBER: _ClassVar[int]
    REPLIES_FIELD_NUMBER: _ClassVar[int]
    BUSY_US_FIELD_NUMBER: _ClassVar[int]
    hello: Hello
    replies: _containers.RepeatedCompositeFieldContainer[Reply]
    busy_us: int
    def __init__(self, hello: _Optional[_Union[Hello, _Mapping]] = ..., replies: _Optional[_Iterable[_Union[Reply, _Mapping]]] = ..., busy_us: _Optional[int] = ...) -> None: ...

class Hello(_message.Message):
    __slots__ = ("name", "version", "oldest", "wants_ticks", "wants_network")
    NAME_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    OLDEST_FIELD_NUMBER: _ClassVar[int]
    WANTS_TICKS_FIELD_NUMBER: _ClassVar[int]
    WANTS_NETWORK_FIELD_NUMBER: _ClassVar[int]
    name: str
    version: int
    oldest: int
    wants_ticks: bool
    wants_network: bool
    def __init__(self, name: _Optional[str] = ..., version: _Optional[int] = ..., oldest: _Optional[int] = ..., wants_ticks: _Optional[bool] = ..., wants_network: _Optional[bool] = ...) -> None: ...

class ToApp(_message.Message):
    __slots__ = ("inputs",)
    INPUTS_FIELD_NUMBER: _ClassVar[int]
    inputs: _containers.RepeatedCompositeFieldContainer[Input]
    def __init__(self, inputs: _Optional[_Iterable[_Union[Input, _Mapping]]] = ...) -> None: ...

class Input(_message.Message):
    __slots__ = ("dpid", "number", "unix_ms", "load", "lost", "shared", "gained", "packet", "port", "flow_removed", "error", "tick", "changed")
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
    def __init__(self, dpid: _Optional[int] = ..., number: _Optional[int] = ..., unix_ms: _Optional[int] = ..., load: _Optional[_Union[Load, _Mapping]] = ..., lost: _Optional[_Union[Empty, _Mapping]] = ..., shared: _Optional[_Union[Shared, _Mapping]] = ..., gained: _Optional[_Union[Empty, _Mapping]] = ..., packet: _Optional[_Union[Packet, _Mapping]] = ..., port: _Optional[_Union[Port, _Mapping]] = ..., flow_removed: _Optional[str] = ..., error: _Optional[str] = ..., tick: _Optional[_Union[Empty, _Mapping]] = ..., changed: _Optional[_Union[Empty, _Mapping]] = ...) -> None: ...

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

class Packet(_message.Message):
    __slots__ = ("in_port", "data")
    IN_PORT_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    in_port: int
    data: bytes
    def __init__(self, in_port: _Optional[int] = ..., data: _Optional[bytes] = ...) -> None: ...

class Port(_message.Message):
    __slots__ = ("number", "name", "is_up")
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    IS_UP_FIELD_NUMBER: _ClassVar[int]
    number: int
    name: str
    is_up: bool
    def __init__(self, number: _Optional[int] = ..., name: _Optional[str] = ..., is_up: _Optional[bool] = ...) -> None: ...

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
    __slots__ = ("flow", "forward", "send", "set", "declare")
    FLOW_FIELD_NUMBER: _ClassVar[int]
    FORWARD_FIELD_NUMBER: _ClassVar[int]
    SEND_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    DECLARE_FIELD_NUMBER: _ClassVar[int]
    flow: str
    forward: str
    send: Send
    set: Set
    declare: Declare
    def __init__(self, flow: _Optional[str] = ..., forward: _Optional[str] = ..., send: _Optional[_Union[Send, _Mapping]] = ..., set: _Optional[_Union[Set, _Mapping]] = ..., declare: _Optional[_Union[Declare, _Mapping]] = ...) -> None: ...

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
