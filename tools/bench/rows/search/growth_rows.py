"""Whether ten times the work costs about ten times as much, where it could easily cost a hundred times."""
import json
from collections.abc import Callable, Sequence
from typing import NamedTuple

from tests.harness.requests import Request

from ...clients import load
from ...compare.run import VALUE_BYTES
from ...kinds import Metered, key
from ...report.figures import Figure, Table, at_most
from .document_rows import PIPELINE
from .setting import INDEX, PREFIX, Result, Setting, catch_up, settle

FACTOR, GROWTH_MUST = 10, 15
INDEXES, BESIDE_INDEXES_MUST = 1000, 1.2
CREATE: Request = ("FT.CREATE", INDEX, "PREFIX", 1, f"{PREFIX}:", "SCHEMA", "g", "TAG")


class Work(NamedTuple):
    before: Sequence[Request]
    measured: Sequence[Request]


def creations(count: int) -> Work:
    return Work([], [("FT.CREATE", f"i{n}", "PREFIX", 1, f"t{n}:", "SCHEMA", "g", "TAG") for n in range(count)])


def transaction(count: int) -> Work:
    requests: list[Request] = []
    for n in range(count):
        requests += [("HSET", key(n, PREFIX), "g", f"x{n}"), ("FT.SEARCH", INDEX, f"@g:{{x{n}}}")]
    return Work([CREATE], [["MULTI"], *requests, ["EXEC"]])


def negations(count: int) -> Work:
    """Each excludes one document."""
    return Work([CREATE, *(("HSET", key(n, PREFIX), "g", f"x{n}") for n in range(2 * count))],
                [("FT.SEARCH", INDEX, " ".join(f"-@g:{{x{2 * n}}}" for n in range(count)), "DIALECT", 2)])


def appends(count: int) -> Work:
    return Work([("JSON.SET", "k", "$", '{"s":""}')], [("JSON.STRAPPEND", "k", "$.s", f'"{"x" * 100}"')] * count)


def pops(count: int) -> Work:
    array = json.dumps([f"{n:0200}" for n in range(count)])
    return Work([("JSON.SET", "k", "$", array)], [("JSON.ARRPOP", "k", "$", 0)] * count)


CASES: list[tuple[int, str, Callable[[int], Work]]] = [
    (100, "`FT.CREATE`", creations),
    (150, "pairs of `HSET` and `FT.SEARCH` in one `MULTI`", transaction),
    (1000, "negations in a query over twice as many documents", negations),
    (2000, "`JSON.STRAPPEND` of 100 bytes", appends),
    (10_000, "`JSON.ARRPOP` of a first element of 200 bytes", pops),
]


def ratio_figure(case: str, small: float, large: float, must: float) -> Figure:
    return Figure(case, [large / small, small, large], at_most(must))


def work_figure(setting: Setting, default: int, case: str, make: Callable[[int], Work]) -> Figure:
    def cost_ms(work: Work) -> float:
        server.load([["FLUSHALL", "SYNC"], *work.before])
        settle(server)
        before = server.cpu_ns()
        server.load(work.measured)
        return (server.cpu_ns() - before) / 1e6

    count = max(1, round(default * min(setting.scale, 1)))
    with setting.server() as server:
        small, large = load.medians([make(count), make(FACTOR * count)], setting.run.turns, cost_ms)
    return ratio_figure(f"{count:,} {case}, and ten times that", small, large, GROWTH_MUST)


def set_figure(setting: Setting) -> Figure:
    def cost_ms(server: Metered) -> float:
        words = load.benchmark(server, ["SET", f"key:{load.R}", "x" * VALUE_BYTES], PIPELINE, operations, keys)
        return load.cpu_us(server, words, operations) * operations / 1000

    keys = setting.documents(100_000)
    operations = load.whole_rounds(keys, PIPELINE)
    with setting.server() as one, setting.server() as many:
        for server, count in ((one, 1), (many, INDEXES)):
            server.load(creations(count).measured)
            server.load_strings(keys, VALUE_BYTES)
            catch_up(server)
        small, large = load.medians([one, many], setting.run.turns, cost_ms)
    return ratio_figure(f"{operations:,} `SET` beside one index of other keys, and beside {INDEXES:,}", small, large,
                        BESIDE_INDEXES_MUST)


def growth(setting: Setting) -> Result:
    figures = [set_figure(setting), *(work_figure(setting, *case) for case in CASES)]
    return Result([Table("", "server CPU", figures, ["ratio", "ms for the first", "ms for the second"])])
