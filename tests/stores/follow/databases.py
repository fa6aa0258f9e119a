"""The server with real stores. The suite store_program has the details of each stream."""
import os
import pathlib
import re
import subprocess

from tests.harness import HOST, manual, until
from tests.harness.fixtures.follow import FOLLOW, SYNC, FollowFixture
from tests.harness.fixtures.stores import MAP, THROUGH
from tests.harness.marks import smoke
from tests.harness.postgres import Postgres
from tests.harness.programs import program_of
from tests.harness.requests import script


def test_manual(fixture: FollowFixture) -> None:
    """the examples of docs/databases/follow.md lead from a table to a followed map"""
    page = manual.read("docs/databases/follow.md")
    toml, _, missing, *_ = manual.blocks(page)
    postgres = fixture.endings.enter_context(Postgres())
    file = pathlib.Path(fixture.folder, "follow.toml")
    file.write_text(toml.replace("localhost", f"{HOST} port={postgres.port}") + 'store-timeout = "15s"\n', "utf-8")

    def check_after(statements: str) -> str:
        postgres.sql(statements, "app")
        postgres.kill()
        postgres.start()
        run = subprocess.run([fixture.binary, "--check-config", file], cwd=fixture.folder, capture_output=True,
                             text=True, check=False)
        return re.sub(r"(?m)^implied: .*\n", "", run.stdout).partition("\n")[2]

    postgres.sql("CREATE DATABASE app; ALTER SYSTEM SET wal_level = replica")
    schema = ("CREATE TABLE users (id bigint PRIMARY KEY, name text); INSERT INTO users VALUES (7, 'Ada');"
              + re.findall("`(CREATE ROLE .*?)`", page)[0])
    assert (printed := check_after(schema)) == missing, printed
    assert check_after(printed) == ""
    node = fixture.server({}, "--save", "", file=str(file))
    client = fixture.connect(node)
    script(client, "MAP.SYNC user:* -> OK \n HGET user:7 name -> Ada")
    postgres.sql("UPDATE users SET name = 'Grace' WHERE id = 7", "app")
    until("the cache has the change", lambda: client.text("HGET user:7 name") == "Grace")
    node.kill()
    until("no slot is left", lambda: postgres.sql("SELECT count(*) FROM pg_replication_slots") == ["0"])


def test_real_tables(fixture: FollowFixture) -> None:
    """a key of two columns with chosen fields, a trigger, a join, and a cache that the application fills"""
    def commit(statements: str) -> None:
        database.sql(statements)
        client.ok(*(f"MAP.SYNC {name}" for name in maps))

    database = fixture.database("postgres")
    database.sql("""
        CREATE TABLE tenants (id int PRIMARY KEY, name text);
        CREATE TABLE orders (tenant int, id text, state text, total int, secret text, PRIMARY KEY (tenant, id));
        CREATE FUNCTION shout() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN NEW.state = upper(NEW.state); RETURN NEW; END';
        CREATE TRIGGER shout BEFORE UPDATE OF state ON orders FOR EACH ROW EXECUTE FUNCTION shout();
        INSERT INTO tenants VALUES (1, 'one'), (2, 'two');
        INSERT INTO orders VALUES (1, 'a:b', 'new', 5, 's'), (2, 'a:b', 'new', 7, 's');
        CREATE PUBLICATION cobnut FOR TABLE tenants, orders""")
    sums = "SELECT t.id, name, sum(total) FROM tenants t JOIN orders ON tenant = t.id WHERE t.id = ANY($1) GROUP BY 1"
    maps = {"order:*": f"table orders columns (tenant,id),(state,total) {THROUGH}",
            "sum:*": f'columns id,* load "{sums}" follow-tables tenants.id,orders.tenant',
            "page:*": "table orders columns (tenant,id) load none"}
    _, client = fixture.serve_maps({name: f"{database.source} strip-prefix yes store-timeout 30s {FOLLOW} {fields}"
                                    for name, fields in maps.items()})
    commit("SELECT")
    script(client, """
        HGETALL order:1:a:b -> [state new total 5]
        EXISTS order:2:a:b order:1:c sum:1 sum:2 -> 3
        MSET page:1:a:b old page:2:a:b old -> OK""")
    commit("UPDATE orders SET id = 'c', total = 6 WHERE tenant = 1")
    assert sorted(client.call("KEYS", "*")) == [b"order:2:a:b", b"page:2:a:b", b"sum:2"]
    script(client, """
        EXISTS order:1:a:b -> 0
        HGET sum:1 sum -> 6
        HSET order:1:c state paid -> 0
        HGETALL order:1:c -> [state PAID total 6]""")
    commit("UPDATE tenants SET name = 'second' WHERE id = 2")
    client.expect("HGET sum:2 name", "second")


@smoke
def test_sqlite(fixture: FollowFixture) -> None:
    """each commit to a SQLite file resets the map"""
    database = fixture.database("sqlite")
    database.put({"a": 1})
    node, client = fixture.follow(database, THROUGH)
    near = fixture.near_cache(node, "m:a", "m:b")
    database.put({"a": 2, "b": 2})
    near.await_empty()
    script(client, f"INCR m:a -> 3 \n {SYNC} \n MGET m:a m:b -> [3 2]")


def check_server_as_store(fixture: FollowFixture, program: str) -> None:
    path, secret = f"{fixture.folder}/rows.sock", pathlib.Path(fixture.folder, "secret")
    secret.write_text("sesame\n", encoding="ascii")
    rows = fixture.connect(fixture.server({}, "--save", "", "--unixsocket", path, program=program))
    rows.ok("MSET m:a 1 m:b 1", "CONFIG SET requirepass sesame")
    node, client = fixture.serve_maps(
        {MAP: f"store unix:{path} store-password-file {secret} store-timeout 15s {FOLLOW}"})
    script(client, f"{SYNC} \n MGET m:a m:b m:c -> [1 1 None]")
    rows.ok("MSET m:a 2 m:c 2 other 2")
    script(client, f"{SYNC} \n DBSIZE -> 1 \n MGET m:a m:b m:c -> [2 1 2]")
    rows.ok("FLUSHALL")
    script(client, f"{SYNC} \n GET m:b -> None")
    assert node.store()["invalidations"] == 2


def check_swaps(fixture: FollowFixture, program: str) -> None:
    path = f"{fixture.folder}/rows.sock"
    rows = fixture.connect(fixture.server({}, "--save", "", "--unixsocket", path, program=program))
    rows.ok("SET m:a old", "SELECT 1", "SET m:a new", "SWAPDB 2 3")
    node, client = fixture.serve_maps({MAP: f"store unix:{path} store-timeout 15s {FOLLOW}"})
    script(client, f"{SYNC} \n GET m:a -> old \n {SYNC} \n {SYNC} \n DBSIZE -> 1")
    rows.ok("SWAPDB 0 1")
    script(client, f"{SYNC} \n GET m:a -> new")
    rows.call_all([["MULTI"], ["SWAPDB", 1, 0], ["CONFIG", "RESETSTAT"], ["SWAPDB", 2, 3], ["SWAPDB", 2, 3], ["EXEC"]])
    script(client, f"{SYNC} \n GET m:a -> old \n {SYNC} \n DBSIZE -> 1")
    rows.ok("ACL SETUSER default -info")
    script(client, f"{SYNC} \n GET m:a -> old \n {SYNC} \n DBSIZE -> 1")
    assert node.store()["following"] == 1


def test_swapdb_redis(fixture: FollowFixture) -> None:
    """SWAPDB resets the map, also if CONFIG RESETSTAT hides it; following goes on where INFO is forbidden"""
    check_swaps(fixture, os.environ.get("COBNUT_TEST_REDIS") or program_of("redis"))


def test_swapdb_cobnut(fixture: FollowFixture) -> None:
    """the same with another Cobnut as the store"""
    check_swaps(fixture, fixture.binary)


def test_redis(fixture: FollowFixture) -> None:
    """Redis with a password is followed as it is"""
    check_server_as_store(fixture, program_of("redis"))


def test_valkey(fixture: FollowFixture) -> None:
    """Valkey with a password is followed as it is"""
    check_server_as_store(fixture, program_of("valkey"))
