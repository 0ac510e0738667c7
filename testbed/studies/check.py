"""Runs the parts that the arguments name. `examples=erc,meta` chooses among the examples, and `idle=5` sets the tries."""

import functools
import itertools
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tables import checked_summary

BATON, VIRTUAL = os.environ["BATON"], "--virtual-time"
PAGE = (Path(__file__).parents[2] / "docs/experiments.md").read_text()
FOLDERS = map(Path, map(str, itertools.count()))

# The figure that the page gives for each example, and the bounds of each case's over that of the last case.
CLAIMS = {
    "erc": {"total_p50_ms": [(0.55, 0.72)]},
    "meta": {"total_p95_ms": [(1.6, 2.3)], "total_p50_ms": [(0.9, 1.1)]},
    "backbone": {},
    "balance": {"response_p99_ms": [(2, 40)], "mean_response_mean_ms": [(2, 40)]},
    "nodes": {"mean_response_mean_ms": [(2.4, 4), (1.5, 2.1), (1.1, 1.5)]},
    "elastic": {"mean_nodes": [(0.6, 0.85), (0.6, 0.85), (1, 1)], "mean_response_mean_ms": [(0.9, 2)] * 2},
    "bursts": {"response_p99_ms": [(4 / 3, 5)], "total_p99_ms": [(0.9, 5)] * 2},
}


def run(text, *options):
    """Returns the summary of an experiment, and its folder."""
    folder = next(FOLDERS)
    command = [BATON, "experiment", "run", "-", "--out", folder, *options]
    done = subprocess.run(command, input=text, text=True, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
    return checked_summary(folder), folder


def text_of(name):
    return subprocess.check_output([BATON, "experiment", "example", name], text=True)


@functools.cache
def example(name, *options):
    return run(text_of(name), *options)


def examples(names=None, *options):
    """Each example, unchanged, has the result that the page claims."""
    assert re.findall(r"(?m)^\| `(\w+)`", PAGE.split("## The examples")[1]) == list(CLAIMS)
    for name in names.split(",") if names else CLAIMS:
        summary, _ = example(name, *options)
        print(summary[[*dict.fromkeys(["case", *CLAIMS[name], "total_p50_ms", "predicted_p50_ms", "verdict"])]].round(1).to_string(), flush=True)
        assert not summary.lost.any(), summary
        assert "faults:" in text_of(name) or not summary.repeated.any(), summary
        assert name != "backbone" or 1 <= summary.total_p50_ms[0] / summary.predicted_p50_ms[0] <= 1.2
        for column, bounds in CLAIMS[name].items():
            ratios = summary[column] / summary[column].iloc[-1]
            assert all(low <= it <= high for it, (low, high) in zip(ratios, bounds)), (name, ratios)


def simulated():
    """The same in virtual time, where a second run gives the same files."""
    examples(None, VIRTUAL)
    runs = example("elastic", VIRTUAL), run(text_of("elastic"), VIRTUAL)
    first, second = ({it.name: it.read_text() for it in (*folder.glob("*.csv"), *folder.glob("*/*.svg"))} for _, folder in runs)
    assert first == second and {"owners.csv", "comparison.svg", "nodes.svg", "by-min-nodes-nodes.svg"} <= set(first)


def policies():
    """The page's function and the baselines relieve a node that has all switches. A function's mistake is named."""
    chapter = PAGE.split("### Policies")[1]
    Path("mine.py").write_text(re.search(r"(?s)```python\n(.*?)```", chapter)[1])
    text = re.search(r"(?s)```yaml\n(.*?)```", chapter)[1]
    idle, *others = run(text, VIRTUAL)[0].mean_response_mean_ms
    assert len(others) == 5 and 10 * max(others) < idle, (idle, others)
    Path("mine.py").write_text("import random\ndef policy(it):\n    return {set(it.switches).pop(): random.choice([*set(it.nodes)])}")
    first, second = (run("{topology: abilene, compare: {policy: mine.py}}", VIRTUAL)[0] for _ in range(2))
    assert first.equals(second)
    for result, words in (("1 / 0", "ZeroDivisionError"), ("{'s1': 7}", "cannot move to 7"), ("[1]", "returns a dict")):
        Path("mine.py").write_text(f"def policy(cluster):\n    return {result}")
        command = [BATON, "experiment", "run", "-", VIRTUAL]
        done = subprocess.run(command, input="{topology: abilene, compare: {policy: mine.py}}", text=True, capture_output=True, check=False)
        assert done.returncode == 1 and words in done.stderr, done.stderr


def agreement():
    """Virtual time and live runs agree within 20 % on the medians."""
    for name in ("backbone", "balance"):
        live, virtual = (example(name, *it)[0].set_index("case")[["total_p50_ms", "mean_response_p50_ms"]] for it in ((), (VIRTUAL,)))
        print(live.join(virtual, rsuffix=" virtual").round(2).to_string(), flush=True)
        assert not ((virtual / live - 1).abs() > 0.2).any(axis=None)


def idle(tries="20"):
    """The intervals of four policies that do nothing overlap, in all tries but one."""
    file = {"topology": "abilene", "capacity": 200, "load": {"kind": "zipf", "rate": 300}, "duration": "1s", "repetitions": 3}
    agreed = 0
    for seed in range(int(tries)):
        summary, _ = run(json.dumps(file | {"seed": seed, "compare": {"policy": ["none", "true 1", "true 2", "sleep 9"]}}))
        means, halves = summary.mean_response_p50_ms, summary.ci95_response_p50_ms
        agreed += (means - halves).max() <= (means + halves).min()
        print(f"medians of {means.min():.1f} to {means.max():.1f} ms, ± {halves.min():.1f}; {agreed} of {seed + 1} agree", flush=True)
    assert agreed >= int(tries) - 1


def large():
    """An hour of 750 switches and 16 nodes in virtual time."""
    for policy in ("built-in", "elasticon", "round-robin"):
        file = {"topology": "torus,25,30", "nodes": 16, "capacity": 200, "load": {"kind": "zipf", "rate": 1000}, "duration": "1h"}
        began, (summary, _) = time.monotonic(), run(json.dumps(file | {"compare": {"policy": policy}}), VIRTUAL)
        print(f"{policy}: {summary.packet_ins[0]} packet-ins and {summary.migrations[0]} moves in {time.monotonic() - began:.0f} s", flush=True)
        assert summary.packet_ins[0] > 3_500_000 and summary.migrations[0] and not summary.lost[0]


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as home:
        os.chdir(home)
        for part, *value in (it.split("=") for it in sys.argv[1:]):
            {it.__name__: it for it in (examples, simulated, policies, agreement, idle, large)}[part](*value)
