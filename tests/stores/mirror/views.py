"""Mirrors that a change stream cannot keep right. Each scenario has a map and an index for each of its views."""
import functools
import subprocess
import time
from typing import Any

from tests.harness import until
from tests.harness.fixtures.stores import StoreNode, map_of
from tests.harness.requests import fields_of, script

from .fixture import MIRROR, MirrorFixture, answer, answered, check_equal
from .rules import await_whole

MAX_STALE_S = 6  # A pass over twenty rows must fit into a third of it, however busy the machine is.
JOIN = "SELECT t.id, b.discount AS n FROM t JOIN {} b ON b.id = t.brand"
# By its name, each view has its SQL, its follow-tables and its method.
Views = dict[str, tuple[str, str, str]]
POSTGRES_VIEWS: Views = {
    "clock": ("SELECT id, price AS n FROM t WHERE ends > now()", "t.id", "compare"),
    "ranked": ("SELECT id, rank() OVER (ORDER BY price DESC) AS n FROM t", "t.id", "compare"),
    "best": ("SELECT id, price AS n FROM t ORDER BY price DESC LIMIT 3", "t.id", "compare"),
    "firsts": ("SELECT DISTINCT ON (brand) id, price AS n FROM t ORDER BY brand, price DESC", "t.id", "compare"),
    "joined": (JOIN.format("brand"), "t.id,brand.id", "compare"),
    "called": (JOIN.format("all_brands()"), "t.id", "compare"),
    "frozen": (JOIN.format("snapshot"), "t.id", "compare"),
    "beside": ("SELECT t.id, sum(o.price) AS n FROM t JOIN t o ON o.brand = t.brand"
              " LEFT JOIN t k ON k.id = t.id AND k.id = o.id GROUP BY t.id", "t.id", "compare"),
    "unless": ("SELECT t.id, sum(o.price) AS n FROM t JOIN t o ON o.brand = t.brand WHERE NOT EXISTS"
               " (SELECT FROM t k WHERE k.id = t.id AND k.id = o.id AND k.n < 0) GROUP BY t.id", "t.id", "compare"),
    "plain": ("SELECT id, price AS n FROM t", "t.id", "follow"),
    "snapshot": ("", "", "poll")}
MYSQL_VIEWS: Views = {name: (POSTGRES_VIEWS[name][0], "", "poll") for name in ("clock", "ranked", "best", "joined")}
SQLITE_VIEWS: Views = {
    "clock": ("SELECT id, price AS n FROM t WHERE ends > strftime('%Y-%m-%d %H:%M:%f')", "", "compare"),
    "ranked": (POSTGRES_VIEWS["ranked"][0], "", "follow")}
VIEWS = {"postgres": POSTGRES_VIEWS, "mysql": MYSQL_VIEWS | {"t": ("", "", "poll")}, "sqlite": SQLITE_VIEWS}
IN_A_SECOND = {"postgres": "now() + '1 s'", "mysql": "now() + INTERVAL 1 SECOND",
               "sqlite": "strftime('%Y-%m-%d %H:%M:%f', 'now', '1 second')"}


class Shop:
    """Twenty products of two brands."""

    def __init__(self, fixture: MirrorFixture, kind: str) -> None:
        self.fixture, self.kind, self.views, self.database = fixture, kind, VIEWS[kind], fixture.database(kind)
        rows = ", ".join(f"({n}, {n}, {n}, {n % 2}, '2037-01-01')" for n in range(1, 21))
        self.database.sql(f"""
            CREATE TABLE brand (id int PRIMARY KEY, discount int); INSERT INTO brand VALUES (0, 0), (1, 0);
            CREATE TABLE t (id int PRIMARY KEY, n int, price int, brand int,
                            ends {"timestamptz" if kind == "postgres" else "datetime"});
            INSERT INTO t VALUES {rows}""")
        if kind == "postgres":
            self.database.sql("""
                CREATE MATERIALIZED VIEW snapshot AS SELECT *, discount AS n FROM brand;
                CREATE FUNCTION all_brands() RETURNS SETOF brand STABLE LANGUAGE sql AS 'TABLE brand';
                CREATE PUBLICATION cobnut FOR ALL TABLES""")
        self.database.sql(";".join(f"CREATE VIEW {name} AS {sql}" for name, (sql, _, _) in self.views.items() if sql))

    def fields(self, name: str) -> str:
        tables = self.views[name][1]
        return (f"{self.database.fields(name, 'id,(n)')} {MIRROR} strip-prefix yes store-timeout 15s"
                + f" follow-tables {tables}" * bool(tables))

    def serve(self, more: str = "") -> StoreNode:
        node, _ = self.fixture.serve_maps({f"{name}:*": f"{self.fields(name)} {more}" for name in self.views})
        for name in self.views:
            node.order("FT.CREATE", name, "PREFIX", 1, f"{name}:", "SCHEMA", "n", "NUMERIC")
        self.judge(node)
        for name, (_, _, method) in self.views.items():
            shown = fields_of(node.ask("MAP.STORE", f"{name}:*"))
            assert shown["mirror-method"] == method, (name, shown)
        return node

    def change(self, row: int) -> None:
        """Changes each view. When it returns, three offers have ended, which no commit has announced."""
        self.database.sql(f"UPDATE t SET ends = {IN_A_SECOND[self.kind]} WHERE id BETWEEN {row + 10} AND {row + 12};"
                          f"UPDATE t SET price = {100 * row}, n = 0 WHERE id = {row};"
                          f"UPDATE brand SET discount = {row}; DELETE FROM t WHERE id = {row + 4}"
                          + "; REFRESH MATERIALIZED VIEW snapshot" * (self.kind == "postgres"))
        until("the offers end", lambda: not self.database.sql(f"SELECT id FROM clock WHERE id = {row + 12}"))

    def judge(self, node: StoreNode, syncs: bool = False) -> None:
        """The first answer of each index must equal SQL's."""
        def search(name: str) -> dict[int, int]:
            if syncs:
                answer(node.ask("MAP.SYNC", f"{name}:*"))
            found: list[Any] = answer(node.ask("FT.SEARCH", name, "*", "RETURN", 1, "n", "LIMIT", 0, 100))[1:]
            return {int(key.split(b":")[1]): int(fields[1]) for key, fields in zip(found[::2], found[1::2])}

        found = {name: answered(functools.partial(search, name)) for name in self.views}
        for name, rows in found.items():
            cells = (row.split("|") for row in self.database.sql(f"SELECT id, n FROM {name}"))
            check_equal(name, rows, {int(key): int(n) for key, n in cells})


def check_sync(fixture: MirrorFixture, kind: str) -> None:
    shop = Shop(fixture, kind)
    node = shop.serve()
    for row in (1, 4):
        shop.change(row)
        shop.judge(node, syncs=True)


def check_bound(fixture: MirrorFixture, kind: str) -> None:
    shop = Shop(fixture, kind)
    node = shop.serve(f"max-stale {MAX_STALE_S}s")
    shop.change(1)
    time.sleep(MAX_STALE_S)  # The promise itself is about time.
    shop.judge(node)


def test_views_sync(fixture: MirrorFixture) -> None:
    """after MAP.SYNC, no view of PostgreSQL misses a commit or shows an offer that has ended"""
    check_sync(fixture, "postgres")


def test_views_bound(fixture: MirrorFixture) -> None:
    """the same after max-stale"""
    check_bound(fixture, "postgres")


def test_mariadb_sync(fixture: MirrorFixture) -> None:
    """after MAP.SYNC, neither a table nor a view of MariaDB misses a commit"""
    check_sync(fixture, "mysql")


def test_mariadb_bound(fixture: MirrorFixture) -> None:
    """the same after max-stale"""
    check_bound(fixture, "mysql")


def test_mariadb_beside_writes(fixture: MirrorFixture) -> None:
    """a pass finds a commit to a row that has a pending write to another column"""
    shop = Shop(fixture, "mysql")
    node, client = fixture.serve_maps(
        map_of(shop.database.fields("t", "id,(n,price)"), f"{MIRROR} write behind write-delay 1h"))
    await_whole(node)
    client.expect("HINCRBY m:1 n 1", "2")
    for price in (50, 60):
        shop.database.sql(f"UPDATE t SET price = {price} WHERE id = 1")
        script(client, f"MAP.SYNC m:* -> OK \n HMGET m:1 n price -> [2 {price}]")


def test_sqlite_views_sync(fixture: MirrorFixture) -> None:
    """after MAP.SYNC, no view of SQLite shows an offer that has ended"""
    check_sync(fixture, "sqlite")


def test_views_check(fixture: MirrorFixture) -> None:
    """--check-config names the method and the max-stale that holds, and after a problem it prints only SQL"""
    def check(fields: str, status: int = 0) -> subprocess.CompletedProcess[str]:
        done = subprocess.run([fixture.binary, "--check-config", "--map", f"m:* {fields}"], cwd=fixture.folder,
                              capture_output=True, text=True, check=False)
        assert done.returncode == status, done
        return done

    shop = Shop(fixture, "postgres")
    sql = shop.database.sql
    told = check(shop.fields("clock"))
    assert "(compare), since the view clock uses now()" in told.stdout and "or more holds" in told.stdout, told
    assert "about 20 rows" in told.stdout and not told.stderr, told
    assert "(follow)" in check(shop.fields("plain")).stdout
    sql("CREATE OR REPLACE VIEW plain AS SELECT id, price AS n FROM t WHERE (SELECT pg_sleep(0.2)::text) = ''")
    assert "raise max-stale to at least" in check(shop.fields("plain") + " max-stale 1s").stderr

    sql(f"DROP PUBLICATION cobnut; CREATE ROLE cache LOGIN PASSWORD '{shop.database.server.password}'")
    for name in ("snapshot", "clock"):
        fields = shop.fields(name).replace("user=postgres", "user=cache")
        script = check(fields, 1).stdout
        assert ("REPLICATION" in script) == (name == "clock"), script
        sql(script)
        check(fields)
