"""Writes that build on a loaded row, which has since gone or got columns, or has numbers that a document lacks."""
from typing import cast

from tests.harness import until
from tests.harness.fixtures.databases import AnyTable
from tests.harness.fixtures.map_functions import load_functions
from tests.harness.fixtures.maps import DURABLE, Maps
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, StoreNode, follow, map_of, with_each
from tests.harness.marks import long
from tests.harness.migrations.one_slot import TAG, atomically, key_by_key
from tests.harness.needs import DIRECT_IO
from tests.harness.requests import lines, script
from tests.harness.slots import SLOTS

from .upgrades import released

GONE = "STORE *no longer exists*"
ROUNDS = "STORE *cannot hold exactly*"
ADD_QUOTA = "ALTER TABLE accounts ADD quota integer DEFAULT 100"
PRICES = '{"n":1,"all":[1.10,{"p":2.500}],"price":19.90}'
WEI = '{"n":1,"wei":123456789012345678901}'


def accounts(table: AnyTable, write: str) -> Maps:
    table.sql("CREATE TABLE accounts (id text PRIMARY KEY, bal integer, note text); INSERT INTO accounts VALUES " +
              ", ".join(f"('{key}', 500, NULL)" for key in [*range(1, 9), TAG]))
    return map_of(table.fields("accounts", "id,*"), write)


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_deleted_row(fixture: StoreFixture, table: AnyTable) -> None:
    """a write that builds on a row which somebody has deleted is refused, and one of a whole value inserts it"""
    texts = map_of(table.fields(), THROUGH)[MAP]
    _, client = fixture.serve_maps(accounts(table, THROUGH) | {"s:*": texts, "j:*": f"{texts} value-type json"})
    table.put(dict.fromkeys("abcdef", 1))
    client.expect("EXISTS m:1 m:2 m:3 m:4 s:a s:b s:c s:d j:e j:f", "10")
    table.sql("DELETE FROM accounts; DELETE FROM texts")
    script(client, f"""
        HINCRBY m:1 bal 1 -> {GONE}
        HSET m:2 bal 1 bal 2 -> {GONE}
        HSET m:3 bal 1 note x -> 1
        HDEL m:4 bal -> 1
        HINCRBY m:1 bal 7 -> 7
        INCR s:a -> {GONE}
        APPEND s:b 1 -> {GONE}
        SET s:c 2 -> OK
        GETSET s:d 2 -> 1
        JSON.NUMINCRBY j:e $ 1 -> {GONE}
        JSON.SET j:f $ 2 -> OK""")
    assert table.sql("SELECT * FROM accounts ORDER BY id") == ["1|7|", "3|1|x"]
    assert table.rows() == dict.fromkeys("cdf", "2")


def patch_deleted_row(node: StoreNode, table: AnyTable, key: int) -> None:
    node.delay_writes()
    assert node.ask("HINCRBY", f"m:{key}", "bal", 1) == 501
    table.sql(f"DELETE FROM accounts WHERE id = '{key}'")


def hand_over(master: StoreNode, replica: StoreNode) -> None:
    replica.await_synced(master)
    master.order("FAILOVER")
    until("the replica leads", lambda: replica.info("replication")["role"] == "master")


@with_each("sqlite")
def test_deleted_row_later(fixture: StoreFixture, table: AnyTable) -> None:
    """a write-behind to a deleted row is set aside, also after kill -9, a compaction, a full sync and a failover"""
    node, client = fixture.serve_maps(accounts(table, BEHIND), *DURABLE)
    patch_deleted_row(node, table, 1)
    script(client, "HINCRBY m:9 bal 1 -> 1 \n HINCRBY m:9 bal 1 -> 2")
    node.restart(node.kill).close()
    node.await_store(outbox_keys=1, set_aside=1)
    node.compact()
    node.restart(node.kill).close()
    hand_over(node, replica := follow(fixture, node))
    assert replica.ask("HGET", "m:2", "bal") == b"500" and replica.ask("MAP.STORE", MAP, "RETRY") == 1
    replica.await_store(outbox_keys=1, set_aside=1)
    assert table.sql("SELECT id, bal FROM accounts WHERE id IN ('1', '9')") == ["9|2"]


@long
@with_each("sqlite")
def test_deleted_row_released(fixture: StoreFixture, table: AnyTable) -> None:
    """a write to a deleted row inserts it if it is from the log of 0.4.0"""
    program = released(fixture, "0.4.0")
    node = cast(StoreNode, fixture.server(accounts(table, BEHIND), "--save", "", *DURABLE, program=program))
    patch_deleted_row(node, table, 1)
    node.kill()
    node.program = fixture.binary
    node.restart(node.kill).close()
    node.await_sent()
    assert table.sql("SELECT id FROM accounts WHERE bal = 501") == ["1"]


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_new_columns(fixture: StoreFixture, table: AnyTable) -> None:
    """right after a migration, a write finds the value of a new column, whichever way it runs"""
    node, client = fixture.serve_maps(accounts(table, f"{BEHIND} store-absent-ttl 1h"))
    table.sql("UPDATE accounts SET bal = NULL WHERE id = '8'")
    node.delay_writes()
    script(client, "EXISTS m:1 m:4 m:5 m:6 m:7 m:8 -> 5 \n HSET m:2 note x -> 1 \n HSET m:3 note y -> 1")
    table.sql("ALTER TABLE accounts RENAME COLUMN bal TO balance")
    client.expect("HINCRBY m:1 balance 1", "501")
    table.sql(ADD_QUOTA)
    script(client, """
        HDEL m:7 quota -> 1
        HINCRBY m:1 quota -1 -> 99
        HINCRBY m:2 quota -2 -> 98
        MAP.EVICT m:3 -> 1
        MULTI -> OK
        HGET m:3 note -> QUEUED
        HINCRBY m:3 quota -3 -> QUEUED
        HSETNX m:4 quota 0 -> QUEUED
        EXEC -> [y 97 0]
        EVAL return(redis.call('HINCRBY',KEYS[1],'quota',-5)) 1 m:5 -> 95
        EVAL return(redis.call('HINCRBY','m:6','quota',-6)) 0 -> *loaded again*
        HINCRBY m:8 quota -8 -> 92""")
    node.tune("write-delay 1ms")
    node.await_sent()
    assert table.sql(f"SELECT balance, note, quota FROM accounts WHERE id <> '{TAG}' ORDER BY id") == [
        "501||99", "500|x|98", "500|y|97", "500||100", "500||95", "500||100", "500||", "||92"]
    loads = node.store()["loads"]
    script(client, "HINCRBY m:7 quota 1 -> 1 \n HSET m:6 note z -> 1")
    assert node.store()["loads"] == loads


@long
@with_each("postgres")
def test_new_columns_of_new_row(fixture: StoreFixture, table: AnyTable) -> None:
    """a write finds the defaults that a new row has got while its key was written again"""
    maps = accounts(table, BEHIND)
    table.sql(f"""{ADD_QUOTA}; CREATE TABLE go (); CREATE SEQUENCE reached;
        CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM nextval('reached');
            WHILE NOT EXISTS (TABLE go) LOOP PERFORM pg_sleep(0.01); END LOOP; RETURN NEW; END $$;
        CREATE TRIGGER held BEFORE INSERT ON accounts FOR EACH ROW EXECUTE FUNCTION hold()""")
    node, client = fixture.serve_maps(maps)
    client.expect("HINCRBY m:9 bal 1", "1")
    until("the batch is held", lambda: table.sql("SELECT is_called FROM reached") == ["t"])
    node.tune("write-delay 1h")
    client.expect("HINCRBY m:9 bal 1", "2")
    table.sql("INSERT INTO go DEFAULT VALUES")
    node.await_store(rows_written=1)
    client.expect("HSET m:1 mail x", "ERR *no column*")  # the writer answers this after it has settled the batch
    script(client, "HINCRBY m:9 quota -1 -> 99 \n HGET m:9 bal -> 2")


@with_each("sqlite")
def test_new_columns_at_start(fixture: StoreFixture, table: AnyTable) -> None:
    """after a start from the log, a write finds a new column's value; a key that equals its row keeps its WATCH"""
    node, client = fixture.serve_maps(accounts(table, BEHIND), *DURABLE)
    client.expect("EXISTS m:1 m:2 m:3", "3")
    table.sql(f"{ADD_QUOTA}; UPDATE accounts SET quota = NULL WHERE id = '2'")
    client = node.restart(node.terminate)
    assert len(node.in_memory()) == 3
    client.expect("HINCRBY m:1 quota -1", "99")
    for key, reply in (("m:2", "[1]"), ("m:3", "(nil array)")):
        script(client, f"WATCH {key} -> OK \n MULTI -> OK \n HSET {key} quota 1 -> QUEUED \n EXEC -> {reply}")
    node.delay_writes()
    client.expect("HINCRBY m:4 bal 1", "501")
    table.sql("ALTER TABLE accounts ADD grade integer DEFAULT 7")
    script(node.restart(node.kill), "HINCRBY m:4 grade 1 -> 8 \n HGET m:4 bal -> 501")


@with_each("sqlite")
def test_new_columns_in_functions(fixture: StoreFixture, table: AnyTable) -> None:
    """after a start, MAP.FCALL loads the rows of its keys again, and an HSET of an undeclared key needs no load"""
    table.put({"a": PRICES})
    documents = map_of(table.fields(), f"{THROUGH} value-type json")[MAP]
    node, client = fixture.serve_maps(accounts(table, THROUGH) | {"j:*": documents}, *DURABLE)
    load_functions(node)
    client.expect("EXISTS m:1 m:2 m:3 j:a", "4")
    table.sql(ADD_QUOTA)
    script(node.restart(node.terminate), """
        MAP.FCALL on_key MATCH m:[12] NORESULT ARGS HINCRBY quota -1 -> 2
        MAP.FCALL on_key MATCH j:* NORESULT ARGS JSON.NUMINCRBY $.n 1 -> 1
        FCALL command 0 HSET m:3 note x -> 1
        FCALL command 0 HSETNX m:3 quota 0 -> STORE *not stored*""")
    assert table.sql("SELECT note, quota FROM accounts WHERE id < '4' ORDER BY id") == ["|99", "|99", "x|100"]
    assert table.rows() == {"a": PRICES.replace("1", "2", 1)}


@with_each("sqlite")
def test_new_columns_of_cold_keys(fixture: StoreFixture, table: AnyTable) -> None:
    """after a start, a cold key needs no load for the fields that it has, and keeps its WATCH if it equals its row"""
    DIRECT_IO.require()
    node, client = fixture.serve_maps(accounts(table, THROUGH), *DURABLE, "--tier-dir", fixture.folder,
                                      "--tier-size", "32mb", "--tier-segment-size", "256kb", "--tier-debug", "always")
    client.expect("EXISTS m:1 m:2", "2")
    client = node.restart(node.terminate)
    until("both keys are cold", lambda: client.call_all(lines("HGET m:1 bal; HGET m:2 bal")) and
          node.info("tier")["tier_cold_keys"] == "2")
    client.expect("EVAL return(redis.call('HINCRBY','m:1','bal',1)) 0", "501")
    script(client, "WATCH m:2 -> OK \n MULTI -> OK \n HSET m:2 note x -> QUEUED \n EXEC -> [1]")


@with_each("sqlite")
def test_new_columns_moved(fixture: StoreFixture, table: AnyTable) -> None:
    """a write finds the value of a new column in a key that has come with its slot"""
    fixture.flags += ["--map", f"{MAP} {accounts(table, THROUGH)[MAP]}"]
    source, target = fixture.cluster([{}] * 2)
    assert source.ask("HGET", f"m:{TAG}", "bal") == b"500"
    cast(StoreNode, target).await_takeover(SLOTS - 1)
    for migration in (atomically, key_by_key):
        # The target cannot tell a column that was NULL from one that was missing.
        table.sql("UPDATE accounts SET note = '5'")
        migration(fixture, source, target)
        script(fixture.connect(target), f"DBSIZE -> 1 \n HINCRBY m:{TAG} note 1 -> 6 \n HDEL m:{TAG} note -> 1")
        source, target = target, source


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_numbers_stay(fixture: StoreFixture, table: AnyTable) -> None:
    """a write to a part of a document keeps the other numbers as they are, or is refused; also after restarts"""
    if "postgres" in table.source.split():
        table.sql("DROP TABLE texts; CREATE TABLE texts (id text PRIMARY KEY, body jsonb, expires bigint)")
    table.put({"a": PRICES, "b": PRICES, "wei": WEI, "rate": "[0.1234567890123456789]"})
    node, client = fixture.serve(table, f"value-type json {BEHIND}", *DURABLE)
    client.ok(f"MAP.LOAD {MAP}")
    node.await_store(filling=0)
    for count, stop in enumerate((node.terminate, node.kill, None), 2):
        script(client, f"""
            JSON.NUMINCRBY m:wei $.n 1 -> {ROUNDS}
            JSON.MSET m:b $.n 0 m:rate $[0] 0 -> {ROUNDS}
            EVAL return(redis.call('JSON.MERGE',KEYS[1],'$','{{}}')) 1 m:wei -> *{ROUNDS}""")
        node.delay_writes()
        script(client, f"JSON.NUMINCRBY m:a $.n 1 -> [{count}] \n EXPIRE m:wei 9000 -> 1")
        client = node.restart(stop) if stop else client
    script(client, """
        JSON.ARRPOP m:b $.all 0 -> *1.1*
        MAP.EVICT m:b -> 1
        JSON.SET m:b $.price 20.5 -> OK
        JSON.SET m:rate $ [0.5] -> OK
        JSON.ARRAPPEND m:rate $ 1 -> [2]""")
    node.tune("write-delay 1ms")
    node.await_sent()
    assert {key: text.replace(" ", "") for key, text in table.rows().items()} == {
        "a": PRICES.replace("1", "4", 1), "b": '{"n":1,"all":[{"p":2.500}],"price":20.5}', "wei": WEI,
        "rate": "[0.5,1]"}


def test_documents_stay(fixture: StoreFixture) -> None:
    """an emptied document keeps its row, and a TTL rounds no number in a store that takes whole rows"""
    store = fixture.own_store()
    store.put({"a": '{"theme":"dark"}', "b": "[1]", "c": WEI, "d": WEI})
    node, client = fixture.serve(store, f"value-type json {THROUGH}")
    replica = follow(fixture, node)
    script(client, "JSON.DEL m:a $.theme -> 1 \n JSON.FORGET m:b $[*] -> 1 \n JSON.DEL m:c -> 1 \n EXPIRE m:d 900 -> 1")
    assert store.rows() == {"a": "{}", "b": "[]", "d": WEI}
    replica.await_synced(node)
    assert replica.ask("JSON.GET", "m:a") == b"{}"
