"""A slow detector: judges the sizes of each sender's pings in the background, while its packets go on."""

import statistics
import time
from socket import inet_ntoa

from baton.app import PASS, App, Packet, Switch, Verdict
from dpkt.icmp import ICMP, ICMP_ECHO
from dpkt.ip import IP

SAMPLES = 10

app = App(guards=False)


@app.on_gained
def watch(switch: Switch) -> None:
    """Asks for pings."""
    switch.flow("priority=30,icmp,icmp_type=8,actions=controller")


@app.on_packet
def sample(switch: Switch, packet: Packet) -> Verdict:
    """Collects sizes, until there are enough for the model."""
    ip, icmp = packet.find(IP), packet.find(ICMP)
    if ip is not None and icmp is not None and icmp.type == ICMP_ECHO:
        source = inet_ntoa(ip.src)
        switch.state.setdefault(source, []).append(len(packet.data))
        if len(switch.state[source]) == SAMPLES:
            switch.background(judge, (source, switch.state.pop(source)))
    return PASS


@app.worker
def judge(samples: tuple[str, list[int]]) -> str | None:
    """Returns the sender, if its pings look like a tunnel. The pause stands for a real model."""
    source, sizes = samples
    time.sleep(0.5)
    return source if statistics.median(sizes) > 1_000 else None


@app.on_result
def block(switch: Switch, _name: str, source: str | None) -> None:
    """Drops that sender's ICMP for ten minutes."""
    if source:
        switch.flow(f"priority=40,hard_timeout=600,icmp,nw_src={source},actions=drop")
