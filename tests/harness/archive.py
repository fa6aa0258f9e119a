"""The archive as an operator sees it: INFO, `--list-archive` and `--restore`. `flags` are further options."""
from __future__ import annotations

import datetime
import os
import re
import subprocess
from collections.abc import Mapping
from typing import NamedTuple

from .server import CRASH_REPORT, Server
from .waiting import WAIT_SECONDS, until

EPOCH = datetime.datetime.fromtimestamp(0, datetime.timezone.utc)
MILLISECOND = datetime.timedelta(milliseconds=1)


def time_text(unix_ms: int) -> str:
    """As the list prints it, and as --until takes it."""
    return (EPOCH + unix_ms * MILLISECOND).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def time_ms(text: str) -> int:
    return (datetime.datetime.fromisoformat(text.replace("Z", "+00:00")) - EPOCH) // MILLISECOND


class Shard(NamedTuple):
    id: str
    slots: str


class Span(NamedTuple):
    first_ms: int
    last_ms: int
    history: str
    server: str
    parent: str  # a history, or `none`
    shard: str  # its id; empty outside of a cluster


class Flush(NamedTuple):
    time_ms: int
    databases: str  # `all databases`, `database 3`
    point: str  # for --until


class Listing:
    """What --list-archive has printed, in its order."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.shards: list[Shard] = []
        self.spans: list[Span] = []
        self.flushes: list[Flush] = []
        self.gaps: list[tuple[int, int]] = []
        self.problems: list[str] = []
        for line in text.splitlines():
            self._add(" ".join(line.split()))

    def _add(self, line: str) -> None:
        if found := re.fullmatch(r"shard \S+ id (\w+) slots ?(.*)", line):
            self.shards.append(Shard(found[1], found[2]))
        elif found := re.fullmatch(r"span (\S+) (\S+) .* history (\S+) server (\S+) parent (\S+)", line):
            shard = self.shards[-1].id if self.shards else ""
            self.spans.append(Span(time_ms(found[1]), time_ms(found[2]), found[3], found[4], found[5], shard))
        elif found := re.fullmatch(r"flush (\S+) (.*) --until (\S+)", line):
            self.flushes.append(Flush(time_ms(found[1]), found[2], found[3]))
        elif found := re.fullmatch(r"gap (\S+) (\S+)", line):
            self.gaps.append((time_ms(found[1]), time_ms(found[2])))
        elif found := re.fullmatch(r"problem (.*)", line):
            self.problems.append(found[1])
        else:
            assert not line.startswith(("shard", "span", "flush", "gap")), f"a line has an unknown form: {line}"

    def __repr__(self) -> str:
        return self.text


class Restored(NamedTuple):
    time_ms: int
    history: str
    shard: Shard | None


def run_tool(binary: str, *words: object,
             environment: Mapping[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    """The program may fail, but it must not crash."""
    run = subprocess.run([binary, *map(str, words)], capture_output=True, text=True, errors="replace", check=False,
                         env={**os.environ, **(environment or {})}, timeout=3 * WAIT_SECONDS)
    assert run.returncode >= 0 and not CRASH_REPORT.search(run.stderr), run
    return run


def list_archive(binary: str, url: object, *flags: object, environment: Mapping[str, str] | None = None) -> Listing:
    """The archive must be readable. It may have problems."""
    run = run_tool(binary, "--list-archive", url, *flags, environment=environment)
    listing = Listing(run.stdout)
    assert run.returncode == bool(listing.problems), run
    return listing


def try_restore(binary: str, url: object, folder: object, *flags: object,
                environment: Mapping[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    return run_tool(binary, "--restore", url, "--dir", folder, *flags, environment=environment)


def restored_by(run: subprocess.CompletedProcess[str]) -> Restored:
    found = re.search(r"restored (\S+) of history (\S+) into ", run.stdout)
    assert run.returncode == 0 and found, run
    shard = re.search(r"shard (\w+) slots ?(\S*)", run.stdout)
    return Restored(time_ms(found[1]), found[2], Shard(shard[1], shard[2]) if shard else None)


def restore(binary: str, url: object, folder: object, *flags: object,
            environment: Mapping[str, str] | None = None) -> Restored:
    """It must succeed."""
    return restored_by(try_restore(binary, url, folder, *flags, environment=environment))


def archive_info(server: Server) -> dict[str, str]:
    """The archive's fields of INFO, without their prefix."""
    return {name.removeprefix("archive_"): value for name, value in server.info("persistence").items()
            if name.startswith("archive_")}


def await_archive(server: Server, **wanted: str) -> dict[str, str]:
    """Waits until `archive_info` has these values, and returns it."""
    def has_values() -> bool:
        info.update(archive_info(server))
        return wanted.items() <= info.items()

    info: dict[str, str] = {}
    try:
        until(f"the archive of {server.name} has {wanted}", has_values)
    except AssertionError as error:
        raise AssertionError(f"{error}: {info}") from None
    return info


def await_archived(server: Server) -> str:
    """Waits until the archive has every change that this master has acknowledged, and returns its history."""
    return await_archive(server, state="ok", age_seconds="0")["history"]
