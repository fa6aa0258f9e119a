"""Scripts that would never end by themselves."""
from tests.harness import Fixture, until
from tests.harness.marks import smoke
from tests.harness.resp import as_text

from .paused import NEVER_BUSY, paused

SOON_BUSY = ["--busy-reply-threshold", "20"]
SPIN = "function() while true do end end"
ENDLESS_HANDLERS = [f"xpcall(error, {SPIN})", f"xpcall({SPIN}, {SPIN})",
                    f"while true do coroutine.resume(coroutine.create(function() xpcall(error, {SPIN}) end)) end"]


def test_time(fixture: Fixture) -> None:
    """TIME stands still until the script is busy. Keys never expire inside of a script."""
    now = "local function now() local t = redis.call('TIME') return t[1] * 1000 + t[2] / 1000 end "
    with fixture.running(["--busy-reply-threshold", "1000000"]) as node:
        client = node.client()
        client.expect("EVAL", "0", now + "local began = now() for i = 1, 3e6 do end return now() - began", "0")
        client.ok("CONFIG SET busy-reply-threshold 20")
        waits = "redis.call('SET', 'k', 'v', 'PX', 5) local began = now() while now() < began + 50 do end "
        client.expect("EVAL", "[v 5]", now + waits + "return {redis.call('GET', 'k'), redis.call('PTTL', 'k')}", "0")


def test_kill_spares_healthy_scripts(fixture: Fixture) -> None:
    """SCRIPT KILL and FUNCTION KILL wait for a script that has not passed the threshold, and then answer NOTBUSY."""
    with fixture.running(NEVER_BUSY) as node:
        client, admin = node.client(), node.client()
        with paused(node, client, "", "return 7"):
            admin.expect("FUNCTION KILL", "NOTBUSY *")
            admin.send_requests([("SCRIPT", "KILL")])
        assert client.read() == 7 and as_text(admin.read()).startswith("NOTBUSY ")
        client.expect("FUNCTION LOAD", "lib",
                      "#!lua name=lib\nredis.register_function('f', function() for i = 1, 1e5 do end return 7 end)")
        client.send_requests([("FCALL", "f", 0)] * 100)
        for _ in range(100):
            admin.expect("FUNCTION KILL", "NOTBUSY *")
            assert client.read() == 7


def test_early_kill_waits_for_the_threshold(fixture: Fixture) -> None:
    """A SCRIPT KILL that comes before the threshold still ends an endless script, also on the script's own thread."""
    for threads in (1, 2):
        with fixture.running(["--busy-reply-threshold", 300, "--threads", threads]) as node:
            client, admin = node.client(), node.client()
            client.send_requests([("EVAL", "redis.log(redis.LOG_WARNING, 'it spins') while true do end", 0)])
            until("the script runs", lambda: "it spins" in node.log())
            admin.ok("SCRIPT KILL")
            assert as_text(client.read()).startswith("ERR Script killed")


@smoke
def test_endless_handler_is_killed(fixture: Fixture) -> None:
    with fixture.running(SOON_BUSY) as node:
        client, admin = node.client(), node.client()
        for code in ENDLESS_HANDLERS:
            client.expect("FUNCTION LOAD REPLACE", "lib",
                          f"#!lua name=lib\nredis.register_function('f', function() {code} end)")
            for request, kind in ((("EVAL", code, 0), "SCRIPT"), (("FCALL", "f", 0), "FUNCTION")):
                client.send_requests([request])
                until("the script is busy", lambda: admin.text("PING").startswith("BUSY"))
                admin.ok(f"{kind} KILL")
                assert as_text(client.read()).startswith(f"ERR Script killed by user with {kind} KILL")
        client.expect("FUNCTION LOAD", "*timeout*", f"#!lua name=other\n{ENDLESS_HANDLERS[0]}")
        client.expect("EVAL", "[None handled x]", "return {xpcall(function() error('x', 0) end, "
                      "function(e) return 'handled ' .. e end)}", "0")


def test_endless_handler_is_stopped(fixture: Fixture) -> None:
    with fixture.running(SOON_BUSY) as node:
        client, admin = node.client(), node.client()
        client.send_requests([("EVAL", ENDLESS_HANDLERS[0], 0)])
        until("the script is busy", lambda: admin.text("PING").startswith("BUSY"))
        node.process.terminate()
        until("the server has stopped", lambda: node.process.poll() == 0)
