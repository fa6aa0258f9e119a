"""The totals of a client in CLIENT LIST and CLIENT INFO."""
from concurrent.futures import ThreadPoolExecutor

from tests.harness import Client, Fixture, resp, until
from tests.harness.requests import lines


def field(line: str, name: str) -> int:
    return int(dict(word.split("=", 1) for word in line.split())[name])


def test_total_bytes(fixture: Fixture) -> None:
    """tot-net-in has the request that asks, and tot-net-out has the earlier replies and messages"""
    with fixture.running() as server:
        client, request_bytes = fixture.connect(server), len(resp.encode(("CLIENT", "INFO")))
        first, second = client.text("CLIENT INFO"), client.text("CLIENT INFO")
        assert field(second, "tot-net-in") - field(first, "tot-net-in") == request_bytes
        assert field(second, "tot-net-out") - field(first, "tot-net-out") == len(f"${len(first)}\r\n{first}\r\n")
        client.call("SUBSCRIBE", "news")
        server.ask("PUBLISH", "news", "x" * 100_000)
        client.read()
        client.call("UNSUBSCRIBE")
        assert 100_000 < field(client.text("CLIENT INFO"), "tot-net-out") - field(second, "tot-net-out") < 101_000


def test_total_commands(fixture: Fixture) -> None:
    """tot-cmds counts commands when they have run, also those of transactions and scripts"""
    counts = {"GET a; GET b; SET a 1; LPOP a; PING": 5, "NOSUCH; GET": 0, "MULTI; INCR n; INCR n; GET n; EXEC": 5,
              "MULTI; INCR n; DISCARD": 2, "WATCH n; MULTI; INCR n; EXEC": 4, "EVAL redis.call('PING') 0": 2,
              "DBSIZE; KEYS *": 2, "BLPOP none 0.001": 1, "WAIT 0 0": 1}
    with fixture.running() as server:
        client, admin = fixture.connect(server), fixture.connect(server)
        line = f"CLIENT LIST ID {client.call('CLIENT', 'ID')}"
        for requests, count in counts.items():
            before = field(admin.text(line), "tot-cmds")
            client.call_all(lines(requests))
            assert field(admin.text(line), "tot-cmds") - before == count, requests
        before = field(admin.text(line), "tot-cmds")
        client.send_requests([("BLPOP", "list", 0)])
        until("the client waits", lambda: " flags=b " in admin.text(line))
        assert field(admin.text(line), "tot-cmds") == before
        admin.call("LPUSH", "list", "x")
        client.read()
        assert field(admin.text(line), "tot-cmds") == before + 1


def test_total_commands_of_each(fixture: Fixture) -> None:
    """clients that share batches and a busy key each get their own count"""
    def count(client: Client, pipeline: int) -> int:
        before = field(client.text("CLIENT INFO"), "tot-cmds")
        for _ in range(20):
            client.call_all([("INCR", "hot")] * pipeline)
        return field(client.text("CLIENT INFO"), "tot-cmds") - before

    pipelines = [1, 2, 7, 31, 33, 100]
    with fixture.running(["--threads", "2"]) as server, ThreadPoolExecutor(len(pipelines)) as pool:
        counts = pool.map(count, [fixture.connect(server) for _ in pipelines], pipelines)
        assert list(counts) == [20 * pipeline + 1 for pipeline in pipelines]
