"""What many shards cost. Each server has one thread, so nothing contends."""
import contextlib
import statistics
import tempfile
from collections.abc import Callable, Iterator, Sequence

from tests.harness import stores, until

from ...clients import load
from ...clients.load import R
from ...clients.log_writes import LOG, ON_REQUEST
from ...compare import commands, footprint
from ...compare.commands import GET, SET, VALUE, Command
from ...compare.run import VALUE_BYTES, Run, say
from ...kinds import Kind, key
from ...report.figures import LEAST, Figure, Limits, Result, Table
from .. import log_disk, maps, memory, replicas
from ..stores import sqlite_flags
from .setting import CORES, Setting, median_ratio

FEW_SHARDS = 8
# The must and the aim against FEW_SHARDS: with the default of so many cores, and with so many shards.
OF_CORES = {16: (1.25, 1.1), 64: (1.4, 1.2)}
OF_SHARDS = {1024: (1.35, 1.15), 4096: (1.7, 1.3)}
OF_FEATURES = (1.5, 1.2)
# A deep pipeline keeps the kernel's part small, which would hide the cost of shards.
STRINGS = [Command("GET", GET, 64, 64_000, clients=1), Command("SET", SET, 64, 64_000, clients=1),
           Command("MGET of 10", ["MGET", *GET[1:] * 10], 64, 12_800, clients=1),
           Command("EXISTS", ["EXISTS", GET[1]], 64, 64_000, clients=1),
           # These come last, because they leave TTLs.
           Command("SETEX", ["SETEX", GET[1], "100000", VALUE], 64, 64_000, clients=1),
           Command("EXPIRE", ["EXPIRE", GET[1], "100000"], 64, 64_000, clients=1)]
WRITES = 48_000  # of one run
DOCUMENTS_PER_TAG = 10

Targets = dict[str, tuple[int, tuple[float, float]]]  # for each label, the shards and their limits
Costs = dict[str, list[list[float]]]  # for each case, the runs at each of `counts_of`
Measure = Callable[[], float]  # µs of server CPU for an operation of one run


def of_defaults(run: Run, limits: dict[int, tuple[float, float]]) -> Targets:
    return {f"the shards of {cores} cores": (run.ours.default_shards(cores), limits[cores]) for cores in CORES}


def counts_of(targets: Targets) -> list[int]:
    return sorted({FEW_SHARDS, *(shards for shards, _ in targets.values())})


def kinds_of(run: Run, counts: Sequence[int]) -> list[Kind]:
    return [Kind(run.ours.program, shards) for shards in counts]


def against_few(costs: Costs, targets: Targets) -> Result:
    counts = counts_of(targets)
    figures, judged = [], []
    for case, runs in costs.items():
        ratios = [median_ratio(each, runs[0]) for each in runs]
        figures.append(Figure(case, [statistics.median(runs[0]), *ratios[1:]]))
        judged += [Figure(f"{case}: {label} against {FEW_SHARDS}", [ratios[counts.index(shards)]],
                          Limits(*limits, is_ratio=False)) for label, (shards, limits) in targets.items()]
    columns = [f"µs with {FEW_SHARDS} stripes", *(f"times that with {shards:,}" for shards in counts[1:])]
    return Result(Table("", "server CPU per operation", figures, columns), judged)


def strings(setting: Setting) -> Result:
    run = setting.run
    targets = of_defaults(run, OF_CORES) | {f"{count:,} shards": (count, limits) for count, limits in OF_SHARDS.items()}
    costs: Costs = {}
    for keys in (run.keys // 10, run.keys):
        sized = run._replace(kinds=kinds_of(run, counts_of(targets)), keys=keys)
        with sized.filled_servers() as servers:
            for command in STRINGS:
                say(case := f"{command.case}, {keys:,} keys")
                costs[case] = load.side_by_side(servers, load.turns_of(run.rounds, command.pipeline), lambda server: (
                    commands.run_once(sized, command, load.LOAD_CORE, server).cpu_us))
    return against_few(costs, targets)


# ---- features


def writes_of(run: Run) -> int:
    return load.whole_rounds(run.amount(WRITES), 16)


@contextlib.contextmanager
def replica(run: Run, kind: Kind) -> Iterator[Measure]:
    with replicas.synced(kind, run.keys // 5, True) as pair:
        yield lambda: replicas.cpu_us(pair, writes_of(run), run.keys // 5)[1]


@contextlib.contextmanager
def restart(run: Run, kind: Kind) -> Iterator[Measure]:
    keys = run.keys // 2

    def measure() -> float:
        log_disk.restart_s(server, keys)
        return server.cpu_ns() / keys / 1000

    with kind.server(core=load.SERVER_CORE, options=LOG + ON_REQUEST) as server:
        server.load_strings(keys, VALUE_BYTES)
        yield measure


@contextlib.contextmanager
def eviction(run: Run, kind: Kind) -> Iterator[Measure]:
    with kind.server(core=load.SERVER_CORE, options=["--maxmemory-policy", "allkeys-lru"]) as server:
        server.load_strings(run.keys, VALUE_BYTES)
        server.order("CONFIG", "SET", "maxmemory", server.number("memory", "used_memory"))
        yield lambda: maps.cpu_us(server, ["SET", f"new:{R}", VALUE], writes_of(run), maps.NEW_KEYS)
        assert server.number("stats", "evicted_keys") > run.turns * writes_of(run) / 2, "most SETs have not evicted"


@contextlib.contextmanager
def write_behind(run: Run, kind: Kind) -> Iterator[Measure]:
    writes = load.whole_rounds(writes_of(run) // 3, 16)

    def measure() -> float:
        before = server.cpu_ns()
        load.run(server, load.benchmark(server, SET, 16, writes, maps.NEW_KEYS))
        until("the outbox is empty", lambda: not stores.facts(server, "key:*")["outbox-keys"])
        return (server.cpu_ns() - before) / writes / 1000

    # The server is not pinned, since its store program would inherit that.
    with (tempfile.TemporaryDirectory() as folder,
          kind.server(options=sqlite_flags(folder, more="write behind write-delay 10ms")) as server):
        server.load([("GET", "key:none")])  # by then the store is connected
        yield measure


@contextlib.contextmanager
def search(run: Run, kind: Kind) -> Iterator[Measure]:
    tags, queries = run.keys // 200, load.whole_rounds(run.amount(2400), 16)
    with kind.server(core=load.SERVER_CORE) as server:
        server.order("FT.CREATE", "index", "SCHEMA", "tag", "TAG")
        server.load(("HSET", key(i), "tag", f"{i % tags:012d}", "body", VALUE) for i in range(tags * DOCUMENTS_PER_TAG))
        until("the index has all documents",
              lambda: server.ask("FT.SEARCH", "index", f"@tag:{{{tags - 1:012d}}}")[0] == DOCUMENTS_PER_TAG)
        yield lambda: maps.cpu_us(server, ["FT.SEARCH", "index", f"@tag:{{{R}}}"], queries, tags)


FEATURES = {"a replica applies a SET": replica, "a start reads a key from the AOF": restart,
            "SET that evicts": eviction, "SET with write-behind": write_behind,
            f"FT.SEARCH that returns {DOCUMENTS_PER_TAG} hashes": search}


def features(setting: Setting) -> Result:
    run = setting.run
    targets = of_defaults(run, dict.fromkeys(CORES, OF_FEATURES))
    costs: Costs = {}
    for case, prepared in FEATURES.items():
        say(case)
        with contextlib.ExitStack() as stack:
            measures = [stack.enter_context(prepared(run, kind)) for kind in kinds_of(run, counts_of(targets))]
            costs[case] = load.side_by_side(measures, run.turns, lambda measure: measure())
    return against_few(costs, targets)


# ---- against the peers


def beside_peers(setting: Setting) -> Result:
    """The figures of comparison.svg."""
    ours, *peers = setting.run.kinds
    many = Kind(ours.program, ours.default_shards(max(CORES)))
    run = setting.run._replace(kinds=[many, *peers])
    with run.filled_servers() as servers:
        figures = [commands.cpu_figure(run, servers, command)._replace(case=f"{command.case}: µs of server CPU")
                   for command in commands.PLOTTED]
    for size in footprint.VALUE_SIZES:
        say(case := f"{size:,}-byte value: bytes of resident memory per key")
        figures.append(Figure(case, [memory.bytes_per_key(kind, run.keys, size) for kind in run.kinds]))
    columns = [f"{ours.name}, {many.shards:,} stripes", *(f"ratio to {peer.name}" for peer in peers)]
    shown = [Figure(each.case, [each.values[0], *(each.values[0] / its for its in each.values[1:])])
             for each in figures]
    return Result(Table("", f"one thread, {run.keys:,} keys", shown, columns),
                  [figure._replace(limits=Limits(1, LEAST)) for figure in figures])


def tight_values(setting: Setting) -> Result:
    """The peers waste little at this size, so the memory that each shard has begun to fill decides."""
    ours, *peers = setting.run.kinds
    value_bytes, figures = 1500, []
    kinds = kinds_of(setting.run, [ours.default_shards(cores) for cores in (1, 2, max(CORES))])
    for keys in (setting.run.keys // 20, setting.run.keys // 4):
        say(f"{keys:,} keys")
        theirs = [memory.bytes_per_key(peer, keys, value_bytes) for peer in peers]
        figures += [Figure(f"{keys:,} keys, {kind.shards:,} stripes",
                           [memory.bytes_per_key(kind, keys, value_bytes), *theirs], Limits(1, LEAST))
                    for kind in kinds]
    heading = f"bytes of resident memory per key, {value_bytes:,}-byte values"
    return Result(Table("", heading, figures, [kind.name for kind in setting.run.kinds]), figures)
