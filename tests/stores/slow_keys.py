"""Locked rows and a slow statement hold up no other key, and fencing covers the second session."""
from tests.harness import until
from tests.harness.fixtures.databases import MysqlTable, RemoteTable
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, with_each
from tests.harness.marks import long
from tests.harness.mysql import trigger_sql
from tests.harness.requests import fill, names


def delay_delete(table: RemoteTable, condition: str) -> None:
    """The DELETE of the row `slow` goes on while the condition holds."""
    condition = f"OLD.id = 'slow' AND {condition}"
    if isinstance(table, MysqlTable):
        loop = f"WHILE {condition} DO DO SLEEP(0.02); END WHILE"
        table.sql(trigger_sql("on_delete", "AFTER DELETE ON texts", loop))
    else:
        table.sql("CREATE FUNCTION on_delete() RETURNS trigger LANGUAGE plpgsql AS"
                  f" $$ BEGIN WHILE {condition} LOOP PERFORM pg_sleep(0.02); END LOOP; RETURN NULL; END $$;"
                  "CREATE TRIGGER on_delete AFTER DELETE ON texts FOR EACH ROW EXECUTE FUNCTION on_delete()")


@with_each("postgres")
def test_slow_write(fixture: StoreFixture, table: RemoteTable) -> None:
    """other keys pass a slow write, the next change of its own key does not, and a successor ends it"""
    table.put({"slow": 0})
    is_closed = "EXISTS (SELECT 1 FROM information_schema.schemata WHERE schema_name = 'gate')"  # takes no lock
    # With a trigger, the other keys would keep their order behind it.
    table.sql("CREATE FUNCTION passes(body text) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN"
              f" WHILE body = 'waits' AND {is_closed} LOOP PERFORM pg_sleep(0.02); END LOOP; RETURN true; END $$;"
              "ALTER TABLE texts ADD CHECK (passes(body))")
    node, client = fixture.serve(table, BEHIND)
    client.expect("GET m:slow", "0")
    node.tune("store-timeout 1s")
    joined = "SELECT 1 FROM pg_locks WHERE objsubid = 1 HAVING count(*) = 2"

    def pass_slow_write(value: str) -> None:
        table.sql("CREATE SCHEMA gate")
        for line in (f"MSET m:a {value} m:slow waits m:b {value}", f"SET m:c {value}"):
            client.ok(line)
            node.await_store(outbox_keys=1)
        assert [table.rows()[key] for key in "abc"] == [value] * 3
        until("a second session writes", lambda: client.call("SET", "m:c", value) and table.sql(joined) != [])
        node.await_store(outbox_keys=1)

    pass_slow_write("1")
    client.ok("SET m:slow later")
    table.sql("DROP SCHEMA gate")
    node.await_sent()
    assert table.rows()["slow"] == "later"

    pass_slow_write("2")
    successor, other = fixture.serve(table, THROUGH)
    successor.await_store(state="fenced")
    other.expect(f"MAP.STORE {MAP} RETRY", "0")
    successor.await_store(state="up")
    other.ok("SET m:slow successor")
    node.await_store(state="fenced", set_aside=1)
    assert table.rows()["slow"] == "successor"


@long
@with_each("postgres", "mysql")
def test_slow_delete(fixture: StoreFixture, table: RemoteTable) -> None:
    """a DEL of 15 s ends, and meanwhile no write-through of another key runs into its timeout (30 s)"""
    table.put({"slow": 0})
    delay_delete(table, "SYSDATE() < NOW() + INTERVAL 15 SECOND" if isinstance(table, MysqlTable) else
                 "clock_timestamp() < now() + interval '15 s'")
    node, client = fixture.serve(table, f"{THROUGH} store-timeout 8s")
    fixture.begin(node, "DEL m:slow")
    node.await_store(outbox_keys=1)

    def has_ended() -> bool:
        client.ok("SET m:other 1")
        return node.store()["outbox-keys"] == 0

    until("the DEL has ended", has_ended, pause=0.1)
    assert table.rows() == {"other": "1"}


@long
@with_each("postgres", "mysql")
def test_many_locked_rows(fixture: StoreFixture, table: RemoteTable) -> None:
    """writes to 200 locked rows, or deletes whose cascade meets them, hold up no other key"""
    table.sql("CREATE TABLE tags (id text PRIMARY KEY, FOREIGN KEY (id) REFERENCES texts (id) ON DELETE CASCADE)")
    table.put(dict.fromkeys(names("k", 200), 0))
    table.sql("INSERT INTO tags SELECT id FROM texts")
    node, client = fixture.serve(table, THROUGH)
    keys = names("m:k", 200)
    for locked, line in (("texts", f"MSET {' 1 '.join(keys)} 1"), ("tags", f"DEL {' '.join(keys)}")):
        with table.server.session() if isinstance(table, MysqlTable) else table.server.psql() as other:
            assert other.stdin and other.stdout
            print(f"BEGIN; SELECT id FROM {locked} FOR UPDATE;", file=other.stdin, flush=True)
            other.stdout.readline()
            fixture.begin(node, line)
            node.await_store(outbox_keys=200)
            fill(client, "m:", 20)
            other.communicate("COMMIT;\n")
        node.await_sent()
    assert table.rows().keys() == set(names("", 20))
