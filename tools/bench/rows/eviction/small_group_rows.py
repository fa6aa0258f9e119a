"""What an evicting SET costs if few keys may be evicted: alone, and beside many keys that must stay."""
import contextlib
from typing import NamedTuple

from ...clients import load
from ...compare.run import say
from ...kinds import Kind, Metered
from ...report.figures import NONE, Figure, Result, Table, at_most
from .setting import Setting, cache

THREADS = (2, 32)
OTHER_KEYS, WRITES, PIPELINE = 2_000_000, 10_000, 10
NEW_KEYS = 2_000_000_000  # redis-benchmark draws from so many names, so nearly each SET adds a key
RATIO_MOST = 2


class Group(NamedTuple):
    keys: int
    value_bytes: int
    is_map: bool  # False: its keys have a TTL, under volatile-lru


GROUPS = {"a map of 300 KB": Group(300, 1000, True), "a map of 10 MB": Group(1000, 10_000, True),
          "200 keys with a TTL": Group(200, 1000, False), "20,000 keys with a TTL": Group(20_000, 1000, False)}


def cpu_us_of_sets(server: Metered, group: Group, writes: int) -> float:
    command = ["SET", f"u:{load.R}", "v" * group.value_bytes, *([] if group.is_map else ["EX", "3600"])]
    writes = load.whole_rounds(writes, PIPELINE, 1)
    return load.cpu_us(server, load.benchmark(server, command, PIPELINE, writes, NEW_KEYS, 1), writes, None)


def fill_group(server: Metered, group: Group, writes: int) -> None:
    """Replaces the last group by this one, and evicts from it for a while."""
    server.order("CONFIG", "SET", "maxmemory", 0)
    server.load(("DEL", key) for key in server.ask("KEYS", "u:*"))
    if group.is_map:
        server.order("MAP.SET", "u:*", "max-size", f"{group.keys * group.value_bytes}b", "eviction", "lru")
    cpu_us_of_sets(server, group, group.keys)
    if not group.is_map:
        server.order("CONFIG", "SET", "maxmemory", server.number("memory", "used_memory"))
    cpu_us_of_sets(server, group, writes)


def costs(setting: Setting, kind: Kind, threads: int, groups: dict[str, Group]) -> dict[str, list[float]]:
    """For each group, the cost alone and beside the other keys."""
    run, measured = setting.run, {}
    writes = run.amount(WRITES)
    flags = ["--maxmemory-policy", "volatile-lru", "--enable-debug-command", "yes"]
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(cache(kind, flags, threads)) for _ in range(2)]
        servers[1].order("DEBUG", "POPULATE", run.at_most(OTHER_KEYS))
        for case, group in sorted(groups.items(), key=lambda each: each[1].is_map):  # a map stays once it is set
            say(f"{case}, {kind.name}, {threads} threads")
            for server in servers:
                fill_group(server, group, writes)
            setups = [(server, group) for server in servers]
            measured[case] = load.medians(setups, run.rounds, lambda setup: cpu_us_of_sets(*setup, writes))
    return measured


def small_groups(setting: Setting) -> Result:
    ours = [costs(setting, setting.run.ours, threads, GROUPS) for threads in THREADS]
    with_ttls = {case: group for case, group in GROUPS.items() if not group.is_map}
    peers = [costs(setting, kind, 1, with_ttls) for kind in setting.run.kinds[1:]]
    figures, targets = [], []
    for case in GROUPS:
        alone, beside = zip(*(each.get(case, (NONE, NONE)) for each in ours + peers))
        figures += [Figure(f"{case}, alone", alone), Figure("beside the other keys", beside)]
        targets += [Figure(f"{case}, {threads} threads: ratio to the cost alone", [beside[i] / alone[i]],
                           at_most(RATIO_MOST)) for i, threads in enumerate(THREADS)]
    columns = [*(f"{threads} threads" for threads in THREADS), *(kind.name for kind in setting.run.kinds[1:])]
    heading = f"µs of CPU for a SET, {setting.run.at_most(OTHER_KEYS):,} other keys"
    return Result(Table("", heading, figures, columns), targets)
