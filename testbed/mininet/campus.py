#!/usr/bin/env python3
"""A small site keeps working through migrations and without any node, on real Open vSwitch.

    sudo python3 testbed/mininet/campus.py [--migrations 100] [--alone-s 600]

The site is a ring with dnsmasq, two keepalived, a bond, a router with 200 addresses and a multicast stream. Everything is
counted at the hosts. Ends with one JSON object; exits 0 only if all is well.
"""

# scenario(long, busy, tls)

import json
import re
import time
from pathlib import Path

import sandbox
from baton import wait_until
from harness import (
    LONG_LEASES,
    Datagrams,
    Net,
    Ping,
    Wiring,
    kill,
    lost,
    move_on,
    ofctl,
    reconnect_quickly,
    sh,
    vsctl,
)

PLACES = {"server": 1, "client": 2, "first": 1, "second": 3, "router": 2, "source": 1, "member": 3, "other": 3}
WIRING = " ".join(f"{name}-s{n}" for name, n in PLACES.items()) + " s1-s2 s2-s3 s3-s1"
SHARED = "10.0.0.254"
ROUTER = [f"10.0.1.{n}" for n in range(1, 201)]
GROUPS = ("239.1.1.1", "ff15::1234")
KEEPALIVED = """vrrp_instance shared {{
    interface {name}-eth0
    virtual_router_id 7
    priority {priority}
    advert_int 1
    virtual_ipaddress {{
        {address}/8
    }}
}}
"""


def main():
    options = sandbox.options(migrations=100, alone_s=600)
    sandbox.enter()
    with Net(Wiring(WIRING), LONG_LEASES) as net:
        reconnect_quickly()
        result = {"multicast": count_multicast(net)}
        bonded = start_services(net)
        client, member = net["client"], net["member"]
        pings = [Ping(client, address, 0.05) for address in (SHARED, bonded, ROUTER[-1], member.IP())]
        stream = Datagrams(net["source"], GROUPS[0], [member], [net["other"]], 0.02, is_ready=lambda: has_member(GROUPS[0]))
        migrate(net, options.migrations)
        run_alone(net, options.alone_s)
        losses = [ping.stop() for ping in pings]
        sent, received = stream.stop()
        result |= {"pings": sum(ping.sent for ping in pings), "lost": losses, "twice": [ping.twice for ping in pings]}
        result |= {"stream": [sent, *received], "masters": [masters(name) for name in ("first", "second")]}
        assert not any(losses + result["twice"]) and received == [sent, 0] and result["masters"] == [1, 0], result
        assert net.cluster.call("status")[0] == 0, net.problems()
        follow_the_master(net)
    print(json.dumps(result), flush=True)


def start_services(net):
    """Returns the address behind the bond."""
    dhcp = ["dnsmasq", "-k", "-C", "/dev/null", "--port=0", "--no-ping", "--dhcp-leasefile=/tmp/leases", "--pid-file="]
    net["server"].popen([*dhcp, "--user=root", "--dhcp-range=10.0.2.1,10.0.2.250,255.0.0.0,1h"])
    for name, priority in (("first", 150), ("second", 100)):
        Path(f"/tmp/{name}.conf").write_text(KEEPALIVED.format(name=name, priority=priority, address=SHARED))
        files = ["-f", f"/tmp/{name}.conf", "-p", f"/tmp/{name}.pid", "-r", f"/tmp/{name}-vrrp.pid"]
        with open(f"/tmp/{name}.out", "w") as log:
            net[name].keepalived = net[name].popen(["keepalived", "-nlPG", *files], stdout=log, stderr=log)
        wait_until("a master", lambda: masters("first"))
    net["router"].cmd(f"for n in $(seq {len(ROUTER)}); do ip address add 10.0.1.$n/8 dev router-eth0; done")
    # Not every kernel has bonds, so a bridge of Open vSwitch with an address stands for the host.
    for n in (1, 2):
        sh(f"ip link add s{n}-bond up type veth peer name bond-s{n}", f"ip link set bond-s{n} up")
        vsctl("add-port", f"s{n}", f"s{n}-bond")
    vsctl("add-br", "bonded", "--", "set", "bridge", "bonded", "datapath_type=netdev", "--", "add-bond", "bonded", "bond", "bond-s1", "bond-s2")
    # The kernel would also answer on the switches' own ends of all cables.
    sh("sysctl -qw net.ipv4.conf.all.arp_ignore=1", "ip address add 10.0.0.100/8 dev bonded", "ip link set bonded up")
    wait_until("the bond", lambda: not lost(net["client"], "10.0.0.100", 3))
    use_services(net, 0)
    router = net["router"].MAC()
    wait_until("the router's addresses", lambda: any(set(ROUTER) <= set(it["addresses"]) for it in hosts(net) if it["mac"] == router))
    return "10.0.0.100"


def use_services(net, number):
    """A new host gets a lease, and a known one resolves and pings every address of the router."""
    other = net["other"]
    other.cmd(f"ip link set other-eth0 address 02:00:00:00:77:{number % 200:02x}")
    said = other.cmd("busybox udhcpc -i other-eth0 -n -q -f -t 1 -T 2 -s /bin/true")
    assert "lease of 10.0.2." in said, said
    net["server"].cmd("ip neighbour flush all")
    silent = net["server"].cmd(f"for n in $(seq {len(ROUTER)}); do ping -n -c 1 -W 1 10.0.1.$n >/dev/null || echo $n; done")
    assert not silent.strip(), f"no answer from 10.0.1. {silent.split()}"


def count_multicast(net):
    """Streams reach the members only, and hardly any packet goes to a controller."""
    result = {}
    # Hosts would check their neighbours, and look for IPv6 routers.
    for host in net.hosts:
        host.cmd(f"ip neighbour flush all; sysctl -w net.ipv6.conf.{host.name}-eth0.accept_ra=0")
    for name in ("source", "member", "other"):
        net[name].cmd(f"ip address add fd00::{net[name].IP().split('.')[-1]}/64 dev {name}-eth0 nodad")
    for group in GROUPS:
        counts = [None]

        def is_ready(group=group, counts=counts):
            """The member has joined, and the hosts have finished announcing themselves."""
            counts.append(packet_ins(net))
            return has_member(group) and counts[-10:] == counts[-1:] * 10

        stream = Datagrams(net["source"], group, [net["member"]], [net["other"], net["client"]], 0.002, 2000, is_ready=is_ready)
        sent, received = stream.wait()
        result[group] = {"received": received, "packet_ins": packet_ins(net) - counts[-1]}
        assert received == [sent, 0, 0] and result[group]["packet_ins"] <= 20, result
        wait_until("the member to leave", lambda: not has_member(group))  # noqa: B023
    return result


def has_member(group):
    return f"dst={group} " in ofctl("dump-flows", "s3")


def packet_ins(net):
    """Returns how many packets of hosts the switches have sent to a controller."""
    sh("ovs-appctl revalidator/purge")
    flows = [flow for switch in net.switches for flow in ofctl("dump-flows", switch.name).splitlines()]
    asking = [flow for flow in flows if "controller" in flow.lower() and not re.search("0x88cc|0x88b5", flow)]
    return sum(int(re.search(r"n_packets=(\d+)", flow)[1]) for flow in asking)


def migrate(net, count):
    for number in range(count):
        move_on(net.cluster, net.switches[number % 3].dpid)
        if number % 10 == 0:
            use_services(net, number)


def run_alone(net, seconds):
    """Kills every node, and starts them again after a time in which the services are used. Each switch keeps its owner."""
    before = net.cluster.switches()
    kill(net.cluster, [1, 2, 3])
    end, number = time.monotonic() + seconds, 100
    while time.monotonic() < end:
        number += 1
        use_services(net, number)
    for node in (1, 2, 3):
        net.cluster.start_node(node)
    wait_until("a healthy cluster", lambda: net.cluster.call("wait", "--for", "healthy")[0] == 0)
    wait_until("the hosts", lambda: {net["client"].MAC(), net["member"].MAC()} <= {it["mac"] for it in hosts(net)})
    use_services(net, 99)
    for dpid, now in net.cluster.switches().items():
        assert now["owner"] == before[dpid]["owner"] and now["token"] >= before[dpid]["token"], (before[dpid], now)


def follow_the_master(net):
    """The shared address goes to the second router, and a connection to it follows."""
    # The restarted nodes learn addresses from ARP.
    net["client"].cmd(f"ip neighbour flush all; ping -n -c 1 {SHARED}")
    net.cluster.ask("connect", net["client"].IP(), SHARED)

    def leads_to(name):
        [connection] = net.cluster.ask("connection", "list")["connections"]
        owners = [it["mac"] for it in hosts(net) if SHARED in it["addresses"]]
        ends = [int(it["dpid"], 16) for it in connection["path"]]
        return connection["state"] == "installed" and PLACES[name] in ends and owners == [net[name].MAC()]

    wait_until("a connection to the master", lambda: leads_to("first"))
    net["first"].keepalived.terminate()
    wait_until("a connection to the new master", lambda: leads_to("second"), 10)
    assert not lost(net["client"], SHARED, 3)
    net["second"].keepalived.terminate()


def hosts(net):
    return net.cluster.ask("host", "list")["hosts"]


def masters(name):
    """Returns how often a router has become the master."""
    return Path(f"/tmp/{name}.out").read_text().count("Entering MASTER STATE")


if __name__ == "__main__":
    main()
