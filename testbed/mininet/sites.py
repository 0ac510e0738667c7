#!/usr/bin/env python3
"""Random sites on real Open vSwitch: delivery equals the reference model, and `baton why` agrees.

    sudo python3 testbed/mininet/sites.py [--first SEED] [--sites 200] [--kernel] [--moving]

A seed chooses a topology, bonds, a segment, VLANs, rules, gateways, MTUs and services. In each round the file is edited and applied,
hosts and switches move, a cable may be cut or fail silently, a switch may be dead for a while, and random frames are sent once.
Expectations, dry runs and `baton why` are then compared with packets. A router may stop answering.
With `--moving`, every switch migrates three times a second all the while. `--kernel` takes the kernel's datapath.
A seed also draws what is no failure: a full or lossy link, paused switches, and lists that differ between switches.
Ends with one JSON object; exits 0 only if all is well.
"""

# scenario(short, waits): --sites 2
# scenario(long, waits)
# scenario(long, busy): --sites 100 --moving

import http.client
import itertools
import json
import random
import re
import subprocess
import threading
import time
from collections import Counter
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from urllib.parse import urlencode

import frames
import predictions
import sandbox
from baton import Failure, wait_until
from harness import (
    LONG_LEASES,
    move_on,
    ofctl,
    running_cluster,
    save,
    say,
    sh,
    stopped,
    switch_process,
    vsctl,
)
from reference import GATEWAY_MAC, SERVICE_MAC, Frame, Host, Site, port_name

ROUNDS, FRAMES = 4, 50
EDGE_PORTS = 3
VLANS = (10, 20, 30)
SETTINGS = ["", "tag=10", "tag=10", "tag=20", "tag=20", "trunks=10,20", "tag=10,trunks=20", "vlan_mode=trunk"]
SETTINGS += ["tag=20,trunks=10,30,vlan_mode=native-untagged", "tag=10,vlan_mode=native-tagged", "tag=30,trunks=10,vlan_mode=access"]
PORTS = (22, 23, 69, 80, 8000, 8042, 8081)
BROADCAST = "ff:ff:ff:ff:ff:ff"
# The groups of mDNS, which are flooded, for each IP version.
GROUPS = [("01:00:5e:00:00:fb", "224.0.0.251"), ("33:33:00:00:00:fb", "ff02::fb")]
REMOTE = [("192.168.0.0/16", "192.168.7.7"), ("2001:db8::/32", "2001:db8::7")]
VIRTUAL, GROUP = ("10.7.0.1", "fd00:7::1"), ("01:00:5e:01:01:01", "239.1.1.1")
CLASSES = ["tcp,tp_dst=80", "tcp6,tp_dst=22", "tcp6", "udp", "udp6", "udp,nw_dst=10.0.20.0/24", f"tcp,nw_dst={VIRTUAL[0]}"]
# The bridge of the segment, with the port of its host; and what a bond's second member adds to the number of the first.
SEGMENT, MEMBER = ("s9", 1), 50
# Why the pages of the services say that a section is refused.
REFUSALS = {"chains": "no cable that leads", "moves": "would leave the rules", "schedules": "need leaves and spines"}
SILENT_FAULTS = "silent links", "one-way links", "dead switches"
STRAINS = "full links", "lossy links", "paused switches"
# Longer than the detection of a silent failure takes.
STRAIN_S = 3.5
FILL_EVERY_S = 0.05
RENEW_EVERY_S, ROUTERS_SPEAK_EVERY_S, MOVE_EVERY_S = 20, 0.5, 1 / 3
# docs/network.md and docs/rules.md promise these times.
HEALS_WITHIN_MS = {"cable": 3_000, "router": 6_000}
ARRIVAL_LIMIT_S, QUIET_S = 10, 0.1
# After this time, Open vSwitch in user space sends a fragment that it could not reassemble wherever its next tracked packet goes.
REASSEMBLY_S = 15


def main():
    options = sandbox.options(first=1, sites=200, kernel=False, moving=False)
    sandbox.enter()
    Path("/proc/sys/net/ipv6/conf/default/disable_ipv6").write_text("1")
    counts = Counter()
    for seed in range(options.first, options.first + options.sites):
        with running_cluster(3, LONG_LEASES) as cluster:
            trial = Trial(random.Random(seed), cluster, counts, "system" if options.kernel else "netdev")
            try:
                trial.run(options.moving)
            except (AssertionError, Failure) as error:
                trial.stop_threads()
                site = json.dumps({"cables": trial.cables, "bonds": trial.bonds, **trial.file})
                flags = " --kernel" * options.kernel + " --moving" * options.moving
                raise SystemExit(f"{error}\n{site}\nreplay: testbed/mininet/sites.py --first {seed} --sites 1{flags}") from error
            trial.take_down()
        say(f"site {seed} agrees with the model")
    kinds = ("delivered", "denied", "flooded", "tagged", "fragmented", "ipv6")
    kinds += ("translated", "chained", "to a group", "errors", "above the MTU", "cuts", *SILENT_FAULTS, "from a bond", "from a segment", *REFUSALS) * (options.sites >= 50)
    kinds += (*STRAINS, "replies past spines", "dead routers", "predicted losses", "predicted arrivals", "predictions for silent hosts") * (options.sites >= 50)
    assert options.sites == 1 or all(counts[kind] for kind in kinds), f"some kinds of frames were never tried: {counts}"
    print(json.dumps(dict(sorted(counts.items()))), flush=True)
    late = [kind for kind, limit in HEALS_WITHIN_MS.items() if counts[f"longest healing of a {kind} in ms"] > limit]
    assert not (options.moving and late), f"too late: {late}"


class Trial:
    """One site. A plain one has only what reactive forwarding can do."""

    def __init__(self, chance, cluster, counts, datapath="netdev"):
        self.chance, self.cluster, self.counts, self.datapath = chance, cluster, counts, datapath
        # Its own generator leaves the other draws of a seed as they are.
        self.fate, self.muted = random.Random(str(chance.getstate())), []
        self.is_plain = chance.random() < 0.2
        self.numbers, self.asked, self.sent, self.sent_at = itertools.count(1), {}, {}, {}
        self.switches = [f"s{n}" for n in range(1, chance.randint(1, 5) + 1)]
        pairs = [(chance.choice(self.switches[:n]), switch) for n, switch in enumerate(self.switches) if n]
        pairs += [chance.sample(self.switches, 2) for _ in range(chance.choice((0, 0, 1, 3)) if pairs else 0)]
        self.renewed_at, self.routers, self.moving = time.monotonic(), [], False
        self.speaking, self.is_over, self.threads = threading.Lock(), threading.Event(), []
        self.has_spines = len(self.switches) == 4 and not self.is_plain and self.fate.random() < 0.7
        if self.has_spines:
            pairs = [("s1", "s2"), ("s1", "s3"), ("s2", "s4"), ("s3", "s4")]
        self.cables = [((one, port), (other, port)) for port, (one, other) in enumerate(pairs, EDGE_PORTS + 1)]
        self.edges = [(switch, port) for switch in self.switches for port in range(1, EDGE_PORTS + 1)]
        self.places = chance.sample(self.edges, min(len(self.edges), max(3, len(self.edges) - 3)))
        self.settings = {place: chance.choice(SETTINGS) for place in self.edges}
        self.file = {"switches": {switch: {} for switch in self.switches}, "rules": []}
        self.hosts, self.cut, self.spares = [], None, self.cables[len(self.switches) - 1 :]
        self.bonds = [place for place in self.edges if self.draws(0.15)]
        self.boxes = {name: (chance.choice(self.switches), port) for name, port in (("a", 30), ("b", 40)) if self.draws(0.6)}
        if self.cables and not self.spares and self.draws(0.4):
            self.cables += [(end, (SEGMENT[0], port)) for port, end in enumerate(self.cables.pop(), 2)]
            self.edges.append(SEGMENT)
            self.places.append(SEGMENT)
        self.api = http.client.HTTPConnection("127.0.0.1", cluster.ports[0]["admin"])

    def draws(self, probability):
        return not self.is_plain and self.chance.random() < probability

    def run(self, moving=False):
        self.build()
        self.moving = moving
        for switch in self.switches * moving:
            self.repeat(MOVE_EVERY_S, self.try_move, dpid(switch), itertools.cycle((1, 2, 3)))
        for _ in range(ROUNDS):
            self.edit()
            self.move_a_switch()
            self.cut_a_cable()
            self.announce()
            self.add_services()
            self.strain()
            self.fail_silently()
            self.silence_a_router()
            self.try_frames()
            self.unmute()
        self.announce()
        predictions.check(self, self.fate, [it for it in self.site.hosts if it.place != SEGMENT])
        self.stop_threads()
        wait_until("health", self.cluster.is_healthy)
        self.counts["sites"] += 1

    def repeat(self, every_s, action, *arguments):
        def loop():
            due = time.monotonic()
            while not self.is_over.wait(due - time.monotonic()):
                due = time.monotonic() + every_s
                action(*arguments)

        self.threads.append(threading.Thread(target=loop, daemon=True))
        self.threads[-1].start()

    def stop_threads(self):
        self.is_over.set()
        while self.threads:
            self.threads.pop().join()

    def try_move(self, switch, nodes):
        """A move may be refused, as when the switch is dead."""
        api = http.client.HTTPConnection("127.0.0.1", self.cluster.ports[0]["admin"])
        api.request("POST", "/v1/migrations", json.dumps({"dpid": switch, "candidates": [next(nodes)]}))
        self.counts["moves of switches"] += json.load(api.getresponse()).get("state") == "done"
        api.close()

    def let_routers_speak(self):
        """Baton probes a router every second, and these hosts answer no probe."""
        with self.speaking:
            for router in self.routers:
                self.claim(router, GATEWAY_MAC, GATEWAY_MAC)

    def silence_a_router(self):
        if not self.routers or self.fate.random() < 0.8:
            return
        with self.speaking:
            address, self.routers = self.routers[0].addresses[0], []
        began = time.monotonic()
        wait_until("the router's end", lambda: all(address not in it["addresses"] for it in self.get("hosts")["hosts"]))
        self.note_healing("router", began)
        self.announce()
        self.counts["dead routers"] += 1

    def note_healing(self, kind, began):
        name = f"longest healing of a {kind} in ms"
        self.counts[name] = max(self.counts[name], round(1_000 * (time.monotonic() - began)))

    def try_frames(self):
        drawn = (self.random_frame() for _ in itertools.count())
        requests = self.send(list(itertools.islice((it for it in drawn if self.is_foreseeable(*it)), FRAMES)))
        replies = [self.reply_to(frame) for frame in requests]
        self.send([it for it in replies if self.is_foreseeable(*it)])

    def build(self):
        sides = {name: [(switch, port), (switch, port + 1)] for name, (switch, port) in self.boxes.items()}
        ends = self.edges + [(switch, port + MEMBER) for switch, port in self.bonds] + [it for both in sides.values() for it in both]
        pairs = [(port_name(one), port_name(other)) for one, other in self.cables]
        pairs += [(port_name(place), f"h{port_name(place)}") for place in ends]
        ip([f"link add {one} up type veth peer name {other}\nlink set {other} up" for one, other in pairs])
        self.interfaces = [one for one, _ in pairs]
        self.bridges = {f"box-{name}": [f"h{port_name(it)}" for it in both] for name, both in sides.items()}
        if SEGMENT in self.edges:
            self.add_bridge(SEGMENT[0], [port_name((SEGMENT[0], port)) for port in (1, 2, 3)])
        self.wires = frames.Wires({logical(place): [f"h{port_name(it)}" for it in ends if logical(it) == logical(place)] for place in ends})
        targets = [f"tcp:127.0.0.1:{port}" for _, port in self.cluster.openflow_ports()]
        version, commands = self.chance.choice(("OpenFlow13", "OpenFlow14", "OpenFlow15")), []
        for switch in self.switches:
            commands += ["--", "add-br", switch, "--", "set", "bridge", switch, f"datapath_type={self.datapath}", "fail_mode=secure"]
            commands += [f"other_config:datapath-id={dpid(switch)}", "other_config:disable-in-band=true", f"protocols={version}"]
            commands += ["--", "set-controller", switch, *targets]
        for place in (it for it in ends + [end for cable in self.cables for end in cable] if it[0] in self.switches):
            commands += ["--", "add-port", place[0], port_name(place), "--", "set", "interface", port_name(place), f"ofport_request={place[1]}"]
        vsctl(*commands)
        self.await_links()
        wait_until("every session", lambda: [len(it["connected"]) for it in self.get("switches")["switches"]] == [3] * len(self.switches))
        self.repeat(ROUTERS_SPEAK_EVERY_S, self.let_routers_speak)

    def add_bridge(self, name, ports):
        ip([f"link add {name} up type bridge mcast_snooping 0", *(f"link set {it} master {name}" for it in ports)])
        self.interfaces.append(name)

    def await_links(self):
        count = len(self.cables) - bool(self.cut) - (SEGMENT in self.edges)
        wait_until("every link", lambda: len(self.get("links")["links"]) == 2 * count)

    def cut_a_cable(self):
        """Cuts a cable that the site can do without, and mends the last one."""
        if self.spares and self.draws(0.5):
            self.cut = self.chance.choice(self.spares)
            ip([f"link set {port_name(it[0])} {'down' if it == self.cut else 'up'}" for it in self.spares])
            is_gone = lambda: all(it["from_port"] != self.cut[0][1] for it in self.get("links")["links"])
            wait_until("the cut", is_gone)
            self.await_links()
            self.counts["cuts"] += 1

    def strain(self):
        """Hinders a cable or all switches for a while. The links that stay in use must join all switches."""
        cables = [it for it in self.cables if it != self.cut]
        if not cables or self.fate.random() < 0.75:
            return
        kind, end = self.fate.choice(STRAINS), self.fate.choice(cables)[0]
        filler = Frame((end[0], 1), None, "02:03:00:00:00:01", "02:03:00:00:00:02", "udp", "10.9.9.8", "10.9.9.9")
        with ExitStack() as stack:
            self.hinder(kind, end, stack)
            limit = time.monotonic() + STRAIN_S
            while time.monotonic() < limit:
                for _ in range(30 * (kind == "full links")):
                    self.wires.send(filler, 0x88B7, bytes(1_400))
                self.assert_joined(kind)
                time.sleep(FILL_EVERY_S)
        self.await_links()
        self.announce()
        self.counts[kind] += 1

    def hinder(self, kind, end, stack):
        name = port_name(end)
        if kind == "paused switches":
            stack.enter_context(stopped(switch_process()))
        elif kind == "lossy links":
            chain = f'add chain netdev lossy out {{ type filter hook egress device "{name}" priority 0; }}'
            sh(f"nft 'add table netdev lossy; {chain}; add rule netdev lossy out numgen random mod 100 < 40 drop'")
            stack.callback(sh, "nft delete table netdev lossy")
        else:
            for switch in self.switches:
                ofctl("add-flow", switch, f"priority=65535,dl_type=0x88b7,actions={end[1] if switch == end[0] else 'drop'}")
            sh(f"tc qdisc add dev {name} root tbf rate 1mbit burst 15k limit 1500k")
            stack.callback(sh, f"tc qdisc del dev {name} root")

    def assert_joined(self, kind):
        links, reached = self.get("links"), {dpid("s1")}
        for _, link in itertools.product(self.switches, links["links"]):
            reached |= {link["from"], link["to"]} if reached & {link["from"], link["to"]} else set()
        assert len(reached) == len(self.switches), f"{kind} have closed an only path: {links}"

    def fail_silently(self):
        """Stops a cable or a switch while all ports stay up. A cable that the site can do without stays so for this round."""
        cables = [it for it in self.cables if it != self.cut]
        if not cables or SEGMENT in self.edges or self.fate.random() < 0.6:
            return
        # In reactive mode, a switch without controllers loses its links.
        kind = self.fate.choice(SILENT_FAULTS[: 2 if self.is_plain else 3])
        cable = self.fate.choice([it for it in self.spares if it != self.cut] or cables)
        end = self.fate.choice(cable)
        failed = [it for it in cables if it == cable or (kind == "dead switches" and end[0] in (it[0][0], it[1][0]))]
        self.muted = [end] if kind == "one-way links" else [end for it in failed for end in it]
        began = time.monotonic()
        sh(*(f"tc qdisc add dev {port_name(it)} root pfifo limit 0" for it in self.muted))
        if kind == "dead switches":
            # Another list keeps the flows, which an empty one would not.
            targets = vsctl("get-controller", end[0]).split()
            vsctl("set-controller", end[0], "tcp:127.0.0.1:1")
        wait_until("the silent links", lambda: {it["from_port"] for it in self.get("links")["down"] if it["silent"]} == {it[0][1] for it in failed})
        self.note_healing("cable" if cable in self.spares and kind != "dead switches" else "last path or a dead switch", began)
        if kind == "dead switches":
            vsctl("set-controller", end[0], *targets)
            wait_until("every session", lambda: all(len(it["connected"]) == 3 for it in self.get("switches")["switches"]))
        if kind == "dead switches" or cable not in self.spares:
            self.unmute()
            self.announce()
        self.counts[kind] += 1

    def unmute(self):
        while self.muted:
            sh(f"tc qdisc del dev {port_name(self.muted.pop())} root")
        self.await_links()

    def add_services(self):
        """Draws the section of each service anew. One that is refused for a listed reason is left out."""
        chance, hosts, wanted = self.chance, [it for it in self.site.hosts if it.place != SEGMENT], {}
        apps = self.file["apps"] = {name: it for name, it in self.file.get("apps", {}).items() if name == "moves"}
        if len(hosts) > 1 and self.draws(0.6):
            port, apps["addresses"] = 9000 + next(self.numbers), {}
            for (family, address), protocol in itertools.product(enumerate((VIRTUAL[0], f"[{VIRTUAL[1]}]")), ("tcp", "udp")):
                backends = {host.addresses[family]: weight for weight, host in enumerate(chance.sample(hosts, 2))}
                section = {"address": f"{address}:{port}", "protocol": protocol, "backends": backends, "backend_port": chance.choice(PORTS)}
                apps["addresses"][f"{protocol}{family}"] = section | {"check": False}
        if hosts and self.draws(0.5):
            apps["multicast"] = {GROUP[1]: [host.addresses[0] for host in chance.sample(hosts, (len(hosts) + 1) // 2)]}
        if self.boxes:
            functions = {name: {"in": f"{switch}:{port}", "out": f"{switch}:{port + 1}", "check": False} for name, (switch, port) in self.boxes.items()}
            through = lambda text: chance.sample(sorted(functions), chance.randint("udp" in text, len(functions)))
            wanted["chains"] = {"functions": functions, "classes": [{"name": it, "match": it, "through": through(it)} for it in chance.sample(CLASSES, 2)]}
        if len(hosts) > 1 and self.draws(0.4):
            wanted["schedules"] = {"link_mbit": 10, "jobs": {"a": {"ring": [it.addresses[0] for it in chance.sample(hosts, 2)], "compute_ms": 9, "megabytes": 1}}}
        if hosts and "moves" not in apps and self.draws(0.3):
            wanted["moves"] = {"a": {"hosts": {chance.choice(hosts).addresses[0]: "s1:77"}, "deadline_s": 3600}}
        for name, section in wanted.items():
            # A dry run would compare the access of all pairs, which takes a debug build a minute where lists differ.
            code, _, talk = self.cluster.call("apply", "-f", save(self.cluster, {"apps": {name: section}}))
            assert code == 0 or REFUSALS[name] in talk, talk
            apps |= {} if code else {name: section}
            self.counts[f"refused {name}" if code else name] += 1
        self.cluster.ask("apply", "-f", save(self.cluster, {"apps": apps}), "--prune")
        if "chains" not in apps:
            self.wires.keep(self.edges)
        while "chains" in apps and self.bridges:
            self.add_bridge(*self.bridges.popitem())

    def take_down(self):
        self.stop_threads()
        self.wires.close()
        vsctl(*(word for switch in self.switches for word in ("--", "del-br", switch)))
        ip([f"link delete {name}" for name in self.interfaces])

    def get(self, path, **query):
        self.api.request("GET", f"/v1/{path}?{urlencode(query)}")
        reply = self.api.getresponse()
        body = json.load(reply)
        self.api.close()
        assert reply.status == 200, body
        return body

    def edit(self):
        """Changes some VLANs and rules, moves a host, and applies the file."""
        chance, file = self.chance, self.file
        with self.speaking:
            self.routers = []
        self.settings[chance.choice(self.edges)] = chance.choice(SETTINGS)
        if free := [place for place in self.edges if place not in self.places]:
            self.places[chance.randrange(len(self.places) - (SEGMENT in self.places))] = chance.choice(free)
            self.counts["moves of hosts"] += 1
        for switch, own in file["switches"].items():
            own["ports"] = [f"port={port},{text}" for (at, port), text in self.settings.items() if at == switch and text]
            own |= {} if self.is_plain else {"bonds": [[port, port + MEMBER] for at, port in self.bonds if at == switch]}
        self.site = Site(file, self.cables, self.edges)
        before = dict(enumerate(self.hosts))
        self.hosts = [self.host_at(number, place, before.get(number)) for number, place in enumerate(self.places)]
        file["forwarding"] = "reactive" if self.is_plain and chance.random() < 0.6 else "switched"
        routed = VLANS[:2] if file["forwarding"] == "switched" and chance.random() < 0.6 else ()
        file["gateways"] = [{"vlan": vlan, "address": it} for vlan in routed for it in (f"10.0.{vlan}.1/24", f"fd00:{vlan}::1/64")]
        for gateway in file["gateways"][2:] if self.draws(0.5) else ():
            gateway["mtu"] = 1280
        routers = [host for host in self.hosts if host.vlan in routed][:1]
        file["routes"] = [{"to": to, "via": via} for host in routers for (to, _), via in zip(REMOTE, host.addresses)]
        file["sets"] = {name: [it for host in chance.sample(self.hosts, 2) for it in host.addresses] for name in ("red", "blue")}
        file["rules"] = [rule for rule in file["rules"] if chance.random() < 0.5] + [self.random_rule() for _ in range(chance.randint(0, 4))]
        chance.shuffle(file["rules"])
        file["default"] = "deny" if chance.random() < 0.3 else "allow"
        if self.has_spines:
            file["rules"].append({"allow": {"proto": "tcp"}, "stateful": True})
            file["default"] = "deny"
        for switch, own in file["switches"].items():
            place = (switch, chance.randint(1, EDGE_PORTS))
            by_port = {"deny": f"in_port={chance.choice((place[1], port_name(place)))},{chance.choice(('tcp', 'udp6', 'icmp'))}"}
            # Either switch of a segment may route the frames of its host.
            is_tree = len(self.cables) < len(self.switches)
            own["rules"] = chance.choice([[], [], [by_port], [self.random_rule()] if is_tree else []])
            if self.fate.random() < 0.3 + 0.5 * self.has_spines:
                own["rules"].append({"deny": {"from": f"203.0.113.{switch[1:]}"}})
        self.cluster.ask("apply", "-f", save(self.cluster, file), "--prune")
        self.counts["edits"] += 1

    def host_at(self, number, place, before):
        """Returns a host in a VLAN that its port takes; that is its last one, if possible."""
        port = self.site.port(place)
        tags = {port.enter(tag): tag for tag in (*VLANS, None) if port.enter(tag) is not None}
        vlan = before.vlan if before and before.vlan in tags else self.chance.choice(sorted(tags))
        addresses = (f"10.0.{vlan}.{number + 2}", f"fd00:{vlan or 1}::{number + 2}")
        return Host(place, tags[vlan], vlan, f"02:00:00:00:00:{number + 1:02x}", addresses)

    def random_rule(self):
        chance, host = self.chance, self.chance.choice(self.hosts)
        ports = chance.choice([[23], ["ssh", 69], ["8000-8080"], [22, 23, 80, "8001-8090"]])
        ends = ["red", "blue", f"10.0.{host.vlan}.0/24", list(host.addresses), f"fd00:{host.vlan or 1}::/64"]
        words = chance.choice([{"tcp": ports}, {"udp": ports}, {"proto": chance.choice(("icmp", "udp", "tcp"))}, {"vlan": host.vlan}])
        sides = chance.choice([{}, {"from": chance.choice(ends)}, {"to": chance.choice(ends)}, {"from": "red", "to": "blue"}])
        plain = [f"{chance.choice(('tcp', 'udp', 'tcp6', 'udp6'))},tp_dst={chance.choice(('69', '22|23', '8000-8080'))}"]
        plain += [f"ip,nw_src={host.addresses[0]}", f"icmp,nw_dst=10.0.{host.vlan}.0/24", f"dl_vlan={chance.choice(VLANS)},udp"]
        packets = chance.choice([words | sides, words | sides, sides or words, chance.choice(plain)])
        if chance.random() < 0.5:
            return {"allow": packets, "stateful": chance.random() < 0.4}
        if self.draws(0.15):
            return {"deny": {"to": host.mac}}
        return {"deny": packets if chance.random() < 0.9 else f"dl_src={host.mac}"}

    def move_a_switch(self):
        """Moves a switch, which may be in the middle of its edit, and waits until every switch has the file."""
        switch = dpid(self.chance.choice(self.switches))
        if not self.moving:
            move_on(self.cluster, switch)
            self.counts["moves of switches"] += 1

        def is_installed():
            ports = [port for it in self.cluster.ask("port", "list")["switches"] for port in it["objects"] if port["state"] != "no-port"]
            modes = {it["forwarding"] for it in self.get("switches")["switches"]}
            return all(it["state"] == "installed" for it in ports + self.get("rules")["rules"]) and modes == {self.file["forwarding"]}

        wait_until("the file at every switch", is_installed)

    def announce(self):
        """Has each host say its addresses, until Baton knows all those that the rules let speak."""
        hello = {host: Frame(host.place, host.tag, host.mac, BROADCAST, "arp", *host.addresses[:1] * 2) for host in self.hosts}
        self.site.hosts = [host for host in self.hosts if self.site.passes(hello[host], host.vlan, self.first_port(host.place))]

        def are_known():
            listed = {(it["mac"], it["vlan"], self.place_of(it["dpid"], it["port"]), *it["addresses"]) for it in self.get("hosts")["hosts"]}
            missing = [it for it in self.site.hosts if (it.mac, it.vlan, it.place, *it.addresses) not in listed]
            for host in missing:
                self.claim(host, BROADCAST, "33:33:00:00:00:01")
                # A host in a segment is known once it has spoken to the gateway.
                if host.place == SEGMENT:
                    self.claim(host, GATEWAY_MAC, GATEWAY_MAC)
            return not missing

        wait_until("every host", are_known)
        self.routers = [it for it in self.site.hosts if any(route["via"] in it.addresses for route in self.file["routes"])]
        self.renew_addresses()
        # A host asks for its gateway before it sends, and so its bridge learns a port for that.
        for host, gateway in itertools.product(self.site.hosts, self.file["gateways"]):
            if (host.place, host.vlan) == (SEGMENT, gateway["vlan"]) and "." in gateway["address"]:
                self.wires.send(hello[host], 0x0806, frames.arp(replace(hello[host], target=gateway["address"].split("/")[0])))

    def claim(self, host, mac_of_ipv4, mac_of_ipv6):
        of_ipv4 = Frame(host.place, host.tag, host.mac, mac_of_ipv4, "arp", *host.addresses[:1] * 2)
        self.wires.send(of_ipv4, 0x0806, frames.arp(of_ipv4))
        of_ipv6 = replace(of_ipv4, target_mac=mac_of_ipv6, source=host.addresses[1], target="ff02::1")
        self.wires.send(of_ipv6, 0x86DD, frames.advertisement(of_ipv6))

    def renew_addresses(self):
        """These hosts answer no probe, so Baton would forget their addresses after a minute."""
        if time.monotonic() > self.renewed_at + RENEW_EVERY_S:
            self.renewed_at = time.monotonic()
            for host in self.site.hosts:
                self.claim(host, GATEWAY_MAC, GATEWAY_MAC)

    def first_port(self, place):
        return self.cables[-1][0] if place == SEGMENT else place

    def place_of(self, switch, port):
        place = logical((f"s{int(switch, 16)}", port))
        return SEGMENT if any((near, far[0]) == (place, SEGMENT[0]) for near, far in self.cables) else place

    def is_foreseeable(self, frame, is_large):
        """Returns whether the file alone decides what becomes of a frame."""
        site, onward = self.site, self.site.translated(frame)
        # Fragments of IPv6 take the classes of other protocols too, unless the kernel has reassembled them.
        if is_large and ":" in frame.target and any("tcp6" in it["match"] and it["through"] for it in site.section("chains").get("classes", [])):
            return False
        if all(host.mac != frame.source_mac for host in site.hosts):
            return onward.target_mac != GATEWAY_MAC and frame == onward and not site.boxes(frame)
        if onward.target_mac != GATEWAY_MAC:
            return True
        # Open vSwitch in user space tracks no short fragment, and the rules of other switches judge an error from behind a chain.
        is_narrow = site.mtu(site.next_hop(onward, site.port(frame.place).enter(frame.tag)).vlan) < 1500
        return not (is_narrow and (is_large or frame.length and site.boxes(onward)))

    def random_frame(self):
        """Returns a frame, and whether it is sent in fragments."""
        chance, site, number = self.chance, self.site, next(self.numbers)
        sender, family = chance.choice(self.hosts), chance.randrange(2)
        tag, mac = sender.tag, sender.mac
        if chance.random() < 0.1:
            tag, mac = chance.choice((*VLANS, None)), f"02:01:00:00:{number >> 8:02x}:{number & 0xFF:02x}"
        vlan = site.port(sender.place).enter(tag)
        protocol = chance.choice(("icmp", "tcp", "tcp", "udp", "udp", "udp"))
        others = [host for host in site.hosts if host != sender]
        neighbours = [(host.mac, host.addresses[family]) for host in others if host.vlan == vlan]
        routed = {gateway["vlan"] for gateway in self.file["gateways"]}
        far = [host.addresses[family] for host in others if host.vlan != vlan and host.vlan in routed]
        far += [REMOTE[family][1] for route in self.file["routes"][:1] if any(route["via"] in it.addresses for it in others)]
        far = [(GATEWAY_MAC, address) for address in far if vlan == sender.vlan and vlan in routed]
        anybody = chance.choice(self.hosts).addresses[family]
        unknown = [("02:02:00:00:00:99", anybody), (BROADCAST, anybody), GROUPS[family]]
        group = [GROUP] * (family == 0 and "multicast" in self.file.get("apps", {}))
        target_mac, target = chance.choice(chance.choice([it for it in (neighbours, neighbours, far, far, unknown, group) if it]))
        if target_mac == BROADCAST and mac == sender.mac and chance.random() < 0.5:
            return Frame(sender.place, tag, mac, BROADCAST, "arp", sender.addresses[0], "10.9.9.9"), False
        frame = Frame(sender.place, tag, mac, target_mac, protocol, sender.addresses[family], target, 20000 + number, chance.choice(PORTS))
        if (address := site.section("addresses").get(f"{protocol}{family}")) and sender.place != SEGMENT and chance.random() < 0.4:
            backend = site.host_of(max(address["backends"], key=address["backends"].get))
            macs = [SERVICE_MAC, GATEWAY_MAC] if {vlan, backend.vlan} <= routed else [SERVICE_MAC] * (vlan == backend.vlan)
            if macs and backend != sender:
                frame = replace(frame, target_mac=chance.choice(macs), target=VIRTUAL[family], target_port=int(address["address"].rsplit(":", 1)[1]))
        is_large = protocol == "udp" and chance.random() < 0.3
        return replace(frame, length=1400 * (protocol == "udp" and not is_large and self.draws(0.3))), is_large

    def receiver_of(self, frame):
        """Returns the known host that a known host has addressed."""
        is_known = any(host.mac == frame.source_mac for host in self.site.hosts)
        hosts = (it for it in self.site.hosts if frame.target in it.addresses and frame.target_mac in (it.mac, GATEWAY_MAC))
        return next(hosts, None) if is_known else None

    def reply_to(self, frame):
        """Returns a reply or an ICMP error, and whether it is sent in fragments."""
        host = self.receiver_of(frame)
        target_mac = GATEWAY_MAC if frame.target_mac == GATEWAY_MAC else frame.source_mac
        ends = (frame.target, frame.source, frame.target_port, frame.source_port)
        reply = Frame(host.place, host.tag, host.mac, target_mac, frame.protocol, *ends, is_reply=True)
        if frame.protocol == "udp" and self.chance.random() < 0.3:
            return replace(reply, protocol="icmp", about=frame), False
        return reply, frame.protocol == "udp" and self.chance.random() < 0.3

    def send(self, batch):
        """Sends each frame once, and compares where it arrives with the model; returns those that a known host has got."""
        sent = {next(self.numbers): (frame, is_large, self.site.deliver(frame)) for frame, is_large in batch}
        # `why` knows neither connections nor lengths. It also shows when every switch has learnt where the hosts are.
        for frame, _, expected in sent.values():
            if not (frame.is_reply or frame.length or frame.place == SEGMENT):
                self.await_agreement(frame, expected)
        subprocess.run(["ovs-appctl", "revalidator/purge"], check=True)
        due = Counter((number, is_later, *at) for number, (_, is_large, expected) in sent.items() for is_later in {False, is_large} for at in expected)
        # The frames that fill a link to a segment also fill the socket of its host.
        arrived = Counter(self.wires.receive(0))
        for number, (frame, is_large, _) in sent.items():
            ethertype, packets = frames.packets(frame, number, is_large)
            self.sent_at[number] = time.monotonic()
            for packet in packets:
                self.wires.send(frame, ethertype, packet)
            arrived.update(self.wires.receive(0.001))
        limit = time.monotonic() + ARRIVAL_LIMIT_S
        while due - arrived and time.monotonic() < limit:
            arrived.update(self.wires.receive(0.005))
        arrived.update(self.wires.receive(QUIET_S))
        self.sent |= sent
        for number, is_later, *at in (due - arrived) + (arrived - due):
            frame, is_large, expected = self.sent[number]
            if is_later and self.datapath == "netdev" and number not in sent and time.monotonic() - self.sent_at[number] >= REASSEMBLY_S:
                continue
            # A later fragment has no ports, so it may pass where its first does not. It must stay in its VLAN.
            if is_later and tuple(at) in self.site.deliver(frame, has_rules=False) - expected:
                continue
            # A foreign bridge floods the packets of a group that cross it.
            if (at[0], frame.target) == (SEGMENT, GROUP[1]):
                continue
            got = [key[1:] for key in arrived.elements() if key[0] == number]
            raise AssertionError(f"{frame}, large: {is_large}\narrived at {got}\nand the model says {expected}")
        for frame, is_large, expected in sent.values():
            self.count(frame, is_large, expected)
        got = []
        for number, (frame, *_) in sent.items():
            onward = self.site.translated(frame)
            if (host := self.receiver_of(onward)) and (found := self.wires.addresses.get((number, host.place))):
                # A reply comes from the address that its request has named.
                asked = self.asked.setdefault(onward.connection(), frame.target)
                assert found == (asked if frame.is_reply else frame.source, onward.target), (frame, found)
                got.append(onward)
        return got

    def why(self, frame):
        return self.get("why", packet=as_match(frame), dpid=dpid(frame.place[0]))

    def await_agreement(self, frame, expected):
        said = {}
        self.renew_addresses()

        def agrees():
            said.update(self.why(frame))
            copies = [(logical((f"s{int(visit['dpid'], 16)}", it["port"])), it.get("tag")) for visit in said["visits"] for it in visit["departures"]]
            notes = [(visit["dpid"], port) for visit in said["visits"] for port in re.findall(r"middlebox from port (\d+)", str(visit["notes"]))]
            copies = [it for it in copies if it[0] in self.wires.places.values()] + [(self.place_of(at, int(port)), None) for at, port in notes]
            # The verdict is for packets between known hosts.
            host = self.receiver_of(self.site.translated(frame))
            if host and said["verdict"].startswith("it arrives") != any(place == host.place for place, _ in expected):
                return False
            return sorted(copies, key=str) == sorted((it for it in expected if it[0] != SEGMENT), key=str)

        try:
            wait_until("baton why to agree", agrees, ARRIVAL_LIMIT_S)
        except Failure as error:
            outcomes = [(visit["dpid"], visit["outcome"]) for visit in said["visits"]]
            raise AssertionError(f"{frame}\nbaton why says {said['verdict']!r}, {outcomes}\nand the model says {expected}\n{self.get('hosts')}") from error

    def count(self, frame, is_large, expected):
        is_denied = expected != self.site.deliver(frame, has_rules=False)
        kinds = {"frames": True, "delivered": expected, "denied": is_denied, "flooded": len(expected) > 1, "tagged": frame.tag}
        kinds |= {"fragmented": is_large, "ipv6": ":" in frame.source, "routed": frame.target_mac == GATEWAY_MAC, "replies": frame.is_reply}
        onward = self.site.translated(frame)
        more = {"translated": onward != frame, "chained": self.site.boxes(onward), "to a group": frame.target == GROUP[1], "errors": frame.about}
        more |= {"from a bond": frame.place in self.bonds, "from a segment": frame.place == SEGMENT}
        more["above the MTU"] = onward.target_mac == GATEWAY_MAC and frame.length > self.site.mtu(self.site.next_hop(onward, VLANS[0]).vlan)
        far = self.receiver_of(frame)
        more["replies past spines"] = self.has_spines and frame.is_reply and far and int(far.place[0][1:]) + int(frame.place[0][1:]) == 5
        kinds |= more if expected else {}
        self.counts.update(kind for kind, applies in kinds.items() if applies)


def as_match(frame):
    """Returns a frame as `baton why` takes it."""
    text = f"in_port={frame.place[1]},dl_src={frame.source_mac},dl_dst={frame.target_mac},"
    text += "" if frame.tag is None else f"dl_vlan={frame.tag},"
    if frame.protocol == "arp":
        return f"{text}arp,arp_op=1,arp_spa={frame.source},arp_tpa={frame.target}"
    six, names = ("6", "ipv6") if ":" in frame.source else ("", "nw")
    text += f"{frame.protocol}{six},{names}_src={frame.source},{names}_dst={frame.target},"
    if frame.protocol == "icmp":
        return f"{text}icmp_type={frames.icmp_type(frame)}"
    return f"{text}tp_src={frame.source_port},tp_dst={frame.target_port}"


def logical(place):
    """Returns the first member of a bond for the second."""
    return place[0], place[1] % MEMBER


def dpid(switch):
    return f"{int(switch[1:]):016x}"


def ip(commands):
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


if __name__ == "__main__":
    main()
