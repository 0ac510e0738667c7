"""The example applications under the test kit."""

from __future__ import annotations

from socket import inet_aton

from dpkt.dhcp import DHCP
from dpkt.ethernet import Ethernet
from dpkt.icmp import ICMP
from dpkt.ip import IP
from dpkt.tcp import TCP
from dpkt.udp import UDP
from test_app import EXAMPLES

from baton.app import Host, Link
from baton.app.testing import Network


def frame(src: int, dst: int, data: TCP | UDP | ICMP) -> bytes:
    protocol = {TCP: 6, UDP: 17, ICMP: 1}[type(data)]
    ip = IP(src=inet_aton(f"10.0.0.{src}"), dst=inet_aton(f"10.0.0.{dst}"), p=protocol, data=data)
    return bytes(Ethernet(src=src.to_bytes(6, "big"), dst=dst.to_bytes(6, "big"), data=ip))


def test_the_learning_switch_leaves_vlans_alone() -> None:
    assert Network(EXAMPLES / "learn.py").packet(1, frame(1, 2, TCP()), vlan=10) == ([], [], True)


def test_the_monitor_gets_its_answers_after_a_kill() -> None:
    network = Network(EXAMPLES / "monitor.py")
    for count in (1_000, 3_000):
        network.wait(0.5)
        network.kill_owner()
        network.answer("ports", [{"port": 1, "rx_bytes": count}])
    assert network.state["port 1"]["bits_per_s"] == 32_000


def test_a_path_is_installed_from_its_end() -> None:
    network = Network(EXAMPLES / "paths.py")
    network.discover([Link(1, 2, 2, 1), Link(2, 3, 3, 1)], [Host("00:00:00:00:00:02", 0, 3, 4, ())])
    network.move_switch()
    network.packet(1, frame(1, 2, TCP()))
    hops = [(dpid, kind, text[-1]) for dpid, kind, text in network.commands[-4:]]
    assert hops == [(3, "flow", "4"), (2, "flow", "3"), (1, "flow", "2"), (1, "forward", "2")]


def test_a_connection_stays_at_its_server() -> None:
    network, ports = Network(EXAMPLES / "balancer.py"), ""
    for port in (7, 8, 8, 9):
        ports += network.packet(1, frame(1, 100, TCP(sport=port, dport=80))).sent[0][0][-1]
        network.kill_owner()
    network.flow_removed("tcp,nw_src=10.0.0.1,tp_src=8")
    assert (ports, sorted(network.state)) == ("2332", ["10.0.0.1:7", "10.0.0.1:9", "turn"])


def test_nat_gives_no_port_twice_after_a_restart() -> None:
    network = Network(EXAMPLES / "nat.py")
    network.packet(2, frame(2, 1, UDP(sport=7)))
    network.restart_all()
    assert "mod_tp_src:20001" in network.packet(3, frame(3, 1, UDP(sport=7))).sent[0][0]
    assert network.flow_removed("udp,nw_src=10.0.0.2,tp_src=7").flows == ["delete udp,nw_dst=10.0.0.200,tp_dst=20000"]


def test_a_lease_lasts_until_it_expires() -> None:
    network = Network(EXAMPLES / "dhcp.py")

    def offer(client: int) -> object:
        network.kill_owner()
        discover = DHCP(chaddr=bytes([client] * 6), opts=[(53, b"\x01")])
        answer = network.packet(1, frame(client, 255, UDP(dport=67, data=discover)))
        return DHCP(Ethernet(answer.sent[0][1]).ip.udp.data).yiaddr % 256

    assert [offer(1), offer(2), offer(1)] == [10, 11, 10]
    network.wait(3_600)
    assert offer(3) == 10


def test_a_meter_follows_the_rate() -> None:
    network = Network(EXAMPLES / "qos.py")
    network.discover(hosts=[Host("00:00:00:00:00:02", 0, 1, 2, ())])
    network.set("kbps", 500)
    network.move_switch()
    assert network.commands[-2] == (1, "meter", "meter=2,kbps,burst,band=type=drop,rate=500,burst_size=50")
    assert network.packet(1, frame(1, 2, UDP(dport=5001))).flows[0].endswith("meter:2,output:2")


def test_each_failure_of_a_cable_counts_once() -> None:
    network = Network(EXAMPLES / "fast_failover.py")
    for is_up in (False, False, True, False):
        network.port(2, is_up=is_up)
        network.kill_owner()
    assert (network.commands[0][1], network.state) == ("group", {"down": {2}, "failures": 2})


def test_the_verdict_of_the_detector_survives_a_kill() -> None:
    network = Network(EXAMPLES / "detector.py")
    assert all(network.packet(1, frame(1, 2, ICMP(type=8, data=bytes(1_200)))).passes for _ in range(10))
    network.kill_owner()
    assert network.wait(1).flows == ["priority=40,hard_timeout=600,icmp,nw_src=10.0.0.1,actions=drop"]


def test_the_firewall_follows_its_endpoint() -> None:
    network = Network(EXAMPLES / "firewall.py")
    assert [network.request("PUT", f"/blocked/{it}").status for it in ("10.0.0.7", "x")] == [200, 400]
    network.restart_all()
    assert network.request("GET", "/blocked").json == ["10.0.0.7"]
    network.request("DELETE", "/blocked/10.0.0.7")
    assert network.flows[-1] == "delete ip,nw_src=10.0.0.7"
