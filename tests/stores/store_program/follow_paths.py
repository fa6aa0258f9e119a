"""P9: paths in follow-tables lead from a joined table back to the keys, and --check proposes them."""
import signal

from tests.harness import until
from tests.harness.stores import signalled

from .follow_races import commit_unseen, set_standbys
from .follow_tables import expect
from .streams import ALL, Stream, StreamFixture

EVERY_TABLE = "CREATE PUBLICATION cobnut FOR ALL TABLES"
SHOP = """CREATE TABLE brands (id int PRIMARY KEY, name text);
    CREATE TABLE products (id int PRIMARY KEY, brand int REFERENCES brands ON UPDATE CASCADE);
    CREATE INDEX by_brand ON products (brand); INSERT INTO brands VALUES (1, 'a'), (2, 'b'), (3, 'c');
    INSERT INTO products VALUES (10, 1), (11, 1), (20, 2), (30, NULL);
    CREATE VIEW t AS SELECT p.id, name AS body FROM products p JOIN brands b ON b.id = brand;""" + EVERY_TABLE
BRANDS = "products.id, brands.id -> products.brand"
RENAME = "UPDATE brands SET name = name || '!' WHERE id = 1"
PLACES = """CREATE TABLE countries (id int PRIMARY KEY, name text);
    CREATE TABLE cities (id int PRIMARY KEY, country_id int REFERENCES countries);
    CREATE TABLE addresses (id int PRIMARY KEY, city_id int REFERENCES cities);
    CREATE TABLE customers (id int PRIMARY KEY, address_id int REFERENCES addresses);
    INSERT INTO countries VALUES (1), (2); INSERT INTO cities VALUES (10, 1), (11, 1), (20, 2);
    INSERT INTO addresses VALUES (100, 10), (110, 11), (200, 20);
    INSERT INTO customers VALUES (1, 100), (2, 110), (3, 200);
    CREATE VIEW t AS SELECT c.id, name AS body FROM customers c JOIN addresses a ON a.id = address_id
      JOIN cities ON cities.id = city_id JOIN countries ON countries.id = country_id;""" + EVERY_TABLE
CHAIN = "countries.id -> cities.country_id, cities.id -> addresses.city_id, addresses.id -> customers.address_id"


def expect_set(fixture: StreamFixture, stream: Stream, statements: str, *keys: bytes) -> None:
    fixture.sql(statements)
    assert (pushed := set(stream.sync())) == set(keys), (statements, pushed)


def test_path(fixture: StreamFixture) -> None:
    """a changed brand reports its products, once loads can see the change"""
    fixture.create(SHOP)
    stream = fixture.follow(follow_tables=BRANDS)
    expect_set(fixture, stream, RENAME, b"10", b"11")
    expect_set(fixture, stream, "UPDATE brands SET name = 'unused' WHERE id = 3; INSERT INTO brands VALUES (4)")
    expect_set(fixture, stream, "ALTER TABLE products DROP CONSTRAINT products_brand_fkey;"
               "UPDATE products SET brand = 5 WHERE id = 30", b"30")
    expect_set(fixture, stream, "UPDATE brands SET id = 5 WHERE id = 2", b"20", b"30")
    expect_set(fixture, stream, "DELETE FROM brands WHERE id = 5", b"30")

    set_standbys(fixture, "nobody")
    commit_unseen(fixture, RENAME)
    assert stream.sync() == []
    set_standbys(fixture, "")
    assert set(stream.read()[1]) == {b"10", b"11"} and fixture.client().call("GET", 10) == b"a!!"
    expect(fixture, stream, "TRUNCATE brands", ALL)


def test_path_shapes(fixture: StreamFixture) -> None:
    """chains, a self-join, and several columns of odd types and names"""
    fixture.create(PLACES)
    with fixture.follow(follow_tables="customers.id,\n  " + CHAIN) as stream:
        expect_set(fixture, stream, "UPDATE countries SET name = 'x' WHERE id = 1", b"1", b"2")
        expect_set(fixture, stream, "UPDATE cities SET country_id = 2 WHERE id = 11", b"2")
        expect_set(fixture, stream, "UPDATE addresses SET city_id = 10 WHERE id = 200", b"3")

    fixture.create("CREATE TABLE staff (id int PRIMARY KEY, name text, boss int);"
                   "INSERT INTO staff VALUES (1, 'a', NULL), (2, 'b', 1), (3, 'c', 2);" + EVERY_TABLE)
    load = "SELECT s.id, b.name AS body FROM staff s JOIN staff b ON b.id = s.boss WHERE s.id = ANY($1)"
    with fixture.follow(table="", load=load, follow_tables="staff.id, staff.id -> staff.boss") as stream:
        expect_set(fixture, stream, "UPDATE staff SET name = 'x' WHERE id = 1", b"1", b"2")

    fixture.create(r"""CREATE TYPE size AS ENUM ('s', 'm'); ALTER ROLE cache SET DateStyle = German;
        CREATE TABLE "a->b" (code char(5), size size, raw bytea, at timestamptz, PRIMARY KEY (code, size, raw, at));
        CREATE TABLE t (day date, id bytea, body text, "c,d" char(8), size size, raw bytea, at timestamptz,
          PRIMARY KEY (day, id));
        INSERT INTO "a->b" VALUES ('x:"\', 's', '\x00', '2030-01-02'), ('NULL', 'm', '', '2030-01-02');
        INSERT INTO t SELECT '2030-03-04', '\xff' || size::text::bytea, '', * FROM "a->b";
        INSERT INTO t VALUES ('2030-03-04', 'mixed', '', 'NULL', 's', '', '2030-01-02');""" + EVERY_TABLE)
    stream = fixture.follow(columns="(day, id), body",
                            follow_tables='"a->b".(code, size, raw, at)->t.("c,d", size, raw, at)')
    expect_set(fixture, stream, 'DELETE FROM "a->b"', b"2030-03-04:\xffs", b"2030-03-04:\xffm")


def ping_before_lookup(fixture: StreamFixture, stream: Stream, change: str) -> None:
    """The stream brings the change only after the marker of a PING is committed."""
    with signalled([int(*fixture.sql("SELECT active_pid FROM pg_replication_slots"))], signal.SIGSTOP):
        before = fixture.sql(change + "; SELECT pg_current_snapshot()")
        stream.send_requests([["PING"]])
        until("the marker is committed", lambda: fixture.sql("SELECT pg_current_snapshot()") != before)


def test_moved_row(fixture: StreamFixture) -> None:
    """a PONG also waits for a row that moves between the marker and the lookup, which misses it"""
    for tables, listed, change, locked, move, keys in (
            (SHOP, BRANDS, RENAME, "products", "SET brand = 2 WHERE id = 10", {b"10", b"11"}),
            (PLACES, "customers.id, " + CHAIN, "UPDATE countries SET name = 'x' WHERE id = 1", "cities",
             "SET country_id = 2 WHERE id = 10", {b"1", b"2"})):
        fixture.create(tables)
        with fixture.follow(follow_tables=listed) as stream:
            mover = fixture.session()
            pid, = mover.run(f"BEGIN; LOCK {locked}; SELECT pg_backend_pid()")
            # The mover commits as soon as the lookup waits for it.
            mover.send(f"DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND relation ="
                       f" '{locked}'::regclass) LOOP PERFORM pg_sleep(0.005); END LOOP; END $$;"
                       f"UPDATE {locked} {move}; COMMIT")
            ping_before_lookup(fixture, stream, change)
            pushed, reply = stream.until_reply()
            # On a slow machine, the lookup gives up.
            assert reply == b"PONG" and (set(pushed) == keys or ALL in pushed), (pushed, reply)
            fixture.sql(f"SELECT pg_terminate_backend({pid})")
        fixture.await_no_slot()


def test_failed_lookup(fixture: StreamFixture) -> None:
    """P7: a lookup that is locked, too large or filtered reports all keys, and holds up no other map"""
    fixture.create(SHOP)
    stream = fixture.follow(follow_tables=BRANDS)
    locker = fixture.session()
    locker.run("BEGIN; LOCK products")
    expect(fixture, stream, RENAME, ALL)
    locker.run("ROLLBACK")
    expect_set(fixture, stream, RENAME, b"10", b"11")
    assert "all keys count as changed" in fixture.describe()
    stream.close()

    fixture.sql("ALTER TABLE products ENABLE ROW LEVEL SECURITY")
    fixture.check(0, "row-level security may hide rows of products", follow_tables=BRANDS)
    with Stream(fixture).accepted() as stream:
        expect(fixture, stream, RENAME, ALL)
    fixture.sql("ALTER TABLE products DISABLE ROW LEVEL SECURITY, DROP CONSTRAINT products_brand_fkey;"
                "INSERT INTO products SELECT generate_series(100, 100100), 1")
    expect(fixture, Stream(fixture).accepted(), RENAME, ALL)


def test_stuck_lookup(fixture: StreamFixture) -> None:
    """P7: another subscriber gets its keys and its PONG while a lookup runs"""
    fixture.create(SHOP + """; CREATE TYPE gate AS ENUM ('a'); ALTER TABLE products ADD gate gate DEFAULT 'a';
        CREATE FUNCTION waits(gate, int) RETURNS boolean LANGUAGE sql
          AS 'SELECT pg_try_advisory_xact_lock(1) OR pg_sleep(600) IS NULL';
        CREATE OPERATOR = (FUNCTION = waits, LEFTARG = gate, RIGHTARG = int)""")
    stuck = fixture.follow(follow_tables="products.id, brands.id -> products.gate", timeout_ms=600_000)
    fixture.session().run("SELECT pg_advisory_lock(1)")
    fixture.sql(RENAME)
    fixture.await_session("wait_event = 'PgSleep'")
    stuck.send_requests([["PING"]])
    with Stream(fixture).accepted() as other:
        expect(fixture, other, "DELETE FROM products WHERE id = 20", b"20")
    assert not stuck.has_input()
    fixture.sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
    keys, reply = stuck.until_reply()
    assert ALL in keys and reply == b"PONG", (keys, reply)


def test_path_advice(fixture: StreamFixture) -> None:
    """--check refuses wrong paths, proposes those of the foreign keys, and names the grant and the index"""
    suggested = "; the foreign keys suggest brands.id -> products.brand\n"
    fixture.create(SHOP)
    for status, listed, told in (
            (1, "products.id", "must name: brands" + suggested),
            (1, "products.id, brands.id -> products.maker", "products.maker, which does not exist" + suggested),
            (1, "brand.id -> products.brand, products.id", "the table brand, which does not exist" + suggested),
            (0, "products.id, brands", "each change of brands affects all keys" + suggested),
            (0, "products.id, brands.id", "brands.id in follow-tables seems not to spell the map's key"),
            (0, "products.id, brands.id", suggested),
            (1, "products, brands.id -> products.brand", "leads to no key"),
            (1, "products.id -> brands.id, brands.id -> products.brand", "leads to no key"),
            (1, "products.id, brands -> products.brand", "but a path is"),
            (1, "products.id, brands.(id, name) -> products.brand", "but a path is"),
            (1, "brands.id -> products.brand -> products.id", "but a path is"),
            (1, "products.id, brands.name -> products.brand", "no replica identity that includes name")):
        fixture.check(status, told, follow_tables=listed)
    fixture.settings["follow_tables"] = BRANDS
    assert fixture.check(0) == ""
    fixture.sql("ALTER TABLE brands REPLICA IDENTITY FULL")
    fixture.check(1, "cannot be looked up", follow_tables="products.id, brands.name -> products.brand")
    fixture.sql("DROP INDEX by_brand")
    fixture.check(0, "products.brand has no index")
    fixture.sql("REVOKE pg_read_all_data FROM cache; GRANT SELECT ON t TO cache")
    fixture.start()
    Stream(fixture).ends(grant := "GRANT SELECT (id, brand) ON public.products TO cache;", pings=False)
    assert fixture.paste() == [grant]
    with Stream(fixture).accepted() as stream:
        expect_set(fixture, stream, RENAME, b"10", b"11")

    fixture.sql("GRANT pg_read_all_data TO cache")
    fixture.create(PLACES)
    fixture.check(1, "suggest " + CHAIN, follow_tables="customers.id")
    fixture.check(1, "suggest cities.id -> addresses.city_id\n",
                  follow_tables="customers.id, " + CHAIN.replace("city_id", "town"))
    fixture.create("""CREATE TABLE orders (shop int, id int, PRIMARY KEY (shop, id));
        CREATE TABLE "All tags" (id int PRIMARY KEY, body text);
        CREATE TABLE lines (o int, s int, tag int REFERENCES "All tags", PRIMARY KEY (o, s, tag),
          FOREIGN KEY (o, s) REFERENCES orders (id, shop));
        CREATE VIEW t AS SELECT shop, orders.id, min(body) AS body FROM orders JOIN lines ON (s, o) = (shop, orders.id)
          JOIN "All tags" t ON t.id = tag GROUP BY 1, 2;""" + EVERY_TABLE)
    fixture.settings["columns"] = "(shop, id), body"
    proposed = '"All tags".id -> lines.tag, lines.(s, o)'
    fixture.check(1, "suggest " + proposed, follow_tables="orders.(shop, id)")
    assert "follow-tables" not in fixture.check(0, follow_tables="orders.(shop, id), " + proposed)
    fixture.check(0, "lines.(o, s) in follow-tables seems not",
                  follow_tables='orders.(shop, id), lines.(o, s), "All tags"')
