"""NAT for TCP and UDP at one switch: behind port 1, all other hosts appear as 10.0.0.200.

The table is durable, so no port is given out twice after a stop of all nodes.
"""

from socket import inet_aton, inet_ntoa

from baton.app import PASS, App, Packet, RemovedFlow, Switch, Verdict
from dpkt.arp import ARP, ARP_OP_REPLY, ARP_OP_REQUEST
from dpkt.ethernet import ETH_TYPE_ARP, Ethernet
from dpkt.ip import IP
from dpkt.tcp import TCP
from dpkt.udp import UDP

ADDRESS, MAC = "10.0.0.200", bytes.fromhex("0200000000c8")
UPLINK, ROUTER = 1, "00:00:00:00:00:01"
PORTS = range(20_000, 60_000)

app = App(durable=True)


@app.on_gained
def listen(switch: Switch) -> None:
    """Asks for what leaves, and for ARP."""
    switch.flow(f"priority=30,ip,dl_dst={ROUTER},actions=controller")
    switch.flow(f"priority=30,arp,arp_tpa={ADDRESS},actions=controller")


@app.on_packet
def translate(switch: Switch, packet: Packet) -> Verdict | None:
    """Answers ARP, and gives each inner socket an outer port."""
    arp, ip = packet.find(ARP), packet.find(IP)
    if arp is not None and (arp.op, arp.tpa) == (ARP_OP_REQUEST, inet_aton(ADDRESS)):
        reply = ARP(op=ARP_OP_REPLY, sha=MAC, spa=arp.tpa, tha=arp.sha, tpa=arp.spa)
        switch.send(f"output:{packet.in_port}", Ethernet(src=MAC, dst=arp.sha, type=ETH_TYPE_ARP, data=reply))
    elif ip is None or packet.dst != ROUTER:
        return PASS
    elif isinstance(ip.data, (TCP, UDP)):
        kind, host, port = "tcp" if isinstance(ip.data, TCP) else "udp", inet_ntoa(ip.src), ip.data.sport
        if (inner := f"{kind} {host} {port}") not in switch.state:
            switch.state[inner] = free = next(it for it in PORTS if str(it) not in switch.state)
            switch.state[str(free)] = inner
        outer, flow = switch.state[inner], f"priority=40,{kind}"
        out = f"mod_dl_src:{MAC.hex(':')},mod_nw_src:{ADDRESS},mod_tp_src:{outer},dec_ttl,output:{UPLINK}"
        back = f"mod_dl_dst:{packet.src},mod_nw_dst:{host},mod_tp_dst:{port},dec_ttl,output:{packet.in_port}"
        switch.flow(f"{flow},nw_dst={ADDRESS},tp_dst={outer},actions={back}")
        switch.flow(f"{flow},idle_timeout=300,send_flow_rem,dl_dst={ROUTER},nw_src={host},tp_src={port},actions={out}")
        switch.forward(out)
    return None


@app.on_flow_removed
def release(switch: Switch, flow: RemovedFlow) -> None:
    """Frees the port of an idle socket."""
    kind = "tcp" if "tcp" in flow.fields else "udp"
    if outer := switch.state.pop(f"{kind} {flow.fields['nw_src']} {flow.fields['tp_src']}", None):
        del switch.state[str(outer)]
        switch.flow(f"delete {kind},nw_dst={ADDRESS},tp_dst={outer}")
