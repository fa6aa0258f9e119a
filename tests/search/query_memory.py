"""Queries and cursors share one budget outside of maxmemory, and aggregations stream."""
from collections.abc import Sequence
from typing import Any

from tests.harness import Client, Server, resp, until
from tests.harness.capped import MB, Capped
from tests.harness.fixtures.maps import NO_MAPS
from tests.harness.marks import long, unsanitized
from tests.harness.requests import Request, fields_of, lines, names, run, script

from .clusters import write
from .fixture import CREATE, SearchFixture, total

CURSOR = "FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 10".split()
GROUPS = "FT.AGGREGATE i * GROUPBY 1 @tag REDUCE SUM 1 @n AS sum REDUCE MAX 1 @n AS max".split()
TOP_TEN = "FT.AGGREGATE i * LOAD * SORTBY 3 @tag @n DESC".split()
WRITE = """for n = tonumber(ARGV[1]), ARGV[2] - 1 do
  redis.call('HSET', 'd:' .. n, 'n', n, 'tag', 't' .. n % 15, 'a', n, 'b', 'bee', 'c', 'sea', 'pad', ARGV[3]) end"""


def figure(node: Server, name: str) -> int:
    return int(node.info("memory")[f"cobnut_{name}"])


def populate(client: Client, count: int, pad_bytes: int) -> None:
    client.ok(CREATE, "CONFIG SET search-timeout 0")
    for first in range(0, count, 1000):
        run(client, [("EVAL", WRITE, 0, first, min(first + 1000, count), "x" * pad_bytes)])
    assert total(client) == count


def cluster_with(fixture: SearchFixture, count: int, pad_bytes: int) -> list[Any]:
    nodes = fixture.cluster([NO_MAPS] * 2)
    nodes[0].order(*CREATE.split())
    write(nodes[0], [("HSET", f"d:{n}", "n", n, "tag", f"t{n % 15}", "pad", "x" * pad_bytes) for n in range(count)])
    return nodes


def copies(count: int) -> list[object]:
    """Makes rows that are so many times as large as their keys."""
    return ["LOAD", 3 * count, *(word for name in names("copy", count) for word in ("pad", "AS", name))]


def check_crowd(fixture: SearchFixture, policy: str, limit_mb: int, count: int) -> None:
    # The manual adds the program, merges, the budget, the oldest query and cursors.
    cap_mb = limit_mb + 32 + 150 + 64 + 256 + 384
    with Capped(fixture, ["--maxmemory", f"{limit_mb}mb", "--maxmemory-policy", policy], cap_mb + 1024) as server:
        populate(server.admin, count, 1800)
        crowd = [fixture.connect(server) for _ in range(50)]
        for client in crowd:
            client.send_requests([GROUPS, CURSOR])
        for client in crowd:
            assert (groups := client.read())[0] == 15, groups
            assert not resp.is_error(page := client.read()) and len(page[0]) == 11 and page[1] != 0, page
            server.ok("SET", "other", "value")
        assert server.field("evicted_keys") == "0" and total(server.admin) == count
        assert figure(server, "query_cursor_bytes") > limit_mb * MB
        assert server.peak_mb() < cap_mb, server.peak_mb()
    server.kill()


@unsanitized
def test_crowd_costs_no_key(fixture: SearchFixture) -> None:
    """50 clients aggregate and leave cursors open: no key is evicted, and no write refused"""
    for policy in ("allkeys-lru", "noeviction"):
        check_crowd(fixture, policy, 3, 400)


@long
def test_crowd_over_large_cache(fixture: SearchFixture) -> None:
    """with 100 MB of keys, queries wait and most cursors keep only names: no key is evicted, and no write refused"""
    for policy in ("allkeys-lru", "noeviction"):
        check_crowd(fixture, policy, 100, 35_000)


def check_streams(nodes: Sequence[Server], client: Client, count: int, loads: Sequence[object]) -> None:
    numbers = range(0, count, 15)
    groups, best = run(client, [[*words[:3], *loads, *words[3:]] for words in (GROUPS, TOP_TEN)])
    assert fields_of(groups[1]) == {"tag": "t0", "sum": str(sum(numbers)), "max": str(numbers[-1])}, groups
    assert best[0] == count and [int(fields_of(row)["n"]) for row in best[1:]] == list(numbers[:-11:-1])
    for node in nodes:
        assert figure(node, "query_peak_bytes") < 64 * MB


@unsanitized
def test_streaming(fixture: SearchFixture) -> None:
    """GROUPBY and a top ten take little memory for 300 MB of rows, and maxmemory-clients does not count it"""
    node, client = fixture.node("--maxmemory-clients", "8mb")
    populate(client, 1000, 10_000)
    check_streams([node], client, 1000, copies(30))


@unsanitized
def test_streaming_in_cluster(fixture: SearchFixture) -> None:
    """in a cluster, GROUPBY and a top ten take little memory on each master"""
    nodes = cluster_with(fixture, 1000, 10_000)
    check_streams(nodes, fixture.connect(nodes[0]), 1000, copies(30))


@long
def test_millions_of_rows(fixture: SearchFixture) -> None:
    """GROUPBY and a top ten over 3 million documents add less than 64 MB, and a cursor pages through them"""
    count = 3_000_000
    node, client = fixture.node()
    populate(client, count, 5)
    node.order("SAVE")  # merges end meanwhile
    with open(f"/proc/{node.pid}/clear_refs", "w", encoding="ascii") as file:
        file.write("5")  # resets the peak
    before = node.memory_bytes("VmHWM")
    check_streams([node], client, count, [])
    assert (added := node.memory_bytes("VmHWM") - before) < 64 * MB, added
    (_, cursor), = run(client, [CURSOR])
    client.expect(f"FT.CURSOR READ i {cursor} COUNT 1", f"[[{count} [n *]] {cursor}]")


def test_queries_wait_for_memory(fixture: SearchFixture) -> None:
    """beside the oldest query a large one waits, within its timeout; small ones and transactions do not"""
    node, client = fixture.node("--maxmemory-queries", 1)
    populate(client, 20, 100_000)
    oldest, waiting = fixture.connect(node), fixture.connect(node)
    number = oldest.call("CLIENT", "ID")
    # Each row is reduced a billion times.
    oldest.send_requests(lines(f"FT.AGGREGATE i * LOAD 1 pad APPLY split('{'x,' * 999}') AS x APPLY @x AS y "
                               f"GROUPBY 2 @x @y REDUCE COUNT 0 AS {' REDUCE COUNT 0 AS '.join(names('r', 1000))}"))
    until("the oldest has memory", lambda: figure(node, "query_bytes") > 0)
    waiting.send_requests([TOP_TEN])
    until("the other waits", lambda: figure(node, "queries_waiting") == 1)
    assert resp.is_error(client.call(*TOP_TEN, "TIMEOUT", 20), "Timeout")
    groups, *_, (best,) = run(client, [GROUPS, ["MULTI"], TOP_TEN, ["EXEC"]])
    assert groups[0] == 15 and figure(node, "queries_waiting") == 1
    client.expect(f"CLIENT KILL ID {number}", "1")
    assert waiting.read() == best
    until("all memory is back", lambda: figure(node, "query_bytes") == 0)


def test_masters_do_not_wait_in_a_circle(fixture: SearchFixture) -> None:
    """large queries at both masters end, though each master has room for none"""
    fixture.flags += ["--maxmemory-queries", "1"]
    nodes = cluster_with(fixture, 20, 50_000)
    requests: list[Request] = [CURSOR, "FT.SEARCH i * LIMIT 0 20".split()]
    crowd = [fixture.connect(node) for node in nodes * 4]
    for client in crowd:
        client.send_requests(requests)
    for client in crowd:
        assert (reply := client.read())[0][0] == 20 and (reply := client.read())[0] == 20, str(reply)[:200]


def check_cursors_of_names(node: Any, client: Client) -> None:
    """Needs 30 keys of 100 KB."""
    def opened(query: str, steps: str) -> tuple[list[int], int]:
        return page("FT.AGGREGATE", "i", query, *copies(3), *f"LOAD 1 n {steps} WITHCURSOR COUNT 3".split())

    def page(*words: object) -> tuple[list[int], int]:
        ((_, *rows), cursor), = run(reader, [words])
        assert all(len(fields_of(row)["copy2"]) == 100_000 for row in rows)
        return [int(fields_of(row)["n"]) for row in rows], cursor

    def rest(cursor: int) -> list[int]:
        numbers, cursor = page("FT.CURSOR", "READ", "i", cursor)
        return numbers + (rest(cursor) if cursor else [])

    client.ok("ACL SETUSER reader on >pw +@all ~*")
    reader = node.client("reader")
    run(client, [("FT.AGGREGATE", "i", "*", *copies(8), "WITHCURSOR", "COUNT", 1)] * 11)  # leaves 4 MB for rows
    first, by_age = opened("*", "ADDSCORES")
    assert sorted(first + rest(by_age)) == list(range(30))
    first, ordered = opened("@n:[0 99]", "APPLY @n*2 AS n FILTER @n<100 SORTBY 2 @n DESC LIMIT 1 25")
    assert first == [56, 54, 52]
    write(node, lines("DEL d:25; HSET d:24 n -1; HSET d:23 n 50; HSET d:22 n 40; HSET d:new n 7"))
    client.ok("FT.ALTER i SCHEMA ADD more TAG", "ACL SETUSER reader resetkeys")
    script(reader, f"FT.CURSOR READ i {ordered} -> NOPERM*")
    client.ok("ACL SETUSER reader ~*")
    assert rest(ordered) == [80, *range(42, 7, -2)]


@unsanitized
def test_cursors_of_names(fixture: SearchFixture) -> None:
    """without room for its rows a cursor keeps names, and each page tests its keys and the permissions again"""
    node, client = fixture.node()
    populate(client, 30, 100_000)
    check_cursors_of_names(node, client)


@unsanitized
def test_cursors_of_names_in_cluster(fixture: SearchFixture) -> None:
    """a cursor over two masters keeps names if its rows do not fit, and each page tests keys and permissions again"""
    node, _ = cluster_with(fixture, 30, 100_000)
    check_cursors_of_names(node, fixture.connect(node))
