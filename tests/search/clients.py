"""Clients beside each other: visibility, transactions, permissions, cursors, and queries that are cut off."""
import concurrent.futures
import functools
from collections.abc import Callable, Sequence

from tests.harness import Client, Server, resp, until
from tests.harness.marks import smoke
from tests.harness.requests import lines, run, script

from .fixture import (CREATE, LONG_QUERY, SearchFixture, await_indexed, begin_query, fill, found, hold_backfill,
                      prepare_long_query, total)

Work = Callable[[Client], None]
NO_PERMISSION = "NOPERM User does not have the required permissions to query the index"


def side_by_side(node: Server, writers: Sequence[Work], readers: Sequence[Work] = ()) -> None:
    """Each gets a thread and a connection. The readers are called again until all writers have returned."""
    def perform(work: Work, repeats: bool) -> None:
        with node.client() as client:
            work(client)
            while repeats and not all(task.done() for task in writing):
                work(client)

    with concurrent.futures.ThreadPoolExecutor(len(writers) + len(readers)) as pool:
        writing = [pool.submit(perform, work, False) for work in writers]
        for task in writing + [pool.submit(perform, work, True) for work in readers]:
            task.result()


@smoke
def test_acknowledged_writes(fixture: SearchFixture) -> None:
    """a search sees the write that another connection has just got the reply to"""
    def write(name: str, writer: Client) -> None:
        with node.client() as reader:
            for n in range(fixture.options.writes):
                run(writer, [("HSET", f"d:{name}{n}", "tag", name), ("DEL", f"d:{name}{n - 1}")])
                assert found(reader, f"@tag:{{{name}}}") == [f"d:{name}{n}"]

    node, client = fixture.node("--threads", 4)
    client.ok(CREATE)
    side_by_side(node, [functools.partial(write, name) for name in ("p", "q", "r", "s")])


@smoke
def test_whole_transactions(fixture: SearchFixture) -> None:
    """no total shows half of a transaction or script, also one that queries in its middle; each row matches"""
    def hand_on(name: str, writer: Client) -> None:
        for n in range(fixture.options.writes):
            old, new = f"d:{name}{n % 7}", f"d:{name}{(n + 1) % 7}"
            take, give = f"HSET {old} tag idle", f"HSET {new} tag token"
            if n % 3 == 0:
                run(writer, lines(f"MULTI; {take}; {give}; EXEC"))
            elif n % 3 == 1:
                replies = run(writer, lines(f"MULTI; {take}; FT.SEARCH i @tag:{{token}} LIMIT 0 0; {give}; EXEC"))
                assert replies[-1][1] == [2], replies
            else:
                run(writer, [("EVAL", "redis.call('HSET', KEYS[1], 'tag', 'idle') "
                                      "redis.call('HSET', KEYS[2], 'tag', 'token')", 2, old, new)])

    def read(reader: Client) -> None:
        assert (count := total(reader, "@tag:{token}")) == 3, count
        reply, = run(reader, [("FT.SEARCH", "i", "@tag:{token}")])
        assert all(row == [b"tag", b"token"] for row in reply[2::2]), reply

    node, client = fixture.node("--threads", 4)
    run(client, [CREATE.split(), *(("HSET", f"d:{name}0", "tag", "token") for name in "pqr")])
    await_indexed(client)
    side_by_side(node, [functools.partial(hand_on, name) for name in "pqr"], [read] * 2)


def test_definitions_under_load(fixture: SearchFixture) -> None:
    """indexes come, change and go beside writes and queries: each reply is whole or an error"""
    def define(admin: Client) -> None:
        for _ in range(fixture.options.writes // 20):
            admin.ok(CREATE, "FT.ALTER i SCHEMA ADD more TAG")
            assert total(admin) == 50
            admin.ok("FT.DROPINDEX i")

    def write(writer: Client) -> None:
        run(writer, [("HINCRBY", f"d:{n}", "n", 1) for n in range(50)])

    def read(reader: Client) -> None:
        reply = reader.call("FT.SEARCH", "i", "@tag:{odd}", "NOCONTENT", "LIMIT", 0, 100)
        assert resp.is_error(reply) or reply[0] == len(set(reply[1:])) == 25, reply

    node, client = fixture.node("--threads", 4)
    fill(client, 50)
    side_by_side(node, [define], [write, read, read])


@smoke
def test_permissions(fixture: SearchFixture) -> None:
    """@search, the whole prefixes of an index, the right to write for DD, and @admin for FT.CONFIG"""
    node, admin = fixture.node()
    keys = fill(admin, 4)
    admin.ok("FT.CREATE i PREFIX 2 d: e: SCHEMA tag TAG", "FT.ALIASADD other i",
             "ACL SETUSER reader on >pw +@search -@admin %R~d:* %R~e:*", "ACL SETUSER half on >pw +@all ~d:* ~e:1*",
             "ACL SETUSER none on >pw +@all -@search ~*")
    reader, half = node.client("reader"), node.client("half")
    assert found(reader) == keys
    for line in ("FT.SEARCH i *", "FT.SEARCH other *", "FT.AGGREGATE i *", "FT.TAGVALS i tag", "FT.INFO i",
                 "FT.DROPINDEX i", "FT.ALTER i SCHEMA ADD n NUMERIC", "FT.ALIASADD mine i", "FT.ALIASDEL other",
                 "FT.CREATE all SCHEMA n NUMERIC", "FT.SYNUPDATE other g a b", "FT.SYNDUMP i", "FT.EXPLAIN i *",
                 "FT.EXPLAINCLI other *", "FT.PROFILE i SEARCH QUERY *", "FT.PROFILE other AGGREGATE QUERY *"):
        half.expect(line, NO_PERMISSION)
        node.client("none").expect(line, "NOPERM*")
    half.expect("EVAL return(redis.call('FT.SEARCH','i','*')) 0", f"*{NO_PERMISSION}*")
    script(reader, "FT.DROPINDEX i DD -> NOPERM* \n FT.DROP i -> NOPERM* \n FT.CONFIG SET TIMEOUT 1 -> NOPERM*")
    assert found(admin, index="other") == keys and admin.call("FT._LIST") == [b"i"]


@smoke
def test_cursors(fixture: SearchFixture) -> None:
    """a cursor keeps its rows, belongs to its user, checks permissions again, and ends with its index"""
    def opened(options: str = "") -> int:
        return run(owner, lines(f"FT.AGGREGATE i * SORTBY 1 @n MAX 9 WITHCURSOR COUNT 1 {options}"))[0][1]

    node, admin = fixture.node()
    fill(admin, 4)
    admin.ok(CREATE, "ACL SETUSER owner on >pw +@all ~*", "ACL SETUSER other on >pw +@all ~*")
    owner = node.client("owner")
    read, deleted, revoked, idle = opened(), opened(), opened(), opened("MAXIDLE 500")
    admin.call("DEL", "d:1")
    script(node.client("other"), f"FT.CURSOR READ i {read} -> *Cursor* \n FT.CURSOR DEL i {read} -> *Cursor*")
    script(node.client("owner"), f"""
        FT.CURSOR READ i {read} -> [[* [n 1]] {read}]
        FT.CURSOR READ i {read} COUNT 5 -> [[* [n 2] [n 3]] 0]
        FT.CURSOR READ i {read} -> *Cursor not found*
        FT.CURSOR DEL i {deleted} -> OK
        FT.CURSOR READ i {deleted} -> *Cursor not found*""")
    until("the idle cursor has ended", lambda: "index_total 1]" in admin.text("FT.INFO i"))
    owner.expect(f"FT.CURSOR READ i {idle}", "*Cursor not found*")
    admin.ok("ACL SETUSER owner resetkeys")
    owner.expect(f"FT.CURSOR READ i {revoked}", NO_PERMISSION)
    admin.ok("ACL SETUSER owner ~*", "FT.DROPINDEX i", CREATE)
    owner.expect(f"FT.CURSOR READ i {revoked}", "*Cursor not found*")


def test_not_tracked(fixture: SearchFixture) -> None:
    """a tracking client hears nothing of the keys that a search has returned"""
    node, writer = fixture.node()
    writer.ok(CREATE)
    fill(writer, 1)
    run(cache := fixture.connect(node), lines("HELLO 3; CLIENT TRACKING ON; FT.SEARCH i *; GET mark"))
    run(writer, lines("DEL d:0; SET mark 1"))
    assert cache.read() == [b"invalidate", [b"mark"]]


def test_invalidation_during_query(fixture: SearchFixture) -> None:
    """a query may show a key before or after a write, so the invalidation both precedes and follows its reply"""
    node, admin = fixture.node("--threads", 1)
    prepare_long_query(admin)
    admin.ok("CONFIG SET search-timeout 3600000")
    run(cache := fixture.connect(node), lines("HELLO 3; CLIENT TRACKING ON BCAST PREFIX mark"))
    cache.send_requests([LONG_QUERY])
    until("the query runs", lambda: "cmd=ft.search" in admin.text("CLIENT LIST").lower())
    admin.ok("SET mark 1", "FT.DROPINDEX long")
    assert cache.read() == [b"invalidate", [b"mark"]]
    assert resp.is_error(reply := cache.read()), reply
    assert cache.read() == [b"invalidate", [b"mark"]]


def test_long_query(fixture: SearchFixture) -> None:
    """a long query ends at its timeout, or with its client, permissions, index or server; its loop serves others"""
    node, admin = fixture.node("--threads", 1)
    prepare_long_query(admin)
    assert "Timeout limit was reached" in admin.call(*LONG_QUERY, "TIMEOUT", 1)
    admin.ok("CONFIG SET search-timeout 1")
    assert "Timeout limit was reached" in admin.call(*LONG_QUERY)
    assert "Timeout limit was reached" in admin.call_all([["MULTI"], LONG_QUERY, ["EXEC"]])[-1][0]
    admin.ok("CONFIG SET search-timeout 3600000", "ACL SETUSER guest on >pw +@all ~*")
    begin_query(node, LONG_QUERY).close()
    until("the client is gone", lambda: "ft.search" not in admin.text("CLIENT LIST").lower())
    with begin_query(node, LONG_QUERY, "guest") as killed:
        admin.expect("CLIENT KILL USER guest", "1")
        assert killed.is_closed()
    with begin_query(node, LONG_QUERY, "guest") as revoked:
        admin.ok("ACL SETUSER guest resetkeys")
        assert resp.is_error(reply := revoked.read(), "NOPERM"), reply
    with begin_query(node, LONG_QUERY) as flushed:
        admin.ok("FLUSHALL")
        assert resp.is_error(reply := flushed.read()), reply
    prepare_long_query(admin)
    with begin_query(node, LONG_QUERY):
        node.terminate()
    node.kill()


def test_interrupted_backfill(fixture: SearchFixture) -> None:
    """a backfill outlasts the clients that wait for it, and ends with its index or its server"""
    node, admin = fixture.node()
    keys = fill(admin, 2000)
    with node.client() as leaving:
        leaving.send_requests([CREATE.split(), ("FT.SEARCH", "i", "*")])
        until("the index exists", lambda: admin.call("FT._LIST"))
    assert found(admin) == keys
    run(admin, lines(f"FT.DROPINDEX i; {CREATE}; FT.DROPINDEX i"))
    hold_backfill(admin)
    admin.ok("SAVE")
    admin = node.restart(node.terminate)
    admin.send_requests([("FT.SEARCH", "i", "*")])
    assert found(node.restart(node.terminate)) == keys
