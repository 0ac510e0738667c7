"""The run of CI. Its tests share one site, and the crash comes last."""

import subprocess

import pytest
from baton import BatonSwitch
from harness import Ping, kill, received, vsctl
from mininet.net import Mininet
from mininet.node import OVSSwitch
from stateful_site import (
    GATEWAY,
    LIMIT_S,
    Connection,
    Site,
    is_answered,
    sessions_begun,
    wait_until,
)


@pytest.fixture(scope="module")
def site():
    with Site() as running:
        yield running


def test_the_plugin_takes_the_kernel_unless_the_user_chooses():
    net = Mininet(controller=None)
    net.addSwitch("s11", BatonSwitch)
    net.addSwitch("s12", OVSSwitch)
    net.addSwitch("s13", BatonSwitch, datapath="kernel")
    net.addSwitch("s14", BatonSwitch, datapath="user")
    for switch in net.switches:
        switch.start([])
    types = [vsctl("get", "Bridge", switch.name, "datapath_type") for switch in net.switches]
    net.stop()
    assert types == ['""', '""', '""', "netdev"]


def test_the_kernel_tracks_and_forwards_the_packets(site):
    assert is_answered(site["h1"], site["h2"].IP())
    datapaths = subprocess.check_output(["ovs-appctl", "dpif/show"], text=True)
    assert "system@ovs-system" in datapaths and "netdev@" not in datapaths
    # This program asks the kernel, not the daemon.
    assert "ct(" in subprocess.check_output(["ovs-dpctl", "dump-flows"], text=True)


@pytest.mark.parametrize("name", ["h2", "h3"], ids=["switched", "routed"])
def test_stateful_rules_pass_replies_and_nothing_else(site, name):
    with Connection(site["h1"], site[name]) as connection:
        connection.assert_carries()
    assert is_answered(site["h1"], site[name].IP(), size=8_000, wait_s=LIMIT_S)
    with pytest.raises(TimeoutError):
        Connection(site[name], site["h1"], limit_s=1)


def test_a_ping_that_overflows_its_packet_in_ends_no_session(site):
    h1, sessions = site["h1"], sessions_begun()
    for size, dropped in [(30_000, 0), (65_450, 1), (65_480, 2)]:
        is_answered(h1, GATEWAY, size, wait_s=0.2)
        assert is_answered(h1, GATEWAY, wait_s=LIMIT_S)
        wait_until(f"{dropped} drops at every node", lambda dropped=dropped: site.too_long() == [dropped] * 3)
    assert sessions_begun() == sessions
    assert is_answered(h1, site["h2"].IP(), 65_507, LIMIT_S), "the switches forward the longest ping by themselves"


def test_moves_lose_and_repeat_nothing(site):
    with Connection(site["h1"], site["h3"]) as connection:
        # The owner of s1 answers for the gateway, so each of those pings is a packet-in.
        pings = [Ping(site["h1"], address, every_s=0.05) for address in (GATEWAY, site["h3"].IP())]
        for switch in ("s1", "s2", "s1"):
            wait_for_frames(site["h1"])
            target = site.owner(switch) % 3 + 1
            site.cluster.ask("migrate", switch, "--to", str(target))
            wait_until(f"node {target} to be master", lambda switch=switch, target=target: site.owner(switch) == target)
            connection.assert_carries(10_000)
        wait_for_frames(site["h1"])
        assert [(ping.stop(), ping.twice) for ping in pings] == [(0, 0), (0, 0)]


def wait_for_frames(host):
    """Waits for so many answers to two pings that those before cannot count as still on their way."""
    enough = received(host) + 2 * Ping.ON_THE_WAY + 2
    wait_until("answers to pings", lambda: received(host) >= enough)


def test_connections_and_rules_outlast_the_crash_of_an_owner(site):
    with Connection(site["h1"], site["h3"]) as connection:
        ping, owner = Ping(site["h1"], site["h3"].IP(), every_s=0.1), site.owner("s1")
        kill(site.cluster, [owner])
        connection.assert_carries(10_000)
        wait_until("the gateway to answer", lambda: is_answered(site["h1"], GATEWAY))
        wait_until("another master", lambda: site.owner("s1") not in (None, owner))
        connection.assert_carries(10_000)
        assert ping.stop() == 0
    with pytest.raises(TimeoutError):
        Connection(site["h3"], site["h1"], limit_s=1)
