"""A site with stateful rules and routing, on the datapath that the plugin chooses, with the offloads that veth has by default.

    h1 ── s1 ── s2 ── h2    VLAN 10
                 └─── h3    VLAN 20
"""

import re
import socket
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import baton
from baton import enter_network, master_port
from harness import Net, kill, metric
from mininet.topo import Topo

GATEWAY = "10.0.10.1"
ADDRESSES = {"h1": "10.0.10.11", "h2": "10.0.10.12", "h3": "10.0.20.13"}
FILE = """
switches:
  s1: { ports: ["port=1,tag=10"] }
  s2: { ports: ["port=1,tag=10", "port=2,tag=20"] }
rules:
  - allow: { from: [10.0.10.11, 10.0.10.100], tcp: 80 }
  - allow: { from: 10.0.10.11, proto: icmp }
stateful: true
default: deny
gateways: [{ vlan: 10, address: 10.0.10.1/24 }, { vlan: 20, address: 10.0.20.1/24 }]
"""
# An emulated processor runs three nodes of a debug build.
TIMING = "[timing]\nheartbeat_ms = 500\nlease_ms = 6000\ndetect_ms = 6600\nelection_min_ms = 3000\nelection_max_ms = 4000\n"
LIMIT_S = 30


def wait_until(what, condition, limit_s=2 * LIMIT_S, wait=baton.wait_until):
    """As the plugin's, with longer pauses: in an emulated machine, a second of work costs ten of the host, and a pause costs nothing."""
    wait(what, lambda: condition() or time.sleep(0.7), limit_s)


baton.wait_until = wait_until


class Cables(Topo):
    def build(self):
        switches = {"h1": self.addSwitch("s1"), "h2": self.addSwitch("s2"), "h3": "s2"}
        for name, address in ADDRESSES.items():
            gateway = address.rpartition(".")[0] + ".1"
            self.addLink(self.addHost(name, ip=f"{address}/24", defaultRoute=f"via {gateway}"), switches[name])
        self.addLink("s1", "s2")


class Site(Net):
    """The site; `more` is added to its file."""

    def __init__(self, more="", **switch_options):
        super().__init__(Cables(), TIMING, wait_for_hosts=False, **switch_options)
        self.text = FILE + more

    def start(self):
        super().start()
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            Path(file.name).write_text(self.text)
            self.cluster.ask("apply", "-f", file.name)
        for address in (GATEWAY, ADDRESSES["h2"], ADDRESSES["h3"]):
            wait_until(f"an answer from {address}", lambda address=address: is_answered(self["h1"], address))

    def stop(self):
        # A node that is asked to end first hands its switches over.
        kill(self.cluster, list(self.cluster.processes))
        super().stop()

    def owner(self, switch):
        """Returns the node that is master at a switch, as Open vSwitch says."""
        return {port: node for node, port in self.cluster.openflow_ports()}.get(master_port(switch))

    def too_long(self):
        """Returns how many packets each running node has dropped for their length."""
        return [metric(self.cluster, node, "baton_packet_ins_too_long_total") for node in self.cluster.processes]


def is_answered(host, address, size=56, wait_s=2):
    return " 1 received" in host.cmd(f"ping -n -c 1 -W {wait_s} -s {size} {address}")


def sessions_begun():
    """Returns how often Open vSwitch has connected to a node."""
    return len(re.findall(r"<->(?:tcp|ssl):\S+ connected", Path("/var/log/openvswitch/ovs-vswitchd.log").read_text()))


def socket_at(host, kind=socket.SOCK_STREAM):
    """Returns a socket in the network of a host."""
    with ThreadPoolExecutor(1) as visitor:
        visitor.submit(enter_network, host.pid).result()
        made = visitor.submit(socket.socket, socket.AF_INET, kind).result()
    made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    made.settimeout(LIMIT_S)
    return made


class Connection:
    """Both ends of a TCP connection to port 80 of `server`, for the length of a `with` block."""

    def __init__(self, client, server, address=None, limit_s=LIMIT_S):
        with socket_at(server) as listener:
            listener.bind((server.IP(), 80))
            listener.listen()
            self.client = socket_at(client)
            self.client.settimeout(limit_s)
            self.client.connect((address or server.IP(), 80))
            self.server = listener.accept()[0]
        self.server.settimeout(limit_s)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.client.close()
        self.server.close()

    def assert_carries(self, length=1_000_000):
        """Sends bytes in both directions."""
        data = bytes(range(250)) * (length // 250)
        for sender, receiver in ((self.client, self.server), (self.server, self.client)):
            with ThreadPoolExecutor(1) as thread, receiver.makefile("rb") as stream:
                sent = thread.submit(sender.sendall, data)
                assert stream.read(len(data)) == data
                sent.result()
