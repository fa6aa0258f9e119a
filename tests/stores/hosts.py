"""An address leads to two servers, and the primary changes. They do not replicate, so a row shows its server."""
from __future__ import annotations

from tests.harness import until
from tests.harness.fixtures.databases import MysqlTable, PostgresTable, RemoteTable
from tests.harness.fixtures.host_pairs import FOLLOWS, MIRRORS, Pair, await_refusal, await_rows
from tests.harness.fixtures.stores import MAP, THROUGH, StoreFixture, StoreNode, map_of, with_each
from tests.harness.marks import long
from tests.harness.relay import Relay
from tests.harness.resp import is_error


def check_writing_map(fixture: StoreFixture, pair: Pair) -> None:
    _, client = fixture.serve_maps(map_of(pair.texts, THROUGH))
    assert [client.call("GET", f"m:{row}") for row in range(10, 18)] == [b"100"] * 8
    pair.switch_to(pair.second)
    assert client.call("INCR", "m:1") == 201
    pair.switch_to(pair.first)
    client.ok("SET m:2 7")
    client.expect("MAP.EVICT m:2", "*")
    assert client.call("INCR", "m:2") == 8
    assert (pair.second.rows()["1"], pair.first.rows()["2"]) == ("201", "8")


def check_reading_maps(fixture: StoreFixture, pair: Pair) -> None:
    """Each server has one map, so no other map's load tells it of the switchover."""
    own = f'load "SELECT id, body FROM texts WHERE id = {"$1" if pair.is_mysql else "ANY($1)"}" columns id,body'
    stores = [pair.texts, f"{pair.source} {own}", f"{pair.source} table people columns id,name"]
    clients = [fixture.serve_maps(map_of(store))[1] for store in stores]
    for row in range(10, 18):
        assert [client.call("GET", f"m:{row}") for client in clients] == [b"100", b"100", None]
    pair.switch_to(pair.second)
    pair.second.sql("INSERT INTO people (id, name) VALUES (3, '200')")
    assert [client.call("GET", "m:3") for client in clients] == [b"200"] * 3


@with_each("postgres", "mysql")
def test_switchover(fixture: StoreFixture, database: RemoteTable) -> None:
    """the first request after a switchover has the new primary, whether it is an INCR, a write or a load"""
    pair = Pair(fixture, database)
    check_writing_map(fixture, pair)
    check_reading_maps(fixture, pair)


@long
@with_each("postgres", "mysql")
def test_no_primary(fixture: StoreFixture, database: RemoteTable) -> None:
    """without a primary only maps that read go on; they find the next one, and stay when the old one returns"""
    pair = Pair(fixture, database)
    _, reader = fixture.serve_maps(map_of(pair.texts))
    _, writer = fixture.serve_maps(map_of(pair.texts, THROUGH))
    assert reader.call("GET", "m:1") == writer.call("GET", "m:1") == b"100"
    pair.set_read_only(pair.first, True)
    assert is_error(writer.call("INCR", "m:2"), "STORE") and reader.call("GET", "m:2") == b"200"
    pair.set_read_only(pair.first, False)
    until("loads are back", lambda: reader.call_all([("MAP.EVICT", "m:2"), ("GET", "m:2")])[1] == b"100")

    pair.switch_to(pair.second)
    assert reader.call("GET", "m:3") == b"200"
    pair.set_read_only(pair.first, False)
    pair.second.server.kill()
    pair.second.server.start()
    assert reader.call("GET", "m:4") == b"200"


@long
@with_each("postgres", "mysql")
def test_name_moves(fixture: StoreFixture, database: RemoteTable) -> None:
    """behind a proxy that leaves old connections open, loads follow the writer to the new primary"""
    pair, relay = Pair(fixture, database), Relay()
    fixture.endings.callback(relay.close)
    _, client = fixture.serve_maps(map_of(database.fields_at(relay.listen(database.server.port)), THROUGH))
    assert [client.call("GET", f"m:{row}") for row in range(8)] == [b"100"] * 8
    relay.redirect(pair.second.server.port)
    pair.switch_to(pair.second)
    client.ok("SET m:9 7")
    assert [client.call("INCR", f"m:{row}") for row in range(10, 18)] == [201] * 8


@long
@with_each("postgres")
def test_stream_moves(fixture: StoreFixture, database: PostgresTable) -> None:
    """a followed map that has only hits leaves a host that has become read-only"""
    pair = Pair(fixture, database)
    pair.publish()
    _, client = fixture.serve_maps(map_of(pair.texts, "follow yes"))
    for primary, value in ((pair.first, b"100"), (pair.second, b"200"), (pair.first, b"100")):
        pair.switch_to(primary)
        until("the map is in step", lambda: not is_error(client.call("MAP.SYNC", MAP)))
        assert client.call("GET", "m:1") == value
        until("the stream is there", lambda: primary.sql("SELECT active FROM pg_replication_slots") == ["t"])


def mirror_after_switchover(fixture: StoreFixture, database: RemoteTable) -> tuple[Pair, StoreNode]:
    """The node has mirrored the first server, and has then followed the primary to the second."""
    pair = Pair(fixture, database)
    pair.publish()
    node, _ = fixture.serve_maps(map_of(pair.texts, f"{MIRRORS} max-stale 3s store-absent-ttl 0"))
    await_rows(node, b"100")
    pair.switch_to(pair.second)
    await_rows(node, b"200")
    return pair, node


@long
@with_each("postgres", "mysql")
def test_no_way_back(fixture: StoreFixture, database: RemoteTable) -> None:
    """while the primary is down, neither a running mirror nor a new one takes the old rows of a read-only host"""
    pair, running = mirror_after_switchover(fixture, database)
    pair.second.server.kill()
    nodes = [running, fixture.serve_maps(running.maps)[0]]
    for node in nodes:
        await_refusal(node, "host 2 of the address does not answer")
        assert node.ask("GET", "m:1") != b"100"
    pair.second.server.start()
    for node in nodes:
        await_rows(node, b"200")


@long
@with_each("postgres", "mysql")
def test_all_read_only(fixture: StoreFixture, database: RemoteTable) -> None:
    """if all hosts are read-only, a mirror stays with the last primary, but only while all of them answer"""
    pair, node = mirror_after_switchover(fixture, database)
    pair.set_read_only(pair.second, True)
    pair.second.sql("UPDATE texts SET body = '300'" if pair.is_mysql else
                    "BEGIN READ WRITE; UPDATE texts SET body = '300'; COMMIT")
    await_rows(node, b"300")
    late, _ = fixture.serve_maps(node.maps)
    if pair.is_mysql:
        await_refusal(late, "none is known to have been the last primary")
    else:
        await_rows(late, b"100")
    pair.first.server.kill()
    await_refusal(node, "host 1 of the address does not answer")
    pair.set_read_only(pair.second, False)
    await_rows(node, b"300")


@with_each("postgres")
def test_read_only_on_purpose(fixture: StoreFixture, database: PostgresTable) -> None:
    """beside a dead host, a read-only user follows, and so does an address that asks for a read-only server"""
    pair = Pair(fixture, database)
    pair.publish()
    pair.first.server.kill()
    pair.second.sql(f"""BEGIN READ WRITE; CREATE ROLE viewer SUPERUSER LOGIN PASSWORD '{pair.second.server.password}';
                        ALTER ROLE viewer SET default_transaction_read_only = on; COMMIT""")
    for store in (pair.texts.replace("user=postgres", "user=viewer"),
                  pair.texts.replace("user=postgres", "user=postgres target_session_attrs=primary"),
                  pair.first.fields_at(pair.second.server.port)):
        await_rows(fixture.serve_maps(map_of(store, FOLLOWS))[0], b"200")


@with_each("mysql")
def test_innodb_read_only(fixture: StoreFixture, database: MysqlTable) -> None:
    """a reader like Aurora's is passed over; as the only host it is an outage, and serves loads"""
    pair = Pair(fixture, database)
    pair.set_read_only(pair.second, False)
    assert database.server.process
    database.server.process.terminate()  # a read-only InnoDB cannot recover from a kill
    database.server.process.wait()
    database.server.settings = ("innodb-read-only=1",)
    database.server.start()
    assert fixture.serve_maps(map_of(pair.texts, THROUGH))[1].call("INCR", "m:1") == 201
    assert fixture.serve_maps(map_of(pair.texts))[1].call("GET", "m:1") == b"100"
    node, client = fixture.serve(database, THROUGH, "--hide-user-data-from-log", "no")
    client.expect("GET m:1", "100")
    fixture.begin(node, "SET m:1 5")
    node.await_log("does not accept writes: the database is read-only")
    database.server.settings = ()
    database.server.kill()
    database.server.start()
    node.await_sent()
