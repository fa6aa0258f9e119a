"""What a start makes of the parts of a large value."""
from collections.abc import Iterator

from tests.harness import until
from tests.harness.fixtures.log import Files, LogFixture, LogNode, files_in
from tests.harness.requests import lines, run
from tests.harness.values import digest, send

MEMBERS = 10_000
VALUES = [(0, "HSET", "HLEN"), (3, "ZADD", "ZCARD")]  # the database of the key x:large, and its commands


def write_large_values(node: LogNode) -> None:
    with node.connect() as client:
        for db, add, _ in VALUES:
            run(client, [("SELECT", db), *((add, "x:large", *(word for member in range(first, first + 500)
                                                              for word in (member, f"member {member:20}")))
                                           for first in range(0, MEMBERS, 500))])


def sizes(node: LogNode) -> list[int]:
    with node.connect() as client:
        return [run(client, [("SELECT", db), (count, "x:large")])[1] for db, _, count in VALUES]


def cut_logs(node: LogNode, begin: str) -> Iterator[Files]:
    """What a kill would leave at several moments of the rewrite that this request begins."""
    before = files_in(node.data_log)
    last = max(name for name in before if name.endswith(".log"))
    with (node.data_log / last).open("rb") as file:  # the server may append to it until the rewrite begins
        with node.connect() as client:
            run(client, lines(begin))
        node.await_compacted()
        before[last] = file.read()
    after = files_in(node.data_log)
    name = max(after, key=lambda name: len(after[name]))
    assert name not in before
    earlier = {other: after[other] for other in after if other.endswith(".log") and other < name}
    for eighths in (1, 3, 7):
        yield before | earlier | {name: after[name][:len(after[name]) * eighths // 8]}


def logged_in_one_file(fixture: LogFixture, persistence: str) -> LogNode:
    node = fixture.logged(maps={"x:*": f"persistence {persistence}"})
    node.set_file_bytes(64 << 20)
    write_large_values(node)
    node.order("SET", "durable", 1)
    return node


def test_last_part_is_missing(fixture: LogFixture) -> None:
    """after a kill while a map gets its persistence back, a value is whole or absent, and its parts never return"""
    node = logged_in_one_file(fixture, "no")
    seen = set()
    for files in list(cut_logs(node, "MAP.SET x:* persistence yes")):
        node.replace_log(files)
        with node.restart(node.kill, {"x:*": "persistence yes"}) as client:
            found = sizes(node)
            assert set(found) <= {0, MEMBERS}, found
            for db, add, _ in VALUES:
                run(client, [("SELECT", db), (add, "x:large", -1, "new")])
        node.restart(node.kill).close()
        assert sizes(node) == [size + 1 for size in found]
        node.compact_generations()
        node.verify()
        seen |= set(found)
    assert seen == {0, MEMBERS}


def test_parts_of_logged_values(fixture: LogFixture) -> None:
    """a value that the log has from before the rewrite stays whole"""
    node = logged_in_one_file(fixture, "yes")
    for files in list(cut_logs(node, "BGREWRITEAOF")):
        node.replace_log(files)
        node.restart(node.kill).close()
        assert sizes(node) == [MEMBERS, MEMBERS]


def check_compactions_and_start(node: LogNode) -> int:
    """Returns how many bytes the compactions have written."""
    before, written = digest(node), node.figure("cobnut_log_written_bytes")
    for _ in range(2):
        node.compact_generations()
    written = node.figure("cobnut_log_written_bytes") - written
    node.restart(node.kill).close()
    assert digest(node) == before
    node.verify()
    return written


def test_parts_stay_after_start(fixture: LogFixture) -> None:
    """a start finds all parts of a value in the stream and in older files, so only a change causes a copy"""
    node = fixture.logged()
    node.set_file_bytes(64 << 10)
    write_large_values(node)
    node.compact()
    send(node, lines("SWAPDB 0 3"))
    node.restart(node.kill).close()
    for _ in range(2):
        assert check_compactions_and_start(node) < MEMBERS
    send(node, lines("SWAPDB 0 3; HSET x:large 1 new"))
    node.restart(node.kill).close()
    assert check_compactions_and_start(node) > MEMBERS


def test_change_between_parts(fixture: LogFixture) -> None:
    """a value whose only change has fallen between two parts counts as changed after a start"""
    node, text = fixture.logged(), b"v" * 500
    node.set_file_bytes(256 << 10)
    send(node, [("HSET", "large", *(word for field in range(first, first + 500) for word in (field, text)))
                for first in range(0, 5000, 500)])

    def changes_between_parts() -> bool:
        written = node.figure("cobnut_log_written_bytes")
        node.ask("BGREWRITEAOF")
        until("the first parts are written", lambda: node.figure("cobnut_log_written_bytes") > written + 200_000,
              pause=0.002)
        send(node, [("HSET", "large", *(word for field in range(500) for word in (f"new:{field}", written)))])
        node.await_compacted()
        stream = b"".join(path.read_bytes() for path in node.generations().stream)
        return text in stream.partition(b"hset")[2]

    until("a change has fallen between two parts", changes_between_parts)
    node.restart(node.kill).close()
    check_compactions_and_start(node)
