"""Metered QoS: all UDP to port 5001 of a host shares one meter. `baton app set qos kbps 500` changes their rate."""

from baton.app import PASS, App, Packet, Switch, Verdict
from dpkt.udp import UDP

CLASS = "udp,tp_dst=5001"

app = App(network=True)


@app.on_gained
@app.on_change
def install(switch: Switch) -> None:
    """Gives each port with a host a meter of the same number."""
    kbps = switch.cluster.get("kbps", 1_000)
    for port in sorted({host.port for host in switch.hosts if host.dpid == switch.dpid}):
        switch.meter(f"meter={port},kbps,burst,band=type=drop,rate={kbps},burst_size={max(kbps // 10, 16)}")
    switch.flow(f"priority=30,{CLASS},actions=controller")


@app.on_packet
def admit(switch: Switch, packet: Packet) -> Verdict:
    """Sends the further packets of a sender through the receiver's meter."""
    if (udp := packet.find(UDP)) is not None and udp.dport == 5001 and not packet.vlan:
        for host in switch.hosts:
            if (host.mac, host.dpid, host.vlan) == (packet.dst, switch.dpid, 0):
                match = f"{CLASS},in_port={packet.in_port},vlan_tci=0,dl_dst={host.mac}"
                switch.flow(f"priority=40,idle_timeout=10,{match},actions=meter:{host.port},output:{host.port}")
    return PASS
