"""Clients that meet each other: in transactions, scripts, channels and queues."""
import subprocess
from concurrent.futures import ThreadPoolExecutor

from tests.harness import HOST, Fixture, until
from tests.harness.marks import needs, smoke
from tests.harness.needs import program
from tests.harness.requests import lines, script
from tests.harness.resp import as_text

FLAGS = ["--appendonly", "no", "--save", ""]
TRANSFER = "return {redis.call('DECR', KEYS[1]), redis.call('INCR', KEYS[2])}"


@smoke
def test_atomic_transfers(fixture: Fixture) -> None:
    """concurrent transactions and scripts never see half of another"""
    def transfer(_: int) -> None:
        with server.connect() as client:
            for _ in range(200):
                assert sum(client.call_all(lines("MULTI; DECR a; INCR b; EXEC"))[-1]) == 0
                assert sum(client.call("EVAL", TRANSFER, 2, "a", "b")) == 0

    with fixture.running(FLAGS) as server, ThreadPoolExecutor(4) as pool:
        list(pool.map(transfer, range(4)))
        assert server.ask("MGET", "a", "b") == [b"-1600", b"1600"]


def test_wait_after_waitaof(fixture: Fixture) -> None:
    """a WAITAOF that has timed out does not end the next wait of its client"""
    with fixture.running(["--appendonly", "yes", "--appendfsync", "always"]) as server:
        client = fixture.connect(server)
        for wait, write, reply in (("BLPOP jobs 0", "RPUSH jobs job", "[jobs job]"),
                                   ("BZPOPMIN due 0", "ZADD due 1 job", "[due job 1]")):
            client.call("WAITAOF", 1, 1, 1)
            client.send_requests(lines(wait))
            until("the client waits", lambda: server.info("clients")["blocked_clients"] == "1" or client.has_input())
            server.order("SET", "synced", 1)
            server.ask(*write.split())
            assert as_text(client.read()) == reply


@smoke
def test_watch(fixture: Fixture) -> None:
    """a transaction runs only if nobody has changed its watched key"""
    with fixture.running(FLAGS) as server:
        client = fixture.connect(server)
        client.ok("WATCH key")
        server.order("SET", "key", 10)
        client.call_all(lines("MULTI; INCR key; EXEC"))
        assert client.call_all(lines("WATCH key; MULTI; INCR key; EXEC"))[-1] == [11]


@smoke
def test_scripts(fixture: Fixture) -> None:
    """EVALSHA, functions, the libraries of Lua, and errors"""
    with fixture.running(FLAGS) as server:
        client = fixture.connect(server)
        client.expect("FUNCTION LOAD", "bank",
                      f"#!lua name=bank\nredis.register_function('transfer', function(KEYS) {TRANSFER} end)")
        script(client, f"""
            EVALSHA {client.text("SCRIPT LOAD", TRANSFER)} 2 a b -> [-1 1]
            FCALL transfer 2 a b -> [-2 2]
            EVAL return(cjson.encode(cmsgpack.unpack(cmsgpack.pack(ARGV)))) 0 x y -> ["x","y"]
            EVAL redis.call('LPOP',KEYS[1]) 1 a -> WRONGTYPE*""")


@smoke
def test_pubsub(fixture: Fixture) -> None:
    """subscribers of a channel and of a pattern get messages and keyspace events"""
    with fixture.running([*FLAGS, "--notify-keyspace-events", "KA"]) as server:
        subscriber = fixture.connect(server)
        subscriber.expect("SUBSCRIBE news", "[subscribe news 1]")
        subscriber.expect("PSUBSCRIBE __keyspace*", "[psubscribe __keyspace* 2]")
        assert server.ask("PUBLISH", "news", "hello") == 1
        assert as_text(subscriber.read()) == "[message news hello]"
        server.order("SET", "key", 1)
        assert as_text(subscriber.read()) == "[pmessage __keyspace* __keyspace@0__:key set]"


@smoke
def test_blocking(fixture: Fixture) -> None:
    """a blocked client gets what another pushes"""
    with fixture.running(FLAGS) as server:
        worker = fixture.connect(server)
        worker.send_requests(lines("BLPOP queue 0"))
        until("the worker is blocked", lambda: server.info("clients")["blocked_clients"] == "1")
        server.ask("RPUSH", "queue", "job")
        assert worker.read() == [b"queue", b"job"]


@smoke
def test_tracking(fixture: Fixture) -> None:
    """a client of RESP3 is told when a key that it has read changes"""
    with fixture.running(FLAGS) as server:
        client = fixture.connect(server)
        client.call_all(lines("HELLO 3; CLIENT TRACKING on; GET key"))
        server.order("SET", "key", 1)
        assert as_text(client.read()) == "[invalidate [key]]"


@smoke
@needs(program("redis-cli"))
def test_redis_cli(fixture: Fixture) -> None:
    """redis-cli sets a key and gets it"""
    with fixture.running(FLAGS) as server:
        printed = subprocess.check_output(["redis-cli", "-h", HOST, "-p", str(server.port)], text=True,
                                          input='SET greeting "hello world"\nGET greeting\n')
        assert printed == "OK\nhello world\n", printed


def test_optional_keys(fixture: Fixture) -> None:
    """COMMAND GETKEYS names the keys of a request that leaves out optional ones"""
    with fixture.running(FLAGS) as server:
        script(fixture.connect(server), """
            COMMAND GETKEYS PFMERGE d -> [d]
            COMMAND GETKEYSANDFLAGS PFMERGE d -> [[d [RW *]]]
            COMMAND GETKEYS ZUNIONSTORE d 2 a -> ERR Invalid arguments*""")


def test_declared_keys(fixture: Fixture) -> None:
    """with `script-keys declared` a script may use the slots of its KEYS, whichever shards are locked"""
    count = "EVAL return(redis.call('INCR',ARGV[1])) 2 other {user}:a"
    for shards in (1, 8):
        with fixture.running([*FLAGS, "--script-keys", "declared", "--shards", shards]) as server:
            script(fixture.connect(server), f"""
                {count} other -> 1
                {count} {{user}}:b -> 1
                {count} k10 -> ERR *not among its KEYS*
                MULTI -> OK
                GET k9 -> QUEUED
                {count} k9 -> QUEUED
                EXEC -> [None ERR *not among its KEYS*]""")
