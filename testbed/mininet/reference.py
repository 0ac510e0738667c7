"""The reference model of a site: who receives a frame, judged from the user's file and the cabling alone.

It shares no code with Baton. VLANs follow ovs-vswitchd.conf.db(5), rules and gateways follow docs/rules.md, and each service its page.
A bond is one port, and the bridge of a segment is a switch that the file does not name.
"""

from dataclasses import dataclass, replace
from ipaddress import ip_address, ip_network

GATEWAY_MAC, SERVICE_MAC = "02:ba:70:00:00:01", "02:ba:5e:00:00:01"
SERVICES = {"ssh": 22, "telnet": 23, "http": 80}
# Words of ovs-ofctl that name an IP version and a protocol.
PROTOCOLS = {"ip": (4, None), "tcp": (4, "tcp"), "udp": (4, "udp"), "icmp": (4, "icmp")}
PROTOCOLS |= {"tcp6": (6, "tcp"), "udp6": (6, "udp")}

# The name of a switch, and the number of one of its ports.
Place = tuple[str, int]


@dataclass(frozen=True)
class Frame:
    """A frame as its sender emits it. `protocol` is arp, icmp, tcp or udp."""

    place: Place
    tag: int | None
    source_mac: str
    target_mac: str
    protocol: str
    source: str
    target: str
    source_port: int = 0
    target_port: int = 0
    is_reply: bool = False
    # Bytes of the packet, if it is long and whole.
    length: int = 0
    # The packet that an ICMP error is about.
    about: "Frame | None" = None

    def connection(self) -> tuple:
        """Returns what a request and its reply have in common."""
        if self.about:
            return self.about.connection()
        ends = [(self.source, self.source_port), (self.target, self.target_port)]
        return (self.protocol, *(reversed(ends) if self.is_reply else ends))


@dataclass(frozen=True)
class Host:
    place: Place
    tag: int | None
    vlan: int
    mac: str
    addresses: tuple[str, str]


class Port:
    """The VLANs of a port, from a text like `port=1,tag=10,trunks=20,30`. Without one, every frame passes as it is."""

    def __init__(self, text: str = "") -> None:
        settings = parse(text)
        self.native = int(settings["tag"][0]) if "tag" in settings else None
        self.trunks = {int(vlan) for vlan in settings.get("trunks", [])}
        # Without a mode, Baton reads `tag` with `trunks` as both.
        usual = "trunk" if self.native is None else "both" if self.trunks else "access"
        self.mode = settings.get("vlan_mode", [usual])[0]

    def carries(self, vlan: int) -> bool:
        if self.mode == "access":
            return vlan == self.native
        return vlan == self.native or vlan in self.trunks or not self.trunks and (vlan > 0 or self.mode == "trunk")

    def enter(self, tag: int | None) -> int | None:
        """Returns the VLAN of a frame that comes in; `None` if it is dropped."""
        if tag is not None and (self.mode == "access" or self.mode == "both" and tag not in self.trunks):
            return None
        vlan = tag or self.native or 0
        return vlan if self.carries(vlan) else None

    def tag_of(self, vlan: int) -> int | None:
        """Returns the tag with which a frame of a VLAN leaves."""
        return None if vlan == 0 or vlan == self.native and self.mode != "native-tagged" else vlan


class Site:
    """A network under one file. Where `cables` form a loop, switches may differ only in rules for their hosts' ports."""

    def __init__(self, file: dict, cables: list[tuple[Place, Place]], edges: list[Place]) -> None:
        self.file, self.cables, self.edges = file, cables, edges
        self.hosts: list[Host] = []
        self.connections: set[tuple] = set()

    def port(self, place: Place) -> Port:
        texts = self.file["switches"].get(place[0], {}).get("ports", [])
        unnamed = "tag=0" if texts else ""
        return Port(next((text for text in texts if parse(text)["port"] == [str(place[1])]), unnamed))

    def deliver(self, frame: Frame, has_rules: bool = True) -> set[tuple[Place, int | None]]:
        """Returns the ports that a frame leaves by, each with its tag there, and records its connection."""
        vlan, at, left = self.port(frame.place).enter(frame.tag), frame.place[0], set()
        passes = lambda frame, places: not has_rules or all(self.passes(frame, vlan, it) for it in places)
        sent, frame = frame, self.translated(frame)
        if vlan is None or sent != frame and not passes(sent, [frame.place]):
            return left
        receiver = self.next_hop(frame, vlan) if frame.target_mac == GATEWAY_MAC else None
        # Rules know a routed packet by the Ethernet addresses of its hosts.
        frame = replace(frame, target_mac=receiver.mac) if receiver else frame
        if not passes(frame, [frame.place]):
            return left
        for box in self.boxes(frame):
            if not passes(frame, self.arrivals(at, box[0])):
                return left
            at, left = box[0], left | {(box, None)}
        if receiver and frame.length > self.mtu(receiver.vlan) and ":" in frame.target:
            # The gateway of a segment is a switch beside its bridge, and judges the packet first.
            gateways = [far for far, (near, _) in self.cables if near == at and at not in self.file["switches"]]
            return left | {(frame.place, self.port(frame.place).tag_of(vlan))} if passes(frame, gateways[:1]) else left
        last = receiver.vlan if receiver else vlan
        places = [receiver.place] if receiver else [it for it in self.listeners(frame, vlan) if it != frame.place]
        return left | {(it, self.port(it).tag_of(last)) for it in places if passes(frame, self.arrivals(at, it[0])) and self.port(it).carries(last)}

    def section(self, name: str) -> dict:
        return self.file.get("apps", {}).get(name, {})

    def host_of(self, address: str) -> Host:
        return next(host for host in self.hosts if address in host.addresses)

    def mtu(self, vlan: int) -> int:
        return next(it.get("mtu", 1500) for it in self.file["gateways"] if it["vlan"] == vlan)

    def listeners(self, frame: Frame, vlan: int) -> list[Place]:
        if members := [self.host_of(it) for it in self.section("multicast").get(frame.target, [])]:
            return [host.place for host in members if host.vlan == vlan == members[0].vlan]
        return [host.place for host in self.hosts if (host.mac, host.vlan) == (frame.target_mac, vlan)] or self.edges

    def translated(self, frame: Frame) -> Frame:
        """Returns a frame for a virtual address as one for its only backend with a weight."""
        for it in self.section("addresses").values():
            if (it["address"].replace("[", "").replace("]", ""), it["protocol"]) == (f"{frame.target}:{frame.target_port}", frame.protocol):
                backend = max(it["backends"], key=it["backends"].get)
                is_beside = frame.target_mac == SERVICE_MAC and self.host_of(backend).vlan == self.port(frame.place).enter(frame.tag)
                return replace(frame, target=backend, target_port=it["backend_port"], target_mac=self.host_of(backend).mac if is_beside else GATEWAY_MAC)
        return frame

    def boxes(self, frame: Frame) -> list[Place]:
        """Returns the ports by which a frame goes to middleboxes, in order."""
        back = replace(frame, source=frame.target, target=frame.source, source_port=frame.target_port, target_port=frame.source_port)
        for it in self.section("chains").get("classes", []):
            for request, side, order in ((frame, "in", 1), (back, "out", -1)):
                if any(self.matches(it["match"], form, 0, frame.place) for form in [request, *(self.as_virtual(request) if it["through"] else [])]):
                    ports = [self.section("chains")["functions"][name][side].split(":") for name in it["through"][::order]]
                    return [(switch, int(port)) for switch, port in ports]
        return []

    def as_virtual(self, frame: Frame) -> list[Frame]:
        """Returns the frames for virtual addresses that could have become this one."""
        fits = lambda it: frame.target in it["backends"] and (it["backend_port"], it["protocol"]) == (frame.target_port, frame.protocol)
        ends = [it["address"].rsplit(":", 1) for it in self.section("addresses").values() if fits(it)]
        return [replace(frame, target=address.strip("[]"), target_port=int(port)) for address, port in ends]

    def next_hop(self, frame: Frame, vlan: int) -> Host:
        assert any(gateway["vlan"] == vlan for gateway in self.file["gateways"])
        routes = [route["via"] for route in self.file["routes"] if is_in(frame.target, route["to"])]
        return next(host for host in self.hosts if (routes or [frame.target])[0] in host.addresses)

    def arrivals(self, first: str, last: str) -> list[Place]:
        """Returns where a frame enters each later switch of a shortest path."""
        paths = {first: []}
        while last not in paths:
            for ends in self.cables:
                for (near, _), far in (ends, reversed(ends)):
                    if near in paths:
                        paths.setdefault(far[0], [*paths[near], far])
        has_loop = len(self.cables) >= len({switch for switch, _ in self.edges})
        return paths[last][-1:] if has_loop else paths[last]

    def passes(self, frame: Frame, vlan: int, place: Place) -> bool:
        """Returns whether the rules of a switch let a frame pass, which came from `vlan` and enters at `place`."""
        own, connection = self.file["switches"].get(place[0]), (place[0], frame.connection())
        if own is None or frame.is_reply and connection in self.connections:
            return True
        for rule in own.get("rules", []) + self.file["rules"]:
            if self.matches(rule.get("allow") or rule["deny"], frame, vlan, place):
                if "allow" in rule and rule.get("stateful") and not frame.is_reply:
                    self.connections.add(connection)
                return "allow" in rule
        return frame.protocol == "arp" or self.file["default"] == "allow"

    def matches(self, packets: str | dict, frame: Frame, vlan: int, place: Place) -> bool:
        if isinstance(packets, str):
            return all(has_field(name, values, frame, vlan, place) for name, values in parse(packets).items())
        return frame.protocol != "arp" and all(self.has_word(*word, frame, vlan) for word in packets.items())

    def has_word(self, name: str, value: object, frame: Frame, vlan: int) -> bool:
        values = value if isinstance(value, list) else [value]
        if name == "to" and str(value).startswith("02:"):
            return frame.target_mac == value
        if name in ("from", "to"):
            members = [member for it in values for member in self.file["sets"].get(it, [it])]
            return any(is_in(frame.source if name == "from" else frame.target, member) for member in members)
        if name in ("tcp", "udp"):
            return frame.protocol == name and has_port(frame.target_port, values)
        return {"proto": frame.protocol, "vlan": vlan}[name] in values


def has_field(name: str, values: list[str], frame: Frame, vlan: int, place: Place) -> bool:
    """Returns whether a frame fits one part of a match of ovs-ofctl."""
    if name in PROTOCOLS:
        version, protocol = PROTOCOLS[name]
        return frame.protocol != "arp" and ip_address(frame.source).version == version and protocol in (None, frame.protocol)
    if name in ("nw_src", "nw_dst"):
        return any(is_in(frame.source if name == "nw_src" else frame.target, value) for value in values)
    if name == "tp_dst":
        return has_port(frame.target_port, values)
    known = {"dl_src": [frame.source_mac], "dl_vlan": [str(vlan)], "in_port": [str(place[1]), port_name(place)]}
    return any(value in known[name] for value in values)


def has_port(port: int, values: list) -> bool:
    ranges = [str(SERVICES.get(value, value)).split("-") for value in values]
    return any(int(ends[0]) <= port <= int(ends[-1]) for ends in ranges)


def is_in(address: str, network: str) -> bool:
    return ip_address(address) in ip_network(network, strict=False)


def port_name(place: Place) -> str:
    return f"{place[0]}-eth{place[1]}"


def parse(text: str) -> dict[str, list[str]]:
    """Splits `a=1|2,b,c=3,4` into names and their values."""
    parts: dict[str, list[str]] = {}
    for word in filter(None, text.split(",")):
        name, _, values = word.partition("=")
        if name.isdigit():
            parts[next(reversed(parts))].append(name)
        else:
            parts[name] = values.split("|")
    return parts
