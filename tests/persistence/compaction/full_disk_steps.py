"""Steps on a full disk, with the size of files that the server chooses itself."""
from __future__ import annotations

import itertools
import re
from collections.abc import Callable

from tests.harness import until
from tests.harness.fixtures.log import LogFixture, LogNode
from tests.harness.loads import transfers
from tests.harness.marks import needs, unsanitized
from tests.harness.needs import DIRECT_IO
from tests.harness.small_disk import SmallDisk

from .full_disks import (JOB_RESERVE, JOBS_PER_SCRIPT, MB, RESERVE, TWO_FIELDS, VALUE, Request, as_string,
                         await_writes, change_jobs, check_deleting_jobs, check_restart, on_small_disk, run_all, status,
                         write, write_until_refused)
from .steps import all_cold

STEP_ENDED = "a step of a compaction has ended"


def with_own_files(fixture: LogFixture, size: int, *flags: object,
                   node: LogNode | None = None) -> tuple[LogNode, SmallDisk]:
    return on_small_disk(fixture, size, *flags, node=node, file_bytes=0)


def check_deleting_a_third(node: LogNode) -> None:
    node.order("CONFIG", "SET", "loglevel", "verbose")
    jobs = change_jobs(node, TWO_FIELDS, itertools.count(0, JOBS_PER_SCRIPT))
    check_deleting_jobs(node, range(0, jobs, 3))
    assert STEP_ENDED in node.log(), "no step was needed"


def test_even_deletions_without_reserve(fixture: LogFixture) -> None:
    """with min-free-disk 0, deleting every third string brings writes back"""
    node, _ = with_own_files(fixture, 36 * MB, "--min-free-disk", 0)
    count = write_until_refused(node, as_string)
    run_all(node, [("DEL", f"key:{number}") for number in range(0, count, 3)])
    await_writes(node)
    check_restart(node)


def test_steps_without_reserve(fixture: LogFixture) -> None:
    """the same for hashes that were each written twice"""
    check_deleting_a_third(with_own_files(fixture, 20 * MB, "--min-free-disk", 0)[0])


@unsanitized
def test_steps_with_64_threads(fixture: LogFixture) -> None:
    """the same with a small reserve and 2,048 shards, each of which has its own marks"""
    node = fixture.spare()
    node.layouts = [(64, 2048)]
    check_deleting_a_third(with_own_files(fixture, 22 * MB, "--min-free-disk", JOB_RESERVE, node=node)[0])


def takes_steps_for_cold_values(fixture: LogFixture) -> bool:
    node, _ = with_own_files(fixture, 12 * MB, *all_cold(fixture), "--loglevel", "verbose")
    jobs = change_jobs(node, TWO_FIELDS, itertools.count(0, JOBS_PER_SCRIPT))
    numbers = itertools.cycle(range(jobs))

    def are_mostly_cold() -> bool:
        """A write demotes its key only while the tier has a free write buffer. This one changes and reads nothing."""
        run_all(node, [("PERSIST", f"job:{number}") for number in itertools.islice(numbers, 100)])
        return int(node.info("tier")["tier_cold_keys"]) > jobs // 2

    until("most hashes are cold", are_mostly_cold)
    check_deleting_jobs(node, range(0, jobs, 3))
    node.kill()
    return STEP_ENDED in node.log()


@needs(DIRECT_IO)
def test_steps_free_cold_values(fixture: LogFixture) -> None:
    """the same for hashes that are in the tier"""
    # On a busy machine, the filling may end with so much garbage left that whole compactions suffice.
    assert any(takes_steps_for_cold_values(fixture) for _ in range(4)), "no step was needed"


def grow_side_by_side(fixture: LogFixture, values: int,
                      grow: Callable[[str, int], Request]) -> tuple[LogNode, SmallDisk]:
    """Fills the disk. One of this size would be full before the server has looked at it, so the client pauses once."""
    def request(_: int) -> Request:
        return grow(f"value:{(number := next(numbers)) % values}", number)

    numbers = itertools.count()
    node, disk = with_own_files(fixture, 40 * MB, "--min-free-disk", 2 * RESERVE)
    before = node.info("persistence")["aof_rewrites"]
    write(node, request, 17 * MB // 2)
    until("a compaction has placed the values", lambda: node.info("persistence")["aof_rewrites"] != before)
    write_until_refused(node, request)
    return node, disk


def check_grown_side_by_side(fixture: LogFixture, values: int, grow: Callable[[str, int], Request]) -> None:
    node, _ = grow_side_by_side(fixture, values, grow)
    run_all(node, [("DEL", f"value:{number}") for number in range(values) if number % 4 != 0])
    await_writes(node)
    check_restart(node)


def test_hashes_grown_side_by_side(fixture: LogFixture) -> None:
    """hashes have grown in turns until the disk was full, and deleting three in four brings writes back"""
    check_grown_side_by_side(fixture, 42, lambda key, number: ("HSET", key, number, VALUE))


def test_lists_grown_side_by_side(fixture: LogFixture) -> None:
    """the same for many short lists"""
    check_grown_side_by_side(fixture, 300, lambda key, _: ("RPUSH", key, VALUE))


def test_useless_steps_keep_the_reserve(fixture: LogFixture) -> None:
    """while too few of such values are deleted, no step uses up the room that the later ones will need"""
    node, disk = grow_side_by_side(fixture, 60, lambda key, number: ("HSET", key, number, VALUE))
    for first in range(0, 60, 6):
        run_all(node, [("DEL", f"value:{number}") for number in range(first, first + 6)])
        check_restart(node)  # A start makes an attempt at once.
        until("a compaction has failed, or writes are served",
              lambda: status(node) == "err" or node.ask("SET", "served", 1) == b"OK")
        assert disk.free() > 1.5 * RESERVE or status(node) == "ok"
    await_writes(node)


@unsanitized
def test_garbage_refuses_no_write(fixture: LogFixture) -> None:
    """a client that overwrites its keys until the disk reaches its reserve waits for a compaction, and gets no error"""
    node, _ = with_own_files(fixture, 24 * MB, "--auto-aof-rewrite-percentage", 0)
    write(node, lambda number: as_string(number % 300), 60 * MB)
    assert "writes wait for a compaction" in node.log() and "are refused" not in node.log()
    check_restart(node)


@unsanitized
def test_burst_of_many_clients_refuses_no_write(fixture: LogFixture) -> None:
    """the same for clients that together send more at once than the disk has room for"""
    node, _ = with_own_files(fixture, 40 * MB, "--min-free-disk", 3 * RESERVE)
    clients = [fixture.endings.enter_context(node.connect()) for _ in range(200)]
    for _ in range(2):
        node.order("CLIENT", "PAUSE", 60_000, "WRITE")
        for number, client in enumerate(clients):
            client.send_requests([("SET", f"key:{number % 10}", VALUE * 30)])
        until("all requests wait", lambda: node.info("clients")["blocked_clients"] == str(len(clients)))
        node.order("CLIENT", "UNPAUSE")
        assert [client.read() for client in clients] == [b"OK"] * len(clients)
    assert "are refused" not in node.log()
    check_restart(node)


@unsanitized
def test_burst_at_busy_shard_refuses_no_write(fixture: LogFixture) -> None:
    """the same if their requests have queued up behind a script"""
    node, _ = with_own_files(fixture, 40 * MB, "--min-free-disk", 3 * RESERVE, *transfers.SIDE_BY_SIDE)
    admin, *clients = (fixture.endings.enter_context(node.connect()) for _ in range(201))
    fixture.endings.enter_context(transfers.begin(admin, [("EVAL", transfers.WAIT, 1, "{key}")]))
    for number, client in enumerate(clients):
        client.send_requests([("SET", f"{{key}}:{number % 10}", VALUE * 30)])
    until("all requests wait", lambda: admin.text("CLIENT LIST").count(" cmd=set ") == len(clients))
    with transfers.going_on(admin):
        assert [client.read() for client in clients] == [b"OK"] * len(clients)
    assert "are refused" not in node.log()
    check_restart(node)


@unsanitized
def test_growth_beside_rewrites_refuses_no_write(fixture: LogFixture) -> None:
    """the same for lists that grow and are trimmed as fast as rewrites copy them"""
    def requests(number: int) -> list[Request]:
        key = f"list:{number % 30}"
        return [("RPUSH", key, *[VALUE] * 4), ("LTRIM", key, -16, -1)]

    node, _ = with_own_files(fixture, 32 * MB, "--min-free-disk", 3 * RESERVE, "--auto-aof-rewrite-percentage", 0)
    for _ in range(8):
        run_all(node, [request for number in range(200) for request in requests(number)])
        node.ask("BGREWRITEAOF")
        run_all(node, [request for number in range(400) for request in requests(number)])
    assert "are refused" not in node.log()
    check_restart(node)


def test_small_files(fixture: LogFixture) -> None:
    """a small disk gets small files, and large files return when it grows"""
    node, disk = with_own_files(fixture, 32 * MB, "--min-free-disk", 0)
    write(node, lambda number: ("RPUSH", "queue", VALUE), 4 * MB)
    assert max(path.stat().st_size for path in node.generations().stream) < 2 * MB
    node.compact()
    assert status(node) == "ok"
    disk.resize(8192 * MB)

    def has_large_file() -> bool:
        node.order("FLUSHALL")
        node.compact()
        write(node, as_string, 3 * MB)
        return node.generations().stream[-1].stat().st_size > 2 * MB

    until("the files are large", has_large_file)


def test_deletions_of_large_hashes(fixture: LogFixture) -> None:
    """hashes in parts fill the disk, and after a restart deleting every third one brings writes back"""
    node, disk = with_own_files(fixture, 64 * MB)
    hashes = 18
    fields = [word for field in range(1100) for word in (field, VALUE[:1000])]  # a little more than a file
    for number in range(hashes):
        node.ask("HSET", f"hash:{number}", *fields)
    node.compact()
    assert status(node) == "ok"
    disk.fill(leaving=RESERVE + MB)
    write_until_refused(node, as_string)
    check_restart(node)
    run_all(node, [("DEL", f"hash:{number}") for number in range(1, hashes, 3)])
    await_writes(node)
    node.verify()
    check_restart(node)


def test_warning_states_least_room(fixture: LogFixture) -> None:
    """a compaction that is given up names the room of one step: that much suffices, and a little less does not"""
    size, margin = 48 * MB, 128 << 10
    node, disk = on_small_disk(fixture, size, "--auto-aof-rewrite-percentage", 0, file_bytes=4 * MB)
    jobs = change_jobs(node, TWO_FIELDS, range(0, 15_000, JOBS_PER_SCRIPT))
    run_all(node, [("DEL", *(f"job:{n}" for n in range(first, first + 300, 3))) for first in range(0, jobs, 300)])
    node.verify()  # all changes are in the files afterwards
    disk.fill(leaving=RESERVE + MB)

    def compact() -> str:
        node.begin_compaction()
        node.await_compacted()
        return status(node)

    assert compact() == "err"
    needed, room = map(int, re.findall(r"needed=(\d+) room=(\d+)", node.log())[0])
    assert needed < 4 * MB
    disk.resize(size + needed - room - margin)
    assert compact() == "err"
    disk.resize(size + needed - room + margin)
    assert compact() == "ok"
    check_restart(node)
