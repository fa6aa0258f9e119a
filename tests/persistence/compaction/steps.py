"""The steps in which a compaction goes on a disk without room for all changed values. DEBUG LOG-STEP forces them."""
import random

from tests.harness.fixtures.log import LogFixture, LogNode, files_in
from tests.harness.fixtures.maps import log_format
from tests.harness.marks import sanitized
from tests.harness.requests import Request
from tests.harness.twins import Twins, ripe_twins, start_from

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


@sanitized
def test_steps_beside_all_types(fixture: LogFixture) -> None:
    """a start has all keys after a step that leaves `from` as it was, and after one that moves it a little"""
    twins = ripe_twins(fixture)
    node, dice = twins.node, twins.load.dice
    assert log_format(node) < 8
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
        if min(seen.values()) >= 3:
            break
        if dice.random() < 0.2:
            twins.ripen()
    assert min(seen.values()) >= 3, seen
    assert log_format(node) == 8
    twins.go_on()


def jobs(first: int, count: int) -> list[Request]:
    """Each of them has changed since its whole record."""
    return [("HSET", f"job:{number}", field, "v" * 100) for number in range(first, first + count) for field in "ab"]


def test_steps_between_swaps(fixture: LogFixture) -> None:
    """a step may stop between any two SWAPDBs, also those from before a restart"""
    twins, spare = Twins(fixture, fixture.logged()), fixture.spare()
    for number in range(120):
        twins.send([("SELECT", number % 3), ("SET", f"idle:{number}", 1), *jobs(number, 1)])
        if number % 10 == 9:
            twins.send([("SWAPDB", number % 3, (number + 1) % 3)])
    for number in range(6):
        before, size = first_replayed(twins.node), 2000
        while not step(twins.node, size):
            size += size // 4
        assert first_replayed(twins.node) > before
        twins.check_copy(spare, files_in(twins.node.data_log))
        if number == 2:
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
