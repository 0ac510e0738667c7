"""A DHCP server at every switch. The leases are in the cluster's state, so no address is given out twice."""

from socket import inet_aton

from baton.app import PASS, App, Packet, Switch, Verdict
from dpkt import UnpackError, dhcp
from dpkt.ethernet import Ethernet
from dpkt.ip import IP, IP_PROTO_UDP
from dpkt.udp import UDP

SERVER, MAC = inet_aton("10.0.0.254"), bytes.fromhex("0200000000fe")
POOL = [f"10.0.0.{it}" for it in range(10, 250)]
LEASE_S = 3_600
ANSWERS = {bytes([dhcp.DHCPDISCOVER]): dhcp.DHCPOFFER, bytes([dhcp.DHCPREQUEST]): dhcp.DHCPACK}

app = App()


@app.on_gained
def listen(switch: Switch) -> None:
    """Asks for what clients send."""
    switch.flow("priority=30,udp,tp_dst=67,actions=controller")


@app.on_packet
def serve(switch: Switch, packet: Packet) -> Verdict | None:
    """Leases an address. If another switch takes it first, nothing is sent, and this runs again."""
    if (udp := packet.find(UDP)) is None or udp.dport != 67:
        return PASS
    try:
        request = dhcp.DHCP(udp.data)
    except UnpackError:
        return None
    options, client = dict(request.opts), request.chaddr.hex(":")
    leases = {it: switch.cluster.get(it, ["", 0]) for it in POOL}
    usable = [it for it in POOL if leases[it][0] == client] or [it for it in POOL if leases[it][1] <= switch.time]
    if usable and (kind := ANSWERS.get(options.get(dhcp.DHCP_OPT_MSGTYPE, b""))):
        address = inet_aton(usable[0])
        if kind == dhcp.DHCPACK and options.get(dhcp.DHCP_OPT_REQ_IP, address) != address:
            kind = dhcp.DHCPNAK
        switch.compare_and_set(usable[0], [client, switch.time + LEASE_S])
        switch.send(f"output:{packet.in_port}", answer(request, kind, address))
    return None


def answer(request: dhcp.DHCP, kind: int, address: bytes) -> bytes:
    """Returns the frame that answers a request."""
    reply = dhcp.DHCP(op=dhcp.DHCP_OP_REPLY, xid=request.xid, chaddr=request.chaddr, yiaddr=int.from_bytes(address, "big"))
    reply.opts = (
        (dhcp.DHCP_OPT_MSGTYPE, bytes([kind])),
        (dhcp.DHCP_OPT_SERVER_ID, SERVER),
        (dhcp.DHCP_OPT_NETMASK, inet_aton("255.255.255.0")),
        (dhcp.DHCP_OPT_LEASE_SEC, LEASE_S.to_bytes(4, "big")),
    )
    udp = UDP(sport=67, dport=68, ulen=8 + len(bytes(reply)), data=bytes(reply))
    return bytes(Ethernet(src=MAC, dst=request.chaddr, data=IP(src=SERVER, dst=b"\xff" * 4, p=IP_PROTO_UDP, data=udp)))
