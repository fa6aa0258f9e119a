"""Runs each cell of the table in docs/operating/losses.md. The page says what to expect."""
from __future__ import annotations

import re
from collections.abc import Callable
from typing import NamedTuple

from tests.harness import manual, until

from .deployments import TAG, Cache, Logged, Members, Pair, Shards, Single

PAGE = "docs/operating/losses.md"
DEPLOYMENTS: dict[str, type[Single]] = {
    "a cache": Cache, "a server": Single, "a server with the AOF": Logged, "a master with a replica": Pair,
    "a failover group": Members, "a cluster": Shards}
FAILURES: dict[str, Callable[[Single], None]] = {
    "a graceful stop of all": lambda nodes: nodes.stop_gracefully(),
    "a crash of the master": lambda nodes: nodes.crash(),
    "a power cut of all": lambda nodes: nodes.cut_power(),
    "the master's machine is lost": lambda nodes: nodes.lose_machine()}

OLD, RECENT = ({f"{TAG}{age}:{number}".encode() for number in range(50)} for age in ("old", "recent"))
DELETED = {TAG.encode() + b"deleted"}  # an old key, which a recent write deletes
# Whether the keys that remain fit a cell's text.
LOSSES: dict[str, Callable[[set[bytes]], bool]] = {
    "nothing": lambda keys: keys == OLD | RECENT,
    "the last second": lambda keys: keys >= OLD,
    "writes in transit": lambda keys: keys >= OLD,
    "writes since the last save": lambda keys: keys == OLD | DELETED,
    "all keys": lambda keys: not keys}


class Cell(NamedTuple):
    deployment: str
    failure: str
    loss: str


def cells() -> list[Cell]:
    lines = re.findall(r"(?m)^\| (.*) \|$", manual.read(PAGE).split("\n## ")[0])
    (_, _, *failures), *rows = [re.sub(r"\[(.*?)\]\(.*?\)", r"\1", line).split(" | ") for line in lines]
    return [Cell(row[0], failure, loss) for row in rows for failure, loss in zip(failures, row[2:], strict=True)]


def write(nodes: Single, keys: set[bytes]) -> None:
    assert nodes.at_master(*(("SET", key, 1) for key in keys))[1] == [b"OK"] * len(keys)


def check_cell(nodes: Single, cell: Cell) -> None:
    nodes.launch()
    write(nodes, OLD | DELETED)
    until("the user is added", lambda: nodes.ask("ACL", "SETUSER", "newcomer") == b"OK")
    nodes.secure()
    write(nodes, RECENT)
    assert nodes.ask("DEL", *DELETED) in (0, 1)
    nodes.await_whole()

    FAILURES[cell.failure](nodes)

    keys = set(nodes.ask("KEYS", "*")) - {TAG.encode() + b"mark"}
    assert LOSSES[cell.loss](keys), f"the page says `{cell.loss}`, and these keys remain: {sorted(keys)}"
    if isinstance(nodes, Logged) and not isinstance(nodes, Shards) and cell.loss != "all keys":
        until("the change of the users has lasted", lambda: b"newcomer" in nodes.ask("ACL", "USERS"))
