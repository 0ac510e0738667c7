#!/usr/bin/env python3
"""Whatever fails, Mininet with our plugin leaves alone what belongs to others on the machine.

    sudo python3 testbed/mininet/harmless.py

The sandbox plays somebody's machine: it has a bridge, a process and a file that Mininet's own clean-up would remove. `mn`
is started without what it needs, with mistakes in its options, and is ended at bad moments. Each time it must say what
is wrong, and leave the machine as it was. Then the test that needs checksums, iperf, must measure.
"""

# scenario(short, waits)

import os
import signal
import subprocess
import tempfile
from pathlib import Path

import sandbox
from baton import find_baton, open_vswitch_key, start_open_vswitch, vsctl, wait_until

PLUGIN = Path(__file__).resolve().parent / "baton.py"
BATON = "--controller=baton,1"
ENDS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)
NETWORK = [BATON, "--switch=baton", "--topo=linear,2", "--test=pingall"]


def main():
    sandbox.enter()
    start_open_vswitch()
    # Whoever runs this in the background may have it ignore them, and `mn` too.
    for number in ENDS:
        signal.signal(number, signal.SIG_DFL)
    vsctl("add-br", "mine", "--", "set", "bridge", "mine", "datapath_type=netdev")
    Path("/tmp/mine.log").touch()
    neighbour = subprocess.Popen(["mininet: mine", "1000"], executable="/usr/bin/sleep")
    before = machine()
    try:
        for what, options, environment, told in failures():
            code, said = mn(options, environment)
            assert code != 0 and told in said, f"{what}: exit code {code}: {said}"
            assert machine() == before and neighbour.poll() is None, f"{what}: {machine()}"
        for number in ENDS:
            end_early(number)
            assert machine() == before and neighbour.poll() is None, f"{number!r}: {machine()}"
        refuse_to_replace(before)
        in_a_sandbox()
        assert machine() == before and neighbour.poll() is None, f"a sandbox: {machine()}"
    finally:
        neighbour.kill()
    code, said = mn([BATON, "--switch=baton", "--topo=tree,2", "--test=iperf"])
    assert code == 0 and "bits/sec" in said, f"iperf: exit code {code}: {said}"
    print(said[said.index("*** Results") :].partition("\n")[0])


def failures():
    """Yields what is wrong, the options of `mn`, changes of its environment, and what it must tell."""
    yield "no executable", NETWORK, {"BATON": "/nowhere/baton"}, "/nowhere/baton"
    yield "another program", NETWORK, {"BATON": "/bin/false"}, "/bin/false does not run here, or is not Baton"
    yield "a file", NETWORK, {"BATON": "/etc/passwd"}, "Permission denied"
    with tempfile.TemporaryDirectory(dir="/run") as folder:
        # All that `mn` runs before it looks for Open vSwitch.
        for tool in ("env", "python3", "ip", "which"):
            os.symlink(f"/usr/bin/{tool}", f"{folder}/{tool}")
        yield "no Open vSwitch", NETWORK, {"PATH": folder}, "apt-get install openvswitch-switch"
        yield "no iperf", [*NETWORK, "--test=iperf"], {"PATH": folder}, "apt-get install iperf"
    yield "no nodes", ["--controller=baton,0", *NETWORK[1:]], {}, "one node or more"
    yield "too much", ["--controller=baton,1,2,3,4,5", *NETWORK[1:]], {}, "positional arguments"
    yield "no such guest", ["--controller=baton,1,guest=5", *NETWORK[1:]], {}, "the guest '5' is not known"
    yield "a node that ends", ["--controller=baton,1,nonsense", *NETWORK[1:]], {}, "node 1 ended"
    yield "no such test", [*NETWORK, "--test=nonsense"], {}, "nonsense is unknown"


def end_early(number):
    """Ends `mn` with a signal while its switches wait for their owner."""
    run = subprocess.Popen(command(NETWORK), stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    wait_until("a bridge of Mininet", lambda: "s1" in machine()[0])
    run.send_signal(number)
    said = run.communicate(timeout=60)[0].decode()
    assert run.returncode == 128 + number, f"{number!r}: exit code {run.returncode}: {said}"


def refuse_to_replace(before):
    """A bridge and a key that somebody uses are not replaced."""
    vsctl("add-br", "s1", "--", "set", "bridge", "s1", "datapath_type=netdev")
    code, said = mn(NETWORK)
    assert code == 1 and "has a bridge s1, which Mininet would replace" in said, said
    assert vsctl("br-exists", "s1") is not None
    vsctl("del-br", "s1")
    with tempfile.NamedTemporaryFile() as key:
        vsctl("set-ssl", key.name, key.name, key.name)
        code, said = mn(NETWORK, {"MININET_TLS": "1"})
        assert code == 1 and f"uses the key {key.name}" in said, said
        assert open_vswitch_key() == Path(key.name)
        vsctl("del-ssl")
    assert machine() == before, machine()


def in_a_sandbox():
    """Mininet's own clean-up, which a failure without our plugin brings about, stays in its sandbox."""
    failing = [sandbox.SANDBOX, "mn", "--topo=nonsense"]
    said = subprocess.run(failing, capture_output=True, text=True, check=False).stderr
    assert "Cleanup complete" in said, said


def machine():
    """Returns what somebody would miss, or find: bridges, interfaces, files, and processes of nodes."""
    links = subprocess.check_output(["ip", "-brief", "link"], text=True).splitlines()
    nodes = subprocess.run(["pgrep", "-f", "baton run|mininet:"], capture_output=True, text=True, check=False)
    names = sorted(line.split()[0] for line in links)
    return (vsctl("list-br") or "").splitlines(), names, sorted(os.listdir("/tmp")), nodes.stdout.split()


def mn(options, environment=None):
    """Runs `mn` with the plugin; returns its exit code and all that it said."""
    done = subprocess.run(
        command(options),
        env={**os.environ, "BATON": find_baton(), **(environment or {})},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=120,
        check=False,
    )
    return done.returncode, done.stdout


def command(options):
    return ["/usr/bin/python3", "/usr/bin/mn", "--custom", str(PLUGIN), *options]


if __name__ == "__main__":
    main()
