"""Requests that need much more memory than their data."""
import concurrent.futures
import contextlib
import itertools
import uuid

from tests.harness import Fixture, Server, resp, until
from tests.harness.capped import MB, read_to_end
from tests.harness.container import start_in_container
from tests.harness.needs import require
from tests.harness.values import send

from . import large_keys
from .full_server import fill, send_at_once, start
from .large_keys import element


def is_refused(reply: object, limit: str) -> bool:
    return reply == f"OOM the command needs more memory than is left of {limit}"


def test_compressed_queues_under_ulimit(fixture: Fixture) -> None:
    """a queue that is small only in its compressed form gives OOM to what expands it, and serves parts of itself"""
    flags = ["--threads", 2, "--save", "", "--maxmemory", "64mb", "--compression", "yes", "--appendonly", "yes"]
    server = fixture.add(Server(fixture.binary, flags, name="a", parent=fixture.folder,
                                wrapper=["prlimit", f"--data={320 * MB}"]))
    for kind in large_keys.COMPRESSED:
        large_keys.store(server, kind, 120 * MB, 4000)
        assert is_refused(server.ask("DUMP", kind), "the ulimit of 320 MB")
        assert is_refused(server.ask("COPY", kind, "copy"), "the ulimit of 320 MB")
    assert is_refused(server.ask("SORT", "list", "ALPHA", "LIMIT", 0, 1), "the ulimit of 320 MB")
    assert server.ask("EXISTS", "copy") == 0
    last = server.ask("LLEN", "list") - 1
    for order, numbers in (("ASC", (1, 2)), ("DESC", (last - 1, last - 2))):
        assert server.ask("SORT", "list", "BY", "nosort", "LIMIT", 1, 2, order) == [
            element(number, 4000).encode() for number in numbers]


def test_keys_counts_for_maxmemory_clients(fixture: Fixture) -> None:
    """KEYS ends when its unfinished reply exceeds maxmemory-clients"""
    with fixture.running(["--save", "", "--maxmemory-clients", "4mb"]) as server:
        send(server, (["SET", f"{number:01000}", 1] for number in range(60_000)))
        server.order("SET", "short", "text")
        before = server.memory_bytes("VmHWM")
        assert send_at_once(server, [["KEYS", "*"]], 4) == [(b"", 0)] * 4
        assert server.info("stats")["evicted_clients"] == "4"
        assert server.memory_bytes("VmHWM") - before < 48 * MB


def test_unread_replies_yield_to_keys(fixture: Fixture) -> None:
    """clients that do not read take the memory of an empty server, and are closed when keys need it"""
    server = start(fixture, 128)
    require("prlimit" not in server.wrapper, "a memory cgroup", in_ci=False)
    server.ask("RPUSH", "list", *[b"v" * 1000] * 4000)
    clients = [fixture.endings.enter_context(server.client()) for _ in range(30)]
    for client in clients:
        client.send_requests([["MULTI"], *[["LRANGE", "list", 0, -1]] * 3, ["EXEC"], ["QUIT"]])
    until("all have run", lambda: "calls=30," in server.info("commandstats").get("cmdstat_exec", ""))
    fill(server, 2000)
    assert any(read_to_end(client) < 12_000_000 for client in clients)
    assert server.ask("GET", "short") == b"text"


def test_script_that_grows(fixture: Fixture) -> None:
    """a script gets an error before the container is full, and its memory is free for the next request"""
    server = start_in_container(fixture, 128, ["--threads", 2, "--save", "", "--maxmemory", 0])
    server.ask("RPUSH", "list", *[b"v" * 1000] * 4000)
    for script in ("local t = {} for i = 1, 6000 do t[i] = string.rep('x', 100000) .. i end",
                   "local s = 'x' for i = 1, 29 do s = s .. s end"):
        reply = server.ask("EVAL", script, 0)
        assert resp.is_error(reply) and "not enough memory" in reply, reply
        # The heap keeps the addresses of freed memory, and `prlimit` counts them.
        count = 40 if "prlimit" in server.wrapper else 4000
        assert len(server.ask("LRANGE", "list", 0, count - 1)) == count


def test_long_requests(fixture: Fixture) -> None:
    """a request that the container cannot hold or store changes nothing, and a shorter one is served"""
    server = start(fixture, 128)
    require("prlimit" not in server.wrapper, "a memory cgroup", in_ci=False)
    server.order("SET", "short", "text")
    limit = "the container's limit of 128 MB"
    for command, megabytes in (("SET", 200), ("SET", 60), ("RPUSH", 60)):
        with server.client() as client:
            assert is_refused(client.call(command, "long", b"v" * megabytes * MB), limit), (command, megabytes)
    answers = send_at_once(server, [["ECHO", b"v" * 8 * MB]], 40)
    assert all(line == b"" or line.startswith((b"$", b"-OOM ")) for line, _ in answers), answers

    with server.client() as client, contextlib.suppress(ConnectionError):
        client.send_requests([["BLPOP", "none", 0]])
        for _ in range(2000):
            client.send_requests([["SET", "long", b"v" * 1000]] * 100)
    assert server.ask("EXISTS", "long") == 0
    assert server.ask("SET", "long", b"v" * 4 * MB) == b"OK"


def test_rest_of_refused_request(fixture: Fixture) -> None:
    """the server keeps nothing of a request that it has refused, while the client sends the rest"""
    server = start(fixture, 128)
    require("prlimit" not in server.wrapper, "a memory cgroup", in_ci=False)
    for command, megabytes in (("SET", 200), ("RPUSH", 300)):
        with server.connect() as client:
            reply = client.call(command, "long", b"v" * megabytes * MB)
            assert is_refused(reply, "the container's limit of 128 MB"), reply
        assert server.memory_bytes("RssAnon") < 32 * MB
    # The margin of this limit is 10 MB.
    assert server.memory_bytes("VmHWM") - server.memory_bytes("RssFile") < 121 * MB


def test_values_that_expand(fixture: Fixture) -> None:
    """RESTORE of a short payload, and RENAME of a compressed queue into the AOF, get OOM and change nothing"""
    with fixture.running(["--save", ""]) as source:
        source.ask("SETRANGE", "string", 150 * MB, "x")
        send(source, (["RPUSH", "list", "x" * 100_000] for _ in range(1500)))
        payloads = [source.ask("DUMP", key) for key in ("string", "list")]
    server = start_in_container(fixture, 128, [
        "--threads", 2, "--save", "", "--appendonly", "yes", "--maxmemory", "96mb",
        "--map", "list* persistence no compression yes"])
    require("prlimit" not in server.wrapper, "a memory cgroup", in_ci=False)
    large_keys.store(server, "list", 120 * MB, 4000)
    for request in (*(["RESTORE", "copy", "0", payload] for payload in payloads), ["RENAME", "list", "copy"]):
        assert is_refused(server.ask(*request), "the container's limit of 128 MB"), request[0]
    assert server.ask("KEYS", "*") == [b"list"]


def test_retries_in_small_container(fixture: Fixture) -> None:
    """a worker puts its jobs back into a full map in 128 MB, also beside a map that is far above its limit"""
    server = start_in_container(fixture, 128, [
        "--threads", 2, "--save", "", "--maxmemory", "96mb", "--maxmemory-policy", "allkeys-lru",
        "--map", "q:* max-size 1mb eviction none", "--map", "other:* max-size 1mb eviction none"])
    overfill = "for i = 1, 120 do redis.call('SET', 'other:' .. i, ARGV[1]) end"
    assert server.ask("EVAL", overfill, 0, "v" * 100_000) is None
    send(server, (["SET", f"cached:{number}", "v" * 10_000] for number in range(10_000)))
    script = """redis.call('SET', 'heartbeat', ARGV[1])
    if ARGV[2] == 'fetch' then return redis.call('LPOP', 'q:wait') end
    return redis.call('RPUSH', 'q:later', ARGV[3])"""
    worker = str(uuid.uuid4())
    with server.client() as client:
        replies = client.call_all([["RPUSH", "q:wait", "v" * 1000]] * 2000)
        jobs = sum(not resp.is_error(reply) for reply in replies)
        assert 900 < jobs < 2000
        fetch, retry = ["EVAL", script, 0, worker, "fetch"], ["EVAL", script, 0, worker, "retry", "v" * 2000]
        assert client.call_all([fetch, retry] * jobs)[-1] == jobs


def test_workers_leave_room_for_neighbours(fixture: Fixture) -> None:
    """workers that store a result for each job of a full map are refused before another map pays for them"""
    server = start_in_container(fixture, 256, [
        "--threads", 2, "--save", "", "--maxmemory", "192mb", "--maxmemory-policy", "allkeys-lru",
        "--map", "q:* max-size 90mb eviction none", "--map", "s:* max-size 90mb"])
    send(server, (["SET", f"s:{number}", "v" * 10_000] for number in range(8500)))
    server.ask("RPUSH", "q:wait", *range(100_000))
    script = "return redis.call('SET', 'q:result:' .. redis.call('LPOP', KEYS[1]), ARGV[1])"
    with server.client() as client:
        client.call_all([["SET", f"q:{number}", "v" * 10_000] for number in range(9500)])
        while not resp.is_error(reply := client.call_all([["EVAL", script, 1, "q:wait", "v" * 900]] * 500)[-1]):
            pass
    assert reply.startswith("OOM command not allowed when map"), reply
    assert server.info("stats")["evicted_keys"] == "0" and server.ask("SET", "s:new", 1) == b"OK"


def test_pipeline_behind_pause(fixture: Fixture) -> None:
    """a pipeline that is larger than the container waits in the socket while writes are paused, and then runs whole"""
    server = start_in_container(fixture, 128, ["--threads", 2, "--save", ""])
    require("prlimit" not in server.wrapper, "a memory cgroup", in_ci=False)
    server.order("CLIENT", "PAUSE", 600_000, "WRITE")
    with server.connect() as client, concurrent.futures.ThreadPoolExecutor(1) as pool:
        replies = pool.submit(client.call_all, [["SET", "key", "v" * 10_000]] * 20_000)
        sizes = itertools.pairwise(int(server.info("memory")["mem_clients_normal"]) for _ in itertools.count())
        until("the server reads no more", lambda: (pair := next(sizes))[0] == pair[1] > 8 * MB)
        server.order("CLIENT", "UNPAUSE")
        assert replies.result() == [b"OK"] * 20_000
