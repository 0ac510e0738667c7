"""Runs the scripts of this folder in a sandbox: testbed/sandbox.sh says what that is."""

import json
import os
import sys
from pathlib import Path

SANDBOX = Path(__file__).resolve().parents[1] / "sandbox.sh"


def enter():
    """Starts this script anew in a sandbox, unless it runs in one."""
    if not os.path.exists("/run/sandbox"):
        os.execv(SANDBOX, [SANDBOX, sys.executable, *sys.argv])


def call(names: dict) -> None:
    """Calls `try_NAME` among `names` for each NAME on the command line, or all of them, and prints their results."""
    chosen = sys.argv[1:] or [name.removeprefix("try_") for name in names if name.startswith("try_")]
    print(json.dumps({name: names[f"try_{name}"]() or "ok" for name in chosen}), flush=True)
