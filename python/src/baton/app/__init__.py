"""Write an application as if for one controller. Baton runs a copy beside each node, and moves its state.

```python
from baton.app import App, Packet, Switch

app = App()


@app.on_packet
def count(switch: Switch, packet: Packet) -> None:
    switch.state["count"] = switch.state.get("count", 0) + 1
```

A handler is a transaction: its commands and its changes of state take effect together, or not at all. This package
needs the extra `baton-client[apps]`. `baton.app.testing` runs an application without a cluster.
"""

import sys

if sys.version_info < (3, 10):
    raise ImportError("Baton's applications need Python 3.10. Next: install the library for a newer Python")

from .app import PASS, App, Verdict
from .endpoint import Request, Response
from .main import main, serve
from .state import ClusterState, LimitError, State
from .switch import Commands, Switch
from .view import Host, Link, Packet, Port, RemovedFlow

__all__ = [
    "PASS",
    "App",
    "ClusterState",
    "Commands",
    "Host",
    "LimitError",
    "Link",
    "Packet",
    "Port",
    "RemovedFlow",
    "Request",
    "Response",
    "State",
    "Switch",
    "Verdict",
    "main",
    "serve",
]
