"""A replica in a cluster: whom it takes data from, and what it learns from the bus."""
import contextlib
from unittest import SkipTest

from tests.harness import Relay, programs, until
from tests.harness.marks import smoke
from tests.harness.ports import BUS_PORT_ABOVE
from tests.harness.slots import SLOTS

from .fixture import LinkFixture, Linked

CLUSTER = ["--cluster-enabled", "yes", "--cluster-node-timeout", "60000"]
# The permissions that docs/operating/users.md names for a replica.
WITH_USER = "--user copy on >pw +psync +replconf +ping --masteruser copy --masterauth pw".split()
ALL_MESSAGES, NO_MESSAGES = -2, -1


def form_group(master: Linked, replica: Linked) -> None:
    """The master has all slots, and both have the key `k`."""
    master.order("CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1)
    replica.order("CLUSTER", "MEET", "127.0.0.1", master.port, master.port + BUS_PORT_ABOVE)
    until("both know each other", lambda: master.id in replica.table() and replica.id in master.table())
    replica.order("CLUSTER", "REPLICATE", master.id)
    replica.await_link()
    until("the master serves", lambda: master.ask("SET", "k", "v") == b"OK")
    until("the replica has the key", lambda: replica.ask("DBSIZE") == 1)


def drop_on_bus(node: Linked, messages: int) -> None:
    node.order("DEBUG", "DROP-CLUSTER-PACKET-FILTER", messages)


def replace_master(fixture: LinkFixture, peer: str, flags: list[str]) -> None:
    master = fixture.start("master", *flags, program=peer)
    replica = fixture.start("replica", *flags)
    form_group(master, replica)
    drop_on_bus(replica, ALL_MESSAGES)
    seen = len(replica.log())
    master.kill()
    stranger = fixture.start("stranger", *flags, program=peer, port=master.port)
    endings = (f"node {stranger.id} listens there", "does not report its node id", "Finished with success")
    until("the replica has reached the stranger", lambda: any(text in replica.log()[seen:] for text in endings))
    assert replica.ask("DBSIZE") == 1, "the last copy is gone"
    drop_on_bus(replica, NO_MESSAGES)
    replica.order("DEBUG", "CLUSTERLINK", "KILL", "ALL", master.id)  # else the bus waits for a dropped answer
    until("the bus has met the stranger", lambda: "noaddr" in replica.table()[master.id].flags)
    until("the replica has no address to call", lambda: replica.info("replication")["master_host"] == "")
    until("the replica says so", lambda: "is not known" in replica.log() or "cannot look up" in replica.log())
    assert "cannot look up" not in replica.log()
    assert replica.ask("DBSIZE") == 1
    assert stranger.number("sync_full") == 0


def test_stranger(fixture: LinkFixture, peer: str) -> None:
    """An empty node takes the address of a dead master. The replica keeps its keys."""
    replace_master(fixture, peer, CLUSTER)


def test_stranger_with_user(fixture: LinkFixture, peer: str) -> None:
    """With a user that may not send CLUSTER MYID, a replica follows its true master, but no stranger at its address."""
    replace_master(fixture, peer, CLUSTER + WITH_USER)


def test_named_successor(fixture: LinkFixture, peer: str) -> None:
    """A master that stops names a replica, which takes over. Only Valkey 9 does that by itself."""
    is_valkey_9 = programs.version(peer).startswith("Valkey 9")
    if not is_valkey_9 and not programs.is_cobnut(peer):
        raise SkipTest("this server names no successor")
    master, replica = fixture.start("master", *CLUSTER, program=peer), fixture.start("replica", *CLUSTER)
    form_group(master, replica)
    if is_valkey_9:
        with contextlib.suppress(ConnectionError):
            master.ask("SHUTDOWN", "NOSAVE", "FAILOVER")
        # A master that has gone does not vote, so a group alone cannot finish the election.
        until("the replica asks for votes", lambda: "Manual failover begins" in replica.log())
        return
    master.order("DEBUG", "REPLICATE", "CLUSTER", "FAILOVER", "FORCE", "REPLICAID", "0" * 40)
    master.await_replica(0)
    assert "Manual failover" not in replica.log()
    master.order("DEBUG", "REPLICATE", "CLUSTER", "FAILOVER", "FORCE", "REPLICAID", replica.id)
    until("the replica has taken over", lambda: "Manual failover begins" in replica.log() and replica.is_master())


@smoke
def test_quiet_failover(fixture: LinkFixture) -> None:
    """A graceful failover in a group with a backup is no reason for a warning."""
    master, replica = (fixture.start(name, *CLUSTER, "--backup-count", "1") for name in ("master", "replica"))
    form_group(master, replica)
    until("the replica is a backup", lambda: master.number("cluster_backups_missing") == 0)
    seen = len(replica.log())
    replica.order("CLUSTER", "FAILOVER")
    until("the replica has taken over", replica.is_master)
    assert "Connection with master lost" not in replica.log()[seen:]


def test_after_outage(fixture: LinkFixture) -> None:
    """The bus hears the master again while the old connection stays silent. The replica connects anew."""
    port = fixture.free_port()
    relay = fixture.endings.enter_context(contextlib.closing(Relay()))
    flags = [*CLUSTER, "--cluster-node-timeout", "2500", "--repl-timeout", "3600"]
    master = fixture.start("master", *flags, "--cluster-announce-port", str(relay.listen(port)),
                           "--cluster-announce-bus-port", str(port + BUS_PORT_ABOVE), port=port)
    replica = fixture.start("replica", *flags)
    form_group(master, replica)
    replica.ask("CLIENT", "KILL", "TYPE", "master")
    until("the link passes the relay", lambda: relay.links > 0 and master.number("sync_partial_ok") > 0)
    with relay.holding():
        drop_on_bus(replica, ALL_MESSAGES)
        assert master.ask("SET", "later", "v") == b"OK"
        until("the bus misses the master", lambda: "fail?" in replica.table()[master.id].flags)
        last_silent = relay.links
        fixture.endings.enter_context(relay.holding(lambda pipe: pipe.link.number <= last_silent))
    drop_on_bus(replica, NO_MESSAGES)
    until("the replica has caught up", lambda: replica.ask("DBSIZE") == 2)
    assert master.number("sync_full") == 1
