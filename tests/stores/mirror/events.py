"""What may happen to a mirror. Each event keeps the steady rows, and ends with all processes running."""
import signal
from collections.abc import Callable

from tests.harness import HOST, until
from tests.harness.fixtures.stores import MAP, StoreNode
from tests.harness.migrations.moves import await_end
from tests.harness.resp import as_text, is_error
from tests.harness.slots import slot_of
from tests.harness.stores import signalled, store_programs

from .fixture import MirrorFixture
from .table import ROWS, STEADY

Event = Callable[[MirrorFixture], None]
COMMITS = 20  # during an event, beside those of the traffic


def any_master(fixture: MirrorFixture) -> StoreNode:
    return fixture.items.random.choice(fixture.masters())


# ---- the table

def commits(fixture: MirrorFixture) -> None:
    fixture.items.change(5 * COMMITS)


def update_all(fixture: MirrorFixture) -> None:
    fixture.items.sql(f"UPDATE items SET price = CASE WHEN id <= {STEADY} THEN price + 1 ELSE (price + 7) % 100 END")


def truncate(fixture: MirrorFixture) -> None:
    fixture.items.refill(f"DELETE FROM kept WHERE id > {STEADY} AND id <= {ROWS} AND price % 3 = 0")
    fixture.items.insert(ROWS // 2, ROWS)


def alter(fixture: MirrorFixture) -> None:
    """The stream has no row for a change that ALTER makes. A trigger forbids it for the other shapes."""
    fixture.items.sql("ALTER TABLE items ADD extra int DEFAULT 1")
    if not fixture.items.shape.body:
        fixture.items.sql("ALTER TABLE items ALTER price TYPE int USING price + 1")
    fixture.items.sql("ALTER TABLE items DROP extra")


# ---- the keys

def remove_keys(fixture: MirrorFixture, command: str) -> None:
    with any_master(fixture).connect() as client:
        for row in range(1, 2 * STEADY, 3):
            reply = client.call(command, f"m:{row}")
            assert reply in (0, 1) or is_error(reply, "MOVED", "STORE"), reply


def evict(fixture: MirrorFixture) -> None:
    remove_keys(fixture, "MAP.EVICT")


def delete(fixture: MirrorFixture) -> None:
    if not fixture.writes:
        remove_keys(fixture, "DEL")


def clear(fixture: MirrorFixture) -> None:
    assert not is_error(reply := any_master(fixture).ask("MAP.CLEAR", MAP)), reply


def flush(fixture: MirrorFixture) -> None:
    """It also drops the index."""
    node = any_master(fixture)
    node.order("FLUSHALL", fixture.items.random.choice(["SYNC", "ASYNC"]))
    fixture.prepare(node)


def pause_writes(fixture: MirrorFixture) -> None:
    with any_master(fixture).connect() as client:
        client.ok("CLIENT PAUSE 600000 WRITE")
        fixture.items.change(COMMITS)
        client.ok("CLIENT UNPAUSE")


# ---- the processes

def break_stream(fixture: MirrorFixture) -> None:
    with signalled(fixture.items.walsenders(), signal.SIGSTOP):
        fixture.items.change(COMMITS)
        fixture.items.end_streams()
    fixture.items.change(COMMITS)


def kill_store_program(fixture: MirrorFixture) -> None:
    with signalled(list(store_programs(any_master(fixture))), signal.SIGKILL):
        fixture.items.change(COMMITS)


def kill_database(fixture: MirrorFixture) -> None:
    fixture.items.crash()


def restart_after(fixture: MirrorFixture, end: Callable[[StoreNode], None]) -> None:
    node = any_master(fixture)
    end(node)
    fixture.items.change(COMMITS)
    node.start()
    node.connect().close()


def restart(fixture: MirrorFixture) -> None:
    restart_after(fixture, StoreNode.terminate)


def kill(fixture: MirrorFixture) -> None:
    restart_after(fixture, StoreNode.kill)


# ---- a cluster

def fail_over(fixture: MirrorFixture) -> None:
    fixture.fail_over(next(node for node in fixture.mirrors if not node.is_master()))


def plan_move(fixture: MirrorFixture, count: int) -> tuple[StoreNode, StoreNode, list[int]]:
    """A source, a target, and slots with steady rows."""
    steady = sorted({slot_of(f"m:{row}") for row in range(1, STEADY + 1)})
    ends = {node: [part.split("-") for part in node.entry().slots] for node in fixture.masters()}
    slots = {node: [slot for slot in steady if any(int(pair[0]) <= slot <= int(pair[-1]) for pair in pairs)]
             for node, pairs in ends.items()}
    target, source = sorted(slots, key=lambda node: len(slots[node]))
    return source, target, fixture.items.random.sample(slots[source], count)


def migrate_atomically(fixture: MirrorFixture) -> None:
    source, target, slots = plan_move(fixture, 10)
    source.order("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", *sorted(2 * slots), "NODE", target.id)
    await_end(fixture, source, b"success")


def migrate_by_keys(fixture: MirrorFixture) -> None:
    def is_empty() -> bool:
        if keys := source.ask("CLUSTER", "GETKEYSINSLOT", slot, 100):
            assert not is_error(reply := source.ask("MIGRATE", HOST, target.port, "", 0, 60_000, "KEYS", *keys)), reply
        return not keys

    def is_importing() -> bool:
        """The source of an atomic migration drops its keys after it has reported the success."""
        reply = target.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
        assert reply == b"OK" or "has not ended yet" in as_text(reply), reply
        return bool(reply == b"OK")

    source, target, slots = plan_move(fixture, 2)
    for slot in slots:
        until("the target imports the slot", is_importing)
        source.order("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
        until("the slot is empty", is_empty)
        update_all(fixture)
        for node in (target, source):
            node.order("CLUSTER", "SETSLOT", slot, "NODE", target.id)
    fixture.settle()


OF_TABLE: list[Event] = [commits, update_all, truncate, alter]
OF_KEYS: list[Event] = [evict, delete, clear, flush, pause_writes]
OF_STREAM: list[Event] = [break_stream, kill_store_program]
OF_CLUSTER: list[Event] = [fail_over, migrate_atomically, migrate_by_keys]
OF_ONE_SERVER: list[Event] = [*OF_TABLE, *OF_KEYS, *OF_STREAM, kill_database, restart, kill]
