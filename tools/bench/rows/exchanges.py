"""Rows of `make bench` whose operations take several commands or several clients.

multi         a transaction of 5 SETs
evalsha       a script of 3 calls that limits how often a client may come
blpop         a value that LPUSH hands to a client that waits in BLPOP; both commands count
publish       a message that one of 100 subscribers receives
tracking      a GET of a client that is told of changes (CLIENT TRACKING)
script_pair   two scripts over different keys, sent at the same time to two loops: how long both take with
              `script-keys declared`, over how long they take with `all`, when one runs after the other
"""
import hashlib
import time
from collections.abc import Callable
from typing import NamedTuple

from ..clients import load
from ..clients.load import R
from ..kinds import Kind, Metered

LIMITERS_OF_KEYS = 10  # one limiter for so many keys
LIMITER = """local count = redis.call('INCR', KEYS[1])
redis.call('PEXPIRE', KEYS[1], ARGV[1], 'NX')
return {count, redis.call('PTTL', KEYS[1])}"""
COUNT_UP = "for i = 1, ARGV[1] do redis.call('INCR', ARGV[2]) end"  # not proven: its key comes from ARGV


class Row(NamedTuple):
    name: str
    pipeline: int
    operations: int  # of a round
    must: float
    aim: float


# The rows of one server each. Tracking is the last: what it remembers would slow down the others' writes.
ROWS = [
    Row("multi_p1", 1, 50_000, 0.95, 0.85),
    Row("multi_p16", 16, 100_000, 0.60, 0.45),
    Row("evalsha_p1", 1, 100_000, 0.95, 0.85),
    Row("evalsha_p16", 16, 200_000, 0.60, 0.45),
    Row("blpop_p1", 1, 50_000, 0.95, 0.85),
    Row("publish_p1", 1, 300_000, 0.90, 0.60),
    Row("publish_p16", 16, 2_000_000, 0.90, 0.60),
    Row("tracking_p1", 1, 200_000, 0.95, 0.85),
    Row("tracking_p16", 16, 800_000, 0.60, 0.45),
]
PAIR = "script_pair"
PAIR_CALLS = 200_000  # of each script
ROW_NAMES = [row.name for row in ROWS] + [PAIR]

Report = Callable[[str, str, str, float, float | None, float | None], None]


def measure(server: Metered, row: Row, operations: int, keys: int, client: str) -> float:
    """µs of server CPU for each operation of one run."""
    what = row.name.split("_")[0]
    if what in ("multi", "blpop", "publish"):
        return load.cpu_us(server, [client, str(server.port), what, str(operations), str(row.pipeline), str(keys)])
    operations = load.whole_rounds(operations, row.pipeline)
    if what == "tracking":
        words = load.benchmark(server, ["GET", f"key:{R}"], row.pipeline, operations, keys,
                               options=["-3", "--enable-tracking"])
    else:
        script = hashlib.sha1(LIMITER.encode()).hexdigest()
        words = load.benchmark(server, ["EVALSHA", script, "1", f"limiter:{R}", "3600000"], row.pipeline, operations,
                               keys // LIMITERS_OF_KEYS)
    return load.cpu_us(server, words, operations)


def pair_ms(server: Metered, script_keys: str, calls: int) -> float:
    """How long two scripts take together that are sent at once."""
    server.order("CONFIG", "SET", "script-keys", script_keys)
    # A new connection goes to the loop that has the fewest, so these two are on different ones.
    with server.connect() as one, server.connect() as other:
        begin = time.perf_counter()
        for number, client in enumerate((one, other)):
            client.send_requests([("EVAL", COUNT_UP, 1, f"pair:{number}", calls, f"pair:{number}")])
        for client in (one, other):
            if (reply := client.read()) is not None:
                raise RuntimeError(f"{server.name}: {reply}")
        return (time.perf_counter() - begin) * 1000


def run_pair(ours: Kind, rounds: int, calls: int, report: Report) -> None:
    with ours.server(threads=2) as server:
        declared, every = load.medians(["declared", "all"], 3 * rounds,
                                       lambda script_keys: pair_ms(server, script_keys, calls))
    report(f"{PAIR} ms", f"{declared:.0f} (declared)", f"ours {every:.0f} (all)", declared / every, None, None)


def run(wanted: Callable[[str], bool], client: str, ours: Kind, peer: Kind, rounds: int, keys: int,
        amount: Callable[[int], int], report: Report) -> None:
    """Measures the wanted rows; `client` is exchanges.cc, built."""
    rows = [row for row in ROWS if wanted(row.name)]
    if rows:
        with ours.server(core=load.SERVER_CORE) as mine, peer.server(core=load.SERVER_CORE) as its:
            for server in (mine, its):
                server.load_strings(keys, 64)
                server.ask("SCRIPT", "LOAD", LIMITER)
            for row in rows:
                operations = amount(row.operations // load.SLICES)
                one, other = load.medians([mine, its], load.turns_of(rounds, row.pipeline),
                                          lambda server: measure(server, row, operations, keys, client))
                report(f"{row.name} µs/op", f"{one:.2f}", f"{other:.2f}", one / other, row.must, row.aim)
    if wanted(PAIR) and ours.is_cobnut:
        run_pair(ours, rounds, amount(PAIR_CALLS), report)
