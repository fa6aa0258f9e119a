"""The same rounds with maps before PostgreSQL, a search index and the tier. PostgreSQL and cobnut-store fail too."""
from __future__ import annotations

import collections
import contextlib
from collections.abc import Sequence

from tests.harness import WAIT_SECONDS, needs, resp, stores, until
from tests.harness.backups.history import Loss
from tests.harness.backups.transactions import Step
from tests.harness.failover_group import Member
from tests.harness.namespaces import HUB_ADDRESS

from .clients import LEDGERS, MASTER_PORT, SENTINEL, Caller
from .hosts import Hosts
from .rounds import Plan, Rounds

INDEX, PREFIX, PARCEL = "documents", "document:", "parcel:"
DOCUMENT_LEDGER = LEDGERS[0]
SHELVES = 40  # Each document replaces the one on its shelf, so the index also has to forget.
PARCEL_BYTES = 8000  # With these the tier's write buffer spills, so that most reads go to the disk.
# Each command demotes its strings.
TIER = ["--tier-debug", "always", "--tier-dir", ".", "--tier-size", "32mb", "--tier-segment-size", "256kb"]


def body_of(number: int) -> bytes:
    return b"word%d " % number * 40


def parcel_of(number: int) -> bytes:
    return body_of(number).ljust(PARCEL_BYTES, b".")


class StoreRounds(Rounds):
    def __init__(self, group: Hosts, plan: Plan) -> None:
        needs.DIRECT_IO.require()
        self.database = stores.Database(group, HUB_ADDRESS)
        super().__init__(group, plan)
        self.load = stores.Load(self.database, self.connect, pause=0.08)
        group.endings.callback(self.load.stopped.set)
        reply = group.ask("FT.CREATE", INDEX, "PREFIX", 1, PREFIX, "SCHEMA", "number", "NUMERIC", "body", "TEXT")
        assert reply == b"OK" or "already exists" in reply, reply
        self.documents: set[int] = set()  # the numbers of the transactions that write one
        caller = Caller(group, MASTER_PORT, 1.0)
        self.clients.keep_calling(caller, lambda: self.clients.request(
            caller, lambda number: [Step("RPUSH", DOCUMENT_LEDGER, number)], self.write_document))

    def holder_flags(self) -> list[str]:
        return [*self.database.flags(stores.TTLS[self.plan.seed % len(stores.TTLS)]), *TIER]

    def connect(self, patience: float) -> Caller:
        """The judge needs the writes to a key in order. A dead forwarder's last write could overtake the next one."""
        return Caller(self.group, MASTER_PORT if patience == stores.READ_SECONDS else SENTINEL, patience)

    def write_document(self, number: int) -> Sequence[tuple[int, Sequence[object]]]:
        """A shelf has a hash for the index, and a string for the tier."""
        self.documents.add(number)
        return [(0, ["HSET", f"{PREFIX}{number % SHELVES}", "number", number, "body", body_of(number)]),
                (0, ["SET", f"{PARCEL}{number % SHELVES}", parcel_of(number)])]

    def play(self) -> collections.Counter[str]:
        return super().play() + self.load.counts

    def victims(self, master: Member, most: int) -> list[Member]:
        """Only the master talks to the store, so it is hit in every round."""
        victims = super().victims(master, most)
        return victims if master in victims else [master, *victims[1:]]

    def disturb(self, master: Member) -> None:
        self.load.start()
        self.load.await_writes()
        with contextlib.ExitStack() as fault:
            if self.chance.random() < 0.5:
                kind = fault.enter_context(self.database.disturbed(self.holders, self.chance))
                self.group.note(f"one of the {kind} follows")
                self.count(kind)
            super().disturb(master)
        if self.chance.random() < 0.5:  # no later write hides a loss then
            self.load.stop()

    def check(self) -> None:
        super().check()
        if not self.load.stopped.is_set():
            self.load.await_writes()
        self.load.check(self.holders)
        with contextlib.closing(Caller(self.group, SENTINEL, WAIT_SECONDS)) as caller:
            until("the shelves can be read", lambda: self.were_shelves_checked(caller))
        self.counts["checks with reads from the tier's disk"] += self.group.master().info("tier")["tier_reads"] != "0"

    def were_shelves_checked(self, caller: Caller) -> bool:
        """The ledger tells which document each shelf has. A shelf that changes meanwhile is left out."""
        ledger = ("LRANGE", DOCUMENT_LEDGER.split("/")[1], 0, -1)
        replies = [caller.send([words]) for words in (
            ledger, ("FT.SEARCH", INDEX, "@number:[0 +inf]", "LIMIT", 0, 2 * SHELVES),
            ("MGET", *(f"{PARCEL}{shelf}" for shelf in range(SHELVES))), ledger)]
        if error := next(filter(resp.is_error, replies), None):
            self.group.note(f"the shelves cannot be read: {error}")
            return False
        before, after = ({number % SHELVES: number for number in map(int, items) if number in self.documents}
                         for items in (replies[0], replies[-1]))
        found = {key: dict(zip(fields[::2], fields[1::2])) for key, fields in zip(replies[1][1::2], replies[1][2::2])}
        for shelf, parcel in enumerate(replies[2]):
            number, document = before.get(shelf), found.get(f"{PREFIX}{shelf}".encode())
            wanted = ({b"number": b"%d" % number, b"body": body_of(number)}, parcel_of(number)) if number else None
            if number == after.get(shelf) and (document, parcel) != (wanted or (None, None)):
                raise Loss(f"shelf {shelf} should have the document {number}, but has {document} and {parcel!r:.40}")
        self.counts["documents found by the index"] += len(found)
        return True
