"""What a store costs and saves: rows of `make bench`. PostgreSQL runs on this machine, and syncs its commits.

stores_hit      CPU of a GET that hits, 16 at a time, in a map with a store; beside a map without one
stores_misses   keys a second that 50 clients get through the store; beside clients that do GET, SELECT and SET
                themselves, each with its own connections and a prepared statement (store_misses.cc)
stores_behind   rows a second that write-behind brings into the table, until the outbox is empty; beside pgbench with
                one client and one prepared upsert in each transaction
stores_deletes  changes a second by write-behind in two maps, if every tenth is a delete that cascades to the other
                table; beside updates in place of the deletes
stores_counters transactions a second by write-behind, each with an order, its line and two hot counters, in four
                related tables; beside the same without the counters
stores_outage   bytes of the outboxes of two hot counters after many increments while the database is away; after one
stores_hot_key  INCRs a second of 50 clients on one key by write-through, in a table with a check; beside one without
stores_pipeline SETs a second of one client by write-through, 100 at a time; beside one at a time
stores_once     write-behind with the AOF, and write-through of one client, with the table cobnut_writers; beside the
                same without it. `--binary` with an earlier release gives that release's rates in both columns
stores_latency  the 99.9th percentile of steady GETs while 50 other clients miss in a store that takes 200 ms; beside
                no misses
stores_waiters  CPU of one client's miss while 4,000 clients wait for the store of another map; beside none that wait

Only stores_hit pins the server to a core, since store programs inherit that.
`python3 -m tools.bench.callgrind --store` counts the instructions of a hit. With `--peer` and an earlier Cobnut in
place of `--store` it shows what a server without stores pays for them.
"""
import contextlib
import os
import re
import resource
import socket
import sqlite3
import subprocess
import time
from collections.abc import Callable, Iterator

from tests.harness import HOST, postgres, programs, resp, stores, until
from tests.harness.postgres import Postgres

from ..clients import load
from ..clients.load import CLIENTS, R
from ..kinds import Kind, Metered, key
from ..report import judged
from . import maps, snapshot, store_writes
from .maps import NEW_KEYS, READ_KEYS, READS_A_SECOND, VALUE

HIT, MISSES, BEHIND, DELETES, COUNTERS, OUTAGE, HOT_KEY, PIPELINE, ONCE, LATENCY, WAITERS = ROW_NAMES = [
    "stores_hit", "stores_misses", "stores_behind", "stores_deletes", "stores_counters", "stores_outage",
    "stores_hot_key", "stores_pipeline", "stores_once", "stores_latency", "stores_waiters"]
HIT_MUST, MISSES_MUST, BEHIND_MUST = 1.02, 2, 10  # ratios
ONCE_BEHIND_MUST, ONCE_THROUGH_MUST = 0.9, 0.85  # ratios
LATENCY_MUST = WAITERS_MUST = 1.25  # they must not change; this ratio allows for noise
WAITING_CLIENTS = 4000
TABLES = """
CREATE TABLE cached (id text PRIMARY KEY, body text);
CREATE TABLE written (id text PRIMARY KEY, body text);
CREATE VIEW slow AS SELECT id, body FROM cached WHERE (SELECT pg_sleep(0.2)) IS NOT NULL;
CREATE VIEW stuck AS SELECT id, body FROM cached WHERE (SELECT pg_sleep(50)) IS NOT NULL;
INSERT INTO cached SELECT 'key:' || lpad(n::text, 12, '0'), '{value}' FROM generate_series(0, {rows} - 1) n;
ANALYZE;
"""
UPSERT = f"""\\set n random(0, {NEW_KEYS})
INSERT INTO written VALUES ('key' || chr(58) || lpad(:n, 12, '0'), '{VALUE}')
    ON CONFLICT (id) DO UPDATE SET body = excluded.body;
"""


def map_flags(database: Postgres, name: str, table: str, more: str = "") -> list[str]:
    return ["--map", f"{name} {stores.fields_of(database, table)} store-timeout 60s {more}"]


def sqlite_flags(folder: str, rows: int = 0, more: str = "") -> list[str]:
    """A map of all keys before a new table."""
    path = os.path.join(folder, "store.db")
    with contextlib.closing(sqlite3.connect(path)) as database:
        database.execute("CREATE TABLE cached (id text PRIMARY KEY, body text)")
        database.executemany("INSERT INTO cached VALUES (?, ?)", ((key(row).decode(), VALUE) for row in range(rows)))
        database.commit()
    return ["--map", f"key:* store sqlite store-address {path} table cached columns id,body {more}"]


def load_map(server: Metered, rows: int) -> None:
    with server.connect() as client:
        until("MAP.LOAD has begun", lambda: not resp.is_error(client.call("MAP.LOAD", "key:*")))
        until("all rows are loaded", lambda: not stores.facts(server, "key:*")["filling"])
        assert client.call("DBSIZE") == rows, "not all rows are in the cache"


def rate_row(label: str, ours: float, other: float, must: float) -> None:
    judged.row(label, f"{ours:.0f} ({ours / other:.2f}x)", f"{other:.0f}", f"{must}x", "",
               judged.verdict(other / ours, 1 / must, None))


def unjudged_row(label: str, ours: float, other: float) -> None:
    judged.row(label, f"{ours:.0f} ({ours / other:.2f}x)", f"{other:.0f}", "", "", "")


@contextlib.contextmanager
def database_with(rows: int) -> Iterator[Postgres]:
    with Postgres("fsync=on", "shared_buffers=128MB") as database:
        database.sql(TABLES.format(value=VALUE, rows=rows))
        yield database


def hit_us(ours: Kind, database: Postgres, turns: int, keys: int, operations: int) -> tuple[float, float]:
    """In a map with a store, and in one without."""
    with (ours.server(core=load.SERVER_CORE, options=map_flags(database, "key:*", "cached")) as stored,
          ours.server(core=load.SERVER_CORE, options=["--map", "key:*"]) as plain):
        for server in (stored, plain):
            server.load_strings(keys, len(VALUE))
        mine, its = load.medians([stored, plain], turns,
                                 lambda server: maps.cpu_us(server, ["GET", f"key:{R}"], operations, keys))
        assert not stores.facts(stored, "key:*")["loads"], "a GET has missed"
    return mine, its


def miss_rates(ours: Kind, database: Postgres, client: str, rounds: int, rows: int) -> tuple[float, float]:
    """Through the store, and by clients that ask the database themselves."""
    def measure(has_store: bool) -> float:
        with ours.server(options=map_flags(database, "key:*", "cached") if has_store else []) as server:
            server.load([("GET", "key:none")])  # by then the store is connected
            own = [] if has_store else [f"{database.address()} password={database.password}"]
            rate = float(load.run(server, [client, str(server.port), str(CLIENTS), str(rows), *own], core=None))
            assert server.ask("DBSIZE") == rows, "not all rows are in the cache"
        return rate

    mine, its = load.medians([True, False], rounds, measure)
    return mine, its


def behind_rate(ours: Kind, database: Postgres, writes: int, *flags: str) -> float:
    with ours.server(options=[*map_flags(database, "key:*", "written", "write behind"), *flags]) as server:
        server.load([("GET", "key:none")])
        began = time.perf_counter()
        load.run(server, load.benchmark(server, ["SET", f"key:{R}", VALUE], 16, writes, NEW_KEYS), core=None)
        until("the outbox is empty", lambda: not stores.facts(server, "key:*")["outbox-keys"])
        seconds, keys = time.perf_counter() - began, server.ask("DBSIZE")
    assert database.sql("SELECT count(*) FROM written") == [str(keys)], f"the table has not {keys} rows"
    return float(keys / seconds)


def upsert_rate(database: Postgres, writes: int) -> float:
    done = subprocess.run([postgres.program("pgbench"), "--no-vacuum", "--protocol=prepared", "--file=-",
                           f"--transactions={writes}", database.address()], env={"PGPASSWORD": database.password},
                          input=UPSERT, capture_output=True, text=True, check=False)
    found = re.search(r"tps = ([\d.]+)", done.stdout)
    assert found and done.returncode == 0, f"pgbench: {done.stderr}"
    return float(found[1])


def write_rates(ours: Kind, database: Postgres, rounds: int, writes: int) -> tuple[float, float]:
    """By write-behind, and by single upserts."""
    def measure(has_store: bool) -> float:
        database.sql("TRUNCATE written; CHECKPOINT")
        return behind_rate(ours, database, writes) if has_store else upsert_rate(database, max(1, writes // 200))

    mine, its = load.medians([True, False], rounds, measure)
    return mine, its


def once_rows(ours: Kind, database: Postgres, rounds: int, behind_writes: int, through_writes: int) -> None:
    def compare(rate: Callable[[], float]) -> list[float]:
        def measure(has_table: bool) -> float:
            database.sql(f"DROP TABLE IF EXISTS cobnut_writers; {script * has_table} TRUNCATE written; CHECKPOINT")
            return rate()

        return load.medians([True, False], rounds, measure)

    script = subprocess.run([ours.program, "--print-sql", *store_writes.flags_of(database, "through", "written")],
                            capture_output=True, text=True, check=False).stdout
    mine, its = compare(lambda: behind_rate(ours, database, behind_writes, "--appendonly", "yes"))
    rate_row(f"{ONCE}, write-behind with cobnut_writers; without: rows a second", mine, its, ONCE_BEHIND_MUST)
    mine, its = compare(lambda: store_writes.through_rate(ours, database, through_writes, 1))
    rate_row(f"{ONCE}, write-through with cobnut_writers; without: writes a second", mine, its, ONCE_THROUGH_MUST)


def latency_row(ours: Kind, database: Postgres, client: str, rounds: int, seconds: float) -> None:
    def miss(server: Metered) -> None:
        before = stores.facts(server, "slow:*")["loads"]
        words = load.benchmark(server, ["GET", f"slow:{R}"], 1, 1_000_000, NEW_KEYS)
        with subprocess.Popen(words, stdout=subprocess.DEVNULL, preexec_fn=programs.die_with_parent) as misses:
            time.sleep(seconds)
            misses.kill()
        loads = stores.facts(server, "slow:*")["loads"] - before
        assert 0 < loads <= CLIENTS * (seconds / 0.2 + 3), f"{loads} loads in {seconds} s do not take 200 ms each"

    with ours.server(options=map_flags(database, "slow:*", "slow")) as server:
        server.load_strings(READ_KEYS, len(VALUE))
        waits: list[Callable[[], None]] = [lambda: miss(server), lambda: time.sleep(seconds)]
        mine, its = load.medians(waits, rounds, lambda wait: snapshot.times_while(
            server, client, READ_KEYS, wait, READS_A_SECOND, reads=True).p999_us / 1000)
    maps.cost_row(f"{LATENCY}, GET beside a slow store; alone: ms of the 99.9th percentile", mine, its, LATENCY_MUST)


def waiters_row(ours: Kind, database: Postgres, rounds: int, misses: int) -> None:
    def measure(clients: int) -> float:
        flags = map_flags(database, "key:*", "cached") + map_flags(database, "stuck:*", "stuck")
        with ours.server(options=flags) as server, contextlib.ExitStack() as waiting:
            server.load([("GET", "key:none")])
            for number in range(clients):
                waiter = waiting.enter_context(socket.create_connection((HOST, server.port)))
                waiter.sendall(b"GET stuck:%d\r\n" % number)
            until("all clients are there", lambda: server.number("clients", "connected_clients") > clients)
            cost = load.cpu_us(server, load.benchmark(server, ["GET", f"key:{R}"], 1, misses, NEW_KEYS, 1), misses)
        return cost

    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    mine, its = load.medians([WAITING_CLIENTS, 0], rounds, measure)
    maps.cost_row(f"{WAITERS}, a miss beside {WAITING_CLIENTS} waiting clients; alone: µs/op", mine, its, WAITERS_MUST)


def run(wanted: Callable[[str], bool], steady_writes: str, ours: Kind, rounds: int, keys: int,
        amount: Callable[[int], int]) -> None:
    if not any(map(wanted, ROW_NAMES)):
        return
    judged.header(f"stores, {keys} keys", "the second case")
    if not stores.are_known_to(ours.program):
        judged.row("stores", "not there yet", "", "", "", "")
        return
    rows, operations = amount(200_000), load.whole_rounds(amount(400_000), 16)
    with database_with(rows) as database:
        if wanted(HIT):
            maps.cost_row(f"{HIT}, GET in a map with a store; without: µs/op",
                          *hit_us(ours, database, load.turns_of(rounds, 16), keys, operations), HIT_MUST)
        if wanted(MISSES):
            client = os.path.join(os.path.dirname(steady_writes), "store_misses")
            rate_row(f"{MISSES}, GET through the store; GET, SELECT and SET: keys a second",
                     *miss_rates(ours, database, client, rounds, rows), MISSES_MUST)
        if wanted(BEHIND):
            rate_row(f"{BEHIND}, write-behind; single upserts: rows a second",
                     *write_rates(ours, database, rounds, operations), BEHIND_MUST)
        if wanted(DELETES):
            unjudged_row(f"{DELETES}, write-behind with one delete in ten; with none: changes a second",
                         *store_writes.delete_rates(ours, database, rounds, rows))
        if wanted(COUNTERS):
            unjudged_row(f"{COUNTERS}, write-behind with two hot counters; with none: transactions a second",
                         *store_writes.counter_rates(ours, database, rounds, amount(50_000)))
        if wanted(OUTAGE):
            unjudged_row(f"{OUTAGE}, two hot counters after {rows} increments each; after one: bytes",
                         *store_writes.outage_bytes(ours, database, rows))
        if wanted(HOT_KEY):
            unjudged_row(f"{HOT_KEY}, write-through of one key with a check; without: writes a second",
                         *store_writes.hot_key_rates(ours, database, rounds, amount(5000)))
        if wanted(PIPELINE):
            unjudged_row(f"{PIPELINE}, write-through in a pipeline; without: writes a second",
                         *store_writes.pipeline_rates(ours, database, rounds, amount(5000)))
        if wanted(ONCE):
            once_rows(ours, database, rounds, amount(100_000), amount(3000))
        if wanted(LATENCY):
            latency_row(ours, database, steady_writes, rounds, max(1, amount(100_000) / READS_A_SECOND))
        if wanted(WAITERS):
            waiters_row(ours, database, rounds, amount(5000))
