"""The command `baton-app --debug NAME`, which connects its terminal to each handler that reaches `breakpoint()`.

It listens on a Unix socket. A debugger runs any code, so both ends require a folder that only their user can enter.
"""

from __future__ import annotations

import os
import select
import socket
import stat
import sys
from contextlib import suppress
from pathlib import Path

QUIT = (b"q", b"quit", b"exit")


def connect(name: str) -> socket.socket | None:
    """Returns a connection to the command for this application, if it runs."""
    stream = socket.socket(socket.AF_UNIX)
    try:
        _check_private(_folder())
        stream.connect(str(_folder() / name))
    except OSError:
        stream.close()
        return None
    return stream


def listen(name: str) -> None:
    """Serves one stopped handler after the other, until the user quits."""
    _folder().mkdir(mode=0o700, exist_ok=True)
    _check_private(_folder())
    if other := connect(name):
        other.close()
        raise FileExistsError("this command runs in another terminal already")
    path = _folder() / name
    path.unlink(missing_ok=True)
    with socket.socket(socket.AF_UNIX) as listener, suppress(KeyboardInterrupt, EOFError):
        listener.bind(str(path))
        try:
            listener.listen()
            while True:
                print(f"waiting for breakpoint() in application {name}; Ctrl-C ends this command", flush=True)
                with listener.accept()[0] as stream, suppress(ConnectionError):
                    _relay(stream)
        finally:
            path.unlink(missing_ok=True)


def _relay(stream: socket.socket) -> None:
    while True:
        if stream in select.select([stream, sys.stdin], [], [])[0]:
            if not (output := stream.recv(4096)):
                return
            sys.stdout.buffer.write(output)
            sys.stdout.flush()
        elif (line := os.read(0, 4096)) and line.strip() not in QUIT:
            stream.sendall(line)
        else:
            raise EOFError


def _folder() -> Path:
    return Path(os.environ.get("TMPDIR") or "/tmp") / f"baton-debug-{os.geteuid()}"


def _check_private(folder: Path) -> None:
    status = folder.lstat()
    if not stat.S_ISDIR(status.st_mode) or status.st_uid != os.geteuid() or status.st_mode & 0o077:
        raise PermissionError(f"{folder} is not a private folder of this user; delete it")
