"""Keys that the log leaves out, and writes that a store still lacks."""
import itertools

from tests.harness.fixtures.databases import OwnStore
from tests.harness.fixtures.log import LogFixture
from tests.harness.fixtures.maps import Maps
from tests.harness.fixtures.stores import BEHIND, map_of
from tests.harness.marks import long
from tests.harness.requests import names, run
from tests.harness.twins import Twins, ripe_twins

DATABASE = ("SELECT", 9)  # no load touches it
KEYS = names("m:", 60)
ON: Maps = {"m:*": "persistence yes"}
OFF: Maps = {"m:*": "persistence no"}


def write_cold_keys(twins: Twins, value: str) -> None:
    """Amid garbage, so that compactions move some of them to kept files."""
    for key in KEYS:
        twins.send([*twins.load.step(), DATABASE, ("SET", key, value), ("SET", "garbage", "g" * 300)])
    for _ in range(3):
        twins.ripen()


@long
def test_persistence_switches(fixture: LogFixture) -> None:
    """when a map's persistence is turned off and on, its old values in kept and older files never return"""
    disk = fixture.watched_disk()
    twins = ripe_twins(fixture)
    node, fields = twins.node, ("MAP.SET", "m:*", "persistence")
    for way, comes_back in itertools.product(("at a start", "amid a compaction", "at rest"), (False, True)):
        write_cold_keys(twins, f"old, {way}")
        if way == "at a start":
            node.maps = OFF
            run(twins.twins_client, [DATABASE, ("DEL", *KEYS)])
            twins.restart(node.kill)
        elif way == "at rest":
            node.order(*fields, "no")
        else:
            with twins.amid_compaction(disk):
                node.order(*fields, "no")
        twins.send([DATABASE, ("DEL", *KEYS[:20]), *(("APPEND", key, "new") for key in KEYS[20:40])])
        twins.age()
        node.compact_generations()
        if comes_back:
            node.order(*fields, "yes")
            node.await_sorted()
            node.compact_generations()
        else:
            run(twins.twins_client, [DATABASE, ("DEL", *KEYS)])
        node.maps = ON
        twins.restart(node.kill)


def test_moves_between_maps(fixture: LogFixture) -> None:
    """a key with an old record that is renamed out of the log stays out, and one that is renamed into it is whole"""
    twins = Twins(fixture, fixture.logged(maps={"scratch:*": "persistence no"}))
    twins.fill()
    write_cold_keys(twins, "old")
    twins.send([DATABASE, *(("RENAME", key, f"scratch:{key}") for key in KEYS),
                *(("APPEND", f"scratch:{key}", "new") for key in KEYS)])
    twins.node.begin_compaction()
    twins.send([("RENAME", f"scratch:{key}", key) for key in KEYS[::2]])
    twins.node.verify()
    run(twins.twins_client, [DATABASE, ("DEL", *(f"scratch:{key}" for key in KEYS))])
    twins.go_on()


def test_outbox(fixture: LogFixture) -> None:
    """writes that a store lacks outlast compactions and kills, and those that it has are not sent again"""
    store = OwnStore(fixture.folder, fixture.endings)
    store.put({"gone": 1})
    node = fixture.logged(maps=map_of(store.fields(), BEHIND))
    rows: dict[str, str] = {}

    def write_and_compact(number: int) -> None:
        """A fifth of the keys change. Some others leave the memory, so only the outbox has them."""
        with node.connect() as client:
            for key in KEYS[number % 5::5]:
                rows[key.removeprefix("m:")] = value = f"round {number}"
                run(client, [("SET", key, value), ("SET", f"cold:{number}:{key}", 1), ("SET", "garbage", "g" * 1000)])
            run(client, [("MAP.EVICT", key) for key in KEYS[(number - 1) % 5::10]])
        node.compact_generations()

    with store.away():
        node.ask("DEL", "m:gone")
        had_kept_files = False
        for number in range(15):
            write_and_compact(number)
            had_kept_files |= bool(node.generations().kept)
            if number % 5 == 4:
                node.restart(node.kill).close()
                node.verify()
                node.await_store(outbox_keys=len(KEYS) + 1)
                assert node.ask("MGET", "m:gone", *KEYS) == [None, *(rows[key[2:]].encode() for key in KEYS)]
        assert had_kept_files
    node.await_sent()
    assert store.rows() == rows
    for _ in range(2):
        node.compact_generations()
    node.restart(node.kill).close()
    node.await_store(outbox_keys=0, rows_written=0)
