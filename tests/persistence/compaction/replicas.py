"""Masters and replicas whose logs are compacted."""
from tests.harness import HOST, until
from tests.harness.fixtures.log import LogFixture, LogNode
from tests.harness.fixtures.maps import syncs_of
from tests.harness.marks import long
from tests.harness.requests import lines
from tests.harness.twins import ROUNDS_MAX, Twins, assert_holds, contents, ripe_twins
from tests.harness.values import await_sync

from .operations import amid_compaction


def await_replica(twins: Twins, replica: LogNode) -> None:
    twins.send(lines("SET sent 1; DEL sent"))
    await_sync(twins.node, replica)


def check_replica(twins: Twins, replica: LogNode) -> None:
    await_replica(twins, replica)
    assert_holds(replica, contents(twins.twin), "than its master")


def ripen_replica(twins: Twins, replica: LogNode) -> None:
    for _ in range(ROUNDS_MAX):
        for _ in range(5):
            twins.write(8)
            await_replica(twins, replica)  # so that its frames are small too
        twins.age()
        await_replica(twins, replica)
        replica.compact_generations()
        if all(replica.generations()):
            return
    raise AssertionError(f"the replica has not both kept and older files: {replica.generations()}")


@long
def test_master_compacts(fixture: LogFixture) -> None:
    """a replica gets a full sync amid its master's compaction, and then only changes: no copies and no marks"""
    disk = fixture.watched_disk()
    twins = ripe_twins(fixture, "--repl-ping-replica-period", 3600)
    with twins.amid_compaction(disk):
        replica = fixture.unlogged("--replicaof", HOST, twins.node.port)
        twins.write(20)
        check_replica(twins, replica)
    twins.ripen()
    twins.age()
    check_replica(twins, replica)
    offset = twins.node.info("replication")["master_repl_offset"]
    twins.node.compact_generations()
    assert twins.node.info("replication")["master_repl_offset"] == offset
    assert syncs_of(twins.node) == (1, 0)
    twins.go_on()


def test_full_sync(fixture: LogFixture) -> None:
    """after a full sync amid a replica's compaction, no record of its old keys counts"""
    disk = fixture.watched_disk()
    old = ripe_twins(fixture, seed=2)
    replica, twins = old.node, Twins(fixture, fixture.logged())
    twins.write(100)
    amid_compaction(old, disk, [("REPLICAOF", HOST, twins.node.port)])
    check_replica(twins, replica)
    replica.verify()
    assert not replica.generations().kept, "kept files of the old keys are left"
    twins.fill()
    ripen_replica(twins, replica)
    replica.restart(replica.terminate).close()  # as a master: it has only its log
    assert_holds(replica, contents(twins.twin), "from its log")
    replica.verify()


def test_partial_resync(fixture: LogFixture) -> None:
    """after compactions, with or without later writes, a restart of replica or master needs only a partial resync"""
    twins = ripe_twins(fixture)
    master = twins.node
    replica = fixture.logged("--replicaof", HOST, master.port)
    ripen_replica(twins, replica)
    for number, (end, later_steps) in enumerate([(replica.kill, 0), (replica.kill, 5), (replica.terminate, 0)], 1):
        twins.age()
        await_replica(twins, replica)
        for _ in range(3):
            replica.compact_generations()
        twins.write(later_steps)
        end()
        twins.write(10)
        replica.restart(replica.kill).close()
        check_replica(twins, replica)
        assert syncs_of(master) == (1, number), (end.__name__, later_steps)
        replica.verify()
    twins.ripen()
    await_replica(twins, replica)
    twins.restart(master.terminate)
    check_replica(twins, replica)
    assert syncs_of(master) == (0, 1)


SILENT = ["--repl-ping-replica-period", 3600]  # A PING would give the replica a new checkpoint.


def pair_with_counter(fixture: LogFixture) -> tuple[LogNode, LogNode]:
    master = fixture.unlogged(*SILENT)
    replica = fixture.logged("--replicaof", HOST, master.port)
    replica.await_link()
    master.order("SET", "counter", 0)
    await_sync(master, replica)
    replica.await_compacted()
    return master, replica


def check_counter_after_restart(master: LogNode, replica: LogNode) -> None:
    replica.await_compacted()
    replica.restart(replica.terminate).close()
    master.ask("INCR", "counter")
    await_sync(master, replica)
    assert replica.ask("GET", "counter") == master.ask("GET", "counter")


def test_checkpoint_ends_with_full_sync(fixture: LogFixture) -> None:
    """a replica that has synced from another server does not resume at the offset of its old keys"""
    master, replica = pair_with_counter(fixture)
    other = fixture.unlogged(*SILENT)
    other.order("SET", "counter", 100)
    replica.order("REPLICAOF", HOST, other.port)
    until("the replica has the other keys", lambda: replica.ask("GET", "counter") == b"100")
    check_counter_after_restart(master, replica)


def test_checkpoint_ends_without_log(fixture: LogFixture) -> None:
    """a replica whose AOF was off for a while does not apply the changes of that time twice"""
    master, replica = pair_with_counter(fixture)
    replica.order("CONFIG", "SET", "appendonly", "no")
    master.ask("INCR", "counter")
    await_sync(master, replica)
    replica.order("CONFIG", "SET", "appendonly", "yes")
    check_counter_after_restart(master, replica)
