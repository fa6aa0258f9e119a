"""RENAME, RENAMENX and MOVE of small and large values: in the log, at replicas, and during slot migrations.

--peers names the programs of the replicas: `cobnut`, `redis` (Debian's redis-server 7.0), `valkey`, or a path.
"""
import itertools
import pathlib
import random
import subprocess
from collections.abc import Sequence

from tests.harness import HOST, Client, Fixture, Runner, Server, Suite, programs, until
from tests.harness.cluster import Cluster
from tests.harness.marks import smoke
from tests.harness.migrations import moves
from tests.harness.migrations.gate import Gate
from tests.harness.resp import is_error
from tests.harness.runner import named
from tests.harness.slots import tag_of
from tests.harness.values import await_sync, digest

DEBUG = ["--enable-debug-command", "yes", "--save", ""]
LOGGED = [*DEBUG, "--appendonly", "yes", "--appendfsync", "always"]
LARGE = "x" * 20_000  # the log gets the rename of such a value, and a smaller value whole
NAMES = [f"key:{number}" for number in range(24)]


class Shuffler:
    """Moves values of all sizes among some names, and changes them on the way."""

    def __init__(self, client: Client, names: Sequence[str] = NAMES, databases: int = 3) -> None:
        self.client, self.names, self.databases = client, names, databases
        self.dice, self.numbers = random.Random(44), itertools.count()

    def request(self) -> Sequence[object]:
        name, other = self.dice.sample(self.names, 2)
        number, database = next(self.numbers), self.dice.randrange(self.databases)
        choices = [("RENAME", name, other), ("RENAMENX", name, other), ("RENAMENX", other, name),
                   ("APPEND", name, number), ("RPUSH", name, number), ("HSET", name, number, LARGE),
                   ("SETRANGE", name, len(LARGE), number), ("PEXPIREAT", name, 33_000_000_000_000 + number)]
        if self.databases > 1:
            choices += [("MOVE", name, database), ("SELECT", database), ("SWAPDB", 0, database)]
        return self.dice.choice(choices)

    def run(self, steps: int) -> None:
        """Each step is a pipeline, and every other one a transaction."""
        for step in range(steps):
            requests = [self.request() for _ in range(8)]
            self.client.call_all([("MULTI",), *requests, ("EXEC",)] if step % 2 else requests)


def start(fixture: Fixture, flags: Sequence[object], program: str = "") -> Server:
    return fixture.add(Server(program or fixture.binary, flags, name=fixture.next_name(), parent=fixture.folder))


def restart(server: Server, threads: int) -> None:
    server.kill()
    server.flags += ["--threads", str(threads)]
    server.start()


def log_files(server: Server) -> list[pathlib.Path]:
    return sorted(pathlib.Path(server.folder, "log").glob("*.log"), key=lambda path: int(path.stem))


def renames_in(server: Server) -> list[str]:
    """The lines that --dump-log prints for the records of renames."""
    dumps = (subprocess.check_output([server.program, "--dump-log", path], text=True) for path in log_files(server))
    return [line for dump in dumps for line in dump.splitlines() if "RENAME: the value of" in line]


def is_compacting(server: Server) -> bool:
    info = server.info("persistence")
    return "1" in (info["aof_rewrite_in_progress"], info["aof_rewrite_scheduled"])


def pair(fixture: Fixture, peer: str, flags: Sequence[object] = DEBUG) -> tuple[Server, Server]:
    """A master and its replica, which has synced and gets each change at once."""
    master = start(fixture,
                   [*DEBUG, "--threads", 4, "--repl-diskless-sync-delay", 0, "--repl-ping-replica-period", 3600])
    replica = start(fixture, flags, peer)
    master.await_listening()
    replica.order("REPLICAOF", HOST, master.port)
    await_sync(master, replica)
    return master, replica


def await_replica(client: Client) -> None:
    until("the replica has all", lambda: client.call("WAIT", 1, 1000) == 1)


# -- the log

@smoke
def restarts(fixture: Fixture) -> None:
    """a start brings the same keys back with any number of threads, and so does DEBUG LOADAOF"""
    server = start(fixture, [*LOGGED, "--threads", 4])
    for threads in (1, 3, 2, 4):
        Shuffler(fixture.connect(server)).run(60)
        before = digest(server)
        restart(server, threads)
        assert digest(server) == before, f"with {threads} threads"
    server.order("DEBUG", "LOADAOF")
    assert digest(server) == before


def record_in_log(fixture: Fixture) -> None:
    """only the rename of a large value has a record of its own, and the tools read it"""
    server = start(fixture, LOGGED)
    client = fixture.connect(server)
    client.ok("SET a small", "RENAME a b")
    assert client.call("MOVE", "b", 1) == 1
    assert client.call_all([("SET", "a", LARGE), ("RENAME", "a", "b")]) == [b"OK", b"OK"]
    server.terminate()
    newest = log_files(server)[-1]
    assert newest.stat().st_size < len(LARGE) * 3 / 2
    assert renames_in(server) == ['  RENAME: the value of "a" goes to "b" in database 0']
    subprocess.run([fixture.binary, "--check-log", newest.parent], stdout=subprocess.DEVNULL, check=True)


def failed_start(fixture: Fixture) -> None:
    """a thread that fails leaves no other one waiting, and a MOVE to a missing database is never skipped"""
    server = start(fixture, [*LOGGED, "--threads", 4])
    client = fixture.connect(server)
    assert client.call_all([("SET", "far", LARGE), ("MOVE", "far", 9), ("SET", NAMES[0], LARGE)])[1] == 1
    client.ok(*(f"RENAME {name} {other}" for name, other in itertools.pairwise(NAMES)))
    server.terminate()
    server.flags += ["--databases", "4", "--log-corrupt", "skip"]
    server.start()
    assert server.await_exit() == 1
    assert "it uses database 9, but there are only 4" in server.log()


def compactions(fixture: Fixture) -> str:
    """values that move during a compaction are there when the old files have gone"""
    server = start(fixture, [*LOGGED, "--threads", 4])
    with server.connect() as client:
        client.ok("SELECT 5", "DEBUG POPULATE 20000")  # so that a compaction outlasts many renames
    steps = 0
    for threads in (2, 3, 4):
        shuffler = Shuffler(fixture.connect(server))
        shuffler.run(20)
        oldest = log_files(server)[0]
        assert not is_error(server.ask("BGREWRITEAOF"))
        while oldest.exists() or is_compacting(server):
            shuffler.run(2)
            steps += 2
        before = digest(server)
        restart(server, threads)
        assert digest(server) == before, f"with {threads} threads"
    return f"{steps} pipelines during compactions"


@smoke
def maps(fixture: Fixture) -> None:
    """a start and a replica have the TTLs of maps, and only the replica has keys without persistence"""
    master, replica = pair(fixture, fixture.binary)
    client = fixture.connect(master)
    client.ok("MAP.SET timed:* ttl 1000s", "MAP.SET cache:* persistence no", "CONFIG SET appendonly yes",
              "CONFIG SET appendfsync always")
    until("the log holds all keys", lambda: not is_compacting(master))
    Shuffler(client, [f"{prefix}:{number}" for prefix in ("timed", "cache", "key") for number in range(6)], 1).run(100)
    await_replica(client)
    assert digest(replica) == digest(master)
    assert replica.ask("KEYS", "cache:*")
    replica.order("REPLICAOF", "NO", "ONE")
    replica.ask("DEL", *replica.ask("KEYS", "cache:*"))
    master.flags += LOGGED
    restart(master, 3)
    assert digest(master) == digest(replica)
    for key in master.ask("KEYS", "timed:*"):
        assert master.ask("PEXPIRETIME", key) == replica.ask("PEXPIRETIME", key) > 0


# -- replicas

def log_of_replica(fixture: Fixture) -> None:
    """a replica writes the renames to its own log, and goes on with a partial resync"""
    master, replica = pair(fixture, fixture.binary, [*LOGGED, "--threads", 2])
    until("the replica's log holds all keys", lambda: not is_compacting(replica))
    client = fixture.connect(master)
    Shuffler(client).run(60)
    await_replica(client)
    replica.terminate()
    assert renames_in(replica)
    replica.flags += ["--threads", "3", "--replicaof", HOST, str(master.port)]
    replica.start()
    await_sync(master, replica)
    assert digest(replica) == digest(master)
    assert master.info("stats")["sync_full"] == "1"


def replica_events(fixture: Fixture, peer: str) -> None:
    """a replica runs the commands themselves, sends their events, and stays equal"""
    master, replica = pair(fixture, peer, [*DEBUG, "--notify-keyspace-events", "Eg"])
    client, listener = fixture.connect(master), fixture.connect(replica)
    listener.call("PSUBSCRIBE", "__keyevent@*")
    for value in ("small", LARGE):
        client.call_all([("SELECT", 2), ("SET", "a", value), ("RENAME", "a", "b"), ("RENAMENX", "b", "c"),
                         ("MOVE", "c", 7), ("SELECT", 7), ("DEL", "c")])
        events = [b" ".join(listener.read()[2:]).decode().removeprefix("__keyevent@") for _ in range(7)]
        assert events == ["2__:rename_from a", "2__:rename_to b", "2__:rename_from b", "2__:rename_to c",
                          "2__:move_from c", "7__:move_to c", "7__:del c"], events
    assert "cmdstat_renamenx" in replica.info("commandstats")
    listener.close()
    Shuffler(client).run(60)
    await_replica(client)
    assert digest(replica) == digest(master)
    assert "CRITICAL" not in replica.log()


def million_members(fixture: Fixture) -> str:
    """the rename of a sorted set with 1M members sends under 200 bytes to a replica of Redis"""
    master, replica = pair(fixture, programs.redis_server())
    client = fixture.connect(master)
    for first in range(0, 1_000_000, 5000):
        assert client.call("ZADD", "building", *(number for number in range(first, first + 5000) for _ in "sm")) == 5000
    await_replica(client)
    before = int(replica.info("replication")["slave_repl_offset"])
    client.ok("RENAME building ranking")
    await_replica(client)
    sent = int(replica.info("replication")["slave_repl_offset"]) - before
    assert replica.ask("ZCARD", "ranking") == 1_000_000 and not replica.ask("EXISTS", "building")
    assert sent < 200, sent
    return f"{sent} bytes, with those of WAIT"


# -- slot migrations

def migrations(cluster: Cluster) -> str:
    """values that move while the walk is between their names arrive once"""
    source, target = cluster.form_groups([range(0, 8000), range(8000, 16384)], [])
    names = [tag_of(5) + name for name in NAMES]
    source.order("DEBUG", "POPULATE", 100_000, tag_of(5) + "filler")  # so that the walk outlasts many renames
    gate = Gate(cluster, target)
    gate.close_at("SNAPSHOT-EOF")
    shuffler = Shuffler(cluster.connect(source), names, 1)
    shuffler.run(20)
    moves.begin(source, target)
    steps = 0
    while not gate.held:
        shuffler.run(2)
        steps += 2
    shuffler.run(4)
    wanted = source.ask("DEBUG", "DIGEST-VALUE", *names)
    gate.open()
    moves.await_end(cluster, source, b"success")
    assert len(set(wanted)) > 2 and target.ask("DEBUG", "DIGEST-VALUE", *names) == wanted
    return f"{steps} pipelines during the walk"


def evicted_at_target(cluster: Cluster) -> None:
    """both keys of a rename are sent again if the target has evicted the source"""
    source, target = cluster.form_groups([range(0, 8000), range(8000, 16384)], [])
    old, new = tag_of(5) + "old", tag_of(5) + "new"
    source.order("SET", old, LARGE, "EX", 9000)
    gate = Gate(cluster, target)
    gate.close_at("SNAPSHOT-EOF")
    moves.begin(source, target)
    gate.wait()
    until("the target has the key", lambda: moves.keys_in_slots(target) == 1)
    target.order("MAP.SET", tag_of(5) + "old*", "max-size", "1kb", "eviction", "lru")
    until("the target has evicted it", lambda: moves.keys_in_slots(target) == 0)
    target.ask("MAP.DEL", tag_of(5) + "old*")
    source.order("RENAME", old, new)
    assert source.ask("RPUSH", old, "another value") == 1
    gate.open()
    moves.await_end(cluster, source, b"success")
    assert target.ask("GET", new) == LARGE.encode()
    assert target.ask("LRANGE", old, 0, -1) == [b"another value"]


def cluster_of(binary: str, folder: str) -> Cluster:
    cluster = Cluster([binary], folder)
    cluster.flags += DEBUG
    return cluster


IN_CLUSTER = named([migrations, evicted_at_target])
SCENARIOS = named([restarts, record_in_log, failed_start, compactions, maps, log_of_replica, replica_events,
                   million_members]) | IN_CLUSTER
SUITE = Suite(__doc__, SCENARIOS, seconds=12)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--peers", nargs="+", default=["cobnut", "redis"], metavar="PROGRAM")
    options = runner.parse()
    peers = programs.available(options.peers, options.binary)
    cases = [case for case in runner.cases(cluster_of) if case.title in IN_CLUSTER]
    for case in runner.cases():
        if case.scenario is replica_events:
            cases += [case._replace(title=f"{case.title} with {programs.version(peer)}", arguments=[peer])
                      for peer in peers]
        elif case.title not in IN_CLUSTER:
            cases.append(case)
    return runner.run(cases)
