"""Which replies wait while the disk or the backup is held. The keys that a request really touches decide.

All keys have one hash tag, so they share a shard, and a slot in a cluster.
"""
import contextlib
from collections.abc import Callable, Sequence

from tests.harness import Client, until, within
from tests.harness.resp import as_text, is_error

from .functions import load_functions
from .stage import DISK_HANGS, DURABLE, MapNode, Request, Stage, lines, run
from .ways import block

Hold = Callable[[], contextlib.AbstractContextManager[None]]
QUIET_SECONDS = 0.1  # a reply that has not come after so long counts as waiting

KEYS = "SET @weak 1; SET @safe 1; SET @plain 1; DEL @weakList @safeList; RPUSH @weakList a b; RPUSH @safeList a b"
WRITES_WEAK, WRITES_SAFE = "redis.call('INCR','@weak')", "redis.call('INCR','@safe')"
ANSWERED = ["INCR @weak", "GET @weak", "GET @weakAbsent", "MSET @weak 1 @weakOther 2", "DEL @weakOther",
            "EXPIRE @weak 1000", "LMOVE @weakList @weakList LEFT RIGHT", "MULTI; INCR @weak; GET @weakOther; EXEC",
            f"EVAL {WRITES_WEAK} 1 @weak", f"EVAL {WRITES_WEAK} 2 @weak @safe", f"EVAL {WRITES_WEAK} 1 @safe",
            "FCALL add 2 @weak @safe", f"MULTI; EVAL {WRITES_WEAK} 1 @safe; EXEC"]
WRITES_THAT_WAIT = ["INCR @safe", "INCR @plain", "DEL @safe", "MSET @safe 1 @weak 1", "MSET @weak 1 @safe 1",
                    "RENAME @safe @weak", "RENAME @weak @safe", "LMOVE @safeList @weakList LEFT LEFT",
                    "MULTI; INCR @safe; INCR @weak; EXEC", "MULTI; INCR @weak; INCR @safe; EXEC",
                    f"EVAL {WRITES_SAFE} 1 @weak", f"EVAL {WRITES_SAFE}{WRITES_WEAK} 1 @weak",
                    "MAP.FCALL add MATCH @safe", "MAP.CLEAR safe:*", "FLUSHALL"]
# They would show that @safe has changed, or that @safeList is gone.
READS_THAT_WAIT = ["GET @safe", "EXISTS @safeList", "MGET @weak @safe", "COPY @safe @weakCopy REPLACE",
                   "KEYS *", "MULTI; GET @safe; GET @weak; EXEC", "EVAL return(redis.call('GET','@safe')) 1 @weak",
                   "EVAL return(redis.call('EXISTS','@safeList')) 1 @weak", "MAP.ENTRY @safeList",
                   "MAP.FCALL get MATCH @safe"]


def with_keys(text: str) -> str:
    return text.replace("@weak", "weak:{a}").replace("@safe", "safe:{a}").replace("@plain", "{a}")


def requests_of(text: str) -> list[Request]:
    return lines(with_keys(text))


class Probe:
    """Sends requests to a server that has the maps weak:* and safe:*."""

    def __init__(self, scene: Stage, node: MapNode, hold: Hold) -> None:
        self.node, self.hold = node, hold
        self.client = scene.connect(node)
        load_functions(node)

    def send(self, text: str) -> Client:
        """Returns the new connection, on which only the last reply is outstanding."""
        client = self.node.client()
        *first, last = requests_of(text)
        run(client, first)
        client.send_requests([last])
        return client

    def check_answered(self, texts: Sequence[str]) -> None:
        for text in texts:
            with self.send(text) as client:
                until(f"{text} is answered", client.has_input, seconds=20)
                assert not is_error(reply := client.read()), f"{text}: {reply}"

    def check_waiting(self, texts: Sequence[str], earlier: str = "", meanwhile: Sequence[str] = ()) -> None:
        """`earlier` is a transaction that another client sends first. `meanwhile` are answered during the hold."""
        run(self.client, requests_of(KEYS))
        with contextlib.ExitStack() as stack:
            with self.hold():
                clients = {}
                if earlier:
                    before = self.node.calls("exec")
                    clients[earlier] = stack.enter_context(self.send(earlier))
                    until("the earlier write has run", lambda: self.node.calls("exec") > before)
                clients |= {text: stack.enter_context(self.send(text)) for text in texts}
                self.check_answered(meanwhile)
                within(QUIET_SECONDS, lambda: any(map(Client.has_input, clients.values())))
                early = {text: as_text(client.read()) for text, client in clients.items() if client.has_input()}
                assert all(reply.startswith("INDETERMINATE") for reply in early.values()), f"have not waited: {early}"
            for text in clients.keys() - early.keys():
                reply = clients[text].read()
                assert not is_error(reply) or is_error(reply, "INDETERMINATE"), f"{text}: {reply}"

    def check_all(self) -> None:
        run(self.client, requests_of(KEYS))
        with self.hold():
            self.check_answered([*ANSWERED, "GET @safe", "GET @plain"])
        self.check_waiting(READS_THAT_WAIT, "MULTI; INCR @safe; DEL @safeList; EXEC", meanwhile=ANSWERED)
        for text in WRITES_THAT_WAIT:  # one at a time, so that none waits for the write of another
            self.check_waiting([text])


def disk_probe(scene: Stage, weak: str) -> Probe:
    disk = scene.disk()
    return Probe(scene, scene.server({"weak:*": weak, "safe:*": "ttl 1h"}, *DURABLE), lambda: disk.at(DISK_HANGS))


def backup_probe(scene: Stage, weak: str) -> Probe:
    """A cluster of one group has no witnesses, so its master cannot drop the paused backup."""
    scene.flags += ["--backup-count", "1", *DURABLE]
    master, backup = scene.cluster([{"weak:*": weak, "safe:*": "ttl 1h"}] * 2, followed=[0])
    wanted = {"cluster_backups_missing": "0", "cluster_roster_settled": "1", "cluster_serving": "1"}
    until("the master has its backup", lambda: wanted.items() <= master.info("cluster").items())
    return Probe(scene, master, lambda: scene.paused(backup))


def test_wait_for_disk(scene: Stage) -> None:
    """while the disk hangs, only requests that keep to a map with appendfsync everysec are answered"""
    disk_probe(scene, "appendfsync everysec").check_all()


def test_wait_without_persistence(scene: Stage) -> None:
    """the same for a map without persistence"""
    disk_probe(scene, "persistence no").check_all()


def test_wait_for_backup(scene: Stage) -> None:
    """while the backup is paused, only requests that keep to a map with backup-count 0 are answered"""
    backup_probe(scene, "backup-count 0").check_all()


def test_waits_are_independent(scene: Stage) -> None:
    """backup-count 0 still waits for the disk, and appendfsync no for the backup"""
    disk = scene.disk()
    backup = backup_probe(scene, "appendfsync no")
    backup.check_waiting(["INCR @weak"])
    backup.node.order("MAP.SET", "weak:*", "appendfsync", "server", "backup-count", 0)
    Probe(scene, backup.node, lambda: disk.at(DISK_HANGS)).check_waiting(["INCR @weak"])


def test_wait_of_walks(scene: Stage) -> None:
    """MAP.FCALL and MAP.CLEAR on a weaker map do not wait for the disk"""
    probe = disk_probe(scene, "appendfsync no")
    run(probe.client, requests_of(KEYS))
    with probe.hold():
        probe.check_answered(["MAP.FCALL add MATCH @weak", "MAP.CLEAR weak:*"])


def test_wait_of_patterns(scene: Stage) -> None:
    """SORT of a weaker key waits for the keys that its patterns read"""
    probe = disk_probe(scene, "appendfsync no")
    probe.check_waiting(["SORT @weakList BY nosort GET @safe*"], "MULTI; SET @safea new; EXEC")


def test_wait_of_blocked_clients(scene: Stage) -> None:
    """a blocked client's reply waits if the command that it finally runs touches a stronger map"""
    probe = disk_probe(scene, "appendfsync no")
    for line, waits in (("BLPOP @weakList 0", False), ("BLMOVE @weakList @weakOther LEFT LEFT 0", False),
                        ("BLMOVE @weakList @safeList LEFT LEFT 0", True)):
        with block(probe.node, with_keys(line)) as blocked:
            with probe.hold():
                pusher = probe.send("RPUSH @weakList job")
                assert within(QUIET_SECONDS if waits else 20, blocked.has_input) != waits, line
            with pusher:
                assert pusher.read() == 1 and as_text(blocked.read()).endswith(("job", "job]")), line


def test_wait_in_pipeline(scene: Stage) -> None:
    """a request on a weaker map does not release the replies around it"""
    probe = disk_probe(scene, "appendfsync no")
    for text in ("SET @safe 1; INCR @weak", "INCR @weak; SET @safe 1; INCR @weak"):
        requests = requests_of(text)
        with probe.node.client() as client:
            with probe.hold():
                client.send_requests(requests)
                client.socket.settimeout(QUIET_SECONDS)
                early = b""
                with contextlib.suppress(TimeoutError):
                    while more := client.socket.recv(100):
                        early += more
                assert b"OK" not in early, (text, early)
            probe.client.ok(with_keys("SET @safe 2"))


def test_wait_follows_definition(scene: Stage) -> None:
    """replies wait again as soon as MAP.SET or MAP.DEL has made the keys as durable as the server"""
    probe = disk_probe(scene, "appendfsync no")
    for line in ("MAP.SET weak:* appendfsync server", "MAP.SET weak:{* ttl 1h", "MAP.DEL weak:*"):
        run(probe.client, lines("MAP.DEL weak:{*; MAP.SET weak:* appendfsync no"))
        probe.node.await_sorted()
        run(probe.client, requests_of(KEYS))
        with probe.hold():
            probe.check_answered(["INCR @weak"])
        run(probe.client, lines(line))
        probe.node.await_sorted()
        probe.check_waiting(["INCR @weak"])
