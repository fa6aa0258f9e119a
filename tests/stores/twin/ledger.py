"""Cobnut's clients and the application add to the same rows. No increment may be lost, or booked twice.

The amounts of a round are distinct powers of four. So each digit of a row's gain says how often one was booked.
"""
from __future__ import annotations

import collections
import contextlib
import random
from typing import Any

from tests.harness import WAIT_SECONDS, Client
from tests.harness.requests import fields_of
from tests.harness.resp import Error, as_text
from tests.harness.runner import Counts

from .databases import Databases
from .orders import IN_DOUBT, NOT_RUN, REFUSED, STORED, outcome_of

LEDGERS = "ledgers"
ROWS = (1, 2)
BOOKINGS = 6  # in one round
TIMES_BOOKED = {STORED: (1,), IN_DOUBT: (0, 1), NOT_RUN: (0,), REFUSED: ()}


class Ledger:
    port: int  # of the master

    def __init__(self, databases: Databases, dice: random.Random, history: collections.deque[str],
                 counts: Counts) -> None:
        self.databases, self.dice, self.history, self.counts = databases, dice, history, counts
        self.is_open = self.has_fault = False
        self.bookings: list[tuple[int, Client | None]] = []  # the row of each digit, and its client; None is SQL
        self.outcomes: list[str] = []
        databases.run_on_both(f"INSERT INTO {LEDGERS} (id, amount) VALUES {', '.join(f'({row}, 0)' for row in ROWS)}")

    def open(self, has_fault: bool) -> None:
        """The next round has bookings."""
        self.is_open, self.has_fault = True, has_fault

    def book_some(self) -> None:
        """It waits for none of Cobnut's replies."""
        for digit in range(BOOKINGS * self.is_open):
            row = self.dice.choice(ROWS)
            client = Client(self.port, timeout=WAIT_SECONDS) if self.dice.random() < 0.6 else None
            if client:
                client.send_requests([("INCRBY", f"{LEDGERS}:{row}", 4 ** digit)])
            else:
                self.databases.primary.run(f"UPDATE {LEDGERS} SET amount = amount + {4 ** digit} WHERE id = {row}")
            self.bookings.append((row, client))
        self.is_open = False

    def read_replies(self) -> None:
        for digit, (row, client) in enumerate(self.bookings):
            reply: Any = Error("INDETERMINATE the server has ended") if client else "by SQL"
            if client:
                with client, contextlib.suppress(ConnectionError):
                    reply = client.read()
            self.history.append(f"INCRBY {LEDGERS}:{row} {4 ** digit} -> {as_text(reply)}")
            self.outcomes.append(outcome_of(reply))

    def judge(self, admin: Client) -> None:
        """The outboxes are sent. It drops the dead letters, and gives the twin the sums that it has checked."""
        for row in ROWS if self.bookings else ():
            key, query = f"{LEDGERS}:{row}", f"SELECT amount FROM {LEDGERS} WHERE id = {row}"
            is_aside = key in fields_of(fields_of(admin.call("MAP.STORE", f"{LEDGERS}:*"))["set-aside-keys"])
            ours, before = (int(str(session.run(query)[0][0]))
                            for session in (self.databases.primary, self.databases.twin))
            gain = ours - before
            assert 0 <= gain < 4 ** BOOKINGS, f"{key} has gone from {before} to {ours}"
            for digit, ((its_row, client), outcome) in enumerate(zip(self.bookings, self.outcomes)):
                times = gain // 4 ** digit % 4
                allowed = (0,) if its_row != row else (0, 1) if client and is_aside else TIMES_BOOKED[outcome]
                assert times in allowed, f"{key} has gained {gain}, which has {4 ** digit} {times} times ({outcome})"
            if is_aside:
                assert self.has_fault and any(its_row == row and not client for its_row, client in self.bookings), \
                    f"{key} is set aside, although no commit in doubt has met a write of the application"
                admin.call("MAP.STORE", f"{LEDGERS}:*", "DROP", key)
                self.counts["increments set aside in doubt"] += 1
            admin.call_all([("MAP.EVICT", key), ("EXISTS", key)])  # or the next round could meet these amounts again
            self.databases.twin.run(f"UPDATE {LEDGERS} SET amount = {ours} WHERE id = {row}")
        self.bookings, self.outcomes = [], []
