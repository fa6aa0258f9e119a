"""The rules of order, in random histories that plain SQL judges.

A twin database gets each write at once. The model acknowledges the valid ones, and sends them to another database at
any time that its rules allow. Rows are locked meanwhile, an application adds to the same counters, and the answers to
commits are lost. order_rules.py has the model. It checks the design, and runs none of the server's code.

All amounts are distinct powers of two. After a commit in doubt, no rule could tell two equal increments apart.
"""
from __future__ import annotations

import contextlib
import dataclasses
import itertools
import random
from collections.abc import Callable, Iterator, Sequence, Set

from tests.harness.marks import long, unsanitized

from .order_rules import CHAIN, CODE, FREE, LINKED, RULES, Database, Harm, Key, Refused, Step, Writer

IDS = (1, 2, 3)
MISSING = 99  # no table ever has this row
HISTORIES, LONG_HISTORIES, SEARCH_MAX = 1000, 30_000, 30_000
# The search for the harm of these rules begins here, since it is rare.
FIRST_SEEDS = {"delete waits": 408, "cascade since": 3417, "keep": 484, "other fields": 12432}
DRAIN_ROUNDS_MAX = 100


class History:
    def __init__(self, seed: int, rules: Set[str], databases: Sequence[Database]) -> None:
        self.dice, self.log = random.Random(seed), [f"seed {seed}"]
        self.database, self.twin = databases
        for database in databases:
            database.run("ROLLBACK TO first_rows")
        self.writer = Writer(self.database, rules, self.log)
        self.numbers, self.new_ids = itertools.count(1), itertools.count(10)
        self.tables = self.dice.choice([CHAIN, CHAIN, CHAIN, ("b",), ("b", "c"), (FREE, CODE), tuple(LINKED)])
        self.ids = self.dice.choice([IDS, IDS, IDS[:2], IDS[:1]])
        self.refused: list[Key] = []  # their writes are invalid, and no client corrects them
        self.is_over = False

    def run(self) -> None:
        events: dict[Callable[[], None], float] = {
            self.write: 24, self.replace: 2, self.hot_counter: 1, self.application: 3, self.lock: 1,
            self.pass_time: 3, self.send: 4, self.lose_answer: 2, self.writer.restart: 0.5,
            self.child_first: 0.5, self.invalid_write: 1, self.transaction: 0.5}
        for event in self.dice.choices(list(events), list(events.values()), k=self.dice.randint(3, 25)):
            if not self.is_over:
                event()
        if self.dice.random() < 0.3:
            self.pass_time()
            self.lose_answer()
        self.drain()

    def drain(self) -> None:
        self.writer.locked = None
        self.pass_time()
        for number in range(DRAIN_ROUNDS_MAX):
            if all(step.is_aside for step in self.writer.steps):
                break
            self.send(0.5 if number < 4 else 1)
        if any(step.is_valid for step in self.writer.steps):
            raise Harm("a valid write is refused or held back")
        if self.database.rows() != self.twin.rows():
            raise Harm("the rows differ")

    # ---- clients

    def any_key(self) -> Key:
        key = Key(self.dice.choice(self.tables), self.dice.choice(self.ids))
        return Key(key.table, IDS[-1] + 1) if key in self.refused else key

    def amount(self) -> int:
        return 1 << next(self.numbers) % 60

    def whole(self, key: Key, **cells: int) -> Step:
        linked = {"parent": self.dice.choice(IDS), "pos": self.dice.randint(1, 4)}
        return Step(key, {"v": next(self.numbers), "n": self.amount()} |
                    {name: cells.get(name, linked[name]) for name in LINKED[key.table]}, may_insert=True)

    def offer(self, change: Step) -> None:
        """The model gets the change if the twin takes it."""
        with contextlib.suppress(Refused), self.twin.transaction():
            self.twin.write(change)
            self.writer.acknowledge(change)

    def add(self, key: Key) -> None:
        if self.twin.has(key):
            amount, was = self.amount(), self.writer.counter(key)
            self.twin.add(key, amount)
            self.writer.acknowledge(Step(key, {"n": (was or 0) + amount}, was=was))

    def delete(self, key: Key) -> None:
        change = Step(key, None)
        try:
            with self.twin.transaction():
                self.twin.write(change, self.refused)
        except Refused:
            change.is_valid, self.is_over = False, True
        self.writer.acknowledge(change)

    def write(self) -> None:
        key = self.any_key()
        if any(step.is_young for step in self.writer.of_key(key)):
            self.pass_time()
        whole, kind = self.whole(key), self.dice.random()
        name = self.dice.choice([*LINKED[key.table] * 2, "v"])
        if kind < 0.2:
            self.delete(key)
        elif kind < 0.55 or not self.twin.has(key):
            self.offer(whole)
        elif kind < 0.85:
            self.offer(Step(key, {name: (whole.cells or {})[name]}))
        else:
            self.add(key)

    def replace(self) -> None:
        """DEL and a write within its delay. The twin gets only the write."""
        key = self.any_key()
        self.pass_time()
        change = self.whole(key)
        with contextlib.suppress(Refused), self.twin.transaction():
            self.twin.write(change)
            self.writer.acknowledge(Step(key, None))
            self.send()
            self.writer.acknowledge(change)

    def hot_counter(self) -> None:
        key = self.any_key()
        for _ in range(3):
            count = len(self.writer.steps)
            self.add(key)
            self.add(Key("a", 1))
        if len(self.writer.steps) > count and key.table != CODE:
            raise Harm("a hot counter grows")

    def new_chain(self) -> list[Step]:
        """New rows of all three tables, with the parent first."""
        number = next(self.new_ids)
        return [self.whole(Key(table, number), parent=number, pos=number) for table in CHAIN]

    def child_first(self) -> None:
        chain = self.new_chain()
        for change in chain:
            self.twin.write(change)
        for change in self.dice.sample(chain, len(chain)):
            self.writer.acknowledge(change)

    def invalid_write(self) -> None:
        """A row is moved to a parent that does not exist."""
        key = self.any_key()
        if key.table == "c" and key.id in IDS and not self.writer.of_key(key):
            self.refused.append(key)
            self.writer.acknowledge(dataclasses.replace(self.whole(key, parent=MISSING), is_valid=False))

    def transaction(self) -> None:
        """Write-through, in any order. Some have a write that breaks a check."""
        self.drain()
        chain, is_valid = self.new_chain(), self.dice.random() < 0.5
        for change in chain if is_valid else ():
            self.twin.write(change)
        if not is_valid:
            chain.append(Step(chain[0].key, {"v": "bad"}))
        with contextlib.suppress(Refused):
            self.writer.write_through(self.dice.sample(chain, len(chain)))

    # ---- the world

    def application(self) -> None:
        """It adds to a counter where the result does not depend on the order."""
        probe = Step(self.any_key(), {})
        if self.twin.has(probe.key) and self.database.has(probe.key) and not any(
                step.reaches(probe) or (step.key == probe.key and (step.may_insert or step.cells is None))
                for step in self.writer.steps):
            amount = self.amount()
            self.log.append(f"SQL adds {amount} to {probe.key.table}:{probe.key.id}")
            for database in (self.database, self.twin):
                database.add(probe.key, amount)

    def lock(self) -> None:
        self.writer.locked = self.any_key()

    def pass_time(self) -> None:
        for step in self.writer.steps:
            step.is_young = False

    def send(self, share: float = 0.7) -> None:
        self.writer.end_batch()
        self.writer.retry_parked()
        self.writer.take_batch(self.dice, share)

    def lose_answer(self) -> None:
        self.send(1)
        self.writer.end_batch(commits=self.dice.random() < 0.7, is_answered=False)


def harms(rules: Set[str], histories: int, first_seed: int = 0) -> Iterator[tuple[str, list[str]]]:
    """Each harm, with its history."""
    pairs = [(Database(action), Database(action)) for action in ("CASCADE", "SET NULL")]
    for seed in range(first_seed, first_seed + histories):
        history = History(seed, rules, pairs[seed % 2])
        try:
            history.run()
        except Harm as harm:
            yield str(harm), history.log


def check(histories: int) -> str:
    for harm, log in harms(RULES.keys(), histories):
        raise AssertionError("\n".join([f"{harm} after:", *log]))
    lines = [f"no harm in {histories:,} histories"]
    for rule, text in RULES.items():
        harm, log = next(harms(RULES.keys() - {rule}, SEARCH_MAX, FIRST_SEEDS.get(rule, 0)), ("", [""]))
        assert harm, f"nothing breaks without this rule: {text}"
        lines.append(f"  without '{rule}', {harm} with {log[0]}")
    return "\n".join(lines)


@unsanitized  # it starts no server
def test_order_model(_: object) -> str:
    """with all rules, random histories leave the rows of plain SQL; without any one rule, a history does harm"""
    return check(HISTORIES)


@long
@unsanitized
def test_order_model_long(_: object) -> str:
    """the same with thirty times as many histories"""
    return check(LONG_HISTORIES)
