"""Indexes over columns with types, and over parts of the key. SQL judges each answer."""
from __future__ import annotations

import functools
import math
import os
import subprocess
from typing import Any
from unittest import SkipTest

from tests.harness import until
from tests.harness.fixtures.databases import Table
from tests.harness.fixtures.http import request
from tests.harness.fixtures.stores import MAP, StoreNode, follow, map_of
from tests.harness.marks import long
from tests.harness.ports import reserved_ports
from tests.harness.requests import fields_of
from tests.harness.resp import is_error

from .fixture import MIRROR, MirrorFixture, answer, answered
from .rules import await_whole

PUBLISH = "CREATE PUBLICATION cobnut FOR ALL TABLES;"
SHOP = PUBLISH + """
CREATE DOMAIN moment AS timestamptz; CREATE DOMAIN price AS money; CREATE DOMAIN net AS price;
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TABLE t (id int PRIMARY KEY, at moment, local timestamp, day date, span interval, clock time, cost net,
                sold boolean, tags text[], sizes int[], dates moment[], moods mood[], place point, shape real[],
                weight numeric);
INSERT INTO t SELECT n, '2020-01-01Z'::timestamptz + n * 7 % 31 * interval '25 hours 0.5 s',
        '1969-12-20'::timestamp + n * interval '1 day', '2020-01-01'::date - n * 11 % 31,
        (n - 9) * interval '1 month -31 hours', '00:00'::time + n * interval '37 min', ((n - 4) * 333.25)::money,
        n % 3 = 0, (ARRAY['oak', 'big, red', 'a "b"', NULL, 'red'])[n % 5 + 1:n % 7], ARRAY[[n, 50], [n * 2, NULL]],
        ARRAY['2020-01-01Z'::timestamptz + n * interval '1 day', '1999-01-01Z'],
        (ARRAY['sad', 'glad'])[n % 2 + 1:]::mood[], point(n, -n), ARRAY[n, 1], n FROM generate_series(1, 30) n;
INSERT INTO t (id, at, day, place, weight) VALUES (31, 'infinity', '0044-03-15 BC', '(500,500)', 'NaN');"""
SHOP_SCHEMA = """at NUMERIC local NUMERIC day NUMERIC SORTABLE span NUMERIC clock NUMERIC cost NUMERIC sold TAG
    sold AS sold_n NUMERIC tags TAG tags AS words TEXT sizes NUMERIC dates NUMERIC moods TAG place GEO weight NUMERIC
    shape VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"""
NUMBERS = {name: f"extract(epoch FROM {name})" for name in ("at", "local", "day", "span", "clock")} | {
    "cost": "cost::numeric"}
SHOP_FILTERS = {
    "*": "true", "@sold:{true}": "sold", "@sold:{t}": "sold", "@sold:{false}": "NOT sold", "@sold_n:[1 1]": "sold",
    "@tags:{oak}": "'oak' = ANY(tags)", "@tags:{red}": "'red' = ANY(tags)", "@words:big": "'big, red' = ANY(tags)",
    r"@tags:{big\,\ red}": "'big, red' = ANY(tags)", r'@tags:{a\ \"b\"}': """'a "b"' = ANY(tags)""",
    "@tags:{NULL}": "false", "@sizes:[12 12]": "12 = ANY(sizes)", "@moods:{sad}": "'sad' = ANY(moods)",
    "@dates:[1579000000 +inf]": "to_timestamp(1579000000) <= ANY(dates)", "@weight:[29 30]": "weight IN (29, 30)",
    "@place:[3 -3 200 km]": "id IN (2, 3, 4)", "@at:[+inf +inf]": "at = 'infinity'"}
EVENTS = PUBLISH + """
CREATE TABLE t (id int PRIMARY KEY, at timestamptz, tags text[]);
INSERT INTO t SELECT n, to_timestamp(1000 * n), ARRAY['all', 'n' || n % 2] FROM generate_series(1, 20) n;"""
EVENT_FILTERS = {"@at:[5000 9000]": "id BETWEEN 5 AND 9", "@tags:{n1} @id:[1 10]": "id % 2 = 1 AND id <= 10"}


def ask(node: StoreNode, *words: object) -> Any:
    return answered(lambda: answer(node.ask(*words)))


def create_index(node: StoreNode, schema: str, name: str = "i") -> None:
    node.order("FT.CREATE", name, "PREFIX", 1, "m:", "SCHEMA", *schema.split())


def found(node: StoreNode, query: str, *more: object) -> list[str]:
    _, *keys = ask(node, "FT.SEARCH", "i", query, "NOCONTENT", "LIMIT", 0, 1000, "DIALECT", 2, *more)
    return [key.decode()[2:] for key in keys]


def check_filters(node: StoreNode, database: Table, filters: dict[str, str], key: str = "id") -> None:
    for query, where in filters.items():
        wanted = sorted(database.sql(f"SELECT {key} FROM t WHERE {where}"))
        assert wanted or where == "false", f"no row has {where}"
        assert (keys := sorted(found(node, query))) == wanted, f"{query}: {keys}, but SQL has {wanted}"


def check_numbers(node: StoreNode, database: Table, numbers: dict[str, str], rows: str = "id <= 30") -> None:
    """Filters, sorts and sums each field. Its values differ in these rows, and an index of `id` selects them."""
    for field, sql in numbers.items():
        ordered = [line.split("|") for line in database.sql(f"SELECT id, {sql} FROM t WHERE {rows} ORDER BY 2")]
        ids, values = [each[0] for each in ordered], [each[1] for each in ordered]
        within = f"@{field}:[{values[1]} ({values[-1]}]"
        assert found(node, within, "SORTBY", field, "DESC") == ids[-2:0:-1], (within, ordered)
        _, total = ask(node, "FT.AGGREGATE", "i", within, "GROUPBY", 0, "REDUCE", "SUM", 1, f"@{field}", "AS", "sum")
        assert math.isclose(float(total[1]), sum(map(float, values[1:-1])), rel_tol=1e-10), (field, total, values)


def groups_of(node: StoreNode, field: str) -> list[str]:
    _, *groups = ask(node, "FT.AGGREGATE", "i", "*", "GROUPBY", 1, f"@{field}", "REDUCE", "COUNT", 0, "AS", "n")
    return sorted(f"{(group[1] or b'').decode()}|{int(group[3])}" for group in groups)


def mirror_of(fixture: MirrorFixture, statements: str, *flags: object) -> tuple[Table, StoreNode]:
    database = fixture.database("postgres")
    database.sql(statements)
    node, _ = fixture.serve_maps(map_of(f"{database.source} table t", MIRROR), *flags)
    return database, node


def load_all(node: StoreNode, rows: int) -> None:
    """Fills a map that is no mirror."""
    node.order("MAP.LOAD", MAP)
    node.await_keys(MAP, rows)


def sync(node: StoreNode) -> None:
    ask(node, "MAP.SYNC", MAP)


def test_column_types(fixture: MirrorFixture) -> None:
    """filters, sorts and sums over PostgreSQL's types give SQL's answers, and the keys keep their text"""
    database, node = mirror_of(fixture, SHOP)
    create_index(node, SHOP_SCHEMA)
    check_filters(node, database, SHOP_FILTERS)
    check_numbers(node, database, NUMBERS)
    assert found(node, "*", "SORTBY", "day")[0] == "31"
    text = database.sql("SELECT at FROM t WHERE id = 3")[0]
    assert node.ask("HGET", "m:3", "at") == text.encode()
    for more in ("RETURN 1 at", "SORTBY at"):
        assert fields_of(ask(node, "FT.SEARCH", "i", "@weight:[3 3]", *more.split())[2])["at"] == text
    _, row = ask(node, *"FT.AGGREGATE i * LOAD 1 @at FILTER @at==1579726810.5 APPLY year(@at) AS year".split())
    assert fields_of(row)["year"] == "2020", row
    assert found(node, "*=>[KNN 2 @shape $v]", "PARAMS", 2, "v", "[7.1, 1]") == ["7", "8"]
    assert found(node, "@shape:[VECTOR_RANGE 0.5 $v]", "PARAMS", 2, "v", "[9,1]") == ["9"]
    assert is_error(node.ask("FT.SEARCH", "i", "*=>[KNN 2 @shape $v]", "PARAMS", 2, "v", "[1]", "DIALECT", 2), "Error")
    assert node.store()["index-warning"] is None


def test_column_styles(fixture: MirrorFixture) -> None:
    """the same in other time zones and styles of intervals, for an index that is created after the fill"""
    database, node = mirror_of(fixture, SHOP)
    for zone, style in (("Asia/Kolkata", "iso_8601"), ("America/St_Johns", "sql_standard"),
                        ("Pacific/Auckland", "postgres_verbose")):
        database.sql(f"ALTER ROLE postgres SET TimeZone = '{zone}'; ALTER ROLE postgres SET IntervalStyle = {style}")
        node.restart(node.terminate)
        node.await_store(mirror="whole")
        create_index(node, SHOP_SCHEMA)
        check_numbers(node, database, {name: NUMBERS[name] for name in ("at", "span")})


def test_key_parts(fixture: MirrorFixture) -> None:
    """each part of a key is filtered, sorted, grouped and returned, with and without strip-prefix"""
    database, node = mirror_of(fixture, PUBLISH + """
        CREATE TABLE t (tenant text, at timestamptz, id int, note text, body text, PRIMARY KEY (tenant, at, id, note));
        INSERT INTO t SELECT (ARRAY['acme', 'a,b'])[n % 2 + 1], to_timestamp(3600 * (n % 3)), n * 7 % 13, 'x:' || n % 4,
            'b' FROM generate_series(1, 12) n;
        CREATE TABLE whole (name text PRIMARY KEY, body text);
        INSERT INTO whole VALUES ('w:one', 'b'), ('w:two', 'b')""")
    create_index(node, "tenant TAG at NUMERIC id NUMERIC note TAG body TEXT")
    key = "concat_ws(':', tenant, at AT TIME ZONE 'UTC', id, note)"
    check_filters(node, database, {"@tenant:{acme}": "tenant = 'acme'", r"@tenant:{a\,b}": "tenant = 'a,b'",
                                   "@id:[3 9]": "id BETWEEN 3 AND 9", "@at:[3600 3600]": "at = to_timestamp(3600)",
                                   r"@note:{x\:1}": "note = 'x:1'"}, key)
    assert found(node, "*", "SORTBY", "id") == database.sql(f"SELECT {key} FROM t ORDER BY id")
    for field, sql in (("tenant", "tenant"), ("note", "note"), ("at", "extract(epoch FROM at)::int")):
        assert groups_of(node, field) == sorted(database.sql(f"SELECT {sql}, count(*) FROM t GROUP BY 1"))
    assert ask(node, *"FT.SEARCH i @id:[7,7] RETURN 2 id tenant".split())[2] == [b"id", b"7", b"tenant", b"a,b"]
    assert node.ask("HGETALL", "m:" + found(node, "*")[0]) == [b"body", b"b"]

    other, _ = fixture.serve_maps({"w:*": f"{database.source} table whole {MIRROR} store-timeout 15s"})
    other.order(*"FT.CREATE i SCHEMA name TAG".split())
    assert found(other, r"@name:{w\:two}") == ["two"]


def check_enum_keys(fixture: MirrorFixture, kind: str, moods: str, key: str) -> None:
    database = fixture.database(kind)
    database.sql(f"{moods}, id int, body varchar(9), PRIMARY KEY (mood, id)); INSERT INTO t VALUES " +
                 ", ".join(f"('{('sad', 'glad', 'mad')[n % 3]}', {n}, 'b')" for n in range(250)) +
                 "; CREATE TABLE alone AS SELECT mood, body FROM t WHERE id < 2")
    node, _ = fixture.serve_maps(map_of(f"{database.source} table t") | {
        "a:*": f"{database.source} table alone columns mood,* strip-prefix yes store-timeout 15s"})
    load_all(node, 250)
    create_index(node, "mood TAG id NUMERIC")
    check_filters(node, database, {"@mood:{glad} @id:[0 99]": "mood = 'glad' AND id < 100"}, key)
    assert groups_of(node, "mood") == sorted(database.sql("SELECT mood, count(*) FROM t GROUP BY mood"))
    assert [node.ask("EXISTS", name) for name in ("m:odd:1", "m:GLAD:1", "a:odd", "a:glad")] == [0, 0, 0, 1]
    writer, _ = fixture.serve_maps(map_of(f"{database.source} table t", "write through"))
    for words in ("HSET m:mad:999 body new", "DEL m:sad:0"):
        answer(writer.ask(*words.split()))
    assert database.sql("SELECT mood, id, body FROM t WHERE id IN (0, 999)") == ["mad|999|new"]


def test_enum_keys(fixture: MirrorFixture) -> None:
    """an enum can be a key or a part of one, and a text that is no label is absent"""
    check_enum_keys(fixture, "postgres", "CREATE TYPE mood AS ENUM ('sad', 'glad', 'mad'); CREATE TABLE t (mood mood",
                    "mood || ':' || id")


def test_mirrored_enum_keys(fixture: MirrorFixture) -> None:
    """a mirror follows the rows of a key with an enum, also when a label is renamed"""
    database = fixture.database("postgres")
    database.sql("""CREATE TYPE mood AS ENUM ('sad', 'glad');
        CREATE TABLE t (mood mood, id int, body text, PRIMARY KEY (mood, id)); CREATE PUBLICATION cobnut FOR TABLE t""")
    node, _ = fixture.serve_maps(map_of(f"{database.source} table t", MIRROR))
    create_index(node, "mood TAG id NUMERIC")
    for statement in ("INSERT INTO t VALUES ('sad', 1, 'a'), ('sad', 2, 'b')",
                      "UPDATE t SET mood = 'glad' WHERE id = 2", "ALTER TYPE mood RENAME VALUE 'sad' TO 'calm'"):
        database.sql(statement)
        await_whole(node)
        assert groups_of(node, "mood") == sorted(database.sql("SELECT mood, count(*) FROM t GROUP BY mood"))


@long
def test_enum_keys_mysql(fixture: MirrorFixture) -> None:
    """the same with MariaDB"""
    check_enum_keys(fixture, "mysql", "CREATE TABLE t (mood ENUM('sad', 'glad', 'mad')", "CONCAT(mood, ':', id)")


def test_column_types_mysql(fixture: MirrorFixture) -> None:
    """MariaDB's times, booleans and points are indexed, also in a map that is no mirror"""
    database = fixture.database("mysql")
    database.sql("""CREATE TABLE t (id int PRIMARY KEY, at DATETIME(3), stamp TIMESTAMP NULL, day DATE, span TIME,
                                    sold BOOLEAN, bits BIT(1), place POINT); SET time_zone = '+00:00';
        INSERT INTO t SELECT seq, FROM_UNIXTIME(seq * 7 % 31 * 90000.5), FROM_UNIXTIME(seq * 100),
            DATE '2020-01-01' - INTERVAL seq DAY, SEC_TO_TIME(seq * 9000.0 - 100000), seq % 3 = 0, seq % 2,
            POINT(seq, seq) FROM seq_1_to_30""")
    node, _ = fixture.serve_maps(map_of(f"{database.source} table t"))
    load_all(node, 30)
    create_index(node, "at NUMERIC stamp NUMERIC day NUMERIC span NUMERIC sold TAG bits NUMERIC place GEO")
    check_filters(node, database, {"@sold:{true}": "sold", "@sold:{0}": "NOT sold", "@bits:[1 1]": "bits = 1",
                                   "@place:[3 3 200 km]": "id IN (2, 3, 4)"})
    since_1970 = "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', {}) / 1000000"
    check_numbers(node, database, {"at": since_1970.format("at"), "day": since_1970.format("day"),
                                   "stamp": "UNIX_TIMESTAMP(stamp)", "span": "TIME_TO_SEC(span)"})


def test_column_types_sqlite(fixture: MirrorFixture) -> None:
    """SQLite's times may be text or numbers, and its booleans match true"""
    database = fixture.database("sqlite")
    database.sql("""CREATE TABLE t (id INTEGER PRIMARY KEY, at DATETIME, sold BOOLEAN);
        INSERT INTO t VALUES (1, '2020-01-02', 1), (2, '2020-01-01T10:00:00+02:00', 0), (3, 1600000000, 1),
                             (4, '2019-05-05 05:05', 'true'), (5, '2021-01-01 00:00:01', 0)""")
    node, _ = fixture.serve_maps(map_of(f"{database.source} table t", MIRROR))
    create_index(node, "at NUMERIC sold TAG")
    check_filters(node, database, {"@sold:{true}": "sold IN (1, 'true')"})
    check_numbers(node, database, {"at": "iif(typeof(at) = 'text', strftime('%s', at) + 0, at)"})


def test_types_are_logged(fixture: MirrorFixture) -> None:
    """a restart, a replica and a promoted one know the types while the database is away"""
    database = fixture.database("postgres")
    database.sql(EVENTS)
    node, _ = fixture.serve_maps(map_of(f"{database.source} table t"), "--appendonly", "yes")
    replica = follow(fixture, node)
    load_all(node, 20)
    create_index(node, "id NUMERIC at NUMERIC tags TAG")
    check_filters(node, database, EVENT_FILTERS)
    replica.await_synced(node)
    query, wanted = "@at:[5000 9000] @tags:{n1} @id:[6 20]", ["7", "9"]
    with database.away():
        assert sorted(found(replica, query)) == wanted
        replica.order("REPLICAOF", "NO", "ONE")
        assert sorted(found(replica, query)) == wanted
        node.restart(node.terminate)
        assert sorted(found(node, query)) == wanted


def test_types_after_failover(fixture: MirrorFixture) -> None:
    """a mirror's first answer is right after a restart and a promotion, also if a type has changed meanwhile"""
    database, node = mirror_of(fixture, EVENTS, "--appendonly", "yes")
    replica = follow(fixture, node)
    create_index(node, "id NUMERIC at NUMERIC tags TAG")
    check_filters(node, database, EVENT_FILTERS)
    node.restart(node.terminate)
    check_filters(node, database, EVENT_FILTERS)
    replica.await_synced(node)
    node.kill()
    database.sql("ALTER TABLE t ALTER at TYPE money USING extract(epoch FROM at)")
    replica.order("REPLICAOF", "NO", "ONE")
    sync(replica)
    check_filters(replica, database, EVENT_FILTERS)


def test_altered_types(fixture: MirrorFixture) -> None:
    """after ALTER COLUMN TYPE the rows are indexed again, also if their text stays the same"""
    database, node = mirror_of(fixture, EVENTS)
    create_index(node, "id NUMERIC at NUMERIC")
    node.order(*"FT.ALTER i SCHEMA ADD tags TAG".split())
    for change, filters in (("tags TYPE text", {"@tags:{n1}": "false", r"@tags:{n1\}}": "id % 2 = 1"}),
                            ("tags TYPE text[] USING tags::text[]", EVENT_FILTERS),
                            ("at TYPE bigint USING extract(epoch FROM at)", EVENT_FILTERS),
                            ("at TYPE interval USING at * interval '1 s'", EVENT_FILTERS)):
        database.sql(f"ALTER TABLE t ALTER {change}")
        sync(node)
        check_filters(node, database, filters)


def test_unfillable_fields(fixture: MirrorFixture) -> None:
    """a field that no row can fill is named with its cure in the log, in MAP.STORE and in the console"""
    def warning() -> str:
        return str(node.store()["index-warning"] or "")

    port = fixture.endings.enter_context(reserved_ports(1))
    database, node = mirror_of(fixture, PUBLISH + 'CREATE TABLE t (id uuid PRIMARY KEY, "Title" text, place point)',
                               "--http-bind", "127.0.0.1", "--http-port", port)
    create_index(node, "title TEXT brand TAG place NUMERIC id GEO")
    until("MAP.STORE warns", warning)
    for text in ("no column 'title'. Spell it 'Title'", "no column 'brand'. Correct the name, or add the column",
                 "'place' has the type point, which cannot be NUMERIC", "Index it as GEO", "'id' has the type uuid"):
        assert text in warning(), warning()
        node.await_log(text)
    until("the console warns", lambda: b"no row of the map" in request(port, "/console/now.json").body)
    database.sql("ALTER TABLE t ADD brand text")
    until("the new column ends its warning", lambda: "brand" not in warning())
    node.order("FT.DROPINDEX", "i")
    node.order(*"FT.CREATE all SCHEMA Title TEXT of_other_keys TAG".split())
    assert not warning(), warning()
    node.order(*"FT.CREATE documents ON JSON PREFIX 1 m: SCHEMA $.a TAG".split())
    assert "Create it ON HASH" in warning(), warning()


def check_config(fixture: MirrorFixture, name: str, fields: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([fixture.binary, "--check-config", "--map", f"{name} {fields}"], cwd=fixture.folder,
                          capture_output=True, text=True, check=False)


def proposal_in(printed: str) -> str:
    return next(line[line.index("FT.CREATE"):] for line in printed.splitlines() if "FT.CREATE" in line)


def test_proposed_index(fixture: MirrorFixture) -> None:
    """--check-config proposes an index that works as typed, but only SQL follows a problem"""
    database = fixture.database("postgres")
    database.sql("""CREATE TABLE t (tenant text, id int, name text, "Unit Price" money, "größe" int, tags text[],
                                    sold boolean, place point, photo bytea, PRIMARY KEY (tenant, id));
                    INSERT INTO t VALUES ('acme', 1, 'nut', 5, 2, '{a}', true, '(1,1)', 'x')""")
    maps = map_of(f"{database.source} table t", MIRROR)
    refused = check_config(fixture, MAP, maps[MAP])
    assert refused.returncode == 1 and "FT.CREATE" not in refused.stdout, refused
    database.sql(refused.stdout)
    passed = check_config(fixture, MAP, maps[MAP])
    assert passed.stdout.endswith("the configuration is good\n"), passed
    assert (command := proposal_in(passed.stdout)) == (
        'FT.CREATE m PREFIX 1 m: SCHEMA tenant TAG id NUMERIC name TEXT "Unit Price" AS Unit_Price NUMERIC '
        r'"gr\xc3\xb6\xc3\x9fe" NUMERIC tags TAG sold TAG place GEO'), command
    node, client = fixture.serve_maps(maps)
    client.socket.sendall(command.encode() + b"\r\n")
    assert client.read() == b"OK"
    query = "@tenant:{acme} @Unit_Price:[5 5] @größe:[2 2] @tags:{a} @sold:{true} nut"
    assert ask(node, "FT.SEARCH", "m", query, "NOCONTENT") == [1, b"m:acme:1"]
    assert "FT.CREATE" not in check_config(fixture, MAP, map_of(f"{database.source} table t")[MAP]).stdout


SAMPLES = {"pagila": ("pagila-schema.sql", "pagila-data.sql"), "northwind": ("northwind.sql",),
           "chinook": ("Chinook_PostgreSql.sql",)}
SAMPLE_TABLES = """SELECT relname, (SELECT string_agg(attname, ',' ORDER BY attnum) FROM pg_attribute
                                    WHERE attrelid = c.oid AND attnum = 1 AND NOT EXISTS (
                                        SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p'))
                   FROM pg_class c WHERE relkind IN ('r', 'p') AND NOT relispartition
                   AND relnamespace = 'public'::regnamespace ORDER BY 1"""


def filter_of_sample(sql: Any, table: str, column: str, kind: str) -> tuple[str, str]:
    """A query for a value from the middle of the column, and the condition that means the same."""
    type_name = sql(f"SELECT pg_typeof({column}) FROM {table} LIMIT 1") or [""]
    if kind == "NUMERIC":
        is_time = type_name[0].startswith(("date", "time"))
        number = f"extract(epoch FROM {column})" if is_time else f"{column}::text::numeric"
        middle = sql(f"SELECT coalesce(percentile_disc(0.5) WITHIN GROUP (ORDER BY {number}), 0) FROM {table}")[0]
        return f"@{column}:[{middle} +inf]", f"{number} >= {middle}"
    texts = f"{column}::text[]" if type_name[0].endswith("[]") else f"ARRAY[{column}::text]"
    if kind == "TEXT":
        texts = rf"regexp_split_to_array({column}, '[^[:alnum:]_\u0080-\uffff]+')"
    word = sql(f"SELECT coalesce(percentile_disc(0.5) WITHIN GROUP (ORDER BY lower(word)), 'none') FROM {table}, "
               f"unnest({texts}) word WHERE word ~ '^[ -~]+$' AND (length(word) > 5 OR {kind == 'TAG'})")[0]
    escaped = "".join(letter if letter.isalnum() else "\\" + letter for letter in word)
    return (f"@{column}:{{{escaped}}}" if kind == "TAG" else f"@{column}:{escaped}",
            f"EXISTS (SELECT FROM unnest({texts}) word WHERE lower(word) = $${word}$$)")


@long
def test_sample_databases(fixture: MirrorFixture) -> str:
    """each proposed field of Pagila, Northwind and Chinook gives SQL's count; SAMPLE_DATABASES names their folder"""
    if not (folder := os.environ.get("SAMPLE_DATABASES")):
        raise SkipTest(f"SAMPLE_DATABASES must name a folder with {sum(SAMPLES.values(), ())}")
    server = fixture.database("postgres").server
    tables = fields = 0
    for sample, files in SAMPLES.items():
        sql = functools.partial(server.sql, database=sample)
        script = "".join(f"\\i {os.path.join(folder, file)}\n" for file in files)
        server.sql(script if sample == "chinook" else f"CREATE DATABASE {sample};\n\\c {sample}\n{script}")
        sql(PUBLISH)
        for table, first_column in (line.split("|") for line in sql(SAMPLE_TABLES)):
            more = f"{MIRROR} columns {first_column},*" if first_column else MIRROR
            if first_column:
                sql(f"ALTER TABLE {table} REPLICA IDENTITY FULL")
            maps = map_of(f'store postgres store-address "{server.address(sample)}" store-password-file '
                          f"{server.password_file} table {table}", more)
            checked = check_config(fixture, MAP, maps[MAP])
            assert checked.returncode == 0, checked
            command = proposal_in(checked.stdout).split()
            node, _ = fixture.serve_maps(maps)
            node.order(*command)
            schema = command[command.index("SCHEMA") + 1:]
            filters = [filter_of_sample(sql, table, *field) for field in zip(schema[::2], schema[1::2])]
            for query, where in [("*", "true"), *filters]:
                count = ask(node, "FT.SEARCH", "m", query, "VERBATIM", "LIMIT", 0, 0, "DIALECT", 2)[0]
                wanted = int(sql(f"SELECT count(*) FROM {table} WHERE {where}")[0])
                assert count == wanted, f"{sample}.{table}: {query} finds {count}, and {where} finds {wanted}"
            assert node.store()["index-warning"] is None
            node.kill()
            tables, fields = tables + 1, fields + len(filters)
    return f"{fields} fields of {tables} tables"
