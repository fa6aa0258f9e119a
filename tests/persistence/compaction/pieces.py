"""Values that are larger than two files go into the log in pieces, while clients change them.

The model is a twin without a log that gets the same requests.
"""
import json
import pathlib
import random
import re
import shutil
from collections.abc import Callable

from tests.harness import HOST, until
from tests.harness.fixtures.log import Files, LogFixture, LogNode, files_in
from tests.harness.marks import sanitized
from tests.harness.requests import Request, run

from . import queues

DrawChanges = Callable[[random.Random], list[Request]]

ELEMENTS, TEXT = 2000, "v" * 200
FILE_BYTES = 128 << 10
FILTER_ITEMS = 3_500_000  # more than 4 MB, from which on a filter or a document is copied in slices
NAMES = ("list", "stream", "bloom", "valkey-bloom", "suggestions", "json")
ROUNDS_MAX = 50
DOCUMENT = json.dumps({
    "rows": [{"n": i, "text": TEXT * 10} for i in range(ELEMENTS)], "long": "é\"\n" * 30_000,
    "nested": [list(range(9000)), 1, {f"name{i}": i for i in range(ELEMENTS)}]})
VALUES: list[Request] = [
    ("RPUSH", "list", *(f"{i}{TEXT}" for i in range(ELEMENTS))),
    *(("XADD", "stream", i + 1, "f", TEXT) for i in range(ELEMENTS)), ("XGROUP", "CREATE", "stream", "g", 0),
    ("XREADGROUP", "GROUP", "g", "c", "COUNT", 500, "STREAMS", "stream", ">"),
    ("BF.RESERVE", "bloom", 0.01, FILTER_ITEMS),
    # This one begins as a blob. Its second layer makes it large.
    ("BF.INSERT", "valkey-bloom", "CAPACITY", 120, "EXPANSION", 30_000, "SEED", "s" * 32, "ITEMS", *range(200)),
    *(("FT.SUGADD", "suggestions", f"Word {i}", i, "PAYLOAD", TEXT) for i in range(ELEMENTS)),
    ("JSON.SET", "json", "$", DOCUMENT)]


def changes(draw: random.Random) -> list[Request]:
    """Most of them give another result if they run twice, or in another order."""
    n, text = draw.randrange(ELEMENTS), f"{draw.random()}{TEXT}"
    row = f"$.rows[{n // 2}]"
    lines = draw.sample([
        f"RPUSH list {text}; LPOP list", f"LPUSH list {text}; RPOP list", f"LSET list {n} {text}",
        f"XADD stream MAXLEN {ELEMENTS} 9999-* f {text}", f"XACK stream g {n}",
        "XREADGROUP GROUP g c COUNT 1 STREAMS stream >", f"PEXPIREAT {draw.choice(NAMES)} 410244480{n:04}",
        f"BF.ADD bloom {text}", f"BF.MADD valkey-bloom {text} {n}", f"JSON.NUMINCRBY json {row}.n 1",
        f'JSON.ARRINSERT json $.rows {n // 2} {{"n":0,"text":"{text * 10}"}}; JSON.ARRPOP json $.rows',
        f'JSON.STRAPPEND json $.long "{text}"', f"JSON.SET json $.nested[2].name{n} {n % 7}",
        f"JSON.DEL json $.nested[2].name{n}", f"JSON.ARRAPPEND json $.nested[0] {n}"], 5)
    words = [f"Word {n + i}" for i in range(draw.choice([1, 1, 1, 25]))]
    of_suggestions: list[list[Request]] = [
        [("FT.SUGADD", "suggestions", word, 1, "INCR", "PAYLOAD", text) for word in words],
        [("FT.SUGDEL", "suggestions", word) for word in words],
        [("FT.SUGADD", "suggestions", word + text[:9], 1) for word in words]]
    return [*(request.split() for line in lines for request in line.split(";")), *draw.choice(of_suggestions)]


def changes_of_keys(draw: random.Random) -> list[Request]:
    name = draw.choice(NAMES)
    rare = [f"RENAME {name} away; RENAME away {name}", f"MOVE {name} 2; SELECT 2; MOVE {name} 0; SELECT 0",
            "SWAPDB 0 2; SWAPDB 2 0", "SWAPDB 3 4", "SELECT 1; RPUSH list other; FLUSHDB; SELECT 0",
            "COPY list copy; RENAME copy list"]
    more = draw.choice(rare).split(";") if draw.randrange(10) == 0 else []
    return [*changes(draw), *(request.split() for request in more)]


def state(node: LogNode) -> list[object]:
    pending = [(entry, owner, count) for entry, owner, _, count in node.ask("XPENDING", "stream", "g", "-", "+", 10**6)]
    return [node.ask("DEBUG", "DIGEST-VALUE", *NAMES), [node.ask("PEXPIRETIME", name) for name in NAMES], pending,
            node.ask("DBSIZE")]


class Pair:
    def __init__(self, fixture: LogFixture, seed: int) -> None:
        self.node = fixture.logged("--appendfsync", "no", "--repl-diskless-sync-delay", 0)
        self.twin = fixture.unlogged()
        self.draw = random.Random(seed)
        self.node.set_file_bytes(FILE_BYTES)
        self.send(VALUES)

    def send(self, requests: list[Request]) -> None:
        for server in (self.node, self.twin):
            with server.connect() as client:
                run(client, requests)

    def change_until(self, is_done: Callable[[str], bool], draw_changes: DrawChanges) -> None:
        def burst() -> bool:
            self.send([request for _ in range(5) for request in draw_changes(self.draw)])
            return is_done(self.node.text("INFO", "persistence", "replication"))

        until("the copies have come far enough", burst, pause=0)

    def compact(self, begin: str, draw_changes: DrawChanges = changes) -> None:
        with self.node.connect() as client:
            run(client, [begin.split()])
        self.change_until(queues.is_idle, draw_changes)

    def kill_in_compaction(self) -> None:
        def count_files() -> int:
            return len(self.node.generations().stream)

        files = count_files() + self.draw.randrange(2, 40)
        self.node.ask("BGREWRITEAOF")
        self.change_until(lambda info: queues.is_idle(info) or count_files() > files, changes)
        self.node.kill()

    def check_restart(self) -> None:
        self.node.restart(self.node.kill).close()
        assert state(self.node) == state(self.twin)
        self.node.verify()


def copies_in(node: LogNode) -> str:
    """A letter for each record of the stream: ( opens a copy, ) closes it, and c is a command."""
    lines = "".join(node.tool("--dump-log", path).stdout for path in node.generations().stream).splitlines()
    letters = {r"copy \d+ of \S+ begins": "(", r"copy \d+ of \S+ ends": ")", r"^  (\+ )?\"?[A-Za-z.]+\"? ": "c"}
    return "".join(next((letter for pattern, letter in letters.items() if re.search(pattern, line[:99])), "")
                   for line in lines if " pieces from " not in line[:99])


@sanitized
def test_pieces_change_in_compactions(fixture: LogFixture) -> None:
    """a start gets each change once, also one that has fallen between two pieces"""
    pair = Pair(fixture, 1)
    for _ in range(ROUNDS_MAX):
        pair.compact("BGREWRITEAOF")
        pair.node.verify()
        copies = copies_in(pair.node)
        pair.check_restart()
        if re.search(r"\(c+\)", copies):
            break
    assert re.search(r"\(c+\)", copies), "no change has fallen between two pieces"
    assert copies.count("(") == copies.count(")") == len(NAMES)
    for _ in range(3):
        pair.compact("DEBUG LOG-COMPACT")
    pair.check_restart()


def test_pieces_move_in_compactions(fixture: LogFixture) -> None:
    """a value that is renamed, moved, swapped or replaced between two pieces is copied again"""
    pair = Pair(fixture, 2)
    for begin in ("BGREWRITEAOF", "DEBUG LOG-COMPACT", "DEBUG LOG-COMPACT"):
        pair.compact(begin, changes_of_keys)
        pair.node.verify()
        pair.check_restart()


def test_kills_between_pieces(fixture: LogFixture) -> None:
    """a copy that a kill has cut off has no effect, also after further writes and restarts"""
    pair = Pair(fixture, 3)
    pair.compact("BGREWRITEAOF")
    for _ in range(ROUNDS_MAX):
        pair.kill_in_compaction()
        copies = copies_in(pair.node)
        pair.check_restart()
        if copies.count("(") > copies.count(")"):
            break
    assert copies.count("(") > copies.count(")"), "no kill has fallen between two pieces"
    pair.send([request for _ in range(20) for request in changes(pair.draw)])
    pair.check_restart()
    pair.compact("DEBUG LOG-COMPACT")
    pair.check_restart()


def test_idle_pieces_stay(fixture: LogFixture) -> None:
    """compactions mark the pieces of an unchanged value instead of copying it, also after a start"""
    pair = Pair(fixture, 4)
    pair.send([("PEXPIREAT", "list", 4102444800000), ("STICK", "stream")])
    pair.node.compact()
    pair.send([("SWAPDB", 0, 1)])
    for _ in range(3):
        pair.node.compact_generations()
    assert "(" not in copies_in(pair.node) and pair.node.generations().older
    pair.send([("SWAPDB", 0, 1), ("LPOP", "list")])
    pair.check_restart()
    for _ in range(2):
        written = pair.node.figure("cobnut_log_written_bytes")
        for _ in range(2):
            pair.node.compact_generations()
        assert pair.node.figure("cobnut_log_written_bytes") - written < 2 * ELEMENTS * len(TEXT), "more than the list"
        pair.check_restart()
    assert pair.node.ask("BLESS", "GET", "stream") == pair.twin.ask("BLESS", "GET", "stream") != []


def test_missing_pieces(fixture: LogFixture) -> None:
    """a start refuses a log in which a piece is damaged, and with `log-corrupt skip` stores no half of its value"""
    node = fixture.logged()
    node.set_file_bytes(FILE_BYTES)
    with node.connect() as client:
        run(client, [("RPUSH", "list", *(f"{i}{TEXT}" for i in range(4 * ELEMENTS))), ("SET", "other", 1)])
    node.compact()
    node.order("SET", "last", 1)
    node.stop()
    files: Files = files_in(node.data_log)
    element = f"{2 * ELEMENTS}{TEXT}".encode()
    node.replace_log({name: content.replace(element, element.upper()) for name, content in files.items()})
    node.start()
    assert node.await_exit() != 0
    node.flags = [*node.flags, "--log-corrupt", "skip"]
    node.start()
    assert sorted(node.ask("KEYS", "*")) == [b"last", b"other"]


def test_pieces_only_when_needed(fixture: LogFixture) -> None:
    """no value goes in pieces unless it is larger than two files"""
    pair = Pair(fixture, 5)
    pair.node.set_file_bytes(8 << 20)
    pair.compact("BGREWRITEAOF")
    assert "(" not in copies_in(pair.node)
    pair.check_restart()


@sanitized
def test_large_values_change_in_snapshots(fixture: LogFixture) -> None:
    """a dump and a replica get the point in time of filters, suggestions and documents, also beside a compaction"""
    pair, replica = Pair(fixture, 6), fixture.unlogged()
    node = pair.node
    for draw_changes in (changes, changes_of_keys):
        before = state(node)
        with node.connect() as client:
            _, chunk = client.call("BF.SCANDUMP", "bloom", 1)
            run(client, [("CONFIG", "SET", "rdb-key-save-delay", 5000), ("BGSAVE",), ("BGREWRITEAOF",)])
        pair.send([("BF.LOADCHUNK", "bloom", 70_010, b"\x55" * 70_000), ("BF.LOADCHUNK", "bloom", 99, chunk[88:98])])
        pair.change_until(queues.is_idle, draw_changes)
        loaded = fixture.adopt(LogNode(node.program, ["--enable-debug-command", "yes", "--save", ""],
                                       name=fixture.next_name(), parent=fixture.folder))
        loaded.kill()
        shutil.copy(pathlib.Path(node.folder, "dump.rdb"), loaded.folder)
        loaded.start()
        assert state(loaded) == before
    replica.order("REPLICAOF", HOST, node.port)
    pair.change_until(lambda info: "state=online" in info, changes_of_keys)
    replica.await_synced(node)
    pair.send([("DEL", "mark")])  # await_synced() has set it
    until("the replica has the same keys", lambda: state(replica) == state(pair.twin))
    node.order("DEBUG", "RELOAD")
    assert state(node) == state(pair.twin)
