"""Client tracking beside many other tracking clients."""
import itertools

from tests.harness import Client, Fixture, Server, resp, until
from tests.harness.marks import sanitized
from tests.harness.requests import lines


def tracking_client(fixture: Fixture, server: Server, *options: str) -> Client:
    client = fixture.connect(server)
    assert client.call_all([("HELLO", 3), ("CLIENT", "TRACKING", "ON", *options)])[-1] == b"OK"
    return client


def invalidated(client: Client) -> list[bytes]:
    """The keys of the invalidations that come before the reply to a PING."""
    keys = []
    reply = client.call("PING")
    while isinstance(reply, resp.Push):
        keys += reply[1]
        reply = client.read()
    return keys


@sanitized
def test_departed_readers_are_dropped(fixture: Fixture) -> None:
    """the readers of a key do not grow with clients that have left or ended their tracking"""
    with fixture.running() as server:
        admin = fixture.connect(server)
        staying = []
        for farewell in ("QUIT", "CLIENT TRACKING OFF", "RESET"):
            staying.append(tracking_client(fixture, server))
            staying[-1].call("MGET", "a", "b")
            for _ in range(10):
                for _ in range(8):
                    fixture.connect(server).call_all(lines(f"CLIENT TRACKING ON; MGET a b; {farewell}"))
                until("they are untracked", lambda: f"tracking_clients:{len(staying)}\r" in admin.text("INFO clients"))
            assert int(server.info("stats")["tracking_total_items"]) <= 80, farewell
        admin.ok("SET a 1")
        assert [invalidated(client) for client in staying] == [[b"a"]] * len(staying)


def test_nested_prefixes(fixture: Fixture) -> None:
    """with BCAST, a change reaches the clients of all its prefixes and no others"""
    prefixes = ["", "a", "aa", "aab", "ab", "abba", "b", "bab", "bb"]
    keys = ["".join(letters) for length in range(5) for letters in itertools.product("abc", repeat=length)]
    with fixture.running() as server:
        clients = [tracking_client(fixture, server, "BCAST", "PREFIX", prefix) for prefix in prefixes]
        fixture.connect(server).call_all([("SET", key, 1) for key in keys])
        for prefix, client in zip(prefixes, clients):
            assert sorted(invalidated(client)) == sorted(key.encode() for key in keys if key.startswith(prefix)), prefix
