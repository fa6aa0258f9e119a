"""Cold values cut no script, transaction or pipeline short."""
import socket
import struct
from concurrent.futures import ThreadPoolExecutor

from tests.harness import until
from tests.harness.client import open_socket
from tests.harness.marks import sanitized, unsanitized
from tests.harness.resp import as_text, encode
from tests.harness.values import send, write

from .disk import Fault
from .fixture import TierFixture, values


@unsanitized
def test_transactions_load_beyond_the_limit(fixture: TierFixture) -> None:
    """the limit of a request stops a script only before its first write, and its KEYS do not count"""
    node = fixture.server()
    write(node, cold := values(30, size=20_000))  # more than a tenth of maxmemory
    node.ask("RPUSH", "list", *cold)
    node.make_cold(*cold)
    (client := fixture.connect(node)).ok("CLIENT NO-TOUCH ON")  # so the values stay cold
    assert "OOM" in as_text(client.call("EVAL", "return #redis.call('MGET', unpack(KEYS))", len(cold), *cold))
    script = "redis.call('INCR', 'a') local all = redis.call(unpack(ARGV)) redis.call('INCR', 'b') return #all"
    for command in ["MGET", *cold], ["SORT", "list", "BY", "*", "ALPHA"]:
        assert client.call("EVAL", script, 0, *command) == len(cold)
    assert client.call("MGET", "a", "b") == [b"2", b"2"]

    count = ("EVAL", "return redis.call('EXISTS', unpack(KEYS))", len(cold), *cold)
    with node.reading(1):
        assert client.call_all([["MULTI"], count, ["GET", "key:0"], ["EXEC"]])[-1] == [len(cold), cold["key:0"]]
        assert client.call("EVAL", "return redis.call('DEL', unpack(KEYS))", len(cold), *cold) == len(cold)


@sanitized
def test_pipeline_outlives_its_client(fixture: TierFixture) -> None:
    """all commands run although their client has closed or reset its connection without reading"""
    node = fixture.server(faulty=True)
    for resets in False, True:
        write(node, cold := values(200, size=200))
        node.make_cold(*cold)
        with node.disk.having(Fault.READS_HANG), open_socket(node.port) as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
            client.sendall(b"".join(encode(["APPEND", key, "+"]) for key in cold))
            node.disk.await_hits()
        until("the client is gone", lambda: node.info("clients")["connected_clients"] == "1")
        assert send(node, (("STRLEN", key) for key in cold)).count(201) == len(cold)


def test_held_pipeline_outlives_its_client(fixture: TierFixture) -> None:
    """writes that wait for a slow disk all run, although their client has left without reading"""
    node = fixture.server("--threads", 1, faulty=True)
    with ThreadPoolExecutor(1) as pool:
        with node.disk.having(Fault.WRITES_HANG):
            filling = pool.submit(node.fill, 1.5, size=20_000)
            until("a writer waits", lambda: node.info("clients")["blocked_clients"] == "1")
            with open_socket(node.port) as client:
                client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", True, 0))
                client.sendall(200 * encode(["INCR", "count"]))
                until("the pipeline has arrived",
                      lambda: node.info("clients")["blocked_clients"] == "2" or node.ask("EXISTS", "count"))
            node.ask("PING")  # the loop has seen the reset by now
        filling.result()
    until("the clients are gone", lambda: node.info("clients")["connected_clients"] == "1")
    assert node.ask("GET", "count") == b"200"
