"""Requests to the nodes of a cluster.

```text
request ──> first node ── nothing done ──> next node ── … ──> UnavailableError
                │
                └──────── a change that may have been made ──> OutcomeUnknownError
```
"""

from __future__ import annotations

import ssl
from typing import TYPE_CHECKING, TypeVar

import httpx
import msgspec

from .errors import BatonError, NotAuthorisedError, OutcomeUnknownError, UnavailableError
from .problems import problem_of

if TYPE_CHECKING:
    from collections.abc import Mapping
    from contextlib import AbstractContextManager

T = TypeVar("T")

CONNECT_S = 2.0
# A node sends a comment every 15 s when nothing happens.
SILENCE_S = 20.0
# Errors of the libraries that say too little. In each case the node has not understood the request.
MEANINGS = {
    "illegal request line": "it does not speak HTTP; if it uses TLS, name your certificate folder",
    "WRONG_VERSION_NUMBER": "it does not speak TLS; leave out the certificate folder",
}


class Nodes:
    """The admin ports of a cluster."""

    def __init__(self, addresses: list[str], tls: ssl.SSLContext | None, timeout_s: float) -> None:
        """Prepares requests to `addresses`, in plain text without `tls`."""
        self._addresses = addresses
        self._first = 0
        self._scheme = "https" if tls else "http"
        self._timeout_s = timeout_s
        self._http = httpx.Client(
            verify=tls or ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT),
            # Controllers are asked directly, whatever proxy the environment names for web pages.
            trust_env=False,
            # If a node closed a kept connection while a change is on its way, the outcome would be unknown.
            limits=httpx.Limits(max_keepalive_connections=0),
        )

    def close(self) -> None:
        """Closes all connections."""
        self._http.close()

    def in_order(self) -> list[str]:
        """Returns the addresses in the order to try them: the node that answered last comes first."""
        return self._addresses[self._first :] + self._addresses[: self._first]

    def prefer(self, address: str) -> None:
        """Has later requests begin at `address`."""
        self._first = self._addresses.index(address)

    def read(
        self, path: str, answer: type[T], field: str | None = None, query: Mapping[str, object] | None = None
    ) -> T:
        """Returns an answer, or one field of it. Fields of the query that are `None` are left out."""
        return _decode(self._ask("GET", path, query=query), answer, field)

    def change(
        self,
        verb: str,
        path: str,
        answer: type[T],
        body: Mapping[str, object] | bytes,
        patience_s: float = 0.0,
        query: Mapping[str, object] | None = None,
    ) -> T:
        """Changes something, and returns the answer, which may take `patience_s` longer than usual."""
        content = body if isinstance(body, bytes) else msgspec.json.encode(body)
        return _decode(self._ask(verb, path, query=query, content=content, patience_s=patience_s), answer)

    def listen(self, address: str, path: str, headers: Mapping[str, str]) -> AbstractContextManager[httpx.Response]:
        """Opens an answer of one node that never ends."""
        timeout = httpx.Timeout(SILENCE_S, connect=CONNECT_S)
        return self._http.stream("GET", self._url(address, path), headers=headers, timeout=timeout)

    def _ask(
        self,
        verb: str,
        path: str,
        *,
        query: Mapping[str, object] | None = None,
        content: bytes | None = None,
        patience_s: float = 0.0,
    ) -> bytes:
        timeout = httpx.Timeout(self._timeout_s + patience_s, connect=CONNECT_S)
        given = {name: _written(value) for name, value in (query or {}).items() if value is not None}
        tried = []
        for address in self.in_order():
            try:
                response = self._http.request(
                    verb, self._url(address, path), params=given, content=content, timeout=timeout
                )
                failure = None if response.is_success else problem_of(response)
            except httpx.TransportError as error:
                failure = failure_of(error)
            if failure is None:
                self.prefer(address)
                return response.content
            if not isinstance(failure, (UnavailableError, OutcomeUnknownError)):
                raise failure
            if isinstance(failure, OutcomeUnknownError) and verb != "GET":
                raise failure
            tried.append(f"{address}: {failure.detail}")
        raise UnavailableError("; ".join(tried))

    def _url(self, address: str, path: str) -> str:
        return f"{self._scheme}://{address}{path}"


def failure_of(error: httpx.TransportError) -> BatonError:
    """Returns what a lost or impossible connection means for a request."""
    why = str(error) or "no answer in time"
    for words, meaning in MEANINGS.items():
        if words in why:
            return UnavailableError(meaning)
    if isinstance(error, (httpx.ConnectError, httpx.ConnectTimeout)):
        return UnavailableError(why)
    # With TLS 1.3 a node refuses a certificate after the client has sent its request.
    if "_ALERT_" in why:
        return NotAuthorisedError(f"the node refuses your certificate: {why}")
    return OutcomeUnknownError(why)


def _decode(content: bytes, answer: type[T], field: str | None = None) -> T:
    try:
        if field is None:
            return msgspec.json.decode(content, type=answer)
        fields = msgspec.json.decode(content, type=dict[str, msgspec.Raw])
        return msgspec.json.decode(fields[field], type=answer)
    except (msgspec.MsgspecError, KeyError) as error:
        raise BatonError(f"the answer of the node cannot be read: {error}") from error


def _written(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)
