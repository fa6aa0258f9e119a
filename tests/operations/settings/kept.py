"""keep-settings at a server that is in no group."""
import hashlib
import stat

from tests.harness import Client
from tests.harness.fixtures.databases import SqliteTable
from tests.harness.marks import smoke
from tests.harness.requests import fields_of, lines, run, script
from tests.harness.server import READY

from .fixture import KEEPS, UNSAVED, Configured, Settings

QUESTIONS = lines("CONFIG GET timeout maxmemory notify-keyspace-events; ACL LIST; MAP.LIST; MAP.GET new:*")
FILE = KEEPS + 'timeout 100\nuser gone on >pw\nuser app on >old\nmap "gone:*" ttl 1m\n'
CHANGES = lines("CONFIG SET timeout 200 maxmemory 1gb notify-keyspace-events Egx; ACL DELUSER gone; MAP.DEL gone:*;"
                "ACL SETUSER app <old >new ~app:* (+get); MAP.SET new:* ttl 5m max-size 10%")


@smoke
def test_changes_outlive_kill(fixture: Settings) -> None:
    """changed and deleted users, maps and options outlive a kill without the AOF, and the file stays as it is"""
    server = fixture.serve(FILE)
    run(fixture.connect(server), CHANGES)
    before = run(fixture.connect(server), QUESTIONS)
    server.restart()
    assert run(fixture.connect(server), QUESTIONS) == before
    assert server.admits("app", "new") and not server.admits("app", "old") and not server.admits("gone", "pw")
    assert {server.origins()[name] for name in ("timeout", "gone", "app", "gone:*", "new:*")} == {"kept"}
    assert server.read() == FILE
    assert stat.S_IMODE(server.path("settings.kept").stat().st_mode) == 0o600


def test_nothing_is_kept_without_aof(fixture: Settings) -> None:
    """without the AOF and the option no file is written, and a transaction may change settings"""
    server = fixture.serve(FILE.replace(KEEPS, UNSAVED))
    run(fixture.connect(server), [["MULTI"], *CHANGES[:2], ["EXEC"], *CHANGES[2:]])
    assert server.origins()["timeout"] == "runtime"
    server.restart()
    assert server.option("timeout") == "100" and server.admits("gone", "pw")
    assert not list(server.path("").iterdir())


def test_edit_outranks_kept_setting(fixture: Settings) -> None:
    """an edited entry counts again, after a reload and after a start, and also when the edit is undone"""
    server = fixture.serve(FILE)
    run(fixture.connect(server), CHANGES)
    assert server.reload(FILE.replace("timeout 100", "timeout 300"))[0] == ["timeout"]
    server.write(FILE.replace("user app on >old\n", ""))
    server.restart()
    assert server.option("timeout") == "100" and server.option("maxmemory") == str(1 << 30)
    assert server.ask("ACL", "USERS") == [b"default"]
    server.stop()
    server.write(FILE)
    server.restart()
    assert server.admits("app", "old") and not server.admits("app", "new")


def test_new_rules_revive_no_password(fixture: Settings) -> None:
    """an edit of a user's permissions leaves its kept password, after a reload and after a start"""
    server = fixture.serve(FILE)
    run(fixture.connect(server), CHANGES)
    assert server.reload(FILE.replace("app on >old", "app on >old ~cart:*"))[0] == ["user app"]
    for pattern in ("~app:* ~cart:*", "~page:*", "~page:*"):
        assert server.admits("app", "new") and not server.admits("app", "old")
        assert fields_of(server.ask("ACL", "GETUSER", "app"))["keys"] == pattern
        server.write(FILE.replace("app on >old", "app on >old ~page:*"))
        server.restart()
    server.reload(FILE.replace("app on >old", "app on >edited"))
    assert server.admits("app", "edited") and not server.admits("app", "new")


def test_requirepass_beside_a_line_for_default(fixture: Settings) -> None:
    """writing the rotated password into requirepass does not revive the one in the line of `default`"""
    file = KEEPS + "user default on >old ~* &* +@all\nrequirepass {}\n"
    server = fixture.create(file.format("old"))
    server.start()
    server.await_log(READY)
    client = fixture.endings.enter_context(Client(server.port))
    run(client, [["AUTH", "old"], ["CONFIG", "SET", "requirepass", "new"]])
    server.write(file.format("new"))
    run(client, [["CONFIG", "RELOAD"]])
    assert server.admits("default", "new") and not server.admits("default", "old")
    server.kill()
    server.start()
    server.await_listening()
    assert server.admits("default", "new") and not server.admits("default", "old")


def test_forget_and_export(fixture: Settings) -> None:
    """a forgotten setting has the file's value at once, and the exported ones are a file with the same effect"""
    server = fixture.serve(FILE)
    client = fixture.connect(server)
    run(client, CHANGES)
    copy = fixture.serve(server.text("CONFIG", "EXPORT"))
    assert run(fixture.connect(copy), QUESTIONS) == run(client, QUESTIONS)
    script(client, """CONFIG FORGET OPTION TIMEOUT -> 1
                      CONFIG FORGET OPTION timeout -> 0
                      CONFIG FORGET USER gone -> 1
                      CONFIG FORGET MAP new:* -> 1
                      CONFIG FORGET OPTION nothing -> 0
                      CONFIG FORGET KEY x -> ERR syntax error""")
    for _ in range(2):
        assert server.option("timeout") == "100" and server.admits("gone", "pw") and server.ask("MAP.LIST") == []
        server.restart()


def test_acl_load_is_kept(fixture: Settings) -> None:
    """ACL LOAD applies an edit and deletes the users that the file lacks, and ACL SAVE makes them the file's"""
    server = fixture.create(KEEPS + "aclfile users.acl\n")
    server.path("users.acl").write_text("user app on >one\n")
    server.restart()
    fixture.connect(server).ok("ACL SETUSER app >two", "ACL SETUSER made on >pw")
    server.path("users.acl").write_text("user app on >three\n")
    server.order("ACL", "LOAD")
    server.restart()
    assert server.ask("ACL", "USERS") == [b"app", b"default"] and not server.admits("app", "two")
    assert server.admits("app", "three")
    fixture.connect(server).ok("ACL SETUSER made on >pw", "ACL SAVE", "ACL SETUSER made >more")
    server.restart()
    assert server.admits("made", "more")


def test_kept_map_has_its_pending_writes(fixture: Settings) -> None:
    """a map that only a command has made stores its pending writes after a kill"""
    table = SqliteTable(fixture.folder, fixture.endings)
    server = fixture.serve(KEEPS + "appendonly yes\nappendfsync always\nenable-protected-configs local\n")
    fixture.connect(server).ok(f"MAP.SET m:* {table.fields()} write behind write-delay 1h", "SET m:1 pending")
    server.restart()
    server.stop()
    assert table.rows() == {"m:1": "pending"}


def test_damaged_file_stops_start(fixture: Settings) -> None:
    """the message names the flag that starts without the file, which is then moved away"""
    server = fixture.serve(FILE)
    run(fixture.connect(server), CHANGES)
    server.stop()
    whole = server.path("settings.kept").read_bytes()
    for damaged in (b"", whole[:-50], whole.replace(b'"200"', b'"201"')):
        server.path("settings.kept").write_bytes(damaged)
        assert "--load-kept-settings no" in server.refused_start()
        assert "--load-kept-settings no" in server.refused_start("--check-config")
    server.flags += ["--load-kept-settings", "no"]
    server.restart()
    assert server.admits("gone", "pw")
    assert server.path("settings.kept.old").exists()


def test_lost_settings_are_reported(fixture: Settings) -> None:
    """a start warns if it has the data but not their settings, or if it ignores the file"""
    server = fixture.serve(FILE + "save 3600 1\n")
    run(fixture.connect(server), CHANGES)
    server.stop()
    server.flags += ["--keep-settings", "no"]
    server.restart()
    server.await_log("settings.kept is ignored")
    del server.flags[-2:]
    server.path("settings.kept").unlink()
    server.restart()
    server.await_log("kept settings that this server lacks")


def test_kept_change_in_pipeline(fixture: Settings) -> None:
    """the next command of a pipeline sees the change, and a user may delete itself"""
    server = fixture.serve(KEEPS + "user admin on >pw ~* +@all\n")
    client = fixture.connect(server)
    assert run(client, lines("MAP.SET m:* ttl 1h; SET m:1 x; TTL m:1"))[-1] > 0
    with server.client("admin") as admin:
        admin.expect("ACL DELUSER admin", "1")
        assert admin.is_closed()


def test_new_password_keeps_other_rules(fixture: Settings) -> None:
    """`default` stays off when requirepass is edited, removed or forgotten, or when a flag gives it"""
    admin = KEEPS + "user admin on >pw ~* +@all\n"
    server = fixture.create(admin + "requirepass old\n")

    def check_default(password: str, *commands: str) -> None:
        with server.client("admin") as client:
            run(client, [command.split() for command in commands])
            user = fields_of(client.call("ACL", "GETUSER", "default"))
        assert b"off" in user["flags"]
        assert user["passwords"] == [hashlib.sha256(password.encode()).hexdigest().encode()] * bool(password)

    def restart(text: str, *flags: str) -> None:
        server.kill()
        server.write(admin + text)
        server.flags += flags
        server.start()
        server.await_listening()

    restart("requirepass old\n")
    check_default("old", "ACL SETUSER default off")
    server.write(admin + "requirepass new\n")
    check_default("new", "CONFIG RELOAD")
    check_default("new", "CONFIG SET requirepass other", "CONFIG FORGET OPTION requirepass")
    restart("")
    check_default("")
    restart("", "--requirepass", "flag")
    check_default("flag")


def test_other_edit_revives_no_user(fixture: Settings) -> None:
    """acl-pubsub-default changes the file's users, but does not undo what commands have done to them"""
    server = fixture.serve(FILE + "user plain on >pw\n")
    run(fixture.connect(server), CHANGES)
    assert server.reload(server.read() + "acl-pubsub-default allchannels\n")[0] == ["acl-pubsub-default", "user plain"]
    for _ in range(2):
        assert not server.admits("gone", "pw") and not server.admits("app", "old")
        server.restart()


def test_command_outranks_earlier_edit(fixture: Settings) -> None:
    """an edit that no reload has applied does not undo a later command, unless it removes a user"""
    for apply in (Configured.restart, lambda server: server.reload(server.read())):
        server = fixture.serve(FILE)
        server.write(KEEPS + "timeout 150\nuser gone on >pw +ping\n")
        run(fixture.connect(server), CHANGES)
        server.await_log("a command has changed timeout, so its earlier edit in the file is ignored")
        apply(server)
        assert server.option("timeout") == "200" and server.ask("ACL", "USERS") == [b"default"]


def test_unfit_kept_map_stops_start(fixture: Settings) -> None:
    """a server does not start without a kept map, whose writes would never reach their store"""
    server = fixture.serve(KEEPS + "maxmemory 1gb\n")
    server.order("MAP.SET", "page:*", "max-size", "10%")
    server.stop()
    server.write(KEEPS)
    assert "the kept map page:* does not fit the configuration" in server.refused_start()
