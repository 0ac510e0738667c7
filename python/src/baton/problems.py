"""Answers to requests that failed: `application/problem+json` (RFC 9457)."""

from __future__ import annotations

from http import HTTPStatus
from typing import TYPE_CHECKING

import msgspec

from .errors import (
    BatonError,
    GoneError,
    InvalidRequestError,
    NotAuthorisedError,
    NotFoundError,
    OutcomeUnknownError,
    RefusedError,
    UnavailableError,
)

if TYPE_CHECKING:
    import httpx

ERRORS: dict[int, type[BatonError]] = {
    HTTPStatus.BAD_REQUEST: InvalidRequestError,
    HTTPStatus.UNAUTHORIZED: NotAuthorisedError,
    HTTPStatus.FORBIDDEN: NotAuthorisedError,
    HTTPStatus.NOT_FOUND: NotFoundError,
    HTTPStatus.CONFLICT: RefusedError,
    HTTPStatus.GONE: GoneError,
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE: InvalidRequestError,
    HTTPStatus.SERVICE_UNAVAILABLE: OutcomeUnknownError,
    HTTPStatus.GATEWAY_TIMEOUT: OutcomeUnknownError,
}
# How a node without a leader ends its detail. Any other one that cannot answer may have begun.
NOTHING_DONE = "nothing was done"


class Problem(msgspec.Struct):
    """The part of a problem that differs from request to request."""

    detail: str


def problem_of(response: httpx.Response) -> BatonError:
    """Returns the error that an answer stands for."""
    try:
        detail = msgspec.json.decode(response.content, type=Problem).detail
    except msgspec.MsgspecError:
        # Routes that a node does not know have no problem.
        path = response.request.url.path
        return BatonError(f"{path}: HTTP status {response.status_code}, which is no answer of this API")
    error = ERRORS.get(response.status_code, BatonError)
    if error is OutcomeUnknownError and detail.endswith(NOTHING_DONE):
        error = UnavailableError
    return error(detail)
