"""A random sample with a huge negative count does not hold its shard until the memory is full."""
from tests.harness import Client, Fixture, until
from tests.harness.capped import Capped, read_to_end

SAMPLES = [["SRANDMEMBER", "set"], ["HRANDFIELD", "hash"], ["ZRANDMEMBER", "zset"]]
ADDRESSES_MB = 2048
FITS_AT_FIRST = -150_000_000  # empty members would fit, so only the full memory would end these draws
NO_MEMORY = "cannot be buffered for lack of memory"


def store_members(server: Capped) -> None:
    server.ok("SADD", "set", "some member")
    server.ok("HSET", "hash", "some member", 1)
    server.ok("ZADD", "zset", 1, "some member")


def begin_drawing(server: Capped, client: Client, *requests: list) -> None:
    before_mb = server.peak_mb()
    client.send_requests(requests)
    until("the reply grows", lambda: server.peak_mb() > before_mb + 20)


def test_sample_that_cannot_fit_takes_no_memory(fixture: Fixture) -> None:
    with Capped(fixture) as server:
        store_members(server)
        for sample in SAMPLES:
            for count in (-2**31, -2**62, -2**63 + 1, -2**64 // 6):
                client = server.client()
                client.send_requests([[*sample, count]])
                assert read_to_end(client) == 0
        assert server.log().count(NO_MEMORY) == 12
        assert server.peak_mb() < 64, server.peak_mb()


def test_client_kill_ends_a_sample(fixture: Fixture) -> None:
    for sample in SAMPLES:
        with Capped(fixture, addresses_mb=ADDRESSES_MB) as server:
            store_members(server)
            client = server.client()  # the second client gets the other thread
            number = client.call("CLIENT", "ID")
            begin_drawing(server, client, [*sample, FITS_AT_FIRST])
            assert server.admin.call("CLIENT", "KILL", "ID", number) == 1
            assert read_to_end(client) == 0
            assert server.admin.call("DEL", sample[1]) == 1
            assert server.peak_mb() < ADDRESSES_MB / 2, server.peak_mb()
            assert server.field("client_output_buffer_limit_disconnections") == "0"


def test_stop_of_a_replica_ends_a_sample(fixture: Fixture) -> None:
    with Capped(fixture) as master, Capped(fixture, addresses_mb=ADDRESSES_MB) as replica:
        store_members(master)
        master.ok("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        replica.ok("REPLICAOF", *master.address.split(":"))
        replica.await_link()
        begin_drawing(replica, replica.admin, ["ZRANDMEMBER", "zset", FITS_AT_FIRST])
        replica.terminate()
        assert NO_MEMORY not in replica.log()


def test_stop_keeps_the_writes_around_a_sample(fixture: Fixture) -> None:
    queue: list = [["MULTI"], ["INCR", "first"], ["SRANDMEMBER", "set", FITS_AT_FIRST], ["INCR", "last"], ["EXEC"]]
    script = "redis.call('INCR', 'first') redis.call('SRANDMEMBER', 'set', -5000000) redis.call('INCR', 'last')"
    for requests in (queue, [["EVAL", script, 0]]):
        with Capped(fixture, ["--appendonly", "yes"], addresses_mb=ADDRESSES_MB) as server:
            store_members(server)
            begin_drawing(server, server.admin, *requests)
            server.terminate()
            assert NO_MEMORY not in server.log()
            server.start()
            assert server.ask("MGET", "first", "last") == [b"1", b"1"]
