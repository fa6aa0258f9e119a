"""What the append-only log and BGSAVE cost, and how long a restart takes."""
from ..clients.log_writes import Writer, set_of
from ..kinds import Kind
from ..report.figures import Figure, Limits, Table
from ..rows import log_disk, log_rows, snapshot
from .run import Run

LOG_ROWS = {"log_everysec": "`appendfsync everysec`, pipeline depth 16",
            "log_automatic": "`appendfsync everysec` with compactions, pipeline depth 16",
            "log_always_p16": "`appendfsync always`, pipeline depth 16",
            "log_always_p1": "`appendfsync always`, no pipeline"}
PASSES = range(1, 5)  # the second to the fifth overwrite of each key count


def trial(run: Run, kind: Kind) -> log_disk.Trial:
    return log_disk.Trial(Writer.beside(run.steady_writes), kind, run.keys, run.rounds, PASSES)


def log(run: Run) -> list[Table]:
    rows = {row.name: row for row in log_rows.ROWS if row.name in LOG_ROWS}
    found = log_rows.measure_all(Writer.beside(run.steady_writes), list(rows.values()), list(run.kinds), run.rounds,
                                 run.keys, lambda operations: run.amount(operations // 2))
    cpu, rates = [], []
    for name, case in LOG_ROWS.items():
        row = rows[name]
        cpu_us, per_second = zip(*(found[kind, row] for kind in run.kinds))
        if name != "log_always_p1":  # the row costs_fsync has its CPU
            cpu.append(Figure(case, cpu_us, Limits(*row.added, is_ratio=False) if row.added else None))
        rates.append(Figure(case, per_second))
    return [Table("log cpu", "µs of server CPU that the AOF adds to a SET", cpu),
            Table("log throughput", "SETs per second with the AOF", rates)]


def disk(run: Run) -> list[Table]:
    written, peak, _ = zip(*(log_disk.overwrite(set_of(64), "uniform", trial(run, kind)) for kind in run.kinds))
    return [Table("disk", "the AOF while SETs overwrite random keys", [
        Figure("bytes written to disk per byte of changes", written),
        Figure("peak size of the files, against one record per key", peak)])]


def restarts(run: Run) -> list[Table]:
    seconds = [run.keys / 1e6 / log_disk.restart(trial(run, kind))[0] for kind in run.kinds]
    return [Table("restart", "seconds", [Figure(f"a restart with {run.keys:,} keys of 200-byte values", seconds)])]


def slowest_gets_ms(run: Run, kind: Kind) -> list[float]:
    """During BGSAVE and during a compaction, with one large hash."""
    with log_disk.written_to(trial(run, kind)) as server:
        log_disk.add_large_hash(server, trial(run, kind))
        return [log_disk.slowest(server, phase, run.keys).get_ms for phase in ("BGSAVE", "log written anew")]


def snapshots(run: Run) -> list[Table]:
    saves = [snapshot.measure(kind, run.steady_writes, run.keys) for kind in run.kinds]
    saving, compacting = zip(*(slowest_gets_ms(run, kind) for kind in run.kinds))
    return [Table("snapshot", f"BGSAVE under {snapshot.WRITES_A_SECOND:,} SETs per second, 200-byte values", [
                Figure("seconds", [save.took_s for save in saves]),
                Figure("MB of memory that it adds", [save.extra_mb for save in saves]),
                Figure("slowest SET meanwhile, ms", [save.saving.most_us / 1000 for save in saves]),
                Figure("slowest SET without BGSAVE, ms", [save.alone.most_us / 1000 for save in saves])]),
            Table("large hash", f"ms of the slowest GET beside a hash of {run.keys:,} fields", [
                Figure("during BGSAVE", saving), Figure("during a compaction of the AOF", compacting)])]
