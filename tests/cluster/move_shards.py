"""A slot migration over many shards, of which each slice holds only some."""
from tests.harness import until
from tests.harness.cluster import Cluster
from tests.harness.migrations.moves import await_end
from tests.harness.requests import run

from .moves import Counter

MOVED = [range(0, 5001), range(9003, 12002)]  # they end inside shards, and skip others


def move_shards(cluster: Cluster) -> None:
    """half of all slots move between nodes with 512 shards, beside writes"""
    cluster.flags = [*cluster.flags, "--shards", "512"]
    source, target = cluster.form_groups([range(16000), range(16000, 16384)], [])
    with source.connect() as client:
        keys = [f"key:{n}" for n in range(2000)]
        slots = dict(zip(keys, run(client, [("CLUSTER", "KEYSLOT", key) for key in keys])))
        own = [key for key in keys if slots[key] < 16000]
        run(client, [("SET", key, key) for key in own])
    moved = [key for key in own if any(slots[key] in part for part in MOVED)]
    counter = Counter(cluster)
    ends = [end for part in MOVED for end in (part[0], part[-1])]
    source.order("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", *ends, "NODE", target.id)
    await_end(cluster, source, b"success")
    counter.check()
    with target.connect() as client:
        assert run(client, [("GET", key) for key in moved]) == [key.encode() for key in moved]
    until("the source has the others", lambda: len(source.ask("KEYS", "key:*")) == len(own) - len(moved))
