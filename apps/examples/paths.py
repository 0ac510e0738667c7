"""Shortest paths for IPv4, with timeouts. A whole path is installed before its first packet is sent.

Baton's forwarding carries ARP, and so finds the hosts.
"""

from baton.app import PASS, App, Host, Packet, Switch, Verdict
from dpkt.ip import IP

IDLE_S = 5

app = App(network=True)


@app.on_gained
@app.on_change
def start_over(switch: Switch) -> None:
    """Asks for packets without a path, and drops the paths when the network has changed."""
    network = sorted(map(tuple, switch.links)), sorted((it.mac, it.dpid, it.port) for it in switch.hosts)
    if switch.state.get("network") != network:
        switch.state["network"] = network
        switch.flow("delete ip")
    switch.flow("priority=30,ip,actions=controller")


@app.on_packet
def route(switch: Switch, packet: Packet) -> Verdict | None:
    """Installs a path from its end to its beginning."""
    host = next((it for it in switch.hosts if it.mac == packet.dst and not it.vlan), None)
    if packet.vlan or packet.find(IP) is None or host is None or not (hops := path_to(host, switch)):
        return PASS
    pair = f"ip,dl_src={packet.src},dl_dst={packet.dst}"
    for dpid, port in hops:
        switch.at(dpid).flow(f"priority=40,idle_timeout={IDLE_S},{pair},actions=output:{port}")
    switch.forward(f"output:{hops[-1][1]}")
    return None


def path_to(host: Host, switch: Switch) -> list[tuple[int, int]]:
    """Returns each switch with its way out, the host's first."""
    paths, reached = {host.dpid: [(host.dpid, host.port)]}, [host.dpid]
    for dpid in reached:
        for link in switch.links:
            if link.to_dpid == dpid and link.from_dpid not in paths:
                paths[link.from_dpid] = [*paths[dpid], (link.from_dpid, link.from_port)]
                reached.append(link.from_dpid)
    return paths.get(switch.dpid, [])
