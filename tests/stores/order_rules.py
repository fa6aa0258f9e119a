"""A model of the outbox and its writer, in front of SQLite. order_model.py gives it histories."""
from __future__ import annotations

import contextlib
import dataclasses
import random
import sqlite3
from collections.abc import Iterator, Sequence, Set
from typing import Any, NamedTuple

RULES = {
    "key order": "a step waits for the earlier steps of its key",
    "chains": "structural steps and deletes wait for those of related tables",
    "delete waits": "a delete waits for the plain steps of the tables that it reaches",
    "only these": "no other step waits for a plain step, and a plain step waits for no structural one",
    "code": "the steps of a table with a trigger wait for all, and all wait for them",
    "merge": "a plain change merges into the newest step of its key",
    "no merge past code": "nothing merges backwards past a step of a table with a trigger",
    "structural": "a change of a linked column merges only into a step that it directly follows",
    "cascade since": "after a cascading delete, a pending value makes no change plain",
    "seal": "nothing merges into a step that is being sent, or is in doubt",
    "DEL's delay": "a DEL is not sent before its own delay has passed",
    "ripe DEL": "after its delay, no write replaces a DEL",
    "join": "a refused step joins the next step of its key",
    "park": "a refused step is retried after the steps that were pending then",
    "passes": "parked steps are retried until a pass stores none",
    "keep": "a delete is refused if it destroys the row of a step that is held back",
    "by row": "a step that is held back stops no other delete",
    "was": "an increment checks the value that it was built on",
    "anew": "an increment whose value has changed is computed anew",
    "doubt": "an increment in doubt is never computed anew",
    "other fields": "an increment in doubt that proves stored still sends its other fields",
    "no rebirth": "a batch ends before a write of a key that it deletes",
    "deletes first": "a batch ends before a delete that reaches one of its writes",
    "atomic": "a write-through request is one transaction",
    "reorder": "a write-through that lacks its parent is retried after the rest of its request",
}
SCHEMA = """
CREATE TABLE a ({0}); CREATE TABLE prices ({0}); CREATE TABLE lines ({0}, copied);
CREATE TABLE b ({0}, parent REFERENCES a ON DELETE CASCADE, pos UNIQUE);
CREATE TABLE c ({0}, parent REFERENCES b ON DELETE {1});
CREATE TRIGGER copy AFTER INSERT ON lines
    BEGIN UPDATE lines SET copied = (SELECT v FROM prices WHERE id = NEW.id) WHERE id = NEW.id; END;
"""
# No map has `memo`, so a row loses it when it is deleted and inserted again.
COLUMNS = "id integer PRIMARY KEY, memo, v CHECK (v <> 'bad'), n"
FIRST_ROWS = ["a (id, memo, n) VALUES (1, 1, 0), (2, 1, 0)", "prices (id, n) VALUES (1, 0), (2, 0)",
              "b (id, memo, n, parent, pos) VALUES (1, 1, 0, 1, 1), (2, 1, 0, 2, 2)",
              "c (id, memo, n, parent) VALUES (1, 1, 0, 1), (2, 1, 0, 2)"]
LINKED = {"a": (), "b": ("parent", "pos"), "c": ("parent",), "prices": (), "lines": ()}
REACHED = {"a": ("b", "c"), "b": ("c",)}
CHAIN, FREE, CODE = ("a", "b", "c"), "prices", "lines"
Cells = dict[str, Any]


class Harm(Exception):
    pass


class Refused(Exception):
    pass


class Changed(Exception):
    """The counter is not what an increment was built on. The argument is its present value."""


class Key(NamedTuple):
    table: str
    id: int


@dataclasses.dataclass(eq=False)
class Step:
    key: Key
    cells: Cells | None  # None: it is a delete
    may_insert: bool = False
    was: int | None = None  # of an increment: the counter before it
    is_valid: bool = True
    is_plain: bool = False
    is_young: bool = False  # of a delete: its delay has not passed
    is_sealed: bool = False
    in_doubt: bool = False
    has_committed: bool = False  # only the database and the operator know it
    parked_for: list[Step] | None = None
    is_aside: bool = False

    @property
    def is_held_back(self) -> bool:
        return self.is_aside or self.parked_for is not None

    def reaches(self, other: Step) -> bool:
        return self.cells is None and other.key.table in REACHED.get(self.key.table, ())

    def absorb(self, earlier: Step, later: Step) -> None:
        """Takes the effect of both. It is one of them, and keeps its place."""
        cells, was = later.cells, later.was
        if earlier.cells is not None and later.cells is not None:
            cells = earlier.cells | later.cells
            if "n" not in later.cells:
                was = earlier.was
            elif later.was is not None and "n" in earlier.cells:
                cells["n"], was = earlier.cells["n"] + later.cells["n"] - later.was, earlier.was
        self.cells, self.was, self.may_insert = cells, was, earlier.may_insert or later.may_insert
        self.is_plain = earlier.is_plain and later.is_plain

    def __str__(self) -> str:
        key = f"{self.key.table}:{self.key.id}"
        if self.cells is None:
            return f"DEL {key}"
        fields = " ".join(f"{name} {f'{self.was}->' * (name == 'n' and self.was is not None)}{cell}"
                          for name, cell in self.cells.items())
        return f"{'put' if self.may_insert else 'update'} {key} {fields}"


class Database:
    def __init__(self, on_delete: str) -> None:
        self.connection = sqlite3.connect(":memory:", isolation_level=None)
        self.connection.executescript("PRAGMA foreign_keys = ON;" + SCHEMA.format(COLUMNS, on_delete))
        self.run = self.connection.execute
        for rows in FIRST_ROWS:
            self.run(f"INSERT INTO {rows}")
        self.run("SAVEPOINT first_rows")

    def counter(self, key: Key) -> Any:
        """None if there is no such row."""
        return (self.run(f"SELECT n FROM {key.table} WHERE id = {key.id}").fetchone() or [None])[0]

    def has(self, key: Key) -> bool:
        return self.counter(key) is not None

    def add(self, key: Key, amount: int) -> None:
        self.run(f"UPDATE {key.table} SET n = n + {amount} WHERE id = {key.id}")

    def rows(self) -> dict[str, list[Any]]:
        return {table: self.run(f"SELECT * FROM {table}").fetchall() for table in LINKED}

    @contextlib.contextmanager
    def transaction(self) -> Iterator[None]:
        self.run("SAVEPOINT own")
        try:
            yield
        except (Refused, Changed):
            self.run("ROLLBACK TO own")
            raise
        finally:
            self.run("RELEASE own")

    def write(self, step: Step, kept: Sequence[Key] = (), checks: bool = False) -> None:
        (table, number), cells, present = step.key, step.cells, self.counter(step.key)
        if cells is None:
            before = list(filter(self.has, kept))
            self.run(f"DELETE FROM {table} WHERE id = {number}")
            if not all(map(self.has, before)):
                raise Refused
            return
        if present is None and not step.may_insert:
            raise Refused
        if checks and step.was not in (None, present):
            raise Changed(present)
        try:
            self.run(f"INSERT INTO {table} ({', '.join(cells)}, id) VALUES ({'?, ' * len(cells)}?)" if present is None
                     else f"UPDATE {table} SET {' = ?, '.join(cells)} = ? WHERE id = ?", [*cells.values(), number])
        except sqlite3.IntegrityError:
            raise Refused from None


class Writer:
    """The outbox of all maps, with its steps in the order of their changes."""

    def __init__(self, database: Database, rules: Set[str], log: list[str]) -> None:
        self.database, self.rules, self.log = database, rules, log
        self.steps: list[Step] = []
        self.batch: list[tuple[Step, Step]] = []  # each step, and the copy that is under way
        self.locked: Key | None = None
        self.counters: dict[Key, int] = {}  # of the keys in memory

    def of_key(self, key: Key) -> list[Step]:
        return [step for step in self.steps if step.key == key]

    def after(self, step: Step) -> list[Step]:
        return self.steps[self.steps.index(step) + 1:]

    def counter(self, key: Key) -> int:
        pending = [step.cells["n"] for step in self.of_key(key) if step.cells and "n" in step.cells]
        return pending[-1] if pending else self.counters.get(key, self.database.counter(key))

    def is_plain(self, change: Step, newest: Step | None) -> bool:
        if change.key.table in (FREE, CODE) or change.cells is None:
            return change.key.table == FREE
        known = newest.cells if newest else None
        if newest and "cascade since" in self.rules and any(step.reaches(change) for step in self.after(newest)):
            known = None
        touched = [name for name in LINKED[change.key.table]
                   if name in change.cells and change.cells[name] != (known or {}).get(name)]
        return not touched and (known is not None or not change.may_insert)

    def may_merge(self, change: Step, newest: Step) -> bool:
        later = self.after(newest)
        if newest.is_sealed and "seal" in self.rules:
            return False
        if not later and newest.cells and change.cells:
            return True
        if change.key.table == CODE or (
                "no merge past code" in self.rules and any(step.key.table == CODE for step in later)):
            return False
        if "structural" not in self.rules and newest.cells and change.cells:
            return True
        return change.is_plain and "merge" in self.rules

    def acknowledge(self, change: Step) -> None:
        self.log.append(str(change))
        if change.cells and "n" in change.cells:
            self.counters[change.key] = change.cells["n"]
        newest = next(reversed(self.of_key(change.key)), None)
        if newest and newest.cells is None and change.cells and not newest.is_sealed and (
                newest.is_young or "ripe DEL" not in self.rules):
            self.steps.remove(newest)
            newest = None
        change.is_plain, change.is_young = self.is_plain(change, newest), change.cells is None
        if newest and newest.is_held_back:
            self.join(newest, change)
        elif newest and self.may_merge(change, newest):
            newest.absorb(newest, change)
            return
        self.steps.append(change)

    def join(self, refused: Step, later: Step) -> None:
        later.absorb(refused, later)
        self.steps.remove(refused)

    def waits_for(self, step: Step, earlier: Step) -> bool:
        tables = {step.key.table, earlier.key.table}
        if earlier.is_held_back:
            return "by row" not in self.rules and step.reaches(earlier)
        if step.key == earlier.key:
            return "key order" in self.rules
        if CODE in tables or FREE in tables:
            return CODE in tables and "code" in self.rules
        if "only these" not in self.rules:
            return True
        if earlier.is_plain:
            return "delete waits" in self.rules and step.reaches(earlier)
        return not step.is_plain and "chains" in self.rules

    def needs_next_batch(self, step: Step, earlier: Step) -> bool:
        """A batch that has committed may be sent again, and must then leave the same rows."""
        if earlier.cells is None:
            return "no rebirth" in self.rules and step.key == earlier.key and step.cells is not None
        return "deletes first" in self.rules and step.reaches(earlier)

    def take_batch(self, dice: random.Random, share: float) -> None:
        """Maps have their own delays, so any share of the steps may be due."""
        taken: list[Step] = []
        left: list[Step] = []
        for step in self.steps:
            awaited = [earlier for earlier in left if self.waits_for(step, earlier)]
            if step.is_plain and awaited and all(each.key == self.locked != step.key and each.key.table != CODE
                                                 for each in awaited):
                raise Harm("a locked row delays a plain write to another")
            if (awaited or step.is_held_back or step.key == self.locked or dice.random() > share or
                    (step.is_young and "DEL's delay" in self.rules) or
                    any(self.needs_next_batch(step, each) for each in taken)):
                left.append(step)
            else:
                taken.append(step)
        self.batch = [(step, dataclasses.replace(step)) for step in taken]
        for step in taken:
            step.is_sealed = True

    def store(self, step: Step, sent: Step) -> None:
        kept = [each.key for each in self.steps[:self.steps.index(step)] if each.is_held_back and "keep" in self.rules]
        self.database.write(sent, kept, checks="was" in self.rules)

    def end_batch(self, commits: bool = True, is_answered: bool = True) -> None:
        """A batch that fails shrinks until its first step fails by itself."""
        batch, self.batch = [pair for pair in self.batch if pair[0] in self.steps], []
        passed = 0
        try:
            with self.database.transaction():
                for step, sent in batch if commits else ():
                    self.store(step, sent)
                    passed += 1
        except (Refused, Changed) as failure:
            for step, _ in batch:
                step.is_sealed = step.in_doubt
            if passed:
                self.batch = batch[:passed]
                self.end_batch(commits, is_answered)
            elif isinstance(failure, Changed):
                self.meet_other_value(batch[0][0], failure.args[0])
            else:
                self.meet_refusal(batch[0][0])
            return
        if batch:
            self.log.append(f"{'commit' if commits else 'roll back'} [{'; '.join(str(sent) for _, sent in batch)}]" +
                            " in doubt" * (not is_answered))
        for step, _ in batch:
            if is_answered:
                self.steps.remove(step)
            else:
                step.in_doubt, step.is_sealed, step.has_committed = True, True, step.has_committed or commits

    def meet_other_value(self, step: Step, present: int) -> None:
        assert step.cells and step.was is not None
        self.counters.pop(step.key, None)
        if step.in_doubt and "doubt" in self.rules:
            if not any(each.in_doubt and (each.cells or {}).get("n") == present for each in self.of_key(step.key)):
                self.ask_operator(step)
            elif "other fields" in self.rules:
                self.drop_increment(step)
            else:
                self.steps.remove(step)
        elif "anew" in self.rules:
            step.cells, step.was = step.cells | {"n": step.cells["n"] + present - step.was}, present
        else:
            step.is_aside = True

    def meet_refusal(self, step: Step) -> None:
        self.log.append(f"refuse [{step}]")
        later = self.after(step)
        following = next((each for each in later if each.key == step.key), None)
        if following and "join" in self.rules:
            self.join(step, following)
        elif "park" in self.rules:
            step.parked_for = later
        else:
            step.is_aside = True

    def ask_operator(self, step: Step) -> None:
        """The step is set aside. The operator finds out whether it has committed, and then drops or retries it."""
        self.log.append(f"the operator resolves [{step}]")
        step.in_doubt = False
        if step.has_committed:
            self.drop_increment(step)

    def drop_increment(self, step: Step) -> None:
        step.cells, step.was = {name: cell for name, cell in (step.cells or {}).items() if name != "n"}, None
        if not step.cells:
            self.steps.remove(step)

    def retry_parked(self) -> None:
        parked = [step for step in self.steps if step.parked_for is not None]
        if any(each in self.steps and not each.is_held_back for step in parked for each in step.parked_for or ()):
            return
        while parked:
            for step in parked:
                with contextlib.suppress(Refused), self.database.transaction():
                    while not self.is_stored_or_anew(step):
                        pass
            left = [step for step in parked if step in self.steps]
            if left == parked or "passes" not in self.rules:
                for step in left:
                    step.parked_for, step.is_aside = None, True
                return
            parked = left

    def is_stored_or_anew(self, step: Step) -> bool:
        """False if the step has to be sent again."""
        try:
            self.store(step, step)
            self.steps.remove(step)
        except Changed as change:
            self.meet_other_value(step, change.args[0])
        return step not in self.steps or step.is_aside

    def restart(self) -> None:
        """The batch under way has committed, and the log does not say so."""
        self.end_batch(is_answered=False)
        self.log.append("restart")
        self.counters.clear()
        for step in self.steps:
            step.in_doubt = step.is_sealed = True

    def write_through(self, request: list[Step]) -> None:
        self.log.append(f"EXEC [{'; '.join(map(str, request))}]")
        self.counters.clear()
        with self.database.transaction() if "atomic" in self.rules else contextlib.nullcontext():
            while request:
                put_off: list[Step] = []
                for step in request:
                    try:
                        self.database.write(step)
                    except Refused:
                        put_off.append(step)
                if put_off and (put_off == request or "reorder" not in self.rules):
                    raise Refused
                request = put_off
