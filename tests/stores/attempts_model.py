"""The rules by which a batch is stored exactly once, in all orders.

Two acknowledged writes wait in the outbox. A master sends them one by one. A few faults happen, with any number of
other steps between them. The successor has a prefix of its master's records, which is at least what that has waited
for. That stands for a kill, a power cut and an election alike. The model checks the design, and runs none of the
server's code.

A write that is *in doubt* is compared with its row, as in version 0.6.0, which may go wrong. So the model counts it as
harm if a write is stored twice or dropped although it was not in doubt, and if it is in doubt without need.
"""
from __future__ import annotations

from collections.abc import Iterator, Set
from typing import Any, NamedTuple

from tests.harness.exploration import shortest_way
from tests.harness.marks import unsanitized

RULES = {
    "record first": "the backups and the disk have the record of an attempt before its batch is sent",
    "fresh ids": "each attempt has an id of its own",
    "condition": "a batch commits only if its row still has the batch's owner",
    "adoption": "a writer reads the row only after it has made itself the owner",
    "ask the table": "a lost answer is looked up in the table",
    "whose record": "a record counts only if the last master has written it",
    "outcome last": "an attempt ends in the records only after its steps have left them",
    "other id": "a row with an unexpected id makes the inherited writes outdated",
    "lasting doubt": "the record keeps which steps are in doubt",
    "quiet handover": "a handover waits for the outcome of the batch under way",
}
WRITES, FAULTS = (1, 2), 2
Rules = Set[str]
Writes = frozenset[int]
NONE: Writes = frozenset()


class Attempt(NamedTuple):
    id: int
    write: int


class Data(NamedTuple):
    """What a node has after some prefix of the records."""

    outbox: Writes = frozenset(WRITES)
    stored_id: int | None = 0
    open: Attempt | None = None
    doubt: Writes = NONE
    is_of_last_master: bool = True


class Batch(NamedTuple):
    attempt: Attempt
    owner: int  # 0: it marks no row


class State(NamedTuple):
    has_table: bool
    faults: tuple[str, ...] = ()
    harm: str = ""
    # The database.
    stored: Writes = NONE
    row_id: int = 0
    row_owner: int = 0
    late: frozenset[Batch] = frozenset()  # their senders have given them up
    # The master. `log` ends with its present data, and begins with the oldest that a successor may have.
    log: tuple[Data, ...] = (Data(),)
    is_old_version: bool = False
    doubt: Writes = NONE
    owner: int = 0  # 0: it has yet to adopt the row
    batch: Batch | None = None
    is_committed: bool = False
    last_number: int = 0  # of ids and owners


def write(s: State, **changes: Any) -> State:
    return s._replace(log=(*s.log, s.log[-1]._replace(**changes)))


def commit(s: State, batch: Batch, rules: Rules) -> State | None:
    if batch.owner and batch.owner != s.row_owner and "condition" in rules:
        return None
    each = batch.attempt.write
    harm = "a write is stored twice" if each in s.stored and each not in s.doubt else s.harm
    return s._replace(harm=harm, stored=s.stored | {each}, row_id=batch.attempt.id if batch.owner else s.row_id)


def end_attempt(s: State, is_stored: bool, rules: Rules) -> State:
    attempt = s.log[-1].open
    assert attempt
    if not is_stored:
        return write(s, open=None)
    if attempt.write not in s.stored:
        s = s._replace(harm="a write is dropped that is not stored")
    records: list[dict[str, Any]]
    records = [{"outbox": s.log[-1].outbox - {attempt.write}}, {"open": None, "stored_id": attempt.id}]
    for changes in records if "outcome last" in rules else reversed(records):
        s = write(s, **changes)
    return s


def doubt_attempt(s: State, rules: Rules) -> State:
    attempt = s.log[-1].open
    s = s._replace(doubt=s.doubt | {attempt.write}) if attempt else s
    return write(s, open=None, doubt=s.doubt if "lasting doubt" in rules else NONE)


def adopt(s: State, rules: Rules) -> State:
    """Without the table, the fence alone ends the late batches."""
    data, owner = s.log[-1], s.last_number + 1
    s = s._replace(owner=owner, last_number=owner, late=frozenset(each for each in s.late if each.owner))
    if not s.has_table:
        return doubt_attempt(s, rules)
    s = s._replace(row_owner=owner) if "adoption" in rules else s._replace(owner=s.row_owner or owner,
                                                                           row_owner=s.row_owner or owner)
    if data.open and "ask the table" in rules and s.row_id in (data.open.id, data.stored_id):
        return end_attempt(s, s.row_id == data.open.id, rules)
    if data.stored_id not in (None, s.row_id) and "other id" in rules and "ask the table" in rules:
        s = s._replace(doubt=frozenset(WRITES))
    return write(doubt_attempt(s, rules), stored_id=s.row_id)


def send(s: State, rules: Rules) -> State:
    each = min(s.log[-1].outbox)
    if s.is_old_version:
        return s._replace(batch=Batch(Attempt(0, each), 0), late=frozenset())
    attempt = Attempt(s.last_number + 1 if "fresh ids" in rules else 1, each)
    s = write(s._replace(batch=Batch(attempt, s.owner * s.has_table), last_number=s.last_number + 1), open=attempt)
    return s._replace(log=s.log[-1:]) if "record first" in rules else s


def give_up_batch(s: State) -> State:
    late = s.late | {s.batch} if s.batch and not s.is_committed else s.late
    return s._replace(late=late, batch=None, is_committed=False, owner=0)


def succeed(s: State, data: Data, rules: Rules, is_old_version: bool = False) -> State:
    s = give_up_batch(s)._replace(log=(data,), is_old_version=is_old_version, doubt=data.doubt)
    if is_old_version:  # It fences, and keeps the record as it is.
        return s._replace(log=(data._replace(is_of_last_master=False),), doubt=frozenset(WRITES), late=frozenset())
    if not data.is_of_last_master and "whose record" in rules:
        s = write(s._replace(doubt=frozenset(WRITES)), open=None, stored_id=None, doubt=frozenset(WRITES))
    return write(s, is_of_last_master=True)


def faults(s: State, rules: Rules) -> Iterator[tuple[str, State]]:
    if s.batch and not s.is_old_version:
        yield "the connection breaks", give_up_batch(s)
    for data in s.log:
        yield "the master dies", succeed(s, data, rules)
    yield "version 0.6.0 takes over", succeed(s, s.log[-1], rules, is_old_version=True)
    if not s.batch or "quiet handover" not in rules:
        yield "the master hands over", succeed(s, s.log[-1], rules)
    if s.has_table and not s.is_old_version and not s.faults:
        yield "an old copy is started", succeed(s, Data(), rules)


def steps(s: State, rules: Rules) -> Iterator[tuple[str, State]]:
    if not s.owner and not s.is_old_version:
        yield "adopt", adopt(s, rules)
    elif not s.batch and s.log[-1].outbox:
        yield "send", send(s, rules)
    if s.batch and not s.is_committed and (after := commit(s, s.batch, rules)):
        yield "commit", after._replace(is_committed=True)
    if s.batch and s.is_committed:
        done = s._replace(batch=None, is_committed=False)
        yield "answer", (write(done, outbox=s.log[-1].outbox - {s.batch.attempt.write}) if s.is_old_version else
                         end_attempt(done, True, rules))
    for batch in s.late:
        if after := commit(s, batch, rules):
            yield "a late batch commits", after._replace(late=s.late - {batch})
    for name, after in faults(s, rules) if len(s.faults) < FAULTS else ():
        yield name, after._replace(faults=(*s.faults, name))


def harm_in(s: State) -> str:
    """With the table, only an old version or an old copy may leave doubt. Without it, a handover leaves none."""
    excuses = {"version 0.6.0 takes over", "an old copy is started"}
    if not s.has_table:
        excuses |= {"the master dies", "the connection breaks"}
    return s.harm or ("a write is in doubt without need" if s.doubt and excuses.isdisjoint(s.faults) else "")


def search(rules: Rules) -> tuple[str, int]:
    return shortest_way([State(has_table=True), State(has_table=False)], lambda s: steps(s, rules), harm_in)


@unsanitized  # it starts no server
def test_attempts_model(_: object) -> str:
    """with all rules each write is stored once, in any order of steps and faults; without any one rule, one is not"""
    way, states = search(RULES.keys())
    assert not way, way
    lines = [f"no harm in {states:,} states"]
    for rule, text in RULES.items():
        way = search(RULES.keys() - {rule})[0]
        assert way, f"nothing breaks without this rule: {text}"
        lines.append(f"  without '{rule}', {way}")
    return "\n".join(lines)
