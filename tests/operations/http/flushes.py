"""Commands that drop data in bulk, in the server log and in the console's marks."""
from __future__ import annotations

import json
import pathlib
import re
import subprocess
import time

from tests.harness import Server, until
from tests.harness.fixtures.http import HttpFixture, Observed

LINES_PER_MINUTE = 10  # of each command


def logged(server: Server) -> list[str]:
    return re.findall(r" notice flush: (.*)", server.log())


def marked(server: Observed) -> list[str]:
    return [mark["text"] for mark in server.json("/console/now.json")["marks"] if " by " in mark["text"]]


def flushes(fixture: HttpFixture) -> None:
    """a flush is logged and marked with its client, however it is sent; refusals and replays are not"""
    master = fixture.server("--appendonly", "yes", "--repl-diskless-sync-delay", "0", "--map", "page:*")
    replica = fixture.server("--replicaof", f"127.0.0.1 {master.port}")
    replica.await_link()
    master.order("ACL", "SETUSER", "ann", "on", ">pw", "~*", "+@all")
    with master.client("ann") as client:
        client.call("CLIENT", "SETNAME", "cron")
        fields = dict(field.split("=", 1) for field in client.call("CLIENT", "INFO").decode().split())
        who = f'client id={fields["id"]} addr={fields["addr"]} user="ann" name=*redacted*'
        for words in ("FLUSHALL NOW", "MULTI", "FLUSHALL", "DISCARD", "SWAPDB 0 99", "FT._DROPINDEXIFX none",
                      "FT.CREATE shop SCHEMA n NUMERIC", "FT.DROPINDEX shop", "MAP.CLEAR page:*", "SET a 1", "FLUSHALL",
                      "SELECT 3", "SET a 1", "MULTI", "FLUSHDB ASYNC", "EXEC", "SET a 1",
                      "EVAL return(redis.call('FLUSHDB')) 0", "SWAPDB 3 4", "FUNCTION FLUSH"):
            client.call(*words.split())
    expected = {master: [f'FT.DROPINDEX by {who} index="shop"', f'MAP.CLEAR by {who} map="page:*"',
                         f"FLUSHALL by {who}", f"FLUSHDB by a transaction of {who} db=3",
                         f"FLUSHDB by a script of {who} db=3", f"SWAPDB by {who} db=3,4", f"FUNCTION FLUSH by {who}"],
                replica: ["FLUSHALL by the master", *["FLUSHDB by the master db=3"] * 2, "SWAPDB by the master db=3,4",
                          "FUNCTION FLUSH by the master"]}
    for server, lines in expected.items():
        server.await_log(lines[-1])
        assert logged(server) == lines, logged(server)
        until("the console has the marks", lambda: marked(server) == lines)
    master.stop()
    master.start()
    master.await_ready()
    master.stop()
    assert logged(master) == expected[master]


def flush_flood(fixture: HttpFixture) -> None:
    """a flood takes few lines and hides no other command; a stop writes what is left; names stay text"""
    server = fixture.server("--log-format", "json", "--hide-user-data-from-log", "no")
    with server.connect() as client:
        client.call("CLIENT", "SETNAME", 'a"%s\\' + "n" * 5000)
        client.call_all([("FLUSHDB",)] * 300 + [("FLUSHALL",), ("CONFIG", "SET", "hide-user-data-from-log", "yes"),
                                                ("SWAPDB", 0, 1)])
    server.stop()
    messages = [json.loads(line)["message"] for line in server.log().splitlines() if "flush: " in line]
    *firsts, flushall, swapdb, rest = messages
    name = r'name="a\"%s\\' + "n" * 59 + '"...'
    assert len(firsts) == LINES_PER_MINUTE and all(line.endswith(f"{name} db=0") for line in firsts), messages
    assert flushall.startswith("flush: FLUSHALL by client") and flushall.endswith(name)
    assert swapdb.endswith('user="default" name=*redacted* db=0,1')
    assert rest.startswith("flush: FLUSHDB ran 300 times within a minute. The last was FLUSHDB by client")


def flush_times(fixture: HttpFixture) -> None:
    """the line of a flush is dated no later than its frame in the AOF, and not before it was sent"""
    def times_of(server: Server) -> list[int]:
        return [int(ms) for ms in re.findall(r"(\d+) notice flush: ", server.log())]

    flags = ["--appendonly", "yes", "--log-timestamp-format", "milliseconds", "--auto-aof-rewrite-percentage", "0"]
    master = fixture.server(*flags, "--repl-diskless-sync-delay", "0")
    replica = fixture.server(*flags, "--replicaof", f"127.0.0.1 {master.port}")
    replica.await_link()
    sent_ms = []
    with master.connect() as client:
        for requests in ("FLUSHALL", "FLUSHDB", "EVAL,return redis.call('FLUSHALL'),0",
                         "MULTI;EVAL,local i = 0 while i < 2e6 do i = i + 1 end,0;FLUSHALL;EXEC"):
            client.ok("SET a 1")
            sent_ms.append(time.time_ns() // 1_000_000)
            client.call_all([words.split(",") for words in requests.split(";")])
    until("the replica has logged all", lambda: len(logged(replica)) == len(sent_ms))
    assert all(a <= b for a, b in zip(sent_ms, times_of(replica))), (sent_ms, replica.log())
    master.stop()
    files = sorted(pathlib.Path(master.folder, "log").glob("*.log"), key=lambda path: int(path.stem))
    dump = "".join(subprocess.check_output([fixture.binary, "--dump-log", path], text=True) for path in files)
    frames_ms = [int(re.findall(r"bytes at (\d+)", dump[:flush.start()])[-1])
                 for flush in re.finditer("flush(all|db)", dump, re.IGNORECASE)]
    lines_ms = times_of(master)
    assert len(lines_ms) == len(frames_ms) == len(sent_ms), (lines_ms, dump)
    assert all(a <= b <= c for a, b, c in zip(sent_ms, lines_ms, frames_ms)), (sent_ms, lines_ms, frames_ms)


SCENARIOS = [flushes, flush_flood, flush_times]
