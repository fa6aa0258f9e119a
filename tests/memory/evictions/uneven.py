"""Shards with unlike keys: under hash tags, or with a few large values. The coldest keys of the whole cache go."""
import random
from collections.abc import Sequence

from tests.harness import Client, Fixture, Server
from tests.harness.marks import long, smoke

VALUE = "v" * 2000
ROOM = 3500  # keys, a little less than fit into 8 MB


def cache(fixture: Fixture, policy: str, *flags: object) -> Client:
    return fixture.connect(fixture.add(Server(fixture.binary, [
        "--save", "", "--threads", 2, "--maxmemory", "8mb", "--maxmemory-policy", policy, *flags,
    ], parent=fixture.folder)))


def names(prefix: str, count: int, tags: int = 0) -> list[str]:
    return [f"{prefix}{{app{number % tags}}}:{number}" if tags else f"{prefix}{number}" for number in range(count)]


def store(client: Client, keys: Sequence[str], *options: object, value: str = VALUE) -> None:
    for first in range(0, len(keys), 100):
        assert set(client.call_all([("SET", key, value, *options) for key in keys[first:first + 100]])) == {b"OK"}


def read_through(client: Client, keys: Sequence[str], value: str = VALUE) -> int:
    """Stores each key that it misses. Returns the misses."""
    misses = 0
    for first in range(0, len(keys), 50):
        batch = keys[first:first + 50]
        missed = [key for key, length in zip(batch, client.call_all([("STRLEN", key) for key in batch])) if not length]
        store(client, missed, value=value)
        misses += len(missed)
    return misses


def check_working_set(client: Client, tags: int, prefix: str = "") -> None:
    """Keys that nobody reads fill the cache. Then tagged keys for two fifths of it are read in a cycle."""
    store(client, names(f"{prefix}old:", ROOM * 3 // 2))
    keys = names(prefix, ROOM * 2 // 5, tags)
    misses = [read_through(client, keys) for _ in range(4)]
    assert misses[-1] < len(keys) / 50, misses


@smoke
def one_tag(fixture: Fixture) -> None:
    """keys under one hash tag take the place of unused keys in all shards"""
    check_working_set(cache(fixture, "allkeys-lru"), 1)


def several_tags(fixture: Fixture) -> None:
    """keys under ten tags in many shards, and tagged keys under LFU, take the place of unused keys"""
    check_working_set(cache(fixture, "allkeys-lru", "--shards", 128, "--maxmemory", "9mb"), 10)
    check_working_set(cache(fixture, "allkeys-lfu", "--threads", 1), 1)


def tags_in_maps(fixture: Fixture) -> None:
    """tagged keys replace unused ones at a map's limit in bytes or keys, and under its own policy at maxmemory"""
    for fields in ("max-size 7mb", f"max-size {ROOM} eviction lfu"):
        check_working_set(cache(fixture, "allkeys-lru", "--maxmemory", 0, "--map", f"m:* {fields}"), 1, "m:")
    check_working_set(cache(fixture, "noeviction", "--map", "m:* eviction lru"), 1, "m:")


def largest_group(fixture: Fixture) -> None:
    """a small map under one tag does not give keys while larger groups of other shards have some"""
    client = cache(fixture, "allkeys-lru", "--map", "m:* eviction lru")
    store(client, names("old:", ROOM * 3 // 2))
    store(client, keys := names("m:", ROOM // 4, 1))
    assert client.call("EXISTS", *keys) == len(keys)


def deadlines(fixture: Fixture) -> None:
    """volatile-ttl takes the keys that expire soonest, in whichever shard they are"""
    client = cache(fixture, "volatile-ttl")
    store(client, names("soon:", ROOM), "EX", 600)
    store(client, keys := names("", ROOM // 2, 1), "EX", 30 * 86400)
    assert client.call("EXISTS", *keys) > 0.98 * len(keys)


def writes_and_chance(fixture: Fixture) -> None:
    """under LRM the newest keys stay, and by chance most of them, also if they share a tag"""
    for policy, share in (("allkeys-lrm", 0.95), ("allkeys-random", 0.55)):
        client = cache(fixture, policy)
        store(client, names("old:", ROOM * 3 // 2))
        store(client, keys := names("", ROOM // 2, 1))
        assert client.call("EXISTS", *keys) > share * len(keys), policy


def abandoned_tag(fixture: Fixture) -> None:
    """unused keys leave a shard that nobody writes to"""
    client = cache(fixture, "allkeys-lru", "--shards", 64)
    store(client, keys := names("", ROOM // 30, 1))
    store(client, names("", 3 * ROOM, 7)[1::7] + names("new:", 2 * ROOM))
    assert client.call("EXISTS", *keys) == 0


def tags_on_probation(fixture: Fixture) -> None:
    """popular tagged keys outlast a scan, as keys without a tag do"""
    def misses(tags: int) -> int:
        client, chance, counted = cache(fixture, "allkeys-lru"), random.Random(1), []
        popular = names("", ROOM // 2, tags)
        for lap in range(16):
            counted.append(read_through(client, chance.sample(popular, ROOM // 4)))
            read_through(client, names(f"scan:{lap}:", ROOM // 4))
        return sum(counted[8:])

    assert misses(1) < misses(0) + 2 * ROOM / 10


def check_large_values(client: Client, value: str, laps: int, prefix: str = "") -> None:
    """About 120 values fit. Each lap reads 20 popular keys, and writes four new ones."""
    popular, lost = names(f"{prefix}popular:", 20), []
    for lap in range(laps):
        misses = read_through(client, popular, value)
        store(client, new := names(f"{prefix}{lap}:", 4), value=value)
        lost.append(misses + len(new) - client.call("EXISTS", *new))
    assert sum(lost[40:]) == 0, lost  # the keys that came before the first eviction are equally old


def few_large_values(fixture: Fixture) -> None:
    """with fewer keys than shards, neither the popular nor the newest keys go"""
    check_large_values(cache(fixture, "allkeys-lru", "--shards", 128), "v" * 60_000, 150)
    client = cache(fixture, "allkeys-lru", "--shards", 8, "--maxmemory", 0, "--map", "m:* max-size 40")
    check_large_values(client, VALUE, 150, "m:")


@long
def large_values_with_many_threads(fixture: Fixture) -> None:
    """with values of 2 MB and 64 threads, neither the popular nor the newest keys are evicted"""
    check_large_values(cache(fixture, "allkeys-lru", "--threads", 64, "--maxmemory", "256mb"), "v" * (2 << 20), 150)


SCENARIOS = [one_tag, several_tags, tags_in_maps, largest_group, deadlines, writes_and_chance, abandoned_tag,
             tags_on_probation, few_large_values, large_values_with_many_threads]
