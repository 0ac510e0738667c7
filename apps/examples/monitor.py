"""A traffic monitor: keeps the rate of each port, and prints the busy ones."""

from typing import Any

from baton.app import App, Switch

app = App(guards=False)


@app.on_gained
def start(switch: Switch) -> None:
    """Starts the timer. After a move it runs already."""
    switch.every(0.5, "poll")


@app.on_timer
def poll(switch: Switch, _name: str) -> None:
    """Asks for the counters."""
    switch.ask("ports")


@app.on_result
def record(switch: Switch, _name: str, rows: list[dict[str, Any]]) -> None:
    """Compares the counters with the last ones."""
    for row in rows:
        port = switch.state.setdefault(f"port {row['port']}", {"bytes": row["rx_bytes"], "at": switch.time})
        rate = round(8 * (row["rx_bytes"] - port["bytes"]) / max(switch.time - port["at"], 0.001))
        port.update(bytes=row["rx_bytes"], at=switch.time, bits_per_s=rate)
        if rate > 10_000:
            print(f"switch {switch.dpid} receives {rate} bit/s at port {row['port']}")
