"""Checks that transactions over several ledgers are linearizable as wholes, which is called strict serializability.

Each transaction has a unique number. It pushes that to some ledgers by RPUSH, and reads the last item of others by
LINDEX. The final ledgers give the order of all pushes, and each read has its place between two of them. These orders
and that of the clock must have no cycle together. The check is exact, and takes no search. The method is that of
Elle (Kingsbury and Alvaro, VLDB 2020).
"""
from __future__ import annotations

import bisect
import collections
import graphlib
import itertools
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from . import history
from .history import NEVER, NotLinearizable, Request

Ledgers = Mapping[str, Sequence[int]]


class Step(NamedTuple):
    command: str
    key: str
    argument: int = 0
    result: int = 0  # a missing key reads as 0


class Transaction(NamedTuple):
    """It names each key at most once. A single command is a transaction with one step."""

    number: int  # above 0
    steps: Sequence[Step]
    sent: float
    answered: float = NEVER
    node: str = ""

    def request(self, step: Step) -> Request:
        return Request(step.command, step.argument, self.sent, self.answered, step.result, self.node)

    def keys(self, command: str) -> list[str]:
        return [step.key for step in self.steps if step.command == command]

    def __str__(self) -> str:
        return " ".join(f"{step.key} {self.request(step)}" for step in self.steps)


def requests_by_key(transactions: Sequence[Transaction], *commands: str) -> dict[str, list[Request]]:
    requests = collections.defaultdict(list)
    for one in transactions:
        for step in one.steps:
            if step.command in commands:
                requests[step.key].append(one.request(step))
    return requests


def check_transactions(transactions: Sequence[Transaction], ledgers: Ledgers, read_at: float) -> None:
    """`ledgers` is what one transaction has found that was sent at `read_at`. Later ones may be in the history too."""
    pushes = requests_by_key(transactions, "RPUSH")
    for key, items in ledgers.items():
        history.check_ledger(key, pushes[key], items, read_at)
    places = {key: {number: at for at, number in enumerate(items, 1)} for key, items in ledgers.items()}
    done = {}
    for one in transactions:
        found = [key for key in one.keys("RPUSH") if one.number in places[key]]
        if found and found != one.keys("RPUSH"):
            raise NotLinearizable(f"only {' and '.join(found)} got the push of {one}")
        if found or one.answered < read_at:
            done[one.number] = one if one.answered < read_at else one._replace(answered=NEVER)
    order: graphlib.TopologicalSorter[int] = graphlib.TopologicalSorter()
    for earlier, later in (*order_of_data(done, ledgers, places), *order_of_clock(done)):
        order.add(later, earlier)
    try:
        order.prepare()
    except graphlib.CycleError as error:
        cycle = [str(done[number]) for number in error.args[1] if number > 0]
        raise NotLinearizable("\n    ".join(["each of these must come before the next:", *cycle])) from None


def order_of_data(done: Mapping[int, Transaction], ledgers: Ledgers,
                  places: Mapping[str, Mapping[int, int]]) -> Iterator[tuple[int, int]]:
    for items in ledgers.values():
        yield from itertools.pairwise(items)
    for one in done.values():
        for step in one.steps:
            if step.command == "LINDEX" and one.answered != NEVER:
                if step.result and step.result not in places[step.key]:
                    raise history.Loss(f"{step.key} lacks an item that was read: {one}")
                place = places[step.key].get(step.result, 0)
                yield from [(step.result, one.number)] if step.result else []
                yield from ((one.number, later) for later in ledgers[step.key][place:place + 1])


def order_of_clock(done: Mapping[int, Transaction]) -> Iterator[tuple[int, int]]:
    """The node -n stands for the moment of the nth reply. That keeps the number of pairs linear."""
    answered = sorted((one for one in done.values() if one.answered != NEVER), key=lambda one: one.answered)
    for count, one in enumerate(answered, 1):
        yield from ((one.number, -count), (-count, -count - 1))
    times = [one.answered for one in answered]
    for one in done.values():
        if count := bisect.bisect_left(times, one.sent):
            yield -count, one.number
