"""Metered QoS: each sender of UDP to port 5001 gets a meter. `baton app set qos kbps 500` changes their rate."""

from baton.app import PASS, App, Packet, Switch, Verdict
from dpkt.udp import UDP

CLASS = "udp,tp_dst=5001"

app = App()


@app.on_gained
@app.on_change
def install(switch: Switch) -> None:
    """Asks for new senders, and limits the known ones."""
    switch.flow(f"priority=10,{CLASS},actions=controller")
    for sender in switch.state:
        limit(switch, sender)


@app.on_packet
def admit(switch: Switch, packet: Packet) -> Verdict:
    """Gives a new sender the next meter."""
    if (udp := packet.find(UDP)) is not None and udp.dport == 5001 and packet.src not in switch.state:
        switch.state[packet.src] = len(switch.state) + 1
        limit(switch, packet.src)
    return PASS


def limit(switch: Switch, sender: str) -> None:
    """Sends a sender's packets through its meter, and on to Baton's forwarding in table 200."""
    meter, kbps = switch.state[sender], switch.cluster.get("kbps", 1_000)
    switch.meter(f"meter={meter},kbps,burst,band=type=drop,rate={kbps},burst_size={max(kbps // 10, 16)}")
    switch.flow(f"priority=20,{CLASS},dl_src={sender},actions=meter:{meter},goto_table:200")
