"""Starts real servers, and runs `cobnut --check-redis` against them."""
from __future__ import annotations

import contextlib
import json
import os
import pathlib
import socketserver
import subprocess
import threading
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from tests.harness import HOST, WAIT_SECONDS, Fixture, Server, programs, resp
from tests.harness.needs import require

REDIS_7, REDIS_8, VALKEY_9 = "Redis 7.0", "Redis 8.8", "Valkey 9.1"


class Report:
    """What --json has printed."""

    def __init__(self, run: subprocess.CompletedProcess[str]) -> None:
        assert run.returncode in (0, 1), run
        self.status, self.output = run.returncode, run.stdout
        self.sections: dict[str, Any] = {each["title"]: each for each in json.loads(run.stdout)["sections"]}

    def findings(self, title: str, kind: str) -> list[str]:
        """`kind` is obstacle, not checked, note or fine."""
        return [each["text"] for each in self.sections[title]["findings"] if each["kind"] == kind]

    def expect(self, title: str, kind: str, *parts: str) -> str:
        """The first such finding that has all these parts."""
        found = [text for text in self.findings(title, kind) if all(part in text for part in parts)]
        assert found, f"{title} has no `{kind}` with {parts}: {json.dumps(self.sections[title], indent=1)}"
        return found[0]

    def table(self, title: str, name: str) -> list[dict[str, Any]]:
        return list(self.sections[title]["tables"][name])

    def lines(self, title: str) -> list[str]:
        return list(self.sections[title]["lines"])


class SwitchingFixture(Fixture):
    def __init__(self, binary: str, folder: str, peers: Mapping[str, str]) -> None:
        """`peers` has the paths of Redis 8.8 and Valkey 9.1, or empty texts."""
        super().__init__(binary, folder)
        self.peers = peers

    def program(self, kind: str) -> str:
        if kind == REDIS_7:
            return programs.redis_server()
        require(self.peers[kind], f"{kind} (--help says how to name it)", in_ci=False)
        return self.peers[kind]

    def kinds(self) -> list[str]:
        """Redis 7.0, and those of the others that the command line has named."""
        return [REDIS_7, *(kind for kind, path in self.peers.items() if path)]

    def source(self, kind: str = REDIS_7, flags: Sequence[object] = ()) -> Server:
        """A real server that listens, and ends with the fixture."""
        server = self.add(Server(self.program(kind), ["--save", "", *flags], name=self.next_name(), parent=self.folder))
        server.await_listening()
        return server

    def run_check(self, source: Server | str, *flags: object,
                  environment: Mapping[str, str] | None = None) -> subprocess.CompletedProcess[str]:
        """`source` is a server, a URL or the path of a dump."""
        where = source if isinstance(source, str) else f"redis://{source.address}"
        inherited = {name: value for name, value in os.environ.items() if not name.endswith("_AUTH")}
        return subprocess.run([self.binary, "--check-redis", where, *map(str, flags)], stdin=subprocess.DEVNULL,
                              capture_output=True, encoding="utf-8", check=False, timeout=10 * WAIT_SECONDS,
                              env={**inherited, **(environment or {})})

    def check(self, source: Server | str, *flags: object, environment: Mapping[str, str] | None = None) -> Report:
        return Report(self.run_check(source, "--json", *flags, environment=environment))

    @contextlib.contextmanager
    def trial(self, lines: Sequence[str], flags: Sequence[object] = ()) -> Iterator[Server]:
        """Cobnut with these lines as its file. The harness chooses the port and the directory."""
        path = pathlib.Path(self.folder, f"{self.next_name()}.conf")
        path.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
        with self.running(flags, file=str(path)) as server:
            yield server

    @contextlib.contextmanager
    def scripted(self, replies: Mapping[str, bytes]) -> Iterator[str]:
        """The URL of a mock with these replies, by the words of their requests. It knows no other command but PING."""
        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                while self.rfile.peek():  # type: ignore[attr-defined]
                    request = b" ".join(resp.read(self.rfile)).decode()
                    self.wfile.write({"PING": b"+PONG\r\n", **replies}.get(request, b"-ERR unknown command\r\n"))

        with socketserver.ThreadingTCPServer((HOST, 0), Handler) as mock:
            threading.Thread(target=mock.serve_forever, daemon=True).start()
            try:
                yield f"redis://{HOST}:{mock.server_address[1]}"
            finally:
                mock.shutdown()
