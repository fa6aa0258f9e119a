"""Clients that only wait, while others work."""
from __future__ import annotations

import contextlib
import random
from collections.abc import Sequence

from tests.harness import Client

CLIENTS = 40
# Each client sends one of these. K stands for a key in use, and Q for a key of its own.
REQUESTS = ["PING", "BRPOPLPUSH Q Q:active 0", "BRPOPLPUSH K Q 0", "BLMOVE K K LEFT LEFT 0", "BLPOP Q K 0", "WATCH K Q",
            "CLIENT TRACKING ON; MGET K K", "CLIENT TRACKING ON BCAST PREFIX Q", "SUBSCRIBE Q"]


class Bystanders:
    """They never read a reply. The oldest leaves when a new one comes, since the operator may have killed it."""

    def __init__(self, port: int, chance: random.Random, keys: Sequence[bytes]) -> None:
        self.port, self.chance, self.keys = port, chance, keys
        self.clients: list[Client] = []

    def __enter__(self) -> Bystanders:
        return self

    def __exit__(self, *_: object) -> None:
        for client in self.clients:
            client.close()

    def add(self) -> None:
        if len(self.clients) == CLIENTS:
            self.clients.pop(0).close()
        own = f"bystander:{self.chance.randrange(1000)}"
        requests = [[self.chance.choice(self.keys) if word == "K" else own + word[1:] if word[0] == "Q" else word
                     for word in line.split()] for line in self.chance.choice(REQUESTS).split(";")]
        self.clients.append(Client(self.port))
        with contextlib.suppress(ConnectionError):
            self.clients[-1].send_requests(requests)
