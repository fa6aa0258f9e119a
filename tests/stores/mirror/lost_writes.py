"""A successor that may have lost acknowledged writes may also have lost what MAP.SYNC has promised."""
import pathlib
import shutil

from tests.harness import until
from tests.harness.fixtures.follow import SYNC
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import StoreNode, follow as replica_of
from tests.harness.preload import set_passed_seconds
from tests.harness.requests import script
from tests.harness.resp import is_error

from .ages import KEEPS_AGE, STEADY_SEARCH, await_logged_age, kill_master, mirror_in_group, steady_prices
from .fixture import COUNT, NOT_WHOLE, MirrorFixture, answer, answered
from .rules import await_whole

NEW_PRICE = 777
HOUR = 3600  # seconds


def sync_new_price(fixture: MirrorFixture, master: StoreNode) -> None:
    fixture.items.sql(f"UPDATE items SET price = {NEW_PRICE} WHERE id = 1")
    script(fixture.connect(master), SYNC)


def check_compares_first(fixture: MirrorFixture, node: StoreNode) -> None:
    """REQUIRES: the table is locked, so no pass can end."""
    fixture.connect(node).expect(COUNT, f"{NOT_WHOLE}*")


def first_price(node: StoreNode) -> int:
    return steady_prices(answered(lambda: answer(node.ask(*STEADY_SEARCH))))[1]


def test_sync_outlasts_lost_writes(fixture: MirrorFixture) -> None:
    """a replica that has missed a MAP.SYNC gives no older answer, after a promotion or a start as a master"""
    items = fixture.create()
    master = fixture.mirror("", *DURABLE)
    await_whole(master)
    await_logged_age(master)
    promoted, restarted, trusting = replicas = [replica_of(fixture, master, *DURABLE, *flags)
                                                for flags in ((), (), KEEPS_AGE)]
    until("the replica has noted its role", pathlib.Path(restarted.folder, "stores.conf").exists)
    for replica in replicas:
        replica.terminate()
    sync_new_price(fixture, master)
    master.kill()
    restarted.flags = [*restarted.flags, "--replicaof", "no", "one"]
    with items.locked():
        for replica in replicas:
            replica.start()
            replica.connect().close()
            replica.order("REPLICAOF", "NO", "ONE")
        assert first_price(trusting) != NEW_PRICE
        check_compares_first(fixture, promoted)
        check_compares_first(fixture, restarted)
    assert first_price(promoted) == first_price(restarted) == NEW_PRICE


def test_sync_outlasts_snapshot(fixture: MirrorFixture) -> None:
    """a start from a snapshot that is older than a MAP.SYNC gives no older answer"""
    def has_saved_age() -> bool:
        node.order("SAVE")
        return b"mirror:m:" in pathlib.Path(node.folder, "dump.rdb").read_bytes()

    items = fixture.create()
    node = fixture.mirror("", "--save", "3600 1")
    until("the snapshot has the age", has_saved_age)
    sync_new_price(fixture, node)
    with items.locked():
        node.restart(node.kill).close()
        check_compares_first(fixture, node)
    assert first_price(node) == NEW_PRICE


def test_sync_outlasts_backup(fixture: MirrorFixture) -> None:
    """a start from a BACKUP that is older than a MAP.SYNC gives no older answer"""
    items = fixture.create()
    node = fixture.mirror("", *DURABLE)
    await_whole(node)
    await_logged_age(node)
    node.order("BACKUP", "early")
    sync_new_price(fixture, node)
    node.terminate()
    folder = pathlib.Path(node.folder)
    shutil.rmtree(folder / "log")
    shutil.copytree(folder / "backups/early", folder / "log")
    with items.locked():
        node.restart(node.kill).close()
        check_compares_first(fixture, node)
    assert first_price(node) == NEW_PRICE


def test_sync_outlasts_copied_directory(fixture: MirrorFixture) -> None:
    """the same holds for a copy of a running server's directory, which has no mark"""
    items = fixture.create()
    node = fixture.mirror("", *DURABLE)
    await_whole(node)
    await_logged_age(node)
    original = pathlib.Path(node.folder)
    until("the server has noted its directory", (original / "stores.conf").exists)
    node.folder = shutil.copytree(original, f"{original}.copy")
    sync_new_price(fixture, node)
    with items.locked():
        node.restart(node.kill).close()
        check_compares_first(fixture, node)
    assert first_price(node) == NEW_PRICE


def test_group_that_may_lose_writes(fixture: MirrorFixture) -> None:
    """with fail-on-indeterminate no, the successor of a killed master compares its rows before it answers"""
    items = fixture.create()
    group = mirror_in_group(fixture, "--fail-on-indeterminate", "no")
    with items.locked():
        former = kill_master(group)
        until("another member leads", lambda: group.master() is not former)
        assert is_error(reply := group.master().ask(*STEADY_SEARCH), NOT_WHOLE), reply
    steady_prices(answered(lambda: answer(group.master().ask(*STEADY_SEARCH))))


def test_age_after_power_failure(fixture: MirrorFixture) -> None:
    """after a reboot, a mirror keeps its age if the stop was graceful, or if each write has waited for the disk"""
    items, clock = fixture.create(), fixture.clock()
    cases = [("always", StoreNode.kill, True), ("everysec", StoreNode.terminate, True),
             ("everysec", StoreNode.kill, False)]
    for boots, (fsync, end, keeps_age) in enumerate(cases, 1):
        node = fixture.mirror("", *DURABLE, "--appendfsync", fsync)
        await_whole(node)
        await_logged_age(node)
        with items.locked():
            end(node)
            set_passed_seconds(clock, -boots * HOUR)  # Only a reboot sets the boot clock back.
            node.restart(node.kill).close()
            if keeps_age:
                node.await_store(mirror_serving=1)
            else:
                check_compares_first(fixture, node)
        node.kill()
