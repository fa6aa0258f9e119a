"""Scripts that take a command from ARGV. Each call runs in parallel or serially, as its arguments decide."""
from tests.harness import HOST, Fixture, Server

from .paused import NEVER_BUSY, paused

# It counts in two steps, so that a call that overlaps another loses a count.
COUNT = ("local n = (redis.call('GET', KEYS[1]) or 0) + 1 for i = 1, 2000 do end redis.call('SET', KEYS[1], n) "
         "redis.call(ARGV[1], KEYS[2], ARGV[2] or n) return n")
UNLOCK = "redis.call('DEL', KEYS[1]) return redis.call(ARGV[1], KEYS[2], 0)"
READ = "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))"


def calls(node: Server) -> tuple[int, int]:
    stats = node.info("stats")
    return int(stats["cobnut_proven_script_calls"]), int(stats["cobnut_unproven_script_calls"])


def test_conditions_with_32_threads(fixture: Fixture) -> None:
    """Calls that meet and that break a condition race for the same keys. Each is atomic, and messages keep order."""
    counters, depth = 3, 24
    with fixture.running(["--threads", 32, *NEVER_BUSY]) as node:
        clients, subscriber = [node.client() for _ in range(48)], node.client()
        sha = node.text("SCRIPT", "LOAD", COUNT)
        for k in range(counters):
            subscriber.call("SUBSCRIBE", f"channel{k}")
            node.ask("RPUSH", f"channel{k}", *range(len(clients) * depth))
        # The last way moves an element to a key that the call has not declared.
        ways: list[tuple[str, ...]] = [("PUBLISH",), ("publish",), ("SPUBLISH",), ("RPOPLPUSH", "moved")]
        plans = [[((me + i) % counters, ways[(me // counters + i // counters) % len(ways)]) for i in range(depth)]
                 for me in range(len(clients))]
        for client, plan in zip(clients, plans):
            client.send_requests([("EVALSHA", sha, 2, f"count{k}", f"channel{k}", *way) for k, way in plan])
        done = [(k, client.read(), way[0].upper()) for client, plan in zip(clients, plans) for k, way in plan]
        messages = [subscriber.read() for _, _, name in done if name == "PUBLISH"]
        for k in range(counters):
            own = sorted((count, name) for key, count, name in done if key == k)
            assert [count for count, _ in own] == list(range(1, len(done) // counters + 1))
            published = [int(text) for _, channel, text in messages if channel == b"channel%d" % k]
            assert published == [count for count, name in own if name == "PUBLISH"]
        serial = len(done) // len(ways)
        assert node.ask("LLEN", "moved") == serial
        assert calls(node) == (len(done) - serial, serial)


def test_unlock_passes_serial_script(fixture: Fixture) -> None:
    """An unlock ends while another script has the script lock. The server log shows its condition."""
    with fixture.running(["--loglevel", "debug", "--shards", 256, *NEVER_BUSY]) as node:
        runner, other = node.client(), node.client()
        sha = node.text("SCRIPT", "LOAD", UNLOCK)
        node.await_log(f"proven to use only its KEYS if ARGV[1] names a command with keys only at 1 sha={sha}")
        with paused(node, runner, "", "return 1", "k"):
            for name in ("PUBLISH", "SPUBLISH"):
                assert other.call("EVALSHA", sha, 2, "lock", "channel", name) == 0
        assert runner.read() == 1


def test_conditions_with_users_and_replicas(fixture: Fixture) -> None:
    """A command that meets a condition still needs its permissions, and may not write where nobody may."""
    with fixture.running() as master, fixture.running(["--replicaof", HOST, master.port]) as replica:
        replica.await_link()
        master.order("ACL", "SETUSER", "reader", "on", ">pw", "~a", "+eval", "+@read")
        writer, reader = master.client(), master.client("reader")
        assert writer.call("EVAL", READ, 1, "a", "SET", 1) == b"OK"
        assert writer.call("EVAL", READ, 1, "a", "MSET", 2, "b", 3) == b"OK"
        assert writer.call("WAIT", 1, 0) == 1
        assert replica.ask("EVAL_RO", READ, 1, "a", "GET") == b"2"
        assert replica.ask("EVAL_RO", READ, 1, "a", "MGET", "b") == [b"2", b"3"]
        assert calls(master) == calls(replica) == (1, 1)
        assert "READONLY" in replica.client().text("EVAL", READ, 1, "a", "INCR")
        assert "not allowed from read-only scripts" in writer.text("EVAL_RO", READ, 1, "a", "INCR")
        assert reader.call("EVAL", READ, 1, "a", "GET") == b"2"
        assert "permissions" in reader.text("EVAL", READ, 1, "a", "INCR")
        assert "permissions" in reader.text("EVAL", READ, 1, "a", "MGET", "b")
