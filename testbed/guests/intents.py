#!/usr/bin/env python3
"""What a user has told a guest stays in force over reloads, restarts and failovers.

    sudo testbed/guests/intents.py [reloads] [calls] [modes] [--rules 1000] [--steps 200] [--seed 1]

Ends with one JSON object; exits 0 only if all is well.
"""

# scenario(long, alone): reloads modes
# scenario(long, waits): calls

import itertools
import json
import os
import random
import re
import signal
import subprocess
import tempfile
from collections import Counter
from pathlib import Path

import lab
import sandbox
from as_alone import EDGE, NODES, decider, flows, network, rest, restart_guests
from harness import kill, lost, ofctl, sh
from lab import plugin, wait_until
from together.streams import Stream

RELOAD_LIMIT_S = 300
RULES = f"/firewall/rules/{1:016x}"
ADDRESSES = [f"10.0.0.{100 + n}" for n in range(3)]


def reloads(options):
    """Faucet gets another ACL in every order of its guests. The tables must then equal those of Faucet alone."""
    # Faucet reads such a file for a long time, also when it starts.
    plugin.START_LIMIT_S, wait_until.__defaults__ = RELOAD_LIMIT_S, (RELOAD_LIMIT_S,)
    file = Path(tempfile.mkdtemp(), "faucet.yaml")
    os.environ["FAUCET_CONFIG"], alone = str(file), {}
    for port in 4001, 4000:
        file.write_text(faucet_file(port, options.rules))
        with network("faucet") as net:
            def is_whole(port=port):
                one, *others = alone[port] = lasting(net)
                return str(one).count("tp_dst=") == options.rules and others == [one, one]

            wait_until("the whole ACL, and equal tables at all switches", is_whole)
    assert len(str(alone[4000])) == len(str(alone[4001])), "Faucet alone had not finished its tables"
    with network("faucet", "one", timeout_ms=None) as net:
        cases = [*((order, False) for order in itertools.permutations(range(3))), ((1, 2, 0), True), ((0, 1, 2), True)]
        for (order, kills), port in zip(cases, itertools.cycle(alone)):
            lab.say(f"the order {order}, in which 0 decides" + " and is killed" * kills)
            file.write_text(faucet_file(port, options.rules))
            first = decider(net)
            for node in ((first + turn - 1) % 3 + 1 for turn in order):
                reload(net, node, kills and node == first)
            wait_until("the tables of Faucet alone", lambda port=port: lasting(net) == alone[port])
        await_guests(net)
        net.cluster.guests[frozen := decider(net)].process.send_signal(signal.SIGSTOP)
        wait_until("a successor of the frozen guest", lambda: decider(net) not in (None, frozen))
    return {"reloads": len(cases)}


def faucet_file(port, rules):
    deny = lambda it: {"rule": {"eth_type": 0x800, "ip_proto": 17, "udp_dst": it, "actions": {"allow": False}}}
    acl = [*map(deny, [port, *range(20_001, 20_000 + rules)]), {"rule": {"actions": {"allow": True}}}]
    edge = {"edge": {"number": EDGE, "native_vlan": "office", "acls_in": ["edge"]}}
    return json.dumps({"vlans": {"office": {"vid": 100}}, "acls": {"edge": acl}, "dps": {f"s{n}": {"dp_id": n, "interfaces": edge} for n in NODES}})


def lasting(net):
    return [[flow for flow in switch if "_timeout=" not in flow] for switch in flows(net)]


def reload(net, node, kills):
    """With `kills`, the guest dies when it has got to its second switch."""
    guest = net.cluster.guests[node]
    begun = lambda: len(re.findall("Reconfiguring existing", guest.log.read_text()))
    before = begun()
    guest.process.send_signal(signal.SIGHUP)
    wait_until("the reload", lambda: begun() >= before + 3 - kills)
    if kills:
        restart_guests(net, [node])
    await_guests(net)


def await_guests(net):
    states = lambda: [(it["state"], it["connected"]) for it in (net.cluster.call("status")[1] or {}).get("guests", [])]
    wait_until("all guests", lambda: states() == [("connected", 3)] * 3 and decider(net))


def calls(options):
    """Pings do what the user of `rest_firewall` has last asked for, unless the status names a guest. Equal guests are never named."""
    chance, counts, allowed = random.Random(options.seed), Counter(), set()
    # A switch that restarts loses its rules, as with the firewall alone, and the firewall then numbers new ones differently.
    in_force, has_lost_switch = set(), False
    is_named = lambda: "guest-unfaithful" in str(net.cluster.call("status")[1])
    passing = lambda: {it for it in ADDRESSES if not lost(net["h1"], it, 1)}
    with network("ryu ryu.app.rest_firewall", "one") as net:
        for address in ADDRESSES:
            net["h3"].cmd(f"ip address add {address}/8 dev h3-eth0")
        enable()
        for _ in range(options.steps):
            [step] = chance.choices(["call", "guest", "all guests", "node", "switches", "absent switch"], [32, 4, 2, 2, 2, 1])
            address = chance.choice(ADDRESSES)
            lab.say(step)
            if step == "call":
                # If the firewall has forgotten the rule with its switch, no call can delete it, and its stored call still counts.
                if address in allowed and deny(address):
                    allowed.remove(address)
                else:
                    allow(address)
                    allowed.add(address)
                in_force = (in_force | {address}) & allowed
            else:
                disturb(net, step, chance)
                in_force = set() if step == "switches" else in_force
                has_lost_switch |= "switch" in step
            was_named, passed = is_named(), passing()
            assert was_named or passed <= allowed, f"{passed - allowed} pass after {counts} and {step}"
            wait_until("the allowed pings", lambda wanted=in_force, passed=passed: wanted <= passed or is_named() or wanted <= passing())
            was_named |= is_named()
            assert has_lost_switch or not was_named, f"after {counts} and {step}: {net.cluster.call('status')[1]['alarms']}"
            counts.update({step: 1, "allowed and passed": len(passed & allowed), "denied and passed": len(passed - allowed), "alarms": was_named})
            if was_named:
                # The alarm's advice. An alarm that stayed would excuse all later steps.
                net.cluster.ask("app", "unset", "baton-guest", "call/", "--prefix")
                disturb(net, "all guests", chance)
                wait_until("the end of the alarm", lambda: not is_named())
                for switch in 1, 3:
                    ofctl("del-flows", f"s{switch}", "ip")
                enable()
                allowed, in_force, has_lost_switch = set(), set(), False
    assert counts["allowed and passed"], counts
    return counts


def enable():
    for n in 1, 3:
        rest(f"/firewall/module/enable/{n:016x}", method="PUT")
    rest(f"/firewall/rules/{3:016x}", {"nw_proto": "ICMP"})
    rest(RULES, {"nw_dst": "10.0.0.1"})


def allow(address):
    rest(RULES, {"nw_dst": address})


def deny(address):
    """Deletes the address's rules by the numbers that the firewall lists; returns whether it lists any."""
    rules = [rule for part in rest(RULES)[0]["access_control_list"] for rule in part["rules"] if rule.get("nw_dst") == address]
    for rule in rules:
        rest(RULES, {"rule_id": rule["rule_id"]}, "DELETE")
    return bool(rules)


def disturb(net, step, chance):
    victim = chance.choice([decider(net), *NODES])
    if step == "node":
        kill(net.cluster, [victim])
        wait_until("a deciding guest", lambda: decider(net) not in (None, victim))
        net.cluster.start_node(victim)
    elif step == "switches":
        for switch in net.switches:
            ofctl("del-flows", switch.name)
        sh("ovs-appctl bridge/reconnect")
        wait_until("the first flows", lambda: all(flows(net)))
    elif step == "absent switch":
        controllers = subprocess.check_output(["ovs-vsctl", "get-controller", "s3"], text=True).split()
        sh("ovs-vsctl set-fail-mode s3 secure -- set-controller s3 tcp:127.0.0.1:1")
        calls = lambda: max(it.log.read_text().count("POST /firewall") for it in net.cluster.guests.values())
        restart_guests(net, NODES)
        before = calls()
        wait_until("the repeated calls", lambda: calls() > before)
        sh(f"ovs-vsctl set-controller s3 {' '.join(controllers)}")
    else:
        restart_guests(net, [victim] if step == "guest" else NODES)
    await_guests(net)
    if step == "switches":
        enable()


def modes(_):
    """The nodes restart in turn, with the same mode or the other. Each datagram needs a guest, and must arrive once."""
    with network(f"osken-manager {plugin.RYU_LISTEN} {lab.HERE / 'slow_hub.py'}", "one") as net:
        cluster, found = net.cluster, []
        net["h9"].setIP("10.0.0.9/8")
        net["h1"].setARP("10.0.0.9", net["h9"].defaultIntf().updateMAC())
        for port, cluster.guest_mode in enumerate(["one", "each", "one", "each", "one"], 6000):
            with Stream(net["h1"], net["h9"], "10.0.0.9", port, 0.02) as stream:
                for node in NODES:
                    stream.until_flowing()
                    cluster.processes[node].terminate()
                    cluster.processes[node].wait()
                    cluster.start_node(node)
                    cluster.ask("wait", "--for", "healthy")
                    cluster.wait_for_guests(net["s1"].dpid)
                sent = len(stream.sent_at)
                stream.until_flowing(100)
            missing = set(range(sent)) - {number for number, _ in stream.heard}
            found.append({"mode": cluster.guest_mode, "sent": sent, "lost": len(missing), "twice": len(stream.repeated())})
            assert bool(decider(net)) == (cluster.guest_mode == "one")
    assert not any(it["lost"] or it["twice"] for it in found), found
    return found


def main() -> None:
    options = sandbox.options((reloads, calls, modes), rules=1_000, steps=200, seed=1)
    lab.enter()
    print(json.dumps({name: part(options) for name, part in options.parts.items()}), flush=True)


if __name__ == "__main__":
    main()
