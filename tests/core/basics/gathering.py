"""Clients that move between threads, and notice nothing of it."""
import functools
import itertools
import os
from collections.abc import Callable

from tests.harness import Client, Fixture, resp
from tests.harness.certificates import Authority
from tests.harness.gathering import make_movable, moves_of, repeat_through_moves, set_gathered
from tests.harness.requests import lines

THREADS = 4
FLAGS = ["--threads", THREADS, "--appendonly", "yes", "--appendfsync", "always", "--save", ""]
Step = Callable[[], None]


def counting(client: Client, key: str) -> Step:
    """It always has a request under way, and the first half of the next one."""
    request, counts = resp.encode(["INCR", key]), itertools.count(1)
    first_half, second_half = request[:len(request) // 2], request[len(request) // 2:]
    client.socket.sendall(request + first_half)

    def step() -> None:
        client.socket.sendall(second_half + first_half)
        assert client.read() == next(counts)
    return step


def watching(client: Client) -> Step:
    def step() -> None:
        for is_changed in (False, True):
            client.ok("WATCH watched")
            client.call("INCR" if is_changed else "GET", "watched")
            client.ok("MULTI")
            client.expect("ECHO queued", "QUEUED")
            assert client.call("EXEC") == (resp.NIL_ARRAY if is_changed else [b"queued"])
    return step


def working(worker: Client, producer: Client) -> Step:
    def step() -> None:
        worker.send_requests(lines("BLPOP jobs 0; WAIT 1 1; WAITAOF 1 1 1"))
        producer.call("RPUSH", "jobs", "job")
        replies = [worker.read() for _ in range(3)]
        assert replies[:2] == [[b"jobs", b"job"], 0] and replies[2][1] == 0, replies
    return step


def publishing(publisher: Client, subscriber: Client) -> Step:
    subscriber.expect("SUBSCRIBE news", "[subscribe news 1]")

    def step() -> None:
        for number in range(10):
            publisher.call("PUBLISH", "news", number)
        assert [int(subscriber.read()[2]) for _ in range(10)] == list(range(10))
    return step


def test_moves_between_threads(fixture: Fixture) -> None:
    """half requests, withheld replies, transactions, waits and the order of messages outlast moves"""
    with fixture.running(FLAGS) as server:
        clients = [fixture.connect(server) for _ in range(8)]
        steps = [counting(clients[0], "a"), counting(clients[1], "b"), counting(clients[2], "c"), watching(clients[3]),
                 working(*clients[4:6]), publishing(*clients[6:8])]
        repeat_through_moves(server, steps, moves=60)


def test_moves_with_tls(fixture: Fixture) -> None:
    """a client keeps its TLS session, and the user that it has chosen since its handshake"""
    authority, port = Authority(os.path.join(fixture.folder, "authority")), fixture.free_port()
    with fixture.running([*FLAGS, *authority.server_flags(), "--tls-port", port]) as server:
        server.order("ACL", "SETUSER", "ann", "on", "nopass", "~*", "+@all")
        clients = [Client(port, tls=authority.context(authority.client)) for _ in range(THREADS + 1)]
        for client in clients:
            client.ok("AUTH ann any")
        steps = [counting(client, f"key{number}") for number, client in enumerate(clients[2:])]
        steps += [functools.partial(client.expect, "ACL WHOAMI", "ann") for client in clients[:2]]
        repeat_through_moves(server, steps, moves=20)
        for client in clients:
            client.close()


def test_gathered_clients(fixture: Fixture) -> None:
    """active clients gather and spread again, can be killed after that, and those with a near cache stay"""
    with fixture.running(FLAGS) as server:
        clients = [make_movable(fixture.connect(server)) for _ in range(4 * THREADS)]
        for is_gathered in (True, False):
            before = moves_of(server)
            set_gathered(server, is_gathered)
            for client in clients * 2:
                client.call("PING")
            assert moves_of(server) - before >= 2 * THREADS
        for tracked, told in zip(clients[::2], clients[1::2]):
            tracked.ok(f"CLIENT TRACKING on REDIRECT {told.call('CLIENT', 'ID')}")
        before = moves_of(server)
        set_gathered(server, True)
        for client in clients * 2:
            client.call("PING")
        assert moves_of(server) == before
        server.ask("CLIENT", "KILL", "TYPE", "normal")
        assert all(client.is_closed() for client in clients)
