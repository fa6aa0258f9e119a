"""Slots that are closed while two masters have keys of them."""
import concurrent.futures

from tests.harness import HOST, resp, until
from tests.harness.cluster import Cluster, Node
from tests.harness.migrations.gate import Gate
from tests.harness.slots import tag_of


def migrate_some(source: Node, target: Node, slot: int, count: int) -> list[str]:
    """Makes four counters at 10, opens their slot, and moves the first `count` of them."""
    keys = [f"{tag_of(slot)}{number}" for number in range(4)]
    for key in keys:
        source.order("SET", key, 10)
    target.order("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
    source.order("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
    source.order("MIGRATE", HOST, target.port, "", 0, 60_000, "KEYS", *keys[:count])
    return keys


def fix_beside_writes(cluster: Cluster) -> None:
    """`fix` gives a half-migrated slot to its source or to its target, and loses no write that comes meanwhile"""
    cluster.flags += ["--cluster-node-timeout", "60000"]
    source, target, _ = cluster.form()
    gates = {node: Gate(cluster, node) for node in (source, target)}
    for slot, (owner, other, count) in enumerate([(source, target, 1), (target, source, 3)]):
        keys = migrate_some(source, target, slot, count)
        key = keys[0] if other is target else keys[-1]
        gates[other].close_before(b"$9\r\nimporting")  # `fix` has closed the slot by then, and has moved no key
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            fixing = pool.submit(cluster.cli, "fix", owner.address)
            gates[other].wait()
            reply = owner.ask("INCR", key)
            gates[other].open()
            assert reply == 11 or resp.is_error(reply, "TRYAGAIN"), reply
            fixing.result()
        cluster.settle()
        assert owner.ask("INCR", key) == (12 if reply == 11 else 11)
        until("the slot takes new keys", lambda: owner.ask("SET", f"{key}new", 1) == b"OK")
        assert owner.ask("EXISTS", *keys) == len(keys)


def cancel_half_migration(cluster: Cluster) -> None:
    """after STABLE the source creates no key, until the target has none or the operator gives those up"""
    cluster.flags += ["--cluster-node-timeout", "60000"]
    source, target, _ = cluster.form()
    for slot in range(2):
        moved, *_, stayed = migrate_some(source, target, slot, 1)
        source.order("CLUSTER", "SETSLOT", slot, "STABLE")
        assert source.ask("INCR", stayed) == 11
        assert resp.is_error(reply := source.ask("INCR", moved), "TRYAGAIN Another node still has keys"), reply
        assert resp.is_error(source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id))
        if slot == 0:
            target.order("MIGRATE", HOST, source.port, moved, 0, 60_000)
            assert source.ask("INCR", moved) == 11
            until("the slot takes new keys", lambda: source.ask("SET", f"{moved}new", 1) == b"OK")
        else:
            source.order("CLUSTER", "SETSLOT", slot, "NODE", source.id)
            assert source.ask("INCR", moved) == 1
