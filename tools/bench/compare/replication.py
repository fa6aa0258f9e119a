"""What asynchronous and synchronous replicas cost, and how soon a cluster serves again."""
import contextlib
import statistics

from ..clients import load
from ..report.figures import NONE, Figure, Table
from ..rows import backups, cluster, replicas
from .run import Run


def one_replica(run: Run) -> list[Table]:
    operations = load.whole_rounds(run.amount(96_000), 16)
    with contextlib.ExitStack() as stack:
        pairs = [stack.enter_context(replicas.synced(kind, run.keys, False)) for kind in run.kinds]
        median, p99 = zip(*load.medians_of_each(pairs, run.rounds,
                                                lambda pair: replicas.lag_ms(pair, run.steady_writes, run.keys)))
        master, replica = zip(*load.medians_of_each(pairs, run.turns,
                                                    lambda pair: replicas.cpu_us(pair, operations, run.keys)))
    seconds, percents = zip(*(replicas.full_sync(kind, run.steady_writes, run.keys) for kind in run.kinds))
    lag = f"lag at {replicas.LAG_WRITES_A_SECOND:,} SETs per second"
    return [Table("replica", "a master with one replica", [
        Figure("SET, pipeline depth 16: µs of the master's CPU", master),
        Figure("SET, pipeline depth 16: µs of the replica's CPU", replica),
        Figure(f"{lag}: median, µs", [1000 * ms for ms in median], replicas.LAG_LIMITS),
        Figure(f"{lag}: 99th percentile, µs", [1000 * ms for ms in p99], replicas.LAG_LIMITS),
        Figure("full sync: seconds", seconds), Figure("full sync: % of memory that it adds on the master", percents)])]


def synchronous(run: Run) -> list[Table]:
    with contextlib.ExitStack() as stack:
        masters = [stack.enter_context(backups.backed(kind, 1))[0] for kind in run.kinds]
        (rates, p99), (single_rates, _) = (zip(*load.medians_of_each(
            masters, run.turns,
            lambda master: backups.rate_and_ms(master, run.client("backed_writes"), clients, run.amount(writes))))
            for clients, writes in ((load.CLIENTS, 20_000), (1, 2000)))
    return [Table("backups", "SET that waits for a replica", [
        Figure(f"{load.CLIENTS} clients: SETs per second", rates),
        Figure(f"{load.CLIENTS} clients: latency, 99th percentile, ms", p99),
        Figure("one client: mean latency, µs", [1e6 / rate for rate in single_rates], backups.LATENCY_LIMITS)])]


def failovers(run: Run) -> list[Table]:
    peers = [NONE] * (len(run.kinds) - 1)
    backed = statistics.median(backups.failover_seconds(run.ours) for _ in range(run.rounds))
    alone = statistics.median(backups.alone_seconds(run.ours, cluster.SHORT_TIMEOUT) for _ in range(run.rounds))
    heading = f"seconds from `kill -9` to the next write, `cluster-node-timeout {cluster.NODE_TIMEOUT_MS}`"
    return [Table("failover", heading, [
        Figure("a master dies", load.medians(run.kinds, run.rounds, cluster.failover_seconds)),
        Figure("a master dies, with `backup-count 1`", [backed, *peers]),
        Figure("a master's only synchronous replica dies", [alone, *peers])])]


def migration(run: Run) -> list[Table]:
    keys = run.keys // 2
    rates, _, slowest = zip(*(figures if figures[0] else [NONE] * len(figures)
                              for figures in (cluster.migrate(kind, keys) for kind in run.kinds)))
    return [Table("migration", f"`CLUSTER MIGRATESLOTS` of {keys:,} keys", [
        Figure("keys per second", rates), Figure("slowest SET meanwhile, ms", slowest)])]
