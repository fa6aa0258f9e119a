"""Threads that have no client sleep. They still do the background work that other threads cause."""
from tests.harness import Fixture, until

FLAGS = ["--appendonly", "no", "--save", "", "--threads", "8", "--shards", "64"]
KEYS = [f"key:{number}" for number in range(300)]


def test_resting_threads_expire_and_free(fixture: Fixture) -> None:
    """keys that nobody reads expire by their shortened TTL, and flushed keys are freed"""
    with fixture.running(FLAGS) as server:
        client = fixture.connect(server)

        def await_info(section: str, line: str) -> None:
            until(line, lambda: line.encode() in client.call("INFO", section).splitlines())

        client.call_all([("SET", key, "value", "EX", 86400) for key in KEYS])
        client.call_all([("PEXPIRE", key, 1) for key in KEYS[:100]])
        await_info("stats", "expired_keys:100")
        client.call_all([("PEXPIRE", key, 300) for key in KEYS[100:200]])
        await_info("stats", "expired_keys:200")
        client.ok("FLUSHALL ASYNC")
        await_info("memory", "lazyfree_pending_objects:0")


def test_resting_threads_follow_options(fixture: Fixture) -> None:
    """a new timeout closes the silent clients of all threads"""
    with fixture.running(FLAGS) as server:
        silent = [fixture.connect(server) for _ in range(8)]
        server.order("CONFIG", "SET", "timeout", 1)
        until("all are closed", lambda: all(client.has_input() for client in silent))
        assert all(client.is_closed() for client in silent)
