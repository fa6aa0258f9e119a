"""Writes of every kind while compactions run, against the twin."""
import time

from tests.harness import until
from tests.harness.fixtures.log import LogFixture
from tests.harness.fixtures.maps import HOUR_MS
from tests.harness.loads.all_types import DATABASES, KEYS, WRITES, key_of
from tests.harness.marks import smoke
from tests.harness.requests import Request, fill, lines, run
from tests.harness.runner import Counts
from tests.harness.twins import ROUNDS_MAX, Twins, contents, ripe_twins

EVENTS = 40  # of a history
BALLAST_KEYS = 20_000  # with them a walk outlasts some requests
BALLAST = "for i = 1, tonumber(ARGV[1]) do redis.call('SET', 'ballast:' .. i, i) end"


class History(Twins):
    """Of three seeds in a row, one has only small keys, one has ballast, and one has large values."""

    def __init__(self, fixture: LogFixture, seed: int) -> None:
        super().__init__(fixture, fixture.logged(), seed)
        self.dice = self.load.dice
        self.has_ballast, self.has_large_values = seed % 3 == 1, seed % 3 == 2
        self.load.has_modules = self.has_ballast or self.has_large_values
        self.counts = Counts()
        if self.has_ballast or self.has_large_values:
            self.node.set_file_bytes(64 << 10)

    def fill(self) -> None:
        super().fill()
        if self.has_ballast:
            self.send([("SELECT", len(DATABASES)), ("EVAL", BALLAST, 0, BALLAST_KEYS)])
        for _ in range(4 * self.has_large_values):
            self.send(self.load.large_value())

    def is_compacting(self) -> bool:
        return "aof_rewrite_in_progress:1" in self.client.text("INFO persistence")

    def play(self, event: str) -> None:
        """Most events fall into a compaction."""
        if self.dice.random() < 0.8:
            percentage = self.dice.choice([0, 100, 300])  # the higher, the more garbage may stay
            begin = "LOG-COMPACT" if self.dice.random() < 0.7 else f"LOG-STEP {int(2 ** self.dice.uniform(11, 21))}"
            self.client.ok(f"CONFIG SET auto-aof-rewrite-percentage {percentage}", f"DEBUG {begin}")
            self.write(self.dice.randrange(4))
        self.counts["events in a compaction"] += self.is_compacting()
        getattr(self, event)()

    # -- the events

    def burst(self) -> None:
        self.write(30)

    def swap(self) -> None:
        self.send([self.load.swap()])

    def flush_database(self) -> None:
        self.send([self.load.select(), ("FLUSHDB", self.dice.choice(["SYNC", "ASYNC"]))])

    def flush_all(self) -> None:
        self.send([("FLUSHALL", self.dice.choice(["SYNC", "ASYNC"]))])
        self.write(10)
        if self.dice.random() < 0.5:
            self.kill()
        self.fill()

    def expire(self) -> None:
        """Some keys expire in a moment: by themselves, or while the server is down."""
        keys = [key_of(kind, self.dice.randrange(KEYS)) for kind in WRITES]
        select, deadline = self.load.select(), int(time.time() * 1000) + 20
        run(self.twins_client, [select, ("DEL", *keys)])
        run(self.client, [select, *(("PEXPIREAT", key, deadline) for key in keys)])
        if is_down := self.dice.random() < 0.3:
            self.node.kill()
        until("the deadline has passed", lambda: time.time() * 1000 > deadline + 1)
        if is_down:
            self.kill()
        run(self.client, [select, ("EXISTS", *keys)])

    def evict(self) -> None:
        """Under a limit of one byte, both lose every key that has a TTL and no protection."""
        def can_evict(keys: dict[str, object]) -> bool:
            return any(b",-1," not in pair[1] and b"NO-EVICT" not in pair[1]
                       for pair in keys.values() if isinstance(pair, tuple))

        self.send(lines("CONFIG SET maxmemory-policy volatile-lru maxmemory 1"))
        for server in (self.node, self.twin):
            until(f"{server.name} has evicted all that it may", lambda: not can_evict(contents(server)))
        self.send(lines("CONFIG SET maxmemory 0"))

    def reload(self) -> None:
        self.client.ok("DEBUG LOADAOF")
        self.check("after DEBUG LOADAOF")

    def rewrite(self) -> None:
        self.client.call("BGREWRITEAOF")
        self.write(5)

    def settle(self) -> None:
        self.node.verify()

    def kill(self) -> None:
        self.restart(self.node.kill)
        self.counts["starts"] += 1
        self.counts["starts with kept and older files"] += self.has_generations()

    def stop(self) -> None:
        self.node.terminate()
        self.kill()


WEIGHTS = {"burst": 20, "age": 20, "swap": 8, "flush_database": 2, "flush_all": 1, "fill": 3, "expire": 4, "evict": 2,
           "reload": 2, "rewrite": 1, "settle": 12, "kill": 8, "stop": 3}


def random_history(fixture: LogFixture, seed: int) -> Counts:
    """writes, swaps, flushes, expiry, eviction, kills and stops at random moments of compactions"""
    history = History(fixture, seed)
    history.fill()
    history.ripen()
    events = history.dice.choices(list(WEIGHTS), list(WEIGHTS.values()), k=EVENTS)
    # What a flush has left may fit into one file, which no compaction would keep.
    for number, event in enumerate([*events, "kill", "fill", "ripen", "kill"]):
        try:
            history.play(event)
        except AssertionError as error:
            error.add_note(f"in {event}, after {' '.join(events[:number])}")
            raise
    return history.counts


def for_each_key(template: str) -> list[Request]:
    """K is a key of database 0, and O its neighbour."""
    return [[{"K": key_of(kind, number), "O": key_of(kind, number - 1)}.get(word, word) for word in template.split()]
            for kind in WRITES for number in range(1, KEYS)]


def test_copies_go_stale(fixture: LogFixture) -> None:
    """keys change, move and go when a compaction has copied them to a kept file, and has not ended yet"""
    disk = fixture.watched_disk()
    twins = ripe_twins(fixture)
    for requests in (lines("SWAPDB 0 1"), lines("FLUSHDB"), lines("FLUSHALL"), for_each_key("DEL K"),
                     for_each_key("RENAME K O"), [*lines("SELECT 1; FLUSHDB; SELECT 0"), *for_each_key("MOVE K 1")],
                     [*for_each_key("STICK K"), *for_each_key("PEXPIREAT K 4102444800000")],
                     [("MULTI",), *for_each_key("RENAME K O"), ("SWAPDB", 0, 2), *for_each_key("DEL O"), ("EXEC",)]):
        with twins.amid_compaction(disk):
            twins.send([("SELECT", 0), *requests])
        twins.node.verify()
        twins.restart(twins.node.kill)
        twins.fill()
        twins.node.compact_generations()


@smoke
def test_deadlines(fixture: LogFixture) -> None:
    """a start after the deadline in a key's old record keeps the key if it has lost its TTL since"""
    clock = fixture.clock()
    twins = Twins(fixture, fixture.logged())
    deadline = int(time.time() * 1000) + HOUR_MS
    keys = [f"timed:{number}" for number in range(200)]
    for key in keys:
        twins.send([*twins.load.step(), ("SELECT", 9), ("SET", key, key, "PXAT", deadline)])
    twins.ripen()
    twins.send([("SELECT", 9), *(("PERSIST", key) for key in keys[::2])])
    run(twins.twins_client, [("DEL", *keys[1::2])])
    twins.node.kill()
    clock.set(7200)
    twins.restart(twins.node.kill)
    twins.go_on()


@smoke
def test_automatic(fixture: LogFixture) -> str:
    """compactions that begin by themselves leave cold data where it is, and the log stays small"""
    node = fixture.logged("--auto-aof-rewrite-min-size", "10kb")
    twins = Twins(fixture, node)
    for client in (twins.client, twins.twins_client):
        client.ok("SELECT 9")
        for batch in range(20):
            fill(client, f"cold:{batch}:", 20, "c" * 100)
    twins.fill()

    def ends_during_aging(ended: int) -> bool:
        twins.age()
        return node.figure("aof_rewrites") > ended

    had_generations = False
    for _ in range(ROUNDS_MAX):
        ended = node.figure("aof_rewrites")
        until("a compaction has begun and ended by itself", lambda: ends_during_aging(ended))
        had_generations |= twins.has_generations()
        if had_generations and ended >= 8:
            break
    assert had_generations, node.generations()
    node.order("CONFIG", "SET", "auto-aof-rewrite-min-size", "1gb")
    for _ in range(3):  # a file is chosen only when a walk has seen it and the stream begins after it
        node.compact_generations()
    size, living = node.figure("aof_current_size"), node.figure("cobnut_log_living_bytes")
    assert size < 3 * living, f"the log has {size} bytes for {living} of live data"
    twins.restart(node.kill)
    return f"{size} bytes for {living} of live data"


def test_figures(fixture: LogFixture) -> None:
    """INFO agrees with the files; BGREWRITEAOF leaves no kept or older file"""
    twins = ripe_twins(fixture)
    node = twins.node
    for _ in range(3):
        node.compact_generations()
    files = node.generations()
    size = sum(path.stat().st_size for paths in files for path in paths)
    living, written = node.figure("cobnut_log_living_bytes"), node.figure("cobnut_log_written_bytes")
    assert node.figure("cobnut_log_kept_files") == len(files.kept)
    assert node.figure("cobnut_log_files") == sum(map(len, files))
    assert node.figure("aof_current_size") == size == living + node.figure("cobnut_log_dead_bytes")
    assert written > size and float(node.info("persistence")["cobnut_log_write_amplification"]) > 1
    node.compact()
    files = node.generations()
    assert not files.kept and not files.older, f"BGREWRITEAOF has left {files}"
    assert 0.5 < living / node.figure("aof_current_size") < 1.5, "live data is about what a full compaction writes"
    assert node.figure("cobnut_log_written_bytes") >= written + living // 2
    twins.go_on()
