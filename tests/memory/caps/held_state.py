"""What a client makes the server hold has a figure and a limit."""
from __future__ import annotations

import itertools
from typing import Any

from tests.harness import Client, Fixture, resp, until
from tests.harness.capped import MB, Capped, read_to_end

NAME_BYTES, BATCH = 41, 500
ROOM = 512 * MB // 32  # with a maxmemory close to the cap
TIGHT = ["--maxmemory", "480mb"]
# How a client takes names, and how it gives them back.
WAYS = {"SUBSCRIBE": "UNSUBSCRIBE", "PSUBSCRIBE": "RESET", "SSUBSCRIBE": "SUNSUBSCRIBE", "WATCH": "UNWATCH",
        "CLIENT TRACKING ON BCAST": "CLIENT TRACKING OFF"}
SERIAL = itertools.count()


def names(count: int, size: int) -> list[str]:
    return [str(next(SERIAL)).zfill(12).ljust(size, "x") for _ in range(count)]


def take(client: Client, way: str, count: int, size: int) -> Any:
    """Returns the last reply."""
    words = names(count, size)
    if "TRACKING" in way:
        words = [word for name in words for word in ("PREFIX", name)]
    reply = client.call(*way.split(), *words)
    for _ in range(count - 1 if "SUBSCRIBE" in way and not resp.is_error(reply) else 0):
        reply = client.read()
    return reply


def held(server: Capped) -> int:
    return int(server.field("mem_clients_normal"))


def largest_client(server: Capped) -> int:
    words = server.admin.call("CLIENT", "LIST").split()
    return max(int(word.removeprefix(b"tot-mem=")) for word in words if word.startswith(b"tot-mem="))


def test_held_state_is_counted(fixture: Fixture) -> None:
    """each kind shows in tot-mem, mem_clients_normal and MEMORY DOCTOR until the client gives it back"""
    def check(what: str) -> None:
        until(f"{what} counts", lambda: held(server) > MB and largest_client(server) > MB)
        assert b"Clients have" in server.admin.call("MEMORY", "DOCTOR"), what

    def check_returned(what: str) -> None:
        until(f"{what} has returned the memory", lambda: held(server) < 1000)

    with Capped(fixture) as server:
        for way, back in WAYS.items():
            with server.connect() as client:
                take(client, way, 100, 10_000)
                check(way)
                client.call(*back.split())
                check_returned(back)
        for request in (["CLIENT", "SETNAME"], ["CLIENT", "SETINFO", "LIB-VER"], ["REPLCONF", "capa"]):
            with server.connect() as client:
                assert client.call(*request, "x" * 2 * MB) == b"OK"
                check(str(request))
            check_returned("the end of the connection")
        with server.connect() as client:
            take(client, "WATCH", 100, 10_000)
            client.call_all([["MULTI"], ["EXEC"]])
            check_returned("EXEC")
            client.send_requests([["BLPOP", "jobs", *names(100, 10_000), 0]])
            check("BLPOP")
            server.ok("RPUSH", "jobs", "job")
            check_returned("the push")


def test_held_state_is_estimated_well(fixture: Fixture) -> None:
    """the figure is within a third of what the process has grown by"""
    for way in "SUBSCRIBE", "WATCH":
        with Capped(fixture) as server, server.connect() as client:
            before = server.memory_bytes("RssAnon")
            for _ in range(80):
                take(client, way, BATCH, NAME_BYTES)
            grown = server.memory_bytes("RssAnon") - before
            assert 2 / 3 < held(server) / grown < 4 / 3, (way, held(server), grown)


def test_held_state_evicts_its_client(fixture: Fixture) -> None:
    """maxmemory-clients closes a client for what it holds"""
    with Capped(fixture, ["--maxmemory-clients", "1mb"]) as server:
        for count, way in enumerate(WAYS, 1):
            with server.connect() as client:
                try:
                    for _ in range(20):  # no request or reply is large
                        take(client, way, 5, 10_000)
                except OSError:
                    pass
                read_to_end(client)
            until("the eviction counts", lambda: server.field("evicted_clients") == str(count))


def test_idle_clients_survive_a_spared_one(fixture: Fixture) -> None:
    """a client that may not be evicted exceeds the limit, and one that holds little stays"""
    with Capped(fixture, ["--maxmemory-clients", "1mb"]) as server, server.connect() as little:
        little.ok("CLIENT SETNAME name", "WATCH key")
        server.admin.ok("CLIENT NO-EVICT ON")
        take(server.admin, "WATCH", 100, 10_000)
        with server.connect() as large:
            large.send_requests([["WATCH", *names(100, NAME_BYTES)]])
            read_to_end(large)
        assert little.in_step()


def test_held_state_is_bounded_by_default(fixture: Fixture) -> None:
    """without maxmemory-clients a flood gets OOM, which changes nothing, and other clients go on"""
    with Capped(fixture, TIGHT) as server:
        for way in WAYS:
            with server.connect() as client, server.connect() as neighbour:
                replies = [take(client, way, 4, 100_000) for _ in range(30)]
                assert resp.is_error(replies[-1]) and f"may take {ROOM} bytes" in replies[-1], way
                until("the input is freed", lambda: ROOM - 2 * MB < held(server) <= ROOM + 10_000)
                before = server.admin.call("PUBSUB", "CHANNELS"), server.field("total_watched_keys")
                assert resp.is_error(take(client, way, 4, 1_000_000))
                assert (server.admin.call("PUBSUB", "CHANNELS"), server.field("total_watched_keys")) == before
                for request in ["BLPOP", "x" * 2 * MB, 0], ["CLIENT", "SETNAME", "x" * 4 * MB]:
                    assert neighbour.call(*request).startswith("OOM subscriptions"), way
                assert not resp.is_error(take(neighbour, way, 100, NAME_BYTES))
            until("the memory has returned", lambda: held(server) < 1000)


def test_tracked_keys_are_bounded(fixture: Fixture) -> None:
    """long keys that a tracked client has read are invalidated before they fill the memory"""
    with Capped(fixture, [*TIGHT, "--shards", "2"]) as server, server.connect() as client:
        client.ok("CLIENT TRACKING ON")
        for name in names(2 * ROOM // 100_000, 100_000):
            assert client.call("GET", name) is None
        until("the table fits", lambda: 0 < int(server.field("tracking_total_keys")) <= ROOM // 100_000)


def test_long_transaction_is_refused(fixture: Fixture) -> None:
    """a queue that would exhaust the cap gets OOM, and its EXEC runs nothing"""
    with Capped(fixture) as server, server.connect() as client:
        client.ok("MULTI")
        replies = (client.call("SET", "key", b"v" * MB) for _ in range(512))
        assert next(filter(resp.is_error, replies)).startswith("OOM the command needs more memory")
        client.expect("EXEC", "EXECABORT*")
        assert client.call("EXISTS", "key") == 0
