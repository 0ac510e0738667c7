"""Blocks an IPv4 address for a while once it has tried many TCP ports within ten seconds.

Its section of the `apply` file may set `limit` and `block_s`.
"""

from ipaddress import IPv4Address

from baton.app import PASS, App, Packet, Switch, Verdict
from dpkt.ip import IP
from dpkt.tcp import TCP, TH_ACK, TH_SYN

WINDOW_S = 10

app = App()


@app.on_gained
def watch(switch: Switch) -> None:
    """Asks for the first packet of each connection."""
    switch.flow("priority=50,tcp,tcp_flags=+syn-ack,actions=controller")


@app.on_packet
def count(switch: Switch, packet: Packet) -> Verdict | None:
    """Notes what the sender tries, and blocks it at the limit."""
    ip, tcp = packet.find(IP), packet.find(TCP)
    if ip is None or tcp is None or tcp.flags & (TH_SYN | TH_ACK) != TH_SYN:
        return PASS
    config = {"limit": 20, "block_s": 60} | switch.cluster.get("config", {})
    source = str(IPv4Address(ip.src))
    seen = switch.state.get(source, {"since": switch.time, "tried": []})
    seen["tried"] = sorted({*seen["tried"], f"{IPv4Address(ip.dst)}:{tcp.dport}"})
    switch.state[source] = seen
    if len(seen["tried"]) < config["limit"]:
        return PASS
    switch.flow(f"priority=200,hard_timeout={config['block_s']},ip,nw_src={source},actions=drop")
    return None


@app.on_tick
def forget(switch: Switch) -> None:
    """Starts each count anew after its window."""
    for source, seen in switch.state.items():
        if seen["since"] + WINDOW_S <= switch.time:
            del switch.state[source]
