"""A key or a slot goes to another node only when no older write can still reach its row."""
from typing import Any

from tests.harness import HOST, until, within
from tests.harness.fixtures.databases import OwnStore
from tests.harness.fixtures.stores import BEHIND, StoreFixture, StoreNode, group_with_backup
from tests.harness.marks import long
from tests.harness.migrations.moves import await_end
from tests.harness.migrations.one_slot import SLOT, TAG, atomically, begin_atomic, key_by_key, open_slot
from tests.harness.requests import script
from tests.harness.resp import is_error
from tests.harness.slots import SLOTS

QUIET_SECONDS = 0.3  # for which a test listens for what must not come
PONG, VOTE, NO_TYPE, ALL_TYPES = 1, 6, -1, -2  # of messages on the bus


def test_ask_after_removal(fixture: StoreFixture) -> None:
    """ASK, MIGRATE and the list of a migrating slot's keys wait until the backup knows that the entries are sent"""
    store = fixture.own_store()
    fixture.flags += ["--backup-count", "1"]
    source, target, backup = fixture.store_cluster(store, BEHIND, 3, [0])  # without witnesses the backup stays one
    until("the source has its backup", lambda: source.info("cluster")["cluster_backups_missing"] == "0" and
          source.info("cluster")["cluster_roster_settled"] == "1")
    with store.holding("EXEC") as hold:
        script(fixture.connect(source), f"""
            DEL m:{TAG}deleted -> 0
            SET m:{TAG}evicted 1 -> OK
            MAP.EVICT m:{TAG}evicted -> 1""")
        source.order("SET", f"m:{TAG}kept", 1)
        open_slot(source, target)
        with fixture.paused(backup):
            hold.end.set()
            source.await_sent()
            asking = [fixture.begin(source, line) for line in (f"SET m:{TAG}deleted 2", f"INCR m:{TAG}evicted",
                                                               f"EVAL return 1 m:{TAG}evicted")]
            listing = [fixture.begin(source, f"CLUSTER {words}")
                       for words in (f"COUNTKEYSINSLOT {SLOT}", f"GETKEYSINSLOT {SLOT} 10")]
            within(QUIET_SECONDS, lambda: all(client.has_input() for client in asking + listing))
            fixture.begin(source, f"MIGRATE {HOST} {target.port} m:{TAG}kept 0 60000")
            assert not within(QUIET_SECONDS, lambda: target.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT))
            early = {client: client.read() for client in asking + listing if client.has_input()}
    # On a busy machine the source may have given up waiting.
    assert all(is_error(reply, "INDETERMINATE") for reply in early.values()), list(early.values())
    for client in set(asking + listing) - set(early):
        reply = client.read()
        is_right = is_error(reply, "ASK") if client in asking else not is_error(reply)
        assert is_right or is_error(reply, "INDETERMINATE"), reply


def successor_without_store(fixture: StoreFixture, store: OwnStore) -> tuple[StoreNode, StoreNode]:
    """A master that has not fenced since its promotion, and another master. The store stays away."""
    _, target, successor = fixture.store_cluster(store, BEHIND, 3, [0])
    fixture.endings.enter_context(store.away())
    fixture.fail_over(successor)
    return successor, target


def test_fence_before_keys(fixture: StoreFixture) -> None:
    """a new master hands no key and no slot on before it has fenced"""
    store = fixture.own_store()
    successor, target = successor_without_store(fixture, store)
    client = fixture.connect(successor)
    script(client, f"""
        CLUSTER SETSLOT {SLOT} NODE {target.id} -> ERR * before this new master has reached its stores*
        SET plain{TAG} 1 -> OK""")
    open_slot(successor, target)
    script(client, f"""
        SET m:{TAG} 1 -> TRYAGAIN *
        GET absent{TAG} -> ASK *
        CLUSTER COUNTKEYSINSLOT {SLOT} -> TRYAGAIN *
        CLUSTER GETKEYSINSLOT {SLOT} 10 -> TRYAGAIN *
        MIGRATE {HOST} {target.port} plain{TAG} 0 100 -> TRYAGAIN *""")
    store.is_away = False
    until("it has fenced", lambda: is_error(successor.ask("SET", f"m:{TAG}", 1), "ASK"))
    key_by_key(fixture, successor, target)
    assert target.ask("GET", f"plain{TAG}") == b"1"


@long
def test_fence_before_slots(fixture: StoreFixture) -> None:
    """an atomic migration from a new master fails until that master has fenced"""
    store = fixture.own_store()
    successor, target = successor_without_store(fixture, store)
    begin_atomic(successor, target)
    await_end(fixture, successor, b"failed")
    store.is_away = False
    until("it has fenced", lambda: successor.ask("GET", f"m:{TAG}") is None)
    atomically(fixture, successor, target)


def deaf_master(fixture: StoreFixture, store: OwnStore) -> tuple[StoreNode, StoreNode]:
    """A master without backups, and its replica that has begun CLUSTER FAILOVER but hears no vote.

    The master hears nothing once it has paused its writes. Its lease lasts longer than the scenario.
    """
    fixture.flags += ["--cluster-node-timeout", "60000", "--cluster-manual-failover-timeout", "1000",
                      "--enable-debug-command", "yes"]
    master, _, _, replica = fixture.store_cluster(store, BEHIND, 4, [0])
    master.order("SET", f"m:{TAG}", "first")
    master.await_sent()
    master.order("DEBUG", "DROP-CLUSTER-PACKET-FILTER", PONG)
    replica.order("DEBUG", "DROP-CLUSTER-PACKET-FILTER", VOTE)
    replica.order("CLUSTER", "FAILOVER")
    master.await_log("Writes pause")
    master.order("DEBUG", "DROP-CLUSTER-PACKET-FILTER", ALL_TYPES)
    return master, replica


def hear_again(master: StoreNode) -> None:
    master.order("DEBUG", "DROP-CLUSTER-PACKET-FILTER", NO_TYPE)
    for name in master.table().keys() - {master.id}:  # each link has a ping that stays unanswered
        master.order("DEBUG", "CLUSTERLINK", "KILL", "TO", name)


def test_unheard_defeat(fixture: StoreFixture) -> None:
    """a master sends nothing after CLUSTER FAILOVER until it hears that its replica has not won"""
    store = fixture.own_store()
    master, _ = deaf_master(fixture, store)
    master.await_log("Manual failover timed out")
    master.order("SET", f"m:{TAG}", "second")
    assert not within(QUIET_SECONDS, lambda: store.rows() != {TAG: "first"})
    hear_again(master)
    master.await_sent()
    assert store.rows() == {TAG: "second"}


@long
def test_unheard_victory(fixture: StoreFixture) -> None:
    """a master that has not heard of its replica's victory does not write over that replica's rows"""
    store = fixture.own_store()
    master, replica = deaf_master(fixture, store)
    replica.order("DEBUG", "DROP-CLUSTER-PACKET-FILTER", NO_TYPE)
    # On a busy machine the first attempt may have ended.
    until("the replica has won",
          lambda: within(1, replica.is_master) or not replica.ask("CLUSTER", "FAILOVER", "FORCE"))
    replica.order("SET", f"m:{TAG}", "newest")
    replica.await_sent()
    master.await_log("Manual failover timed out")
    master.order("SET", f"m:{TAG}", "stale")
    assert not within(QUIET_SECONDS, lambda: store.rows() != {TAG: "newest"})
    hear_again(master)
    fixture.settle()
    assert store.rows() == {TAG: "newest"}


@long
def test_forced_failover(fixture: StoreFixture) -> None:
    """a backup that wins by FORCE may lack writes, so it sets its entries aside"""
    store = fixture.own_store()
    master, backup = group_with_backup(fixture, store)
    with store.away():
        master.order("SET", f"m:{TAG}", 1)
        fixture.kill(master)
        backup.order("CLUSTER", "FAILOVER", "FORCE")
        until("the backup has won", backup.is_master)
    backup.await_store(outbox_keys=1, set_aside=1)
    assert not store.rows()


def test_migrate_times_out(fixture: StoreFixture) -> None:
    """the copy that a timed-out MIGRATE leaves at the target hides no later write, also after an eviction"""
    def follow(*words: object) -> Any:
        reply = source.ask(*words)
        return fixture.connect(target).call_all([("ASKING",), words])[1] if is_error(reply, "ASK") else reply

    store = fixture.own_store()
    source, target = fixture.store_cluster(store, BEHIND, 2)
    keys = [f"m:{TAG}evicted", f"m:{TAG}flushed"]
    source.order("MSET", keys[0], 1, keys[1], 1, f"plain{TAG}", 1)
    source.await_sent()
    target.await_takeover(SLOTS - 1)
    open_slot(source, target)
    with fixture.paused(target):
        reply = source.ask("MIGRATE", HOST, target.port, "", 0, 500, "KEYS", *keys, f"plain{TAG}")
        assert is_error(reply, "IOERR"), reply
    until("the target has its copies", lambda: target.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 3)
    assert source.ask("GET", f"plain{TAG}") == b"1"
    for key, removal in zip(keys, (("MAP.EVICT", keys[0]), ("FLUSHALL",))):
        assert follow("INCR", key) == 2
        source.await_sent()
        source.ask(*removal)
        assert follow("GET", key) == b"2"
