"""Scenarios in which a slot migration meets a failover."""
import contextlib
import select
import time
from collections.abc import Callable, Iterator

from tests.harness import WAIT_SECONDS, resp, until, within
from tests.harness.backups import network
from tests.harness.backups.grid import Grid, Shape
from tests.harness.backups.resharding import KeyMigration, begin_migration, finish_open_slots, open_slots
from tests.harness.cluster import Node
from tests.harness.marks import long, smoke
from tests.harness.slots import tag_of

from .scenarios import KEY, OTHER_KEY, QUIET_SECONDS, SLOT, is_error, replication_of, reply_of, write
from .writers import Caller, value_of

TWO_PAIRS = Shape(3, [0, 1], 1)
THIRD_KEY = tag_of(SLOT) + "third"
ATTEMPT_SECONDS = 5.0  # cluster-manual-failover-timeout


@contextlib.contextmanager
def cut_after_grant(grid: Grid, source: Node, target: Node, cut: set[network.Way]) -> Iterator[None]:
    """Migrates the slot. The cut begins when the target has the grant, and has not claimed the slot yet."""
    way = network.Way(source.name, target.name, network.DATA)
    with grid.network.holding_after(way, b"FAILOVER-GRANTED", cut) as granted:
        assert (reply := begin_migration(SLOT, source, target)) == b"OK", reply
        assert granted.wait(WAIT_SECONDS), "the source has not granted the slot"
        yield
        grid.network.reset(cut)


def write_during_lease(grid: Grid, target: Node) -> bool:
    """Whether the target, which is cut off, has acknowledged a write to its new slot."""
    with contextlib.closing(Caller(grid, grid.timeout)) as caller:
        return within(grid.timeout, lambda: caller.exchange(target, [("SET", KEY, "new")]) == b"OK")


def check_served(grid: Grid, is_acknowledged: bool) -> str:
    grid.await_rest()
    values = value_of(grid, OTHER_KEY), value_of(grid, KEY)
    assert values == (b"kept", b"new") or (values == (b"kept", b"old") and not is_acknowledged), \
        f"acknowledged writes are lost: the keys have {values}"
    write(grid.owner_of(SLOT), "newest")
    return f"the target has {'acknowledged a' if is_acknowledged else 'acknowledged no'} write during the cut"


def unheard_claim(grid: Grid) -> str:
    """only the source hears the target claim a slot, and both are replaced: the slot keeps its keys"""
    source, target, *voters, source_replica, target_replica = grid.build(Shape(5, [0, 1], 1), "none")
    source.order("MSET", KEY, "old", OTHER_KEY, "kept")
    with cut_after_grant(grid, source, target, grid.partition([source, target], [network.BUS])):
        is_acknowledged = write_during_lease(grid, target)
        for voter in voters:  # so that the elections get higher epochs than the claim
            voter.ask("CLUSTER", "BUMPEPOCH")
        until("both replicas have taken over", lambda: source_replica.is_master() and target_replica.is_master())
        with contextlib.closing(Caller(grid, grid.timeout)) as caller:
            assert not within(grid.timeout, lambda: caller.exchange(source_replica, [("GET", OTHER_KEY)]) is None), \
                "the source's successor serves the slot without its keys"
    return check_served(grid, is_acknowledged)


def fail_over(master: Node, replica: Node) -> None:
    """Returns when the roles have changed on both sides.

    A replica that is silent for a node timeout loses its attempt, or even its win. A new order would end an attempt
    that still runs, so it is given only after the last one has timed out.
    """
    attempt_ends = 0.0

    def has_won() -> bool:
        nonlocal attempt_ends
        if time.monotonic() > attempt_ends and replica.is_linked() and replica.ask("CLUSTER", "FAILOVER") == b"OK":
            attempt_ends = time.monotonic() + ATTEMPT_SECONDS
        return replica.is_master() and master.is_linked()

    until(f"{replica.name} has taken over, and {master.name} follows it", has_won)


def outvote(master: Node, replica: Node) -> None:
    """Two elections, because one would only reach the epoch of a claim that the group has not heard."""
    fail_over(master, replica)
    fail_over(replica, master)


def outvoted_claim(grid: Grid) -> str:
    """the target's group is cut off with a new slot, while the source's group gets higher epochs: its writes last"""
    source, target, _, source_replica, target_replica = grid.build(TWO_PAIRS, "none")
    source.order("MSET", KEY, "old", OTHER_KEY, "kept")
    with cut_after_grant(grid, source, target, grid.partition([target, target_replica])):
        is_acknowledged = write_during_lease(grid, target)
        grid.network.reset(network.ways([source.name], [target.name], [network.DATA]))  # only the records remain
        healing = time.monotonic() + 3 * grid.timeout
        outvote(source, source_replica)
        time.sleep(max(0, healing - time.monotonic()))  # a record that ended by time would be gone then
    return check_served(grid, is_acknowledged)


@contextlib.contextmanager
def cut_before_setslot(grid: Grid, source: Node, target: Node, cut: set[network.Way]) -> Iterator[bool]:
    """Migrates the slot key by key. The cut begins before SETSLOT NODE. Yields what write_during_lease() tells."""
    source.order("MSET", KEY, "old", OTHER_KEY, "kept")
    with contextlib.closing(KeyMigration(grid, SLOT, source, target)) as migration:
        migration.open_slot()
        migration.migrate([KEY, OTHER_KEY])
    with grid.network.holding(cut):
        is_closed = all(reply_of(node, "CLUSTER", "SETSLOT", SLOT, "NODE", target.id) == b"OK"
                        for node in (target, source))
        yield is_closed and write_during_lease(grid, target)
        grid.network.reset(cut)


def unheard_setslot(grid: Grid) -> str:
    """the target of a migration key by key dies before any node hears its claim: its successor keeps the keys"""
    source, target, _, _, target_replica = grid.build(TWO_PAIRS, "none")
    with cut_before_setslot(grid, source, target, grid.partition([target], [network.BUS])) as is_acknowledged:
        grid.kill(target)
    until(f"{target_replica.name} has taken over", target_replica.is_master)
    grid.revive(target)
    finish_open_slots(grid)
    return check_served(grid, is_acknowledged)


@long
def outvoted_setslot(grid: Grid) -> str:
    """a key-by-key migration's target group is cut off while the source's gets higher epochs: no key is lost"""
    source, target, _, source_replica, target_replica = grid.build(TWO_PAIRS, "none")
    with cut_before_setslot(grid, source, target, grid.partition([target, target_replica])) as is_acknowledged:
        outvote(source, source_replica)
    finish_open_slots(grid)
    return check_served(grid, is_acknowledged)


def fail_over_with_open_slot(grid: Grid, end: Callable[[Node], None], ends_source: bool) -> None:
    source, target, _, *replicas = grid.build(TWO_PAIRS, "everysec")
    source.order("MSET", KEY, "moved", OTHER_KEY, "stayed", THIRD_KEY, "stayed")
    with contextlib.closing(KeyMigration(grid, SLOT, source, target)) as migration:
        migration.open_slot()
        migration.migrate([KEY])
    victim, successor = (source, replicas[0]) if ends_source else (target, replicas[1])
    end(victim)
    until(f"{successor.name} has taken over", successor.is_master)
    source, target = (successor, target) if ends_source else (source, successor)

    def asks_target() -> bool:
        reply = reply_of(source, "GET", KEY)
        assert isinstance(reply, resp.Error), f"{source.name} shows {reply!r} for a key that has migrated"
        return is_error(reply, "ASK") and str(reply).endswith(f":{grid.network.ports_of(target.name)[0]}")

    until(f"{source.name} sends clients to {target.name}", asks_target)
    until(f"the slot is open at {successor.name}", lambda: SLOT in open_slots(successor))
    assert value_of(grid, KEY) == b"moved"
    with contextlib.closing(Caller(grid, WAIT_SECONDS)) as caller:
        until("the migrated key takes a write", lambda: caller.call_once("SET", KEY, "new") == b"OK")
    grid.revive(victim)
    grid.await_whole()
    grid.cli("fix", source.address)
    grid.await_whole()
    assert not any(open_slots(group[0]) for group in grid.groups), "the slot is still open"
    assert [value_of(grid, key) for key in (KEY, OTHER_KEY, THIRD_KEY)] == [b"new", b"stayed", b"stayed"]


def open_source_dies(grid: Grid) -> None:
    """the source of an open slot is killed: its successor answers ASK, and `redis-cli --cluster fix` loses nothing"""
    fail_over_with_open_slot(grid, grid.kill, ends_source=True)


@long
def open_source_stops(grid: Grid) -> None:
    """the source of an open slot stops gracefully: its successor answers ASK, and `--cluster fix` loses nothing"""
    fail_over_with_open_slot(grid, grid.shut_down, ends_source=True)


@long
def open_target_dies(grid: Grid) -> None:
    """the target of an open slot is killed: its successor serves the keys that have arrived"""
    fail_over_with_open_slot(grid, grid.kill, ends_source=False)


def open_target_stops(grid: Grid) -> None:
    """the target of an open slot stops gracefully: its successor serves the keys that have arrived"""
    fail_over_with_open_slot(grid, grid.shut_down, ends_source=False)


@smoke
def waiting_ask(grid: Grid) -> None:
    """ASK and the reply to CLUSTER SETSLOT wait until the source's backup knows that the slot is open"""
    source, target, replica = grid.build(Shape(2, [0], 1))  # without witnesses the replica cannot be dropped
    target.order("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id)
    with source.connect() as operator, source.connect() as reader:
        with grid.network.holding(replication_of(source, replica)):
            operator.send_requests([("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id)])
            until("the slot is open", lambda: "->-" in source.text("CLUSTER", "NODES"))
            reader.send_requests([("GET", KEY)])
            early = select.select([operator.socket, reader.socket], [], [], QUIET_SECONDS)[0]
            for client in (operator, reader):  # on a busy machine the master may have given up
                assert client.socket not in early or is_error(reply := client.read(), "INDETERMINATE"), reply
        if not early:
            assert (reply := operator.read()) == b"OK" or is_error(reply, "INDETERMINATE"), reply
            assert is_error(reply := reader.read(), "ASK") or is_error(reply, "INDETERMINATE"), reply
