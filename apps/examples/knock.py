"""Port knocking: SSH over IPv4 is closed to an address until it has sent UDP to three ports in order."""

from ipaddress import IPv4Address

from baton.app import PASS, App, Packet, Switch, Verdict
from dpkt.ip import IP
from dpkt.tcp import TCP
from dpkt.udp import UDP

KNOCKS = (7001, 7002, 7003)
OPEN_FOR_S = 3_600

app = App()


@app.on_gained
def close(switch: Switch) -> None:
    """Asks for knocks, and for all packets to SSH."""
    switch.flow("priority=100,tcp,tp_dst=22,actions=controller")
    for port in KNOCKS:
        switch.flow(f"priority=100,udp,tp_dst={port},actions=controller")


@app.on_packet
def guard(switch: Switch, packet: Packet) -> Verdict | None:
    """Counts the knocks of each address. They travel on, so that every switch on the way opens."""
    ip, udp, tcp = packet.find(IP), packet.find(UDP), packet.find(TCP)
    if ip is None:
        return PASS
    source = str(IPv4Address(ip.src))
    done, _ = switch.state.get(source, (0, 0))
    if udp is not None and udp.dport in KNOCKS and done < len(KNOCKS):
        done = done + 1 if udp.dport == KNOCKS[done] else int(udp.dport == KNOCKS[0])
        switch.state[source] = (done, switch.time + (OPEN_FOR_S if done == len(KNOCKS) else 10))
    return None if tcp is not None and tcp.dport == 22 and done < len(KNOCKS) else PASS


@app.on_tick
def forget(switch: Switch) -> None:
    """Forgets old knocks."""
    for source, (_, until) in switch.state.items():
        if until <= switch.time:
            del switch.state[source]
