"""`breakpoint()` under real nodes, with the debugger in a pseudo-terminal."""

from __future__ import annotations

import os
import pty
import select
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from lab import PATIENCE_S, PROGRAM, Lab, until

import baton

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

COMMAND = [sys.executable, "-c", "from baton.app import main; main()", "--debug", "stops"]
SCRIPT = """
import dataclasses, time
from baton.app import PASS, App
app = App()
print("has started")

@dataclasses.dataclass
class Note:
    text: str

@app.on_packet
def stop(switch, packet):
    breakpoint()
    first = 1
    breakpoint()
    return PASS
"""


@pytest.fixture
def folder(monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """A folder whose path is short enough for a socket."""
    with tempfile.TemporaryDirectory() as name:
        monkeypatch.setenv("TMPDIR", name)
        monkeypatch.setenv("PYTHONPATH", str(Path(baton.__file__).parents[1]))
        monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
        monkeypatch.delenv("PYTHONBREAKPOINT", raising=False)
        yield Path(name)


@contextmanager
def debugger() -> Iterator[Callable[[str], str]]:
    """Gives a function that types a line, and returns the output up to the next prompt. Kills the command at last."""
    ours, theirs = pty.openpty()

    def enter(line: str) -> str:
        os.write(ours, line.encode())
        output = b""
        while not output.endswith(b"(Pdb) "):
            assert select.select([ours], [], [], PATIENCE_S)[0], output
            output += os.read(ours, 4096)
        return output.decode()

    with subprocess.Popen(COMMAND, stdin=theirs, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        try:
            assert "stops.py(" in enter("")
            yield enter
        finally:
            process.kill()
            os.close(ours)


def test_a_handler_stops_only_for_the_command_and_is_not_restarted(folder: Path) -> None:
    (folder / "stops.py").write_text(SCRIPT)
    lab = Lab(2, 1, "--app", str(folder / "stops.py"))

    def app(*words: str) -> str:
        return subprocess.check_output([PROGRAM, "--admin", lab.admin, "app", *words], text=True)

    try:
        until(lambda: "baton-app --debug stops" in app("logs", "stops"), "the application names the command")
        with debugger() as enter:
            assert "<Packet in_port=" in enter("p packet\n")
            enter("time.sleep(2)  # longer than apps.timeout_ms\n")
            assert "another terminal" in subprocess.run(COMMAND, capture_output=True, text=True).stderr
            assert any("waiting for" in enter("next\n") for _ in range(8))
            assert "waiting for" in enter("continue\n")
            enter("switch.state['note'] = Note('typed')\n")
        until(lambda: "note" in app("state", "stops", "s1"), "the stopped event takes effect")
        logs = app("logs", "stops")
        assert [logs.count(text) for text in ("has started", "Traceback")] == [2, 0]
        assert len(set(logs.splitlines())) == len(logs.splitlines()), "each node says it once"
        app("reload", "stops")
        with debugger() as enter:
            assert "True" in enter("switch.state['note'] == Note('typed')\n")
    finally:
        lab.stop()


def test_the_command_refuses_a_folder_that_others_can_enter(folder: Path) -> None:
    (shared := folder / f"baton-debug-{os.geteuid()}").mkdir()
    shared.chmod(0o755)
    assert "not a private folder" in subprocess.run(COMMAND, capture_output=True, text=True, timeout=PATIENCE_S).stderr
