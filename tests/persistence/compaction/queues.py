"""Large lists and streams change while compactions, BGSAVE and full syncs copy them in slices."""
import random
import re
from collections.abc import Callable

from tests.harness import HOST, Client, resp, until
from tests.harness.fixtures.log import LogFixture, LogNode
from tests.harness.marks import sanitized
from tests.harness.requests import run

ENTRIES, VALUE = 4000, "v" * 200
LISTS, STREAMS = ("{a}list", "{b}list"), ("{a}stream", "{c}stream")
ROUNDS, ROUNDS_MAX = 3, 50


def filled(fixture: LogFixture) -> LogNode:
    node = fixture.logged("--appendfsync", "no", "--repl-diskless-sync-delay", 0)
    node.set_file_bytes(1 << 20)
    with node.connect() as client:
        run(client, [("RPUSH", name, *(f"{i}{VALUE}" for i in range(ENTRIES))) for name in LISTS])
        for name in STREAMS:
            run(client, [*(("XADD", name, i + 1, "f", VALUE) for i in range(ENTRIES)),
                         ("XGROUP", "CREATE", name, "g", 0),
                         ("XREADGROUP", "GROUP", "g", "c", "COUNT", 500, "STREAMS", name, ">")])
    return node


def changes_in_place(draw: random.Random) -> list[str]:
    """Most of them give another result if they run twice."""
    queue, stream, number = draw.choice(LISTS), draw.choice(STREAMS), draw.randrange(ENTRIES)
    text, pending = f"{number}{VALUE}", number % 600
    return draw.sample([
        f"RPUSH {queue} {text} {text}", f"LPUSH {queue} {text} {text}", f"LPOP {queue}", f"LTRIM {queue} 1 -2",
        f"LMOVE {queue} {draw.choice(LISTS)} RIGHT LEFT", f"LSET {queue} {number} {text}", f"LREM {queue} 1 {text}",
        f"LINSERT {queue} AFTER {text} new", f"XADD {stream} * f {text}", f"XADD {stream} IDMP p {number} * f {text}",
        f"XADD {stream} MAXLEN ~ {ENTRIES} * f {text}", f"XDEL {stream} {number}", f"XACK {stream} g {pending}",
        f"XREADGROUP GROUP g c{number % 3} COUNT 1 STREAMS {stream} >", f"XCLAIM {stream} g d 0 {pending}",
        f"XNACK {stream} g FAIL IDS 1 {pending}", f"XGROUP DELCONSUMER {stream} g c0", f"EXPIRE {queue} 9999{number}",
        f"MULTI; PEXPIRE {queue} 1; PERSIST {queue}; EXEC", f"SELECT 1; RPUSH {queue} other; SELECT 0"], 5)


def changes_of_keys(draw: random.Random) -> list[str]:
    name, other = draw.sample(draw.choice([LISTS, STREAMS]), 2)
    add = "RPUSH {} new" if name in LISTS else "XADD {} * f new"
    rare = [f"RENAME {name} {{a}}away; {add.format('{a}away')}; RENAME {{a}}away {name}",
            f"SWAPDB 0 2; SELECT 2; {add.format(name)}; SELECT 0; SWAPDB 0 2",
            f"MOVE {name} 2; SELECT 2; {add.format(name)}; MOVE {name} 0; SELECT 0",
            f"RENAME {name} away; RENAME {other} {name}; RENAME away {other}", f"COPY {other} {name} REPLACE"]
    return changes_in_place(draw) + (draw.choices(rare, [9, 9, 9, 9, 1]) if draw.randrange(8) == 0 else [])


def change_until(client: Client, changes: Callable[[], list[str]], is_done: Callable[[str], bool]) -> None:
    def burst() -> bool:
        for _ in range(50):
            client.call_all([request.split() for change in changes() for request in change.split(";")])
        return is_done(client.text("INFO persistence replication"))

    until("the copies are complete", burst)


def is_idle(info: str) -> bool:
    return not re.search("(aof_rewrite_in_progress|aof_rewrite_scheduled|rdb_bgsave_in_progress):1", info)


def state(node: LogNode) -> list[object]:
    """The digest lacks consumer groups."""
    pending = [[(entry, owner, count) for entry, owner, _, count in node.ask("XPENDING", name, "g", "-", "+", 10**6)]
               for name in STREAMS]
    groups = [node.ask("XINFO", "GROUPS", name) for name in STREAMS]
    assert not any(map(resp.is_error, groups))
    return [node.ask("DEBUG", "DIGEST"), [node.ask("PEXPIRETIME", name) for name in LISTS], groups, pending]


def compact_and_restart(node: LogNode, changes: Callable[[], list[str]]) -> None:
    with node.connect() as client:
        for begin in ("BGREWRITEAOF", "DEBUG LOG-COMPACT"):
            run(client, [begin.split()])
            change_until(client, changes, is_idle)
    node.verify()
    before = state(node)
    node.restart(node.kill).close()
    assert state(node) == before
    node.verify()


def has_repeated_changes(node: LogNode) -> bool:
    frames = (frame for path in node.generations().stream
              for frame in node.tool("--dump-log", path).stdout.split("\nbyte "))
    return any("copied by" in frame and re.search("(?i)xadd|push", frame) for frame in frames)


@sanitized
def test_queues_change_in_compactions(fixture: LogFixture) -> None:
    """a start gets each change once, also one that has fallen between two slices"""
    node, draw, met = filled(fixture), random.Random(1), 0
    for _ in range(ROUNDS_MAX):
        compact_and_restart(node, lambda: changes_in_place(draw))
        met += has_repeated_changes(node)
        if met == ROUNDS:
            break
    assert met, "no change has fallen between two slices"


def test_queues_move_in_compactions(fixture: LogFixture) -> None:
    """a list or a stream that is renamed, moved or replaced during its copy is copied again"""
    node, draw = filled(fixture), random.Random(2)
    for _ in range(ROUNDS):
        compact_and_restart(node, lambda: changes_of_keys(draw))


def test_queues_change_in_snapshots(fixture: LogFixture) -> None:
    """a dump and a replica get the point in time, while compactions copy the same values or are aborted"""
    node, replica, draw = filled(fixture), fixture.unlogged(), random.Random(3)
    with node.connect() as client:
        before = state(node)
        run(client, [("CONFIG", "SET", "rdb-key-save-delay", 5000), ("BGSAVE",), ("BGREWRITEAOF",)])
        change_until(client, lambda: changes_of_keys(draw), is_idle)
        run(client, [("BGREWRITEAOF",), ("CONFIG", "SET", "appendonly", "no"), ("DEBUG", "RELOAD", "NOSAVE")])
        assert state(node) == before
        replica.order("REPLICAOF", HOST, node.port)
        change_until(client, lambda: changes_of_keys(draw), lambda info: "state=online" in info)
    until("the replica has the same keys", lambda: replica.ask("DEBUG", "DIGEST") == node.ask("DEBUG", "DIGEST") and
          state(replica) == state(node))
