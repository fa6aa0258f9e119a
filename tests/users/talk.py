"""What the tests of users share: a server with several loops, and clients that speak in lines."""
import fnmatch
import time
from collections.abc import Callable, Sequence
from typing import Any

import resp
import servers

PATIENCE_SECONDS = 60.0
NO_KEY = "NOPERM No permissions to access a key"
NO_CHANNEL = "NOPERM No permissions to access a channel"


def as_text(reply: Any) -> str:
    if isinstance(reply, bytes):
        return reply.decode("latin-1")
    return "[" + " ".join(map(as_text, reply)) + "]" if isinstance(reply, list) else str(reply)


class Client(resp.Client):
    def __init__(self, port: int) -> None:
        super().__init__(port, timeout=PATIENCE_SECONDS)

    def ask(self, line: str, *more: str | bytes) -> str:
        return as_text(self.call(*line.split(), *more))

    def expect(self, line: str, pattern: str, *more: str | bytes) -> None:
        """A star in `pattern` stands for any text. `more`: words that may have blanks."""
        reply = self.ask(line, *more)
        assert fnmatch.fnmatchcase(reply, pattern.replace("[", "[[]")), f"{line}: {reply!r}, and not {pattern!r}"

    def ok(self, *lines: str) -> None:
        for line in lines:
            self.expect(line, "OK")


class Node(servers.Program):
    def __init__(self, binary: str, flags: Sequence[str] = (), file: str = "") -> None:
        super().__init__(binary, ["--threads", "4", *flags])
        self.files = [file] if file else []

    def arguments(self) -> list[str]:
        program, *flags = super().arguments()
        return [program, *self.files, *flags]

    def __enter__(self) -> "Node":
        super().__enter__()
        eventually(lambda: "Ready to accept connections" in self.log(), "the server has read its data")
        return self

    def client(self, user: str = "", password: str = "pw") -> Client:
        client = Client(self.port)
        if user:
            client.ok(f"AUTH {user} {password}")
        return client

    def user(self, name: str, rules: str) -> Client:
        """Makes the user anew, and logs in."""
        self.client().ok(f"ACL SETUSER {name} reset on >pw {rules}")
        return self.client(name)


def eventually(holds: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not holds():
        assert time.monotonic() < deadline, f"waited in vain: {what}"
        time.sleep(0.002)
