"""Client of Baton, a distributed OpenFlow control plane.

```python
from baton import Client

with Client("10.0.0.1:6655,10.0.0.2:6655", tls="~/.baton/ann") as client:
    client.migrate("s1", to=2)
```
"""

import sys

if sys.version_info < (3, 9):  # noqa: UP036
    raise ImportError("Baton's library needs Python 3.9, and applications 3.10. Next: install it for a newer Python")

from . import answers
from .answers import Declaration
from .client import Client
from .errors import (
    BatonError,
    InvalidRequestError,
    MigrationAbortedError,
    NotAuthorisedError,
    NotFoundError,
    OutcomeUnknownError,
    RefusedError,
    UnavailableError,
)
from .names import dpid_of, name_of
from .watch import Watch

__all__ = [
    "BatonError",
    "Client",
    "Declaration",
    "InvalidRequestError",
    "MigrationAbortedError",
    "NotAuthorisedError",
    "NotFoundError",
    "OutcomeUnknownError",
    "RefusedError",
    "UnavailableError",
    "Watch",
    "answers",
    "dpid_of",
    "name_of",
]
