"""Servers that have a configuration file, which a scenario edits."""
from __future__ import annotations

import pathlib
import subprocess
from collections.abc import Sequence

from tests.harness import WAIT_SECONDS, Client, Fixture, Server, resp
from tests.harness.requests import fields_of

UNSAVED = 'save ""\n'  # A redis.conf has save points by default.
KEEPS = UNSAVED + "keep-settings yes\n"


class Configured(Server):
    def write(self, text: str) -> None:
        pathlib.Path(self.file).write_text(text, encoding="utf-8")

    def read(self) -> str:
        return pathlib.Path(self.file).read_text(encoding="utf-8")

    def path(self, name: str) -> pathlib.Path:
        return pathlib.Path(self.folder, name)

    def restart(self) -> None:
        """Kills the process if it runs."""
        self.kill()
        self.start()
        self.connect().close()

    def refused_start(self, *flags: str) -> str:
        """Returns what it prints."""
        run = subprocess.run([*self.words(), *flags], capture_output=True, text=True, check=False, timeout=WAIT_SECONDS)
        assert run.returncode == 1, run
        return run.stdout + run.stderr

    def reload(self, text: str) -> tuple[list[str], list[str]]:
        """Returns what was applied, and what needs a restart."""
        self.write(text)
        report = fields_of(self.ask("CONFIG", "RELOAD"))
        return [name.decode() for name in report["applied"]], [name.decode() for name in report["needs-restart"]]

    def option(self, name: str) -> str:
        return resp.as_text(self.ask("CONFIG", "GET", name)[1])

    def origins(self) -> dict[str, str]:
        """By the name of the setting."""
        return {each[1].decode(): fields_of(each)["origin"] for each in self.ask("CONFIG", "ORIGINS")}

    def admits(self, user: str, password: str) -> bool:
        with Client(self.port) as client:
            return client.call("AUTH", user, password) == b"OK"


class Settings(Fixture):
    def __init__(self, binary: str, folder: str, pairs: int, seed: int) -> None:
        super().__init__(binary, folder)
        self.pairs, self.seed = pairs, seed

    def create(self, text: str, flags: Sequence[object] = (), ending: str = "conf") -> Configured:
        name = self.next_name()
        server = self.adopt(Configured(self.binary, ["--threads", 2, *flags], name=name, parent=self.folder,
                                       file=f"{self.folder}/{name}.{ending}"))
        server.write(text)
        return server

    def serve(self, text: str, flags: Sequence[object] = (), ending: str = "conf") -> Configured:
        server = self.create(text, flags, ending)
        server.restart()
        return server

    def finish(self) -> None:
        """Stops the servers gracefully, so that a sanitizer looks for leaks."""
        for server in reversed(self.servers):
            if server.is_running():
                server.stop()
        super().finish()
