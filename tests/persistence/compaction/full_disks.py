"""Compactions that lack room, and the way back from a full disk. The disk is a small tmpfs."""
from __future__ import annotations

import collections
import itertools
import os
import random
import shutil
import threading
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from tests.harness import HOST, Client, until
from tests.harness.fixtures.log import LogFixture, LogNode
from tests.harness.marks import long
from tests.harness.resp import is_error
from tests.harness.small_disk import SmallDisk
from tests.harness.values import digest

from .releases import old_release

MB = 1 << 20
RESERVE = 4 * MB
VALUE = b"v" * 10_000
BATCH = 10  # requests in a pipeline
Request = Sequence[object]


def on_small_disk(fixture: LogFixture, size: int, *flags: object, node: LogNode | None = None,
                  file_bytes: int = MB) -> tuple[LogNode, SmallDisk]:
    node = node or fixture.spare()
    disk = fixture.endings.enter_context(SmallDisk(node.folder).mounted(size))
    node.flags += map(str, ["--appendfsync", "everysec", "--min-free-disk", RESERVE, *flags])
    node.file_bytes = file_bytes
    node.restart(node.kill).close()
    return node, disk


def as_string(number: int) -> Request:
    return "SET", f"key:{number}", VALUE


def as_element(number: int) -> Request:
    return "RPUSH", "queue", b"%d" % number + VALUE


def as_field(number: int) -> Request:
    return "HSET", f"hash:{number // 50}", number, VALUE


def run_all(node: LogNode, requests: Sequence[Request]) -> None:
    with node.connect() as client:
        for at in range(0, len(requests), BATCH):
            refused = [reply for reply in client.call_all(requests[at:at + BATCH]) if is_error(reply)]
            assert not refused, f"{requests[at][:2]}: {refused[0]!r}"


def write(node: LogNode, request: Callable[[int], Request], size: int) -> None:
    run_all(node, [request(number) for number in range(size // len(VALUE))])


def write_until_refused(node: LogNode, request: Callable[[int], Request]) -> int:
    """Returns how many requests were sent."""
    with node.connect() as client:
        for sent in itertools.count(BATCH, BATCH):
            replies = client.call_all([request(number) for number in range(sent - BATCH, sent)])
            if any(is_error(reply, "MISCONF") for reply in replies):
                break
    return sent


def status(node: LogNode) -> str:
    return node.info("persistence")["aof_last_bgrewrite_status"]


def await_writes(node: LogNode) -> None:
    with node.connect() as client:
        until("writes are served", lambda: client.call("SET", "served", 1) == b"OK")


def check_restart(node: LogNode) -> None:
    before = digest(node)
    node.restart(node.kill).close()
    assert digest(node) == before


def without_room_for_copy(fixture: LogFixture, request: Callable[[int], Request]) -> tuple[LogNode, SmallDisk]:
    """No compaction runs beside the writes. One that they overtake would leave its part of a list on the disk."""
    node, disk = on_small_disk(fixture, 25 * MB, "--auto-aof-rewrite-percentage", 0)
    write(node, request, 14 * MB)
    return node, disk


def check_rewrite_lacks_room(fixture: LogFixture, request: Callable[[int], Request]) -> None:
    node, disk = without_room_for_copy(fixture, request)
    free = disk.free()
    node.compact()
    assert status(node) == "err" and disk.free() > free - MB
    node.order("SET", "after", 1)
    assert "are refused" not in node.log()
    check_restart(node)
    disk.resize(50 * MB)
    node.compact()
    assert status(node) == "ok"


def test_rewrite_lacks_room(fixture: LogFixture) -> None:
    """a rewrite that does not fit fails, takes no space and refuses no write"""
    check_rewrite_lacks_room(fixture, as_string)


def test_rewrite_of_queue_lacks_room(fixture: LogFixture) -> None:
    """the same for one large list"""
    check_rewrite_lacks_room(fixture, as_element)


def pause_in_rewrite(node: LogNode, disk: SmallDisk) -> None:
    """Pauses the server when a rewrite has copied 2 to 6 MB."""
    def is_caught() -> bool:
        node.compact()
        free, oldest = disk.free(), node.generations().stream[0]
        with node.connect() as client:
            client.call("BGREWRITEAOF")
            until("the rewrite has copied 2 MB", lambda: disk.free() < free - 2 * MB or
                  b"aof_rewrite_in_progress:0" in client.call("INFO", "persistence"), pause=0.002)
        node.pause()
        if 2 * MB <= free - disk.free() <= 6 * MB and oldest.exists():  # The end of a rewrite passes this range too.
            return True
        node.resume()
        return False

    until("a rewrite is caught on its way", is_caught)


def check_rewrite_runs_out(fixture: LogFixture, request: Callable[[int], Request]) -> None:
    node, disk = on_small_disk(fixture, 50 * MB)
    write(node, request, 16 * MB)
    pause_in_rewrite(node, disk)
    # The rewrite needs at least 10 MB more. Up to 8 MB of its copies may already wait for the log's thread.
    disk.fill(leaving=RESERVE + 9 * MB)
    node.resume()
    node.await_compacted()
    assert status(node) == "err"
    assert node.figure("aof_current_size") < 18 * MB, "the space has not come back"
    node.order("SET", "after", 1)
    assert "are refused" not in node.log()
    node.verify()
    check_restart(node)


def test_rewrite_runs_out_of_room(fixture: LogFixture) -> None:
    """a rewrite whose room is taken on its way stops before the reserve, and gives its space back"""
    check_rewrite_runs_out(fixture, as_string)


def test_rewrite_of_parts_runs_out_of_room(fixture: LogFixture) -> None:
    """the same for hashes that are copied in parts"""
    check_rewrite_runs_out(fixture, as_field)


def test_new_log_lacks_room(fixture: LogFixture) -> None:
    """an AOF that is turned on without room gives its space back, and is written when keys have been deleted"""
    node, disk = on_small_disk(fixture, 16 * MB, "--appendonly", "no")
    write(node, as_string, 14 * MB)
    node.order("CONFIG", "SET", "appendonly", "yes")
    until("the rewrite has failed", lambda: status(node) == "err")
    until("its space is back", lambda: disk.free() > 13 * MB)
    run_all(node, [("SET", "after", 1), *(("DEL", f"key:{number}") for number in range(1000))])
    until("the AOF has all keys", lambda: status(node) == "ok")
    assert "are refused" not in node.log()
    node.flags += ["--appendonly", "yes"]
    check_restart(node)


def test_new_log_stays_scheduled(fixture: LogFixture) -> None:
    """INFO shows a scheduled rewrite until an AOF that is turned on without room has all keys"""
    node, disk = on_small_disk(fixture, 16 * MB, "--appendonly", "no")
    write(node, as_string, 14 * MB)
    node.order("CONFIG", "SET", "appendonly", "yes")

    def is_between_attempts() -> bool:
        info = node.info("persistence")
        assert "1" in (info["aof_rewrite_in_progress"], info["aof_rewrite_scheduled"])
        return info["aof_rewrite_in_progress"] == "0"

    until("the rewrite has failed", is_between_attempts)
    disk.resize(50 * MB)
    node.ask("BGREWRITEAOF")
    node.await_compacted()
    node.flags += ["--appendonly", "yes"]
    check_restart(node)


def test_automatic_compaction_lacks_room(fixture: LogFixture) -> None:
    """a compaction that would copy a queue into the reserve fails, and a later one works"""
    node, disk = without_room_for_copy(fixture, as_element)
    node.begin_compaction()
    node.await_compacted()
    assert status(node) == "err" and disk.free() > RESERVE
    run_all(node, [("SET", "after", 1), ("LTRIM", "queue", 0, 99)])
    until("the space is back", lambda: disk.free() > 20 * MB and status(node) == "ok")
    assert "are refused" not in node.log()
    check_restart(node)


# What fills the disk, and what removes at least half of the requests' values.
REMOVALS: list[tuple[Callable[[int], Request], Callable[[int], Sequence[Request]]]] = [
    (as_string, lambda count: [("DEL", f"key:{number}") for number in range(0, count, 2)]),
    (as_string, lambda count: [("MULTI",), *(("UNLINK", f"key:{number}") for number in range(count // 2)), ("EXEC",)]),
    (as_string, lambda _: [("FLUSHALL",)]),
    (as_element, lambda count: [("LPOP", "queue")] * (count - 50)),
    (as_element, lambda _: [("LTRIM", "queue", -50, -1)]),
]


def check_ways_back(fixture: LogFixture, *flags: object) -> None:
    node, _ = on_small_disk(fixture, 16 * MB, *flags)
    for turn, (request, removal) in enumerate(REMOVALS):
        count = write_until_refused(node, request)
        if turn % 2 == 0:
            check_restart(node)
        run_all(node, removal(count))
        await_writes(node)
        check_restart(node)
        node.order("FLUSHALL")
        node.compact()
        await_writes(node)


def test_deletions_free_the_disk(fixture: LogFixture) -> None:
    """on a disk that the AOF has filled, each kind of removal brings writes back, also after a restart"""
    check_ways_back(fixture)


def test_deletions_without_reserve(fixture: LogFixture) -> None:
    """the same with min-free-disk 0, appendfsync always, and no automatic compactions"""
    check_ways_back(fixture, "--min-free-disk", 0, "--appendfsync", "always", "--auto-aof-rewrite-percentage", 0)


def with_garbage_at_reserve(fixture: LogFixture) -> LogNode:
    """Returns a server whose disk is just above the reserve, and whose AOF is mostly garbage."""
    node, disk = on_small_disk(fixture, 24 * MB, "--rdbcompression", "no", "--repl-diskless-sync-delay", 0)
    count = 0
    while disk.free() > RESERVE + MB // 2:
        run_all(node, [as_string(number) for number in range(count, count + BATCH)])
        count += BATCH
    node.compact_generations()  # Now only new bytes would make the next compaction due.
    run_all(node, [("DEL", *(f"key:{number}" for number in range(count) if number % 4 != 0))])
    return node


def check_full_sync(fixture: LogFixture, master: LogNode) -> None:
    replica = fixture.unlogged("--replicaof", f"{HOST} {master.port}")
    until("the replica has synced", replica.is_linked)
    assert digest(replica) == digest(master)
    assert master.info("stats")["sync_full"] == "1", "redis-cli --rdb makes no second attempt"


def test_garbage_yields_to_full_sync(fixture: LogFixture) -> None:
    """a master whose snapshot lacks room gives a full sync, and frees the garbage of its AOF"""
    master = with_garbage_at_reserve(fixture)
    before = int(master.info("persistence")["aof_current_size"])
    check_full_sync(fixture, master)
    until("the AOF has shrunk", lambda: int(master.info("persistence")["aof_current_size"]) < before / 2)


def test_full_sync_of_trimmed_queue(fixture: LogFixture) -> None:
    """it also gives one if its garbage belongs to one list, whose rest does not fit above the reserve"""
    master, disk = on_small_disk(fixture, 24 * MB, "--rdbcompression", "no")
    while disk.free() > RESERVE + MB // 2:
        write(master, as_element, BATCH * len(VALUE))
    master.order("LTRIM", "queue", 0, master.ask("LLEN", "queue") // 4)
    check_full_sync(fixture, master)


def test_full_sync_without_a_free_byte(fixture: LogFixture) -> None:
    """so does a master without an AOF whose disk is full"""
    master, disk = on_small_disk(fixture, 24 * MB, "--rdbcompression", "no")
    master.order("CONFIG", "SET", "appendonly", "no")
    write(master, as_string, 2 * MB)
    disk.fill()
    check_full_sync(fixture, master)


def test_retry_follows_room_above_reserve(fixture: LogFixture) -> None:
    """a first rewrite that has lacked room is repeated when a little space comes beside a large reserve"""
    node, disk = on_small_disk(fixture, 100 * MB, "--min-free-disk", 64 * MB)
    node.order("CONFIG", "SET", "appendonly", "no")
    write(node, as_string, 2 * MB)
    disk.fill(64 * MB + 2 * MB + MB // 4)  # The ballast takes 2 MB of this.
    node.order("CONFIG", "SET", "appendonly", "yes")
    until("the rewrite has failed", lambda: status(node) == "err")
    os.truncate(disk.filler, disk.filler.stat().st_size - 6 * MB)
    until("the rewrite succeeds before the retry of each minute", lambda: status(node) == "ok", seconds=45)


def test_garbage_yields_to_save(fixture: LogFixture) -> None:
    """a save succeeds when the garbage of the AOF has made room for it"""
    node = with_garbage_at_reserve(fixture)
    until("a save succeeds", lambda: node.ask("SAVE") == b"OK")
    check_restart(node)


JOB_RESERVE = 2 * RESERVE
JOBS_PER_SCRIPT = 100
TWO_FIELDS = "redis.call('HSET', key, 'data', text) redis.call('HSET', key, 'result', text)"


def change_jobs(node: LogNode, changes: str, firsts: Iterable[int]) -> int:
    """Runs Lua with `key` and `text` for each job, until that is refused. Returns how many it has changed."""
    script = f"for n = ARGV[1], ARGV[1] + {JOBS_PER_SCRIPT - 1} do local key, text = 'job:' .. n, ARGV[2] {changes} end"
    with node.connect() as client:
        replies = (client.call("EVAL", script, 0, first, VALUE[:500]) for first in firsts)
        return JOBS_PER_SCRIPT * len(list(itertools.takewhile(lambda reply: not is_error(reply, "MISCONF"), replies)))


def check_deleting_jobs(node: LogNode, numbers: range) -> None:
    run_all(node, [("DEL", *(f"job:{n}" for n in numbers[at:at + 100])) for at in range(0, len(numbers), 100)])
    await_writes(node)
    node.verify()
    check_restart(node)


def test_deletions_of_changed_hashes(fixture: LogFixture) -> None:
    """hashes that were each written twice have filled the disk, and deleting a third of them brings writes back"""
    node, _ = on_small_disk(fixture, 48 * MB, "--min-free-disk", JOB_RESERVE)
    jobs = change_jobs(node, TWO_FIELDS, itertools.count(0, JOBS_PER_SCRIPT))
    check_deleting_jobs(node, range(0, jobs, 3))


def test_deletions_of_changed_lists(fixture: LogFixture) -> None:
    """the same for the newest short lists, after a restart and without automatic compactions"""
    node, _ = on_small_disk(fixture, 48 * MB, "--min-free-disk", JOB_RESERVE, "--auto-aof-rewrite-percentage", 0)
    jobs = change_jobs(node, "redis.call('RPUSH', key, text) " * 2, itertools.count(0, JOBS_PER_SCRIPT))
    check_restart(node)
    check_deleting_jobs(node, range(jobs * 2 // 3, jobs))


def test_deletions_after_small_changes(fixture: LogFixture) -> None:
    """the same when each value in the older files has had a small change"""
    node, disk = on_small_disk(fixture, 100 * MB, "--min-free-disk", JOB_RESERVE)
    firsts = range(0, 30_000, JOBS_PER_SCRIPT)
    jobs = change_jobs(node, TWO_FIELDS, firsts)
    node.compact_generations()
    node.compact_generations()
    change_jobs(node, "redis.call('HINCRBY', key, 'attempts', 1)", firsts)
    disk.fill(leaving=JOB_RESERVE + MB)
    write_until_refused(node, as_string)
    check_deleting_jobs(node, range(0, jobs, 3))


def test_steps_keep_a_tight_disk_serving(fixture: LogFixture) -> None:
    """a compaction whose changed values exceed the free space frees the garbage without the reserve"""
    node, disk = on_small_disk(fixture, 48 * MB, "--auto-aof-rewrite-percentage", 0)
    jobs = change_jobs(node, TWO_FIELDS, range(0, 30_000, JOBS_PER_SCRIPT))
    run_all(node, [("DEL", f"job:{n}") for n in range(0, jobs, 3)])
    free = disk.free()
    node.compact_generations()
    assert status(node) == "ok" and disk.free() > free + 6 * MB
    assert "are refused" not in node.log()
    check_restart(node)


def test_deletions_without_a_free_byte(fixture: LogFixture) -> None:
    """another program has taken the last byte: deletions are durable, and bring writes back"""
    node, disk = on_small_disk(fixture, 32 * MB)
    write(node, as_string, 14 * MB)
    node.kill()
    disk.fill()
    node.restart(node.kill).close()
    assert is_error(node.ask("SET", "more", 1), "MISCONF") and node.ask("DEL", "key:0") == 1
    check_restart(node)
    run_all(node, [("DEL", f"key:{number}") for number in range(1000)])
    await_writes(node)
    check_restart(node)


def test_backup_holds_the_garbage(fixture: LogFixture) -> None:
    """a compaction does not spend the reserve on files that a backup shares"""
    node, disk = on_small_disk(fixture, 16 * MB, "--auto-aof-rewrite-percentage", 0)
    count = write_until_refused(node, as_string)
    node.order("BACKUP", "all")
    free = disk.free()
    run_all(node, [("DEL", f"key:{number}") for number in range(0, count, 2)])
    node.begin_compaction()
    node.await_compacted()
    assert status(node) == "err" and disk.free() > free - MB
    shutil.rmtree(os.path.join(node.folder, "backups"))
    node.begin_compaction()
    await_writes(node)


def check_start_frees_copies(node: LogNode, keys: int) -> None:
    node.restart(node.kill).close()
    assert node.ask("DBSIZE") == keys and node.ask("DEL", "key:0") == 1
    node.verify()
    check_restart(node)
    node.order("FLUSHALL")
    await_writes(node)


def test_start_removes_unfinished_copies(fixture: LogFixture) -> None:
    """a start on a full disk without a ballast gets the space of a rewrite that did not end"""
    node, disk = on_small_disk(fixture, 50 * MB)
    write(node, as_string, 16 * MB)
    pause_in_rewrite(node, disk)
    node.kill()
    os.truncate(node.data_log / "lock", 0)
    disk.fill()
    check_start_frees_copies(node, 16 * MB // len(VALUE))


@long
def test_disk_filled_by_old_release(fixture: LogFixture) -> None:
    """a rewrite of 0.6.0 has filled the disk, and this server serves writes on it"""
    node, disk = on_small_disk(fixture, 25 * MB, node=old_release(fixture))
    write(node, as_string, 14 * MB)
    node.ask("BGREWRITEAOF")
    until("the disk is full", lambda: disk.free() == 0)
    node.program = os.path.abspath(fixture.binary)
    node.restart(node.kill).close()
    node.order("SET", "after", 1)
    check_start_frees_copies(node, 14 * MB // len(VALUE) + 1)


class Queue:
    """A producer and a consumer. `jobs` has what the acknowledged requests have left in the queue."""

    def __init__(self, dice: random.Random) -> None:
        self.dice = dice
        self.jobs: collections.deque[bytes] = collections.deque()
        self.numbers = itertools.count()

    def run(self, client: Client, requests: Sequence[Request]) -> bool:
        """True: none was refused."""
        replies: list[Any] = client.call_all(requests)
        for request, reply in zip(requests, replies):
            if is_error(reply):
                assert is_error(reply, "MISCONF"), reply
            elif request[0] == "RPUSH":
                assert isinstance(job := request[2], bytes) and reply == len(self.jobs) + 1
                self.jobs.append(job)
            else:
                assert reply == (self.jobs.popleft() if self.jobs else None)
        return not any(map(is_error, replies))

    def work(self, client: Client, pushes: float) -> bool:
        """One pipeline, with this share of pushes."""
        return self.run(client, [
            ("RPUSH", "queue", b"%d " % next(self.numbers) + VALUE[:self.dice.randrange(len(VALUE))])
            if self.dice.random() < pushes else ("LPOP", "queue") for _ in range(2 * BATCH)])

    def shrink(self, client: Client, way: str) -> None:
        left = 0 if way in ("DEL", "UNLINK", "FLUSHALL") else min(len(self.jobs), self.dice.randrange(1, 100))
        if way == "LPOP":
            while len(self.jobs) > left:
                assert self.run(client, [("LPOP", "queue")] * min(BATCH, len(self.jobs) - left)), "a pop was refused"
            return
        words: dict[str, list[object]] = {"FLUSHALL": [], "LTRIM": ["queue", -left, -1]}
        assert not is_error(reply := client.call(way, *words.get(way, ["queue"]))), reply
        while len(self.jobs) > left:
            self.jobs.popleft()

    def check_restart(self, node: LogNode) -> None:
        with node.restart(node.kill) as client:
            assert client.call("LRANGE", "queue", 0, -1) == list(self.jobs), "a restart has lost acknowledged writes"


def meet_full_disk(node: LogNode, disk: SmallDisk, queue: Queue, size: int) -> str:
    """Returns the way back that it has taken."""
    dice = queue.dice
    way = dice.choice(["DEL", "UNLINK", "FLUSHALL", "LTRIM", "LPOP", "resize", "filler", "filler", "filler"])
    filler = threading.Timer(dice.uniform(0, 0.02), disk.fill)
    with node.connect() as client:
        for _ in range(dice.randrange(200)):
            queue.work(client, 0.55)
        if begin := dice.choice(["", "BGREWRITEAOF", "DEBUG LOG-COMPACT"]):
            client.text(begin)
        if way == "filler":
            filler.start()
        while queue.work(client, 0.8):
            pass
        if way == "filler":
            filler.join()
    # Another program may take the room of changes that are on their way. Those wait in memory.
    if dice.random() < 0.5 and (way != "filler" or node.info("persistence")["aof_last_write_status"] == "ok"):
        queue.check_restart(node)
    with node.connect() as client:
        if way == "filler":
            disk.filler.unlink()
        if way in ("filler", "resize"):
            disk.resize(size + 2 * RESERVE)
        else:
            queue.shrink(client, way)
        until(f"writes are served after {way}", lambda: queue.work(client, 1))
    queue.check_restart(node)
    if way in ("filler", "resize"):
        with node.connect() as client:
            queue.shrink(client, "LPOP")

        def has_room_after_compaction() -> bool:
            node.compact()
            return disk.free() > 4 * RESERVE

        until("the disk can shrink again", has_room_after_compaction)
        disk.resize(size)
    return way


def queue_meets_full_disk(fixture: LogFixture, seed: int, times: int) -> str:
    """a queue under load meets a full disk at random moments, gets its writes back, and loses none"""
    size = 20 * MB
    queue = Queue(random.Random(seed))
    node, disk = on_small_disk(fixture, size, "--auto-aof-rewrite-min-size", "4mb")
    ways = collections.Counter(meet_full_disk(node, disk, queue, size) for _ in range(times))
    return ", ".join(f"{way} {count}" for way, count in sorted(ways.items()))
