"""From tables to maps: the script and the warnings of --check-config, and maps that name only their table."""
import re
import subprocess

from tests.harness.fixtures.databases import MysqlTable, PostgresTable, SqliteTable, Table
from tests.harness.fixtures.maps import Maps
from tests.harness.fixtures.stores import BEHIND, THROUGH, StoreFixture, with_each
from tests.harness.marks import long, unsanitized
from tests.harness.mysql import trigger_sql
from tests.harness.pgbouncer import PgBouncer
from tests.harness.requests import script

GOOD = "the configuration is good\n"


def maps_in(source: str, **fields: str) -> Maps:
    return {f"{name}:*": f"{source} strip-prefix yes store-timeout 30s {more}" for name, more in fields.items()}


def check(fixture: StoreFixture, maps: Maps, *flags: str) -> "subprocess.CompletedProcess[str]":
    words = [word for name, fields in maps.items() for word in ("--map", f"{name} {fields}")]
    return subprocess.run([fixture.binary, "--check-config", *words, *flags], cwd=fixture.folder, capture_output=True,
                          encoding="utf-8", check=False)


def set_up(fixture: StoreFixture, database: "PostgresTable | MysqlTable", maps: Maps) -> None:
    """One round must be enough."""
    first = check(fixture, maps)
    lines = first.stdout.splitlines()
    assert first.returncode == 1 and first.stdout.count("-- Run this") == 1 and len(set(lines)) == len(lines), first
    database.server.sql(first.stderr + first.stdout)
    second = check(fixture, maps)
    assert second.stdout.endswith(GOOD) and second.stderr == "", (first, second)


def warnings(fixture: StoreFixture, maps: Maps, *flags: str) -> str:
    done = check(fixture, maps, *flags)
    assert done.returncode == 0 and done.stdout.endswith(GOOD), done
    return done.stderr


@unsanitized
@with_each("postgres")
def test_one_script(fixture: StoreFixture, database: PostgresTable) -> None:
    """five followed maps work after one script, and each database has a script of its own"""
    database.sql(f"""CREATE ROLE "a-b" LOGIN PASSWORD '{database.server.password}'; CREATE SCHEMA "Shop";
        ALTER ROLE "a-b" SET timezone = 'Asia/Kolkata'; ALTER ROLE "a-b" SET datestyle = German;
        REVOKE ALL ON SCHEMA public FROM PUBLIC; CREATE TABLE film (film_id serial PRIMARY KEY, title text, n serial);
        CREATE TABLE "Shop"."ö;--" (a int, b int, PRIMARY KEY (a, b)); CREATE TABLE note (id int PRIMARY KEY, v text);
        CREATE TABLE pay (at timestamptz, sum numeric, day date, v text, PRIMARY KEY (at, sum, day))""")
    source = database.source.replace("user=postgres", "user=a-b") + " follow yes"
    maps = maps_in(source, film=f"table film {THROUGH}", title="table film columns title",
                   link=f"table Shop.ö;-- {THROUGH}", pay=f"table pay {THROUGH}",
                   note="columns id,v follow-tables note.id,film.film_id"
                        " load 'SELECT id, v FROM film f, note WHERE id = f.film_id AND id = ANY($1)'")
    database.server.sql("CREATE TABLE t (id int PRIMARY KEY)", "template1")
    other = maps_in(source.replace("dbname=postgres", "dbname=template1"), t="table t")
    _, here, there = check(fixture, other | {"pay:*": maps["pay:*"]}).stdout.split("-- Run this")
    assert "CREATE PUBLICATION" in here and "CREATE PUBLICATION" in there and "public.pay" not in there
    set_up(fixture, database, maps)

    _, client = fixture.serve_maps(maps)
    script(client, """HSET film:1 film_id 1 title Up -> 2
        HSET film:1 title Down film_id 2 -> ERR the column 'film_id' is part of the key, so it can only be set to '1'
        HINCRBY film:1 film_id 1 -> ERR *part of the key*
        HSET film:1 film_id 1 titel Up -> ERR *no column 'titel'
        MAP.EVICT film:1 -> *
        HDEL film:1 film_id none -> 0
        GET title:1 -> Up
        HSET link:3:4 a 3 b 4 -> 2
        HDEL link:3:4 a -> ERR *part of the key*
        MAP.SYNC link:* -> OK
        HGET link:3:4 b -> 4""")
    key = "pay:2024-01-31 23:30:00.5:1.5:2024-02-01"
    assert client.call("HSET", key, "at", "2024-01-31 23:30:00.5", "sum", "1.5", "v", "old") == 3
    database.sql("DELETE FROM pay; INSERT INTO pay VALUES ('2024-02-01 00:30:00.50+01', 1.50, '2024-02-01')")
    for value in ("new", "newer"):
        database.sql(f"UPDATE pay SET v = '{value}'")
        client.ok("MAP.SYNC pay:*")
        assert client.call("HGET", key, "v") == value.encode()


@unsanitized
@with_each("mysql")
def test_grants_and_warnings(fixture: StoreFixture, database: MysqlTable) -> None:
    """a user without any grant gets all in one script; hidden triggers, NOW() and few connections cause warnings"""
    database.sql(f"CREATE USER 'a-b' IDENTIFIED BY '{database.server.password}'; CREATE DATABASE shop;"
                 'CREATE TABLE shop."ö`;" (a int, b int, PRIMARY KEY (a, b))')
    source = database.source.replace("admin@", "a-b@") + " ttl 1h"
    maps = maps_in(source, a=f"table people {THROUGH}", b="table people columns name", c="table texts",
                   d=f"table texts columns id,body {THROUGH}", e=f"table shop.ö`; {THROUGH}")
    set_up(fixture, database, maps)
    behind = maps_in(source, e=f"table shop.ö`; {BEHIND}")
    assert "GRANT TRIGGER" in warnings(fixture, behind)
    database.sql("GRANT TRIGGER ON shop.* TO 'a-b'")
    assert "GRANT TRIGGER" not in warnings(fixture, behind)
    database.sql("SET GLOBAL max_connections = 10")
    assert "max_connections allows 10 connections" in warnings(fixture, maps)
    load = 'columns id,body load "SELECT id, body FROM texts WHERE id = $1 AND expires > {}"'.format
    said = warnings(fixture, maps_in(source, a=load("now()"), b=load("Current_Date"),
                                     c=load("'now()' + unix_timestamp() /* now() */"),
                                     d=load("now()") + " sql-time-zone database"))
    assert "'a:*': load uses NOW()" in said and "'b:*': load uses CURRENT_DATE" in said, said
    assert said.count(" uses ") == 2, said


@unsanitized
@with_each("postgres")
def test_risks(fixture: StoreFixture, database: PostgresTable) -> None:
    """limits count over all maps; synchronous_commit, a sequence and a cascade in a cluster cause warnings"""
    database.sql(f"""CREATE ROLE cache LOGIN REPLICATION PASSWORD '{database.server.password}';
        CREATE TABLE folder (id int PRIMARY KEY, n serial);
        CREATE TABLE doc (id int PRIMARY KEY, folder int REFERENCES folder ON DELETE CASCADE)""")
    source = database.source.replace("user=postgres", "user=cache")
    maps = maps_in(f"{source} follow yes {BEHIND}", folder="table folder", doc="table doc")
    set_up(fixture, database, maps)
    said = warnings(fixture, maps, "--cluster-enabled", "yes")
    assert "map 'doc:*' writes behind, and a delete in map 'folder:*'" in said and said.count("\n") == 1, said
    database.sql("ALTER ROLE cache CONNECTION LIMIT 10; ALTER ROLE cache SET synchronous_commit = off;"
                 "REVOKE ALL ON folder_n_seq FROM cache;"
                 "SELECT pg_create_physical_replication_slot('standby' || n) FROM generate_series(1, 30) n")
    said = warnings(fixture, maps)
    for text in ("role cache allows 10 connections", "need up to 11,", "max_wal_senders allows 32",
                 "max_replication_slots allows 32", "need up to 1, other programs hold 30", "synchronous_commit is off",
                 "without GRANT USAGE ON SEQUENCE public.folder_n_seq TO cache;"):
        assert text in said, (text, said)


@unsanitized
@long.on("mysql")
@with_each("postgres", "mysql", "sqlite")
def test_side_effects(fixture: StoreFixture, database: Table) -> None:
    """the check warns of a map that a cascade or a trigger can change, unless it has a ttl"""
    def warned(**fields: str) -> list[str]:
        return re.findall(r"map '(\w+):\*' may serve old rows", warnings(fixture, maps_in(database.source, **fields)))

    database.sql("CREATE TABLE posts (id integer PRIMARY KEY, n integer); CREATE TABLE comments (id integer"
                 " PRIMARY KEY, post integer, FOREIGN KEY (post) REFERENCES posts (id) ON DELETE CASCADE)")
    posts, comments = f"table posts {THROUGH}", f"table comments {THROUGH}"
    assert warned(post=posts, comment=comments, read="table comments", timed="table comments ttl 1m",
                  other="table texts") == ["comment", "read"]
    assert warned(post="table posts", comment=comments) == []
    count, when = "UPDATE posts SET n = n + 1 WHERE id = NEW.post", "AFTER INSERT ON comments"
    if isinstance(database, PostgresTable):
        database.sql(f"CREATE FUNCTION bump() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {count}; RETURN NULL; END';"
                     f"CREATE TRIGGER bump {when} FOR EACH ROW EXECUTE FUNCTION bump()")
    elif isinstance(database, MysqlTable):
        database.sql(trigger_sql("bump", when, count))
    elif isinstance(database, SqliteTable):
        database.connection.execute(f"CREATE TRIGGER bump {when} BEGIN {count}; END")
    assert warned(post="table posts", comment=f"{comments} ttl 1m") == ["post"]


@with_each("sqlite")
def test_side_effects_at_start(fixture: StoreFixture, database: Table) -> None:
    """the server logs that warning once, also of a map that does not write"""
    database.sql("CREATE TABLE cars (id integer PRIMARY KEY, owner integer REFERENCES people ON DELETE SET NULL)")
    node, client = fixture.serve_maps(maps_in(database.source, person=f"table people {THROUGH}", car="table Cars",
                                              timed="table cars ttl 1m", text=f"table texts {THROUGH}"))
    node.await_log("map 'car:*' may serve old rows")
    client.ok("HMSET text:1 body a", "HMSET person:1 name a")
    assert node.log().count("may serve old rows") == 1


@unsanitized
@with_each("postgres")
def test_pooler_limit(fixture: StoreFixture, database: PostgresTable) -> None:
    """the maps count against a pooler's pool, whose size is read if its console is open"""
    def said(pooler: PgBouncer, count: int, more: str = "") -> str:
        source = database.source.replace(f"port={database.server.port}", f"port={pooler.port}")
        fields = {f"m{number}": f"table texts {THROUGH} {more.format(number)}" for number in range(count)}
        return warnings(fixture, maps_in(source, **fields))

    with PgBouncer(database.server, "transaction", "default_pool_size = 10", "stats_users = postgres") as pooler:
        assert said(pooler, 2) == ""
        assert re.search("pool_size for postgres@postgres allows 10 connections .* need up to 11,", said(pooler, 3))
    with PgBouncer(database.server, "session") as pooler:
        assert re.search("default allows 20 connections .* need up to 22,", said(pooler, 6, "store-writer w{}"))
