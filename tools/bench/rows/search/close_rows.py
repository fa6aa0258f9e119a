"""The recall of graphs and the cost of scans, for vectors that one byte for each dimension cannot tell apart."""
import contextlib
from collections.abc import Callable, Sequence
from functools import partial
from typing import NamedTuple

from ...compare.run import say
from ...kinds import key
from ...report.figures import Figure, Table, at_most
from . import close_vectors as close
from .curves import Point
from .engines import Cobnut, Engine, Hnswlib, K
from .native import FLOAT_BYTES, Vectors
from .setting import INDEX, PREFIX, Result, Setting, bytes_per_document, settle

DOCUMENTS, QUERIES, SCANS, EF = 10_000, 300, 30, 64
COLUMNS = ["points of recall lost", "% recall", "hnswlib's", "µs with HNSW", "hnswlib's", "µs with FLAT", "hnswlib's",
           "bytes per vector"]


class DataSet(NamedTuple):
    title: str
    metric: str
    make: Callable[[int], list[bytes]]
    share: float = 1  # of the documents. The others are short texts, and are in the graph before these arrive


SHORT_TEXTS = partial(close.texts, prompt_words=0)
MADE = [DataSet("texts with a common prompt", "COSINE", close.texts),
        DataSet("20 groups of near duplicates", "COSINE", close.near_duplicates),
        DataSet("two outlier dimensions", "L2", close.outliers),
        DataSet("127 features and a year", "L2", close.years)]
WIDE = [DataSet("texts with a common prompt, 768 dimensions", "COSINE", partial(close.texts, dimensions=768))]
REAL = [DataSet("windows of an ECG", "L2", close.heartbeats),
        DataSet("patches of a photograph", "L2", close.patches)]
MIXED = [DataSet("no text has the prompt", "COSINE", SHORT_TEXTS),
         DataSet("the last 3 % have it", "IP", close.texts, share=0.03),
         DataSet("the last 30 % have it", "IP", close.texts, share=0.3),
         DataSet("the last 3 % are near duplicates", "COSINE", partial(close.near_duplicates, groups=1), share=0.03)]


def timed(engine: Engine, count: int, ef: int) -> tuple[float, list[Sequence[int]]]:
    before = engine.cpu_ns()
    answers = engine.search(range(count), ef)
    return (engine.cpu_ns() - before) / 1000 / count, answers


def measure(data: DataSet, count: int, setting: Setting) -> Figure:
    say(f"indexing {data.title}")
    made = data.make(QUERIES + round(count * data.share))
    early = SHORT_TEXTS(round(count * (1 - data.share))) if data.share < 1 else made[QUERIES:]
    late = made[QUERIES:] if data.share < 1 else []
    vectors = Vectors(data.title, len(made[0]) // FLOAT_BYTES, early + late, made[:QUERIES], data.metric)

    def walks(engine: Engine) -> Point:
        us, answers = timed(engine, QUERIES, EF)
        return Point(us, 100 * sum(len(set(found) & set(right)) for found, right in zip(answers, truth)) / K / QUERIES)

    with contextlib.ExitStack() as stack:
        judge = Hnswlib(stack, vectors._replace(metric="L2"))  # it orders unit vectors more precisely than a product
        judge.build(has_graph=False)
        their_scan_us, truth = timed(judge, QUERIES, 0)
        hnswlib, cobnut = Hnswlib(stack, vectors), Cobnut(stack, vectors._replace(documents=early), setting)
        hnswlib.build(has_graph=True)
        cobnut.build(has_graph=True)
        cobnut.server.load(("HSET", key(i, PREFIX), "vector", vector) for i, vector in enumerate(late, len(early)))
        cobnut.search(range(SCANS), EF)  # slow queries make the index test its codes again
        settle(cobnut.server)
        ours, theirs, size = walks(cobnut), walks(hnswlib), bytes_per_document(cobnut.server)
        cobnut.server.order("FT.DROPINDEX", INDEX)
        cobnut.build(has_graph=False)
        scan_us, _ = timed(cobnut, SCANS, 0)
    values = [theirs.recall - ours.recall, ours.recall, theirs.recall, ours.us, theirs.us, scan_us, their_scan_us, size]
    return Figure(f"{data.title}, `{data.metric}`", values, at_most(2))


def run(sets: Sequence[DataSet], setting: Setting) -> Result:
    count = setting.documents(DOCUMENTS)
    return Result([Table("", f"{count:,} vectors", [measure(data, count, setting) for data in sets], COLUMNS)])
