"""CONFIG RELOAD, and how SIGHUP and CONFIG REWRITE treat edits of the file."""
import os
import pathlib
import signal

from tests.harness import until
from tests.harness.archive import await_archived, restore
from tests.harness.fixtures.databases import SqliteTable
from tests.harness.marks import smoke
from tests.harness.requests import lines, run, script

from .fixture import Settings


@smoke
def test_reload_applies_edits(fixture: Settings) -> None:
    """a reload applies the edits alone, so a CONFIG SET stays, and flags still win"""
    server = fixture.serve("maxmemory 100mb\ntimeout 100\nuser old on >pw +@all\n", ["--slowlog-max-len", 7])
    client, leaver = fixture.connect(server), fixture.endings.enter_context(server.client("old"))
    client.ok("CONFIG SET timeout 200", "ACL SETUSER made on >pw")
    applied, late = server.reload('maxmemory 200mb\ntimeout 100\nslowlog-max-len 9\ndatabases 4\n'
                                  'user new on >pw\nmap "page:*" ttl 5m\n')
    assert (applied, late) == (["maxmemory", "user new", "user old", "map page:*"], ["databases"])
    assert leaver.is_closed()
    script(client, """CONFIG GET maxmemory -> [maxmemory 209715200]
                      CONFIG GET timeout -> [timeout 200]
                      CONFIG GET slowlog-max-len -> [slowlog-max-len 7]
                      ACL USERS -> [default made new]
                      SET page:1 text -> OK
                      CONFIG RELOAD -> [applied [] needs-restart [databases]]""")
    assert client.call("TTL", "page:1") > 0
    origins = server.origins()
    assert (origins["maxmemory"], origins["timeout"], origins["slowlog-max-len"]) == (
        f"{server.file}:1", "runtime", "flag")


def test_wrong_file_changes_nothing(fixture: Settings) -> None:
    """no edit counts if a line is wrong, a port is taken or a store cannot be opened; a corrected file has them all"""
    other = fixture.serve("")
    server = fixture.serve("")
    client, edits = fixture.connect(server), 'timeout 5\nuser new on >hunter2\nmap "page:*" ttl 5m\n'
    before = client.call_all(questions := lines("CONFIG GET *; ACL LIST; MAP.LIST"))
    for wrong, cause in (("maxmemory lots", ":4"), ("user bad on >hunter2 +nothing", "nothing"),
                         ('map "x:*" max-size 10%', "maxmemory"), ("include missing.conf", "missing.conf"),
                         (f"tls-port {other.port}", "tls")):
        server.write(edits + wrong)
        client.expect("CONFIG RELOAD", f"ERR *{cause}*Nothing was changed")
        assert "hunter2" not in client.text("CONFIG RELOAD")
        assert client.call_all(questions) == before
    os.remove(server.file)
    client.expect("CONFIG RELOAD", "ERR *No such file*")
    assert server.reload(edits)[0] == ["timeout", "user new", "map page:*"]


def test_reload_reads_files_as_saved(fixture: Settings) -> None:
    """byte order marks, CRLF, included files and an aclfile count as at a start, also with a relative path"""
    server = fixture.create("")
    included, users = pathlib.Path(fixture.folder, "more.conf"), server.path("users.acl")
    included.write_text("timeout 1\n")
    users.write_text("user app on >one\n")
    server.write(f"include {included}\naclfile users.acl\n")
    server.file = "../a.conf"
    server.restart()
    included.write_bytes(b"\xef\xbb\xbftimeout 2\r\nslowlog-max-len 3")
    users.write_bytes(b"user app on >two\r\n")
    fixture.connect(server).expect("CONFIG RELOAD", "[applied [slowlog-max-len timeout user app] needs-restart []]")
    assert server.admits("app", "two") and not server.admits("app", "one")


def test_reload_spares_pending_writes(fixture: Settings) -> None:
    """a map is not removed while it has pending writes; one that gets another table drops its keys"""
    table = SqliteTable(fixture.folder, fixture.endings)
    table.sql("CREATE TABLE others (id text PRIMARY KEY, body text, expires bigint);"
              "INSERT INTO others VALUES ('m:1', 'other', NULL)")
    line = 'map "m:*" {} write behind write-delay 1ms\n'.format
    server = fixture.serve(line(table.fields()))
    client = fixture.connect(server)
    with table.away():
        client.ok("SET m:1 pending")
        for text in ("", line(table.fields("others"))):
            server.write(text)
            client.expect("CONFIG RELOAD", "ERR *still lacks some writes*Nothing was changed")
    until("the row is stored", lambda: table.rows() == {"m:1": "pending"})
    until("the map has no pending write", lambda: client.text("CONFIG RELOAD").startswith("[applied"))
    client.expect("GET m:1", "other")


def test_reload_turns_archive_on_and_off(fixture: Settings) -> None:
    """an archive that a reload has begun has the earlier keys too, and goes on after a pause"""
    plain, url = "appendonly yes\n", f"{fixture.folder}/archive"
    server = fixture.serve(plain)
    client = fixture.connect(server)
    for number in range(2):
        run(client, lines(f"SET before:{number} 1"))
        assert server.reload(f"{plain}archive-url {url}\narchive-interval 100ms\n")[1] == []
        run(client, lines(f"SET during:{number} 1"))
        await_archived(server)
        assert "archive-url" in server.reload(plain)[0]
    copy = fixture.create(plain)
    restore(fixture.binary, url, copy.folder)
    copy.restart()
    assert copy.ask("DBSIZE") == 4


def test_hangup_names_edits(fixture: Settings) -> None:
    """SIGHUP applies nothing, but names the edits and CONFIG RELOAD, or the mistake"""
    server = fixture.serve("timeout 1\n")
    for text, warning in (('timeout 2\nmap "page:*" ttl 5m', "CONFIG RELOAD to apply the edits of timeout, map page:*"),
                          ("timeout soon", "CONFIG RELOAD would fail")):
        server.write(text)
        server.process.send_signal(signal.SIGHUP)
        server.await_log(warning)
    assert server.option("timeout") == "1"


def test_origins_mark_edits(fixture: Settings) -> None:
    """an edit is marked until it is applied, also one that waits for a restart"""
    def marked() -> list[bytes]:
        return [each[1] for each in server.ask("CONFIG", "ORIGINS") if b"problem" in each]

    server = fixture.serve("timeout 1\n")
    server.write("timeout 2\ndatabases 4\nuser new on\n")
    assert marked() == [b"databases", b"timeout", b"new"]
    server.reload(server.read())
    assert marked() == [b"databases"]
    server.restart()
    assert marked() == []


def check_rewrite_keeps_edits(fixture: Settings, ending: str, before: str, edited: str) -> None:
    server = fixture.serve(before, ending=ending)
    server.write(edited)
    fixture.connect(server).ok("CONFIG SET slowlog-max-len 7", "CONFIG REWRITE")
    assert server.option("timeout") == "1"
    assert server.reload(server.read())[0] == ["timeout", "user gone", "user new", "map page:*"]
    server.restart()
    assert (server.option("timeout"), server.option("slowlog-max-len")) == ("2", "7")
    assert server.ask("ACL", "USERS") == [b"default", b"new"]


def test_rewrite_keeps_edits(fixture: Settings) -> None:
    """CONFIG REWRITE leaves the edits that the server has not read yet, in both kinds of files"""
    check_rewrite_keeps_edits(fixture, "conf", "timeout 1\nuser gone on >pw\n",
                              'timeout 2\nuser new on >pw\nmap "page:*" ttl 5m\n')
    check_rewrite_keeps_edits(fixture, "toml", '[network]\ntimeout = 1\n[user]\ngone = "on >pw"\n',
                              '[network]\ntimeout = 2\n[user]\nnew = "on >pw"\n[map."page:*"]\nttl = "5m"\n')


def test_reload_needs_a_file_and_a_right(fixture: Settings) -> None:
    """it is refused without any file, without the permission, in a transaction and in a script"""
    with fixture.running() as bare:
        fixture.connect(bare).expect("CONFIG RELOAD", "ERR The server is running without a config file")
    users = pathlib.Path(fixture.folder, "users.acl")
    users.write_text("")
    with fixture.running(["--aclfile", users]) as with_aclfile:
        users.write_text("user app on\n")
        fixture.connect(with_aclfile).expect("CONFIG RELOAD", "[applied [user app] needs-restart []]")
    server = fixture.serve("user app on >pw ~* +@all -@admin\n")
    fixture.endings.enter_context(server.client("app")).expect("CONFIG RELOAD", "NOPERM*")
    client = fixture.connect(server)
    client.expect("EVAL", "ERR *not allowed*", "return redis.call('CONFIG', 'RELOAD')", 0)
    script(client, "MULTI -> OK\nCONFIG RELOAD -> ERR *transaction*")
