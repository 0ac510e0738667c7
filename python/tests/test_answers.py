"""Answers as typed objects."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import httpx
import msgspec

from baton import answers

if TYPE_CHECKING:
    from lab import Lab

# Objects whose name in the API says how they are asked for.
NAMES = {
    "AuditTrail": "ListAuditReply",
    "DeclaredObjects": "ListDeclaredReply",
    "DrainPlan": "DrainNodeReply",
    "Event": "WatchReply",
    "Explanation": "WhyReply",
    "NodeDetails": "ShowNodeReply",
    "Status": "StatusReply",
    "SwitchDetails": "ShowSwitchReply",
}


def shape(schema: dict[str, Any]) -> str:
    """Returns the type that a schema describes."""
    if "$ref" in schema:
        return str(schema["$ref"]).rsplit("/", 1)[-1]
    if choices := schema.get("oneOf") or schema.get("anyOf"):
        return "|".join(sorted(map(shape, choices)))
    inner = schema.get("items") or schema.get("additionalProperties")
    return f"{schema['type']} of {shape(inner)}" if inner else str(schema["type"])


def shapes(schema: dict[str, Any]) -> dict[str, str]:
    return {name: shape(field) for name, field in schema["properties"].items()}


def test_each_type_has_the_fields_that_the_api_describes(lab: Lab) -> None:
    described = httpx.get(f"http://{lab.admins[0]}/v1/openapi.json").json()["components"]["schemas"]
    types = [getattr(answers, name) for name in answers.__all__ if name != "Answer"]
    _, ours = msgspec.json.schema_components(types)
    assert len(ours) > 30
    for name, schema in ours.items():
        assert shapes(schema) == shapes(described[NAMES.get(name, name)]), name


def test_fields_of_later_releases_are_ignored() -> None:
    text = b'{"from": "1", "from_port": 2, "to": "3", "to_port": 4, "bridged": false, "speed": {"mbit": 10}}'
    assert msgspec.json.decode(text, type=answers.Link) == answers.Link("1", 2, "3", 4, bridged=False)


def test_fields_that_older_releases_lack_have_defaults() -> None:
    text = b'{"invite_us": 1, "drain_us": 2, "take_over_us": 3, "commit_us": 4, "window_us": 5, "total_us": 6}'
    assert msgspec.json.decode(text, type=answers.Phases) == answers.Phases(1, 2, 3, 4, 5, 6, open_us=0)
