"""Fast failover between two switches with a host at port 1, and two cables at ports 2 and 3.

A switch changes to the other cable by itself. The application only counts the failures.
"""

from baton.app import App, Port, Switch

HOST, CABLES = 1, (2, 3)

app = App()


@app.on_gained
def protect(switch: Switch) -> None:
    """Sends the host's IPv4 along the first cable that is up."""
    switch.group("group_id=1,type=ff," + ",".join(f"bucket=watch_port:{it},actions=output:{it}" for it in CABLES))
    switch.flow(f"priority=30,ip,in_port={HOST},actions=group:1")
    for cable in CABLES:
        switch.flow(f"priority=30,ip,in_port={cable},actions=output:{HOST}")


@app.on_port
def count(switch: Switch, port: Port) -> None:
    """Counts how often a cable has gone down."""
    down = switch.state.setdefault("down", set())
    if port.is_up:
        down.discard(port.number)
    elif port.number in CABLES and port.number not in down:
        down.add(port.number)
        switch.state["failures"] = switch.state.get("failures", 0) + 1
