"""What all search rows share. Their index covers the hashes `doc:*`."""
import contextlib
import os
import time
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from tests.harness.waiting import until

from ...clients import load
from ...compare.run import Run
from ...kinds import Metered
from ...report.figures import Table

INDEX, PREFIX = "index", "doc"
DOCUMENTS_MIN = 1000
BUILD_SECONDS_MAX = 24 * 3600
IDLE_SECONDS, IDLE_SHARE = 0.3, 0.01


class Setting(NamedTuple):
    run: Run
    scale: float
    pgvector: str  # the folder of PostgreSQL's programs; without one, pgvector is left out

    def documents(self, default: int) -> int:
        return max(DOCUMENTS_MIN, round(self.run.at_most(default) * self.scale))

    def server(self, *options: str) -> Metered:
        return self.run.ours.server(core=load.SERVER_CORE, options=options)


class Result(NamedTuple):
    tables: list[Table]
    plot: str = ""  # SVG


@contextlib.contextmanager
def on_core(core: int) -> Iterator[None]:
    before = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {core})
    try:
        yield
    finally:
        os.sched_setaffinity(0, before)


def vector_field(algorithm: str, **options: object) -> list[object]:
    options.setdefault("DISTANCE_METRIC", "COSINE")
    words = [word for option in options.items() for word in option]
    return ["vector", "VECTOR", algorithm, len(words), *words]


def nearest(count: int, vector: bytes, ef: int = 0) -> list[object]:
    """The reply has the keys with their distances."""
    query = f"*=>[KNN {count} @vector $v {f'EF_RUNTIME {ef} ' if ef else ''}AS distance]"
    return ["FT.SEARCH", INDEX, query, "PARAMS", 2, "v", vector, "RETURN", 1, "distance", "DIALECT", 2]


def create_index(server: Metered, schema: Sequence[object]) -> None:
    server.order("FT.CREATE", INDEX, "PREFIX", 1, f"{PREFIX}:", "SCHEMA", *schema)
    settle(server)


def catch_up(server: Metered, pause: float = IDLE_SECONDS) -> None:
    until("all is indexed and linked",
          lambda: not server.number("search", "search_backfills", "search_queue_bytes", "search_tail_vectors"),
          BUILD_SECONDS_MAX, pause)


def settle(server: Metered) -> None:
    """Also waits for merges, so that they count for the writes that caused them."""
    def is_idle() -> bool:
        before = server.cpu_ns()
        time.sleep(IDLE_SECONDS)
        return server.cpu_ns() - before < IDLE_SHARE * IDLE_SECONDS * 1e9

    catch_up(server)
    until("the server is idle", is_idle, BUILD_SECONDS_MAX)


def bytes_per_document(server: Metered) -> float:
    documents = server.number("search", "search_documents")
    assert documents == server.ask("DBSIZE"), f"only {documents} documents are indexed"
    return server.number("search", "search_used_memory_indexes") / documents
