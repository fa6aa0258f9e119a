"""A cache that meets its limit after a time with room. Idle keys go, and the keys in use stay."""
import itertools
import time
from collections.abc import Sequence

from tests.harness import Client, Fixture, Server, until
from tests.harness.marks import needs, smoke
from tests.harness.needs import DIRECT_IO

from .uneven import names, store

IDLE, IN_USE = names("k:idle:", 2000), names("k:used:", 500)  # about 3,900 keys fit into 8 MB
VICTIMS = len(IDLE) // 2
TTL = ("EX", 3600)
GENERATION_SECONDS = 0.12  # keys of the same tenth of a second may have one age


class Cache:
    def __init__(self, fixture: Fixture, policy: str, *flags: object) -> None:
        self.fixture, self.what = fixture, " ".join(map(str, (policy, *flags)))
        self.server = fixture.add(Server(fixture.binary, [
            "--save", "", "--threads", 2, "--maxmemory", "8mb", "--maxmemory-policy", policy, *flags,
        ], name=fixture.next_name(), parent=fixture.folder))
        self.client: Client = fixture.connect(self.server)
        self.is_lrm = policy.endswith("lrm")
        self.floods = itertools.count()

    def write(self, keys: Sequence[str]) -> None:
        store(self.client, keys, *TTL)

    def read(self, keys: Sequence[str]) -> None:
        self.client.call_all([("STRLEN", key) for key in keys])

    def use(self, keys: Sequence[str]) -> None:
        if self.is_lrm:
            self.write(keys)
        else:
            self.read(keys)

    def let_idle(self, key: str) -> None:
        until("a key has idled for two seconds", lambda: self.client.call("OBJECT", "IDLETIME", key) >= 2)

    def restart(self) -> None:
        self.server.terminate()
        self.server.start()
        self.client = self.fixture.connect(self.server)

    def flood(self, section: str = "stats", field: str = "evicted_keys") -> list[str]:
        """Writes new keys until this field of INFO has risen by VICTIMS, and returns them."""
        def victims() -> int:
            return int(self.server.info(section)[field])

        written: list[str] = []
        before = victims()
        while victims() - before < VICTIMS:
            self.write(keys := names(f"k:new:{next(self.floods)}:", 100))
            written += keys
        return written

    def check_kept(self, keys: Sequence[str]) -> None:
        lost = len(keys) - self.client.call("EXISTS", *keys)
        assert lost <= len(keys) / 100, f"{self.what}: {lost} of {len(keys)} keys like {keys[0]} are evicted"

    def check_flood(self) -> None:
        written = self.flood()
        self.check_kept(IN_USE)
        self.check_kept(written)


def fill(cache: Cache) -> Cache:
    """All keys may have the same second of their last use."""
    cache.write(IDLE)
    time.sleep(GENERATION_SECONDS)
    cache.write(IN_USE)
    cache.use(IN_USE * 3)
    return cache


def use_all_and_then_some(cache: Cache) -> None:
    """No key is added meanwhile. Under LRM, the idle keys are the last that were read."""
    cache.use(IN_USE + IDLE)
    cache.let_idle(IDLE[-1])
    cache.use(IN_USE)
    if cache.is_lrm:
        cache.read(IDLE)


@smoke
def first_fill(fixture: Fixture) -> None:
    """when a cache fills for the first time, neither the keys in use nor the new ones go"""
    for policy in ("allkeys-lru", "allkeys-lfu", "volatile-lrm"):
        fill(Cache(fixture, policy)).check_flood()
    fill(Cache(fixture, "volatile-lru", "--threads", 1)).check_flood()


def first_fill_of_maps(fixture: Fixture) -> None:
    """when a map fills for the first time, neither the keys in use nor the new ones go"""
    for fields in ("max-size 7mb eviction lru", "max-size 3500 eviction lfu", "max-size 3500"):
        fill(Cache(fixture, "allkeys-lrm", "--maxmemory", 0, "--map", f"k:* {fields}")).check_flood()


@needs(DIRECT_IO)
def first_fill_with_tier(fixture: Fixture) -> None:
    """the first values that move to the tier are idle ones"""
    for policy in ("allkeys-lru", "allkeys-lfu"):
        cache = fill(Cache(fixture, policy, "--map", "k:* tier yes", "--tier-dir", fixture.folder,
                           "--tier-size", "64mb", "--tier-segment-size", "256kb"))
        written = cache.flood("tier", "tier_cold_keys")
        for keys in (IN_USE, written):
            entries = cache.client.call_all([("MAP.ENTRY", key) for key in keys])
            cold = sum(bool(dict(zip(entry[::2], entry[1::2])).get(b"cold")) for entry in entries)
            assert cold <= len(keys) / 100, f"{policy}: {cold} of {len(keys)} values like {keys[0]} are cold"


def quiet_time(fixture: Fixture) -> None:
    """a cache that was full, and has had room since, evicts the keys that have idled meanwhile"""
    for cache in (Cache(fixture, "allkeys-lru"), Cache(fixture, "allkeys-lrm"),
                  Cache(fixture, "allkeys-lrm", "--maxmemory", 0, "--map", "k:* max-size 3500")):
        cache.client.call("DEL", *cache.flood())
        use_all_and_then_some(fill(cache))
        cache.check_flood()


def lowered_limit(fixture: Fixture) -> None:
    """a lower or a first maxmemory evicts the idle keys"""
    for policy, before in (("allkeys-lru", "1gb"), ("volatile-lru", 0), ("allkeys-lrm", 0)):
        cache = fill(Cache(fixture, policy, "--maxmemory", before))
        use_all_and_then_some(cache)
        cache.server.order("CONFIG", "SET", "maxmemory", limit := 3 << 20)
        until("memory is below the limit", lambda: int(cache.server.info("memory")["used_memory"]) <= limit)
        cache.check_kept(IN_USE)


def after_restart(fixture: Fixture) -> None:
    """idle keys go first after a restart, from the AOF and from a dump"""
    cache = fill(Cache(fixture, "allkeys-lru", "--appendonly", "yes"))
    cache.restart()
    use_all_and_then_some(cache)
    cache.check_flood()
    for policy, *flags in (["allkeys-lru"], ["allkeys-lrm"], ["noeviction", "--map", "k:* eviction lru"]):
        cache = fill(Cache(fixture, policy, *flags))
        use_all_and_then_some(cache)
        cache.server.order("SAVE")
        cache.restart()
        cache.check_flood()


def short_lived_keys(fixture: Fixture) -> None:
    """keys that come and go while there is room make no idle key young again"""
    cache = fill(Cache(fixture, "allkeys-lru"))
    for lap in range(34):  # each lap makes the keys older, and the ages wrap around at 32
        time.sleep(GENERATION_SECONDS)
        store(cache.client, keys := names(f"short:{lap}:", 400), value="v")
        cache.client.call("DEL", *keys)
        if lap == 28:
            cache.use(IN_USE)
    cache.check_flood()


def idle_time_under_lrm(fixture: Fixture) -> None:
    """under LRM a read does not end the idle time, except in a map with max-idle"""
    cache = Cache(fixture, "allkeys-lrm", "--map", "plain:* ttl 1h", "--map", "session:* max-idle 1h")
    cache.write(keys := ["session:1", "plain:1", "key"])
    cache.let_idle("key")
    cache.read(keys)
    session, *others = [cache.client.call("OBJECT", "IDLETIME", key) for key in keys]
    assert session < min(others) and min(others) >= 2, (session, others)


SCENARIOS = [first_fill, first_fill_of_maps, first_fill_with_tier, quiet_time, lowered_limit, after_restart,
             short_lived_keys, idle_time_under_lrm]
