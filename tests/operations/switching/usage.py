"""Commands, modules and functions in use."""
import os
import re
import subprocess

from tests.harness import ROOT, WAIT_SECONDS, Server
from tests.harness.needs import python_with

from .fixture import REDIS_8, VALKEY_9, SwitchingFixture

LIBRARY = "#!lua name={0}\n{1}\nredis.register_function('{0}', function() {2} end)"


def fill_by_libraries(server: Server) -> None:
    python = python_with("redis", "rq", "django_redis")
    program = os.path.join(ROOT, "tests/operations/switching/application.py")
    subprocess.run([python, "-I", program, str(server.port)], check=True, timeout=5 * WAIT_SECONDS)


def test_libraries(fixture: SwitchingFixture) -> None:
    """redis-py, RQ and django-redis meet no obstacle, and only some differences"""
    for kind in fixture.kinds():
        server = fixture.source(kind)
        fill_by_libraries(server)
        report = fixture.check(server)
        assert report.status == 0, report.output
        report.expect("Commands", "fine", "commands in use")
        for met in ("Scripts have memory limits", "XREAD", "SCAN", "CONFIG RESETSTAT"):
            report.expect("Commands", "note", met)
        assert not re.search("JSON|SORT|MIGRATE|MONITOR|search", " ".join(report.findings("Commands", "note")))


def test_writes_nothing(fixture: SwitchingFixture) -> None:
    """MONITOR and commandstats show only commands that read, and the data stay the same"""
    for kind in fixture.kinds():
        server = fixture.source(kind, ["--enable-debug-command", "yes"])
        fill_by_libraries(server)
        server.ask("FUNCTION", "LOAD", LIBRARY.format("lib", "", "redis.call('SET', 'a', 1)"))
        with server.connect() as client, server.connect() as monitor:
            def state() -> tuple[object, ...]:
                return (client.call("DEBUG", "DIGEST"), client.call("ACL", "LIST"), client.call("CONFIG", "GET", "*"),
                        re.findall(r"rdb_changes_since_last_save:\d+", client.text("INFO persistence")))

            before = state()
            client.ok("CONFIG RESETSTAT")
            monitor.ok("MONITOR")
            fixture.check(server, "--full-scan")
            client.call("ECHO", "the end")
            seen = set()
            while b"the end" not in (line := monitor.read()):
                seen.add(line.split(b'"')[1].decode().lower())
            counted = set(re.findall(r"cmdstat_([^:]+)", client.text("INFO commandstats")))  # MONITOR hides some
            assert {"info", "config|get", "acl|list"} <= seen | counted, (seen, counted)
            for name in seen | counted - {"config|resetstat"}:
                flags = client.call("COMMAND", "INFO", name)[0][2]
                assert not {b"write", b"may_replicate", b"denyoom"} & set(flags), (name, flags)
                assert b"admin" not in flags or name.endswith(("|get", "|list", "monitor")), (name, flags)
            assert state() == before


def test_missing_commands(fixture: SwitchingFixture) -> None:
    """a command that Cobnut lacks is an obstacle, also if only CLIENT LIST shows it"""
    server = fixture.source(REDIS_8)
    with server.connect() as client:
        client.ok("CLIENT SETINFO LIB-NAME shop-client", "CLIENT SETINFO LIB-VER 1.2")
        client.call_all([("VADD", "v", "VALUES", 1, 1, "a"), ("DEL", "v"), ("ARGET", "a", 0), ("ARGET", "a", 1)])
        report = fixture.check(server)
        report.expect("Commands", "obstacle", "ARGET and VADD")
        assert report.status == 1 and not report.findings("Commands", "fine"), report.output
        assert report.table("Commands", "missing")[0] == {"missing command": "ARGET", "calls": 2}
        assert report.table("Commands", "clients") == [{"client library": "shop-client 1.2", "connections": 1}]
        server.order("CONFIG", "RESETSTAT")
        assert "VADD" not in fixture.check(server).expect("Commands", "obstacle", "ARGET")


def test_missing_subcommand(fixture: SwitchingFixture) -> None:
    """a missing subcommand that only an operator has tried is a note"""
    server = fixture.source(flags=["--enable-module-command", "yes"])
    server.ask("MODULE", "UNLOAD", "nothing")
    report = fixture.check(server)
    report.expect("Commands", "note", "Cobnut lacks MODULE UNLOAD")
    assert report.status == 0, report.output


def test_functions(fixture: SwitchingFixture) -> None:
    """libraries are loaded, and searched for missing commands"""
    for kind in fixture.kinds():
        server = fixture.source(kind)
        logging = "redis.log(redis.LOG_WARNING, 'hello')" if kind != VALKEY_9 else ""  # It crashes Valkey 9.1.0.
        calls = "redis.call('get', 'a'); redis.call('H' .. 'GET')"
        server.ask("FUNCTION", "LOAD", LIBRARY.format("good", logging, calls))
        fixture.check(server).expect("Commands", "fine", "loads each library")
        server.ask("FUNCTION", "LOAD", LIBRARY.format("series", "", 'redis.pcall( "ts.add", 1); redis.set_repl(0)'))
        report = fixture.check(server)
        report.expect("Commands", "obstacle", "series calls TS.ADD")
        report.expect("Commands", "note", "series mentions set_repl")
        assert report.status == 1


def bulk(text: bytes) -> bytes:
    return b"$%d\r\n%s\r\n" % (len(text), text)


def array(*items: bytes) -> bytes:
    return b"*%d\r\n%s" % (len(items), b"".join(items))


def test_hostile_names(fixture: SwitchingFixture) -> None:
    """what a server says stays text, on the screen, in JSON and in the file"""
    evil = b'\x1b[2J"\xff\\'
    injection = b"127.0.0.1\nreplicaof 127.0.0.1 1"
    replies = {
        "INFO": bulk(b"redis_version:7.2.0\r\nuptime_in_seconds:400000\r\n"),
        "INFO commandstats": bulk(b"cmdstat_" + evil + b":calls=3\r\ncmdstat_client|new:calls=1\r\n"),
        "CLIENT LIST": bulk(b"id=1 cmd=get lib-name=" + evil + b"\n"),
        "MODULE LIST": array(array(bulk(b"name"), bulk(evil)), array(bulk(b"name"), bulk(b"ReJSON"))),
        "FUNCTION LIST WITHCODE": array(array(*map(bulk, [b"library_name", evil, b"library_code", b"#!js name=a\n"]))),
        "CONFIG GET *": array(*map(bulk, [evil, b"its-secret", b"logfile", injection, b"bind", injection,
                                          b"appendfilename", b"a\nport 1"])),
        "ACL LIST": array(bulk(b"user " + evil + b" on nopass ~" + evil + b" +get")),
    }
    with fixture.scripted(replies) as url:
        report, screen, file = fixture.check(url), fixture.run_check(url), fixture.run_check(url, "--print-config")
    report.expect("Commands", "obstacle", '\\x1b[2J"', "CLIENT NEW")
    report.expect("Commands", "obstacle", "the module \\x1b")
    report.expect("Commands", "obstacle", "The library \\x1b", "does not load")
    report.expect("Commands", "note", "4 days")
    report.expect("Options", "note", "does not know", "\\x1b")
    assert len(report.findings("Commands", "obstacle")) == 3, report.output
    for output in (report.output, screen.stdout, file.stdout, file.stderr):
        assert "\x1b" not in output and "its-secret" not in output, output
    assert not re.search("^(replicaof|port 1)", file.stdout, re.MULTILINE), file.stdout
    with fixture.trial([*file.stdout.splitlines(), "user admin on >pw +@all"]) as trial, trial.client("admin") as admin:
        assert evil in admin.call("ACL", "USERS")
