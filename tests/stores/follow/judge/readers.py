"""The clients whose reads are judged. Each stays with one node, whatever becomes of that node's role and slots."""
from __future__ import annotations

import random
import select
from collections.abc import Sequence
from typing import Any

from tests.harness import WAIT_SECONDS, Client
from tests.harness.backups.history import now
from tests.harness.cluster import Node
from tests.harness.fixtures.follow import NearCache
from tests.harness.resp import is_error
from tests.harness.slots import slot_of

from .ledger import BUSY, NEVER, TABLES, USED_SLOTS, Ledger, keys_in, keys_of, read_of, table_of

READS, NEAR_READS, SYNCS = "reads", "reads of near caches", "MAP.SYNCs"
BUSY_READS = "reads of busy keys"
ERRORS = ("STORE", "MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "INDETERMINATE")
SYNC_SHARE = 0.06  # of the reads
RACE_SHARE = 0.35  # of the reads. They ask for the row that is being written
NEAR_READ_SHARE = 0.4  # of the steps. A PING behind a read would wait for the gate too, and test less
MOVED_SECONDS = 0.5  # for which a reader leaves a slot of another node alone
# After so long without a reply a reader asks again, so that a paused node wakes up to a young request.
READ_AGAIN_SECONDS, PING_AGAIN_SECONDS = 0.5, 0.1


class Reader:
    def __init__(self, ledger: Ledger, node: Node, seed: float) -> None:
        self.ledger, self.node, self.chance = ledger, node, random.Random(seed)
        self.client: Client | None = None
        self.moved = dict.fromkeys(USED_SLOTS, NEVER)
        self.synced = dict.fromkeys(TABLES, NEVER)

    def step(self) -> None:
        self.client = self.client or self.connect()
        try:
            self.use(self.client)
        except OSError:
            self.client.close()
            self.client = None

    def connect(self) -> Client:
        return Client(self.node.port, timeout=READ_AGAIN_SECONDS)

    def use(self, client: Client) -> None:
        self.read(client)

    def exchange(self, client: Client, requests: Sequence[Sequence[object]]) -> Any:
        return client.call_all(requests)[-1]

    def read(self, client: Client) -> None:
        table = self.chance.choice(list(TABLES))
        key = self.ledger.changing[table] if self.chance.random() < RACE_SHARE else self.chance.choice(keys_of(table))
        slot = slot_of(key)
        if now() < self.moved[slot] + MOVED_SECONDS:
            return
        sent = now()
        if self.chance.random() < SYNC_SHARE and self.exchange(client, [("MAP.SYNC", f"{table}:*")]) == b"OK":
            self.synced[table] = sent
            self.ledger.count(SYNCS)
        keys = self.chance.choice([keys_in(table, slot), [key]])
        words = ["GET", key] if keys == [key] and table != BUSY else read_of(keys)
        sent = now()
        reply = self.exchange(client, [("READONLY",), ("ASKING",), words])
        if is_error(reply, "MOVED"):
            self.moved[slot] = now()
        elif is_error(reply):
            assert is_error(reply, *ERRORS), f"{words} at {self.node.name}: {reply}"
            self.ledger.count("refused reads")
        else:
            self.take(dict(zip(keys, [reply] if words[0] == "GET" else reply, strict=True)), sent)

    def take(self, values: dict[str, Any], sent: float) -> None:
        self.judge(BUSY_READS if BUSY in map(table_of, values) else READS, values, sent)

    def judge(self, kind: str, values: dict[str, Any], sent: float) -> None:
        for key, value in values.items():
            self.ledger.judge(kind, self.node.name, key, value, sent=sent, synced=self.synced[table_of(key)])


class NearReader(Reader):
    """All that its near cache holds at a PONG counts as read when the PING was sent."""

    near: NearCache

    def connect(self) -> Client:
        self.near = NearCache(Client(self.node.port, timeout=WAIT_SECONDS))
        return self.near.client

    def use(self, client: Client) -> None:
        if not self.near.values or self.chance.random() < NEAR_READ_SHARE:
            self.read(client)
        if self.near.values:
            self.ping(client)

    def exchange(self, client: Client, requests: Sequence[Sequence[object]]) -> Any:
        client.send_requests(requests)
        return [self.near.reply() for _ in requests][-1]

    def take(self, values: dict[str, Any], sent: float) -> None:
        super().take(values, sent)
        self.near.values.update(values)

    def ping(self, client: Client) -> None:
        pings: list[float] = []
        while not pings or not select.select([client.socket], [], [], PING_AGAIN_SECONDS)[0]:
            pings.append(now())
            client.send_requests([("PING",)])
        for sent in pings:
            if self.near.reply() == b"PONG":
                self.judge(NEAR_READS, self.near.values, sent)
