"""The commands and snippets of the README, as users run them."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from program import running

if TYPE_CHECKING:
    from lab import Lab

    from baton import Client

ROOT = Path(__file__).parent.parent
README = (ROOT / "README.md").read_text()


def snippets(language: str) -> str:
    return "".join(re.findall(rf"```{language}\n(.*?)```", README, re.DOTALL))


def test_the_snippets_run(lab: Lab, client: Client, tmp_path: Path) -> None:
    program = tmp_path / "readme.py"
    program.write_text(snippets("python"))
    with running(lab, program) as until_said:
        until_said("healthy\n")
        until_said("s1 is owned by node 2\n")
    client.withdraw("s1", "priority=100,tcp,tp_dst=23")


def test_the_package_installs(tmp_path: Path) -> None:
    # The packages that it needs are there already, so that nothing is downloaded.
    offline = f"--quiet --no-deps --no-build-isolation --disable-pip-version-check --target {tmp_path}"
    # pip makes a partial clone, and git starts processes without end if the source of that is shallow.
    source = tmp_path / "repository"
    source.mkdir()
    copy = 'git -C "$0" archive HEAD | tar -x; git init -q; git add .'
    commit = "git -c user.name=test -c user.email=test commit -qm test"
    subprocess.run(["bash", "-euc", f"{copy}; {commit}", ROOT.parent], cwd=source, check=True)
    commands = snippets("sh").replace("git+URL", f"git+file://{source}")
    commands = commands.replace("pip install", f"{sys.executable} -m pip install {offline}")
    subprocess.run(["bash", "-euc", commands], check=True)
    found = "import baton; print(baton.__file__)"
    environment = {**os.environ, "PYTHONPATH": str(tmp_path)}
    answer = subprocess.run([sys.executable, "-c", found], env=environment, capture_output=True, text=True, check=True)
    assert answer.stdout.startswith(str(tmp_path))
    assert (tmp_path / "baton" / "py.typed").exists()


def test_every_link_leads_somewhere() -> None:
    for target in re.findall(r"\]\((?!https:)([^)#]+)", README):
        assert (ROOT / target).exists(), target
