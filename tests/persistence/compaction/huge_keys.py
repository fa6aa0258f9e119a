"""No save, compaction or full sync copies a huge key whole, also while clients change it."""
from collections.abc import Callable

from tests.harness import HOST, until
from tests.harness.fixtures.log import LogFixture
from tests.harness.loads.huge_keys import MB, SHAPES, HugeKey, added_bytes_max, added_peak_bytes
from tests.harness.marks import long, unsanitized
from tests.harness.requests import run

from .queues import is_idle

FILE_BYTES = 8 * MB  # the default
SECONDS = 600
LAG_BYTES_MAX = 16 * MB  # The server would let 64 MB of changes wait for a slow disk, and those are no copy.
MARGIN = 1.2  # On a busy machine, more changes wait for the log's thread. A whole copy would add twice as much.


def check_peaks(fixture: LogFixture, name: str, key_bytes: int) -> str:
    node = fixture.logged("--appendfsync", "no", "--repl-diskless-sync-delay", 0)
    node.set_file_bytes(FILE_BYTES)
    replica = fixture.unlogged()
    with node.connect() as client:
        key = HugeKey(client, SHAPES[name], key_bytes)
        run(client, [("WAITAOF", 0, 0, 0), ("MEMORY", "PURGE")])

        def change_until(is_done: Callable[[str], bool]) -> None:
            def is_done_after_change() -> bool:
                if node.figure("aof_buffer_length") < LAG_BYTES_MAX:
                    key.change()
                return is_done(client.text("INFO persistence replication"))

            until("the copy is complete", is_done_after_change, SECONDS)

        def in_background(request: str) -> None:
            run(client, [(request,)])
            change_until(is_idle)

        def sync() -> None:
            replica.order("REPLICAOF", HOST, node.port)
            change_until(lambda info: "state=online" in info)

        works: dict[str, Callable[[], object]] = {
            "compaction": lambda: in_background("BGREWRITEAOF"), "SAVE": lambda: client.ok("SAVE"),
            "BGSAVE": lambda: in_background("BGSAVE"), "full sync": sync}
        peaks = {what: added_peak_bytes(node, work) // MB for what, work in works.items()}
    assert max(peaks.values()) * MB <= MARGIN * added_bytes_max(key_bytes), f"{name}: MB added: {peaks}"
    persistence = node.info("persistence")
    assert persistence["rdb_last_bgsave_status"] == persistence["aof_last_bgrewrite_status"] == "ok"
    replica.await_synced(node)
    digest = replica.ask("DEBUG", "DIGEST")
    replica.kill()
    node.restart(node.kill).close()
    assert node.ask("DEBUG", "DIGEST") == digest
    node.kill()
    return f"{name} {'/'.join(map(str, peaks.values()))}"


def check_all(fixture: LogFixture, names: str, key_bytes: int) -> str:
    return "MB added: " + ", ".join(check_peaks(fixture, name, key_bytes) for name in names.split())


@unsanitized
def test_peaks_of_huge_queues(fixture: LogFixture) -> str:
    """a list or a stream under steady pushes and pops adds little memory to saves, compactions and full syncs"""
    return check_all(fixture, "queue leftward_queue stream", 96 * MB)


@long
@unsanitized
def test_peaks_of_huge_module_values(fixture: LogFixture) -> str:
    """so do a Bloom filter, suggestions and a JSON document that clients change all over"""
    return check_all(fixture, "bloom suggestions json", 96 * MB)


@long
@unsanitized
def test_peaks_of_all_huge_keys(fixture: LogFixture) -> str:
    """so does a key of 200 MB, of each type that has elements"""
    return check_all(fixture, " ".join(SHAPES), 200 * MB)
