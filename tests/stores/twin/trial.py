"""What write-through and write-behind share: the server, and the events that meet its writes."""
from __future__ import annotations

import collections
import functools
import random
from collections.abc import Callable

from tests.harness import WAIT_SECONDS, Client, Server, until
from tests.harness.failover_group import PATIENT_MS, Group
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import StoreFixture
from tests.harness.relay import Link, Pipe
from tests.harness.requests import fields_of
from tests.harness.resp import as_text, is_error
from tests.harness.runner import Counts

from .databases import CHAIN, IDS, MAPS, Databases, rows_of
from .ledger import LEDGERS, Ledger
from .orders import IN_DOUBT, NOT_RUN, STORED
from .writes import (LONG_NUMBERS, Row, Write, Writes, add_to_field, add_to_string, delete, set_all_fields, set_fields,
                     set_string)

Action = Callable[[], None]
LONG_TIMEOUT = "60s"
LAPS = 2  # how often a long trial has each event
CLIENTS = 8
WRITES_PER_SUBJECT = 6  # the search for their order grows exponentially with this
SUBJECTS = ["stock", "hits", "accounts", "profiles", "notes"]
LOST_COMMITS_MAX = 3  # in one round


def nothing() -> None:
    pass


class Trial:
    mode: str
    node: Server  # the master
    group: Group | None = None

    def __init__(self, fixture: StoreFixture, databases: Databases, seed: int, is_long: bool) -> None:
        self.databases, self.seed, self.is_long, self.dice = databases, seed, is_long, random.Random(seed)
        self.writes = Writes(databases, self.dice)
        self.counts, self.calm_counts = Counts(), Counts()
        self.history: collections.deque[str] = collections.deque(maxlen=60)
        self.follows = databases.can_follow and seed % 3 == 0
        databases.create_tables()
        fields = f"write {self.mode} store-timeout {LONG_TIMEOUT}" + " follow yes" * self.follows
        maps = {f"{table}:*": f"{databases.fields(table)} {fields}" for table in MAPS}
        self.ledger = Ledger(databases, self.dice, self.history, self.counts)
        if is_long and seed % 2 == 0:
            self.group = Group(fixture.binary, fixture.folder)
            self.group.servers, self.group.endings = fixture.servers, fixture.endings
            flags = [word for name, fields in maps.items() for word in ("--map", f"{name} {fields}")]
            self.group.share_no_settings()
            self.group.form(3, [*DURABLE, *flags], timeout_ms=PATIENT_MS)
        else:
            self.node, _ = fixture.serve_maps(maps, *DURABLE * is_long)
        self.connect()

    def play(self, writes: list[Write], meanwhile: Action = nothing, *, in_order: bool = False) -> Counts:
        """Gives the writes to Cobnut and to the twin, and counts their outcomes. The outboxes are empty afterwards."""
        raise NotImplementedError

    def events(self) -> list[Action]:
        return [self.other_writer, self.long_numbers, self.dependent_rows, self.add_column, self.rename_column,
                self.switchover, self.lost_commits]

    def steps(self) -> list[Action]:
        if self.is_long:
            steps = LAPS * [*self.events(), self.migrate_under_load, self.crash, *[self.plain_round] * 10,
                            *[self.failover] * bool(self.group)]
        else:
            steps = [*self.events(), self.plain_round]
        return [self.plain_round, *self.dice.sample(steps, len(steps))]

    def run(self) -> Counts:
        try:
            self.await_health()
            for step in self.steps():
                self.history.append(f"-- {step.__name__}")
                step()
                self.compare()
        except AssertionError as error:
            title = f"write-{self.mode} with --seed {self.seed}: {error}"
            raise AssertionError("\n".join([title, "The last steps:", *self.history])) from error
        # The twin has agreed to each refusal. Other errors may linger after a fault, but must be rare.
        calm = self.calm_counts
        assert calm[STORED] > 10 * (calm[NOT_RUN] + calm[IN_DOUBT]), f"the rounds without a fault had {calm}"
        self.kill(self.node, *(each for each in (self.group.members if self.group else ()) if each is not self.node))
        self.counts.update(calm)
        return self.counts

    # ---- the server

    def connect(self) -> None:
        self.node = self.group.await_whole() if self.group else self.node
        self.ledger.port = self.node.port
        self.admin = self.node.connect(WAIT_SECONDS)
        self.clients = [Client(self.node.port, timeout=WAIT_SECONDS) for _ in range(CLIENTS)]

    def kill(self, *nodes: Server) -> None:
        for node in nodes:
            node.check_running()
            node.kill()
        if not (self.group and self.group.present()):  # a former master keeps idle sessions, and a successor fences
            self.databases.await_no_sessions()

    def tune(self, field: str, value: str) -> None:
        self.admin.ok(*(f"MAP.SET {table}:* {field} {value}" for table in MAPS))

    def evict(self, row: Row) -> None:
        self.history.append(f"MAP.EVICT {row.key}")
        assert self.admin.call("MAP.EVICT", row.key) in (0, 1)

    def await_sent(self) -> None:
        def is_sent() -> bool:
            states = list(map(fields_of, self.admin.call_all([("MAP.STORE", f"{table}:*") for table in MAPS])))
            aside = [state["set-aside-keys"] for table, state in zip(MAPS, states) if table != LEDGERS]
            assert not any(aside), aside
            return all(state["outbox-keys"] == state["set-aside"] for state in states)

        until("all outboxes are empty", is_sent)

    def await_health(self) -> None:
        """Each map loads and writes. No table has a row 0."""
        probes = [(command, f"{table}:0") for command in ("MAP.EVICT", "EXISTS", "DEL") for table in MAPS]
        until("all maps work", lambda: not any(map(is_error, self.admin.call_all(probes))))
        self.await_sent()

    def compare(self) -> None:
        for table in MAPS:
            ours, twins = rows_of(self.databases.primary, table), rows_of(self.databases.twin, table)
            assert ours == twins, f"the tables `{table}` differ:\nCobnut's:   {ours}\nthe twin's: {twins}"
        stock, account = self.writes.any_row("stock"), self.writes.any_row("accounts")
        for request, cell in ((f"GET {stock.key}", stock.get("amount")),
                              (f"HGET {account.key} balance", account.get("balance"))):
            reply = self.admin.call(*request.split())
            assert is_error(reply, "STORE") or as_text(reply) == str(cell), f"{request} is {reply!r}, and not {cell}"

    # ---- rounds

    def random_writes(self) -> list[Write]:
        """Many writes of few keys, some of which are not in memory."""
        rows: list[Row] = []
        for table in self.dice.sample(SUBJECTS, 3):
            if table == "notes":
                rows += map(self.writes.any_row, self.dice.choices(CHAIN, k=WRITES_PER_SUBJECT))
            elif table == "hits":
                row = self.writes.any_row(table)
                rows += self.dice.choices([row, row._replace(table="receipts")], [2, 1], k=WRITES_PER_SUBJECT)
            else:
                rows += [self.writes.any_row(table)] * WRITES_PER_SUBJECT
        self.dice.shuffle(rows)
        self.evict(rows[0])
        return list(map(self.writes.any_write, rows))

    def play_calmly(self, *writes: Write) -> None:
        self.calm_counts.update(self.play(list(writes), in_order=True))

    def plain_round(self) -> None:
        self.ledger.open(has_fault=False)
        self.calm_counts.update(self.play(self.random_writes()))

    def faulty_round(self, meanwhile: Action = nothing) -> None:
        self.ledger.open(has_fault=True)
        self.counts.update(self.play(self.random_writes(), meanwhile))
        self.await_health()

    def cached_account(self) -> Row:
        row = self.writes.any_row("accounts")
        self.play_calmly(set_fields(row, balance=50))
        self.admin.call("EXISTS", row.key)
        return row

    # ---- events

    def other_writer(self) -> None:
        for table in ("stock", "hits", "accounts", "profiles", "folders", "receipts"):
            self.databases.run_on_both(f"UPDATE {table} SET memo = '{self.writes.new_text()}'")
        row = self.writes.any_row("hits")
        self.play_calmly(add_to_string(row, 1), delete(row), set_string(row, "amount", 7))

    def long_numbers(self) -> None:
        row = self.writes.any_row("profiles")
        self.databases.run_on_both(f"DELETE FROM profiles WHERE id = {row.id}")
        self.databases.run_on_both(f"INSERT INTO profiles (id, body) VALUES ({row.id}, '{LONG_NUMBERS}')")
        self.evict(row)
        self.play_calmly(*list(self.writes.of_profile(row))[1:])

    def dependent_rows(self) -> None:
        """Each of these writes needs those before it."""
        order = self.dice.sample(IDS, len(IDS))
        (old, new, _), notes, pins, (hit, *_), (receipt, *_) = (
            [Row(self.databases.twin, table, number) for number in order] for table in (*CHAIN, "hits", "receipts"))
        self.play_calmly(*map(delete, (*pins, receipt)))
        self.play_calmly(
            set_string(old, "name", "old"), *(set_all_fields(note, folder=old.id, body="first") for note in notes),
            *(set_all_fields(pin, note=pin.id, pos=pos) for pos, pin in enumerate(pins, 1)),
            *(set_fields(pins[pos - 1], pos=pos + 1) for pos in reversed(IDS)),
            set_string(hit, "amount", 1), set_string(receipt, "name", "first"), add_to_string(hit, 1),
            # All notes but one leave the folder. That one comes back after the cascade, and gets another pin.
            set_string(new, "name", "new"), *(set_fields(note, folder=new.id) for note in notes[1:]), delete(old),
            set_all_fields(notes[0], folder=new.id, body="second"), set_fields(pins[1], note=notes[0].id, pos=2))
        self.evict(pins[0])

    def migrate(self, change: str) -> None:
        self.history.append(change)
        self.databases.run_everywhere(f"ALTER TABLE accounts {change}")

    def write_new_column(self, change: str) -> None:
        """The key is in memory since before the migration."""
        row, column = self.cached_account(), f"quota{next(self.writes.numbers)}"
        self.migrate(change.format(column))
        self.writes.quotas.append(column)
        self.play_calmly(add_to_field(row, column, -1))

    def add_column(self) -> None:
        if len(self.writes.quotas) > 1:
            self.migrate(f"DROP COLUMN {self.writes.quotas.pop(0)}")
        self.write_new_column("ADD COLUMN {} int DEFAULT 100")

    def rename_column(self) -> None:
        self.write_new_column(f"RENAME COLUMN {self.writes.quotas.pop()} TO {{}}")

    def migrate_under_load(self) -> None:
        widen = self.databases.dialect["widen"].format(self.writes.quotas[-1])
        for change in (f"ADD COLUMN unused int DEFAULT 5, {widen}", "DROP COLUMN unused"):
            self.faulty_round(functools.partial(self.migrate, change))

    def switchover(self) -> None:
        self.databases.switch_over()
        self.faulty_round()
        row = self.writes.any_row("hits")
        for _ in range(3):
            self.play_calmly(add_to_string(row, 1))
            self.evict(row)

    def lost_commits(self) -> None:
        """The connection breaks in place of the answer to a COMMIT."""
        def watch(pipe: Pipe, data: bytes) -> None:
            if pipe.is_from_caller and b"COMMIT" in data.replace(b"COMMITTED", b"") and len(doomed) < LOST_COMMITS_MAX:
                doomed.add(pipe.link)
            elif not pipe.is_from_caller and pipe.link in doomed:
                self.databases.relay.cut(lambda each: each is pipe)

        doomed: set[Link] = set()
        with self.databases.relay.watching(watch):
            self.faulty_round()
        self.counts["lost commits"] += len(doomed)

    def crash(self) -> None:
        def restart() -> None:
            self.kill(self.node)
            self.node.start()
            self.connect()

        if self.group:
            until("the group can lose its master", lambda: self.node.info("failover")["failover_can_lose_one"] == "1")
        self.faulty_round(restart)

    def failover(self) -> None:
        def hand_over() -> None:
            assert self.group
            old = self.group.master()
            self.group.order_failover(old)
            until("another member leads", lambda: self.group and self.group.agreed_master() not in (None, old))
            self.connect()

        self.faulty_round(hand_over)
        self.counts["failovers"] += 1
