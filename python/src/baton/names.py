"""Names of switches and addresses of nodes, as the command line takes them."""

from __future__ import annotations

import re

from .errors import InvalidRequestError

ADMIN_PORT = 6655
# Larger ids are made from MAC addresses, and their bridges have other names.
MAX_NUMBERED = 999_999
# Open vSwitch takes the datapath id 0 for none, so the Mininet plugin gives this one to s0.
S0 = 0xBA70 << 48
MAX_DPID = 2**64 - 1


def dpid_of(switch: str | int) -> str:
    """Returns the datapath id of a switch, in 16 hexadecimal digits.

    A switch goes by its name (`s16`), by its datapath id in hexadecimal digits (`10`, `0x10`,
    `00:00:00:00:00:00:00:10`), or by its number (`16`, the integer).
    """
    number = switch if isinstance(switch, int) else _number_of(switch.strip().lower())
    if number is None or not 0 <= number <= MAX_DPID:
        raise InvalidRequestError(f"{switch!r} is no switch: expected a name like s1, or a datapath id")
    return f"{number:016x}"


def name_of(dpid: str) -> str:
    """Returns the name of a switch, like `s16`, or its datapath id if that is no name."""
    number = int(dpid, 16)
    if number == S0:
        return "s0"
    return f"s{number}" if 1 <= number <= MAX_NUMBERED else dpid


def addresses_of(admin: str) -> list[str]:
    """Returns the addresses of a list like `10.0.0.1:6655,10.0.0.2`; port 6655 may be left out."""
    addresses = [_address_of(part.strip()) for part in admin.split(",") if part.strip()]
    if not addresses:
        raise InvalidRequestError("no address of a node: expected HOST:PORT, like 127.0.0.1:6655")
    return addresses


def _number_of(name: str) -> int | None:
    if match := re.fullmatch(r"(?:s|dec:)([0-9]+)", name):
        return S0 if name == "s0" else int(match[1])
    name = name[3:] if name.startswith("of:") else name
    if re.fullmatch(r"[0-9a-f]{2}(:[0-9a-f]{2}){0,7}", name):
        return int(name.replace(":", ""), 16)
    match = re.fullmatch(r"(?:0x)?([0-9a-f]{1,16})", name)
    return int(match[1], 16) if match else None


def _address_of(text: str) -> str:
    is_bare_v6 = text.count(":") > 1 and not text.startswith("[")
    text = f"[{text}]" if is_bare_v6 else text
    match = re.fullmatch(r"(\[[0-9a-fA-F:.]+\]|[^\s:/@?#\[\]]+)(?::([0-9]{1,5}))?", text)
    port = int(match[2] or ADMIN_PORT) if match else 0
    if not match or not 1 <= port <= 0xFFFF:
        raise InvalidRequestError(f"{text!r} is no address: expected HOST:PORT, like 127.0.0.1:6655")
    return f"{match[1]}:{port}"
