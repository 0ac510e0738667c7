"""From `baton experiment example` to an open report, as a user without root: the report in Chromium, the CSV files in pandas."""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pandas as pd
from browser import Browser

HOSTILE = "</title></svg><img src=x onerror=document.title='owned'>"
NOBODY = 65_534


def main():
    with tempfile.TemporaryDirectory() as name:
        home = Path(name)
        results = run_example(home)
        check_tables(results)
        check_report(results)
    print("the report and the CSV files are right")


def run_example(home):
    """Runs the first example, shorter, with a crash and a hostile name."""
    baton, user = shutil.copy(os.environ["BATON"], home), NOBODY if os.geteuid() == 0 else None
    home.chmod(0o777)
    example = subprocess.check_output([baton, "experiment", "example"], text=True)
    example = example.replace("ERC against ElastiCon", f'"{HOSTILE}"').replace("8s", "5s").replace("200ms", "300ms").replace("repetitions: 2", "")
    example = example.replace("compare:", f'compare:\n  policy: [round-robin, "true \'=,{HOSTILE[:19]}\'"]')
    timing = "{lease_ms: 1500, detect_ms: 1800, election_min_ms: 700, election_max_ms: 1000}"
    (home / "mine.yaml").write_text(f"{example}\nfaults: [{{at: 2s, kill: 1}}]\ndelivery: best-effort\nsettings: {{timing: {timing}}}\n")
    subprocess.run([baton, "experiment", "run", "mine.yaml"], cwd=home, user=user, check=True)
    return home / "mine-results"


def check_tables(results):
    summary, runs, migrations, timeline = (pd.read_csv(results / f"{it}.csv") for it in ("summary", "runs", "migrations", "timeline"))
    summary, done = summary.set_index("case"), migrations[migrations.outcome == "done"].groupby("case").total_us
    assert len(summary) == len(runs) == 3 and len(done) == 2, summary
    medians = done.median() / 1000
    assert ((summary.total_p50_ms[medians.index] - medians).abs() < 1e-5).all(), (summary.total_p50_ms, medians)
    timeline["packet_ins"] = (timeline.packet_ins_per_s * timeline.period_s).round()
    sums = timeline.groupby("case")[["packet_ins", "lost", "repeated"]].sum()
    assert (sums == summary.loc[sums.index, sums.columns]).all(axis=None) and sums.lost.sum() > 0, (sums, summary)


def check_report(results):
    with Browser() as page:
        page.get((results / "report.html").as_uri())
        assert page.title == page.text("h1") == HOSTILE and not page.all("img, script"), page.title
        sizes = {it.get_attribute("id"): it.size for it in page.all("figure")}
        wanted = {"migration-time", "migration-time-median", "pause", "pause-median", "case1-response", "case3-load", "comparison"}
        assert wanted <= set(sizes) and any("losses" in it for it in sizes), sizes
        assert all(it["height"] > 300 for it in sizes.values()), sizes
        loads = " ".join(page.text(f"#case{number}-load") for number in (1, 2, 3))
        assert "node 3" in loads and "node 1 is killed" in loads, loads
        assert "few-samples" in page.text("#migration-time"), "the figure lacks the verdict"
        assert len({page.text(f"#{it} title") for it in sizes}) == len(sizes), "titles repeat"
        assert not page.execute_script("return performance.getEntriesByType('resource').length"), "it needs other files"
        assert not page.get_log("browser")
        page.resize(390, 800, is_phone=True)
        assert page.execute_script("return document.documentElement.scrollWidth") <= 390


if __name__ == "__main__":
    sys.exit(main())
