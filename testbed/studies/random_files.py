"""Experiment files with load, distance, races and faults, drawn from a seed, and the comparison of their two kinds of runs."""

import random
from pathlib import Path

import pandas as pd

TIMES = [f"{name}_{quantile}_ms" for name in ("total", "pause", "response") for quantile in ("p50", "p95")]
# The longest wait of a packet-in.
OUTAGE = "response_max_ms"
# Enough that the 95th percentile does not depend on the slowest one.
MOVES = 25
# One stall of the disk or the host changes the tail of a live run, so the median pair of runs is judged.
REPETITIONS = 3


def draw(seed: int) -> dict:
    """Every third file has a fault, and every second of those has moves too."""
    chance = random.Random(seed)
    nodes, capacity = chance.choice([3, 3, 5]), chance.choice([60, 150])
    # Chance decides a live race between equally distant nodes, and all later loads depend on its winner.
    distances = enumerate(chance.sample(range(3, 21, 3), nodes), start=1)
    delays = [{"from": f"node {node}", "to": "switches", "delay": f"{ms}ms"} for node, ms in distances]
    between_ms, delays_log = chance.choice([3, 10, 30]), chance.random() < 0.7
    # Each move ends within its period, so both runs make it at the same time.
    period_ms = 350 + between_ms * (17 if delays_log else 4)
    file = {
        "seed": seed,
        "repetitions": REPETITIONS,
        "topology": f"ring,{2 * nodes}",
        "nodes": nodes,
        "delays": [*delays, {"from": "nodes", "to": "nodes", "delay": f"{between_ms}ms"}],
        "delay_log": delays_log,
        "capacity": capacity,
        "load": {"kind": "poisson", "rate": round(nodes * capacity * chance.uniform(0.1, 0.6))},
        "move_every": f"{period_ms}ms",
        "duration": f"{MOVES * period_ms}ms",
        "compare": {"protocol": chance.choice(["erc", "erc-early", "elasticon"]), "candidates": chance.choice([1, 1, 2])},
    }
    if seed % 3 == 0:
        file["faults"] = [{"at": f"{chance.randrange(1500, 3000)}ms", chance.choice(["kill", "freeze"]): chance.choice(["leader", 2])}]
    return file | ({"compare": {"policy": "none"}, "duration": "6s"} if seed % 6 == 0 else {})


def differences(file: dict, live: Path, virtual: Path) -> list[str]:
    """Returns what differs: outcomes, the usual number of messages, and times by more than 20 % and 3 ms."""
    runs = [pd.read_csv(it / "runs.csv").set_index("repetition") for it in (live, virtual)]
    moves = [pd.read_csv(it / "migrations.csv") for it in (live, virtual)]
    found = [f"{it} {list(runs[0][it])} and {list(runs[1][it])}" for it in ("aborted", "lost") if any(runs[0][it] != runs[1][it])]
    messages = [it.messages.median() if len(it) else 0 for it in moves]
    if messages[0] != messages[1]:
        found.append(f"messages {messages[0]} and {messages[1]}")
    for column in TIMES + [OUTAGE] * ("faults" in file):
        real, modelled = (it[column] for it in runs)
        excess = (modelled - real) / (0.2 * real).clip(lower=3)
        if any(real.isna() != modelled.isna()) or abs(excess.fillna(0).median()) > 1:
            found.append(f"{column} {list(real.round(1))} and {list(modelled.round(1))}")
    return found
