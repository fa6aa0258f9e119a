"""The crash report of the whole server. src/main/crash_report_test.cc has the faults that no command causes."""
import json
import os
import pathlib
import re
import signal

from tests.harness import Fixture, Server, programs
from tests.harness.crashes import FLAGS, NAMED_FRAME, WITHOUT_CORE, crash
from tests.harness.marks import needs, smoke
from tests.harness.needs import library, program


def started(fixture: Fixture, *flags: str) -> Server:
    return fixture.add(Server(fixture.binary, [*FLAGS, *flags], parent=fixture.folder, wrapper=WITHOUT_CORE))


def is_left_out(fixture: Fixture) -> bool:
    if sanitizer := programs.sanitizer(fixture.binary):
        print(f"left out: {sanitizer} has its own crash reports")
    return bool(sanitizer)


@needs(program("prlimit"))
@smoke
@needs(library("backtrace"))
def test_crash_report(fixture: Fixture) -> None:
    """the report reaches the log file as JSON at any loglevel, and holds nothing that the client has sent"""
    if is_left_out(fixture):
        return
    server = started(fixture, "--logfile", "server.log", "--log-format", "json", "--loglevel", "nothing")
    info = server.info("server")
    server.order("DEBUG", "SET-DISABLE-DENY-SCRIPTS", 1)
    script = "redis.call('SET', KEYS[1], ARGV[1]) redis.call('DEBUG', 'SEGFAULT') -- secret"
    assert crash(server, "EVAL", script, 1, "secret key", "secret value") == signal.SIGSEGV
    lines = pathlib.Path(server.folder, "server.log").read_bytes().splitlines()
    report = "\n".join(json.loads(line)["message"] for line in lines)
    for expected in (f"Cobnut {info['cobnut_version']}, build id {info['redis_build_id']}", r"11 \(SIGSEGV\)\n",
                     r"thread 'loop-\d+'.*in a script", NAMED_FRAME, "lua_pcall", "BUG REPORT END ===$"):
        assert re.search(expected, report), f"{expected} is not in {report}"
    assert "secret" not in report + server.log()


def test_signal_from_outside(fixture: Fixture) -> None:
    """the report names the process that has sent the signal"""
    if is_left_out(fixture):
        return
    server = started(fixture)
    server.ask("PING")
    server.process.send_signal(signal.SIGBUS)
    assert server.await_exit() == -signal.SIGBUS
    assert f"(SIGBUS), sent by process {os.getpid()}\n" in server.log()


def test_crash_log_disabled(fixture: Fixture) -> None:
    """CONFIG SET turns the report off"""
    server = started(fixture)
    server.order("CONFIG", "SET", "crash-log-enabled", "no")
    assert crash(server, "DEBUG", "PANIC") == signal.SIGABRT
    assert " crash: " not in server.log()
