"""Calls of an application's REST endpoint."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple
from urllib.parse import parse_qsl, unquote

from msgspec import DecodeError, json

from . import app_pb2 as pb
from .values import encode_plainly

if TYPE_CHECKING:
    from collections.abc import Callable


class Request(NamedTuple):
    """A call. `PUT /apps/firewall/rules/ssh?a=1` has the path `/rules/ssh`. `json` is None without a body."""

    method: str
    path: str
    query: dict[str, str]
    json: Any


class Response(NamedTuple):
    """An answer with an HTTP status."""

    status: int
    json: Any = None


def respond(call: pb.Request, handler: Callable[[Request], object] | None) -> pb.Respond:
    """Returns the answer to a call."""
    path, _, query = call.path.partition("?")
    try:
        body = json.decode(call.body) if call.body.strip() else None
    except DecodeError as error:
        answer: object = Response(400, f"the body must be JSON: {error}")
    else:
        request = Request(call.method, unquote(path), dict(parse_qsl(query, keep_blank_values=True)), body)
        answer = handler(request) if handler else Response(404, "the application has no handler for requests")
    status, value = answer if isinstance(answer, Response) else (200, answer)
    return pb.Respond(status=status, json=encode_plainly(value).decode())
