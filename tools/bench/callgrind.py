"""User instructions per command at P=16, for us and a peer: `python3 -m tools.bench.callgrind`.

The server runs under valgrind's callgrind once with N operations and once with 2N; the
difference over N is what one operation costs, without start, load and end. Repeatable to about 2
%, whatever else the machine does: use it to judge a change to the hot path. `--profile get`
keeps callgrind's file of the longer run for callgrind_annotate or kcachegrind. `--maps` puts the keys of
the rows get and set into the 31 maps of the row maps_cpu, and `--store` into one map with a store. The rows
get_loaded and get_followed are hits in a map that has loaded its keys from SQLite, without and with `follow`.
The rows json_* use orders of 1 KB. They and bf_* need `--ours-only`, or a peer that has these commands.
The rows get_full and set_evict are hits and new keys in a cache at its limit, with `allkeys-lru`.
"""
import argparse
import contextlib
import hashlib
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence

from tests.harness import ROOT, reserved_ports

from .kinds import Kind, Metered, cobnut, key
from .rows import bloom_rows, cluster, documents, json_rows, maps, stores
from .rows.exchanges import LIMITER

KEYS = 100_000
LOADED_KEYS = 2000  # few, since the instructions of their loading vary from run to run
OPERATIONS = 96_000  # a multiple of 16 * 50
ORDER = documents.order()
COMMANDS = {
    "get": ["GET", "key:__rand_int__"],
    "set": ["SET", "key:__rand_int__", "x" * 64],
    "incr": ["INCR", "counter:__rand_int__"],
    "lpush": ["LPUSH", "list", "8 bytes!"],
    "rpush": ["RPUSH", "list", "8 bytes!"],
    "rpop": ["RPOP", "pop"],
    "lrange_100": ["LRANGE", "range", "0", "99"],
    "hset": ["HSET", "myhash:__rand_int__", "field1", "x" * 64, "field2", "x" * 64],
    "hset_large": ["HSET", "large", "field:__rand_int__", "x" * 8],
    "hget_large": ["HGET", "large", "field:__rand_int__"],
    "sadd": ["SADD", "set", "element:__rand_int__"],
    "spop": ["SPOP", "pop"],
    "evalsha": ["EVALSHA", hashlib.sha1(LIMITER.encode()).hexdigest(), "1", "limiter:__rand_int__", "3600000"],
    "xadd": ["XADD", "stream", "*", "field", "8 bytes!"],
    "xrange_10": ["XRANGE", "entries", "-", "+", "COUNT", "10"],
    "xread_10": ["XREAD", "COUNT", "10", "STREAMS", "entries", "0"],
    "xrevrange_10": ["XREVRANGE", "entries", "+", "-", "COUNT", "10"],
    "xrange_id": ["XRANGE", "numbered", "__rand_int__-1", "+", "COUNT", "1"],
    "xreadgroup": ["XREADGROUP", "GROUP", "group", "consumer", "COUNT", "1", "STREAMS", "numbered", ">"],
    "xreadgroup_10": ["XREADGROUP", "GROUP", "group", "consumer", "COUNT", "10", "STREAMS", "numbered", ">"],
    "xack": ["XACK", "numbered", "group", "__rand_int__-1"],
    "xdel": ["XDEL", "numbered", "__rand_int__-1"],
    "json_set": ["JSON.SET", "key:__rand_int__", "$", ORDER.text],
    "json_get": ["JSON.GET", "key:__rand_int__"],
    "json_incr": ["JSON.NUMINCRBY", "key:__rand_int__", ORDER.number, "1"],
    "bf_add": ["BF.ADD", "filter", "new:__rand_int__:__rand_int__"],
    "bf_exists": ["BF.EXISTS", "filter", "key:__rand_int__"],
}
# The same for a user with one pattern of keys. The other rows are those of `default`, who may do everything.
USER_ROWS = {"get_user": COMMANDS["get"], "set_user": COMMANDS["set"]}
COMMANDS.update(USER_ROWS)
LOADED_ROWS = {"get_loaded": "", "get_followed": "follow yes max-stale 1h"}  # with the fields of their map
COMMANDS.update(dict.fromkeys(LOADED_ROWS, COMMANDS["get"]))
FULL_ROWS = {"get_full": COMMANDS["get"], "set_evict": ["SET", "new:__rand_int__", "x" * 64]}
COMMANDS.update(FULL_ROWS)
FULL_LIMIT, HOT_KEYS = "8mb", 20_000  # fewer than KEYS fit
KEYS_OF_ROW = {"get_full": HOT_KEYS, "set_evict": maps.NEW_KEYS, **dict.fromkeys(LOADED_ROWS, LOADED_KEYS)}
ENTRIES = [["XADD", "entries", "*", "field", "8 bytes!"]] * 200
EXCHANGES = ["multi"]  # their client is exchanges.cc, built by `make build`
GROUP = ["XGROUP", "CREATE", "numbered", "group", "0"]
PREPARE = {  # the requests before the load
    **dict.fromkeys(USER_ROWS, [["ACL", "SETUSER", "app", "on", ">secret", "~key:*", "+@all"]]),
    "lrange_100": [["RPUSH", "range"] + ["8 bytes!"] * 100],
    "evalsha": [["SCRIPT", "LOAD", LIMITER]],
    "xrange_10": ENTRIES,
    "xread_10": ENTRIES,
    "xrevrange_10": ENTRIES,
    "xreadgroup": [GROUP],
    "xreadgroup_10": [GROUP],
}


def load_numbered(server: Metered, entries: int, delivered: bool) -> None:
    """The stream of ids that a benchmark can name; `delivered`: all are pending, for ten consumers."""
    server.load(("XADD", "numbered", f"{n + 1}-1", "field", "8 bytes!") for n in range(entries))
    if delivered:
        server.order(*GROUP)
        for i in range(10):
            server.load([("XREADGROUP", "GROUP", "group", f"consumer{i}", "COUNT", entries // 10 + 1,
                          "STREAMS", "numbered", ">")])


def fill_to_limit(server: Metered) -> None:
    server.order("CONFIG", "SET", "maxmemory", FULL_LIMIT, "maxmemory-policy", "allkeys-lru")
    # The hot keys evict some of their own, so they take several passes.
    for keys in (KEYS, HOT_KEYS, HOT_KEYS, HOT_KEYS):
        server.load_strings(keys, 64)
    assert server.number("stats", "evicted_keys"), "the cache is not full"


def load_words(port: int, row: str, operations: int, most: int, options: argparse.Namespace) -> list[str]:
    if row in EXCHANGES:
        return [os.path.join(ROOT, "build", "exchanges"), str(port), row, str(operations), str(options.pipeline),
                str(KEYS)]
    login = ["--user", "app", "-a", "secret"] if row in USER_ROWS else []
    keys = KEYS_OF_ROW.get(row, json_rows.CPU_KEYS if row.startswith("json_") else KEYS)
    return ["redis-benchmark", "-p", str(port), *login, "-q", "-c", str(options.clients), "-P", str(options.pipeline),
            "-n", str(operations), "-r", str(most if "numbered" in COMMANDS[row] else keys)] + COMMANDS[row]


@contextlib.contextmanager
def started(kind: Kind, wrapper: Sequence[str], options: argparse.Namespace, row: str) -> Iterator[Metered]:
    if options.cluster:
        with cluster.started(kind, 1, wrapper=wrapper) as (node,):
            yield node
        return
    with tempfile.TemporaryDirectory() as folder, reserved_ports(1) as http_port:
        if row in LOADED_ROWS and kind.is_cobnut:
            flags = stores.sqlite_flags(folder, LOADED_KEYS, f"store-timeout 60s {LOADED_ROWS[row]}")
        else:
            flags = stores.sqlite_flags(folder) if options.store and kind.is_cobnut else []
        if options.http and kind.is_cobnut:
            flags = [*flags, "--http-port", str(http_port)]
        if kind.is_cobnut:
            flags = [*flags, *options.flags]
        with kind.server(wrapper=wrapper, options=flags) as server:
            yield server


def instructions(kind: Kind, options: argparse.Namespace, row: str, operations: int, most: int,
                 profile: str | None = None) -> int:
    """Instructions of the whole life of one server; `most`: operations of the longer run."""
    wrapper = ["valgrind", "--tool=callgrind", f"--callgrind-out-file={profile or '/dev/null'}"]
    if row in FULL_ROWS:  # A full cache looks at the heap on a timer, so a slower run would count more.
        wrapper += ["--toggle-collect=mallctl", "--collect-atstart=yes"]
    with started(kind, wrapper, options, row) as server:
        if options.maps and kind.is_cobnut:
            maps.define_31(server, KEYS)
        if row in LOADED_ROWS and kind.is_cobnut:
            stores.load_map(server, LOADED_KEYS)
        elif row in FULL_ROWS:
            fill_to_limit(server)
        elif row.startswith("json_"):
            server.load(("JSON.SET", key(number), "$", ORDER.text) for number in range(json_rows.CPU_KEYS))
        elif row.startswith("bf_"):
            server.order("BF.RESERVE", "filter", 0.01, KEYS + most)
            bloom_rows.fill(server, "filter", KEYS)
        elif not row.startswith("x"):  # those of streams have no key:...
            server.load_strings(KEYS, 64)
        if row == "spop":
            server.load(("SADD", "pop", f"element:{i:012}") for i in range(3 * most // 2))
        if row == "rpop":
            server.load([("LPUSH", "pop", *["8 bytes!"] * 100)] * (most // 50))
        if "numbered" in COMMANDS.get(row, []):
            load_numbered(server, 10 * most if row == "xreadgroup_10" else most + 1, row == "xack")
        server.load(PREPARE.get(row, []))
        subprocess.run(load_words(server.port, row, operations, most, options), stdin=subprocess.DEVNULL,
                       stdout=subprocess.DEVNULL, check=True)
        assert row not in LOADED_ROWS or not server.number("stats", "keyspace_misses"), "a GET has missed"
        assert row != "get_full" or server.number("stats", "keyspace_misses") < operations / 50, "many GETs have missed"
        server.terminate()
        found = re.search(r"Collected : (\d+)", server.log())
        if not found:
            raise RuntimeError(f"callgrind told nothing:\n{server.log()[-2000:]}")
        return int(found.group(1))


def per_operation(kind: Kind, options: argparse.Namespace, row: str, profile: str | None = None) -> float:
    few: int = options.operations
    once = instructions(kind, options, row, few, 2 * few)
    return (instructions(kind, options, row, 2 * few, 2 * few, profile) - once) / few


def parse_options(words: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--binary", default="build/cobnut", help="our server (default %(default)s)")
    parser.add_argument("--rows", default="get,set")
    parser.add_argument("--ours-only", action="store_true", help="leave the peer out")
    parser.add_argument("--peer", default="redis", help="the other server (default: Debian's redis-server)")
    parser.add_argument("--cluster", action="store_true", help="each server is a cluster of one node with all slots")
    parser.add_argument("--maps", action="store_true", help="our server has 31 maps below their limits")
    parser.add_argument("--store", action="store_true", help="our server has a map with a store, in which all GETs hit")
    parser.add_argument("--http", action="store_true", help="our server has an HTTP port, so it samples hot keys")
    parser.add_argument("--flags", type=shlex.split, default=[], help="more options of our server, as one argument")
    parser.add_argument("--operations", type=int, default=OPERATIONS, help="a multiple of 800; default %(default)s")
    parser.add_argument("--pipeline", type=int, default=16, help="requests that a client sends at once; default 16")
    parser.add_argument("--clients", type=int, default=50, help="connections of redis-benchmark; default 50")
    parser.add_argument("--profile", choices=[*COMMANDS, *EXCHANGES], help="keep callgrind.out.ROW of our run")
    options = parser.parse_args(words)
    if (options.store or LOADED_ROWS.keys() & options.rows.split(",")) and (options.cluster or options.maps):
        parser.error("--store, get_loaded and get_followed take neither --cluster nor --maps")
    if (options.http or options.flags) and options.cluster:
        parser.error("--http and --flags do not take --cluster")
    return options


def main() -> int:
    options = parse_options(sys.argv[1:])
    kinds = [cobnut(options.binary)] + ([] if options.ours_only else [Kind(options.peer)])
    print(f"| user instructions per operation, P={options.pipeline} | {' | '.join(kind.name for kind in kinds)} |")
    print("|---|" + "---|" * len(kinds))
    for row in options.rows.split(","):
        keep = os.path.abspath(f"callgrind.out.{row}") if options.profile == row else None
        figures = [per_operation(kind, options, row, keep if kind is kinds[0] else None) for kind in kinds]
        print(f"| {row} | {' | '.join(f'{figure:.0f}' for figure in figures)} |", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
