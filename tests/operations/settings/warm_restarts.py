"""warm-restart: a graceful stop leaves the keys for one start."""
import os
import time

from tests.harness import until
from tests.harness.fixtures.databases import BAD, SqliteTable
from tests.harness.requests import fields_of, fill, script
from tests.harness.small_disk import SmallDisk

from .fixture import UNSAVED, Configured, Settings

WARM, SNAPSHOT = UNSAVED + "warm-restart 1h\n", "warm-restart.rdb"


def stopped_with_keys(fixture: Settings, text: str = WARM) -> Configured:
    server = fixture.serve(text)
    fill(fixture.connect(server), "key:", 100)
    server.stop()
    return server


def test_keys_outlive_one_stop(fixture: Settings) -> None:
    """a stop keeps keys and TTLs, and a later kill brings no old value back"""
    server = fixture.serve(WARM)
    fixture.connect(server).ok("SET price old EX 3600")
    server.stop()
    server.restart()
    script(fixture.connect(server), "GET price -> old\nSET price new KEEPTTL -> OK\nPERSIST price -> 1")
    server.restart()
    assert server.ask("DBSIZE") == 0
    assert not list(server.path("").iterdir())


def test_snapshot_is_dropped(fixture: Settings) -> None:
    """a start is cold if the snapshot is too old or damaged, or if the option is off by then"""
    old, damaged, off = (stopped_with_keys(fixture) for _ in range(3))
    os.utime(old.path(SNAPSHOT), (0, time.time() - 7200))
    os.truncate(damaged.path(SNAPSHOT), damaged.path(SNAPSHOT).stat().st_size - 20)
    off.write(UNSAVED)
    for server in (old, damaged, off):
        server.restart()
        assert server.ask("DBSIZE") == 0
        assert not server.path(SNAPSHOT).exists()


def test_stop_without_snapshot(fixture: Settings) -> None:
    """NOSAVE leaves none, the AOF and save points need none, and a full disk does not prevent the stop"""
    for text in ("appendonly yes\n", "save 3600 1\n"):
        server = stopped_with_keys(fixture, WARM + text)
        assert not server.path(SNAPSHOT).exists() and "warm-restart has no effect" in server.log()
    assert not stopped_with_keys(fixture, WARM + "shutdown-on-sigterm nosave\n").path(SNAPSHOT).exists()
    server = fixture.create(WARM)
    with SmallDisk(server.folder).mounted(1 << 20) as disk:
        server.restart()
        fill(fixture.connect(server), "key:", 100)
        disk.fill()
        server.terminate()
        assert "the next start will be cold" in server.log()


def test_changed_store_drops_its_keys(fixture: Settings) -> None:
    """after a stop, a map with another table reads that one, and all other keys stay"""
    table = SqliteTable(fixture.folder, fixture.endings)
    table.put({"m:1": "first", "n:1": "first"})
    table.sql("CREATE TABLE others (id text PRIMARY KEY, body text, expires bigint);"
              "INSERT INTO others VALUES ('m:1', 'second', NULL)")
    server = fixture.serve(f'{WARM}map "m:*" {table.fields()}\nmap "n:*" {table.fields()}\n')
    script(fixture.connect(server), "GET m:1 -> first\nGET n:1 -> first\nSET plain 1 -> OK")
    server.stop()
    server.write(f'{WARM}map "m:*" {table.fields("others")}\nmap "n:*" {table.fields()}\n')
    server.restart()
    script(fixture.connect(server), "DBSIZE -> 2\nGET m:1 -> second")


def test_pending_write_outlives_changed_store(fixture: Settings) -> None:
    """a write that the database has refused is still there after a stop, although the map has another table"""
    table = SqliteTable(fixture.folder, fixture.endings)
    table.sql("CREATE TABLE others (id text PRIMARY KEY, body text, expires bigint)")
    server = fixture.serve(f'{WARM}map "m:*" {table.fields()} write behind\n')
    fixture.connect(server).ok(f"SET m:1 {BAD}")
    until("the write is set aside", lambda: fields_of(server.ask("MAP.STORE", "m:*"))["set-aside"] == 1)
    server.stop()
    server.write(f'{WARM}map "m:*" {table.fields("others")} write behind\n')
    server.restart()
    assert server.ask("MAP.STORE", "m:*", "RETRY") == 1
    until("the row is stored", lambda: table.sql("SELECT body FROM others") == [BAD])
