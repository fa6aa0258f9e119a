"""A mirror has an age. Here an error counts as a failure, as long as that age is below max-stale."""
import contextlib
import pathlib
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.harness import Server, until
from tests.harness.failover_group import BRISK_MS, PATIENT_MS, Group
from tests.harness.fixtures.follow import ALL_KEYS, SHORT, SYNC, pass_bound
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreNode, follow as replica_of, map_of
from tests.harness.marks import long, sanitized
from tests.harness.requests import fields_of, script
from tests.harness.resp import is_error
from tests.harness.runner import Counts
from tests.harness.values import await_sync

from . import events
from .fixture import COUNT, MIRROR, NOT_WHOLE, MirrorFixture, answer, answered
from .rules import await_whole
from .table import HASHES, ROWS, STEADY

STEADY_SEARCH = ("FT.SEARCH", "items", "@color:{steady}", "RETURN", 1, "price", "LIMIT", 0, 2 * STEADY)
KEEPS_AGE = ("--mirror-always-keeps-age", "yes")
PAUSE_SECONDS = 0.002  # between two searches
LONG_SECONDS = 300


def steady_prices(reply: Any) -> dict[int, int]:
    assert not is_error(reply) and reply[0] == STEADY and len(reply) == 1 + 2 * STEADY, reply
    return {int(key[2:]): int(fields[1]) for key, fields in zip(reply[1::2], reply[2::2])}


@contextlib.contextmanager
def steady_searches(fixture: MirrorFixture, node: StoreNode, in_transactions: bool = True) -> Iterator[Counts]:
    """Each search must find all steady rows, alone and in a transaction."""
    def search() -> None:
        while not end.wait(PAUSE_SECONDS):
            steady_prices(client.call(*STEADY_SEARCH))
            if in_transactions and counts["searches"] % 10 == 0:
                steady_prices(client.call_all([("MULTI",), STEADY_SEARCH, ("EXEC",)])[-1][0])
            counts["searches"] += 1

    client, end, counts = fixture.connect(node), threading.Event(), Counts()
    with ThreadPoolExecutor(1) as pool:
        thread = pool.submit(search)
        try:
            yield counts
            before = counts["searches"]
            until("a search follows", lambda: thread.done() or counts["searches"] > before + 1)
        finally:
            end.set()
    thread.result()


def await_logged_age(node: Server) -> None:
    until("the AOF has the age",
          lambda: any(b"mirror:m:" in path.read_bytes() for path in pathlib.Path(node.folder).glob("log/*.log")))


def divide_by_zero(fixture: MirrorFixture) -> None:
    """The map's table is a view that divides by the length of `body`."""
    items, node, row = fixture.items, fixture.mirrors[0], 10 * ROWS ** 3
    items.sql(f"INSERT INTO items (id, body) VALUES ({row}, '')")
    until("the log names the row", lambda: "leaves 1 rows out" in node.log())
    assert "division by zero" in node.store()["mirror-left-out-row"], node.store()
    fixture.connect(node).expect(f"HGET m:{row} price", "STORE *division by zero*")
    items.sql(f"UPDATE items SET body = NULL WHERE id = {row}")
    node.await_store(mirror_left_out=0)


def migrate(fixture: MirrorFixture) -> None:
    fixture.items.sql("""ALTER TABLE items ADD extra int DEFAULT 1;
                         CREATE OR REPLACE VIEW shown AS
                         SELECT id, title, color, price, 1 / length(body) AS ratio, expires, extra FROM items""")


def write_in_vain(fixture: MirrorFixture) -> None:
    client = fixture.connect(fixture.mirrors[0])
    for row in range(1, STEADY, 7):
        script(client, f"""
            DEL m:{row} -> 1
            EXPIRE m:{row + 1} 600 -> 1
            PEXPIREAT m:{row + 2} 1 -> 1
            HSET m:{row + 3} color none -> 0
            MAP.EVICT m:{row + 4} -> 1""")


def check_no_errors(fixture: MirrorFixture, rows: int, bound: str) -> Counts:
    def is_whole() -> bool:
        """It must not send MAP.SYNC, after which queries may wait for a comparison."""
        facts = node.store()
        is_young = facts["mirror-age-ms"] is not None and facts["mirror-age-ms"] < 1000 * (time.monotonic() - ended)
        return is_young and facts["mirror"] == "whole"

    items = fixture.create(rows=rows)
    items.sql("CREATE VIEW shown AS SELECT id, title, color, price, 1 / length(body) AS ratio, expires FROM items")
    items.fields = items.fields.replace("table items", "table shown follow-tables items.id")
    node = fixture.mirror(bound)
    until("the index has all rows", lambda: node.ask(*COUNT.split()) == [rows], LONG_SECONDS)
    with steady_searches(fixture, node, in_transactions=rows == ROWS) as counts:
        for event in (events.break_stream, events.kill_database, migrate, events.update_all, divide_by_zero,
                      write_in_vain, events.clear, events.kill_store_program):
            event(fixture)
            ended = time.monotonic()
            until(f"the map is whole after {event.__name__}", is_whole, LONG_SECONDS)
    await_whole(node)
    assert steady_prices(node.ask(*STEADY_SEARCH)) == items.prices(f"id <= {STEADY}")
    return counts


@sanitized
def test_no_errors(fixture: MirrorFixture) -> Counts:
    """no search fails through broken streams, a crash of the database, migrations, and the writes of clients"""
    return check_no_errors(fixture, ROWS, "max-stale 1h")


@long
def test_no_errors_at_scale(fixture: MirrorFixture) -> Counts:
    """the same with 500,000 rows and a max-stale of five minutes"""
    return check_no_errors(fixture, 500_000, "max-stale 5m")


def test_comparison_under_way(fixture: MirrorFixture) -> None:
    """queries work during a comparison, until MAP.SYNC promises more; further resets queue only one more pass"""
    store = fixture.scripted(a="{}")
    node, client = fixture.follow(store, "mirror yes value-type json")
    client.ok("FT.CREATE items ON JSON PREFIX 1 m: SCHEMA $.price NUMERIC")
    await_whole(node)
    script(client, f"{COUNT} -> [1]")
    loads, resets = node.store()["loads"], node.store()["resets"]
    with store.holding("SCAN") as hold:
        store.put({"b": "{}"})
        for count in range(1, 4):
            store.report(ALL_KEYS)
            node.await_store(resets=resets + count)
            hold.wait()
        script(client, f"{COUNT} -> [1] \n {SYNC} \n MULTI -> OK \n {COUNT} -> QUEUED \n EXEC -> [{NOT_WHOLE}*]")
    await_whole(node)
    script(client, f"{COUNT} -> [2]")
    assert node.store()["loads"] == loads + 4, node.store()


@sanitized
def test_age_survives(fixture: MirrorFixture) -> None:
    """after a stop, a kill and a promotion, queries work before any row can be compared; after a flush they do not"""
    items = fixture.create()
    node = fixture.mirror("", *DURABLE)
    replica = replica_of(fixture, node, *KEEPS_AGE)
    await_whole(node)
    await_logged_age(node)
    await_sync(node, replica)
    with items.locked():
        replica.order("REPLICAOF", "NO", "ONE")
        for end in (node.terminate, node.kill):
            node.restart(end).close()
            node.await_store(mirror_serving=1)
            steady_prices(node.ask(*STEADY_SEARCH))
        replica.await_store(mirror_serving=1)
        steady_prices(replica.ask(*STEADY_SEARCH))
        node.order("FLUSHALL")
        node.restart(node.kill).close()
        fixture.connect(node).expect(f"MAP.FCALL price MATCH {MAP}", f"*{NOT_WHOLE}*")
    fixture.prepare(node)
    fixture.judge()


def test_replaced_mirror(fixture: MirrorFixture) -> None:
    """a map that becomes a mirror again at once has lost its rows, and does not serve with the earlier age"""
    fixture.create()
    node = fixture.mirror("", "--enable-protected-configs", "yes", *DURABLE)
    client = fixture.connect(node)
    for field, away, back in [("mirror", "no", "yes"), ("columns", "id,price", "id,*,expires")] * 2:
        await_whole(node)
        await_logged_age(node)
        assert client.call_all([("MAP.SET", MAP, field, value) for value in (away, back)]) == [b"OK"] * 2
        assert answered(lambda: answer(client.call(*COUNT.split()))) == [ROWS]


def test_age_is_not_inherited(fixture: MirrorFixture) -> None:
    """an age counts neither after other maps, nor beyond max-stale, nor after MAP.SYNC has promised more"""
    def check_refused(end: Callable[[], None], maps: Any = None) -> None:
        with items.locked():
            node.restart(end, maps or node.maps).close()
            fixture.connect(node).expect(COUNT, f"{NOT_WHOLE}*")
        await_whole(node)

    items = fixture.create()
    node = fixture.mirror("", *DURABLE)
    await_whole(node)
    await_logged_age(node)
    check_refused(node.kill, {MAP: node.maps[MAP].replace("id,*,expires", "id,*")})
    maps = node.maps
    node.restart(node.kill, {}).close()
    node.ask("DEL", "m:1")
    check_refused(node.kill, maps)
    with items.locked():
        node.ask("MAP.CLEAR", MAP)
        until("MAP.SYNC returns", lambda: node.ask("MAP.SYNC", MAP) == b"OK")
        node.kill()
    check_refused(node.kill)
    node.restart(node.kill, {MAP: f"{node.maps[MAP]} {SHORT}"}).close()
    await_whole(node)
    node.kill()
    pass_bound()
    check_refused(node.kill)


def test_age_beside_writes(fixture: MirrorFixture) -> None:
    """a pending write-behind does not cost the age, even while an open transaction delays the stream"""
    items = fixture.create()
    node = fixture.mirror(f"{BEHIND} write-delay 1h", *DURABLE)
    await_whole(node)
    await_logged_age(node)
    node.ask("HSET", "m:5", "price", 77)
    items.sql("BEGIN; SELECT pg_current_xact_id()")
    node.restart(node.kill).close()
    node.await_store(mirror_serving=1, following=0)
    assert steady_prices(node.ask(*STEADY_SEARCH))[5] == 77
    items.sql("COMMIT")


def deliver_sync(node: StoreNode) -> None:
    """Otherwise its successor would need the database, to carry its MAP.SYNC to the other masters."""
    def is_removal_logged() -> bool:
        log = b"".join(path.read_bytes() for path in sorted(pathlib.Path(node.folder).glob("log/*.log*")))
        return log.rfind(b"sync:m:") > log.rfind(b"undelivered")

    steady_prices(node.ask(*STEADY_SEARCH))
    until("the AOF no longer has an undelivered MAP.SYNC", is_removal_logged)


def mirror_in_group(fixture: MirrorFixture, *flags: str) -> Group:
    """Its master has logged an age. No member fails over by itself yet."""
    group = Group(fixture.binary, fixture.folder)
    group.servers, group.endings = fixture.servers, fixture.endings
    group.share_no_settings()
    group.form(3, [*DURABLE, "--cluster-manual-failover-timeout", PATIENT_MS, "--shutdown-timeout", 0,
                   "--map", f"{MAP} {map_of(fixture.items.fields, MIRROR)[MAP]}", *flags], timeout_ms=PATIENT_MS)
    master = group.await_whole()
    master.order("FT.CREATE", "items", *HASHES.schema.split())
    await_logged_age(master)
    return group


def kill_master(group: Group) -> Server:
    for member in group.members:
        member.configure("cluster-node-timeout", BRISK_MS)
    return group.kill_master()


def test_group(fixture: MirrorFixture) -> None:
    """in a group, the next master answers queries before it can compare any row, also after a kill"""
    def check_successor(former: Server) -> None:
        until("another member leads", lambda: group.master() is not former)
        until("it serves", lambda: fields_of(group.master().ask("MAP.STORE", MAP))["mirror-serving"] == 1)
        steady_prices(group.master().ask(*STEADY_SEARCH))

    items = fixture.create()
    group = mirror_in_group(fixture)
    master = group.master()
    with items.locked():
        group.order_failover(master)
        check_successor(master)
        group.await_whole()
        check_successor(kill_master(group))


def test_left_out_rows(fixture: MirrorFixture) -> None:
    """a row of NULLs and one without a usable key are counted and named"""
    items = fixture.create()
    items.sql("""CREATE TABLE terms (id int, till date, note text, PRIMARY KEY (id, till));
                 INSERT INTO terms VALUES (1, '2030-01-01', 'a'), (1, 'infinity', 'b'), (2, '2030-01-01', NULL);
                 ALTER PUBLICATION cobnut ADD TABLE terms""")
    source = items.fields.partition(" table ")[0]
    terms, _ = fixture.serve_maps(map_of(f"{source} table terms columns (id,till),*", MIRROR))
    terms.await_store(mirror="whole", mirror_left_out=2)
    assert "infinity" in terms.store()["mirror-left-out-row"], terms.store()
    items.sql("DELETE FROM terms WHERE id = 2")
    terms.await_store(mirror_left_out=1)


def test_old_rows_serve(fixture: MirrorFixture) -> None:
    """a row stays while its load fails, and one of the same size needs no room"""
    items = fixture.create()
    node = fixture.mirror()
    await_whole(node)
    client = fixture.connect(node)
    with steady_searches(fixture, node, in_transactions=False):  # A full server refuses them.
        node.order("CONFIG", "SET", "maxmemory", 1)
        items.sql("UPDATE items SET price = 11 WHERE id = 10")
        script(client, f"{SYNC} \n HGET m:10 price -> 11")
        assert node.store()["mirror"] == "whole"
        node.order("CONFIG", "SET", "maxmemory", 0)
        items.server.kill()
        node.await_store(following=0)
        script(client, "EXPIRE m:1 3600 -> 1 \n DEL m:2 -> 1")
        node.await_store(mirror="failing")
        script(client, "HGET m:2 price -> STORE *")
    items.session.close()
    items.server.start()
    fixture.judge()


def test_refused_writes(fixture: MirrorFixture) -> None:
    """a search gets no error of a write-through that the database refuses, and a pending TTL hides no row"""
    items = fixture.create()
    items.sql("ALTER TABLE items ADD CHECK (price >= 0)")
    items.fields = items.fields.replace("id,*,expires", "id,(title,color,price)")
    node = fixture.mirror(THROUGH)
    await_whole(node)
    client = fixture.connect(node)
    with steady_searches(fixture, node, in_transactions=False):
        for _ in range(100):
            client.expect("HINCRBY m:1 price -5", "STORE *")
    await_whole(node)
    client.expect("HINCRBY m:1 price -5", "STORE *")
    with items.locked():
        until("the write is undone", lambda: steady_prices(node.ask(*STEADY_SEARCH))[1] == 1)
    node.kill()

    node = fixture.mirror(f"{BEHIND} write-delay 1h")
    await_whole(node)
    script(fixture.connect(node), "HSET m:5 price 77 -> 0 \n PEXPIRE m:5 100 -> 1 \n PTTL m:5 -> -1")
    assert steady_prices(node.ask(*STEADY_SEARCH))[5] == 77
