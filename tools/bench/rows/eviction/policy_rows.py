"""The misses of `allkeys-lru` beside models and an earlier version, and what the policy costs."""
import statistics
from collections.abc import Iterator, Sequence

from ... import callgrind
from ...compare.run import say
from ...kinds import Metered
from ...report.figures import NONE, Figure, Limits, Result, Table, at_most
from .public_traces import TUNED_ON
from .setting import MIB, MODELS, Replay, Setting, cache, limit_flags

# a trace, and the limit in MiB
RUNS = [("web07", 3), ("web12", 3), ("orm-busy", 4), ("orm-night", 4), ("scarab-recs", 5), ("scarab-recs", 30),
        ("w106", 4), ("w106", 15), ("sprite", 2), ("multi2", 2), ("multi3", 3), ("2_pools", 3)]
# the loads of read_through.cc
LOADS = {"zipf": "Zipf 0.99", "once": "sessions", "scan": "Zipf with scans", "drift": "a hot set that moves"}
LOAD_MIB, LOAD_READS, LOAD_BATCH = 20, 2_000_000, 400
THREADS = 16
SETUPS = ["Cobnut", f"{THREADS} threads", "in a map", "earlier"]
TO_S3_FIFO = Limits(1.02, 0.97, is_ratio=False)
# a row of callgrind.py: its case, and the percent that it may cost more than in the earlier version
INSTRUCTIONS = {"get_full": ("GET in a full cache", 2), "set_evict": ("SET that evicts", 5)}


def setups(setting: Setting, limit_bytes: int) -> Iterator[tuple[Metered, int]]:
    """Yields a server for each of SETUPS, with its threads. It is not started."""
    ours, flags = setting.run.ours, limit_flags(limit_bytes)
    yield cache(ours, flags), 1
    yield cache(ours, flags, THREADS), THREADS
    yield cache(ours, ["--map", f"key:* max-size {limit_bytes}b eviction lru"]), 1
    if setting.earlier:
        yield cache(setting.earlier, flags), 1


def setup_targets(case: str, misses: Sequence[float]) -> list[Figure]:
    plain, threaded, mapped, *earlier = misses
    ratios = [(f"with {THREADS} threads", threaded / plain, 3), ("in a map", mapped / plain, 3),
              *(("than the earlier version", plain / each, 2) for each in earlier)]
    return [Figure(f"{case}: % more misses {how}", [100 * (ratio - 1)], at_most(most)) for how, ratio, most in ratios]


def against_s3_fifo(case: str, figures: Sequence[Figure]) -> Figure:
    s3_fifo = MODELS.index("S3-FIFO") - len(MODELS)
    ratios = [[misses / figure.values[s3_fifo] for misses in figure.values[1:]] for figure in figures]
    return Figure(f"ratio to S3-FIFO, {case}", [NONE, *map(statistics.geometric_mean, zip(*ratios))])


def traces(setting: Setting) -> Result:
    figures, targets = [], []
    for name, mib in RUNS:
        say(case := f"{name}{' †' * (name in TUNED_ON)}, {mib} MB")
        trace, misses, keys = setting.public_trace(name), [], []
        for server, threads in setups(setting, mib * MIB):
            with server:
                misses += setting.misses(trace, [server], Replay(connections=threads))
                keys.append(server.ask("DBSIZE"))
        figures.append(Figure(case, [keys[0], *misses, *setting.model_misses(trace, keys[0])]))
        targets += setup_targets(case, misses)
    means = [against_s3_fifo("all", figures),
             against_s3_fifo("without †", [each for each, (name, _) in zip(figures, RUNS) if name not in TUNED_ON])]
    targets += [Figure(mean.case, [mean.values[1]], TO_S3_FIFO) for mean in means]
    return Result(Table("", "% of reads that miss", figures + means, ["keys", *SETUPS[:len(misses)], *MODELS]), targets)


def loads(setting: Setting) -> Result:
    figures, targets = [], []
    for load, case in LOADS.items():
        say(case)
        misses = []
        share_of_reads = 0.5 if load == "once" else 1  # read_through counts that load's writes as requests
        for server, threads in setups(setting, LOAD_MIB * MIB):
            with server:
                (hits,) = setting.call("read_through", server.port, load, 1, setting.run.amount(LOAD_READS), threads,
                                       LOAD_BATCH)
            misses.append(100 * (1 - hits / share_of_reads))
        figures.append(Figure(case, misses))
        targets += setup_targets(case, misses)
    return Result(Table("", f"% of reads that miss, {LOAD_MIB} MB", figures, SETUPS[:len(misses)]), targets)


def instructions(setting: Setting) -> Result:
    kinds = [setting.run.ours, *filter(None, [setting.earlier])]
    options = callgrind.parse_options(["--operations", "48000"])
    figures, targets = [], []
    for row, (case, most) in INSTRUCTIONS.items():
        say(case)
        ours, *earlier = counts = [callgrind.per_operation(kind, options, row) for kind in kinds]
        figures.append(Figure(case, counts))
        targets += [Figure(f"{case}: % more than the earlier version", [100 * (ours / each - 1)], at_most(most))
                    for each in earlier]
    return Result(Table("", "instructions, pipeline depth 16", figures, ["Cobnut", "earlier"][:len(kinds)]), targets)
