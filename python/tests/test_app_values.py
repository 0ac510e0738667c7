"""Values come back from the state as they were."""

from __future__ import annotations

import datetime
import random
from collections import Counter, OrderedDict, defaultdict, deque
from http import HTTPStatus
from ipaddress import ip_address, ip_network

import numpy
import pytest

from baton.app import Link, Port
from baton.app.values import decode, encode

LEAVES = [
    *(None, True, 0, 2**100, -0.0, 1.0, 1e300, float("inf"), float("nan"), "", "$py", '{"$py":', "é", b"\0\xff"),
    *(ip_address("::1"), ip_network("10.0.0.0/8"), datetime.datetime(2026, 1, 2, 3), datetime.timedelta(seconds=1.5)),
    *(Link(1, 2, 3, 4), Port(1, "eth1", True), frozenset([1]), HTTPStatus.OK),
]


def draw(rng: random.Random, depth: int) -> object:
    if depth == 0:
        return rng.choice(LEAVES)
    items = [draw(rng, rng.randrange(depth)) for _ in range(rng.randrange(4))]
    table = dict(zip(rng.sample(LEAVES, 3), items))
    mappings = [table, OrderedDict(table), defaultdict(list, table), Counter(list(table)), {"$py": ["tuple", items]}]
    return rng.choice([items, tuple(items), deque(items, 5), {rng.choice(LEAVES)}, *mappings])


def test_random_values_keep_their_types() -> None:
    for seed in range(3_000):
        value = draw(random.Random(seed), seed % 4)
        assert repr(decode(encode(value))) == repr(value), seed


def test_numpy_keeps_its_values() -> None:
    assert repr(decode(encode({numpy.int64(3): [numpy.float32(0.5), numpy.True_]}))) == "{3: [0.5, True]}"
    assert repr(decode(encode(numpy.eye(2, dtype="uint8")))) == repr(numpy.eye(2, dtype="uint8"))


@pytest.mark.parametrize("value", [defaultdict(lambda: 1), range(3)])
def test_the_error_names_a_value_that_would_change(value: object) -> None:
    with pytest.raises(TypeError, match=type(value).__name__):
        encode({"inner": [value]})
