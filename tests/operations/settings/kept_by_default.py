"""A server with the AOF keeps its settings, although no option asks for that."""
import hashlib
import pathlib
import shutil

from tests.harness import WAIT_SECONDS, Client, archive, resp, until
from tests.harness.preload import Disk, disk_switch
from tests.harness.requests import lines, run
from tests.harness.server import READY
from tests.harness.small_disk import SmallDisk

from .fixture import UNSAVED, Configured, Settings

AOF = UNSAVED + "appendonly yes\n"
GONE = "user gone on >pw\n"


def test_unchanged_flag_loses(fixture: Settings) -> None:
    """a change outlives a start with the same flags, and a changed flag wins"""
    server = fixture.serve(AOF, ["--maxmemory", "50mb", "--maxmemory-policy", "allkeys-lru",
                                 "--user", "gone", "on", ">pw"])
    run(fixture.connect(server), lines("CONFIG SET maxmemory-policy noeviction maxmemory 100mb;"
                                       "CONFIG SET import-mode yes; ACL DELUSER gone"))
    server.restart()
    assert [server.option(name) for name in ("maxmemory", "maxmemory-policy", "import-mode")] == [
        str(100 << 20), "noeviction", "no"]
    assert server.origins()["maxmemory"] == "kept" and not server.admits("gone", "pw")
    server.flags += ["--maxmemory", "60mb"]
    server.restart()
    assert (server.option("maxmemory"), server.option("maxmemory-policy")) == (str(60 << 20), "noeviction")


def test_unchanged_input_loses(fixture: Settings) -> None:
    """the old password on standard input stays revoked, and a new one there counts"""
    server, password = fixture.create(AOF, ["-"]), pathlib.Path(fixture.folder, "input")
    server.wrapper = ["sh", "-c", 'exec "$@" < "$0"', str(password)]

    def start(text: str) -> list[str]:
        server.kill()
        password.write_text(f"requirepass {text}\n", encoding="ascii")
        server.start()
        server.await_listening()
        return [word for word in ("old", "new", "edited") if server.admits("default", word)]

    assert start("old") == ["old"]
    with Client(server.port) as client:
        client.ok("AUTH old", "CONFIG SET requirepass new")
    assert start("old") == ["new"]
    assert start("edited") == ["edited"]


def test_transaction_is_kept(fixture: Settings) -> None:
    """the changes of a transaction are in force for its next command, and saved before the reply to EXEC"""
    server = fixture.serve(AOF + GONE)
    replies = run(fixture.connect(server),
                  lines("MULTI; CONFIG SET timeout 200; CONFIG GET timeout; ACL DELUSER gone; EXEC"))
    assert replies[-1] == [b"OK", [b"timeout", b"200"], 1]
    server.restart()
    assert server.option("timeout") == "200" and not server.admits("gone", "pw")


def test_keeping_begins_with_aof(fixture: Settings) -> None:
    """turning the AOF on, by a command or a reload, keeps the earlier changes too; turning it off is not kept"""
    for by_command in True, False:
        server = fixture.serve(UNSAVED + "appendonly no\n" + GONE)
        run(fixture.connect(server), lines("CONFIG SET timeout 200; ACL DELUSER gone"))
        if by_command:
            server.order("CONFIG", "SET", "appendonly", "yes")
        else:
            server.reload(AOF + GONE)
        server.order("MAP.SET", "job:*", "eviction", "none")
        server.restart()
        assert server.option("appendonly") == "yes" and server.option("timeout") == "200"
        assert server.ask("MAP.LIST") == [b"job:*"] and not server.admits("gone", "pw")
        server.order("CONFIG", "SET", "appendonly", "no")
        server.stop()
        server.restart()
        assert server.option("appendonly") == ("yes" if "appendonly yes" in server.read() else "no")
        assert not server.admits("gone", "pw")


def test_reload_names_keeping(fixture: Settings) -> None:
    """a server that has started with keep-settings no says that it keeps nothing before a restart"""
    server = fixture.serve(UNSAVED + "appendonly no\nkeep-settings no\n")
    server.reload(UNSAVED + "appendonly no\n")
    assert server.reload(AOF)[1] == ["keep-settings"] and server.option("keep-settings") == "no"


def test_changes_on_full_disk(fixture: Settings) -> None:
    """changes are in force at once, and saved when there is room; that of a user is not acknowledged before"""
    server = fixture.create(AOF + GONE + "min-free-disk 0\n")
    with SmallDisk(server.folder).mounted(4 << 20) as disk:
        server.restart()
        disk.fill()
        server.order("CONFIG", "SET", "timeout", 200)
        assert "it is not saved yet" in repr(server.ask("CONFIG", "ORIGINS"))
        assert resp.is_error(server.ask("ACL", "DELUSER", "gone"), "INDETERMINATE")
        assert not server.admits("gone", "pw")
        disk.filler.unlink()
        until("they are saved", lambda: "not saved" not in repr(server.ask("CONFIG", "ORIGINS")))
        server.restart()
        assert server.option("timeout") == "200" and not server.admits("gone", "pw")
        server.stop()


def test_changes_on_stalled_disk(fixture: Settings) -> None:
    """CONFIG SET is answered while the disk hangs; a deleted user is gone at once, and its reply waits"""
    server, disk = fixture.create(AOF + GONE), Disk(disk_switch(f"{fixture.folder}/fault"))
    server.environment |= disk.switch.environment
    server.restart()
    with server.connect(WAIT_SECONDS) as waiter, server.connect(WAIT_SECONDS) as operator:
        disk.set_state(Disk.NEXT_STOPS)
        waiter.send_requests([["ACL", "DELUSER", "gone"]])
        until("the user is gone", lambda: not server.admits("gone", "pw"))
        operator.ok("CONFIG SET timeout 200", "CONFIG SET maxmemory 1gb")
        assert not waiter.has_input()
        until("the disk hangs", disk.standing_call)
        disk.set_state(Disk.FREE)
        assert waiter.read() == 1
    server.restart()
    assert server.option("timeout") == "200" and not server.admits("gone", "pw")


def test_change_while_loading(fixture: Settings) -> None:
    """what is changed while the keys load is kept"""
    server = fixture.serve(AOF + GONE)
    server.order("SET", "key", "value")
    server.stop()
    pathlib.Path(server.log_path).unlink()
    server.flags += ["--key-load-delay", "2000000000"]
    server.start()
    server.await_listening()
    with Client(server.port) as client:
        run(client, lines("ACL DELUSER gone; CONFIG SET timeout 200 key-load-delay 0"))
    server.await_log(READY)
    server.stop()
    del server.flags[-2:]
    server.restart()
    assert server.option("timeout") == "200" and not server.admits("gone", "pw")


def restored_backup(fixture: Settings, source: Configured, name: str) -> Configured:
    """Returns a server that is not started."""
    source.order("BACKUP", name)
    target = fixture.create(AOF + GONE)
    shutil.copytree(source.path("backups") / name, target.path("log"))
    return target


def test_restore_needs_its_users(fixture: Settings) -> None:
    """a restore stops for a deleted user or a changed password, and starts with the file or the flag"""
    source = fixture.serve(AOF + GONE)
    run(fixture.connect(source), lines("SET key value; CONFIG SET timeout 200"))
    restored_backup(fixture, source, "options").restart()
    source.order("ACL", "SETUSER", "gone", "<pw", ">secret")
    target = restored_backup(fixture, source, "password")
    assert not any(hashlib.sha256(b"secret").hexdigest().encode() in path.read_bytes()
                   for path in target.path("log").glob("*.log"))
    assert "--restored-users configured" in target.refused_start()
    target.flags += ["--restored-users", "configured"]
    target.restart()
    assert target.admits("gone", "pw") and target.ask("GET", "key") == b"value"
    assert source.ask("ACL", "DELUSER", "gone") == 1
    target = restored_backup(fixture, source, "deletion")
    assert "settings.kept" in target.refused_start()
    shutil.copy(source.path("settings.kept"), target.folder)
    target.restart()
    assert not target.admits("gone", "pw")


def test_settings_in_backups(fixture: Settings) -> None:
    """a backup after a compaction and the archive bring users, maps and shared options back, and no local option"""
    url = pathlib.Path(fixture.folder, "archive")
    url.mkdir()
    source = fixture.serve(AOF + GONE + f"settings-in-backups yes\narchive-url {url}\narchive-interval 100ms\n")
    run(fixture.connect(source), lines("CONFIG SET timeout 200 maxmemory 1gb; MAP.SET job:* eviction none;"
                                       "ACL DELUSER gone; SET key value; BGREWRITEAOF"))
    until("the compaction has ended", lambda: source.info("persistence").items() >= {
        "aof_rewrite_scheduled": "0", "aof_rewrite_in_progress": "0"}.items())
    of_backup, of_archive = restored_backup(fixture, source, "all"), fixture.create(AOF + GONE)
    archive.await_archived(source)
    source.stop()
    assert archive.try_restore(fixture.binary, url, of_archive.folder).returncode == 0
    for target in (of_backup, of_archive) * 2:
        target.restart()
        assert not target.admits("gone", "pw") and target.ask("MAP.LIST") == [b"job:*"]
        assert target.option("timeout") == "200" and target.option("maxmemory") != str(1 << 30)
