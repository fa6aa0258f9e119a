"""Kept files that cannot be written, and kept or older files that are damaged later."""
from __future__ import annotations

import itertools
from collections.abc import Callable

from tests.harness import until
from tests.harness.fixtures.log import Files, LogFixture, LogNode, files_in
from tests.harness.marks import smoke
from tests.harness.preload import KEPT_FULL, KEPT_NOT_MADE, KEPT_SYNC_FAILS, KEPT_WRITE_FAILS
from tests.harness.twins import Contents, assert_holds, contents, ripe_twins

HEADER_BYTES = 128
ROUNDS_WITHOUT_WRITES = 3  # of compaction: then no change in the stream needs a record of an older file


def flipped(content: bytes, at: int) -> bytes:
    return content[:at] + bytes([content[at] ^ 0x55]) + content[at + 1:]


DAMAGES: dict[str, Callable[[bytes], bytes | None]] = {
    "is missing": lambda _: None,
    "has a wrong byte in its header": lambda content: flipped(content, 20),
    "has a wrong byte in its first frame": lambda content: flipped(content, HEADER_BYTES + 40),
    "has lost its second half": lambda content: content[:len(content) // 2 + 1],
    "has only its header": lambda content: content[:HEADER_BYTES],
}


def test_kept_file_fails(fixture: LogFixture) -> None:
    """after a full disk or an error at a kept file, clients notice nothing, no file is lost, and a later one works"""
    disk = fixture.watched_disk()
    twins = ripe_twins(fixture)
    node, spare = twins.node, fixture.spare()
    before: set[str] = set()
    ended = 0

    def note_state() -> None:
        nonlocal before, ended
        before, ended = set(files_in(node.data_log)), node.figure("aof_rewrites")

    for fault in (KEPT_FULL, KEPT_WRITE_FAILS, KEPT_SYNC_FAILS, KEPT_NOT_MADE):
        with disk.failing(fault) as is_hit:
            twins.compact_until(is_hit, note_state)
            until("the compaction has failed", lambda: node.info("persistence")["aof_last_bgrewrite_status"] == "err")
            until("its kept files are gone", lambda: {path.name for path in node.generations().kept} <= before)
            assert before <= {path.name for path in node.data_log.iterdir()}, f"fault {fault}: files are gone"
            assert node.figure("aof_rewrites") == ended
            twins.write(20)
            assert node.info("persistence")["aof_last_write_status"] == "ok"
            node.pause()
            files = files_in(node.data_log)
            node.resume()
        twins.check_copy(spare, files)
        node.compact_generations()
        assert node.info("persistence")["aof_last_bgrewrite_status"] == "ok"
        node.verify()
        twins.check_copy(spare, files_in(node.data_log))
    twins.go_on()


def check_refusal(spare: LogNode, files: Files, name: str) -> None:
    spare.replace_log(files)
    told = len(spare.log())
    spare.start()
    assert spare.await_exit() == 1 and name in spare.log()[told:], "the start must fail, and name the file"
    assert files_in(spare.data_log) == files, "a start that was refused has changed files"


def check_skip(spare: LogNode, wanted: Contents, sound_file: bytes) -> int:
    """Returns how many keys are lost. They were in that file, and no key has an older value."""
    spare.restart(spare.kill).close()
    found = contents(spare)
    assert all(value == wanted.get(name) for name, value in found.items() if name != "digest"), "a key has changed"
    lost = wanted.keys() - found.keys()
    assert all(name.split()[1].encode() in sound_file for name in lost), f"keys of other files are lost: {lost}"
    spare.verify()
    spare.flags += ["--log-corrupt", "stop"]
    spare.restart(spare.kill).close()
    assert_holds(spare, found, "after the compaction that follows a skip")
    return len(lost)


@smoke
def test_damage(fixture: LogFixture) -> str:
    """`stop` and `cut` refuse a missing or damaged kept or older file; `skip` loses only keys of that file"""
    twins = ripe_twins(fixture)
    node, spare = twins.node, fixture.spare()
    for _ in range(ROUNDS_WITHOUT_WRITES):
        node.compact_generations()
    node.terminate()
    node.kill()
    generations, sound, wanted = node.generations(), files_in(node.data_log), contents(twins.twin)
    assert generations.kept and generations.older, generations
    names = [max(paths, key=lambda path: path.stat().st_size).name for paths in (generations.kept, generations.older)]
    flags, losses = spare.flags, []
    for name, (damage, spoil) in itertools.product(names, DAMAGES.items()):
        files = {each: content for each, content in (sound | {name: spoil(sound[name])}).items() if content is not None}
        try:
            for choice in ("stop", "cut"):
                spare.flags = [*flags, "--log-corrupt", choice]
                check_refusal(spare, files, name)
            report = spare.tool("--check-log", spare.data_log)
            assert report.returncode != 0 and name in report.stdout, report.stdout
            spare.flags = [*flags, "--log-corrupt", "skip"]
            losses.append(check_skip(spare, wanted, sound[name]))
            assert losses[-1] or len(files.get(name, b"")) > HEADER_BYTES, "the file had no key that counts"
        except AssertionError as error:
            error.add_note(f"{name} {damage}")
            raise
    return f"skip has lost {losses} keys"
