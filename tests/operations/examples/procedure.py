"""Follows the manual's procedures as an operator does, on servers of the test."""
from __future__ import annotations

import contextlib
import os
import re
import shlex
from collections.abc import Callable, Mapping, Sequence

from tests.harness import HOST, Fixture, Server, manual, needs, programs, until
from tests.harness.sentinel import write_file

from .terminal import Terminal

BACKUP, MIGRATE = "docs/operating/backup.md", "docs/start/migrate.md"
SETUPS = "docs/start/migrate-setups.md"
REPLICAS, UPGRADING = "docs/cluster/replicas.md", "docs/operating/upgrading.md"
COMMAND = re.compile(r".*\n(?: .*\n)*")  # its further lines are indented
SERVICE_CALL = "\1"
# systemctl hands its arguments to the test, and waits for an empty line. A bare redis-cli gets the test's port.
FUNCTIONS = r"""
sudo() { "$@"; }
systemctl() { printf '\1%s\0' "$*"; read -r <&9; }
cobnut() { "$program" "$@"; }
redis-cli() { command redis-cli -p "$port" "$@"; }
date() { command date -d "+$weeks weeks" "$@"; }
"""


def blocks_of(page: str, heading: str) -> list[str]:
    """The code blocks between this heading and the next one."""
    sections = re.split(r"(?m)^#+ (.*)\n", manual.read(page))
    assert heading in sections, f"{page} has no section `{heading}`"
    return manual.blocks(sections[sections.index(heading) + 1])


def start_server(fixture: Fixture, program: str, master: Server | None = None, flags: Sequence[object] = ()) -> Server:
    """Its role stands in a file that it can rewrite."""
    name = fixture.next_name()
    file = write_file(fixture, f"{name}.conf", 'save ""\n' + (f"replicaof {HOST} {master.port}\n" if master else ""))
    own = ["--threads", 2, "--min-free-disk", 0] if programs.is_cobnut(program) else []
    server = fixture.add(Server(program, [*own, "--repl-diskless-sync-delay", 0, *flags], name=name,
                                parent=fixture.folder, file=file))
    server.connect().close()
    return server


def await_rewrite(server: Server) -> None:
    idle = {"aof_rewrite_in_progress": "0", "aof_rewrite_scheduled": "0"}
    until(f"the rewrite of {server.name} has ended", lambda: idle.items() <= server.info("persistence").items())


def fulfils(printed: str, comment: str, before: str) -> bool:
    """Whether the output is what the command's comment asks for. `before` is the output of the previous command."""
    if wanted := re.fullmatch(r"wait for (\S+)", comment):
        return wanted[1] in printed
    if wanted := re.search(r"must be (\d+|the same)$", comment):
        value = before.strip().rpartition(":")[2] if wanted[1] == "the same" else wanted[1]
        return printed.strip().endswith(f":{value}")
    assert not re.match("wait|must", comment), f"the test does not know the comment `{comment}`"
    assert not re.search(r"exit status|\(error\)", printed), printed
    return True


class Operator:
    """A shell in which `systemctl` acts on servers of the test."""

    def __init__(self, fixture: Fixture) -> None:
        needs.program("redis-cli").require()
        self.terminal = fixture.endings.enter_context(contextlib.closing(Terminal(fixture.folder)))
        self.backups = os.path.join(fixture.folder, "other-disk")
        os.mkdir(self.backups)
        self.sentinels: list[Server] = []
        self.after_stop: Callable[[], None] = lambda: None  # runs when the server has been stopped
        self.terminal.type("exec 9<&0\n" + FUNCTIONS)
        self.set(program=os.path.abspath(fixture.binary), weeks=0)

    def set(self, **variables: object) -> None:
        for name, value in variables.items():
            self.terminal.type(f"{name}={shlex.quote(str(value))}\n")

    def pass_week(self) -> None:
        self.terminal.type("((weeks += 1))\n")

    def follow(self, block: str, server: Server, ports: Mapping[int, Server] | None = None,
               waits: Mapping[str, Callable[[str], bool]] | None = None) -> str:
        """Runs the block on the machine of `server`, and returns what the last command has printed.

        ports  the servers that the page's ports stand for
        waits  judges the output of commands with these comments, which are repeated until it fits
        """
        self.set(port=server.port)
        block = re.sub(r"(?<![\w$%])(6379|7000|26379)\b", lambda port: str((ports or {})[int(port[1])].port), block)
        block = block.replace("/var/lib/cobnut", shlex.quote(server.folder))
        block = block.replace("/mnt/backups", shlex.quote(self.backups))
        printed = previous = ""
        for command in COMMAND.findall(block):
            comment, before = command.partition("  # ")[2].strip(), printed
            judge = (waits or {}).get(comment, lambda text: fulfils(text, comment, before))

            def is_done() -> bool:
                nonlocal printed, before
                if comment == "must be the same":  # The page says to read both again if they differ.
                    before = self.run(previous, server)
                return judge(printed := self.run(command, server))

            until(f"this holds: {command.strip()}", is_done, pause=0.2)
            previous = command
        return printed

    def run(self, command: str, server: Server) -> str:
        printed = self.terminal.run(command)
        while SERVICE_CALL in printed:
            printed, _, call = printed.partition(SERVICE_CALL)
            self.control(call, server)
            self.terminal.type("\n")
            printed += self.terminal.read(command)
        return printed

    def control(self, call: str, server: Server) -> None:
        action, _, unit = call.rpartition(" ")
        assert action in ("start", "stop", "restart", "disable --now"), call
        assert unit in ("redis-sentinel", "cobnut" if server.is_cobnut else "redis-server"), call
        for each in self.sentinels if unit == "redis-sentinel" else [server]:
            if action != "start":
                each.terminate()
                if each is server:
                    self.after_stop()
            if action.endswith("start"):
                each.start()
                each.connect().close()
