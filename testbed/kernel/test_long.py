"""More than CI has time for. Each test has a site of its own."""

import socket
import subprocess
from pathlib import Path

import pytest
from stateful_site import (
    GATEWAY,
    LIMIT_S,
    Connection,
    Site,
    is_answered,
    sessions_begun,
    socket_at,
    wait_until,
)

# Linux hands Open vSwitch no frame above 65,531 bytes, and the headers of a datagram take 42.
LONGEST = 65_531 - 42


@pytest.mark.parametrize("version", ["OpenFlow13", "OpenFlow15"])
def test_no_length_of_a_datagram_ends_a_session(version):
    with Site(protocols=version) as site, socket_at(site["h1"], socket.SOCK_DGRAM) as sender:
        # Open vSwitch ignores `max_len`.
        for flow in ("table=9,udp,actions=controller(max_len=128)", "priority=60001,udp,actions=ct(table=9)"):
            site.cluster.ask("flow", "add", "s1", flow)
        sessions = sessions_begun()
        for size in range(LONGEST - 200, 65_508):
            sender.sendto(bytes(size), (site["h2"].IP(), 9))
            assert is_answered(site["h1"], GATEWAY, wait_s=LIMIT_S), size
        wait_until("the same drops at every node", lambda: len(set(site.too_long())) == 1)
        assert 30 < site.too_long()[0] < 200
        assert sessions_begun() == sessions


def test_a_virtual_address_carries_a_connection():
    section = 'apps: { addresses: { web: { address: "10.0.10.100:80", backends: [10.0.10.12], vlan: 10 } } }'
    with Site(section) as site, Connection(site["h1"], site["h2"], "10.0.10.100") as connection:
        connection.assert_carries()


def test_random_sites_deliver_what_the_model_says():
    subprocess.run([Path(__file__).parents[1] / "mininet/sites.py", "--kernel", "--sites", "10"], check=True)
