"""The judge: a cluster follows PostgreSQL under load, while one fault comes after the other."""
import contextlib
import random
import signal
import threading
import time
import traceback
from collections.abc import Callable, Iterator

from tests.harness import WAIT_SECONDS, programs, until, within
from tests.harness.backups.grid import Grid, Shape
from tests.harness.backups.operations import Migrations
from tests.harness.backups.resharding import finish_open_slots
from tests.harness.cluster import Node
from tests.harness.marks import long
from tests.harness.requests import fields_of
from tests.harness.resp import is_error
from tests.harness.stores import signalled

from .database import Database
from .faults import all_faults
from .ledger import BOUND_SECONDS, FILLED, TABLES, USED_SLOTS, WRITTEN, Ledger, keys_in, read_of
from .readers import BUSY_READS, NEAR_READS, READS, SYNCS, NearReader, Reader
from .writers import BUSY_WRITES, Filler, HitCounter, Writer

SHAPE = Shape(masters=3, followed=[0, 1, 2], backups=1)
NODE_TIMEOUT_MS = 3000  # a pause can outlast the bound with a failover, or without one
FAULT_BOUNDS = [0.2, 1.3, 1.3, 2.5]  # how long faults last
CALM_BOUNDS = 1.3  # between two faults, so that the next reset hides no key that the last fault has left stale
WRITE_PAUSE_SECONDS, READ_PAUSE_SECONDS = 0.12, 0.04
# The full load on six sanitized nodes takes all processors. Logins at PostgreSQL then time out, and each new attempt
# adds to the load. So the pauses are longer by this factor, and the store gets more time. The bound stays.
SLOWDOWN = {"": 1, "asan": 2, "tsan": 4}
SANITIZED_FIELDS = " store-timeout 20s"
MIGRATING_SHARE = 0.4  # of the faults
HITS, REPORTS = "hits", "reported keys"
# Each of these counts must grow after each fault.
WORK = [READS, NEAR_READS, BUSY_READS, BUSY_WRITES, SYNCS, HITS, REPORTS, "upserts", "fills"]


class Trial:
    def __init__(self, grid: Grid, seed: int, max_stale: str = f"{BOUND_SECONDS}s") -> None:
        self.grid, self.chance = grid, random.Random(seed)
        self.database, self.ledger = Database(grid.endings), Ledger()
        self.figures: dict[tuple[int, str], int] = {}  # the last that each process has shown
        self.crashes: list[str] = []
        self.sanitizer = programs.sanitizer(grid.binary)
        for table in TABLES:
            grid.own_flags += ["--map", f"{table}:* {self.database.fields(table)} follow yes max-stale {max_stale} "
                                        "store-absent-ttl 1h" + (SANITIZED_FIELDS if self.sanitizer else "")]
        grid.own_flags += ["--min-free-disk", "0"]
        grid.build(SHAPE, disk="everysec")
        self.writers = {table: Writer(grid, self.ledger, self.database.session(), table, self.chance.random())
                        for table in TABLES}
        self.faults = all_faults(grid, self.database, random.Random(self.chance.random()))
        self.migrations = Migrations(grid, USED_SLOTS, self.chance)

    @contextlib.contextmanager
    def under_load(self) -> Iterator[None]:
        def repeat(step: Callable[[], None], pause: float) -> None:
            while not ended.wait(random.expovariate(1 / pause) * SLOWDOWN[self.sanitizer]):
                try:
                    with contextlib.suppress(OSError):
                        step()
                except Exception:
                    self.crashes.append(traceback.format_exc())

        filler = Filler(self.grid, self.ledger, self.database.session(), self.chance.random())
        steps = [(filler.step, READ_PAUSE_SECONDS), (HitCounter(self.grid, self.ledger).step, WRITE_PAUSE_SECONDS)]
        steps += [(writer.step, WRITE_PAUSE_SECONDS) for writer in self.writers.values()]
        steps += [(kind(self.ledger, node, self.chance.random()).step, READ_PAUSE_SECONDS)
                  for node in self.grid.nodes for kind in (Reader, NearReader)]
        ended, threads = threading.Event(), [threading.Thread(target=repeat, args=each, daemon=True) for each in steps]
        for thread in threads:
            thread.start()
        try:
            self.await_health()
            yield
        finally:
            ended.set()
        until("the load has ended", lambda: not any(thread.is_alive() for thread in threads))

    def fault_names(self, text: str) -> Iterator[str]:
        """None repeats before all have come."""
        names = [name for name in self.faults if text in name]
        assert names, f"none of the faults has `{text}` in its name: {', '.join(self.faults)}"
        while True:
            yield from self.chance.sample(names, len(names))

    def play_round(self, fault: str) -> None:
        self.choose_way_to_write()
        group, seconds = self.chance.choice(self.grid.groups), self.chance.choice(FAULT_BOUNDS) * BOUND_SECONDS
        self.grid.note(f"one of the {fault} for {seconds} s; the group is that of {group[0].name}")
        with self.migrating() if self.chance.random() < MIGRATING_SHARE else contextlib.nullcontext():
            with self.faults[fault](group):
                time.sleep(seconds)
            self.grid.note("the fault has ended")
        self.ledger.count(fault)
        self.await_health()

    def choose_way_to_write(self) -> None:
        """A write that an outbox still holds would take a later version of SQL back."""
        with self.writers[WRITTEN].lock:
            self.await_empty_outboxes()
            self.writers[WRITTEN].uses_cache = self.chance.random() < 0.5

    @contextlib.contextmanager
    def migrating(self) -> Iterator[None]:
        ways = {"atomically": self.migrations.atomically, "key by key": self.migrations.key_by_key}
        way = self.chance.choice(list(ways))
        groups = {slot: set(self.grid.group_of(self.grid.owner_of(slot))) for slot in USED_SLOTS}
        with self.migrations.running(ways[way]):
            yield
        finish_open_slots(self.grid)
        for slot, group in groups.items():
            if self.grid.owner_of(slot) not in group:
                self.ledger.count(f"slots migrated {way}")

    def await_health(self) -> None:
        """Each master has its streams again, no other slot is left, and each kind of client gets work done."""
        def follows() -> bool:
            return sum(figure(node, table, "following") for node in self.grid.nodes for table in TABLES) == streams

        def idle() -> list[str]:
            self.check()
            self.count_figures()
            return [what for what in WORK if self.ledger.counts[what] == before[what]]

        streams = SHAPE.masters * len(TABLES)
        self.grid.await_rest()
        until("each master follows each table", follows, pause=0.3)
        self.database.await_slots(SHAPE.masters)
        self.grid.note("all streams are there")
        self.count_figures()
        before = self.ledger.counts.copy()
        time.sleep(CALM_BOUNDS * BOUND_SECONDS)
        assert within(WAIT_SECONDS, lambda: not idle(), pause=0.3), f"there are no more {idle()}"

    def count_figures(self) -> None:
        for node in self.grid.nodes:
            shown = {HITS: int(node.info("stats")["keyspace_hits"]),
                     REPORTS: sum(figure(node, table, "invalidations") for table in TABLES),
                     "resets": sum(figure(node, table, "resets") for table in TABLES)}
            for what, count in shown.items():
                self.ledger.counts[what] += count - self.figures.get((node.pid, what), 0)
                self.figures[node.pid, what] = count

    def check(self) -> None:
        assert not self.crashes, self.crashes[0]
        self.ledger.check()

    def compare_with_rows(self, table: str) -> None:
        def is_compared(slot: int) -> bool:
            keys = keys_in(table, slot)
            with contextlib.suppress(ConnectionError), self.grid.owner_of(slot).connect() as client:
                synced, values = client.call_all([("MAP.SYNC", f"{table}:*"), read_of(keys)])
                if not is_error(synced) and not is_error(values):
                    for key, value in zip(keys, values, strict=True):
                        assert value == rows.get(key) or (value is None and table == FILLED), (key, value, rows)
                    return True
            return False

        rows = self.database.rows(table)
        for slot in USED_SLOTS:
            until(f"slot {slot} is served", lambda: is_compared(slot))

    def finish(self) -> None:
        self.check()
        self.await_empty_outboxes()
        for table in TABLES:
            self.compare_with_rows(table)
        self.grid.kill(self.grid.groups[0][0])
        for node in self.grid.present():
            self.grid.shut_down(node)
        self.database.await_slots(0)

    def await_empty_outboxes(self) -> None:
        until("all outboxes are empty",
              lambda: not any(figure(node, WRITTEN, "outbox-keys") for node in self.grid.nodes))


def figure(node: Node, table: str, name: str) -> int:
    """A master that may have lost its slots closes its clients, so it is asked twice."""
    with contextlib.suppress(ConnectionError):
        return fields_of(node.ask("MAP.STORE", f"{table}:*"))[name]
    return fields_of(node.ask("MAP.STORE", f"{table}:*"))[name]


def judge(grid: Grid, seed: int, seconds: int, fault_text: str) -> str:
    """no read of a cluster is staler than the bound or than MAP.SYNC, while each process is killed and paused"""
    trial = Trial(grid, seed)
    with trial.under_load():
        faults, end = trial.fault_names(fault_text), time.monotonic() + seconds
        while time.monotonic() < end:
            trial.play_round(next(faults))
    trial.finish()
    return f"the stalest read was {trial.ledger.stalest_seconds:.3f} s of {BOUND_SECONDS} behind; {trial.ledger.counts}"


@long
def judge_can_fail(grid: Grid) -> str:
    """the judge finds stale reads and near caches, if the streams stall and the servers have a longer bound"""
    trial = Trial(grid, seed=0, max_stale="1h")
    with trial.under_load(), signalled(trial.database.walsenders(), signal.SIGSTOP):
        # Busy keys stay fresh without a stream, since they are loaded again after each batch.
        until("both kinds of reads are found stale", lambda: trial.ledger.findings.keys() >= {READS, NEAR_READS})
    return trial.ledger.findings[READS][0]
