"""A slow peer or a bad disk, with a cap on memory: the server stays within what docs/cluster/replicas.md says."""
import contextlib
import glob
import os
import resource

from tests.harness import Client, programs, until
from tests.harness.preload import DISK_FULL, DISK_WORKS, NO_TMPFILE, disk_switch

from .fixture import LinkFixture, Linked

MB = 1 << 20
SLACK = 24 * MB  # for the buffers of sockets, and for what the allocator keeps
UNTOUCHED = 192 * MB  # that are mapped and not resident: stacks of new threads, and the ends of growing buffers


class Capped:
    """A server whose disk can be broken. Its memory may grow by `cap` bytes: the kernel refuses much more."""

    def __init__(self, fixture: LinkFixture, name: str, cap: int, *flags: str) -> None:
        self.disk = disk_switch(os.path.join(fixture.folder, f"{name}.fault"))
        self.node = fixture.start(name, *flags, environment=self.disk.environment)
        self.resident_max = self.node.memory_bytes("VmRSS") + cap
        self.is_measured = not programs.sanitizer(fixture.binary)  # that needs far more memory, and maps terabytes
        if self.is_measured:
            mapped_max = self.node.memory_bytes("VmData") + cap + UNTOUCHED
            resource.prlimit(self.node.pid, resource.RLIMIT_DATA, (mapped_max, mapped_max))

    def unnamed_files(self) -> dict[str, int]:
        """Their sizes, by what the kernel calls them."""
        sizes = {}
        for link in glob.glob(f"/proc/{self.node.pid}/fd/*"):
            with contextlib.suppress(FileNotFoundError):  # it was closed meanwhile
                if (name := os.readlink(link)).endswith(" (deleted)"):
                    sizes[name] = os.stat(link).st_size
        return sizes

    def check_peak(self) -> str:
        peak = self.node.memory_bytes("VmHWM")
        assert not self.is_measured or peak <= self.resident_max, f"{peak // MB} of {self.resident_max // MB} MB"
        return f"{peak // MB} MB resident at most"


def write_megabytes(client: Client, count: int) -> None:
    """They all go to one key, so the keys need no memory."""
    for number in range(4 * count):
        assert client.call("SET", "k", b"%8d" % number * (MB // 32)) == b"OK"


def check_catches_up(master: Linked, replica: Linked) -> None:
    until("the replica has caught up", lambda: replica.ask("GET", "k") == master.ask("GET", "k"))


def test_full_log(fixture: LinkFixture) -> str:
    """A replica whose disk is full stops reading from its master."""
    master = fixture.start("master")
    capped = Capped(fixture, "replica", 160 * MB, "--appendonly", "yes")
    replica = capped.node
    replica.follow(master)
    until("the replica's log has begun", lambda: replica.number("aof_rewrite_in_progress") == 0)
    capped.disk.set(DISK_FULL)
    client = fixture.connect(master)
    write_megabytes(client, 200)
    until("the replica stands still", lambda: "accepts no changes from its master" in replica.log())
    assert client.call("WAIT", 1, 200) == 0
    assert replica.number("mem_aof_buffer") <= (64 + 8) * MB
    note = capped.check_peak()
    capped.disk.set(DISK_WORKS)
    check_catches_up(master, replica)
    assert master.number("sync_full") == 1
    return note


def outrun_replica(fixture: LinkFixture, capped: Capped) -> int:
    """Writes until the master gives up its paused replica, and beyond. Returns the largest size of its file."""
    master, replica = capped.node, fixture.start("replica")
    replica.follow(master)
    client = fixture.connect(master)
    until("the master has closed the file of the full sync", lambda: sum(capped.unnamed_files().values()) == 0)
    replica.pause()
    largest = shown = 0
    for written in range(4, 100, 4):
        write_megabytes(client, 4)
        # Otherwise up to 64 MB would wait for a replication thread that gets no processor.
        until("the writes are in the backlog", lambda: master.number("master_repl_offset") >= written * MB)
        largest = max(largest, sum(capped.unnamed_files().values()))
        shown = max(shown, int(master.info("replication").get("cobnut_repl_backlog_disk_bytes", 0)))
    capped.check_peak()
    until("the replica is given up", lambda: master.number("client_output_buffer_limit_disconnections") == 1)
    assert master.number("connected_slaves") == 0
    assert shown <= largest + MB and (shown > 0) == (largest > MB), f"INFO shows {shown} of {largest} bytes"
    replica.resume()
    check_catches_up(master, replica)
    return largest


def test_paused_replica(fixture: LinkFixture) -> str:
    """What a paused replica lacks goes to a file, up to the limits of the file and of memory."""
    capped = Capped(fixture, "master", 24 * MB + SLACK, "--client-output-buffer-limit", "replica 24mb 0 0",
                    "--repl-backlog-disk-limit", "32mb")
    assert outrun_replica(fixture, capped) == 32 * MB
    return capped.check_peak()


def test_paused_without_disk(fixture: LinkFixture) -> str:
    """A paused replica keeps its master within the limit of memory, also when the file cannot be written."""
    capped = Capped(fixture, "master", 24 * MB + SLACK, "--client-output-buffer-limit", "replica 24mb 0 0")
    capped.disk.set(DISK_FULL)
    assert outrun_replica(fixture, capped) <= MB
    return capped.check_peak()


def test_no_tmpfile(fixture: LinkFixture) -> str:
    """A full sync arrives on disk, also where the file system does not know O_TMPFILE."""
    master = fixture.start("master", "--rdbcompression", "no")
    master.order("DEBUG", "POPULATE", 1000, "key", 48 * MB // 1000)
    capped = Capped(fixture, "replica", 48 * MB + SLACK, "--key-load-delay", "2000000000", "--save", "3600 1")
    capped.disk.set(NO_TMPFILE)
    client = fixture.connect(capped.node)
    assert client.call("REPLICAOF", "127.0.0.1", master.port) == b"OK"
    until("the replica loads", lambda: "Loading DB in memory" in capped.node.log())
    (name, size), = capped.unnamed_files().items()
    assert name.startswith(os.path.realpath(capped.node.folder)) and size >= 48 * MB, f"{name} has {size} bytes"
    assert client.call("CONFIG", "SET", "key-load-delay", 0) == b"OK"
    capped.node.await_link()
    assert client.call("DBSIZE") == 1000
    assert os.listdir(capped.node.folder) == ["dump.rdb"]
    assert os.path.getsize(os.path.join(capped.node.folder, "dump.rdb")) == size
    return capped.check_peak()
