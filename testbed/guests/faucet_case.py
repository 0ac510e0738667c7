"""Runs one of Faucet's Mininet tests, for faucet_tests.py, with the Python of the guests.

    faucet_case.py list                  prints each test, with the reason if it cannot run here
    faucet_case.py direct|baton TEST

The tests are unchanged. Their harness gets the user-space datapath and links without delay. With Baton, each Faucet of
a test becomes the guest of one node. Gauge only reads, and keeps its own connection to the switches.
"""

import inspect
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
from functools import cache
from pathlib import Path

import lab
from lab import plugin, wait_until

sys.path += [str(lab.INSTALLED / "faucet"), str(lab.INSTALLED / "faucet" / "tests" / "integration")]

import mininet_multidp_tests
import mininet_tests
from clib import config_generator, mininet_test_topo, mininet_test_util
from clib.mininet_test_base import FaucetTestBase

CLASSES = {
    name: found
    for module in (mininet_tests, mininet_multidp_tests)
    for name, found in inspect.getmembers(module, inspect.isclass)
    if name.startswith("Faucet") and name.endswith("Test")
}


def main(way, test=None):
    lab.enter()
    if way == "list":
        methods = unittest.TestLoader().getTestCaseNames
        tests = [(name, one) for name, kind in CLASSES.items() for one in methods(kind)]
        print(json.dumps({f"{name}.{one}": obstacle(CLASSES[name], one) for name, one in tests}))
        return
    adapt_harness()
    if way == "baton":
        insert_baton()
    result = unittest.TextTestRunner().run(instance(test))
    sys.exit(0 if result.wasSuccessful() and not result.skipped else 1)


def obstacle(kind, method):
    """Returns why a test cannot run on this machine, or `None`."""
    if any(hasattr(one, "__unittest_skip__") for one in (kind, getattr(kind, method))):
        return "Faucet skips it"
    if "8021X" in kind.__name__ and not shutil.which("freeradius"):
        return "needs FreeRADIUS"
    if kind.N_TAGGED and not has_vlan_interfaces():
        return "needs VLAN interfaces in the kernel"
    return None


@cache
def has_vlan_interfaces():
    commands = b"link add probe0 type veth peer name probe1\nlink add link probe0 name probe0.1 type vlan id 1\n"
    return subprocess.run(["ip", "-batch", "-"], input=commands, capture_output=True, check=False).returncode == 0


def adapt_harness():
    # Each host copies these folders into /var/tmp, which the sandbox shares with the machine.
    for folder in ("/var/tmp", "/var/log"):
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", folder], check=True)
    # ladvd sends LLDP for the tests, and needs a home that only root can write to.
    Path("/run").chmod(0o755)
    Path("/run/ladvd").mkdir()
    os.chdir(tempfile.mkdtemp())
    plugin.start_open_vswitch()
    mininet_test_util.FAUCET_DIR = str(lab.INSTALLED / "faucet" / "faucet")
    mininet_test_topo.FaucetSwitchTopo.DELAY = config_generator.FaucetTopoGenerator.DELAY = None
    FaucetTestBase.OVS_TYPE = "user"
    # This calls ebtables, for hardware switches only.
    FaucetTestBase._block_non_faucet_packets = lambda _: None
    # The RADIUS server's host has no namespace, so its private /run would hide Open vSwitch from the harness.
    host = mininet_test_topo.FaucetHost
    mount, unmount = host.mountPrivateDirs, host.unmountPrivateDirs
    host.mountPrivateDirs = lambda one: one.inNamespace and mount(one)
    host.unmountPrivateDirs = lambda one: one.inNamespace and unmount(one)
    start = mininet_test_topo.FaucetSwitch.start

    def start_with_checksums(switch, controllers):
        start(switch, controllers)
        plugin.BatonSwitch.disable_checksum_offload(switch)

    mininet_test_topo.FaucetSwitch.start = start_with_checksums


class Front(plugin.Cluster):
    """One node in front of each Faucet that the harness runs."""

    def __init__(self, faucets):
        super().__init__(len(faucets))
        self.faucets = faucets

    def configuration(self, node, place):
        guest = f'[guest]\naddress = "127.0.0.1:{self.faucets[node - 1].port}"\n'
        # Some tests keep Faucet busy for seconds, and expect that its switches stay with it.
        return super().configuration(node, place) + guest + "timeout_ms = 10000\n"

    def endpoint(self, controller):
        """Returns what a switch connects to in place of a controller."""
        if controller not in self.faucets:
            return controller
        return plugin.Endpoint(controller.name, "tcp", self.openflow_port(self.faucets.index(controller) + 1))

    def gather_at_first_node(self):
        """Moves the switches to node 1, since tests write through the first Faucet; returns whether all were there."""
        owners = self.owners()
        for dpid in (dpid for dpid, owner in owners.items() if owner != 1):
            self.call("migrate", dpid, "--to", "1")
        return set(owners.values()) == {1}


def insert_baton():
    start_switch, check_start = mininet_test_topo.FaucetSwitch.start, FaucetTestBase._start_check

    @cache
    def front(*faucets):
        cluster = Front(faucets)
        cluster.start()
        return cluster

    def start_behind_baton(switch, controllers):
        faucets = [one for one in controllers if isinstance(one, mininet_test_topo.FAUCET)]
        start_switch(switch, [front(*faucets).endpoint(one) for one in controllers])

    def check_owners(test):
        cluster = front(*test.faucet_controllers)
        test.addCleanup(lambda: print(f"The log of node 1:\n{cluster.tail(1)}"))
        problem = check_start(test)
        if problem is None:
            wait_until("node 1 to own every switch", cluster.gather_at_first_node)
        return problem

    mininet_test_topo.FaucetSwitch.start = start_behind_baton
    FaucetTestBase._start_check = check_owners


def instance(test):
    """Makes a test as Faucet's runner does, with a server that hands out ports."""
    folder = Path(tempfile.mkdtemp(dir="/var/tmp"))
    folder.chmod(0o755)
    ports = folder / "ports"
    threading.Thread(target=mininet_test_util.serve_ports, args=(str(ports), 5, 5), daemon=True).start()
    wait_until("Faucet's server of ports", ports.exists)
    name, method = test.split(".")
    return CLASSES[name](
        method,
        config=None,
        root_tmpdir=str(folder),
        ports_sock=str(ports),
        max_test_load=float("inf"),
        port_order=[0, 1, 2, 3],
        start_port=mininet_test_topo.SWITCH_START_PORT,
    )


if __name__ == "__main__":
    main(*sys.argv[1:])
