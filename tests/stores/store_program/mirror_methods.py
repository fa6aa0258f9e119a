"""METHOD says whether a stream keeps a mirror right, and a mirror gets a stream for any table or view."""
from .fixture import MysqlFixture, SqliteFixture, StoreClient
from .mirror_rows import MIRROR, report
from .streams import Stream, StreamFixture

SHOP = """
    CREATE TABLE brand (id int PRIMARY KEY, name text);
    CREATE TABLE t (id bigint PRIMARY KEY, body text, price numeric, brand int, ends timestamptz);
    CREATE TABLE tag (item int, name varchar(9), PRIMARY KEY (item, name));
    CREATE MATERIALIZED VIEW m AS TABLE brand;
    CREATE VIEW offers AS SELECT * FROM t WHERE ends > now();
    CREATE VIEW tags AS SELECT item AS id, string_agg(name, ',') AS names FROM tag GROUP BY 1;
    CREATE FUNCTION name_of(int) RETURNS text STABLE LANGUAGE sql AS 'SELECT name FROM brand WHERE id = $1';
    CREATE FUNCTION twice(numeric) RETURNS numeric IMMUTABLE LANGUAGE sql AS 'SELECT 2 * $1';
    CREATE FUNCTION add_name(text, int) RETURNS text STABLE LANGUAGE sql AS 'SELECT concat($1, name_of($2))';
    CREATE AGGREGATE names_of(int) (SFUNC = add_name, STYPE = text);
    CREATE PUBLICATION cobnut FOR ALL TABLES"""
JOIN = "t.id, b.name AS body FROM t JOIN brand b ON b.id = t.brand"
NO_WAY_BACK = "follow-tables does not lead back"
# These follow a SELECT. Each has its follow-tables.
FOLLOWED = {
    "id, body FROM t WHERE price > 0": "t.id",
    "id::text, concat(body, to_char(ends, 'YYYY'), format('%s', price), ends::date, twice(price), 'a' || brand,"
    " jsonb_build_object('a', to_jsonb(t)), extract(epoch FROM ends + '1 day'), price::money, current_user) AS body,"
    ' 1 AS ":a {b" FROM t': "t.id",
    JOIN: "t.id, brand",
    "id, names AS body FROM t LEFT JOIN tags USING (id)": "t.id, tag.item",
    "item AS id, count(*) AS body FROM tag GROUP BY item": "tag.item",
    "id, (SELECT json_agg(name) FROM tag WHERE item = t.id) AS body FROM t": "t.id, tag.item",
    "id, body FROM t WHERE id IN (SELECT item FROM tag)": "t.id, tag.item",
    "DISTINCT ON (item) item AS id, name AS body FROM tag ORDER BY item, name": "tag.item",
    "* FROM (WITH w AS (TABLE t) SELECT id, body FROM w UNION ALL SELECT item, name FROM tag) u": "t.id, tag.item"}
# Each has a part of its reason too.
COMPARED = {
    "id, body FROM offers": ("t.id", "the view offers uses now()"),
    "id, body FROM t WHERE ends > CURRENT_DATE": ("t.id", "CURRENT_DATE"),
    "id, age(ends) AS body FROM t": ("t.id", "age()"),
    "id, body FROM t WHERE ends > 'now'::text::timestamptz": ("t.id", "'now'"),
    "id, rank() OVER (ORDER BY price) AS body FROM t": ("t.id", "window function"),
    "id, body FROM t ORDER BY price LIMIT 3": ("t.id", "LIMIT"),
    "DISTINCT ON (brand) id, body FROM t ORDER BY brand, price": ("t.id", "DISTINCT ON"),
    "t.id, m.name AS body FROM t JOIN m ON m.id = brand": ("t.id", "the materialized view m"),
    "id, name AS body FROM t, name_of(brand) name": ("t.id", "name_of()"),
    "id, names_of(brand) AS body FROM t GROUP BY id": ("t.id", "names_of()"),
    JOIN: ("t.id, brand.id", NO_WAY_BACK),
    "id, body FROM t WHERE price > (SELECT avg(price) FROM t)": ("t.id", NO_WAY_BACK),
    "min(id) AS id, count(*) AS body FROM t GROUP BY brand": ("t.id", NO_WAY_BACK),
    "id, (SELECT max(name) FROM tag WHERE item = id OR name = body) AS body FROM t": ("t.id, tag.item", NO_WAY_BACK)}


def method_of(client: StoreClient) -> str:
    reply = client.call("METHOD")
    assert isinstance(reply, list), reply
    return b": ".join(reply).decode()


def test_mirror_views(fixture: StreamFixture) -> None:
    """each view gets its method and its reason, and passes the checks of a stream"""
    fixture.create(SHOP)
    views = [(select, tables, "") for select, tables in FOLLOWED.items()]
    for select, tables, reason in views + [(select, *rest) for select, rest in COMPARED.items()]:
        fixture.sql(f"DROP VIEW IF EXISTS v; CREATE VIEW v AS SELECT {select}")
        with fixture.start(table="v", follow_tables=tables, **MIRROR) as client:
            method = method_of(client)
        assert method.startswith("compare: " if reason else "follow: ") and reason in method, (select, method)
        if reason:
            assert reason in report(fixture, table="v", follow_tables=tables)


def test_mirror_policies(fixture: StreamFixture) -> None:
    """METHOD reads the catalog anew, and counts the policies that apply"""
    fixture.create(SHOP + "; CREATE VIEW v AS TABLE t; CREATE POLICY fresh ON t USING (ends > now())")
    table, view = fixture.start(**MIRROR), fixture.start(table="v", follow_tables="t.id", **MIRROR)
    assert method_of(table) == method_of(view) == "follow: "
    fixture.sql("ALTER TABLE t ENABLE ROW LEVEL SECURITY")
    assert method_of(table) == method_of(view) == "compare: the policy fresh of t uses now()"
    fixture.sql("ALTER POLICY fresh ON t USING (brand IN (SELECT id FROM brand))")
    assert NO_WAY_BACK in method_of(fixture.start(follow_tables="brand.id", **MIRROR))
    fixture.sql("ALTER POLICY fresh ON t USING (price > 0)")
    assert method_of(table) == "follow: "
    fixture.sql("REVOKE SELECT ON pg_rewrite FROM PUBLIC; REVOKE pg_read_all_data FROM cache;"
                "GRANT SELECT ON t TO cache")
    assert method_of(fixture.start(**MIRROR)).startswith("compare: the catalog cannot be read")


def test_mirror_materialized(fixture: StreamFixture) -> None:
    """only a mirror may follow a materialized view, and its silent stream ends when a table takes its place"""
    fixture.create(SHOP + "; CREATE VIEW v AS TABLE m")
    for table in ("m", "v"):
        source = {"table": table, "columns": "id, name"}
        fixture.check(1, **source)
        assert "method: poll" in report(fixture, **source)
        assert method_of(fixture.start(**source, **MIRROR)).startswith("poll: ")
    stream = fixture.follow(table="m", columns="id, name", **MIRROR)
    fixture.sql("INSERT INTO brand VALUES (1, 'a'); REFRESH MATERIALIZED VIEW m")
    assert stream.sync() == [] and not fixture.sql("TABLE pg_replication_slots")
    fixture.sql("DROP MATERIALIZED VIEW m CASCADE; CREATE TABLE m (id int PRIMARY KEY, name text)")
    stream.ends("has been replaced")


def sqlite_method(fixture: SqliteFixture) -> None:
    """only the clock and random values make SQLite compare"""
    fixture.sql("CREATE TABLE t (id int PRIMARY KEY, body text, ends text DEFAULT CURRENT_TIMESTAMP);"
                "CREATE VIEW \"All offers\" AS SELECT * FROM t WHERE ends > datetime('NOW')")
    assert method_of(fixture.start(**MIRROR)) == "follow: "
    client = fixture.start(table="v", **MIRROR)
    for rest, reason in {"date(ends) || strftime('%Y', ends) AS body FROM t -- random()\n LIMIT 3": "",
                         "rank() OVER (ORDER BY 'it''s current_date') AS body FROM t": "",
                         "body FROM [all OFFERS]": "All offers uses 'now'",
                         "body FROM t WHERE ends > current_date": "v uses CURRENT_DATE",
                         "strftime(substr('%s', 1)) AS body FROM t": "v uses strftime()",
                         "julianday( ) AS body FROM t": "v uses julianday()",
                         "random() AS body FROM t": "v uses random()"}.items():
        fixture.sql(f"DROP VIEW IF EXISTS v; CREATE VIEW v AS SELECT id, {rest}")
        assert (method := method_of(client)) == (f"compare: the view {reason}" if reason else "follow: "), method


def mysql_method(fixture: MysqlFixture) -> None:
    """a mirror of MySQL is polled, and has a stream that reports nothing"""
    fixture.sql("CREATE TABLE t (id int PRIMARY KEY, body text)")
    assert "method: poll" in report(fixture, follow="yes")
    assert method_of(fixture.start(follow="yes", **MIRROR)).startswith("poll: MySQL")
    stream = Stream(fixture).accepted()
    fixture.sql("INSERT INTO t VALUES (1, 'v')")
    assert stream.sync() == stream.sync() == []
