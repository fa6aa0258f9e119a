"""Each command that reads keys is invalidated, in each mode of client tracking.

The requests are made from COMMAND DOCS, so a new command is tested too. If the server refuses the request that is
made for it, it needs a line in `ARGUMENTS`. Valkey invalidates the same keys.
"""
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from tests.harness import HOST, Client, Fixture, Server, resp, until
from tests.harness.requests import Request, fields_of, lines, run

# The arguments after the name, where the syntax alone does not give valid ones. KEY stands for a new key.
ARGUMENTS = {
    "georadius_ro": "KEY 1 1 1 km",
    "geosearch": "KEY FROMLONLAT 1 1 BYRADIUS 1 km",
    "json.arrindex": "KEY $ 1",
    "json.mget": "KEY KEY $",
    "json.objkeys": "KEY $",
    "json.objlen": "KEY $",
    "json.strlen": "KEY $",
    "xread": "STREAMS KEY KEY 0 0",
    "zlexcount": "KEY - +",
    "zrangebylex": "KEY - +",
    "zrevrangebylex": "KEY + -",
}
# The value of a command's keys, by its ACL category. The keys of other commands do not exist.
VALUES = {
    "@string": "SET KEY 1", "@bitmap": "SET KEY 1", "@keyspace": "SET KEY 1", "@hyperloglog": "PFADD KEY 1",
    "@list": "RPUSH KEY 1", "@set": "SADD KEY 1", "@sortedset": "ZADD KEY 1 1", "@hash": "HSET KEY 1 1",
    "@geo": "GEOADD KEY 1 1 1", "@stream": "XADD KEY 1 1 1; XGROUP CREATE KEY 1 0", "@json": "JSON.SET KEY $ [1]",
    "@bloom": "BF.ADD KEY 1",
}
SCRIPT = "return redis.call(unpack(ARGV))"
WAYS: dict[str, Callable[[Request], list[Request]]] = {
    "alone": lambda request: [request],
    "in MULTI": lambda request: [["MULTI"], request, ["EXEC"]],
    "in EVAL": lambda request: [["EVAL", SCRIPT, 0, *request]],
    # PFCOUNT may store its result, so a read-only script cannot call it.
    "in EVAL_RO": lambda request: [request if request[0] == "pfcount" else ["EVAL_RO", SCRIPT, 0, *request]],
}


class Mode(NamedTuple):
    resp: int
    options: str = ""  # of CLIENT TRACKING ON. SELF and OTHER stand for the ids of clients.
    caching: str = ""  # of a CLIENT CACHING before each read
    is_told: bool = True


MODES = [
    Mode(3), Mode(3, "NOLOOP"), Mode(3, "BCAST"), Mode(3, "REDIRECT SELF"), Mode(3, "REDIRECT OTHER"),
    Mode(3, "OPTIN", "YES"), Mode(3, "OPTIN", is_told=False), Mode(3, "OPTOUT"), Mode(3, "OPTOUT", "NO", is_told=False),
    Mode(2, "REDIRECT OTHER"), Mode(2, "REDIRECT SELF"), Mode(2, "REDIRECT SELF BCAST"),
    Mode(2, "REDIRECT SELF OPTIN", "YES"), Mode(2, is_told=False),
]


class Sample(NamedTuple):
    request: list[str]
    keys: list[str]
    filling: list[Request]


def required_words(arguments: list[Any]) -> Iterator[str]:
    """The words for the arguments of COMMAND DOCS that are not optional. Each value is 1, and each count fits."""
    for argument in map(fields_of, arguments):
        flags = argument.get("flags", [])
        if b"optional" in flags:
            continue
        if "token" in argument:
            yield argument["token"]
        if argument["type"] in ("oneof", "block"):
            yield from required_words(argument["arguments"][:1 if argument["type"] == "oneof" else None])
        elif argument["type"] == "key":
            yield from ["KEY"] * (2 if b"multiple" in flags else 1)
        elif argument["type"] != "pure-token":
            yield "2" if argument["name"] == "numkeys" else "1"


def reading_rows(client: Client) -> list[Any]:
    """The rows of COMMAND that read keys. Scripts are no such commands, since they only call others."""
    rows = [each for row in client.call("COMMAND") for each in (row, *row[9])]
    return [row for row in rows if b"readonly" in row[2] and b"@scripting" not in row[6]
            and any(b"not_key" not in fields_of(spec)["flags"] for spec in row[8])]


def sample_of(client: Client, row: Any) -> Sample:
    name = row[0].decode()
    syntax = fields_of(client.call("COMMAND", "DOCS", name)[1])["arguments"]
    words = ARGUMENTS[name].split() if name in ARGUMENTS else required_words(syntax)
    request = name.split("|") + [f"{name}:{at}" if word == "KEY" else word for at, word in enumerate(words)]
    keys = [word for word in request if word.startswith(f"{name}:")]
    assert client.call("COMMAND", "GETKEYS", *request) == [key.encode() for key in keys], request
    values = [VALUES[category.decode()] for category in row[6] if category.decode() in VALUES]
    filling = [line for key in keys for value in values[:1] for line in lines(value.replace("KEY", key))]
    return Sample(request, keys, filling)


class NearCache:
    """A client in a mode of tracking, and the client that gets its invalidations."""

    def __init__(self, fixture: Fixture, server: Server, mode: Mode) -> None:
        self.mode = mode
        self.reader = fixture.connect(server)
        self.listener = fixture.connect(server) if "OTHER" in mode.options else self.reader
        for client in (self.reader, self.listener):
            client.call("HELLO", mode.resp)
        listener_id = self.listener.text("CLIENT ID")
        self.reader.ok("CLIENT TRACKING ON " + mode.options.replace("SELF", listener_id).replace("OTHER", listener_id))

    def chosen(self, requests: list[Request]) -> list[Request]:
        return [["CLIENT", "CACHING", self.mode.caching], *requests] if self.mode.caching else requests

    def listen(self) -> None:
        if self.mode.resp == 2:
            self.listener.call("SUBSCRIBE", "__redis__:invalidate")

    def invalidated(self) -> set[str]:
        """The keys of the messages that come before the reply to a PING."""
        keys: set[str] = set()
        reply = self.listener.call("PING")
        while reply not in (b"PONG", [b"pong", b""]):
            keys.update(key.decode() for key in reply[-1])
            reply = self.listener.read()
        return keys

    def close(self) -> None:
        self.reader.close()
        self.listener.close()


def change(client: Client, keys: list[str]) -> None:
    run(client, [["MSET", *(word for key in keys for word in (key, "changed"))]])


def test_each_read_is_invalidated(fixture: Fixture) -> None:
    """each command that reads keys is invalidated in each mode: alone, in a transaction and in a script"""
    with fixture.running(["--maxmemory-policy", "allkeys-lfu"]) as server:
        writer = fixture.connect(server)
        samples = [sample_of(writer, row) for row in reading_rows(writer)]
        keys = [key for sample in samples for key in sample.keys]
        assert {"get", "sort_ro", "xread", "zunion"} <= {sample.request[0] for sample in samples}
        # OBJECT IDLETIME and OBJECT FREQ exclude each other, so the former gets a missing key.
        filling = [line for sample in samples if "idletime" not in sample.request for line in sample.filling]
        for mode in MODES:
            for way, wrapped in WAYS.items():
                run(writer, [["FLUSHALL"], *filling])
                cache = NearCache(fixture, server, mode)
                run(cache.reader, [line for sample in samples for line in cache.chosen(wrapped(sample.request))])
                cache.listen()
                change(writer, keys)
                wrong = cache.invalidated() ^ set(keys if mode.is_told else [])
                assert not wrong, (mode, way, sorted(wrong))
                cache.close()


def test_blocked_read_is_invalidated(fixture: Fixture) -> None:
    """the keys of a read that had to wait are invalidated after its reply"""
    with fixture.running() as server:
        writer = fixture.connect(server)
        assert [row[0] for row in reading_rows(writer) if b"blocking" in row[2]] == [b"xread"]
        for mode in MODES:
            writer.ok("FLUSHALL")
            cache = NearCache(fixture, server, mode)
            run(cache.reader, cache.chosen([]))
            cache.reader.send_requests(lines("XREAD BLOCK 0 STREAMS one other $ $"))
            until("the reader waits", lambda: server.info("clients")["blocked_clients"] == "1")
            writer.call("XADD", "one", 1, "field", "value")
            while isinstance(cache.reader.read(), resp.Push):
                pass
            cache.listen()
            change(writer, ["one", "other"])
            assert cache.invalidated() == ({"one", "other"} if mode.is_told else set()), mode
            cache.close()


def test_own_changes(fixture: Fixture) -> None:
    """a client hears of its own change unless it has asked for NOLOOP, and never of a script's unread KEYS"""
    with fixture.running() as server:
        for options, told in (("", {"key"}), ("NOLOOP", set())):
            cache = NearCache(fixture, server, Mode(3, f"REDIRECT OTHER {options}"))
            run(cache.reader, [*lines("DEL key; SORT_RO key"), ["EVAL_RO", "return 1", 1, "unread"]])
            change(cache.reader, ["key", "unread"])
            assert cache.invalidated() == told


def test_choice_outlasts_same_mode(fixture: Fixture) -> None:
    """CLIENT CACHING still applies after the client has asked for its mode again"""
    with fixture.running() as server:
        for options, caching, told in (("OPTIN", "YES", {"key"}), ("OPTOUT", "NO", set())):
            cache = NearCache(fixture, server, Mode(3, options, caching))
            run(cache.reader, cache.chosen(lines(f"CLIENT TRACKING ON {options}; GET key")))
            change(fixture.connect(server), ["key"])
            assert cache.invalidated() == told


def test_no_redirect_to_servers(fixture: Fixture) -> None:
    """the link to a replica or a master cannot be named to get invalidations"""
    with fixture.running(["--repl-diskless-sync-delay", 0]) as master, \
            fixture.running(["--replicaof", HOST, master.port]) as replica:
        replica.await_link()
        for server, peer in ((master, "replica"), (replica, "master")):
            until(f"the {peer} is listed", lambda: server.ask("CLIENT", "LIST", "TYPE", peer))
            link_id = server.text("CLIENT", "LIST", "TYPE", peer).split()[0].removeprefix("id=")
            fixture.connect(server).expect(f"CLIENT TRACKING ON BCAST REDIRECT {link_id}", "ERR The client ID *")
