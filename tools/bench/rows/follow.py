"""A map that follows PostgreSQL: how soon a change is known, and what it costs each process. Nothing is pinned.

follow_notice   from the reply to COMMIT until a tracking client has read the invalidation
follow_sync     MAP.SYNC after a commit, beside that commit
follow_changes  changed rows per CPU second of cobnut-store and of its sessions in PostgreSQL; the server's CPU per drop

The instructions of a hit are the rows get_loaded and get_followed of tools.bench.callgrind.
"""
import contextlib
import signal
import statistics
import time
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from tests.harness import stores, until
from tests.harness.sql_session import SqlSession
from tests.harness.stores import signalled, store_programs

from ..compare.run import Run
from ..kinds import Metered, cpu_ns_of, key
from ..report.figures import LEAST, MOST, Figure, Limits, Table
from .stores import database_with, load_map, map_flags

NOTICE, SYNC, CHANGES = ROW_NAMES = ["follow_notice", "follow_sync", "follow_changes"]
MAP = "key:*"
ROWS, COMMITS = 200_000, 2000
WALSENDERS = "SELECT active_pid FROM pg_replication_slots"
SESSIONS = ("SELECT pid FROM pg_stat_activity "
            "WHERE backend_type IN ('walsender', 'client backend') AND pid <> pg_backend_pid()")


class Changes(NamedTuple):
    case: str
    commits: int
    rows_each: int
    musts: tuple[int, int]  # of cobnut-store, and of PostgreSQL
    is_backlog: bool = False  # the walsender is paused until all are committed


def cost(case: str, value: float, must: float) -> Figure:
    return Figure(case, [value], Limits(must, LEAST, is_ratio=False))


def rate(case: str, ns: float, must: float) -> Figure:
    return Figure(case, [1e9 / ns], Limits(must, MOST, is_ratio=False))


def ms_of(work: Callable[[], object]) -> float:
    began = time.perf_counter()
    work()
    return (time.perf_counter() - began) * 1000


def medians_of(runs: Iterable[Sequence[float]]) -> list[float]:
    return [statistics.median(column) for column in zip(*runs)]


def update(sql: SqlSession, first: int, rows: int = 1) -> None:
    low, high = key(first).decode(), key(first + rows - 1).decode()
    sql.run(f"UPDATE cached SET body = body WHERE id BETWEEN '{low}' AND '{high}'")


def notice_figures(server: Metered, sql: SqlSession, commits: int) -> list[Figure]:
    times_ms = []
    with server.connect() as client:
        client.call("HELLO", 3)
        client.ok("CLIENT TRACKING on")
        for number in range(commits):
            assert isinstance(client.call("GET", key(number)), bytes), "a row was not loaded"
            update(sql, number)
            committed = time.perf_counter()
            push = client.read()
            times_ms.append((time.perf_counter() - committed) * 1000)
            assert push == [b"invalidate", [key(number)]], f"the near cache has got {push!r}"
    return [cost("from the reply to COMMIT until a near cache knows: ms, median", statistics.median(times_ms), 1),
            cost("the same, 99th percentile", sorted(times_ms)[commits * 99 // 100], 5)]


def sync_figures(server: Metered, sql: SqlSession, commits: int) -> list[Figure]:
    with server.connect() as client:
        times_ms = [(ms_of(lambda: update(sql, number)), ms_of(lambda: client.ok(f"MAP.SYNC {MAP}")))
                    for number in range(commits)]
    commit_ms, sync_ms = medians_of(times_ms)
    return [Figure("a commit of one row: ms, median", [commit_ms]),
            cost("MAP.SYNC after it: ms, median", sync_ms, round(commit_ms + 1, 2))]


def ns_per_change(server: Metered, sql: SqlSession, rows: int, changes: Changes) -> list[float]:
    """Of cobnut-store, of PostgreSQL and of the server. Each changed row is in memory."""
    load_map(server, rows)
    groups = [list(store_programs(server)), list(map(int, sql.run(SESSIONS))), [server.pid]]
    before = [sum(map(cpu_ns_of, pids)) for pids in groups]
    with signalled(map(int, sql.run(WALSENDERS) if changes.is_backlog else []), signal.SIGSTOP):
        for number in range(changes.commits):
            update(sql, number * changes.rows_each, changes.rows_each)
    server.order("MAP.SYNC", MAP)
    spent = [sum(map(cpu_ns_of, pids)) - earlier for pids, earlier in zip(groups, before)]
    changed = changes.commits * changes.rows_each
    assert server.ask("DBSIZE") == rows - changed, "other keys than those of the changed rows were dropped"
    return [ns / changed for ns in spent]


def change_figures(server: Metered, sql: SqlSession, rounds: int, rows: int) -> list[Figure]:
    single = Changes("1 row a commit", rows // 40, 1, (30_000, 12_000))
    large = Changes("1,000 rows a commit", rows // 1000, 1000, (800_000, 150_000))
    cases = [single, single._replace(case=f"{single.case}, from a backlog", is_backlog=True), large]
    ns = {each: medians_of(ns_per_change(server, sql, rows, each) for _ in range(rounds)) for each in cases}
    rates = [rate(f"changes per CPU second of {process}, {each.case}", ns[each][at], each.musts[at])
             for at, process in enumerate(["cobnut-store", "PostgreSQL"]) for each in cases]
    return [*rates, cost(f"a drop, {large.case}: µs of server CPU", ns[large][-1] / 1000, 0.5)]


def measure(wanted: Callable[[str], bool], run: Run) -> Table:
    rows, commits = max(run.at_most(ROWS), COMMITS), run.at_most(COMMITS)
    figures = []
    with database_with(rows) as database, contextlib.closing(SqlSession(database.address(), database.password)) as sql:
        sql.run("CREATE PUBLICATION cobnut FOR TABLE cached")
        with run.ours.server(options=map_flags(database, MAP, "cached", "follow yes max-stale 1h")) as server:
            until("the map follows its table", lambda: stores.facts(server, MAP)["following"])
            resets = stores.facts(server, MAP)["resets"]
            if wanted(NOTICE):
                figures += notice_figures(server, sql, commits)
            if wanted(SYNC):
                figures += sync_figures(server, sql, commits)
            if wanted(CHANGES):
                figures += change_figures(server, sql, run.rounds, rows)
            assert (facts := stores.facts(server, MAP))["resets"] == resets, f"a reset: {facts['last-reset']}"
    return Table("following", "Cobnut and PostgreSQL", figures, ["with one change stream"])
