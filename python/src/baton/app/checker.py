"""Has the program `baton` check replies, so that the test kit refuses what a node refuses."""

from __future__ import annotations

import atexit
import os
import shutil
import subprocess
import sysconfig
import warnings
from functools import cache
from typing import TYPE_CHECKING

from msgspec import json

if TYPE_CHECKING:
    from . import app_pb2 as pb


def refusal(event: pb.Input, reply: pb.Reply) -> str:
    """Returns why a node would refuse a reply; nothing if it would not."""
    process = _start()
    if not (process and process.stdin and process.stdout):
        return ""
    for message in (event.SerializeToString(), reply.SerializeToString()):
        process.stdin.write(len(message).to_bytes(4, "big") + message)
    process.stdin.flush()
    return json.decode(process.stdout.readline(), type=str)


@cache
def _start() -> subprocess.Popen[bytes] | None:
    folders = os.pathsep.join([*os.get_exec_path(), sysconfig.get_path("scripts")])
    program = shutil.which(os.environ.get("BATON", "baton"), path=folders)
    if program is None or subprocess.run([program, "app", "check"], input=b"", capture_output=True).returncode:
        warnings.warn("commands are not checked: put baton into PATH, or name it in BATON", stacklevel=1)
        return None
    process = subprocess.Popen([program, "app", "check"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    atexit.register(process.communicate)
    return process
