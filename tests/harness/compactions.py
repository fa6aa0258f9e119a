"""The generations of a data log: which files it has, and many compactions for the long suites."""
from __future__ import annotations

import contextlib
import pathlib
import random
import re
import struct
import threading
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from .client import Client
from .server import Server

FILE_HEADER = struct.Struct("<20xI104x")  # `from` of src/persist/aof/files/log_format.h
DEBUG = ["--enable-debug-command", "yes"]
SEEN = "generational compactions"
REPLY_SECONDS = 0.2  # a server that takes longer may be paused, and gets its turn again


class Generations(NamedTuple):
    """The files of a log, each kind in the order of its numbers."""

    kept: list[pathlib.Path]
    older: list[pathlib.Path]  # files N.log of which only marked records count
    stream: list[pathlib.Path]


def generations_in(log: pathlib.Path) -> Generations:
    """The newest header tells where the stream begins, so it may show the state before the last compaction."""
    kept, logs = (sorted(log.glob(f"*.{suffix}"), key=lambda path: int(path.stem)) for suffix in ("kept", "log"))
    first = 0
    for path in reversed(logs):
        with contextlib.suppress(FileNotFoundError, struct.error), path.open("rb") as file:
            first, = FILE_HEADER.unpack(file.read(FILE_HEADER.size))
            break
    older = [path for path in logs if int(path.stem) < first]
    return Generations(kept, older, logs[len(older):])


class Compactor:
    """Inside of a `with` block, servers that have a log and allow DEBUG get small files and many compactions.

    The servers may pause, end and start meanwhile. `seen` counts the compactions after which a server had kept or older
    files. It misses those that a server ends just before it exits.
    """

    def __init__(self, servers: Callable[[], Iterable[Server]], file_sizes: Sequence[int], pause: float = 0.05) -> None:
        self.servers, self.file_sizes, self.pause = servers, file_sizes, pause
        self.seen = 0
        self._rewrites: dict[str, int] = {}  # by the id of a server's run

    def __enter__(self) -> Compactor:
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._thread.join()

    def _run(self) -> None:
        while True:
            for server in list(self.servers()):
                with contextlib.suppress(OSError), Client(server.port, timeout=REPLY_SECONDS) as client:
                    self._visit(server, client)
            if self._stopped.wait(self.pause):
                return

    def _visit(self, server: Server, client: Client) -> None:
        info = dict(re.findall(r"(\w+):(\w+)", client.text("INFO server persistence")))
        if info.get("aof_enabled") != "1" or info["aof_rewrite_in_progress"] == "1":
            return
        run, rewrites = info["run_id"], int(info["aof_rewrites"])
        files = generations_in(pathlib.Path(server.folder, "log"))
        if files.kept or files.older:
            self.seen += max(0, rewrites - self._rewrites.get(run, 0))  # CONFIG RESETSTAT may have lowered it
        self._rewrites[run] = rewrites
        begin = "LOG-COMPACT" if random.random() < 0.8 else f"LOG-STEP {int(2 ** random.uniform(14, 22))}"
        client.call_all([("DEBUG", "LOG-FILE-SIZE", random.choice(self.file_sizes)), ("DEBUG", *begin.split())])
