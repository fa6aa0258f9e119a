"""The procedures of backup.md, without Sentinel."""
from __future__ import annotations

import os
import pathlib

from tests.harness import Fixture, Server, until
from tests.harness.archive import Listing
from tests.harness.cluster import Cluster
from tests.harness.slots import SLOTS

from .procedure import BACKUP, Operator, await_rewrite, blocks_of, start_server

WITH_AOF = ["--appendonly", "yes"]


def back_up(operator: Operator, server: Server, way: int = 0) -> str:
    """Follows one of the blocks of "Backing up" a week after the last time. Returns the backup's name."""
    before = set(os.listdir(operator.backups))
    operator.pass_week()
    operator.follow(blocks_of(BACKUP, "Backing up")[way], server)
    (name,) = set(os.listdir(operator.backups)) - before
    return name.removesuffix(".rdb")


def restore(operator: Operator, server: Server, name: str, way: int = 0) -> None:
    operator.pass_week()
    operator.set(name=name)
    operator.follow(blocks_of(BACKUP, "Restoring a stopped server")[way], server)


def check_weeks(operator: Operator, server: Server, way: int) -> None:
    names = {}
    for week in (b"1", b"2"):
        server.order("SET", "week", week)
        names[week] = back_up(operator, server, way)
    for week in (b"2", b"1", b"2"):
        server.order("MSET", "week", "later", "other", "key")
        restore(operator, server, names[week], way)
        assert server.ask("MGET", "week", "other") == [week, None]


def test_backup(fixture: Fixture) -> None:
    """each of two backups brings back its own week, in each of three restores"""
    check_weeks(Operator(fixture), start_server(fixture, fixture.binary, flags=WITH_AOF), way=0)


def test_backup_of_the_same_name(fixture: Fixture) -> None:
    """a backup whose name is taken fails, and changes nothing of the earlier one"""
    operator, server = Operator(fixture), start_server(fixture, fixture.binary, flags=WITH_AOF)
    operator.terminal.type("date() { echo monday; }\n")
    copy = pathlib.Path(operator.backups, back_up(operator, server))
    files = sorted(copy.iterdir())
    try:
        operator.follow(blocks_of(BACKUP, "Backing up")[0], server)
    except AssertionError as error:
        assert "File exists" in str(error) and sorted(copy.iterdir()) == files, error
    else:
        raise AssertionError("the second backup reports no error")


def test_snapshot(fixture: Fixture) -> None:
    """each backup by `redis-cli --rdb` brings back its own week, on a server with save points or with the AOF"""
    operator = Operator(fixture)
    for flags in (["--save", "3600 1"], WITH_AOF):
        check_weeks(operator, start_server(fixture, fixture.binary, flags=flags), way=1)


def test_restore_into_running_master(fixture: Fixture) -> None:
    """a backup and a snapshot bring their values back to a master and its replica, and later keys stay"""
    operator, master = Operator(fixture), start_server(fixture, fixture.binary, flags=WITH_AOF)
    replica = start_server(fixture, fixture.binary, master)
    for way, ending in enumerate(("", ".rdb")):
        master.order("MSET", "changed", way, "deleted", way)
        operator.set(name=back_up(operator, master, way) + ending)
        master.order("MSET", "changed", "wrong", "later", "key")
        assert master.ask("DEL", "deleted") == 1
        operator.follow(blocks_of(BACKUP, "Restoring into a running server")[0], master, {6379: master})
        until("the replica has the restored values",
              lambda: replica.ask("MGET", "changed", "deleted", "later") == [b"%d" % way, b"%d" % way, b"key"])


def test_restore_in_cluster(fixture: Fixture, backup_count: int = 0) -> None:
    """a restored master stays the master, and its replica gets the restored keys"""
    operator, cluster = Operator(fixture), Cluster([fixture.binary], fixture.folder)
    fixture.endings.enter_context(cluster.endings)
    cluster.flags += [*WITH_AOF, "--min-free-disk", "0", "--backup-count", str(backup_count)]
    master, replica = cluster.form_groups([range(SLOTS)], [0])
    fixture.servers += cluster.servers
    for week in (b"1", b"2"):
        until("the master takes writes", lambda: master.ask("SET", "week", week) == b"OK")
        name = back_up(operator, master)
        master.order("FLUSHALL")
        replica.terminate()
        os.rename(f"{replica.folder}/log", f"{replica.folder}/log.{name}")
        restore(operator, master, name)
        replica.start()
        cluster.settle()
        until("the master serves the restored key", lambda: master.ask("GET", "week") == week)
        until("the replica has it too", lambda: replica.ask("DBSIZE") == 1)


def test_restore_with_synchronous_replica(fixture: Fixture) -> None:
    """with `backup-count 1`, a restored master stays the master, and its replica gets the restored keys"""
    test_restore_in_cluster(fixture, backup_count=1)


def flushes_in_new_backup(operator: Operator, server: Server) -> list[str]:
    back_up(operator, server)
    listing = Listing(operator.follow(blocks_of(BACKUP, "Undoing a FLUSHALL")[0], server))
    return [flush.point for flush in listing.flushes]


def test_undoing_a_flush(fixture: Fixture) -> None:
    """the keys return after FLUSHALL, and after FLUSHDB in a transaction. After a compaction no flush is found"""
    operator, server = Operator(fixture), start_server(fixture, fixture.binary, flags=WITH_AOF)
    keys = [b"FLUSHALL", *(b"%d" % number for number in range(300))]
    for week, flush in enumerate(("FLUSHALL", "MULTI; DEL 1; flushdb async; EXEC")):
        with server.connect() as client:
            client.ok(f"SELECT {week}")
            client.call_all([("SET", key, key) for key in keys])
            lines = f"{flush}; SET later 1; BACKUP begins-a-file-{week}; SET latest 1"
            client.call_all([line.split() for line in lines.split(";")])
        point = flushes_in_new_backup(operator, server)[-1]
        operator.follow(f"point={point}\n" + blocks_of(BACKUP, "Undoing a FLUSHALL")[1], server, {6379: server})
        with server.connect() as client:
            client.ok(f"SELECT {week}")
            assert client.call("MGET", *keys, "later", "latest") == [*keys, b"1", b"1"]
    server.order("FLUSHALL")
    server.ask("BGREWRITEAOF")
    await_rewrite(server)
    assert flushes_in_new_backup(operator, server) == []
