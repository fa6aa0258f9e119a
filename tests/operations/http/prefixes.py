"""The memory of each prefix, as the console's scan finds it."""
from __future__ import annotations

import itertools
import random
import string
import uuid
from typing import Any

from tests.harness.fixtures.http import HttpFixture, biggest_keys


def heaviest_path(prefix: Any) -> tuple[str, int]:
    """Follows the first child as long as it has all keys. Returns the whole name, and the number of keys."""
    name = prefix["name"]
    while prefix["children"] and prefix["children"][0]["keys"] == prefix["keys"]:
        prefix = prefix["children"][0]
        name += prefix["name"]
    return name, prefix["keys"]


def heaviest_prefixes(fixture: HttpFixture) -> None:
    """a few large keys show among thousands of prefixes, and so do the keys of Celery and Django"""
    server = fixture.server("--shards", "4")
    choose = random.Random(1)
    with server.connect() as client:
        names = map("".join, itertools.product("ghijklmnopqrs", repeat=3))
        client.call_all([("SET", f"{name}:1", "x") for name in names])
        client.call_all([("SET", f"export:{number}", "x" * 500_000) for number in range(3)])
        for _ in range(50):
            session = "".join(choose.choices(string.ascii_lowercase + string.digits, k=32))
            client.call("MSET", f"celery-task-meta-{uuid.UUID(int=choose.getrandbits(128))}", "x" * 10_000,
                        f":1:django.contrib.sessions.cache{session}", "x" * 5000,
                        f"thumb_cache/{choose.randrange(10 ** 6)}", "x" * 2000)
    found = [heaviest_path(prefix) for prefix in biggest_keys(server.http_port)["all"]["children"][:4]]
    assert found == [("export:", 3), ("celery-task-meta-", 50), (":*:django.contrib.sessions.", 50),
                     ("thumb_cache/", 50)], found
