"""The row `mirror`: a map that mirrors a table of PostgreSQL, and has an index. Nothing is pinned.

It measures the fill while a client misses in another map, the time until a search shows a commit, and an UPDATE of all
rows. The extra memory is the resident memory of the server and of cobnut-store, less that of the empty server, and less
the bytes that MAP.STATS and INFO count for the keys and the index. So it includes the index's queue, and fragmentation.
Last, the master of a group of three is killed, and a client times the first search after the first write.
"""
import contextlib
import itertools
import pathlib
import statistics
import time
from collections.abc import Callable

from tests.harness import Client, Server, resp, stores, until
from tests.harness.postgres import Postgres
from tests.harness.requests import fields_of
from tests.harness.sql_session import SqlSession

from ..compare.run import Run
from ..kinds import Metered, key
from ..report.figures import MOST, Figure, Limits, Table
from .failover import OPTIONS, TIMEOUT_MS, new_group
from .follow import cost, ms_of
from .stores import database_with, map_flags

ROW_NAMES = ["mirror"]
MAP = "item:*"
ROWS, OTHER_ROWS, COMMITS = 2_000_000, 20_000, 500
GROUP_ROWS = 500_000
SETTLE_SECONDS = 5  # from the end of the fill until the kill
FILL_MUST, EXTRA_MB_MUST, SEARCH_MS_MUST, FAILOVER_MS_MUST = 50_000, 50, 20, 1000
POLL_SECONDS, WAIT_SECONDS = 0.02, 600
TABLE = """
CREATE TABLE items AS SELECT n AS id, 'nut w' || n % 1000 AS title, 'c' || n % 20 AS color, n % 1000 AS price
    FROM generate_series(1, {rows}) n;
ALTER TABLE items ADD PRIMARY KEY (id);
ANALYZE items;
CREATE PUBLICATION cobnut"""
MIRROR = "columns id,* strip-prefix yes follow yes mirror yes"
INDEX = "FT.CREATE items PREFIX 1 item: SCHEMA title TEXT NOSTEM color TAG price NUMERIC"


def count(client: Client, query: str) -> int | None:
    reply = client.call("FT.SEARCH", "items", query, "LIMIT", 0, 0)
    assert not resp.is_error(reply) or resp.is_error(reply, "STORE"), reply
    return None if resp.is_error(reply) else reply[0]


def heap_bytes(pid: int) -> int:
    """Resident memory, without the code of the program and its libraries."""
    status = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii")
    return int(status.partition("RssAnon:")[2].split()[0]) << 10


class Probe:
    """While it waits, it samples the memory, and times misses in the other map."""

    def __init__(self, server: Metered, client: Client) -> None:
        self.server, self.client = server, client
        self.numbers = itertools.cycle(range(OTHER_ROWS))
        self.misses_ms: list[float] = []
        self.extra_mb: list[float] = []
        self.idle_bytes = heap_bytes(server.pid)

    def sample(self) -> None:
        self.misses_ms.append(ms_of(lambda: self.client.expect("EXISTS", "1", key(next(self.numbers)))))
        resident = sum(map(heap_bytes, [self.server.pid, *stores.store_programs(self.server)]))
        index = self.server.info("search")
        data = (fields_of(self.client.call("MAP.STATS", MAP))["bytes"] + int(index["search_used_memory_indexes"]) -
                int(index["search_queue_bytes"]))
        self.extra_mb.append((resident - self.idle_bytes - data) / 1e6)

    def seconds_until(self, is_done: Callable[[], bool]) -> float:
        def is_whole() -> bool:
            self.sample()
            facts = stores.facts(self.server, MAP)
            return resp.as_text(facts["mirror"]) == "whole" and not facts["mirror-pending"] and is_done()

        self.extra_mb = []
        return ms_of(lambda: until("the map is whole", is_whole, WAIT_SECONDS, POLL_SECONDS)) / 1000


def fill_figures(probe: Probe, sql: SqlSession, rows: int) -> list[Figure]:
    sql.run("ALTER PUBLICATION cobnut ADD TABLE items")
    until("the map follows its table", lambda: stores.facts(probe.server, MAP)["following"], pause=POLL_SECONDS)
    seconds = probe.seconds_until(lambda: count(probe.client, "*") == rows)
    return [Figure("the fill, until a search finds all rows: rows a second", [rows / seconds],
                   Limits(FILL_MUST, MOST, is_ratio=False)),
            Figure("a miss in another map meanwhile: ms, median", [statistics.median(probe.misses_ms)]),
            Figure("memory beyond the keys and the index, with cobnut-store: MB, median",
                   [statistics.median(probe.extra_mb)]),
            cost("the same at its peak", max(probe.extra_mb), EXTRA_MB_MUST)]


def commit_figures(client: Client, sql: SqlSession, commits: int) -> list[Figure]:
    times_ms = []
    for row in range(1, commits + 1):
        sql.run(f"UPDATE items SET color = 'new{row}' WHERE id = {row}")
        times_ms.append(ms_of(lambda: until("a search finds it", lambda: count(client, f"@color:{{new{row}}}"),
                                            pause=0.0002)))
    return [cost("from the reply to COMMIT until a search shows it: ms, median", statistics.median(times_ms),
                 SEARCH_MS_MUST),
            Figure("the same, 99th percentile", [sorted(times_ms)[commits * 99 // 100]])]


def update_figures(probe: Probe, sql: SqlSession, rows: int) -> list[Figure]:
    sql.run("UPDATE items SET price = price + 1000")
    seconds = probe.seconds_until(lambda: count(probe.client, "@price:[1000 +inf]") == rows)
    return [Figure("an UPDATE of all rows, from its commit until a search finds them: seconds", [seconds]),
            Figure("peak memory beyond the keys and the index meanwhile: MB", [max(probe.extra_mb)])]


def failover_figure(run: Run, database: Postgres, sql: SqlSession, rows: int) -> Figure:
    def is_whole(member: Server) -> bool:
        reply = member.ask("FT.SEARCH", "items", "*", "LIMIT", 0, 0)
        return not resp.is_error(reply) and reply[0] == rows

    def has_index(member: Server) -> bool:
        return member.ask("DBSIZE") == rows and not int(member.info("search")["search_queue_bytes"])

    def takes_writes(member: Server) -> bool:
        return bool(member.ask("SET", "written", 1) == b"OK")

    sql.run(f"DROP PUBLICATION cobnut; DROP TABLE items; {TABLE.format(rows=rows)} FOR TABLE items")
    with new_group(run.ours) as group:
        members = group.form(3, [*OPTIONS, *map_flags(database, MAP, "items", f"{MIRROR} max-stale 5m")],
                             timeout_ms=TIMEOUT_MS)
        master = group.await_whole()
        master.order(*INDEX.split())
        others = [member for member in members if member is not master]
        until("all members have all rows", lambda: is_whole(master) and all(map(has_index, others)), WAIT_SECONDS,
              POLL_SECONDS)
        time.sleep(SETTLE_SECONDS)
        master.kill()
        until("a member takes writes", lambda: any(map(takes_writes, others)), pause=0.001)
        ms = ms_of(lambda: until("a search finds all rows", lambda: any(map(is_whole, others)), WAIT_SECONDS, 0.001))
    return cost(f"after the master of a group with {rows:,} rows is killed: ms from the first write to a search", ms,
                FAILOVER_MS_MUST)


def measure(run: Run) -> Table:
    """The fill begins when the table is published, so the index exists before it."""
    rows = run.at_most(ROWS)
    with (database_with(OTHER_ROWS) as database,
          contextlib.closing(SqlSession(database.address(), database.password)) as sql):
        sql.run(TABLE.format(rows=rows))
        flags = [*map_flags(database, MAP, "items", MIRROR), *map_flags(database, "key:*", "cached")]
        with run.ours.server(options=flags) as server, server.connect(WAIT_SECONDS) as client:
            client.ok(INDEX)
            probe = Probe(server, client)
            figures = [*fill_figures(probe, sql, rows), *commit_figures(client, sql, run.at_most(COMMITS)),
                       *update_figures(probe, sql, rows)]
        figures.append(failover_figure(run, database, sql, run.at_most(GROUP_ROWS)))
    return Table("mirror", "Cobnut and PostgreSQL", figures, [f"{rows:,} rows"])
