"""The exact scan and the graph, beside hnswlib and pgvector."""
import contextlib
import statistics
from collections.abc import Callable

from ...clients import load
from ...compare.run import say
from ...report.figures import LEAST, NONE, Figure, Limits, Table, at_most
from . import curves
from .curves import Point
from .engines import Cobnut, Engine, Hnswlib, K, Pgvector
from .native import Vectors
from .setting import Result, Setting

DOCUMENTS = 50_000  # with fewer, the codes would fit into the cache of a processor, and the floats would not
SCANS_PER_TURN, WALKS_PER_TURN = 10, 40
EFS = [10, 16, 24, 40, 64, 128, 256]
RECALLS = [95, 99]
JUDGED_DIMENSIONS = 768  # the limits of bytes are for so many

Source = Callable[[int, int], Vectors]


class Contest:
    """The engines with their indexes. Each turn has queries of its own."""

    def __init__(self, stack: contextlib.ExitStack, source: Source, setting: Setting, has_graph: bool) -> None:
        count = WALKS_PER_TURN if has_graph else SCANS_PER_TURN
        self.turns = [range(turn * count, (turn + 1) * count) for turn in range(setting.run.turns)]
        self.vectors = source(setting.documents(DOCUMENTS), self.turns[-1].stop)
        with contextlib.ExitStack() as own:
            judge = Hnswlib(own, self.vectors)
            judge.build(has_graph=False)
            self.truth = [set(found) for found in judge.search(range(self.turns[-1].stop), 0)]
        self.engines = [Cobnut(stack, self.vectors, setting), Hnswlib(stack, self.vectors)]
        if setting.pgvector:
            self.engines.append(Pgvector(stack, self.vectors, setting.pgvector))
        self.names = [engine.name for engine in self.engines]
        self.build_us, self.bytes = zip(*(self.build(engine, has_graph) for engine in self.engines))

    def build(self, engine: Engine, has_graph: bool) -> tuple[float, float]:
        say(f"{engine.name} indexes {self.vectors.title}")
        before = engine.cpu_ns()
        size = engine.build(has_graph)
        return (engine.cpu_ns() - before) / 1000 / len(self.vectors.documents), size or NONE

    def points(self, ef: int) -> list[Point]:
        turns = {engine: iter(self.turns) for engine in self.engines}

        def measure(engine: Engine) -> Point:
            queries, before = next(turns[engine]), engine.cpu_ns()
            answers = engine.search(queries, ef)
            us = (engine.cpu_ns() - before) / 1000 / len(queries)
            hits = sum(len(self.truth[query].intersection(found)) for query, found in zip(queries, answers))
            return Point(us, 100 * hits / K / len(queries))

        return [Point(statistics.median(each.us for each in points), statistics.mean(each.recall for each in points))
                for points in load.side_by_side(self.engines, len(self.turns), measure)]

    def table(self, figures: list[Figure], bytes_must: int) -> Table:
        limits = at_most(bytes_must) if self.vectors.dimensions == JUDGED_DIMENSIONS else None
        return Table("", self.vectors.title, [*figures, Figure("bytes of index per vector", self.bytes, limits)],
                     self.names)


def flat(source: Source, setting: Setting) -> Result:
    with contextlib.ExitStack() as stack:
        contest = Contest(stack, source, setting, has_graph=False)
        costs, recalls = zip(*contest.points(0))
    figures = [Figure("a scan: µs of CPU", costs, Limits(0.45, LEAST))]
    if setting.pgvector:
        figures.append(Figure("the same as a ratio to pgvector", [us / costs[-1] for us in costs], at_most(0.1)))
    return Result([contest.table([*figures, Figure("% recall", recalls)], bytes_must=900)])


def hnsw(source: Source, setting: Setting) -> Result:
    with contextlib.ExitStack() as stack:
        contest = Contest(stack, source, setting, has_graph=True)
        by_ef = [contest.points(ef) for ef in EFS]
    by_engine = list(zip(*by_ef))
    figures = [Figure(f"a query at {recall} % recall: µs of CPU", [curves.cost_at(each, recall) for each in by_engine],
                      Limits(0.8, LEAST)) for recall in RECALLS]
    figures.append(Figure("building the graph: µs of CPU per vector", contest.build_us, Limits(0.6, LEAST)))
    details = Table("", "ef", [Figure(str(ef), sum(points, ())) for ef, points in zip(EFS, by_ef)],
                    [column for name in contest.names for column in (f"{name}: µs", "% recall")])
    return Result([contest.table(figures, bytes_must=1050), details],
                  curves.draw(f"Recall of the {K} nearest among {contest.vectors.title}", contest.names, by_engine))
