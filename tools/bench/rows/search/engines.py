"""The programs whose vector search is compared. Each has the documents loaded, and works on the servers' core."""
import abc
import array
import contextlib
import ctypes
import os
import struct
import subprocess
import time
from collections.abc import Sequence

from tests.harness import resp
from tests.harness.postgres import Postgres

from ...clients.load import SERVER_CORE
from ...kinds import cpu_ns_of, key
from . import native
from .native import Vectors
from .setting import PREFIX, Setting, bytes_per_document, create_index, nearest, on_core, vector_field

K, M, EF_CONSTRUCTION = 10, 16, 200


class Engine(abc.ABC):
    name: str

    @abc.abstractmethod
    def cpu_ns(self) -> int:
        """All that it has used so far."""

    @abc.abstractmethod
    def build(self, has_graph: bool) -> float:
        """Makes the index, and returns its bytes for each vector."""

    @abc.abstractmethod
    def search(self, queries: range, ef: int) -> list[Sequence[int]]:
        """The numbers of the K nearest documents for each of these queries. Without a graph, ef is 0."""


class Cobnut(Engine):
    def __init__(self, stack: contextlib.ExitStack, vectors: Vectors, setting: Setting) -> None:
        self.name, self.vectors = setting.run.ours.name, vectors
        self.server = stack.enter_context(setting.server())
        self.server.load(("HSET", key(i, PREFIX), "vector", vector) for i, vector in enumerate(vectors.documents))
        self.client = stack.enter_context(self.server.connect())

    def cpu_ns(self) -> int:
        return self.server.cpu_ns()

    def build(self, has_graph: bool) -> float:
        algorithm, options = ("HNSW", {"M": M, "EF_CONSTRUCTION": EF_CONSTRUCTION}) if has_graph else ("FLAT", {})
        create_index(self.server, vector_field(algorithm, TYPE="FLOAT32", DIM=self.vectors.dimensions,
                                               DISTANCE_METRIC=self.vectors.metric, **options))
        return bytes_per_document(self.server)

    def search(self, queries: range, ef: int) -> list[Sequence[int]]:
        replies = self.client.call_all([nearest(K, self.vectors.queries[i], ef) for i in queries])
        if error := next(filter(resp.is_error, replies), None):
            raise RuntimeError(f"FT.SEARCH: {error}")
        return [[int(name.partition(b":")[2]) for name in reply[1::2]] for reply in replies]


class Hnswlib(Engine):
    def __init__(self, stack: contextlib.ExitStack, vectors: Vectors) -> None:
        version = subprocess.getoutput("dpkg-query -W -f '${source:Upstream-Version}' libhnswlib-dev 2>/dev/null")
        self.name, self.vectors = f"hnswlib {version}".strip(), vectors
        self.index = self.used_ns = 0
        stack.callback(lambda: native.call("destroy", self.index))

    def cpu_ns(self) -> int:
        return self.used_ns

    def metered(self, function: str, *arguments: object) -> int:
        with on_core(SERVER_CORE):
            before = time.thread_time_ns()
            result = native.call(function, *arguments)
            self.used_ns += time.thread_time_ns() - before
        return result

    def build(self, has_graph: bool) -> float:
        documents = self.vectors.documents
        self.index = self.metered("build", b"".join(documents), len(documents), self.vectors.dimensions,
                                  M if has_graph else 0, EF_CONSTRUCTION, self.vectors.metric == "L2")
        return native.call("bytes_per_vector", self.index)

    def search(self, queries: range, ef: int) -> list[Sequence[int]]:
        found = (ctypes.c_uint32 * (K * len(queries)))()
        floats = b"".join(self.vectors.queries[i] for i in queries)
        self.metered("search", self.index, floats, len(queries), K, ef, found)
        return [found[at:at + K] for at in range(0, len(found), K)]


class Pgvector(Engine):
    """It is set up for speed: all fits into memory, nothing is logged, and no vector is parsed or stored apart."""

    def __init__(self, stack: contextlib.ExitStack, vectors: Vectors, programs: str) -> None:
        self.documents = len(vectors.documents)
        memory = f"{65536 + 9 * self.documents}kB"  # a row and a node of the graph take half a page each
        self.database = stack.enter_context(Postgres(
            f"shared_buffers={memory}", f"maintenance_work_mem={memory}", "jit=off", "autovacuum=off",
            "max_parallel_workers_per_gather=0", "max_parallel_maintenance_workers=0",
            "plan_cache_mode=force_generic_plan", programs=os.path.abspath(programs)))
        self.session = stack.enter_context(self.database.psql())
        pid, version = self.sql("CREATE EXTENSION vector", "CREATE EXTENSION pg_prewarm", "SELECT pg_backend_pid()",
                                "SELECT extversion FROM pg_extension WHERE extname = 'vector'")
        self.pid, self.name = int(pid), f"pgvector {version}"
        os.sched_setaffinity(self.pid, {SERVER_CORE})
        self.fill("documents", vectors.dimensions, vectors.documents)
        self.fill("queries", vectors.dimensions, vectors.queries)
        self.sql("PREPARE nearest(int) AS SELECT array(SELECT id FROM documents "
                 f"ORDER BY v <#> (SELECT v FROM queries WHERE id = $1) LIMIT {K})")

    def sql(self, *statements: str) -> list[str]:
        assert self.session.stdin and self.session.stdout
        print(*statements, r"\echo end", sep=";\n", file=self.session.stdin, flush=True)
        lines: list[str] = []
        for line in self.session.stdout:
            if line == "end\n":
                return lines
            lines.append(line.strip())
        raise RuntimeError(f"PostgreSQL: {' '.join(lines)}")

    def fill(self, table: str, dimensions: int, vectors: Sequence[bytes]) -> None:
        path = self.database.folder / table
        with open(path, "wb") as file:
            file.write(b"PGCOPY\n\xff\r\n\0" + bytes(8))
            for i, vector in enumerate(vectors):
                floats = array.array("f", vector)
                floats.byteswap()
                file.write(struct.pack(">hiiihh", 2, 4, i, 4 + len(vector), dimensions, 0) + floats.tobytes())
            file.write(b"\xff\xff")
        self.sql(f"CREATE UNLOGGED TABLE {table} (id int PRIMARY KEY, v vector({dimensions}))",
                 f"ALTER TABLE {table} ALTER v SET STORAGE PLAIN", f"COPY {table} FROM '{path}' (FORMAT binary)",
                 f"VACUUM ANALYZE {table}", f"SELECT pg_prewarm('{table}')")
        path.unlink()

    def cpu_ns(self) -> int:
        return cpu_ns_of(self.pid)

    def build(self, has_graph: bool) -> float:
        if not has_graph:
            return 0  # it scans the table
        size = self.sql("SET enable_seqscan = off", "CREATE INDEX graph ON documents USING hnsw (v vector_ip_ops) "
                        f"WITH (m = {M}, ef_construction = {EF_CONSTRUCTION})", "SELECT pg_relation_size('graph')")
        return int(size[-1]) / self.documents

    def search(self, queries: range, ef: int) -> list[Sequence[int]]:
        lines = self.sql(f"SET hnsw.ef_search = {ef or K}", *(f"EXECUTE nearest({i})" for i in queries))
        return [list(map(int, line.strip("{}").split(","))) for line in lines]
