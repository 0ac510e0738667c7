"""A load balancer at one switch: the servers take turns at the connections to 10.0.0.100:80."""

from socket import inet_aton, inet_ntoa

from baton.app import PASS, App, Packet, RemovedFlow, Switch, Verdict
from dpkt.arp import ARP, ARP_OP_REPLY, ARP_OP_REQUEST
from dpkt.ethernet import ETH_TYPE_ARP, Ethernet
from dpkt.ip import IP
from dpkt.tcp import TCP

ADDRESS, MAC = "10.0.0.100", bytes.fromhex("020000000064")
SERVERS = (("10.0.0.2", "00:00:00:00:00:02", 2), ("10.0.0.3", "00:00:00:00:00:03", 3))

app = App()


@app.on_gained
def listen(switch: Switch) -> None:
    """Asks for new connections, and for ARP."""
    switch.flow(f"priority=30,tcp,nw_dst={ADDRESS},tp_dst=80,actions=controller")
    switch.flow(f"priority=30,arp,arp_tpa={ADDRESS},actions=controller")


@app.on_packet
def balance(switch: Switch, packet: Packet) -> Verdict | None:
    """Answers ARP, and gives each connection a flow in each direction."""
    arp, ip, tcp = packet.find(ARP), packet.find(IP), packet.find(TCP)
    if arp is not None and (arp.op, arp.tpa) == (ARP_OP_REQUEST, inet_aton(ADDRESS)):
        reply = ARP(op=ARP_OP_REPLY, sha=MAC, spa=arp.tpa, tha=arp.sha, tpa=arp.spa)
        switch.send(f"output:{packet.in_port}", Ethernet(src=MAC, dst=arp.sha, type=ETH_TYPE_ARP, data=reply))
        return None
    if ip is None or tcp is None or (inet_ntoa(ip.dst), tcp.dport) != (ADDRESS, 80):
        return PASS
    client = inet_ntoa(ip.src)
    if (key := f"{client}:{tcp.sport}") not in switch.state:
        switch.state[key] = switch.state["turn"] = (switch.state.get("turn", -1) + 1) % len(SERVERS)
    server, mac, port = SERVERS[switch.state[key]]
    there = f"mod_dl_dst:{mac},mod_nw_dst:{server},output:{port}"
    back = f"mod_dl_src:{MAC.hex(':')},mod_nw_src:{ADDRESS},output:{packet.in_port}"
    flow = "priority=40,idle_timeout=60,tcp"
    switch.flow(f"{flow},nw_src={server},tp_src=80,nw_dst={client},tp_dst={tcp.sport},actions={back}")
    switch.flow(f"{flow},send_flow_rem,nw_src={client},tp_src={tcp.sport},nw_dst={ADDRESS},tp_dst=80,actions={there}")
    switch.forward(there)
    return None


@app.on_flow_removed
def forget(switch: Switch, flow: RemovedFlow) -> None:
    """Forgets an idle connection."""
    switch.state.pop(f"{flow.fields['nw_src']}:{flow.fields['tp_src']}", None)
