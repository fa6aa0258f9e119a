"""What commands cost: strings, the other data types, several threads, and TLS."""
import contextlib
import functools
import tempfile
from collections.abc import Sequence
from typing import NamedTuple

from tests.harness import certificates

from ..clients import load
from ..clients.load import R
from ..clients.log_writes import Writer
from ..kinds import NO_SAVE_OR_LIMIT, Metered
from ..report.figures import Figure, Limits, Table
from ..rows import cores, exchanges, large, tls
from .run import VALUE_BYTES, Run, say

CPU = "µs of server CPU per operation"
VALUE = "x" * VALUE_BYTES
GET, SET = ["GET", f"key:{R}"], ["SET", f"key:{R}", VALUE]


class Command(NamedTuple):
    case: str
    words: list[str]  # for redis-benchmark
    pipeline: int
    operations: int  # of one run
    limits: Limits | None = None  # of its CPU
    clients: int = load.CLIENTS
    keys: int = 0  # 0: all


UNPIPELINED, PIPELINED, DEEP, ALONE = Limits(0.90, 0.85), Limits(0.65, 0.55), Limits(0.45, 0.35), Limits(1.0, 0.90)
PLOTTED = [Command("GET, no pipeline", GET, 1, 16_000, UNPIPELINED),
           Command("SET, no pipeline", SET, 1, 16_000, UNPIPELINED),
           Command("GET, pipeline depth 16", GET, 16, 160_000, PIPELINED),
           Command("SET, pipeline depth 16", SET, 16, 160_000, PIPELINED)]
DEEP_PIPELINES = [Command("GET, pipeline depth 100", GET, 100, 200_000, DEEP),
                  Command("SET, pipeline depth 100", SET, 100, 200_000, DEEP)]
ONE_CLIENT = [Command("GET, one client, no pipeline", GET, 1, 3000, ALONE, 1),
              Command("a new connection with one GET", ["-k", "0", *GET], 1, 600, ALONE, 1)]
DATA_TYPES = [
    Command("INCR", ["INCR", f"counter:{R}"], 16, 96_000, Limits(0.70, 0.60)),
    Command("MSET of 10 keys", ["MSET", *SET[1:] * 10], 16, 16_000),
    Command("HSET of 2 fields, over many hashes", ["HSET", f"hash:{R}", "field1", VALUE, "field2", VALUE], 16, 64_000),
    Command("LPUSH to one list", ["LPUSH", "list", VALUE], 16, 96_000),
    Command("LRANGE of 100 elements", ["LRANGE", "list100", "0", "99"], 16, 8000),
    Command("SADD to one set", ["SADD", "set", f"element:{R}"], 16, 96_000),
    Command("ZADD to one sorted set", ["ZADD", "zset", R, f"element:{R}"], 16, 48_000),
    Command("XADD to one stream", ["XADD", "stream", "*", "field1", "8 bytes!"], 16, 64_000)]
EXCHANGES = {"multi_p16": ("MULTI of 5 SETs", Limits(0.50, 0.40)),
             "evalsha_p16": ("EVALSHA of a rate limiter that calls 3 commands", Limits(0.60, 0.50)),
             "publish_p16": ("PUBLISH, for each of 100 subscribers", None)}


class Speed(NamedTuple):
    cpu_us: float  # of an operation
    per_second: float


def run_once(run: Run, command: Command, core: int | None, server: Metered) -> Speed:
    amount = run.at_most if command.keys else run.amount
    operations = load.whole_rounds(amount(command.operations), command.pipeline, command.clients)
    words = load.benchmark(server, command.words, command.pipeline, operations, command.keys or run.keys,
                           command.clients)
    before = server.cpu_ns()
    per_second = load.per_second(load.run(server, words, core))
    return Speed((server.cpu_ns() - before) / operations / 1000, per_second)


def speeds(run: Run, servers: Sequence[Metered], command: Command, turns: int,
           core: int | None = load.LOAD_CORE) -> Sequence[Sequence[float]]:
    """The CPU of each server, and the throughput of each."""
    say(command.case)
    return list(zip(*load.medians_of_each(servers, turns, functools.partial(run_once, run, command, core))))


def cpu_figure(run: Run, servers: Sequence[Metered], command: Command) -> Figure:
    return Figure(command.case, speeds(run, servers, command, run.turns)[0], command.limits)


def strings(run: Run) -> list[Table]:
    cpu, throughput = [], []
    with run.filled_servers() as servers:
        for command in PLOTTED:
            cpu_us, per_second = speeds(run, servers, command, 2 * run.turns)
            cpu.append(Figure(command.case, cpu_us, command.limits, in_plot=True))
            throughput.append(Figure(command.case, per_second))
        cpu += [cpu_figure(run, servers, command) for command in DEEP_PIPELINES + ONE_CLIENT]
        for size in large.SIZES:  # last, because they replace some of the small values
            for server in servers:
                server.load_strings(size.keys, size.value_bytes)
            cpu += [cpu_figure(run, servers, Command(
                f"{name} of {size.label}, no pipeline", ["-t", name, "-d", str(size.value_bytes)], 1,
                size.operations * 3 // 5, Limits(large.MUST, large.AIM), size.clients, size.keys))
                for name in ("GET", "SET")]
    return [Table("strings", CPU, cpu, title="Server CPU"), Table("throughput", "operations per second", throughput)]


def data_types(run: Run) -> list[Table]:
    with run.filled_servers() as servers:
        for server in servers:
            Writer.beside(run.steady_writes).fill(server, ["SET", f"counter:{R}", "1000000"], run.keys)
            server.load([("RPUSH", "list100", *(f"element:{i:012d}" for i in range(100))),
                         ("SCRIPT", "LOAD", exchanges.LIMITER)])
        figures = [cpu_figure(run, servers, command) for command in DATA_TYPES]
        for row in filter(lambda row: row.name in EXCHANGES, exchanges.ROWS):
            case, limits = EXCHANGES[row.name]
            say(case)
            figures.append(Figure(case, load.medians(servers, run.turns, lambda server: exchanges.measure(
                server, row, run.amount(row.operations // load.SLICES), run.keys, run.client("exchanges"))), limits))
    return [Table("data types", f"{CPU}, pipeline depth 16", figures)]


def all_cores(run: Run) -> list[Table]:
    """As a user's first benchmark is: Cobnut has its default threads, and nothing is pinned."""
    figures = []
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Metered(run.ours.program, NO_SAVE_OR_LIMIT)),
                   *(stack.enter_context(kind.server()) for kind in run.kinds[1:])]
        for server in servers:
            server.load_strings(run.keys, VALUE_BYTES)
        loops = servers[0].number("server", "cobnut_loops")
        for command in PLOTTED[::2]:
            cpu_us, per_second = speeds(run, servers, command, run.turns, None)
            figures += [Figure(f"{command.case}: µs of server CPU", cpu_us),
                        Figure(f"{command.case}: operations per second", per_second)]
    return [Table("default threads", f"default threads (Cobnut has {loops}), nothing pinned", figures)]


def threads(run: Run) -> list[Table]:
    return cores.measure(lambda _: True, run)


def with_tls(run: Run) -> list[Table]:
    with tempfile.TemporaryDirectory(prefix="cobnut_bench_") as folder, contextlib.ExitStack() as stack:
        authority = certificates.Authority(folder, certificates.RSA)
        sides = [stack.enter_context(tls.started(kind, authority)) for kind in run.kinds]
        for side in sides:
            side.server.load_strings(run.keys, VALUE_BYTES)
        figures = [Figure(f"GET, {case}: µs of server CPU", load.medians(
            sides, run.rounds, lambda side: tls.get_us(side, pipeline, operations, run.keys)))
            for case, pipeline, operations in (("no pipeline", 1, 50_000), ("pipeline depth 16", 16, 560_000))]
    return [Table("tls", "with TLS", figures)]
