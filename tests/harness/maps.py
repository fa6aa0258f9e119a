"""The maps of the long suites: their definitions, which rounds have them, and the check of their limits."""
import argparse
import functools
import random
from collections.abc import Iterable, Mapping

from . import programs, resp
from .server import Server
from .waiting import until

TTL_SECONDS = 100_000  # no run lasts so long
CACHE_KEYS = 20
LEASE, SESSION, BRIEF, IDLE, CACHE, PAGE, LAZY, SCRATCH = (
    "lease:", "session:", "brief:", "idle:", "cache:", "page:", "lazy:", "scratch:")
FIELDS = {  # by prefix
    LEASE: f"ttl {TTL_SECONDS}",
    SESSION: f"ttl {TTL_SECONDS} ttl-on write",
    BRIEF: "ttl 50ms",
    IDLE: "max-idle 1s",
    CACHE: f"max-size {CACHE_KEYS} eviction lru",
    PAGE: "max-size 16kb eviction lfu",
    LAZY: "appendfsync no",
    SCRATCH: "persistence no",
}
# A server with backups refuses a map without persistence.
FIELDS_WITH_BACKUPS = {**FIELDS, SCRATCH: "backup-count 0"}
# An operator sends one of these pipelines. They leave the keys of LEASE, SESSION and LAZY alone.
OPERATIONS = [[line.split()] for line in [
    f"MAP.CLEAR {CACHE}*", f"MAP.CLEAR {SCRATCH}*", f"MAP.SET {SCRATCH}* persistence yes",
    f"MAP.SET {SCRATCH}* persistence no", f"MAP.DEL {BRIEF}*", f"MAP.SET {BRIEF}* {FIELDS[BRIEF]}",
    f"MAP.SET {CACHE}* eviction random", f"MAP.SET {CACHE}* eviction lfu"]] + [[
        ["FUNCTION", "LOAD", "REPLACE",
         "#!lua name=maps\nredis.register_function('grow', function(keys) redis.pcall('APPEND', keys[1], 'x') end)"],
        ["MAP.FCALL", "grow", "MATCH", f"{CACHE}*"]]]


def flags(fields: Mapping[str, str] = FIELDS) -> list[str]:
    return [word for prefix, text in fields.items() for word in ("--map", f"{prefix}* {text}")]


@functools.cache
def are_known_to(program: str) -> bool:
    """Redis, Valkey and early releases of Cobnut have no maps."""
    if not programs.is_cobnut(program):
        return False
    with Server(program) as server:
        return not resp.is_error(server.ask("MAP.LIST"), "ERR unknown command")


def add_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--maps", choices=["half", "all", "none"], default="half",
                        help="the rounds that have maps, if the server knows them; default: %(default)s")


def are_in_turn(options: argparse.Namespace, turn: int) -> bool:
    """Whether --binary gets maps in this turn. By default the odd turns have them."""
    is_wanted = turn % 2 == 1 if options.maps == "half" else options.maps == "all"
    return is_wanted and are_known_to(options.binary)


def spread(keys: Iterable[bytes], chance: random.Random) -> dict[bytes, bytes]:
    """New names for about two thirds of the keys, which put each into a random map."""
    return {key: chance.choice(list(FIELDS)).encode() + key for key in keys if chance.random() < 2 / 3}


def fill(chance: random.Random) -> list[str]:
    """A write to a map with a limit. There are five times as many names as fit."""
    number = chance.randrange(5 * CACHE_KEYS)
    return ["SET", f"{chance.choice([CACHE, PAGE])}{number}", f"{chance.getrandbits(32):>800}"]


def stats(server: Server, prefix: str) -> dict[str, int]:
    reply = server.ask("MAP.STATS", f"{prefix}*")
    assert isinstance(reply, list), f"MAP.STATS {prefix}* at {server.name}: {reply!r}"
    return {name.decode(): number for name, number in zip(reply[::2], reply[1::2], strict=True)}


def count_keys(server: Server, prefix: str) -> int:
    """Counts with KEYS, in all databases."""
    with server.connect() as client:
        return sum(len(client.call_all([("SELECT", name.removeprefix("db")), ("KEYS", f"{prefix}*")])[1])
                   for name in server.info("keyspace"))


def await_limits(server: Server) -> None:
    """A transaction or script may overfill a map. Eviction in the background then has to catch up."""
    until(f"{server.name} counts the keys of {CACHE}* right, and has at most {CACHE_KEYS}",
          lambda: count_keys(server, CACHE) == stats(server, CACHE)["keys"] <= CACHE_KEYS)
    # A replica does not evict, and the same values may weigh more there. A string from a full sync has no room to grow,
    # so its next APPEND doubles its block.
    times = 3 if server.info("replication")["role"] == "slave" else 1
    until(f"{PAGE}* is within its limit at {server.name}",
          lambda: (page := stats(server, PAGE))["bytes"] <= times * page["max-bytes"])
