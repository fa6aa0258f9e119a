"""Stores in the long suites: a map for each way of writing before PostgreSQL, a load on them, and its judge.

Each key has one writer, so its writes have an order. The judge knows which *versions* the key may have: one after an
acknowledged write, and more after a write that got an error or no reply. Every reply must fit one of them. A trigger
notes each change of a row, and these changes must follow the order of the writes.
"""
from __future__ import annotations

import collections
import concurrent.futures
import contextlib
import glob
import itertools
import os
import pathlib
import random
import signal
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple
from unittest import SkipTest

from . import maps, resp
from .fixture import Fixture
from .ports import HOST
from .postgres import Postgres
from .router import Router, Unsent
from .server import Server
from .waiting import WAIT_SECONDS, until

NONE, THROUGH, BEHIND = MODES = ("none", "through", "behind")  # each names a map and its table
KEYS, WRITERS = 24, 2  # of each map
LIMITS = "max-size 4 eviction lru write-delay 100ms store-absent-ttl 200ms"
TTLS = ["300ms", "1m"]  # with the short one a stale key would expire before a restart or failover is over
PAUSE_SECONDS = 0.01  # between two requests of a client, on average
READ_SECONDS = 1.0  # for which a reader waits. A writer must not give up, or its next write could overtake
OUTAGE_SECONDS = 1.5  # at most; longer than store-timeout
VERSIONS_MAX, DIGITS_MAX = 4, 15  # beyond these a writer sends SET
REFUSALS = ("MOVED", "ASK", "CLUSTERDOWN", "NOREPLICAS", "LOADING", "TRYAGAIN")  # the request changed nothing
DOUBTS = ("STORE", "INDETERMINATE")  # it may have happened
TABLE = """
CREATE TABLE "{0}" (id text PRIMARY KEY, body text);
CREATE TRIGGER noted AFTER INSERT OR UPDATE OR DELETE ON "{0}" FOR EACH ROW EXECUTE FUNCTION note();
"""
CHANGES = """
CREATE TABLE changes (number serial, id text, body text);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
    'BEGIN INSERT INTO changes (id, body) VALUES (coalesce(NEW.id, OLD.id), NEW.body); RETURN NULL; END';
"""


def are_known_to(program: str) -> bool:
    if not maps.are_known_to(program):
        return False
    with Server(program) as server:
        return not resp.is_error(server.ask("MAP.STORE", "any:*"), "ERR unknown command")


def fields_of(database: Postgres, table: str) -> str:
    """Those of a map before a table with the columns id and body."""
    return (f'store postgres store-address "{database.address()}" store-password-file {database.password_file} '
            f"table {table} columns id,body")


class Database(Postgres):
    def __init__(self, fixture: Fixture, host: str = HOST) -> None:
        if not are_known_to(fixture.binary):
            raise SkipTest("this server has no stores")
        super().__init__(host=host)
        # PostgreSQL dies with the thread that has started it, so this thread lasts as long as the fixture.
        self.operator = fixture.endings.enter_context(concurrent.futures.ThreadPoolExecutor(1))
        fixture.endings.enter_context(self)
        self.sql(CHANGES + "".join(map(TABLE.format, MODES)))

    def flags(self, ttl: str, **fields: str) -> list[str]:
        """Defines the maps. `fields` has more fields for some of the modes."""
        return [word for mode in MODES for word in (
            "--map", f"{mode}:* {fields_of(self, mode)} write {mode} ttl {ttl} {LIMITS} {fields.get(mode, '')}")]

    def rows(self, query: str) -> list[tuple[str, str]]:
        return [(key, value) for key, _, value in (row.partition("|") for row in self.sql(query))]

    def table(self, mode: str) -> dict[str, str]:
        return collections.defaultdict(str, self.rows(f'SELECT id, body FROM "{mode}"'))

    @contextlib.contextmanager
    def disturbed(self, servers: Sequence[Server], chance: random.Random) -> Iterator[str]:
        """One fault begins within a moment, and ends by itself. The block ends no earlier. Yields its kind."""
        delay, lasts = chance.uniform(0, 0.3), OUTAGE_SECONDS * chance.random() ** 2
        faults: dict[str, tuple[Callable[[], None], Callable[[], None]]] = {
            "kills of PostgreSQL": (self.kill, self.start),
            "pauses of PostgreSQL": (self.pause, self.resume),
            "kills of cobnut-store": (lambda: kill_programs(servers), lambda: None)}
        kind = chance.choice(list(faults))

        def strike() -> None:
            for seconds, step in zip((delay, lasts), faults[kind]):
                time.sleep(seconds)
                step()

        fault = self.operator.submit(strike)
        yield kind
        fault.result()


def kill_programs(servers: Sequence[Server]) -> None:
    """The only children of a server are its store programs."""
    for server in filter(Server.is_running, servers):
        for path in glob.glob(f"/proc/{server.pid}/task/*/children"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                for pid in pathlib.Path(path).read_text(encoding="ascii").split():
                    os.kill(int(pid), signal.SIGKILL)


def facts(server: Server, name: str) -> dict[str, Any]:
    reply = server.ask("MAP.STORE", name)
    assert isinstance(reply, list), f"MAP.STORE {name} at {server.name}: {reply!r}"
    found = {field.decode(): value for field, value in zip(reply[::2], reply[1::2], strict=True)}
    assert not found["set-aside"], f"{server.name} has set keys aside: {found}"
    return found


class Version(NamedTuple):
    number: int  # of the write
    value: str  # empty: there is no such key


def effect(value: str, command: str, argument: str = "") -> tuple[str, object]:
    """The value after a write, and its reply. DEL counts only keys in memory, so its reply tells nothing."""
    if command == "INCR":
        return str(int(value or 0) + 1), int(value or 0) + 1
    if command == "APPEND":
        return value + argument, len(value + argument)
    return (argument, b"OK") if command == "SET" else ("", None)


class Key:
    """What the judge knows of a key. The lock of the load guards it."""

    def __init__(self, mode: str, name: str, row: str, is_deleted: bool) -> None:
        self.mode, self.name = mode, name
        self.commands = ["SET", "INCR", "INCR", "APPEND", *["DEL"] * is_deleted]
        self.first = Version(0, row)
        self.versions = [self.first]  # all that any write may have made, in order
        self.possible = {self.first}  # those that it may have now
        self.row = self.first  # as far as its changes are checked
        self.story: collections.deque[str] = collections.deque(maxlen=16)  # for a report

    def fail(self, what: str) -> AssertionError:
        return AssertionError("\n    ".join([f"{self.name} {what}; it may be {sorted(self.possible)}", *self.story]))

    def choose_write(self, number: int) -> list[str]:
        is_unwieldy = len(self.possible) > VERSIONS_MAX or any(len(one.value) > DIGITS_MAX for one in self.possible)
        command = "SET" if is_unwieldy else random.choice(self.commands)
        return [command, *{"SET": [f"{number}00"], "APPEND": [str(random.randint(1, 9))]}.get(command, [])]

    def begin_write(self, number: int, words: Sequence[str]) -> dict[Version, object]:
        """The versions that it may make, with their replies. Others may see one before the writer has its reply."""
        effects = (effect(version.value, *words) for version in self.possible)
        made = {Version(number, value): reply for value, reply in effects if value or self.mode != NONE}
        self.versions += made
        self.possible.update(made)
        return made

    def end_write(self, made: dict[Version, object], reply: object) -> None:
        if isinstance(reply, Unsent) or resp.is_error(reply, *REFUSALS):
            self.possible.difference_update(made)
            self.versions = self.versions[:len(self.versions) - len(made)]
            if not self.possible:
                raise self.fail("has shown a write that was refused")
        elif not resp.is_error(reply):
            fitting = {version for version, right in made.items() if right in (None, reply)}
            if made and not fitting:
                raise self.fail(f"has answered a write with {reply!r}")
            self.possible = fitting | ({self.first} if self.mode == NONE else set())  # an eviction undoes it

    def begin_read(self) -> tuple[set[Version], int]:
        return set(self.possible), self.versions[-1].number

    def end_read(self, began: tuple[set[Version], int], value: str, where: str) -> None:
        """Only with write-behind does a read promise its value. A crash may undo an unanswered write-through."""
        possible, newest = began
        later = itertools.takewhile(lambda version: version.number > newest, reversed(self.versions))
        numbers = [version.number for version in (*possible, *later) if version.value == value]
        if not numbers:
            raise self.fail(f"is {value!r} in {where}, where it was one of {sorted(possible)} before the read")
        if self.mode == BEHIND:
            self.possible = {version for version in self.possible if version.number >= min(numbers)}

    def check_changes(self, values: Sequence[str]) -> None:
        """A change may be repeated or left out. Half of the keys get no DEL, so their rows must never go."""
        for value in values:
            written = [self.first] if self.mode == NONE else self.versions
            found = next((one for one in written if one.number >= self.row.number and one.value == value), None)
            if found is None:
                raise self.fail(f"has had the row {value!r} after {self.row}, which no later write explains")
            self.row = found


class Load:
    """`connect` makes a client that waits so many seconds for a reply. The keys have the hash tags in turn."""

    def __init__(self, database: Database, connect: Callable[[float], Router], tags: Sequence[str] = ("",),
                 pause: float = PAUSE_SECONDS) -> None:
        self.database, self.connect, self.pause = database, connect, pause
        self.keys = {mode: [Key(mode, f"{mode}:{tags[i % len(tags)]}{i}", str(i + 1) if i % 3 else "", i < KEYS // 2)
                            for i in range(KEYS)] for mode in MODES}
        database.sql("".join(f"""INSERT INTO "{key.mode}" VALUES ('{key.name}', '{key.first.value}');"""
                             for key in self.all_keys() if key.first.value))
        self.stopped = threading.Event()
        self.threads: list[threading.Thread] = []
        self.lock = threading.Lock()  # guards the keys, and all that follows
        self.numbers = itertools.count(1)
        self.counts: collections.Counter[str] = collections.Counter()
        self.problems: list[Exception] = []

    def all_keys(self) -> Iterator[Key]:
        return itertools.chain(*self.keys.values())

    def start(self) -> None:
        self.stopped.clear()
        writers = [(keys[i::WRITERS], True) for keys in self.keys.values() for i in range(WRITERS)]
        readers = [(keys, False) for keys in self.keys.values()]
        self.threads = [threading.Thread(target=self.work, args=client, daemon=True) for client in writers + readers]
        for thread in self.threads:
            thread.start()

    def stop(self) -> None:
        self.stopped.set()
        for thread in self.threads:
            thread.join()
        self.check_clients()

    def check_clients(self) -> None:
        if self.problems:
            raise self.problems[0]

    def work(self, keys: Sequence[Key], writes: bool) -> None:
        try:
            with contextlib.closing(self.connect(WAIT_SECONDS if writes else READ_SECONDS)) as router:
                while not self.stopped.wait(random.uniform(0, 2 * self.pause)):
                    (self.write if writes and random.random() < 0.6 else self.read)(router, random.choice(keys))
        except Exception as error:
            self.problems.append(error)
            self.stopped.set()

    def call(self, router: Router, key: Key, command: str, *arguments: str) -> Any:
        sent = time.time()
        reply = router.call_once(command, key.name, *arguments)
        if isinstance(reply, Unsent):
            return reply
        with self.lock:
            key.story.append(f"{time.strftime('%M:%S', time.localtime(sent))}.{int(sent % 1 * 1000):03} "
                             f"{' '.join([command, *arguments])}: {reply!r} after {time.time() - sent:.3f} s")
            if resp.is_error(reply) and not resp.is_error(reply, *REFUSALS, *DOUBTS):
                raise key.fail(f"has got {reply}")
        return reply

    def write(self, router: Router, key: Key) -> None:
        with self.lock:
            words = key.choose_write(number := next(self.numbers))
            made = key.begin_write(number, words)
        reply = self.call(router, key, *words)
        with self.lock:
            key.end_write(made, reply)
            self.counts[f"writes of mode {key.mode}"] += not resp.is_error(reply)
            self.counts["writes in doubt"] += resp.is_error(reply, *DOUBTS)

    def read(self, router: Router, key: Key) -> str | None:
        """None: it was not answered."""
        with self.lock:
            began = key.begin_read()
        if resp.is_error(reply := self.call(router, key, "GET")):
            return None
        with self.lock:
            key.end_read(began, value := (reply or b"").decode(), "the cache")
            self.counts["reads of stores"] += 1
        return value

    def await_writes(self) -> None:
        before = {name: self.counts[name] for name in (f"writes of mode {mode}" for mode in MODES)}
        until("each map takes writes",
              lambda: self.problems or all(self.counts[name] >= count + 5 for name, count in before.items()))
        self.check_clients()

    def check_rows(self, mode: str) -> dict[str, str]:
        """The table has all acknowledged writes. With write-through that holds at any moment."""
        with self.lock:
            reads = {key: key.begin_read() for key in self.keys[mode]}
        rows = self.database.table(mode)
        with self.lock:
            for key, began in reads.items():
                key.end_read(began, rows[key.name], "the database")
        return rows

    def check(self, servers: Sequence[Server]) -> None:
        """Stops the load. When the outboxes are empty, cache and database must agree."""
        self.check_rows(THROUGH)
        self.stop()
        for server, mode in itertools.product(servers, MODES):
            until(f"{server.name} has no outbox for {mode}:*", lambda: not facts(server, f"{mode}:*")["outbox-keys"])
        rows = {**self.check_rows(THROUGH), **self.check_rows(BEHIND)}
        changes = self.database.rows("WITH new AS (DELETE FROM changes RETURNING *) "
                                     "SELECT id, body FROM new ORDER BY number")
        with contextlib.closing(self.connect(WAIT_SECONDS)) as router:
            for key in self.all_keys():
                key.check_changes([value for name, value in changes if name == key.name])
                if (value := self.await_value(router, key)) != rows.get(key.name, value):
                    raise key.fail(f"is {value!r} in the cache, and {rows[key.name]!r} in the database")

    def await_value(self, router: Router, key: Key) -> str | None:
        value = None

        def is_answered() -> bool:
            nonlocal value
            return (value := self.read(router, key)) is not None

        until(f"{key.name} can be read", is_answered)
        return value


@contextlib.contextmanager
def signalled(pids: Iterable[int], number: int) -> Iterator[None]:
    """SIGCONT follows. These are no children of the test, so they may end at any time."""
    def send(pid: int, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)

    with contextlib.ExitStack() as endings:
        for pid in pids:
            endings.callback(send, pid, signal.SIGCONT)
            send(pid, number)
        yield


def store_programs(node: Server) -> Iterator[int]:
    for thread in pathlib.Path(f"/proc/{node.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            yield from map(int, (thread / "children").read_text(encoding="ascii").split())
