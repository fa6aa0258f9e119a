"""A fixture with a network of its own, whose programs run in a chroot as a user without rights.

Each program gets its mounts in its own namespace, so they end with it. Without root that needs user namespaces.
"""
from __future__ import annotations

import ctypes
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from tests.harness import HOST, WAIT_SECONDS, Fixture, Server, needs, programs
from tests.harness.namespaces import check, enter_own_network
from tests.harness.server import READY

CLONE_NEWNS = 0x20000
MS_BIND, MS_REC, MS_PRIVATE = 0x1000, 0x4000, 0x40000
USER = 999  # root becomes this user in the chroot; other users stay who they are

_libc = ctypes.CDLL(None, use_errno=True)
_unshare, _mount = _libc.unshare, _libc.mount  # looked up now, because the loader's lock is not safe after a fork


class Chroot(Fixture):
    """A scenario first calls `isolate()`, and fills `root`."""

    def __init__(self, binary: str, folder: str, archives: dict[str, Path]) -> None:
        super().__init__(binary, folder)
        self.archives = archives  # by the tools that have made them
        self.root = Path(folder, "rootfs")
        self.mounts = ["/proc"]
        self.working_directory = "/"
        self.environment: dict[str, str] = {}

    def isolate(self) -> None:
        try:
            enter_own_network()
        except OSError as error:
            raise needs.Missing(f"it needs the right to make namespaces: {error}") from None

    def outside(self, path: str) -> Path:
        """Where the test sees a path of the chroot. The parent directory is made."""
        found = self.root / path.lstrip("/")
        found.parent.mkdir(parents=True, exist_ok=True)
        return found

    def write(self, path: str, text: str) -> None:
        self.outside(path).write_text(text, encoding="utf-8")

    def copy(self, source: str | Path, path: str) -> str:
        self.outside(path).write_bytes(Path(source).read_bytes())
        return path

    def make_writable_directory(self, path: str) -> str:
        self.outside(path).mkdir()
        self.outside(path).chmod(0o777)
        return path

    def enter(self) -> None:
        check(_unshare(CLONE_NEWNS))
        check(_mount(None, b"/", None, MS_REC | MS_PRIVATE, None))
        for path in self.mounts:
            check(_mount(path.encode(), bytes(self.outside(path)), None, MS_BIND | MS_REC, None))
        os.chroot(self.root)
        os.chdir(self.working_directory)
        if os.geteuid() == 0:
            os.setgroups([])
            os.setgid(USER)
            os.setuid(USER)
        programs.belong_to_parent_only()

    def inside(self) -> dict[str, Any]:
        """Arguments for the module subprocess."""
        return {"preexec_fn": self.enter, "env": self.environment, "stdin": subprocess.DEVNULL}

    def run(self, *words: object, status: int = 0) -> str:
        """Returns both outputs."""
        run = subprocess.run([str(word) for word in words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                             timeout=WAIT_SECONDS, check=False, **self.inside())
        assert run.returncode == status, f"{words[0]} ended with status {run.returncode}: {run.stdout}"
        return run.stdout

    def serve(self, *words: object, port: int = 0, host: str = HOST, ready: str = READY) -> Server:
        """Without a host, the words say where the server listens."""
        server = self.add(ChrootedServer(self, [*words, *(["--bind", host] if host else [])], port))
        server.await_log(ready)
        return server


class ChrootedServer(Server):
    def __init__(self, fixture: Chroot, words: Sequence[object], port: int) -> None:
        super().__init__(fixture.binary, words, name=fixture.next_name(), parent=fixture.folder, port=port)
        self.fixture = fixture

    def start(self) -> None:
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen([*self.flags, "--port", str(self.port)], stdout=log, stderr=log,
                                            **self.fixture.inside())
