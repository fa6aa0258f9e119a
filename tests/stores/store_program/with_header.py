"""store.h, by its example and by a store that reports changes."""
import os
import shutil
import stat
import subprocess

from tests.harness import ROOT, WAIT_SECONDS

from .fixture import ALL_BYTES, FUTURE_MS, ODD_KEYS, ProgramFixture, fails
from .streams import ALL, Stream

SOURCES = os.path.join(ROOT, "src", "store_program")


def compile_program(fixture: ProgramFixture, *words: str) -> str:
    os.mkdir(fixture.path("cobnut"))
    shutil.copy(os.path.join(SOURCES, "store.h"), fixture.path("cobnut"))
    subprocess.run([*words, "-Wall", "-Wextra", "-Wpedantic", "-Wconversion", "-Werror", "-pthread", "-I",
                    fixture.folder, "-o", fixture.path("store")], check=True)
    return str(fixture.path("store"))


def try_example(fixture: ProgramFixture, *compiler: str) -> None:
    files = fixture.path("files")
    words = [compile_program(fixture, *compiler, os.path.join(SOURCES, "file_store.c")), str(files)]
    files.mkdir()
    client, second = fixture.launch(*words), fixture.client()
    assert stat.S_IMODE(os.stat(fixture.socket).st_mode) == 0o600
    pairs = {key: key for key in ODD_KEYS} | {b"\0": ALL_BYTES * 1000, b"empty": b""}
    assert client.batch(*(["SET", *pair] for pair in pairs.items())) == [b"OK"] * len(pairs)
    assert len(os.listdir(files)) == len(pairs) and (files / "%2E%2E%2F%2E%2E%2Fx").is_file()
    assert second.question(*pairs, "k" * 300) == [(value, -1) for value in pairs.values()] + [(None, -2)]
    assert client.batch(*(["DEL", key] for key in pairs), ["DEL", "none"]) == [1] * len(pairs) + [0]

    client.ok(f"SET a 1 PXAT {FUTURE_MS}", "SET b 2 PXAT 5", "set c 3")
    assert second.question("a", "b") == [(b"1", FUTURE_MS), (None, -2)] and second.call("GET", "c") == b"3"
    assert client.batch(["PEXPIREAT", "c", FUTURE_MS], ["PEXPIREAT", "none", 1]) == [1, 0]
    assert second.call("PEXPIRETIME", "c") == FUTURE_MS
    fails(client.batch(["SET", "a", 4], ["SET", "k" * 300, "v"], ["SET", "c", 5]), "ERR", "too long")
    assert client.call_all([["MULTI"], ["DEL", "c"], ["DISCARD"]]) == [b"OK", b"QUEUED", b"OK"]
    (files / "broken").write_bytes(b"")
    failed, values, pong = client.call_all([["MGET", "a", "broken"], ["MGET", "a", "c"], ["PING"]])
    fails(failed, "TRYAGAIN", "cannot read")
    assert (values, pong) == ([b"4", b"3"], b"PONG")
    for wrong in (["FENCE", "users"], ["SCAN", "0"], ["GET"], ["SET", "k", "v", "PXAT", "x"], ["HELLO", "3"],
                  ["CLIENT", "TRACKING", "ON", "BCAST"]):
        fails(client.call(*wrong), "ERR", "unknown command")
    second.socket.sendall(b"*1\r\n$99999999999\r\n")
    fails(second.read(), "ERR", "Protocol error")

    assert b"in use" in subprocess.run([*words, "--listen", fixture.socket], capture_output=True, check=False).stderr
    fixture.processes[0].kill()
    fixture.processes.pop().wait()
    assert fixture.launch(*words).call("GET", "a") == b"4"  # on the socket that was left behind
    fixture.processes[0].terminate()
    assert fixture.processes.pop().wait(WAIT_SECONDS) == 0 and not os.path.exists(fixture.socket)


def test_c(fixture: ProgramFixture) -> None:
    """the example, compiled as C"""
    try_example(fixture, "gcc", "-std=c99")


def test_cpp(fixture: ProgramFixture) -> None:
    """the example, compiled as C++"""
    try_example(fixture, "g++", "-std=c++11", "-x", "c++")


def test_changes(fixture: ProgramFixture) -> None:
    """a program of two files reports changes, and a client that reads nothing holds nobody up"""
    fixture.path("report.c").write_text("#include <cobnut/store.h>\n"
                                        "void report(const char* key, size_t n) { cobnut_store_changed(key, n); }\n")
    source = os.path.join(os.path.dirname(__file__), "reporting_store.c")
    client = fixture.launch(compile_program(fixture, "gcc", "-std=c99", source, str(fixture.path("report.c"))))
    stream, second = Stream(fixture).accepted(), Stream(fixture).accepted()
    client.call("GET", ALL_BYTES)
    assert stream.read() == second.read() == [b"invalidate", [ALL_BYTES]]
    client.batch(["SET", "l", "v"], ["DEL", ""])
    client.call("GET", "late")
    assert stream.sync() == second.sync() == [b"l", b"", b"late"]
    client.call("GET", "all")
    assert stream.sync() == second.sync() == [ALL]
    fails(second.call("GET", "k"), "ERR", "only PING")
    fails(Stream(fixture, mode="BCAST NOLOOP").read(), "ERR", "a stream takes")
    client.call("MGET", *["k" * 100_000] * 100)
    assert ALL in stream.sync() and stream.sync() == []
    client.call("GET", "lost")
    stream.ends("has lost track")
    Stream(fixture).ends("has lost track", pings=False)
