"""Clusters with backups and without a log that stop under write-behind."""
from tests.harness import Client, until
from tests.harness.fixtures.databases import OwnStore
from tests.harness.fixtures.stores import BEHIND, StoreFixture, StoreNode
from tests.harness.marks import long
from tests.harness.requests import fill
from tests.harness.resp import is_error
from tests.harness.slots import THIRDS, tag_of

Groups = tuple[list[StoreNode], list[StoreNode]]  # the masters, and their backups
TAGS = [tag_of(slots[0] + 10) for slots in THIRDS]


def groups_with_entries(fixture: StoreFixture, store: OwnStore, count: int, followed: list[int]) -> Groups:
    """Each master has 20 acknowledged writes that it sends only when it stops."""
    fixture.flags += ["--backup-count", "1"]
    nodes = fixture.store_cluster(store, BEHIND, count + len(followed), followed)
    masters = nodes[:count]
    for number in followed:
        wanted = {"cluster_backups_missing": "0", "cluster_roster_settled": "1", "cluster_serving": "1"}
        until("the master has its backup", lambda: wanted.items() <= masters[number].info("cluster").items())
    for master, tag in zip(masters, TAGS):
        master.delay_writes(f"m:{tag}none")
        fill(fixture.connect(master), f"m:{tag}", 20, "acknowledged")
    return masters, nodes[count:]


def write_in_vain(fixture: StoreFixture, master: StoreNode, tag: str) -> Client:
    """No backup confirms these changes. One of them replaces the entry of an acknowledged write."""
    before = master.calls("mset")
    client = fixture.begin(master, f"MSET m:{tag}0 later m:{tag}new later")
    until("the write has run", lambda: master.calls("mset") > before)
    return client


def await_ends(fixture: StoreFixture, store: OwnStore, count: int) -> None:
    for node in fixture.nodes:
        node.await_clean_exit()
        node.is_killed = True
    rows = store.rows()
    for tag in TAGS[:count]:
        assert rows.get(f"{tag}0") in ("acknowledged", "later"), rows
        assert all(rows.get(f"{tag}{number}") == "acknowledged" for number in range(1, 20)), rows


def test_backup_stops_first(fixture: StoreFixture) -> None:
    """a master whose only backup has gone still sends all acknowledged writes, and ends"""
    store = fixture.own_store()
    (master,), (backup,) = groups_with_entries(fixture, store, 1, [0])
    backup.terminate()
    write_in_vain(fixture, master, TAGS[0])
    master.process.terminate()
    await_ends(fixture, store, 1)


@long
def test_all_nodes_stop(fixture: StoreFixture) -> None:
    """three groups stop and send all acknowledged writes, though the last master would wait for a copy"""
    store = fixture.own_store()
    fixture.flags += ["--cluster-node-timeout", "4000"]
    masters, backups = groups_with_entries(fixture, store, 3, [0, 1, 2])
    masters[-1].order("CONFIG", "SET", "shutdown-timeout", 5)
    for node in backups[:-1]:
        node.process.terminate()
    backups[-1].pause()
    write_in_vain(fixture, masters[-1], TAGS[2])
    for node in masters:
        node.process.terminate()
    masters[-1].await_clean_exit()
    backups[-1].process.terminate()
    backups[-1].resume()
    await_ends(fixture, store, 3)


def test_one_master_stops(fixture: StoreFixture) -> None:
    """a write that waits for the outbox of a stopping master is redirected to its successor"""
    store = fixture.own_store()
    (master, *_), (backup,) = groups_with_entries(fixture, store, 3, [0])
    with store.holding("EXEC") as hold:
        master.process.terminate()
        hold.wait()
        writer = fixture.begin(master, f"SET m:{TAGS[0]}1 later")
    assert is_error(reply := writer.read(), "MOVED"), reply
    master.await_clean_exit()
    master.is_killed = True
    assert backup.is_master() and len(store.rows()) == 20
