"""A network from a line of text, whose hosts have addresses of both families in their VLANs."""

import socket
from concurrent.futures import ThreadPoolExecutor

from baton import checksum_in_software, wait_until
from demos.site import Site, inside, spawn
from harness import Wiring

LIMIT_S = 10


class Campus(Site):
    """Host hN of VLAN V has 10.0.V.N and fd00:V::N. The gateway's addresses end with 254."""

    def __init__(self, wiring, service=None, **vlans):
        super().__init__(service, Wiring(wiring, ip=None))
        self.vlans, self.file = vlans, {"switches": {it.name: {"ports": []} for it in self.switches}}
        self.file["gateways"] = [{"vlan": it, "address": net} for it in sorted({*vlans.values()}) for net in (f"10.0.{it}.254/24", f"fd00:{it}::254/64")]

    def __enter__(self):
        super().__enter__()
        for name, vlan in self.vlans.items():
            host, (four, six), port = self[name], self.addresses(name), self[name].defaultIntf().link.intf2
            self.file["switches"][port.node.name]["ports"].append(f"port={port.node.ports[port]},tag={vlan}")
            host.setIP(f"{four}/24")
            run(host, "sysctl -qw net.ipv6.conf.all.disable_ipv6=0", f"ip address add {six}/64 dev {name}-eth0 nodad")
            run(host, f"ip route add default via 10.0.{vlan}.254", f"ip route add default via fd00:{vlan}::254")
        self.declare()
        for name, vlan in self.vlans.items():
            self.await_pings(name, f"10.0.{vlan}.254", f"fd00:{vlan}::254")
        return self

    def addresses(self, name):
        return f"10.0.{self.vlans[name]}.{name[1:]}", f"fd00:{self.vlans[name]}::{name[1:]}"

    def declare(self, **sections):
        """Applies the file with these sections in place of those that it had, and waits for the switches."""
        self.file |= sections
        self.apply(self.file, "--prune")
        wait_until("the rules", lambda: all(it["state"] == "installed" for it in self.cluster.ask("rule", "list")["rules"]))

    def refusal(self, **sections):
        code, talk = self.try_apply(self.file | sections, "--prune")
        assert code, "the file was accepted"
        return talk

    def pings(self, name, address, options="", count=1):
        """Returns how many answers come, also repeated ones."""
        return self[name].pexec(f"ping -n -c {count} -i 0.01 -W 1 {options} {address}")[0].count("bytes from")

    def await_pings(self, name, *addresses, options=""):
        for address in addresses:
            wait_until(f"{name} to reach {address}", lambda address=address: self.pings(name, address, options))

    def socket(self, name, address, kind=socket.SOCK_DGRAM):
        made = inside(self[name], socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        made.settimeout(LIMIT_S)
        return made

    def connect(self, client, server, address, port=80):
        """Returns both ends of a TCP connection."""
        with self.socket(server, address, socket.SOCK_STREAM) as listener:
            listener.bind(("", port))
            listener.listen()
            near = self.socket(client, address, socket.SOCK_STREAM)
            assert near.connect_ex((address, port)) == 0, f"{client} cannot connect to {address} port {port}"
            far = listener.accept()[0]
        far.settimeout(LIMIT_S)
        return near, far


def run(host, *commands):
    for command in commands:
        _, errors, code = host.pexec(command)
        assert code == 0, f"{command}: {errors}"


def compute_checksums(host, *interfaces):
    """Open vSwitch in user space does not fill in what a host leaves to hardware."""
    with ThreadPoolExecutor(1) as visitor:
        list(visitor.map(lambda interface: checksum_in_software(host.pid, interface), interfaces))


def receive(end, limit_s=LIMIT_S):
    """Returns what a socket gets next; `None` if nothing comes, or an error does."""
    end.settimeout(limit_s)
    try:
        return end.recv(65_536)
    except (TimeoutError, ConnectionError):
        return None


def carries(receiver, sender, size=1):
    """Returns whether a connection carries so many bytes one way."""
    spawn(sender.sendall, bytes(size))
    while size and (data := receive(receiver)):
        size -= len(data)
    return size == 0
