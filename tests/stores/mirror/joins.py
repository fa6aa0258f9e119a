"""Maps over joins, and migrations: how much they load, and what the operator is told."""
import subprocess

from tests.harness import until
from tests.harness.fixtures.follow import FOLLOW
from tests.harness.fixtures.stores import MAP
from tests.harness.marks import long

from .column_types import ask, sync
from .fixture import MIRROR, MirrorFixture, answer, answered
from .rules import await_whole
from .table import ROWS

SHOP = """CREATE TABLE brands (id int PRIMARY KEY, name text, visits int);
    CREATE TABLE products (id int PRIMARY KEY, name text, brand int REFERENCES brands);
    INSERT INTO brands SELECT n, 'b' || n FROM generate_series(0, {0} - 1) n;
    INSERT INTO products SELECT n, 'p' || n, n % {0} FROM generate_series(1, 50 * {0}) n;
    CREATE INDEX ON products (brand); CREATE PUBLICATION cobnut FOR ALL TABLES;
    CREATE VIEW shop AS SELECT p.id, p.name, b.name AS brand FROM products p JOIN brands b ON b.id = p.brand"""
VIEW = "table shop columns id,* strip-prefix yes follow-tables products.id,brands.id->products.brand"


def check_renamed_brand(fixture: MirrorFixture, brands: int) -> None:
    database = fixture.database("postgres")
    database.sql(SHOP.format(brands))
    node, client = fixture.serve_maps({MAP: f"{database.source} {VIEW} {MIRROR}"})
    node.order("FT.CREATE", "shop", "PREFIX", 1, "m:", "SCHEMA", "brand", "TAG")
    node.await_store(following=1)
    answered(lambda: answer(node.ask("MAP.SYNC", MAP)))
    node.await_store(mirror="whole", mirror_pending=0)
    for change, name, rows in (("UPDATE brands SET name = 'new' WHERE id = 7", "new", 50),
                               ("UPDATE brands SET visits = 1 WHERE id = 8", "b8", 50),
                               ("ALTER TABLE brands ADD logo text; ALTER TABLE products ADD note text", "b9", 0)):
        before = node.store()
        database.sql(change)
        client.ok(f"MAP.SYNC {MAP}")
        assert client.call("FT.SEARCH", "shop", f"@brand:{{{name}}}", "LIMIT", 0, 0) == [50]
        after = node.store()
        assert rows <= after["loads"] - before["loads"] <= 2 * rows and after["resets"] == before["resets"], after


def test_renamed_brand(fixture: MirrorFixture) -> None:
    """a changed brand loads only its 50 products, and a new column that the view lacks loads nothing"""
    check_renamed_brand(fixture, 20)


@long
def test_renamed_brand_of_many(fixture: MirrorFixture) -> None:
    """the same among 50,000 products"""
    check_renamed_brand(fixture, 1000)


def test_path_of_cache(fixture: MirrorFixture) -> None:
    """--check-config prints pure SQL for a path, and a map that is no mirror drops only the keys of the brand"""
    database = fixture.database("postgres")
    database.sql(SHOP.format(2) + "; DROP INDEX products_brand_idx;"
                 f"CREATE ROLE cache LOGIN PASSWORD '{database.server.password}'")
    fields = f"{database.source.replace('user=postgres', 'user=cache')} {VIEW} {FOLLOW}"
    done = subprocess.run([fixture.binary, "--check-config", "--map", f"{MAP} {fields}"], cwd=fixture.folder,
                          capture_output=True, text=True, check=False)
    assert "GRANT SELECT (id, brand) ON public.products TO cache;" in done.stdout, done
    database.sql(done.stdout)
    status, told = fixture.check_config(fields)
    assert status == 0 and "products.brand has no index" in told, told
    status, told = fixture.check_config(fields.replace("products.brand", "products.maker"))
    assert status == 1 and "the foreign keys suggest brands.id -> products.brand" in told, told

    node, client = fixture.serve_maps({MAP: fields})
    node.await_store(following=1)
    assert [client.call("HGET", f"m:{row}", "brand") for row in (1, 2)] == [b"b1", b"b0"]
    database.sql("UPDATE brands SET name = 'new' WHERE id = 1")
    client.ok(f"MAP.SYNC {MAP}")
    assert node.in_memory() == ["m:2"] and client.call("HGET", "m:1", "brand") == b"new"


@long
def test_delaying_transaction(fixture: MirrorFixture) -> None:
    """stream-error names the transaction for which a new stream waits"""
    database = fixture.database("postgres")
    database.sql(SHOP.format(2))
    with database.server.psql("template1") as session:
        print("SET application_name = report; BEGIN; SELECT pg_current_xact_id();", file=session.stdin, flush=True)
        assert session.stdout.readline().strip().isdigit()
        node, _ = fixture.serve_maps({MAP: f"{database.source} {VIEW} {MIRROR}"})
        until("the transaction is named",
              lambda: "application 'report', database 'template1', age " in str(node.store()["stream-error"]), 60)
    node.await_store(following=1)


def test_redefined_function(fixture: MirrorFixture) -> None:
    """a followed view shows a new definition of its function, and of one that this calls; another one resets nothing"""
    def define(name: str, body: str) -> None:
        items.sql(f"CREATE OR REPLACE FUNCTION {name}(n int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT {body}'")
        for node in fixture.mirrors:
            sync(node)

    items, fixture.mirrors = fixture.create(), []
    define("tax", "1")
    define("gross", "1000 + tax(n)")
    items.sql("CREATE VIEW shown AS SELECT id, title, color, gross(price::int) AS price, expires FROM items")
    items.fields = items.fields.replace("table items", "table shown follow-tables items.id")
    node = fixture.mirror()
    await_whole(node)
    resets = node.store()["resets"]
    define("unrelated", "1")
    assert (node.store()["mirror-method"], node.store()["resets"]) == ("follow", resets), node.store()
    for name, body, price in (("gross", "2000 + tax(n)", 2001), ("tax", "2", 2002)):
        define(name, body)
        assert ask(node, "FT.SEARCH", "items", f"@price:[{price} {price}]", "LIMIT", 0, 0) == [ROWS]
