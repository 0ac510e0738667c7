"""Connections to a virtual address survive changes of its backends, where hashing alone breaks some."""

import random
import selectors
import socket
from collections import Counter

from baton import wait_until
from harness import say

from .site import Fabric, Site, inside, spawn

ADDRESS, HASHED = ("10.0.0.100", 80), ("10.0.0.101", 81)


def run(is_short):
    with Site("addresses", Fabric(2, 1, 3)) as site:
        client, backends, rng = site["h1"], [site[name] for name in ("h3", "h4", "h5")], random.Random(1)
        servers = [serve(host, ADDRESS[1]) for host in backends]
        section = lambda weights: {"web": {"address": "{}:{}".format(*ADDRESS), "backends": {host.IP(): it for host, it in weights.items()}}}
        # The backends have sent nothing yet.
        site.follow_page()
        wait_until("the backends", lambda: not site.notes())
        site.assert_covered({"web": {"address": "10.0.0.100"}}, "in_port=1,tcp,nw_dst=10.0.0.100,tp_dst=80", "--at", "s1")
        shares = count(client, 1_000)
        assert all(abs(shares[host.name] - expected) <= 60 for host, expected in zip(backends, (500, 250, 250))), shares
        connections, changes, broken = connect(client, ADDRESS, 200), 4 if is_short else 20, 0
        with site.migrating():
            for _ in range(changes):
                weights = {host: rng.randint(0, 3) for host in rng.sample(backends, 2)} | {rng.choice(backends): 1}
                site.set(section(weights))
                broken += count_broken(connections)
                serving = {host.name for host, weight in weights.items() if weight}
                wait_until("the new backends", lambda serving=serving: set(count(client, 30)) <= serving)
        site.set(section(dict.fromkeys(backends, 1)))
        with site.without_owner(site["s2"]):
            broken_by_kill = count_broken(connections)
            servers[1].shutdown(socket.SHUT_RDWR)
            wait_until("the check to fail", lambda: "10.0.0.4:80 is down" in site.notes())
            assert set(count(client, 60)) == {"h3", "h5"}
        serve(backends[1], ADDRESS[1])
        wait_until("the backend to return", lambda: "h4" in count(client, 10))
        obeys_rules(site, client)
        site.take_back()
        hashed = hash_alone(site, client, backends)
        assert (broken, broken_by_kill) == (0, 0) and hashed > 0, (broken, broken_by_kill, hashed)
        return {"changes": changes, "migrations": site.migrations, "broken": broken, "by_kill": broken_by_kill, "by_hashing_alone": hashed, "shares": shares}


def obeys_rules(site, client):
    """Rules judge the backend's address too, also at the client's own switch."""
    rules = [{"deny": "tcp,nw_src=10.0.0.1,nw_dst=10.0.0.3"}, {"allow": "tcp,tp_dst=80", "stateful": True}, {"deny": "tcp"}]
    site.apply({"switches": {"s1": {}, "s2": {}, "s101": {}}, "rules": rules})
    wait_until("the rules", lambda: set(connect(client, ADDRESS, 16, limit_s=0.2).values()) == {"h4", "h5", None})
    site.apply({"switches": {"s1": {}, "s2": {}, "s101": {}}, "rules": []})


def hash_alone(site, client, backends):
    """Returns how many connections one change of a plain select group breaks."""
    def choose(hosts):
        buckets = "".join(f",bucket=actions=set_field:{it.MAC()}->eth_dst,set_field:{it.IP()}->ip_dst,resubmit(,0)" for it in hosts)
        replies = [f"tcp,nw_src={it.IP()},tp_src={HASHED[1]},actions=set_field:{HASHED[0]}->ip_src,resubmit(,0)" for it in backends]
        site.apply({"switches": {"s1": {"groups": [f"group_id=1,type=select{buckets}"], "flows": [f"tcp,nw_dst={HASHED[0]},actions=group:1", *replies]}}})
        names = {it.name for it in hosts}
        wait_until("the group", lambda: set(connect(client, HASHED, 20, limit_s=0.2).values()) == names)

    for host in backends:
        serve(host, HASHED[1])
    client.setARP(HASHED[0], "02:00:00:00:00:99")
    choose(backends)
    connections = connect(client, HASHED, 200)
    choose(backends[1:])
    say("hashing alone")
    return count_broken(connections)


def serve(host, port):
    """Starts a server that answers each byte with its host's name."""
    server, selector = inside(host), selectors.DefaultSelector()
    server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    server.bind(("", port))
    server.listen(256)

    def accept():
        while True:
            selector.register(server.accept()[0], selectors.EVENT_READ)

    def answer():
        while True:
            for key, _ in selector.select():
                if ask(key.fileobj, b"", host.name.encode()) is None:
                    selector.unregister(key.fileobj)
                    key.fileobj.close()

    spawn(accept)
    spawn(answer)
    return server


def ask(connection, before=b"?", after=b""):
    """Returns what a connection receives between two writes; `None` if it is broken."""
    try:
        connection.send(before)
        answer = connection.recv(16).decode()
        connection.send(after)
    except OSError:
        return None
    return answer or None


def connect(client, address, number, limit_s=5):
    """Returns new connections, each with the name of its backend."""
    connections = {}
    for _ in range(number):
        connection = inside(client)
        connection.settimeout(limit_s)
        connections[connection] = None if connection.connect_ex(address) else ask(connection)
    return connections


def count(client, number):
    return Counter(name for _ in range(number) for name in connect(client, ADDRESS, 1).values())


def count_broken(connections):
    return sum(name is None or ask(connection) != name for connection, name in connections.items())
