"""Runs an application beside a node."""

from __future__ import annotations

import os
import queue
import runpy
import socket
import stat
import sys
import threading
import traceback
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace
from typing import NoReturn

import grpc

from baton.errors import BatonError
from baton.tls import context_of

from . import app_pb2 as pb
from . import classes, terminal
from .app import App
from .debugger import Breakpoints
from .places import is_library, place_of
from .runner import Runner

METHOD = "/baton.app.v1.Applications/Serve"
MAX_MESSAGE = 64 << 20
CONNECT_WITHIN_S = 10
WORKERS = 8


def main() -> NoReturn:
    """Runs the file on the command line beside the node of `BATON_ADMIN`, until its connection ends."""
    if len(sys.argv) == 3 and sys.argv[1] == "--debug":
        _debug(Path(sys.argv[2]).stem)
    if len(sys.argv) != 2 or sys.argv[1] in ("-h", "--help", "--debug"):
        sys.exit("usage: BATON_ADMIN=HOST:PORT baton-app FILE\n       baton-app --debug NAME")
    file = Path(sys.argv[1])
    if _is_started_by_node():
        threading.Thread(target=_end_with_node, daemon=True).start()
    _hook_breakpoints()
    app, name = load(file), os.environ.get("BATON_APP", file.stem)
    admin, tls = os.environ.get("BATON_ADMIN", "127.0.0.1:6655"), os.environ.get("BATON_TLS")
    try:
        serve(app, name, admin, Path(tls) if tls else None)
    except grpc.RpcError as error:
        sys.exit(f"application {name} has no connection to its node at {admin}: {error.details()}")
    except (BatonError, OSError) as error:
        sys.exit(f"application {name} has no connection to its node at {admin}: {error}")
    sys.exit(f"the node at {admin} has ended the connection of application {name}")


def load(file: Path) -> App:
    """Runs a file, and returns its application. It may import the files beside it."""
    folder = str(file.resolve().parent)
    if folder not in sys.path:
        sys.path.append(folder)
    names = runpy.run_path(str(file), run_name=file.stem)
    apps = [it for it in names.values() if isinstance(it, App)]
    if len(apps) != 1:
        raise SystemExit(f"{file} has {len(apps)} applications; it needs one line like: app = App()")
    apps[0]._modules = {**sys.modules, classes.MAIN: SimpleNamespace(**names)}
    return apps[0]


def serve(app: App, name: str, admin: str, tls: Path | None = None) -> None:
    """Serves the node with this admin address until the connection ends. `tls` is an operator's certificate folder."""
    outbox, pool = queue.SimpleQueue["pb.FromApp | None"](), ThreadPoolExecutor(WORKERS)
    runner = Runner(app, _Tracebacks().show, lambda work: pool.submit(lambda: outbox.put(work())))
    outbox.put(runner.hello(name))
    classes.use(app._modules)
    if breakpoints := _hook_breakpoints():
        breakpoints.keep_alive = lambda: outbox.put(pb.FromApp(is_stopped=True))
    with _channel(admin, tls) as channel:
        call = channel.stream_stream(METHOD, pb.FromApp.SerializeToString, pb.ToApp.FromString)
        try:
            for batch in call(iter(outbox.get, None)):
                for answer in runner.answer(batch):
                    outbox.put(answer)
        finally:
            pool.shutdown(wait=False, cancel_futures=True)
            outbox.put(None)


def _debug(name: str) -> NoReturn:
    try:
        terminal.listen(name)
    except OSError as error:
        sys.exit(f"cannot debug application {name}: {error}")
    sys.exit()


def _is_started_by_node() -> bool:
    return "BATON_APP" in os.environ and stat.S_ISFIFO(os.fstat(0).st_mode)


def _hook_breakpoints() -> Breakpoints | None:
    """Takes over `breakpoint()` under a node, unless the user has chosen another debugger."""
    is_default = sys.breakpointhook is sys.__breakpointhook__ and not os.environ.get("PYTHONBREAKPOINT")
    if is_default and _is_started_by_node():
        sys.breakpointhook = Breakpoints(os.environ["BATON_APP"])
    return sys.breakpointhook if isinstance(sys.breakpointhook, Breakpoints) else None


def _channel(admin: str, tls: Path | None) -> grpc.Channel:
    options: list[tuple[str, object]] = [
        ("grpc.max_receive_message_length", MAX_MESSAGE),
        ("grpc.enable_http_proxy", 0),
    ]
    if tls is None:
        return grpc.insecure_channel(admin, options)
    files = [(tls.expanduser() / name).read_bytes() for name in ("ca.pem", "key.pem", "cert.pem")]
    options.append(("grpc.ssl_target_name_override", _certified_name(admin, tls)))
    return grpc.secure_channel(admin, grpc.ssl_channel_credentials(*files), options)


def _certified_name(admin: str, tls: Path) -> str:
    """Returns a name in the node's certificate. gRPC insists on one, while a node may have any address."""
    host, _, port = admin.rpartition(":")
    plain = socket.create_connection((host.strip("[]"), int(port)), CONNECT_WITHIN_S)
    with plain, context_of(tls).wrap_socket(plain) as secured:
        names = (secured.getpeercert() or {}).get("subjectAltName", ())
    return next((str(it[1]) for it in names if it[0] != "URI"), host)


def _end_with_node() -> None:
    """The node that has started this process holds its input open. A handler that hangs must not outlive it."""
    while os.read(0, 1):
        pass
    os._exit(1)


class _Tracebacks:
    """Prints each traceback the first time, the second, the fourth and so on, because packets repeat them."""

    def __init__(self) -> None:
        self._counts = Counter[str]()

    def show(self, error: Exception) -> str:
        frames = list(traceback.walk_tb(error.__traceback__))
        own = [(frame, line) for frame, line in frames if not is_library(frame)] or frames
        place = place_of(*own[-1])
        self._counts[place] += 1
        if self._counts[place] & (self._counts[place] - 1) == 0:
            traceback.print_exception(type(error), error, error.__traceback__)
        return f"{type(error).__name__}: {error} ({place})".encode(errors="replace").decode()
