"""A client that sends random commands, and predicts each reply from plain dictionaries.

It shares database 0 with the other clients, under its own prefix. Two more databases belong to it alone.
"""
from __future__ import annotations

import copy
import random
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any

from tests.harness import Client, until

FIELDS_MAX, TEXT_BYTES_MAX = 80, 64  # of a listpack
FAR_MS = 33_000_000_000_000
TAG, COLOURS = b"colour", [b"red", b"green", b"blue"]
ODD_TEXTS = [b"", b"0", b"-0", b"007", b"+1", b"1.5", b"\xff\x00\x80", b"n" * 64, b"n" * 65]
NUMBERS = [b"%d" % (sign * 2 ** bits + step) for sign in (1, -1) for bits in range(65) for step in (-1, 0)]
WIDTHS = [10, 70, 4, 30]  # The wide table has columns with long markers, and rows above 2 KiB.
BUSY_KEYS = 8  # of each table; they get most of the commands

Pairs = list[tuple[bytes, bytes]]


def flat(pairs: Iterable[tuple[bytes, bytes]]) -> list[bytes]:
    return [word for pair in pairs for word in pair]


def paired(words: list[bytes]) -> Pairs:
    return list(zip(words[::2], words[1::2]))


def columns_of(table: int) -> list[bytes]:
    return [b"table_%d_column_%d" % (table, column) for column in range(WIDTHS[table % len(WIDTHS)])] + [TAG]


@dataclass
class Hash:
    fields: dict[bytes, bytes] = field(default_factory=dict)
    deadlines: dict[bytes, int] = field(default_factory=dict)
    is_hashtable: bool = False  # then its order is unspecified

    def set(self, name: bytes, value: bytes, deadline: int | None = None) -> bool:
        is_new = name not in self.fields
        self.fields[name] = value
        self.deadlines.pop(name, None)
        if deadline:
            self.deadlines[name] = deadline
        self.is_hashtable |= self.needs_hashtable(name)
        return is_new

    def needs_hashtable(self, name: bytes) -> bool:
        is_long = max(len(name), len(self.fields[name])) > TEXT_BYTES_MAX
        return is_long or name in self.deadlines or len(self.fields) > FIELDS_MAX

    def remove(self, name: bytes) -> bytes | None:
        self.deadlines.pop(name, None)
        value = self.fields.pop(name, None)
        self.is_hashtable &= bool(self.fields)
        return value


class Model:
    """Its methods queue requests for the chosen key. A missing key is a hash without fields."""

    def __init__(self, client: Client, number: int, seed: int) -> None:
        self.client, self.number = client, number
        self.dice = random.Random(f"{seed} {number}")
        self.dbs: dict[int, dict[str, Hash]] = {db: {} for db in (0, 1 + 2 * number, 2 + 2 * number)}
        self.db, self.key = 0, ""
        self.queue: list[tuple[Sequence[object], object, Callable[[Any], object]]] = []

    def expect(self, wanted: object, *request: object, view: Callable[[Any], object] = lambda reply: reply) -> None:
        self.queue.append((request, wanted, view))

    def send(self) -> None:
        self.client.send_requests(request for request, _, _ in self.queue)

    def receive(self) -> None:
        for request, wanted, view in self.queue:
            reply = self.client.read()
            assert view(reply) == wanted, f"{request}: {reply!r}, and not {wanted!r}"
        self.queue.clear()

    def exchange(self) -> None:
        self.send()
        self.receive()

    # -- choices

    @property
    def hash(self) -> Hash:
        return self.dbs[self.db].setdefault(self.key, Hash())

    @property
    def table(self) -> int:
        return int(self.key.partition(":")[0])

    def key_of(self, table: int, row: int) -> str:
        return f"{table}:{self.number}:{row}"

    def choose(self, db: int, key: str) -> None:
        if db != self.db:
            self.expect(b"OK", "SELECT", db)
        self.db, self.key = db, key

    def choose_any(self, table: int, rows: int) -> None:
        db = self.dice.choice([0, 0, 0, *self.dbs])
        self.choose(db, self.key_of(table, self.dice.randrange(self.dice.choice([BUSY_KEYS, BUSY_KEYS, rows]))))

    def name(self) -> bytes:
        columns = columns_of(self.table)
        pools = [list(self.hash.fields) or columns, columns, columns_of(self.table + 1), ODD_TEXTS, NUMBERS]
        return self.dice.choice(self.dice.choices(pools, [8, 8, 1, 1, 1])[0])

    def names(self) -> list[bytes]:
        return list(dict.fromkeys(self.name() for _ in range(self.dice.randint(1, 4))))

    def value(self, name: bytes) -> bytes:
        if name == TAG:
            return self.dice.choice(COLOURS)
        if (draw := self.dice.random()) < 0.3:
            return self.dice.choice(NUMBERS + ODD_TEXTS)
        return self.dice.randbytes(TEXT_BYTES_MAX if draw < 0.5 else self.dice.randrange(TEXT_BYTES_MAX))

    # -- commands

    def hset(self, pairs: Pairs) -> None:
        target = self.hash
        self.expect(sum(target.set(*pair) for pair in pairs), "HSET", self.key, *flat(pairs))

    def write_row(self) -> None:
        share = self.dice.choice([1, 1, 0.9, 0.6])
        names = [name for name in columns_of(self.table) if self.dice.random() < share] or [TAG]
        if self.dice.random() < 0.3:
            self.dice.shuffle(names)
        self.hset([(name, self.value(name)) for name in names])

    def write_fields(self) -> None:
        """A name may come twice."""
        names = [self.name() for _ in range(self.dice.choice([1, 1, 2, 5, 20]))]
        self.hset([(name, self.value(name)) for name in names])

    def write_long_value(self) -> None:
        if (name := self.name()) != TAG:
            self.hset([(name, self.dice.randbytes(self.dice.choice([65, 127, 128, 255, 256, 2100, 3900, 5000])))])

    def hsetnx(self) -> None:
        value = self.value(name := self.name())
        self.expect(name not in self.hash.fields and self.hash.set(name, value), "HSETNX", self.key, name, value)

    def hincrby(self) -> None:
        step = self.dice.choice([1, -1]) * self.dice.getrandbits(self.dice.randint(1, 50))
        old = self.hash.fields.get(name := self.name(), b"0")
        if name != TAG and old in NUMBERS and abs(int(old)) < 2 ** 62:
            self.hash.set(name, b"%d" % (int(old) + step), self.hash.deadlines.get(name))
            self.expect(int(old) + step, "HINCRBY", self.key, name, step)

    def remove_fields(self) -> None:
        old = list(map(self.hash.remove, names := self.names()))
        fields = ("FIELDS", len(names), *names)
        self.expect(*self.dice.choice([
            (len(old) - old.count(None), "HDEL", self.key, *names), (old, "HGETDEL", self.key, *fields),
            ([-2 if value is None else 2 for value in old], "HPEXPIREAT", self.key, 1, *fields)]))

    def set_ttls(self) -> None:
        deadline = FAR_MS + self.dice.getrandbits(32)
        old = list(map(self.hash.fields.get, names := self.names()))
        for name in self.hash.fields.keys() & names:
            self.hash.set(name, self.hash.fields[name], deadline)
        wanted, *request = self.dice.choice([([-2 if value is None else 1 for value in old], "HPEXPIREAT", self.key),
                                             (old, "HGETEX", self.key, "PXAT")])
        self.expect(wanted, *request, deadline, "FIELDS", len(names), *names)

    def hsetex(self) -> None:
        pairs, keeps = [(name, self.value(name)) for name in self.names()], self.dice.random() < 0.5
        for name, value in pairs:
            self.hash.set(name, value, self.hash.deadlines.get(name) if keeps else FAR_MS)
        option = ["KEEPTTL"] if keeps else ["PXAT", str(FAR_MS)]
        self.expect(1, "HSETEX", self.key, *option, "FIELDS", len(pairs), *flat(pairs))

    def hpersist(self) -> None:
        names = list(self.hash.deadlines) if self.hash.deadlines and self.dice.random() < 0.5 else self.names()
        wanted = [1 if self.hash.deadlines.pop(name, 0) else -1 if name in self.hash.fields else -2 for name in names]
        self.expect(wanted, "HPERSIST", self.key, "FIELDS", len(names), *names)

    def read_fields(self) -> None:
        fields, names = self.hash.fields, self.names()
        self.expect(*self.dice.choice([
            (fields.get(names[0]), "HGET", self.key, names[0]), (names[0] in fields, "HEXISTS", self.key, names[0]),
            (len(fields.get(names[0], b"")), "HSTRLEN", self.key, names[0]), (len(fields), "HLEN", self.key),
            (list(map(fields.get, names)), "HMGET", self.key, *names)]))

    def order(self) -> Callable[[Iterable[Any]], list[Any]]:
        if self.hash.is_hashtable:
            return sorted
        return list

    def list_fields(self) -> None:
        fields, order, count = dict(self.hash.fields), self.order(), self.dice.choice([1, 3, 200])
        self.expect(order(fields), "HKEYS", self.key, view=order)
        self.expect(order(fields.values()), "HVALS", self.key, view=order)
        self.expect(order(fields.items()), "HSCAN", self.key, 0, "COUNT", 9999, view=lambda got: order(paired(got[1])))
        self.expect(min(count, len(fields)), "HRANDFIELD", self.key, count, "WITHVALUES",
                    view=lambda got: len(fields.items() & paired(got)))

    def check_key(self) -> None:
        fields, deadlines, order = self.hash.fields, self.hash.deadlines, self.order()
        self.expect(order(fields.items()), "HGETALL", self.key, view=lambda got: order(paired(got)))
        encoding = b"hashtable" if self.hash.is_hashtable else b"listpack" if fields else None
        self.expect(encoding, "OBJECT", "ENCODING", self.key)
        if self.hash.is_hashtable:
            wanted = [deadlines.get(name, -1) for name in fields]
            self.expect(wanted, "HPEXPIRETIME", self.key, "FIELDS", len(fields), *fields)

    def delete(self) -> None:
        self.expect(bool(self.hash.fields), self.dice.choice(["DEL", "UNLINK"]), self.key)
        del self.dbs[self.db][self.key]

    def expire(self) -> None:
        self.expect(bool(self.hash.fields), "PEXPIREAT", self.key, FAR_MS)

    def rename(self) -> None:
        if self.hash.fields:
            self.expect(b"OK", "RENAME", self.key, target := self.key_of(self.table, self.dice.randrange(BUSY_KEYS)))
            self.dbs[self.db][target] = self.dbs[self.db].pop(self.key)

    def copy(self) -> None:
        db, target = self.dice.choice(list(self.dbs)), self.key_of(self.table, self.dice.randrange(BUSY_KEYS))
        if self.hash.fields and (db, target) != (self.db, self.key):
            self.expect(1, "COPY", self.key, target, "DB", db, "REPLACE")
            self.dbs[db][target] = copy.deepcopy(self.hash)

    def move(self) -> None:
        db = self.dice.choice([db for db in self.dbs if db != self.db])
        if moves := bool(self.hash.fields) and not self.dbs[db].get(self.key, Hash()).fields:
            self.dbs[db][self.key] = self.dbs[self.db].pop(self.key)
        self.expect(moves, "MOVE", self.key, db)

    def swapdb(self) -> None:
        _, one, other = self.dbs
        self.dbs[one], self.dbs[other] = self.dbs[other], self.dbs[one]
        self.expect(b"OK", "SWAPDB", one, other)

    def any_command(self) -> None:
        weights = {self.write_row: 4, self.write_fields: 12, self.write_long_value: 2, self.hsetnx: 3, self.hincrby: 5,
                   self.remove_fields: 10, self.set_ttls: 3, self.hsetex: 2, self.hpersist: 3, self.read_fields: 10,
                   self.list_fields: 2, self.check_key: 10, self.delete: 3, self.expire: 1, self.rename: 2,
                   self.copy: 3, self.move: 2, self.swapdb: 1}
        self.dice.choices(list(weights), list(weights.values()))[0]()

    # -- steps that wait for replies

    def dump_and_restore(self) -> None:
        """A hashtable that no longer needs to be one comes back as a listpack, in any order."""
        self.exchange()
        if not self.hash.fields:
            return
        assert self.client.call("RESTORE", self.key, 0, self.client.call("DUMP", self.key), "REPLACE") == b"OK"
        if self.hash.is_hashtable and not any(map(self.hash.needs_hashtable, self.hash.fields)):
            found = dict(paired(self.client.call("HGETALL", self.key)))
            assert found == self.hash.fields, f"{self.key}: {found}, and not {self.hash.fields}"
            self.dbs[self.db][self.key] = Hash(found)
        self.check_key()

    def let_fields_expire(self) -> None:
        names = self.names()
        self.expect([1 if name in self.hash.fields else -2 for name in names],
                    "HPEXPIRE", self.key, 1, "FIELDS", len(names), *names)
        self.exchange()
        for name in self.hash.fields.keys() & names:
            self.hash.is_hashtable = True
            self.hash.remove(name)
        until(f"{names} of {self.key} have expired", lambda: self.client.call_all(
            [("HLEN", self.key), ("EXISTS", self.key)]) == [len(self.hash.fields), bool(self.hash.fields)])
        self.check_key()

    def check_and_drop(self, table: int) -> None:
        for db, key in [(db, key) for db, keys in self.dbs.items() for key in keys if key.startswith(f"{table}:")]:
            self.choose(db, key)
            self.check_key()
            self.delete()
        self.exchange()
