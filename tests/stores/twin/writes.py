"""Random writes. Each has two forms: commands for Cobnut, and what an application without a cache would do in SQL."""
from __future__ import annotations

import dataclasses
import itertools
import random
import time
from collections.abc import Callable
from typing import Any, NamedTuple

from tests.harness.requests import Request
from tests.harness.resp import as_text

from .databases import IDS, Databases, Session, literal, parse_document
from .sessions import Refused

DEFAULTS = {"balance": "20", "quota": "100"}  # of the counters of `accounts`
LONG_NUMBERS = '{"n": 1, "wei": 123456789012345678901, "rate": 0.1234567890123456789}'


class Row(NamedTuple):
    """A row of the twin, which may be absent. Its methods take values as SQL."""

    twin: Session
    table: str
    id: int

    @property
    def key(self) -> str:
        return f"{self.table}:{self.id}"

    def get(self, column: str) -> str | None:
        rows = self.twin.run(f"SELECT {column} FROM {self.table} WHERE id = {self.id}")
        return rows[0][0] if rows else None

    def exists(self) -> bool:
        return self.get("id") is not None

    def update(self, cells: dict[str, str]) -> None:
        self.twin.run(f"UPDATE {self.table} SET {', '.join(map(' = '.join, cells.items()))} WHERE id = {self.id}")

    def save(self, cells: dict[str, str]) -> None:
        if self.exists():
            self.update(cells)
        else:
            values = ", ".join(cells.values())
            self.twin.run(f"INSERT INTO {self.table} (id, {', '.join(cells)}) VALUES ({self.id}, {values})")

    def add(self, column: str, step: int) -> str:
        """A new row counts from the column's default."""
        old = self.get(column) if self.exists() else DEFAULTS.get(column.rstrip("0123456789"))
        total = str(int(old or 0) + step)
        self.save({column: total})
        return total

    def delete(self) -> None:
        self.twin.run(f"DELETE FROM {self.table} WHERE id = {self.id}")

    def document(self) -> dict[str, Any]:
        if (text := self.get("body")) is None:
            raise Refused("there is no document")
        return parse_document(text)


@dataclasses.dataclass(eq=False)
class Write:
    row: Row
    commands: list[Request]  # several are one transaction
    # It raises Refused, or returns the reply that the last command must get. None stands for any reply.
    run_on_twin: Callable[[], str | None]
    # Whether the manual lets Cobnut refuse it in the twin's present state, although SQL would not.
    may_be_refused: Callable[[], bool] = lambda: False
    is_whole: bool = False  # it sets all fields of a hash

    @property
    def name(self) -> object:
        return self.commands[-1][0]

    def __str__(self) -> str:
        return "; ".join(" ".join(map(as_text, words)) for words in self.commands)


def set_string(row: Row, column: str, value: object) -> Write:
    return Write(row, [("SET", row.key, value)], lambda: row.save({column: literal(value)}))


def set_fields(row: Row, **fields: object) -> Write:
    return Write(row, [("HSET", row.key, *itertools.chain(*fields.items()))],
                 lambda: row.save({name: literal(value) for name, value in fields.items()}))


def set_all_fields(row: Row, **fields: object) -> Write:
    return dataclasses.replace(set_fields(row, **fields), is_whole=True)


def add_to_string(row: Row, step: int) -> Write:
    return Write(row, [("INCRBY", row.key, step)], lambda: row.add("amount", step))


def add_to_field(row: Row, field: str, step: int) -> Write:
    return Write(row, [("HINCRBY", row.key, field, step)], lambda: row.add(field, step))


def delete(row: Row) -> Write:
    return Write(row, [("DEL", row.key)], row.delete)


def after_delete(write: Write) -> Write:
    """DEL and a write in one transaction replace the value, and keep the row."""
    return dataclasses.replace(write, commands=[("DEL", write.row.key), *write.commands])


def as_one(row: Row, writes: list[Write]) -> Write:
    def run_all() -> None:
        for write in writes:
            write.run_on_twin()

    return Write(row, [words for write in writes for words in write.commands], run_all,
                 lambda: any(write.may_be_refused() for write in writes))


def unless_deleted(write: Write) -> Write:
    """The write builds on a row that somebody else may have deleted since its load."""
    return dataclasses.replace(write, may_be_refused=lambda: not write.row.exists())


class Writes:
    def __init__(self, databases: Databases, dice: random.Random) -> None:
        self.twin, self.dialect, self.dice = databases.twin, databases.dialect, dice
        self.numbers = itertools.count(1)
        self.quotas = ["quota0"]  # the columns of `accounts` that migrations change

    def any_row(self, table: str) -> Row:
        return Row(self.twin, table, self.dice.choice(IDS))

    def any_write(self, row: Row) -> Write:
        choices = {"stock": self.of_counter, "hits": self.of_counter, "accounts": self.of_account,
                   "profiles": self.of_profile, "folders": self.of_name, "notes": self.of_note, "pins": self.of_pin,
                   "receipts": self.of_name}[row.table](row)
        return self.dice.choices([delete(row), *choices], [1, *choices.values()])[0]

    def new_text(self) -> str:
        return f"text{next(self.numbers)}"

    def step(self) -> int:
        return self.dice.choice([-1, 1]) * self.dice.randint(1, 30)

    def of_counter(self, row: Row) -> dict[Write, int]:
        overwrite = set_string(row, "amount", self.dice.randint(-5, 30))
        return {add_to_string(row, self.step()): 6, overwrite: 2, after_delete(overwrite): 1}

    def of_account(self, row: Row) -> dict[Write, int]:
        due = self.dice.randrange(1_600_000_000, 1_700_000_000)
        due_in_utc = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(due)) + self.dialect["utc"]
        return {add_to_field(row, "balance", self.step()): 6,
                add_to_field(row, self.dice.choice(self.quotas), self.step()): 2,
                set_fields(row, name=self.dice.choice([self.new_text(), self.new_text(), "banned"])): 2,
                set_fields(row, born=self.dice.choice(["1990-05-17", "2001-12-31", "2020-00-00"])): 1,
                Write(row, [("HSET", row.key, "due", due_in_utc)],
                      lambda: row.save({"due": self.dialect["from_unix"].format(due)})): 1,
                Write(row, [("HDEL", row.key, "name")], lambda: row.update({"name": "NULL"})): 1}

    def of_profile(self, row: Row) -> dict[Write, int]:
        def put(value: int) -> None:
            row.document()
            row.update({"body": self.dialect["json_set"].format(member, value)})

        def add() -> str:
            if (old := row.document().get(member)) is None:
                return "[]"
            put(old + number)
            return f"[{old + number}]"

        def remove() -> None:
            row.update({"body": self.dialect["json_remove"].format(member)})

        def has_long_numbers() -> bool:
            return "wei" in (row.get("body") or "")

        member, number = self.dice.choice(["n", "n", "theme"]), next(self.numbers)
        path, whole = f"$.{member}", f'{{"{member}":{number}}}'
        return {Write(row, [("JSON.SET", row.key, "$", whole)], lambda: row.save({"body": literal(whole)})): 3,
                Write(row, [("JSON.SET", row.key, path, number)], lambda: put(number), has_long_numbers): 2,
                Write(row, [("JSON.NUMINCRBY", row.key, path, number)], add, has_long_numbers): 3,
                Write(row, [("JSON.DEL", row.key, path)], remove, has_long_numbers): 3}

    def of_name(self, row: Row) -> dict[Write, int]:
        overwrite = set_string(row, "name", self.new_text())
        return {overwrite: 2, after_delete(overwrite): 1}

    def of_note(self, row: Row) -> dict[Write, int]:
        folder = self.dice.choice(IDS)
        return {set_all_fields(row, folder=folder, body=self.new_text()): 4,
                unless_deleted(set_fields(row, folder=folder)): 3,
                unless_deleted(set_fields(row, body=self.new_text())): 2}

    def of_pin(self, row: Row) -> dict[Write, int]:
        note, pos = self.dice.choice(IDS), self.dice.randint(1, len(IDS) + 1)
        return {set_all_fields(row, note=note, pos=pos): 4, unless_deleted(set_fields(row, note=note)): 1,
                unless_deleted(set_fields(row, pos=pos)): 4}
