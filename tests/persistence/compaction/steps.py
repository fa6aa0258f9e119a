"""The steps in which a compaction goes on a disk without room for all changed values. DEBUG LOG-STEP forces them."""
import random
from typing import cast

from tests.harness import until
from tests.harness.fixtures.log import FILE_BYTES, LOGGED, LogFixture, LogNode, files_in
from tests.harness.marks import needs, sanitized
from tests.harness.migrations.one_slot import SLOT, STAYING_TAG, TAG, finish_atomic, hold_atomic
from tests.harness.needs import DIRECT_IO
from tests.harness.requests import Request
from tests.harness.slots import SLOTS, tag_of
from tests.harness.twins import Twins, ripe_twins, start_from
from tests.harness.values import digest, send

from . import pieces

ROUNDS_MAX = 200


def step(node: LogNode, size: int) -> bool:
    """False: no step of this size gets any further."""
    node.await_compacted()
    ended = node.figure("aof_rewrites")
    node.order("DEBUG", "LOG-STEP", size)
    node.await_compacted()
    return node.figure("aof_rewrites") > ended


def first_replayed(node: LogNode) -> str:
    return node.generations().stream[0].name


def check_both_kinds_of_steps(twins: Twins, times: int) -> None:
    node, dice = twins.node, twins.load.dice
    seen = {"stays": 0, "moves": 0}
    for _ in range(ROUNDS_MAX):
        twins.write(dice.randrange(30))
        if dice.random() < 0.2:
            twins.send([twins.load.swap()])
        before = node.generations().stream
        if not step(node, int(2 ** dice.uniform(11, 18))):
            continue
        if (first := first_replayed(node)) in [path.name for path in before]:
            seen["stays" if first == before[0].name else "moves"] += 1
        node.verify()
        if dice.random() < 0.5:
            twins.restart(node.kill)
        if min(seen.values()) >= times:
            break
        if dice.random() < 0.2:
            twins.ripen()
    assert min(seen.values()) >= times, seen


@sanitized
def test_steps_beside_all_types(fixture: LogFixture) -> None:
    """a start has all keys after a step that leaves `from` as it was, and after one that moves it a little"""
    twins = ripe_twins(fixture)
    check_both_kinds_of_steps(twins, 3)
    twins.go_on()


def all_cold(fixture: LogFixture) -> list[object]:
    """With these flags, each command moves its values to the tier."""
    return ["--tier-dir", fixture.folder, "--tier-size", "64mb", "--tier-segment-size", "256kb",
            "--map", "* tier yes", "--tier-debug", "always"]


@needs(DIRECT_IO)
def test_steps_copy_cold_values(fixture: LogFixture) -> None:
    """the same for values that are in the tier"""
    twins = ripe_twins(fixture, *all_cold(fixture))
    check_both_kinds_of_steps(twins, 1)
    twins.restart(twins.node.kill)
    assert int(twins.node.info("tier")["tier_cold_keys"]) > 0


def jobs(first: int, count: int, tag: str = "") -> list[Request]:
    """Each of them has changed since its whole record."""
    return [("HSET", f"{tag}job:{n}", field, "v" * 100) for n in range(first, first + count) for field in "ab"]


def small_step(node: LogNode) -> None:
    size = 2000
    while not step(node, size):
        size += size // 4
        assert size < 1 << 30, "no step gets any further"


def test_steps_between_swaps(fixture: LogFixture) -> None:
    """a step may stop between any two SWAPDBs, also those from before a restart"""
    twins, spare = Twins(fixture, fixture.logged()), fixture.spare()
    for number in range(120):
        twins.send([("SELECT", number % 3), ("SET", f"idle:{number}", 1), *jobs(number, 1)])
        if number % 10 == 9:
            twins.send([("SWAPDB", number % 3, (number + 1) % 3)])
    for number in range(6):
        before = first_replayed(twins.node)
        small_step(twins.node)
        assert int(first_replayed(twins.node).split(".")[0]) > int(before.split(".")[0])
        twins.check_copy(spare, files_in(twins.node.data_log))
        if number == 2:
            twins.restart(twins.node.kill)


def test_step_after_replayed_rename(fixture: LogFixture) -> None:
    """a step keeps a large value that was renamed over another one before a restart"""
    for command, *field in (["SET"], ["HSET", "field"]):
        twins = Twins(fixture, fixture.logged())
        twins.send([("HSET", f"job:{number}", "a", "v" * 100) for number in range(100)])
        for key in "source", "target":
            twins.send([(command, key, *field, key * 5000)])
        for _ in range(2):
            twins.node.compact_generations()
        twins.send([("HSET", "job:0", "b", 1), ("RENAME", "source", "target")])
        twins.restart(twins.node.kill)
        small_step(twins.node)
        twins.restart(twins.node.kill)


def test_steps_end_between_pieces(fixture: LogFixture) -> None:
    """a start may begin within the pieces or the parts of a value, whether that has changed since or not"""
    pair, spare, dice = pieces.Pair(fixture, 7), fixture.spare(), random.Random(7)
    node = pair.node
    pair.send([*jobs(0, 300), *(("HSET", f"large:{n % 3}", n, pieces.TEXT) for n in range(6000))])
    within = 0
    for number in range(ROUNDS_MAX):
        if number % 4 == 0:
            node.compact()
        pair.send([request for _ in range(4) for request in jobs(dice.randrange(300), 1)])
        if number % 8 > 4:
            pair.send([*pieces.changes(pair.draw), ("HINCRBY", f"large:{number % 3}", "count", 1)])
        if not step(node, int(2 ** dice.uniform(17, 23))):
            continue
        node.verify()
        start_from(spare, files_in(node.data_log))
        assert pieces.state(spare) == pieces.state(pair.twin)
        assert spare.ask("DEBUG", "DIGEST") == pair.twin.ask("DEBUG", "DIGEST")
        within += pieces.copies_in(node).replace("c", "").startswith(")")
        if within >= 2 and number >= 8:
            break
    assert within >= 2, "too few steps have ended between two pieces"


def test_steps_in_slot_migration(fixture: LogFixture) -> None:
    """steps at both ends keep the keys that are on their way, and do not bring back those that have left"""
    fixture.flags += [*LOGGED, "--cluster-manual-failover-timeout", "60000"]
    source, target = nodes = cast(list[LogNode], fixture.cluster([{}, {}]))
    own_tags = {source: STAYING_TAG, target: tag_of(SLOTS - 1)}
    for node in nodes:
        node.set_file_bytes(FILE_BYTES)
    for number in range(60):
        send(source, [*jobs(number, 1, TAG), *jobs(number, 1, STAYING_TAG)])
    gate = hold_atomic(fixture, source, target, "SNAPSHOT-EOF")
    until("the target has the keys", lambda: target.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 60)
    send(source, [("DEL", f"{TAG}job:0"), ("HSET", f"{TAG}job:1", "c", 1), *jobs(60, 5, TAG)])
    send(target, jobs(0, 1, own_tags[target]))
    for node in (source, source, target):
        small_step(node)
        node.verify()
    keys = [f"{TAG}job:{number}" for number in range(65)]
    moved = source.ask("DEBUG", "DIGEST-VALUE", *keys)
    finish_atomic(fixture, source, gate)
    until("the source has dropped the keys", lambda: source.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 0)
    for node in nodes:
        send(node, jobs(100, 1, own_tags[node]))
        assert step(node, 1 << 20)
        node.verify()
        before = digest(node)
        node.restart(node.kill).close()
        assert digest(node) == before
    assert target.ask("DEBUG", "DIGEST-VALUE", *keys) == moved
    assert source.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 0
    assert source.ask("DBSIZE") == 61
