"""Without options, no stop and no start loses the only copy of the keys, or brings outdated ones back."""
import os
import pathlib
import shutil
import stat
import tempfile
import time
from collections.abc import Callable

from tests.harness import HOST, Fixture, Server, resp, until
from tests.harness.marks import needs
from tests.harness.needs import program
from tests.harness.requests import fill

CACHE = ["--maxmemory-policy", "allkeys-lru"]
AS_NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--pdeathsig=keep"]
REFUSAL = "the master has a new history"


def serve(fixture: Fixture, *flags: object) -> Server:
    server = fixture.add(Server(fixture.binary, ["--threads", 2, "--repl-diskless-sync-delay", 0, *flags],
                                name=fixture.next_name(), parent=fixture.folder))
    server.connect().close()
    return server


def restart(server: Server, end: Callable[[], None], flags: list[str] | None = None) -> None:
    end()
    if flags is not None:
        server.flags = ["--threads", "2", *flags]
    server.start()
    server.connect().close()


def await_idle(server: Server) -> None:
    fields = ("aof_rewrite_in_progress", "aof_rewrite_scheduled", "rdb_bgsave_in_progress")
    until("the files are written", lambda: {(field, "0") for field in fields} <= server.info("persistence").items())


def make_older(folder: pathlib.Path) -> None:
    for path in folder.iterdir():
        os.utime(path, (time.time() - 3600,) * 2)


def test_stop_keeps_keys(fixture: Fixture) -> None:
    """a server and a promoted replica keep their keys in a file that others cannot read, and a cache starts empty"""
    master, cache = serve(fixture), serve(fixture, *CACHE)
    replica = serve(fixture, "--replicaof", HOST, master.port)
    replica.await_link()
    replica.order("REPLICAOF", "NO", "ONE")
    for server, flags, value in (master, [], b"1"), (replica, [], b"1"), (cache, CACHE, None):
        server.order("SET", "key", 1)
        restart(server, server.terminate, flags)
        assert server.ask("GET", "key") == value
    assert stat.S_IMODE(os.stat(f"{master.folder}/dump.rdb").st_mode) & ~0o640 == 0
    assert os.listdir(cache.folder) == []


def test_dump_of_a_sync_is_private(fixture: Fixture) -> None:
    """others cannot read the dump.rdb that a full sync leaves"""
    replica = serve(fixture, "--replicaof", HOST, serve(fixture).port)
    replica.await_link()
    assert stat.S_IMODE(os.stat(f"{replica.folder}/dump.rdb").st_mode) & ~0o640 == 0


def test_aof_stays_on(fixture: Fixture) -> None:
    """after CONFIG SET appendonly yes, each start goes on with that AOF and its settings, also beside a newer dump"""
    for flags in [], CACHE:
        server = serve(fixture, *flags)
        server.order("SET", "order", "new")
        server.order("SAVE")
        server.order("CONFIG", "SET", "appendonly", "yes")
        await_idle(server)
        server.order("SET", "order", "paid")
        restart(server, server.terminate)
        assert server.ask("GET", "order") == b"paid"
        server.order("SET", "order", "sent")
        server.order("CONFIG", "SET", "slowlog-max-len", 7)  # On a slow disk, the reply comes before the save.
        until("the option is saved", lambda: "not saved" not in repr(server.ask("CONFIG", "ORIGINS")))
        server.kill()
        make_older(pathlib.Path(server.folder, "log"))  # as after a copy of the directory
        restart(server, server.kill)
        assert server.ask("GET", "order") == b"sent"
        assert server.ask("CONFIG", "GET", "slowlog-max-len")[1] == b"7"


def test_aof_that_the_last_run_did_not_use(fixture: Fixture) -> None:
    """a start passes over an AOF that was turned off, left out by a later run, or only written once"""
    turned_off, left_out = (serve(fixture, *CACHE, "--appendonly", "yes") for _ in range(2))
    once = serve(fixture, *CACHE)
    for server in turned_off, left_out, once:
        server.order("SET", "key", "old")
    turned_off.order("CONFIG", "SET", "appendonly", "no")
    until("the AOF is marked", pathlib.Path(turned_off.folder, "log", "off").exists)
    restart(left_out, left_out.terminate, [*CACHE, "--appendonly", "no"])
    once.ask("BGREWRITEAOF")
    await_idle(once)
    for server in turned_off, left_out, once:
        restart(server, server.terminate, CACHE)
        assert (server.ask("DBSIZE"), server.info("persistence")["aof_enabled"]) == (0, "0")
    restart(left_out, left_out.terminate, ["--appendonly", "yes"])
    assert left_out.ask("GET", "key") == b"old"


def test_aof_without_a_mark(fixture: Fixture) -> None:
    """an AOF of a release that left no mark counts, unless dump.rdb is newer"""
    for is_dump_newer, value in (False, b"logged"), (True, b"saved"):
        server = serve(fixture, "--appendonly", "yes")
        server.order("SET", "key", "saved")
        server.order("SAVE")
        server.order("SET", "key", "logged")
        server.terminate()
        (log := pathlib.Path(server.folder, "log")).joinpath("used").unlink(missing_ok=True)
        make_older(log if is_dump_newer else log.parent)
        restart(server, server.kill, [])
        assert server.ask("GET", "key") == value


def test_stop_renews_dump(fixture: Fixture) -> None:
    """after one save, no stop of a cache brings a deleted key or an old value back, unless it asks for that"""
    for flags, end, expected in ((CACHE, "SAVE", [None, b"12"]), (CACHE, "BGSAVE", [None, b"12"]),
                                 ([*CACHE, "--save", ""], "SAVE", [b"ann", b"10"]),
                                 ([*CACHE, "--shutdown-on-sigterm", "nosave"], "SAVE", [b"ann", b"10"])):
        server = serve(fixture, *flags)
        server.order("MSET", "session", "ann", "price", 10)
        server.ask(end)
        await_idle(server)
        server.ask("DEL", "session")
        for price in 11, 12:  # The second run has only loaded the file.
            server.order("SET", "price", price)
            restart(server, server.terminate)
        assert server.ask("MGET", "session", "price") == expected, flags


def test_stop_retires_dump(fixture: Fixture) -> None:
    """a dump.rdb that cannot be renewed, or that a warm restart replaces, is moved away"""
    failing, warm = serve(fixture, *CACHE), serve(fixture, "--warm-restart", "1h")
    for server in failing, warm:
        server.order("SET", "price", 10)
        server.order("SAVE")
        server.order("SET", "price", 12)
    os.mkdir(f"{failing.folder}/temp-{failing.pid}.rdb")
    for server, price in (failing, None), (warm, b"12"):
        restart(server, server.terminate)
        assert server.ask("GET", "price") == price
        restart(server, server.kill)
        assert server.ask("GET", "price") is None and os.path.exists(f"{server.folder}/dump.rdb.outdated")


def test_shared_directory(fixture: Fixture) -> None:
    """a second server leaves the dump.rdb and the AOF of a running one alone, and may have a file of its own"""
    first = serve(fixture)
    first.order("SET", "key", "first")
    first.order("SAVE")
    before = (dump := pathlib.Path(first.folder, "dump.rdb")).read_bytes()
    for flags, value in ([], b"first"), (CACHE, b"first"), (["--dbfilename", "own.rdb"], b"second"):
        second = serve(fixture, "--dir", first.folder, *flags)
        second.order("SET", "key", "second")
        restart(second, second.terminate)
        assert (second.ask("GET", "key"), dump.read_bytes()) == (value, before)
        assert ("another server uses" in second.log()) == (not flags)
        second.terminate()
    first.order("CONFIG", "SET", "appendonly", "yes")
    await_idle(first)
    second = fixture.add(Server(fixture.binary, ["--dir", first.folder], name="refused", parent=fixture.folder))
    assert second.await_exit() == 1 and "another server uses" in second.log() and "appendonly no" in second.log()


def test_log_folder_of_another_program(fixture: Fixture) -> None:
    """neither a start nor a command puts the AOF in place of another program's log/20270109.log"""
    server = serve(fixture)
    foreign = pathlib.Path(server.folder, "log", "20270109.log")
    foreign.parent.mkdir()
    foreign.write_bytes(text := b"GET /index.html 200\n")
    assert resp.is_error(server.ask("CONFIG", "SET", "appendonly", "yes"))
    server.ask("BGREWRITEAOF")
    await_idle(server)
    server.terminate()
    server.flags += ["--appendonly", "yes"]
    server.start()
    assert server.await_exit() == 1 and "another dir" in server.log()
    assert foreign.read_bytes() == text


def test_settings_of_a_running_server(fixture: Fixture) -> None:
    """a second server in the same dir leaves settings.kept alone, whether it starts or not"""
    first = serve(fixture, "--appendonly", "yes", "--user", "intern", "on", ">x")
    assert first.ask("ACL", "DELUSER", "intern") == 1
    before = (kept := pathlib.Path(first.folder, "settings.kept")).read_bytes()
    refused = fixture.add(Server(fixture.binary, ["--dir", first.folder], name="refused", parent=fixture.folder))
    assert refused.await_exit() == 1
    second = serve(fixture, "--dir", first.folder, "--appendonly", "no")
    second.order("ACL", "SETUSER", "other")
    second.terminate()
    assert kept.read_bytes() == before


@needs(program("setpriv"))
def test_read_only_directory(fixture: Fixture) -> None:
    """a server starts, takes CONFIG SET and stops there, unless it would have to go on with an AOF"""
    folder = fixture.endings.enter_context(tempfile.TemporaryDirectory(prefix="cobnut-"))  # for the user nobody
    os.chmod(folder, 0o755)
    server = fixture.adopt(Server(shutil.copy(fixture.binary, folder), name="data", parent=folder))
    restart(server, server.kill, ["--appendonly", "yes"])
    server.order("SET", "key", "saved")
    server.order("SAVE")
    server.terminate()
    for path in pathlib.Path(server.folder), *pathlib.Path(server.folder).rglob("*"):
        path.chmod(0o555)
    server.wrapper, server.flags = AS_NOBODY if os.geteuid() == 0 else [], []
    server.start()
    assert server.await_exit() == 1 and "Permission denied" in server.log() and "appendonly no" in server.log()
    for flags in [], CACHE:
        restart(server, server.kill, ["--appendonly", "no", *flags])
        assert server.ask("SET", "key", "lost", "GET") == b"saved"
        server.order("CONFIG", "SET", "maxmemory-policy", "noeviction")
        assert server.ask("CONFIG", "GET", "save")[1] == b""
        server.terminate()


def linked_pair(fixture: Fixture, *flags: object) -> tuple[Server, Server]:
    master = serve(fixture, *flags)
    replica = serve(fixture, "--replicaof", HOST, master.port, *flags)
    with master.connect() as client:
        fill(client, "old:", 100)
    until("the replica has the keys", lambda: replica.is_linked() and replica.ask("DBSIZE") == 100)
    return master, replica


def test_replica_refuses_empty_master(fixture: Fixture) -> None:
    """a replica keeps its keys while clients fill its empty master, until REPLICAOF, which holds for one sync"""
    master, replica = linked_pair(fixture)
    replica.ask("REPLICAOF", HOST, master.port)  # This is no consent to a later loss.
    restart(master, master.kill)
    replica.await_log(f"{REFUSAL} and 0 keys")
    with master.connect() as client:
        client.ok("MSET " + " ".join(f"new:{number} 1" for number in range(200)))
    replica.await_log(f"{REFUSAL} and 200 keys")
    assert replica.ask("EXISTS", "old:0") == 1
    replica.order("REPLICAOF", HOST, master.port)
    until("the replica follows", lambda: replica.is_linked() and replica.ask("DBSIZE") == 200)
    restart(master, master.kill)
    replica.await_log(f"{REFUSAL} and 0 keys, while this replica has 200")


def test_restarted_replica_refuses_empty_master(fixture: Fixture) -> None:
    """a replica that starts from its dump.rdb keeps the keys too, and can be promoted"""
    master, replica = linked_pair(fixture)
    replica.terminate()
    restart(master, master.kill)
    restart(replica, replica.kill)
    replica.await_log(REFUSAL)
    replica.order("REPLICAOF", "NO", "ONE")
    assert replica.ask("DBSIZE") == 100


def test_replica_follows_master_that_may_be_empty(fixture: Fixture) -> None:
    """a replica follows a cache, a master without the keys of an evicting map, and one whose keys have expired"""
    expiring = linked_pair(fixture, "--enable-debug-command", "yes")
    master, replica = expiring
    with master.connect() as client:
        client.ok("DEBUG SET-ACTIVE-EXPIRE 0")
        client.call_all([("PEXPIRE", f"old:{number}", 1) for number in range(100)])
    until("the keys have expired", lambda: replica.ask("EXISTS", *(f"old:{number}" for number in range(100))) == 0)
    pairs = [expiring, linked_pair(fixture, *CACHE), linked_pair(fixture, "--map", "old:* max-size 1000 eviction lru")]
    for master, _ in pairs:
        restart(master, master.kill)
    for _, replica in pairs:
        until("the replica follows", lambda: replica.ask("DBSIZE") == 0)
