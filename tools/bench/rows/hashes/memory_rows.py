"""Resident memory of hashes: made-up records, the rows of real tables, and a cache whose tables keep changing."""
import functools
import json
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from random import Random

from tests.harness import until
from tests.harness.postgres import Postgres
from tests.harness.values import fields_of

from ...kinds import Metered
from ...report.figures import NONE, Figure, Limits, Result, Table, at_most
from .. import memory
from . import shapes
from .setting import Setting, load_all

KEYS, TABLE_ROWS = 150_000, 100_000
ROW_LIMITS = Limits(165, 135, is_ratio=False)
RECORDS = [
    ("a row of 10 columns", shapes.row, ROW_LIMITS),
    ("the same in two orders", shapes.row_in_two_orders, ROW_LIMITS),
    ("the same in random order", shapes.row_in_random_order, ROW_LIMITS),
    ("the same, written field by field", shapes.row_field_by_field, ROW_LIMITS),
    ("a wide row of 34 counters", shapes.wide_row, Limits(160, 115, is_ratio=False)),
    ("a row with a text of 350 bytes", shapes.row_with_text, Limits(560, 500, is_ratio=False)),
    ("a web session", shapes.session, Limits(180, 150, is_ratio=False)),
    ("a cart, whose names do not repeat", shapes.cart, Limits(146, 125, is_ratio=False)),
    ("three small fields, one with a TTL", shapes.with_field_ttl, Limits(113, 80, is_ratio=False)),
]
CATALOGS = ["information_schema.columns", "pg_proc", "pg_settings"]
CACHE_BYTES, CACHE_TABLES, ROWS_OF_CACHE_TABLE = 16 << 20, 1000, 500
RSS_GROWTH, LAYOUT_GROWTH = at_most(1.05), at_most(1.25)  # Neither may grow. These ratios allow for noise.


def resident(servers: Sequence[Metered]) -> list[int]:
    """Leaves out the pages of the program's file, which would count for much beside so few keys."""
    with ThreadPoolExecutor(len(servers)) as pool:
        list(pool.map(memory.settled_rss, servers))
    return [server.memory_bytes("RssAnon") for server in servers]


def per_key(servers: Sequence[Metered], empty: Sequence[int]) -> list[float]:
    return [(now - before) / keys if (keys := server.ask("DBSIZE")) else NONE
            for server, before, now in zip(servers, empty, resident(servers))]


def record_figures(setting: Setting, keys: int) -> Iterator[Figure]:
    for case, shape, limits in RECORDS:
        with setting.servers() as servers:
            commands = {request[0] for request in shapes.requests(shape, 1)}
            able = [server for server in servers if all(server.ask("COMMAND", "INFO", *commands))]
            empty = resident(servers)
            load_all(able, shapes.requests(shape, keys))
            yield Figure(case, per_key(servers, empty), limits)
            if shape is shapes.row:
                for server in servers:
                    server.order("SAVE")
                    server.terminate()
                    server.start()
                    server.connect().close()
                yield Figure("the same after a restart", per_key(servers, empty), limits)


def records(setting: Setting) -> Result:
    figures = list(record_figures(setting, keys := setting.run.at_most(KEYS)))
    return Result(Table("", f"resident bytes per key, {keys:,} keys", figures, setting.names), figures)


def load_from_store(server: Metered, rows: int) -> None:
    server.order("MAP.LOAD", "row:*")
    until("the table is loaded", lambda: not fields_of(server, "MAP.STORE", "row:*")["filling"])
    if (keys := server.ask("DBSIZE")) != rows:
        raise server.failure(f"has loaded {keys} of {rows} rows")


def copies_of(server: Metered, rows: int) -> Iterator[shapes.Request]:
    with server.connect() as client:
        for first in range(0, rows, 100):
            keys = [f"row:{number}" for number in range(first, min(first + 100, rows))]
            for key, pairs in zip(keys, client.call_all([("HGETALL", key) for key in keys])):
                yield ["HSET", key, *pairs]


def real_table(setting: Setting, database: Postgres, catalog: str, rows: int) -> Figure:
    originals = [json.loads(line) for line in database.sql(f"SELECT to_json(t) FROM {catalog} t")]
    nulls = [value is None for original in originals for value in original.values()]
    database.sql(f"""DROP TABLE IF EXISTS copied;
        CREATE UNLOGGED TABLE copied AS SELECT id, t.* FROM generate_series(0, {rows - 1}) id
            JOIN (SELECT row_number() OVER () - 1 AS place, * FROM {catalog}) t ON place = id % {len(originals)};
        ALTER TABLE copied DROP place, ADD PRIMARY KEY (id); ANALYZE copied""")
    definition = (f'row:* store postgres store-address "{database.address()}" store-timeout 60s '
                  f"store-password-file {database.password_file} table copied strip-prefix yes")
    with setting.servers(of_cobnut=["--map", definition]) as servers:
        empty = resident(servers)
        for server in servers:
            if server.is_cobnut:
                load_from_store(server, rows)
        load_all([server for server in servers if not server.is_cobnut], copies_of(servers[0], rows))
        return Figure(f"`{catalog}`: {len(originals[0])} columns, {100 * sum(nulls) / len(nulls):.0f} % NULL",
                      per_key(servers, empty))


def real_tables(setting: Setting) -> Result:
    rows = setting.run.at_most(TABLE_ROWS)
    with Postgres() as database:
        figures = [real_table(setting, database, catalog, rows) for catalog in CATALOGS]
    return Result(Table("", f"resident bytes per key, {rows:,} keys", figures, setting.names), [])


def row_of_table(table: int, dice: Random, number: int) -> list[shapes.Request]:
    return shapes.hset(f"table{table:04}:{number}",
                       {f"{word}_of_table_{table:04}": dice.randbytes(24) for word in shapes.WORDS[:6]})


def turnover(setting: Setting) -> Result:
    tables, stages = max(2, setting.run.at_most(CACHE_TABLES)), []
    with setting.servers("--maxmemory", str(CACHE_BYTES), "--maxmemory-policy", "allkeys-lru") as servers:
        for half in range(tables // 2), range(tables // 2, tables):
            load_all(servers, (request for table in half for request in
                               shapes.requests(functools.partial(row_of_table, table), ROWS_OF_CACHE_TABLE)))
            layouts = [float(server.info("memory").get("cobnut_hash_layouts_bytes", NONE)) for server in servers]
            when = f"after {half.stop:,} tables"
            stages.append([Figure(f"resident MiB {when}", [size / 2 ** 20 for size in resident(servers)]),
                           Figure(f"KiB of layouts {when}", [size / 1024 for size in layouts]),
                           Figure(f"keys {when}", [server.ask("DBSIZE") for server in servers])])
    targets = [Figure(f"{late.case}, as a ratio to half as many", [late.values[0] / (early.values[0] or NONE)], limits)
               for (early, late), limits in zip(zip(*stages), (RSS_GROWTH, LAYOUT_GROWTH))]
    return Result(Table("", f"a cache of {CACHE_BYTES >> 20} MiB, {ROWS_OF_CACHE_TABLE} rows of each table",
                        [figure for pair in zip(*stages) for figure in pair], setting.names), targets)
