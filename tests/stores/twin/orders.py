"""Finds an order of concurrent write-throughs in which the twin gives Cobnut's replies, and ends with Cobnut's rows.

It tries all orders, and both outcomes of each write in doubt. So no timing can make it fail.
"""
from __future__ import annotations

import collections
import dataclasses
import itertools
import re

from tests.harness.resp import as_text, is_error

from .databases import CHAIN, Databases, Session, rows_of
from .sessions import Refused, Rows
from .writes import Row, Write

STORED, REFUSED, IN_DOUBT, NOT_RUN = "writes stored", "writes refused", "writes in doubt", "writes not run"
DOUBT = re.compile("may still happen|may or may not be stored|^INDETERMINATE")
REFUSAL = re.compile("^ERR|is not stored|cannot hold exactly")


def outcome_of(reply: object) -> str:
    """Each error that does not speak of doubt promises that the write is not stored."""
    if not is_error(reply):
        return STORED
    return IN_DOUBT if DOUBT.search(str(reply)) else REFUSED if REFUSAL.search(str(reply)) else NOT_RUN


def scope_of(row: Row) -> tuple[tuple[str, str], ...]:
    """The tables and conditions of the rows that a write to this one may change, or depend on."""
    if row.table in CHAIN:
        return tuple((table, "true") for table in CHAIN)
    tables = ("hits", "receipts") if row.table in ("hits", "receipts") else (row.table,)
    return tuple((table, f"id = {row.id}") for table in tables)


@dataclasses.dataclass(eq=False)
class Answered:
    write: Write
    client: int
    place: int  # in the client's pipeline
    reply: object
    outcome: str
    can_run_again: bool  # it is one command, and its client has sent no other

    def must_follow(self, other: Answered) -> bool:
        """A pipeline keeps the order of each key, and of all writes that are acknowledged."""
        if self.client != other.client or self.place <= other.place or REFUSED in (self.outcome, other.outcome):
            return False
        return self.write.row == other.write.row or self.outcome == other.outcome == STORED

    def may_fail_with(self, other: Answered) -> bool:
        """It may have built on the other write, which is not stored."""
        return (not self.can_run_again and (self.client, self.place) != (other.client, other.place) and
                self.write.row == other.write.row and other.outcome != STORED)

    def may_merge_with(self, other: Answered) -> bool:
        return (self.write.row == other.write.row and self.write.name == other.write.name == "SET" and
                other.outcome in (self.outcome, IN_DOUBT))

    def __str__(self) -> str:
        return f"client {self.client}: {self.write} -> {as_text(self.reply)}"


class Search:
    """For the writes of one scope. It leaves the twin's open transaction with the rows of the order that it finds."""

    def __init__(self, databases: Databases, writes: list[Answered]) -> None:
        self.twin, self.writes, self.scope = databases.twin, writes, scope_of(writes[0].write.row)
        self.goal = self.rows(databases.primary)
        self.tried: set[object] = set()

    def rows(self, session: Session) -> tuple[Rows, ...]:
        return tuple(rows_of(session, *part) for part in self.scope)

    def complaint(self) -> str:
        """It is empty if there is an order."""
        if self.can_finish(tuple(each for each in self.writes if each.outcome != NOT_RUN)):
            return ""
        return "\n".join(["no order of these writes explains their replies and rows:", *map(str, self.writes),
                          f"before: {self.rows(self.twin)}", f"after:  {self.goal}"])

    def can_finish(self, left: tuple[Answered, ...]) -> bool:
        rows = self.rows(self.twin)
        if not left:
            return rows == self.goal
        if (left, rows) in self.tried:
            return False
        self.tried.add((left, rows))
        self.twin.run(f"SAVEPOINT left{len(left)}")
        return any(self.can_come_first(each, tuple(other for other in left if other is not each))
                   for each in left if not any(map(each.must_follow, left)))

    def can_come_first(self, first: Answered, rest: tuple[Answered, ...]) -> bool:
        is_refused = False
        try:
            reply = first.write.run_on_twin()
            fits = first.outcome == IN_DOUBT or (first.outcome == STORED and reply in (None, as_text(first.reply)))
            if fits and self.can_finish(rest):
                return True
        except Refused:
            is_refused = True
        self.twin.run(f"ROLLBACK TO SAVEPOINT left{len(rest) + 1}")
        return self.may_change_nothing(first, rest, is_refused) and self.can_finish(rest)

    def may_change_nothing(self, first: Answered, rest: tuple[Answered, ...], is_refused_by_twin: bool) -> bool:
        if first.outcome == IN_DOUBT:
            return True
        if first.outcome == STORED:
            return is_refused_by_twin and any(map(first.may_merge_with, rest))
        earlier = [each for each in self.writes if each is not first and each not in rest]
        return (is_refused_by_twin or first.write.may_be_refused() or
                any(first.may_merge_with(each) or first.may_fail_with(each) for each in earlier))


def judge(databases: Databases, answers: list[Answered], refused_requests: list[list[Answered]]) -> None:
    """Each refused request has several answers, of which the twin must explain one. It commits the order found."""
    for choice in itertools.product(*refused_requests):
        scopes = collections.defaultdict(list)
        for answer in (*answers, *choice):
            scopes[scope_of(answer.write.row)].append(answer)
        databases.twin.run("BEGIN")
        complaint = next(filter(None, (Search(databases, writes).complaint() for writes in scopes.values())), "")
        databases.twin.run("ROLLBACK" if complaint else "COMMIT")
        if not complaint:
            return
    raise AssertionError(complaint)
