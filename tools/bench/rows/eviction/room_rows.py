"""What a cache evicts when it meets its limit after a time with room, beside the peers."""
import functools
import itertools
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor

from tests.harness import until

from ...compare.run import say
from ...kinds import Kind, Metered, key
from ...report.figures import Figure, Result, Table, at_most
from .setting import MIB, Setting, cache, limit_flags
from .trace import VALUE_BYTES

LIMIT_MIB, THREADS = 16, 2  # about 15,000 keys fit
QUIET_SECONDS = 2  # a peer's LRU clock ticks once a second
LOST_PERCENT = at_most(1)
IDLE_KEYS, KEYS_IN_USE, VICTIMS = 8000, 2000, 4000
DAYS, USERS_WHO_LEAVE, PASSING_VISITORS, PAGES_OF_PEAK = 10, 500, 3000, 6000  # the last three for each day


def keys_of(prefix: str, count: int, first: int = 0) -> list[bytes]:
    return [key(number, prefix) for number in range(first, first + count)]


IDLE, IN_USE = keys_of("old", IDLE_KEYS), keys_of("use", KEYS_IN_USE)


def write(server: Metered, keys: Sequence[bytes]) -> None:
    """The pipelines are short, because a peer counts the buffers of its clients towards its limit."""
    for first in range(0, len(keys), 100):
        server.load(("SET", name, b"x" * VALUE_BYTES, "EX", 3600) for name in keys[first:first + 100])


def read(server: Metered, keys: Sequence[bytes]) -> None:
    server.load(("STRLEN", name) for name in keys)


def lost_percent(server: Metered, keys: Sequence[bytes]) -> float:
    present: int = server.ask("EXISTS", *keys)
    return 100 * (1 - present / len(keys))


def flood(server: Metered, prefix: str = "new") -> list[bytes]:
    """Writes new keys until VICTIMS keys are evicted, and returns them."""
    written: list[bytes] = []
    before = server.number("stats", "evicted_keys")
    while server.number("stats", "evicted_keys") - before < VICTIMS:
        write(server, keys := keys_of(prefix, 100, len(written)))
        written += keys
    return written


def fill(server: Metered, quiet_seconds: float = QUIET_SECONDS) -> None:
    write(server, IDLE)
    time.sleep(quiet_seconds)
    write(server, IN_USE)
    read(server, IN_USE * 3)


def let_most_keys_idle(server: Metered) -> None:
    read(server, IN_USE + IDLE)
    time.sleep(QUIET_SECONDS)
    read(server, IN_USE)


# Each of these returns the keys that should have stayed.

def first_fill(server: Metered, quiet_seconds: float = QUIET_SECONDS) -> list[bytes]:
    fill(server, quiet_seconds)
    flood(server)
    return IN_USE


def new_keys_of_first_fill(server: Metered) -> list[bytes]:
    fill(server)
    return flood(server)


def quiet_time(server: Metered) -> list[bytes]:
    server.ask("DEL", *flood(server, "was"))
    fill(server, 0)
    let_most_keys_idle(server)
    flood(server)
    return IN_USE


def lowered_limit(server: Metered) -> list[bytes]:
    fill(server, 0)
    let_most_keys_idle(server)
    server.order("CONFIG", "SET", "maxmemory", server.number("memory", "used_memory") * 55 // 100)
    until("the server has evicted", lambda: server.number("stats", "evicted_keys") >= VICTIMS)
    return IN_USE


def restart(server: Metered) -> list[bytes]:
    fill(server, 0)
    let_most_keys_idle(server)
    server.order("SAVE")
    server.terminate()
    server.start()
    flood(server)
    return IN_USE


CASES: dict[str, tuple[str, Callable[[Metered], list[bytes]]]] = {
    "a first fill": ("allkeys-lru", first_fill),
    "a first fill without a pause": ("allkeys-lru", functools.partial(first_fill, quiet_seconds=0)),
    "a first fill, `volatile-lru`": ("volatile-lru", first_fill),
    "a first fill, the new keys under `allkeys-lfu`": ("allkeys-lfu", new_keys_of_first_fill),
    "a quiet time": ("allkeys-lru", quiet_time),
    "a lowered `maxmemory`": ("allkeys-lru", lowered_limit),
    "a restart": ("allkeys-lru", restart),
}


def kinds_of(setting: Setting) -> dict[str, Kind]:
    return {kind.name: kind for kind in setting.run.kinds} | ({"earlier": setting.earlier} if setting.earlier else {})


def lost_in_case(case: str, kind: Kind) -> float:
    policy, play = CASES[case]
    with cache(kind, limit_flags(LIMIT_MIB * MIB, policy), THREADS) as server:
        return lost_percent(server, play(server))


def room(setting: Setting) -> Result:
    kinds, figures = kinds_of(setting), []
    with ThreadPoolExecutor(len(kinds)) as pool:
        for case in CASES:
            say(case)
            figures.append(Figure(case, list(pool.map(lost_in_case, itertools.repeat(case), kinds.values()))))
    targets = [Figure(figure.case, figure.values[:1], LOST_PERCENT) for figure in figures]
    return Result(Table("", "% of the keys in use that are evicted", figures, list(kinds)), targets)


def play_days(days: int, kind: Kind) -> list[float]:
    """Returns the percent of the users that a peak logs out: on the worst day, and on average."""
    lost = []
    with cache(kind, limit_flags(LIMIT_MIB * MIB), THREADS) as server:
        write(server, IDLE)
        for day in range(days):
            time.sleep(QUIET_SECONDS)
            users = keys_of("use", KEYS_IN_USE, day * USERS_WHO_LEAVE)
            server.load(("SET", user, b"x" * VALUE_BYTES, "NX") for user in users)
            read(server, users)
            write(server, keys_of("one", PASSING_VISITORS, day * PASSING_VISITORS))
            before = server.number("stats", "evicted_keys")
            write(server, pages := keys_of("www", PAGES_OF_PEAK, day * PAGES_OF_PEAK))
            assert server.number("stats", "evicted_keys") > before, "the peak does not fill the cache"
            lost.append(lost_percent(server, users))
            server.ask("DEL", *pages)
    return [max(lost), sum(lost) / days]


def peaks(setting: Setting) -> Result:
    kinds, days = kinds_of(setting), max(2, setting.run.at_most(DAYS))
    with ThreadPoolExecutor(len(kinds)) as pool:
        worst, mean = zip(*pool.map(play_days, itertools.repeat(days), kinds.values()))
    figures = [Figure(f"the worst of {days} days", worst), Figure("the mean", mean)]
    return Result(Table("", "% of the active users that a peak logs out", figures, list(kinds)),
                  [Figure(figures[0].case, worst[:1], LOST_PERCENT)])
