"""The rules of writing one row, in all orders.

The database has one document, and a CHECK keeps its stock from going below zero. Its table has a followed map, and
another writer uses SQL. A few events happen, which are writes and faults, with any number of other steps between them.
The stock is the set of the writes that it adds up, so a row shows whose writes it has. The model checks the design, and
runs none of the server's code. order_model.py has the rules for several rows.
"""
from __future__ import annotations

from collections.abc import Iterator, Set
from typing import Any, NamedTuple

from tests.harness.exploration import shortest_way
from tests.harness.marks import unsanitized

RULES = {
    "reload": "after a report the row is loaded again, also while a write is pending",
    "overlay": "all fields that have been pending since a load began are laid over its row",
    "turns": "a write-through merges with no earlier one of its key",
    "doubt": "after an attempt of unknown outcome, a failure is reported as doubt",
    "lone DEL": "a write-through DEL is never merged",
    "no revival": "a patch does not insert a row that it has loaded",
    "new column": "a write to a column that its key was loaded without loads the row again",
    "one primary": "loads use the host that takes the writes",
}
TAKE, ADD, MOVE, DEL, SET = "HINCRBY -30", "HINCRBY 100", "HSET folder new", "DEL", "SET"
AMOUNTS = {"INSERT": 10, TAKE: -30, ADD: 100, SET: 10}
EVENTS = 3  # so many show the lack of any rule

Names = frozenset[str]
NONE: Names = frozenset()


class Row(NamedTuple):
    stock: Names = NONE
    folder: str = "new"
    banned: bool = False  # only SQL sets it


class Entry(NamedTuple):
    row: Row | None  # None: it is a delete
    writes: Names  # that the database lacks
    in_doubt: bool = False
    is_aside: bool = False


class Load(NamedTuple):
    pending: Entry | None  # when it began
    is_answered: bool = False
    row: Row | None = None


class State(NamedTuple):
    is_through: bool
    past: Names = NONE  # the events. Each happens at most once
    harm: str = ""
    # The database.
    row: Row | None = Row(frozenset({"INSERT"}), "old")
    stored: Names = NONE
    is_unreported: bool = False
    deposed: Row | None = None  # what a former primary shows, which the loads still use
    # The map.
    key: Row | None = None
    lacks_column: bool = False  # of the key
    load: Load | None = None
    entry: Entry | None = None
    batch: Entry | None = None
    has_passed: bool | None = None  # the database's answer to the batch
    # What clients were told.
    acknowledged: Names = NONE
    refused: Names = NONE


Rules = Set[str]
Steps = Iterator[tuple[str, State]]
NO_KEY: dict[str, Any] = {"key": None, "lacks_column": False, "load": None}
NO_BATCH: dict[str, Any] = {"batch": None, "has_passed": None}


def laid_over(row: Row | None, entry: Entry | None) -> Row | None:
    if entry is None:
        return row
    if entry.row is None or (row is None and SET not in entry.writes):
        return None
    row = row or Row()
    return row._replace(stock=entry.row.stock if entry.writes & AMOUNTS.keys() else row.stock,
                        folder=entry.row.folder if MOVE in entry.writes else row.folder)


def write(s: State, name: str, row: Row | None) -> tuple[str, State]:
    earlier = s.entry or Entry(None, NONE)
    return name, s._replace(entry=Entry(row, earlier.writes | {name}, earlier.in_doubt), load=None,
                            key=None if name == SET else row, lacks_column=s.lacks_column and name == MOVE,
                            acknowledged=s.acknowledged if s.is_through else s.acknowledged | {name})


def client_writes(s: State, rules: Rules) -> Steps:
    has_turn = not s.is_through or s.entry is None or "turns" not in rules
    if s.key and has_turn:
        yield write(s, MOVE, s.key._replace(folder="new"))
        if not s.lacks_column or "new column" not in rules:
            for name in (TAKE, ADD):
                yield write(s, name, s.key._replace(stock=s.key.stock | {name}))
    if not s.is_through or s.entry is None:
        yield write(s, DEL, None)
    if DEL in s.past and (not s.is_through or s.entry is None or "lone DEL" not in rules):
        yield write(s, SET, Row(frozenset({SET})))


def outside_events(s: State, rules: Rules) -> Steps:
    if s.row:
        yield "SQL bans", s._replace(row=s.row._replace(banned=True), is_unreported=True)
        yield "SQL deletes", s._replace(row=None, is_unreported=True)
    if s.key and not s.entry:  # a pending write loses a field whose column goes
        yield "SQL renames the stock", s._replace(key=s.key._replace(stock=NONE), lacks_column=True)
    yield "the database switches over", s._replace(deposed=None if "one primary" in rules else s.row)
    if s.batch and s.entry:
        yield "the reply is lost", s._replace(entry=s.entry._replace(in_doubt=True), **NO_BATCH)
    # The successor fences, so the batch has committed by now, or never will.
    yield "restart or failover", s._replace(entry=None if s.is_through else s.entry, **NO_KEY, **NO_BATCH)


def load_steps(s: State, rules: Rules) -> Steps:
    if s.is_unreported:
        yield "report", s._replace(is_unreported=False, **NO_KEY)
    if s.key:
        yield "evict", s._replace(**NO_KEY)
    elif s.entry and "reload" not in rules:
        yield "read from the outbox", s._replace(key=s.entry.row)
    elif s.load is None:
        yield "miss", s._replace(load=Load(s.entry))
    elif not s.load.is_answered:
        yield "SELECT", s._replace(load=s.load._replace(is_answered=True, row=s.deposed or s.row))
    else:
        pending = s.load.pending if "overlay" in rules else s.entry
        yield "keep the row", s._replace(key=laid_over(s.load.row, pending), load=None)


def commit(s: State, batch: Entry, rules: Rules) -> State:
    row = laid_over(s.row or Row(), batch)
    is_patch = row is not None and SET not in batch.writes
    breaks_check = row is not None and sum(AMOUNTS[name] for name in row.stock) < 0
    if breaks_check or (is_patch and not s.row and "no revival" in rules):
        return s._replace(has_passed=False)
    if is_patch and not s.row:
        return s._replace(harm="a deleted row is back")
    if is_patch and s.row and row and not s.row.stock <= row.stock:
        return s._replace(harm="a stock is overwritten")
    shown = row.stock | (batch.writes & {MOVE}) if row else {DEL}
    return s._replace(row=row, stored=s.stored | shown, has_passed=True, is_unreported=True)


def settle(s: State, entry: Entry, sent: Names, rules: Rules) -> State:
    rest = Entry(entry.row, entry.writes - sent) if entry.writes - sent else None
    if s.has_passed:
        return s._replace(entry=rest, acknowledged=s.acknowledged | sent, key=rest and s.key)
    if not s.is_through:
        return s._replace(entry=entry._replace(is_aside=rest is None))
    told = NONE if entry.in_doubt and "doubt" in rules else sent
    return s._replace(entry=rest, refused=s.refused | told, **NO_KEY)


def writer_steps(s: State, rules: Rules) -> Steps:
    if s.entry and not s.batch and not s.entry.is_aside:
        yield "send", s._replace(batch=s.entry)
    elif s.batch and s.has_passed is None:
        yield "commit or refuse", commit(s, s.batch, rules)
    elif s.batch and s.entry:
        yield "settle", settle(s, s.entry, s.batch.writes, rules)._replace(**NO_BATCH)


def steps(s: State, rules: Rules) -> Steps:
    if len(s.past) < EVENTS:
        for name, after in (*client_writes(s, rules), *outside_events(s, rules)):
            if name not in s.past:
                yield name, after._replace(past=s.past | {name})
    yield from load_steps(s, rules)
    yield from writer_steps(s, rules)


def harm_in(s: State) -> str:
    if s.refused & s.stored:
        return "a refused write is stored"
    if s.is_through and s.acknowledged - s.stored:
        return "an acknowledged write-through is not stored"
    if s.key and s.row and s.key.banned != s.row.banned and not s.is_unreported:
        return "a read misses a reported commit"
    return s.harm


def search(rules: Rules) -> tuple[str, int]:
    return shortest_way([State(is_through=False), State(is_through=True)], lambda s: steps(s, rules), harm_in)


@unsanitized  # it starts no server
def test_model(_: object) -> str:
    """with all rules no write does harm, in any order of steps; without any one rule, a write does"""
    way, states = search(RULES.keys())
    assert not way, way
    lines = [f"no harm in {states:,} states"]
    for rule, text in RULES.items():
        way = search(RULES.keys() - {rule})[0]
        assert way, f"nothing breaks without this rule: {text}"
        lines.append(f"  without '{rule}', {way}")
    return "\n".join(lines)
