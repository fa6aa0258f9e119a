"""A full server, as the chart sets it up, gets each read command and each command that copies a value."""
import contextlib
import itertools
from collections.abc import Sequence

from tests.harness import Client, Fixture, Server, resp, until
from tests.harness.capped import MB, read_to_end
from tests.harness.container import start_in_container
from tests.harness.marks import long

from . import large_keys
from .large_keys import COMPRESSED, MANY, MEMBER, TYPES

NO_MEMORY = b"-OOM the command needs more memory than is left of the "
JSON_LIMITS = (b"-ERR the document would take", b"-ERR the value would take")
READ_SECONDS = 600
# These reply with an error, since the server has no index, function, loaded script, cluster or LFU policy.
LACK_A_FEATURE = ("ft.", "fcall_ro", "evalsha_ro", "clusterscan", "object|freq")
# Requests that the table does not yield. `KEYS` takes another way in a transaction or a script.
MORE_READS: dict[str, list[list[object]]] = {
    "string": [["MGET", *["string"] * 20],
               ["EVAL", "return #redis.call('GET', 'string'):rep(100)", 0],
               ["EVAL", "return #redis.call('KEYS', '*')", 0]],
    "list": [["SORT_RO", "list", "BY", "nosort"], ["EVAL", "return redis.call('LRANGE', 'list', 0, -1)", 0],
             ["DEBUG", "OBJECT", "list"]],
    "set": [["SUNION", "set", "small-set"], ["SUNIONCARD", 2, "set", "set"], ["ZUNION", 2, "set", "set"]],
    "zset": [["GEOSEARCH", "zset", "FROMMEMBER", MEMBER, "BYRADIUS", MANY, "KM", "ASC"]],
}
COPIES: dict[str, list[list[object]]] = {
    "string": [["BITOP", "NOT", "copy", "string"]],
    "list": [["SORT", "list", "ALPHA", "STORE", "copy"],
             ["LMOVEM", "list", "copy", "LEFT", "LEFT", "COUNT", MANY, "BULK"]],
    "json": [["JSON.SET", "json", "$[*]", '"' + "v" * 20_000 + '"']],
    "stream": [["XREADGROUP", "GROUP", "group", "worker", "STREAMS", "stream", ">"]],
    "set": [["SUNIONSTORE", "copy", "set"], ["SINTERSTORE", "copy", "set"], ["SDIFFSTORE", "copy", "set"],
            ["SPOP", "set", MANY]],
    "zset": [["ZUNIONSTORE", "copy", 1, "zset"], ["ZINTERSTORE", "copy", 1, "zset"], ["ZDIFFSTORE", "copy", 1, "zset"],
             ["ZRANGESTORE", "copy", "zset", 0, -1],
             ["GEOSEARCHSTORE", "copy", "zset", "FROMMEMBER", MEMBER, "BYRADIUS", MANY, "KM"],
             ["ZPOPMIN", "zset", MANY]],
}


def start(fixture: Fixture, limit_mb: int, appendonly: str = "yes") -> Server:
    return start_in_container(fixture, limit_mb, [
        "--threads", 4, "--maxmemory", limit_mb * MB * 3 // 4, "--maxmemory-policy", "noeviction", "--save", "",
        "--appendonly", appendonly, "--compression", "yes", "--enable-debug-command", "yes"])


def fill(server: Server, name_bytes: int) -> None:
    """Writes keys with the value 1 until the server is full."""
    with server.connect() as client:
        client.call_all([["SET", "short", "text"], ["SADD", "small-set", 1], ["PFADD", "hyperloglog", 1]])
        for numbers in itertools.batched(itertools.count(), 100_000 // name_bytes):
            reply = client.call("MSET", *itertools.chain(*((f"{number:0{name_bytes}}", 1) for number in numbers)))
            if resp.is_error(reply):
                assert reply.startswith("OOM command not allowed"), reply
                return


def send_at_once(server: Server, requests: Sequence[Sequence[object]], clients: int) -> list[tuple[bytes, int]]:
    """Returns the first line and the size of what each client gets. They read in turn, so replies pile up."""
    answers = []
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(Client(server.port, timeout=READ_SECONDS)) for _ in range(clients)]
        for client in connections:
            client.send_requests([*requests, ["QUIT"]])
        for client in connections:
            try:
                answers.append((client.file.readline(200), read_to_end(client)))
            except ConnectionError:
                answers.append((b"", 0))
    try:
        assert server.ask("MGET", "short", "short") == [b"text"] * 2
    except (AssertionError, OSError) as error:
        raise server.failure(f"has not survived {requests!s:.200} from {clients} clients") from error
    return answers


def check_read(server: Server, request: Sequence[object], clients: int) -> bool:
    """Returns whether the server has understood the request. Only a costly one comes from many clients too."""
    [(line, size)] = send_at_once(server, [request], 1)
    is_refused = not line or line.startswith(NO_MEMORY)
    if is_refused or size > MB // 4:
        send_at_once(server, [request], clients)
    return is_refused or not line.startswith(b"-")


def check_reads(server: Server, kinds: list[str], clients: int) -> None:
    misunderstood = []
    for command, docs in large_keys.read_commands(server):
        understood = [check_read(server, request, clients) for request in large_keys.requests_of(command, docs, kinds)]
        if understood and not any(understood) and not command.startswith(LACK_A_FEATURE):
            misunderstood.append(command)
    assert not misunderstood or kinds != TYPES, f"large_keys.py makes no valid request for {misunderstood}"
    for kind in kinds:
        for request in MORE_READS.get(kind, []):
            check_read(server, request, clients)
        send_at_once(server, [["MULTI"], *[["DUMP", kind]] * 4, ["EXEC"]], clients)


def check_copies(fixture: Fixture, server: Server, kinds: list[str]) -> None:
    """Without maxmemory, only the reservation refuses a write. It then changes nothing."""
    server.order("CONFIG", "SET", "maxmemory", 0)
    with fixture.running(["--save", ""]) as target:
        for kind in kinds:
            migrate = ["MIGRATE", *target.address.split(":"), kind, 0, READ_SECONDS * 1000, "COPY", "REPLACE"]
            requests: list[Sequence[object]] = [["COPY", kind, "copy"], migrate, *COPIES.get(kind, [])]
            for request in requests:
                changes = server.info("persistence")["rdb_changes_since_last_save"]
                [(line, _)] = send_at_once(server, [request], 1)
                if line.startswith(b"-"):
                    assert line.startswith((NO_MEMORY, *JSON_LIMITS)), (request[0], line)
                    assert server.info("persistence")["rdb_changes_since_last_save"] == changes, request[0]
                server.ask("DEL", "copy")


def judge(fixture: Fixture, limit_mb: int, sizes_mb: dict[str, int], element_bytes: int, clients: int,
          appendonly: str = "yes") -> None:
    server = start(fixture, limit_mb, appendonly)
    for kind, size_mb in sizes_mb.items():
        large_keys.store(server, kind, size_mb * MB, element_bytes)
    fill(server, max(element_bytes, 71))
    check_reads(server, list(sizes_mb), clients)
    check_copies(fixture, server, list(sizes_mb))
    server.kill()


def test_each_command(fixture: Fixture) -> None:
    """each read command and each copy runs over a large key of its type, in a full container of 128 MB"""
    judge(fixture, 128, {kind: 40 if kind in COMPRESSED else 6 for kind in TYPES}, element_bytes=2000, clients=8)


@long
def test_each_command_on_huge_keys(fixture: Fixture) -> None:
    """the same from 40 clients in 256 MB, with one server for each type, and short and long elements"""
    for kind, element_bytes in itertools.product(TYPES, (24, 2000)):
        size_mb = 100 if kind not in COMPRESSED or element_bytes < 100 else 400
        # A compaction needs room for two copies of a string, as docs/operating/sizing.md says.
        judge(fixture, 256, {kind: size_mb}, element_bytes, clients=40, appendonly="no" if kind == "string" else "yes")
    judge(fixture, 256, {"string": 12}, 2000, clients=40)


def check_keys(fixture: Fixture, name_bytes: int) -> None:
    server = start(fixture, 256)
    fill(server, name_bytes)
    lines = {line for clients in (1, 40) for line, _ in send_at_once(server, [["KEYS", "*"]], clients)}
    assert all(line.startswith((NO_MEMORY, b"*")) for line in lines if line), lines
    assert server.ask("KEYS", "shor?") == [b"short"]
    with contextlib.ExitStack() as stack:  # A flush makes each running KEYS list all that is left.
        for _ in range(8):
            stack.enter_context(server.client()).send_requests([["KEYS", "*"]])
        server.order("FLUSHALL")
    until("the server takes writes again", lambda: server.ask("SET", "short", "text") == b"OK")


def test_keys(fixture: Fixture) -> None:
    """KEYS * comes from 1 and from 40 clients, in a full container of 256 MB"""
    check_keys(fixture, 2000)


@long
def test_keys_with_short_names(fixture: Fixture) -> None:
    """the same with nearly two million keys"""
    check_keys(fixture, 71)
