"""Short requests with replies of 2 GB: their client is closed, and nothing else happens."""
from tests.harness import Fixture, until
from tests.harness.capped import MB, Capped, read_to_end

VALUE = b"v" * MB
TIMES = 2000
LIMIT = ["--client-output-buffer-limit", "normal 8mb 0 0 pubsub 8mb 0 0"]
PEAK_MB = 64  # the program, the values, and the limit
MGET: list = ["MGET", *["string"] * TIMES]
WRITE_FIRST, WRITE_LAST = ["INCR", "first"], ["INCR", "last"]
REPEAT = "local t = {} for i = 1, 1000 do t[i] = v end return t"

LONG_REPLIES: list = [
    MGET,
    ["HMGET", "hash", *["field"] * TIMES],
    ["HRANDFIELD", "hash", -TIMES, "WITHVALUES"],
    ["SRANDMEMBER", "set", -TIMES],
    ["ZRANDMEMBER", "zset", -TIMES],
    ["SORT", "list", "BY", "nosort", "GET", "string*"],
    ["SORT", "list", "BY", "string*", "ALPHA", "GET", "string*"],
    ["XREAD", "STREAMS", *["stream"] * TIMES, *["0"] * TIMES],
    ["XCLAIM", "stream", "group", "other", 0, *["1-1"] * TIMES],
    ["EVAL", "local v = redis.call('GET', 'string') " + REPEAT, 0],
]


def store_values(server: Capped) -> None:
    server.ok("SET", "string", VALUE)
    server.ok("HSET", "hash", "field", VALUE)
    server.ok("SADD", "set", VALUE)
    server.ok("ZADD", "zset", 1, VALUE)
    server.ok("RPUSH", "list", *[""] * TIMES)
    server.ok("XADD", "stream", "1-1", "field", VALUE)
    server.ok("XGROUP", "CREATE", "stream", "group", "0")
    server.ok("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">")


def expect_closed(server: Capped, *requests: list) -> None:
    client = server.client()
    client.send_requests(requests)
    assert read_to_end(client) < MB, requests[-1][0]


def expect_peak(server: Capped, most_mb: int = PEAK_MB) -> None:
    assert server.peak_mb() < most_mb, f"{server.peak_mb():.0f} MB were resident"


def expect_whole_transactions(server: Capped) -> None:
    script = "redis.call('INCR', 'first') local v = redis.call('GET', 'string') redis.call('INCR', 'last') " + REPEAT
    gets = [["GET", "string"]] * TIMES
    middles: list = [[MGET], gets, [["EVAL", script, 0]]]
    for count, middle in enumerate(middles, start=1):
        expect_closed(server, ["MULTI"], WRITE_FIRST, *middle, WRITE_LAST, ["EXEC"])
        first, last = server.admin.call("MGET", "first", "last")
        assert first == last and int(last) >= count, (first, last)


def test_every_command_heeds_the_limit(fixture: Fixture) -> None:
    with Capped(fixture, LIMIT) as server:
        store_values(server)
        for request in LONG_REPLIES:
            expect_closed(server, request)
        expect_closed(server, ["CLIENT", "NO-TOUCH", "ON"], *[MGET[:6]] * 30)  # each reply alone is allowed
        expect_whole_transactions(server)
        assert int(server.field("client_output_buffer_limit_disconnections")) == len(LONG_REPLIES) + 4
        assert "exceed client-output-buffer-limit" in server.log()
        assert server.client().call(*MGET[:8]) == [VALUE] * 7
        expect_peak(server)


def test_pipeline_ends_with_its_client(fixture: Fixture) -> None:
    with Capped(fixture, LIMIT) as server:
        server.ok("SET", "string", VALUE * 10)
        expect_closed(server, ["GET", "string"], *[WRITE_LAST] * 200)
        assert int(server.admin.call("GET", "last") or 0) < 32, "only the same batch may still run"


def test_reply_that_nobody_wants(fixture: Fixture) -> None:
    with Capped(fixture, LIMIT) as server:
        store_values(server)
        client = server.client()
        client.send_requests([["CLIENT", "REPLY", "SKIP"], MGET])
        assert client.in_step()
        expect_peak(server)


def test_command_that_waits_for_its_shard(fixture: Fixture) -> None:
    hold = "redis.call('PUBLISH', 'began', '') while redis.call('PUBSUB', 'NUMSUB', 'go')[2] == 0 do end"
    with Capped(fixture, LIMIT) as server:
        store_values(server)
        holder, waiter, listener = server.client(), server.client(), server.client()
        listener.call("SUBSCRIBE", "began")
        holder.send_requests([["EVAL", hold, 1, "string"]])
        listener.read()
        waiter.send_requests([MGET])
        until("the command waits", lambda: b"cmd=mget" in server.admin.call("CLIENT", "LIST"))
        listener.call("SUBSCRIBE", "go")
        assert read_to_end(waiter) == 0
        assert holder.read() is None
        expect_peak(server)


def test_blocked_clients(fixture: Fixture) -> None:
    with Capped(fixture, LIMIT) as server:
        readers = [server.client() for _ in range(50)]
        for reader in readers:
            reader.send_requests([["XREAD", "BLOCK", 0, "STREAMS", "stream", "$"]])
        until("all clients are blocked", lambda: server.field("blocked_clients") == "50")
        server.ok("XADD", "stream", "*", "field", VALUE * 12)
        assert [read_to_end(reader) for reader in readers] == [0] * 50
        expect_peak(server, PEAK_MB + 24)


def test_long_message_to_many_subscribers(fixture: Fixture) -> None:
    with Capped(fixture, LIMIT) as server:
        subscribers = [server.client() for _ in range(50)]
        for subscriber in subscribers:
            subscriber.call("SUBSCRIBE", "channel")
        assert server.admin.call("PUBLISH", "channel", VALUE * 12) == 50
        assert [read_to_end(subscriber) for subscriber in subscribers] == [0] * 50
        expect_peak(server, PEAK_MB + 60)  # and some copies of the message


def test_script_floods_subscribers_and_monitors(fixture: Fixture) -> None:
    # After its cheap beginning, the script is interrupted only once in many instructions.
    script = "for i = 1, 3000000 do end for i = 1, 600 do redis.call(ARGV[1], ARGV[2], ARGV[3]) end return 1"
    for listen, command in ((["SUBSCRIBE", "channel"], "PUBLISH"), (["MONITOR"], "EXISTS")):
        with Capped(fixture, [*LIMIT, "--threads", "1"]) as server:
            listener = server.client()
            listener.call(*listen)
            assert server.admin.call("EVAL", script, 0, command, "channel", VALUE) == 1
            read_to_end(listener)
            expect_peak(server, PEAK_MB + 64)  # and the messages on their way


def test_without_a_limit_only_the_client_ends(fixture: Fixture) -> None:
    with Capped(fixture, addresses_mb=384) as server:
        store_values(server)
        server.ok("SADD", "short", "m" * 500)
        expect_closed(server, MGET)
        expect_closed(server, ["SRANDMEMBER", "short", -10**7])
        expect_whole_transactions(server)
        assert "cannot be buffered for lack of memory" in server.log()
        for index in range(64):  # the memory of the replies is there for keys again
            server.ok("SETRANGE", f"key:{index}", 2 * MB, "x")
        assert server.client().call(*MGET[:21]) == [VALUE] * 20


def test_many_clients_that_do_not_read(fixture: Fixture) -> None:
    with Capped(fixture, addresses_mb=384) as server:
        store_values(server)
        clients = [server.client() for _ in range(50)]
        for client in clients:
            client.send_requests([MGET[:16]])
        until("all commands have run", lambda: int(server.field("keyspace_hits")) >= 50 * 15)
        assert int(server.field("client_output_buffer_limit_disconnections")) > 0
        assert server.client().call("PING") == b"PONG"


def test_replies_to_a_script(fixture: Fixture) -> None:
    """They are not the client's output. One that gets no memory is an error of that call."""
    script = "local r = redis.pcall(unpack(ARGV)) redis.call('INCR', 'last') return r.err or #r"
    with Capped(fixture, LIMIT, addresses_mb=384) as server:
        store_values(server)
        assert server.admin.call("EVAL", script, 0, *MGET[:21]) == 20
        assert server.admin.call("EVAL", script, 0, "SRANDMEMBER", "set", -20) == 20
        for request in (MGET, ["SRANDMEMBER", "set", -TIMES], ["SRANDMEMBER", "set", -10**12]):
            assert server.admin.call("EVAL", script, 0, *request).startswith(b"ERR not enough memory")
        assert server.admin.call("GET", "last") == b"5"
