"""Computes every number of `summary.csv` again, from the other files of an experiment."""

import math

import pandas as pd
from scipy import stats


def half_width(samples):
    samples = samples.dropna()
    return stats.t.ppf(0.975, len(samples) - 1) * samples.sem() if len(samples) > 1 else math.nan


def studied(migrations, column):
    return migrations[column].where(migrations.reason != "experiment: preparation")


def times(name, migrations):
    ms = studied(migrations, f"{name}_us").astype(float) / 1000
    medians, means = (ms.groupby(migrations.repetition).agg(it) for it in ("median", "mean"))
    found = {f"p{it}": ms.quantile(it / 100) for it in (50, 95, 99)} | {"mean": ms.mean(), "mean_ci95": half_width(means)}
    found |= {"p50_low": medians.mean() - half_width(medians), "p50_high": medians.mean() + half_width(medians)}
    return {f"{name}_{key}_ms": it for key, it in found.items()}


def by_run(runs, migrations, timeline):
    """Returns `runs.csv` with those columns computed anew that follow from the other files."""
    timeline = timeline.assign(count=(timeline.packet_ins_per_s * timeline.period_s).round())
    sums = timeline.assign(ms=timeline["count"] * timeline.response_mean_ms).groupby("repetition").sum(numeric_only=True)
    loads = timeline[timeline.running].groupby(["repetition", "time_s"]).packet_ins_per_s
    each = lambda values: values.astype(float).groupby(migrations.repetition)
    total = lambda values: each(values).sum().reindex(sums.index, fill_value=0)
    return runs.set_index("repetition").assign(
        packet_ins=sums["count"],
        lost=sums.lost,
        repeated=sums.repeated,
        response_mean_ms=sums.ms / (sums["count"] - sums.lost),
        imbalance=(loads.max() / loads.mean()).groupby("repetition").mean(),
        load_variance=loads.var(ddof=0).groupby("repetition").mean(),
        nodes=loads.size().groupby("repetition").mean(),
        migrations=total(migrations.outcome == "done"),
        aborted=total(migrations.outcome != "done"),
        cost_messages=total(migrations.messages),
        cost_pause_ms=total(migrations.pause_us) / 1000,
        total_p50_ms=each(studied(migrations, "total_us")).median() / 1000,
        total_p95_ms=each(studied(migrations, "total_us")).quantile(0.95) / 1000,
    )


def checked_summary(folder):
    summary, *tables = (pd.read_csv(folder / f"{it}.csv") for it in ("summary", "runs", "migrations", "timeline"))
    for row in summary.to_dict("records"):
        runs, migrations, timeline = (it[it.case == row["case"]] for it in tables)
        runs = by_run(runs, migrations, timeline).select_dtypes("number")
        found = {**runs.sum(), "runs": len(runs), "response_p99_ms": runs.response_p99_ms.median()}
        found |= {**runs.mean().add_prefix("mean_"), **runs.apply(half_width).add_prefix("ci95_")}
        found |= times("total", migrations) | times("pause", migrations) | times("predicted", migrations)
        for key in (it for it in row if not it.startswith(("case", "verdict", "swept_"))):
            is_same = math.isclose(row[key], found[key], rel_tol=1e-5, abs_tol=1e-4) or pd.isna([row[key], found[key]]).all()
            assert is_same, (row["case"], key, row[key], found[key])
    return summary
