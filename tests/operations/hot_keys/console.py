"""The console's list of the hottest keys."""
import base64
import collections
import random
from typing import Any

from tests.harness import Client, resp, until
from tests.harness.fixtures.http import ODD_KEYS, Observed
from tests.harness.marks import long, smoke

from .fixture import HotKeysFixture

PATH = "/console/hottest.json"
KEYS, EXPONENT = 10_000, 0.99
COMMANDS, REPEATS = 112_640, 20  # in all a tenth more than the console's window needs
NIL = b"$-1\r\n"


def next_list(server: Observed) -> Any:
    """A list that includes all commands so far. Each second changes the window, unless it is empty."""
    before = server.json(PATH)
    until("the next second is counted", lambda: server.json(PATH) != before)
    return server.json(PATH)


def zipf_load(clients: list[Client], pipeline: int, seed: int) -> dict[str, int]:
    """Sends GETs and SETs. The seed also decides which keys are hot. Returns the uses of the ten hottest."""
    choose = random.Random(seed)
    names = [f"key:{number}" for number in choose.sample(range(KEYS), KEYS)]
    encoded = [resp.encode(["GET", name] if rank % 3 else ["SET", name, "x", "XX"]) for rank, name in enumerate(names)]
    ranks = choose.choices(range(KEYS), [(rank + 1) ** -EXPONENT for rank in range(KEYS)], k=COMMANDS)
    pipelines = [b"".join(encoded[rank] for rank in ranks[at:at + pipeline]) for at in range(0, COMMANDS, pipeline)]
    for first in list(range(0, len(pipelines), len(clients))) * REPEATS:
        for at, client in enumerate(clients, first):
            client.socket.sendall(pipelines[at])
        for client in clients:
            assert client.file.read(len(NIL) * pipeline) == NIL * pipeline
    return {names[rank]: uses for rank, uses in collections.Counter(ranks).most_common(10)}


def check_zipf(fixture: HotKeysFixture, pipeline: int) -> None:
    server = fixture.server()
    clients = [fixture.connect(server) for _ in range(32)]
    for seed in (1, 2):
        true = zipf_load(clients, pipeline, seed)
        shown = next_list(server)
        shares = {key["name"]: key["uses"] / shown["uses"] for key in shown["keys"]}
        assert len(shares) == 10 and len(shares.keys() & true.keys()) >= 9, (shown, true)
        name, uses = next(iter(true.items()))
        assert 0.85 < shares[name] / (uses / COMMANDS) < 1.15, (shown, true)


def test_zipf(fixture: HotKeysFixture) -> None:
    """under a Zipf load the list has nine of the true ten keys, and again after the hot keys have changed"""
    check_zipf(fixture, pipeline=64)


@long
def test_zipf_without_pipeline(fixture: HotKeysFixture) -> None:
    """under a Zipf load without pipelines, the list has nine of the true ten keys, also after they have changed"""
    check_zipf(fixture, pipeline=1)


@smoke
def test_ways(fixture: HotKeysFixture) -> None:
    """keys of transactions, scripts and blocking commands count, by database; those of refused commands do not"""
    server = fixture.server()
    server.order("ACL", "SETUSER", "default", "-strlen")
    client = fixture.connect(server)
    rounds = 1600
    for _ in range(rounds):
        client.call("GET", "one")
        client.call_all([line.split() for line in (
            "MULTI", "INCR queued", "EXEC", "EVAL return 1 declared", "RPUSH list x", "BLPOP empty list 0",
            "STRLEN refused", "GET wrong arity", "SPUBLISH channel x", "SELECT 3", "MGET one two", "SELECT 0")])
    shown = next_list(server)
    assert {(key["name"], key["db"]) for key in shown["keys"]} == {
        ("one", 0), ("queued", 0), ("declared", 0), ("list", 0), ("empty", 0), ("one", 3), ("two", 3)}, shown
    assert 0.7 < shown["uses"] / (8 * rounds) < 1.3, shown


def test_names(fixture: HotKeysFixture) -> None:
    """any bytes become text, and only users who may list keys see them"""
    server = fixture.server()
    client = fixture.connect(server)
    for _ in range(800):
        client.call("MGET", *ODD_KEYS)
    assert {key["name"] for key in next_list(server)["keys"]} == set(ODD_KEYS.values())
    client.ok("ACL SETUSER all on >pw ~* +@all", "ACL SETUSER blind on >pw +@all -scan", "CONFIG SET requirepass pw")
    for login, status in ((b"all:pw", 200), (b"all:wrong", 401), (b"blind:pw", 401)):
        answer = server.get(PATH, headers={"Authorization": "Basic " + base64.b64encode(login).decode()})
        assert (answer.status, b"name" in answer.body) == (status, status == 200), answer
