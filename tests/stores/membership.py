"""A group's data end with the membership."""
import pathlib
from collections.abc import Callable

from tests.harness import HOST, until
from tests.harness.fixtures.databases import BAD
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import BEHIND, StoreFixture, StoreNode
from tests.harness.migrations.moves import await_end
from tests.harness.migrations.one_slot import SLOT, TAG, atomically, hold_atomic
from tests.harness.requests import lines, run, script
from tests.harness.resp import is_error

LIBRARY = "#!lua name=own\nredis.register_function('one', function() return 1 end)"
LOGGED = [*DURABLE, "--appendfsync", "everysec"]


def leave(node: StoreNode) -> None:
    node.order("CLUSTER", "LEAVE")
    until(f"{node.name} is alone", lambda: len(node.table()) == 1)
    del node.id


def reset(node: StoreNode) -> None:
    node.order("CLUSTER", "RESET")


def reset_in_transaction(node: StoreNode) -> None:
    with node.connect() as client:
        assert run(client, lines("MULTI; CLUSTER RESET SOFT; EXEC"))[-1] == [b"OK"]


def group_records(node: StoreNode) -> bytes:
    """The dump.rdb of a node without keys."""
    node.order("CONFIG", "SET", "rdbcompression", "no")
    node.order("SAVE")
    return pathlib.Path(node.folder, "dump.rdb").read_bytes()


def check_outbox_ends(fixture: StoreFixture, end: Callable[[StoreNode], None], flags: list[str]) -> None:
    store = fixture.own_store()
    fixture.flags += flags
    master, replica = fixture.store_cluster(store, BEHIND, 2, [0])
    assert master.ask("FUNCTION", "LOAD", LIBRARY) == b"own"
    master.delay_writes(f"m:{TAG}none")
    client = fixture.connect(master)
    script(client, f"SET m:{TAG}set old -> OK \n DEL m:{TAG}deleted -> 0")
    replica.await_store(outbox_keys=2)
    replica.await_compacted()  # until then a restart brings back the log from before the full sync
    end(replica)
    if flags:
        replica.restart(replica.kill).close()
    assert [library[1] for library in replica.ask("FUNCTION", "LIST")] == [b"own"]

    master.tune("write-delay 1ms")
    client.ok(f"MSET m:{TAG}set new m:{TAG}deleted new")
    master.await_sent()
    replica.order("CLUSTER", "MEET", HOST, master.port)
    fixture.settle()
    atomically(fixture, master, replica)
    until("the node serves the slot", lambda: replica.ask("SET", f"m:{TAG}last", "new") == b"OK")
    replica.await_sent()
    assert store.rows() == {f"{TAG}{name}": "new" for name in ("set", "deleted", "last")}, store.rows()


def test_replica_leaves(fixture: StoreFixture) -> None:
    """a replica that has left during write-behind sends nothing of that when it gets the slot"""
    check_outbox_ends(fixture, leave, [])


def test_replica_is_reset(fixture: StoreFixture) -> None:
    """a replica that is killed right after CLUSTER RESET sends none of its old write-behind when it gets the slot"""
    check_outbox_ends(fixture, reset, LOGGED)


def test_reset_in_transaction(fixture: StoreFixture) -> None:
    """a replica that has run CLUSTER RESET inside EXEC sends none of its old write-behind when it gets the slot"""
    check_outbox_ends(fixture, reset_in_transaction, LOGGED)


def test_replica_is_detached(fixture: StoreFixture) -> None:
    """after CLUSTER REPLICATE NO ONE, a former replica sends none of its old write-behind when it gets the slot"""
    check_outbox_ends(fixture, lambda node: node.order("CLUSTER", "REPLICATE", "NO", "ONE"), LOGGED)


def test_slot_is_flushed(fixture: StoreFixture) -> None:
    """CLUSTER FLUSHSLOT deletes no row, and drops no write that waits; an import source is an ordinary client"""
    store = fixture.own_store()
    master, = fixture.store_cluster(store, BEHIND, 1)
    client = fixture.connect(master)
    client.ok("CONFIG SET import-mode yes", "CLIENT IMPORT-SOURCE ON", f"SET m:{TAG}sent 1")
    master.await_sent()
    with store.away():
        client.ok(f"SET m:{TAG}waits 2", f"CLUSTER FLUSHSLOT {SLOT}")
        assert client.call("DBSIZE") == 0
    master.await_sent()
    assert store.rows() == {f"{TAG}sent": "1", f"{TAG}waits": "2"}
    until("the key is loaded", lambda: client.call("GET", f"m:{TAG}sent") == b"1")


def test_replica_changes_group(fixture: StoreFixture) -> None:
    """a replica that changes groups drops its data before the new group answers, and gets them again if it returns"""
    fixture.flags += LOGGED
    first, second, replica = fixture.store_cluster(fixture.own_store(), BEHIND, 3, [0])
    first.delay_writes(f"m:{TAG}none")
    first.order("SET", f"m:{TAG}", 1)

    def await_data() -> None:
        until("the replica has synced", lambda: replica.ask("DBSIZE") == 1 and replica.is_ready())
        replica.await_store(outbox_keys=1)
        replica.await_compacted()

    await_data()
    for restarts in (False, True):
        with fixture.paused(second):
            replica.order("CLUSTER", "REPLICATE", second.id)
            if restarts:
                replica.restart(replica.kill).close()
            assert (replica.store()["outbox-keys"], replica.ask("DBSIZE")) == (0, 0)
            replica.order("CLUSTER", "REPLICATE", first.id)
            await_data()


def test_master_is_reset(fixture: StoreFixture) -> None:
    """a master refuses while it has writes to send, also without keys; it drops those that are set aside"""
    store = fixture.own_store()
    fixture.flags += LOGGED
    master, = fixture.store_cluster(store, BEHIND, 1)
    client = fixture.connect(master)
    with store.away():
        script(client, f"""
            MSET m:{TAG}good 1 m:{TAG}refused {BAD} -> OK
            FLUSHALL -> OK
            CLUSTER RESET -> ERR CLUSTER RESET can't be called with master nodes containing keys
            CLUSTER FLUSHSLOTS -> ERR DB must be empty*""")
    master.await_store(outbox_keys=1, set_aside=1)
    assert store.rows() == {f"{TAG}good": "1"}
    client.ok("CLUSTER RESET HARD")
    assert master.store()["outbox-keys"] == 0
    master.restart(master.kill).close()
    assert master.store()["outbox-keys"] == 0


def test_move_records_end(fixture: StoreFixture) -> None:
    """the replicas of both sides leave amid a slot migration, and keep no record of it, also in their logs"""
    fixture.flags += LOGGED
    source, target, *replicas = fixture.store_cluster(fixture.own_store(), BEHIND, 4, [0, 1])
    assert not is_error(source.ask("SET", f"m:{TAG}", 1))
    gate = hold_atomic(fixture, source, target, "FAILOVER-GRANTED")
    for replica in replicas:
        until(f"{replica.name} knows of the move", lambda: b"cobnut-group-record:move:" in group_records(replica))
        replica.await_compacted()
    for replica, end in zip(replicas, (reset, leave)):
        fixture.absent.add(replica)
        end(replica)
        assert b"cobnut-group-record:" not in group_records(replica)
        replica.restart(replica.kill).close()
        assert b"cobnut-group-record:" not in group_records(replica)
    gate.open()
    await_end(fixture, source, b"success")
