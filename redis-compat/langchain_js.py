"""LangChain.js adds documents right after restarts, failovers and migrations, while the server still builds its index.

Its RedisVectorStore numbers new keys from the `num_docs` of FT.INFO. A wrong count makes it overwrite documents.
"""
from __future__ import annotations

import contextlib
import functools
import pathlib
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator

import suite
from tests.harness import HOST, redisearch, until
from tests.harness.failover_group import PATIENT_MS, Group
from tests.harness.server import Server

WORDS = ["node", "langchain_store.mjs"]
INDEX = "texts"  # as in the program
ROUNDS = 20
FIRST_DOCUMENTS, DOCUMENTS_PER_ROUND = 5000, 10


class Application:
    """A running clients/pinned/langchain_store.mjs."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process
        self.await_done("its start")

    def await_done(self, what: str) -> None:
        assert self.process.stdout
        answer = self.process.stdout.readline().strip()
        assert answer == "done", f"{what}: {answer or 'the program has ended'}"

    def order(self, step: str, server: Server, count: int, what: str) -> None:
        print(step, server.port, count, file=self.process.stdin, flush=True)
        self.await_done(what)


@contextlib.contextmanager
def application(folder: pathlib.Path) -> Iterator[Application]:
    with subprocess.Popen(WORDS, cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield Application(process)
        finally:
            process.kill()


def through_restarts(program: Application, binary: str) -> None:
    """The server is killed and stopped in turn."""
    with Server(binary, ["--appendonly", "yes"], name="server") as server:
        server.connect().close()
        program.order("add", server, FIRST_DOCUMENTS, "the first documents")
        for number in range(1, ROUNDS + 1):
            (server.kill if number % 2 else server.terminate)()
            server.start()
            server.connect().close()
            program.order("add", server, DOCUMENTS_PER_ROUND, f"restart {number}")
        program.order("search", server, DOCUMENTS_PER_ROUND, "the last search")


def hand_over_during_rebuild(group: Group, new_field: str) -> None:
    """A restarted replica rebuilds so small an index before it may succeed. So FT.ALTER starts the rebuild."""
    master, successor = group.master(), group.replicas()[0]
    master.order("FT.ALTER", INDEX, "SCHEMA", "ADD", new_field, "TAG")
    group.order_failover(master, "TO", HOST, successor.port)
    group.await_master(lambda: successor if successor.is_master() else None, "the successor is the master")


def through_failovers(program: Application, binary: str) -> None:
    """In turn, the master hands over to a replica that rebuilds its index, and is killed."""
    with tempfile.TemporaryDirectory(prefix="cobnut-compat-") as folder:
        group = Group(binary, folder)
        with group.endings:
            group.form(timeout_ms=PATIENT_MS)
            program.order("add", group.master(), FIRST_DOCUMENTS, "the first documents")
            for number in range(1, ROUNDS + 1):
                group.await_whole()
                if number % 2:
                    hand_over_during_rebuild(group, f"field{number}")
                else:
                    group.kill_master().start()
                group.order("SET", "round", number)  # It waits until a master takes writes.
                program.order("add", group.master(), DOCUMENTS_PER_ROUND, f"failover {number}")
            program.order("search", group.await_whole(), DOCUMENTS_PER_ROUND, "the last search")
            group.finish()


def print_indexes(binary: str, server: Server) -> bytes:
    words = [binary, "--check-redis", f"redis://{server.address}", "--print-indexes"]
    return subprocess.run(words, capture_output=True, check=True).stdout


def fill_redis(program: Application, binary: str, old: Server) -> bytes:
    """Returns the commands of its index. Without RediSearch, a Cobnut stands in for the module."""
    if redisearch.flags():
        program.order("add", old, FIRST_DOCUMENTS, "the first documents")
        return print_indexes(binary, old)
    with Server(binary, name="stand-in") as stand_in:
        program.order("add", stand_in, FIRST_DOCUMENTS, "the first documents")
        stand_in.order("MIGRATE", HOST, old.port, "", 0, PATIENT_MS, "KEYS", *stand_in.ask("KEYS", "*"))
        return print_indexes(binary, stand_in)


def through_migration(program: Application, binary: str, creates_indexes: bool) -> None:
    """These are the steps of docs/start/migrate.md without downtime, but nobody waits for the index."""
    old_flags = ["--save", "", "--repl-diskless-sync-delay", "0", *redisearch.flags()]
    with Server(redisearch.program(), old_flags, name="old") as old:
        indexes = fill_redis(program, binary, old)
        with Server(binary, ["--appendonly", "yes", "--replicaof", HOST, old.port], name="new") as new:
            until("the replica has synced", lambda: new.info("replication")["master_link_status"] == "up")
            if creates_indexes:
                new.order("CONFIG", "SET", "replica-read-only", "no")
                subprocess.run(["redis-cli", "-p", str(new.port)], input=indexes, capture_output=True, check=True)
            new.order("REPLICAOF", "NO", "ONE")
            assert new.ask("FT._LIST") == [INDEX.encode()] * creates_indexes
            program.order("add", new, DOCUMENTS_PER_ROUND, "the migration")
            new.terminate()
            new.flags = ["--appendonly", "yes"]
            new.start()
            new.connect().close()
            program.order("add", new, DOCUMENTS_PER_ROUND, "the restart")
            program.order("search", new, DOCUMENTS_PER_ROUND, "the last search")


RUNS: dict[str, Callable[[Application, str], None]] = {
    f"{ROUNDS} restarts": through_restarts,
    f"{ROUNDS} failovers": through_failovers,
    "a migration with the printed index": functools.partial(through_migration, creates_indexes=True),
    "a migration without the index": functools.partial(through_migration, creates_indexes=False),
}


def run_tests(outcome: suite.Outcome, folder: pathlib.Path, binary: str) -> None:
    for events, run in RUNS.items():
        test = f"adds documents right after {events}, and loses none"
        started = time.monotonic()
        try:
            with application(folder) as program:
                run(program, binary)
            outcome.passed[test] += 1
        except AssertionError as problem:
            outcome.failed[test] = str(problem)
        outcome.seconds += time.monotonic() - started
