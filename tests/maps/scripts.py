"""Scripts keep to the limit of a map, workers drain a full map, and its neighbours pay for neither."""
import concurrent.futures
import itertools
import uuid
from collections.abc import Callable
from typing import Any

from tests.harness import Client, until
from tests.harness.fixtures.maps import MapFixture, MapNode, full
from tests.harness.marks import sanitized, smoke
from tests.harness.requests import Request, fill, lines, run
from tests.harness.resp import is_error

SIZE, LIMIT, VALUE = "100kb", 100 << 10, "x" * 10_000
NEIGHBOURS = {"session:*": "max-size 1mb eviction none", "page:*": "max-size 1mb eviction lru"}


class Neighbours:
    """Keys in the maps of NEIGHBOURS, and outside of maps."""

    PREFIXES = ("session:", "page:", "plain:")

    def __init__(self, fixture: MapFixture, node: MapNode) -> None:
        self.client = fixture.connect(node)
        self.keys = [key for prefix in self.PREFIXES for key in fill(self.client, prefix, 10)]

    def check(self) -> None:
        """They have all their keys, and take writes in each way."""
        for prefix in self.PREFIXES:
            script = ("EVAL", RENEW, 1, f"{prefix}new", "value")
            replies = run(self.client, [("SET", f"{prefix}new", 1), script, ("MULTI",), script, ("EXEC",)])
            assert replies[-1] == [b"OK"], replies
        assert self.client.call("EXISTS", *self.keys) == len(self.keys), "a neighbour has lost keys"


RENEW = "redis.call('DEL', KEYS[1]) return redis.call('SET', KEYS[1], ARGV[#ARGV])"
UNDECLARED = "redis.call('INCR', 'count') return redis.call('SET', 'm:' .. ARGV[1], ARGV[2])"
LIBRARY = """#!lua name=floods
redis.register_function('renew', function(KEYS, ARGV) %s end)
redis.register_function('double', function(keys)
  local value = redis.call('GETDEL', keys[1])
  return redis.call('SET', keys[1], value .. value)
end)""" % RENEW


def letters(number: int) -> str:
    return "".join(chr(ord("a") + int(digit)) for digit in str(number))


# Each gives the requests of one call that adds VALUE under a new key. Its first write adds nothing to the map.
FLOODS: dict[str, Callable[[int], list[Request]]] = {
    "declared key": lambda n: [("EVAL", RENEW, 1, f"m:{n}", VALUE)],
    "undeclared key": lambda n: [("EVAL", UNDECLARED, 0, n, VALUE)],
    "unique word as first argument": lambda n: [("EVAL", UNDECLARED, 0, letters(n), VALUE)],
    "unique text": lambda n: [("EVAL", f"redis.call('DEL', 'm:{n}') redis.call('SET', 'm:{n}', ARGV[1])", 0, VALUE)],
    "shebang": lambda n: [("EVAL", f"#!lua\n{RENEW}", 1, f"m:{n}", VALUE)],
    "allow-oom": lambda n: [("EVAL", f"#!lua flags=allow-oom\n{RENEW}", 1, f"m:{n}", VALUE)],
    "function": lambda n: [("FCALL", "renew", 1, f"m:{n}", VALUE)],
    "caught refusal": lambda n: [("EVAL", "redis.pcall('DEL', 'a') redis.pcall('DEL', 'b') "
                                  "return redis.call('SET', KEYS[1], ARGV[1])", 1, f"m:{n}", VALUE)],
    "rename": lambda n: [("EVAL", "redis.call('SET', 'a', ARGV[1]) redis.call('RENAME', 'a', KEYS[1])", 1, f"m:{n}",
                          VALUE)],
    "sliding window": lambda n: [("EVAL", "redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, 1) "
                                  "redis.call('ZADD', KEYS[1], 2, ARGV[1])", 1, f"m:{n}", VALUE)],
    "pop and push": lambda n: [("EVAL", "redis.call('LPOP', 'm:list') redis.call('RPUSH', 'm:list', 1) "
                                "redis.call('SET', KEYS[1], ARGV[1])", 1, f"m:{n}", VALUE)],
    "EXEC": lambda n: [("MULTI",), ("EVAL", RENEW, 1, f"m:{n}", VALUE), ("EXEC",)],
    "EXEC with a write": lambda n: [("MULTI",), ("SET", "half", 1), ("FCALL", "renew", 1, f"m:{n}", VALUE), ("EXEC",)],
}


def is_full(reply: Any, name: str = "m:*") -> bool:
    assert not is_error(reply) or full(name) in reply, reply
    return is_error(reply)


def check_floods(fixture: MapFixture, name: str, size: object, keys_max: int) -> None:
    node = fixture.server(NEIGHBOURS)
    neighbours, client = Neighbours(fixture, node), fixture.connect(node)
    run(client, [("FUNCTION", "LOAD", LIBRARY), ("SELECT", 1)])
    for way, requests_of in FLOODS.items():
        client.ok("FLUSHDB", f"MAP.SET {name} max-size {size} eviction none", "CONFIG RESETSTAT")
        refused = sum(is_full(client.call_all(requests_of(number))[-1], name) for number in range(40))
        stats = node.stats(name)
        assert 10 <= stats["keys"] <= keys_max and stats["refused"] == refused > 0, (way, refused, stats)
        before = client.call_all(lines("DEL half; DBSIZE; GET count"))[1:]
        assert is_full(client.call_all(requests_of(99))[-1], name), way
        assert client.call_all(lines("DBSIZE; GET count")) == before, f"{way}: a refused call has written"
        neighbours.check()


@smoke
def test_scripts_keep_limit_in_bytes(fixture: MapFixture) -> None:
    """a script whose first write adds nothing to a full map is refused after a few calls, in each way"""
    check_floods(fixture, "m:*", SIZE, 11 + 9)


def test_scripts_keep_limit_in_keys(fixture: MapFixture) -> None:
    """so it is with a limit in keys"""
    check_floods(fixture, "m:*", 10, 10 + 12)


def test_scripts_keep_limit_of_database(fixture: MapFixture) -> None:
    """so it is with the map of a database"""
    check_floods(fixture, "db:1", SIZE, 11 + 9)


def test_script_changes_existing_keys(fixture: MapFixture) -> None:
    """a script that a limit in keys refuses for new keys still runs for the existing ones"""
    client = fixture.connect(fixture.server({"m:*": "max-size 5 eviction none"}))
    refused = [is_full(client.call("EVAL", RENEW, 1, f"m:{number}", 1)) for number in range(20)]
    assert refused[-1] and client.call("EVAL", RENEW, 1, "m:0", VALUE) == b"OK"


def test_entry_processor_keeps_limit(fixture: MapFixture) -> None:
    """MAP.FCALL ends early if its function grows a full map"""
    node = fixture.server({"m:*": "eviction none"})
    client = fixture.connect(node)
    fill(client, "m:", 50, VALUE)
    run(client, [("FUNCTION", "LOAD", LIBRARY), ("MAP.SET", "m:*", "max-size", SIZE)])
    client.expect("MAP.FCALL double MATCH m:* NORESULT", "ERR MAP.FCALL stopped after 1 key*OOM*")
    assert node.stats("m:*")["refused"] == 1


# One script for all operations. It builds its keys, and always begins with a heartbeat.
DISPATCH = """
local operation, worker, queue = ARGV[1], ARGV[2], 'jobs:' .. ARGV[3]
redis.call('ZADD', 'jobs:heartbeats', 1, worker)
if operation == 'add' then
  redis.call('HSET', queue .. '.data', ARGV[4], ARGV[5])
  return redis.call('RPUSH', queue, ARGV[4])
elseif operation == 'fetch' then
  local id = redis.call('LPOP', queue)
  if id then
    redis.call('SADD', queue .. '.active', id)
    redis.call('SET', queue .. '.lock.' .. id, worker)
  end
  return id
end
redis.call('SREM', queue .. '.active', ARGV[4])
redis.call('DEL', queue .. '.lock.' .. ARGV[4])
return redis.call('HDEL', queue .. '.data', ARGV[4])"""


def dispatch(client: Client, operation: str, *more: object, worker: str = "producer", queue: str = "mail") -> Any:
    return client.call("EVAL", DISPATCH, 0, operation, worker, queue, *more)


def add_until_refused(client: Client, name: str) -> int:
    for added in range(500):
        if is_full(dispatch(client, "add", uuid.uuid4(), "x" * 1000), name):
            return added
    raise AssertionError("the map takes every job")


@smoke
def test_workers_drain_full_map(fixture: MapFixture) -> None:
    """new workers fetch every job before they finish one, although that grows the full map"""
    for name in ("jobs:mail*", "jobs:*", "db:0"):
        node = fixture.server({name: f"max-size {SIZE} eviction none"})
        client = fixture.connect(node)
        added = add_until_refused(client, name)
        assert node.stats(name)["bytes"] < LIMIT + 16_000
        for number in range(10):
            assert dispatch(client, "fetch", worker=f"idle{number}", queue="mail.empty") is None
        assert is_full(dispatch(client, "add", 1, VALUE, queue="sms"), name) == (name != "jobs:mail*")
        jobs = [dispatch(client, "fetch", worker=f"worker{number % 8}") for number in range(added)]
        assert all(job and not is_error(job) for job in jobs), jobs[-1]
        assert is_full(dispatch(client, "add", 1, 1), name)
        assert [dispatch(client, "finish", job) for job in jobs] == [1] * added
        assert dispatch(client, "add", 1, VALUE) == 1


def test_workers_put_jobs_back(fixture: MapFixture) -> None:
    """a worker adds the retry of a job before it finishes that job, also one that it has fetched before the flood"""
    for name in ("jobs:mail*", "db:0"):
        node = fixture.server({name: f"max-size {SIZE} eviction none"})
        client, worker = fixture.connect(node), str(uuid.uuid4())
        for number in range(8):
            dispatch(client, "add", number, VALUE)
        jobs = [dispatch(client, "fetch", worker=worker) for _ in range(8)]
        add_until_refused(client, name)
        for _ in range(20):
            retries = [dispatch(client, "add", uuid.uuid4(), VALUE, worker=worker, queue="mail.later") for _ in jobs]
            assert not any(map(is_full, retries)), retries
            assert is_full(dispatch(client, "add", 1, VALUE, worker=str(uuid.uuid4())), name)
            assert [dispatch(client, "finish", job, worker=worker, queue="mail" if len(job) == 1 else "mail.later")
                    for job in jobs] == [1] * 8
            jobs = [dispatch(client, "fetch", worker=worker, queue="mail.later") for _ in jobs]
            add_until_refused(client, name)
        assert node.stats(name)["bytes"] < 2 * LIMIT


def test_retries_larger_than_jobs(fixture: MapFixture) -> None:
    """each small job of a full map comes back with a long traceback, but a worker cannot multiply the jobs"""
    node = fixture.server({"jobs:*": f"max-size {SIZE} eviction none"})
    client, worker = fixture.connect(node), str(uuid.uuid4())
    added = sum(not is_full(dispatch(client, "add", number, "x" * 200), "jobs:*") for number in range(600))
    for _ in range(added):
        job = dispatch(client, "fetch", worker=worker)
        assert not is_full(dispatch(client, "add", job, "x" * 2000, worker=worker, queue="later"), "jobs:*")
        assert dispatch(client, "finish", job, worker=worker) == 1
    assert node.stats("jobs:*")["bytes"] > 5 * LIMIT
    children = [dispatch(client, "add", f"child{number}", 1, worker=worker) for number in range(600)]
    assert is_full(children[-1], "jobs:*")


def test_many_workers_poll_full_map(fixture: MapFixture) -> None:
    """after 500 new processes have polled an empty queue, each of them may fetch a job and put it back"""
    node = fixture.server({"jobs:*": "max-size 400kb eviction none"})
    client, workers = fixture.connect(node), [str(uuid.uuid4()) for _ in range(500)]
    add_until_refused(client, "jobs:*")
    assert [dispatch(client, "fetch", worker=worker, queue="empty") for worker in workers] == [None] * len(workers)
    for worker in workers:
        assert not is_full(dispatch(client, "add", worker, 1, worker=worker, queue="later"), "jobs:*")
    assert not is_full(dispatch(client, "fetch", worker=str(uuid.uuid4())), "jobs:*")


def test_workers_with_unique_arguments(fixture: MapFixture) -> None:
    """producers and workers share a script whose first argument is an id, and only the producers are refused"""
    script = """
    if ARGV[2] then redis.call('INCR', 'count') return redis.call('RPUSH', KEYS[1], ARGV[2]) end
    local job = redis.call('LINDEX', KEYS[1], 0)
    redis.call('LPOP', KEYS[1])
    return job and redis.call('HSET', KEYS[2], ARGV[1], job .. job)"""
    node = fixture.server({"m:*": "eviction none"})
    client = fixture.connect(node)
    run(client, [*[("RPUSH", "m:queue", VALUE)] * 100, ("MAP.SET", "m:*", "max-size", SIZE)])

    def call(*job: str) -> Any:
        return client.call("EVAL", script, 2, "m:queue", "m:active", uuid.uuid4(), *job)

    assert [is_full(call(VALUE)) for _ in range(20)][-1]
    # This worker doubles each job, so it is refused while too many are in progress.
    rounds = 0
    while client.call("EXISTS", "m:queue"):
        fetched = len(list(itertools.takewhile(lambda reply: reply == 1, iter(call, None))))
        assert fetched > 0, f"the workers are locked out in round {rounds}"
        client.call("DEL", "m:active")
        rounds += 1
    assert rounds > 5


def test_operation_after_id(fixture: MapFixture) -> None:
    """workers are told from producers also if an id comes before the name of the operation"""
    client = fixture.connect(fixture.server({"jobs:*": f"max-size {SIZE} eviction none"}))

    def call(operation: str, *more: object) -> Any:
        return client.call("EVAL", f"table.remove(ARGV, 1) {DISPATCH}", 0, uuid.uuid4(), operation, "w", "mail", *more)

    added = sum(not is_full(call("add", number, VALUE), "jobs:*") for number in range(30))
    assert added < 15 and [call("finish", call("fetch")) for _ in range(added)] == [1] * added


def test_workers_of_each_type(fixture: MapFixture) -> None:
    """a worker that notes each job takes all jobs of a small or large queue of each type"""
    client = fixture.connect(fixture.server({}))
    queues = [("RPUSH m:q {0}", "RPOPLPUSH m:q m:active"), ("SADD m:q {0}", "SPOP m:q"), ("SADD m:q a{0}", "SPOP m:q"),
              ("ZADD m:q {0} {0}", "ZPOPMIN m:q"), ("HSET m:q {0} 1", "HDEL m:q {0}")]
    script = "redis.call(unpack(ARGV, 2)) return redis.call('SET', 'm:lock:' .. ARGV[1], string.rep('x', 500))"
    for (add, take), jobs in itertools.product(queues, (100, 1000)):
        client.ok("FLUSHALL", "MAP.SET m:* max-size none eviction none")
        run(client, [add.format(job).split() for job in range(jobs)] + [("SET", "m:filler", VALUE * 11)])
        client.ok(f"MAP.SET m:* max-size {jobs // 100 + 90}kb")
        run(client, [("EVAL", script, 0, 10 + job, *take.format(job).split()) for job in range(100)])
        assert client.call("EXISTS", "m:q") == (jobs > 100), take
        run(client, [("FLUSHALL",), ("EVAL", "redis.call('DEL', 'm:q')", 0)])  # It finds room, which ends the history.


def test_stream_workers(fixture: MapFixture) -> None:
    """a script that reads a stream's group and notes each job runs in a full map"""
    script = """local read = redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 1, 'STREAMS', KEYS[1], '>')
    return redis.call('SET', 'm:lock:' .. read[1][2][1][1], 1)"""
    client = fixture.connect(fixture.server({"m:*": "eviction none"}))
    run(client, [*[("XADD", "m:s", "*", "job", "x" * 1000)] * 200, *lines("XGROUP CREATE m:s g 0"),
                 ("MAP.SET", "m:*", "max-size", SIZE)])
    run(client, [("EVAL", script, 1, "m:s")] * 200)


def test_denied_script_counts_nothing(fixture: MapFixture) -> None:
    """a script whose first write lacks a permission learns nothing of a full map"""
    node = fixture.server({"m:*": f"max-size {SIZE} eviction none"})
    client = fixture.connect(node)
    assert [is_full(client.call("EVAL", RENEW, 1, f"m:{number}", VALUE)) for number in range(20)][-1]
    before = node.stats("m:*")
    client.ok("ACL SETUSER ann on nopass +@all -del ~*", "AUTH ann any")
    assert "OOM" not in (reply := client.call("EVAL", RENEW, 1, "m:new", VALUE)) and is_error(reply), reply
    assert node.stats("m:*") == before


@smoke
def test_overfull_map_pays(fixture: MapFixture) -> None:
    """one script fills a map beyond maxmemory, and the neighbours keep their keys and their writes"""
    script = "for i = 1, 12 do redis.call('SET', 'm:' .. i, string.rep('x', 1000000)) end"
    for eviction, policy in (("none", "noeviction"), ("none", "allkeys-lru"), ("lru", "allkeys-lru")):
        node = fixture.server({"m:*": f"max-size 2mb eviction {eviction}", **NEIGHBOURS},
                              "--maxmemory", "10mb", "--maxmemory-policy", policy)
        neighbours = Neighbours(fixture, node)
        run(neighbours.client, [("EVAL", script, 0), ("SET", "page:next", 1)])
        neighbours.check()
        if eviction == "lru":
            until("the map is within its limit", lambda: node.stats("m:*")["keys"] <= 2)
        else:
            assert is_error(neighbours.client.call("SET", "m:new", 1)) and node.stats("m:*")["keys"] == 12
        neighbours.check()


def test_scripts_do_not_outrun_eviction(fixture: MapFixture) -> None:
    """a map evicts as fast as scripts add many undeclared keys to it"""
    script = "for i = 1, 500 do redis.call('SET', 'm:' .. ARGV[1] .. ':' .. i, 1) end return redis.call('DBSIZE')"
    for size in ("1000", "50kb"):
        node = fixture.server({"m:*": f"max-size {size} eviction lru"}, "--maxmemory-eviction-tenacity", 0)
        sizes = run(fixture.connect(node), [("EVAL", script, 0, number) for number in range(40)])
        assert max(sizes) < 8000, sizes


@sanitized
def test_producers_beside_workers(fixture: MapFixture) -> None:
    """proven scripts of several threads fill and drain a map at once, and every job is done once"""
    add = "redis.call('DEL', KEYS[2]) return redis.call('RPUSH', KEYS[1], ARGV[1])"
    fetch = "local job = redis.call('LPOP', KEYS[1]) return job and redis.call('SET', KEYS[2], job)"
    node = fixture.server({"m:*": f"max-size {SIZE} eviction none"}, "--threads", 4)

    def work(client: Client, queue: str) -> None:
        def call(script: str) -> Any:
            return client.call("EVAL", script, 2, queue, f"{queue}:last", "x" * 1000)

        added = done = 0
        for number in range(300):
            added += not is_full(call(add))
            done += number % 3 == 0 and not is_full(reply := call(fetch)) and reply is not None
        assert node.stats("m:*")["bytes"] < 2 * LIMIT
        while (reply := call(fetch)) is not None:
            assert reply == b"OK", reply
            done += 1
        assert done == added

    with concurrent.futures.ThreadPoolExecutor() as threads:
        for each in [threads.submit(work, fixture.connect(node), f"m:{{{number}}}") for number in range(4)]:
            each.result()
    assert node.stats("m:*")["refused"] > 0
