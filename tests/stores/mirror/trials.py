"""Events under traffic. After each of them, all queries must equal those of SQL."""
import contextlib
import random
import time
from collections.abc import Iterator, Sequence

from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, follow as replica_of
from tests.harness.marks import long, sanitized
from tests.harness.migrations.one_slot import SLOT, TAG, key_by_key
from tests.harness.requests import script
from tests.harness.runner import Counts

from . import events
from .events import OF_CLUSTER, OF_KEYS, OF_ONE_SERVER, OF_STREAM, OF_TABLE, Event
from .fixture import COUNT, MIRROR, MirrorFixture, Refused, answer, answered
from .table import DOCUMENTS, STRINGS
from .traffic import Traffic


def schedule(fixture: MirrorFixture, first: Sequence[Event], more: Sequence[Event]) -> Iterator[Sequence[Event]]:
    """Each of `first` comes alone. Then random pairs follow for --seconds, so that one meets the other's fill."""
    yield from ([event] for event in first)
    chooser, end = random.Random(fixture.seed), time.monotonic() + fixture.seconds
    while time.monotonic() < end:
        yield chooser.choices(more, k=2)


def try_events(fixture: MirrorFixture, first: Sequence[Event], more: Sequence[Event] = ()) -> Counts:
    traffic = Traffic(fixture)
    fixture.judge()
    for group in schedule(fixture, first, more or first):
        try:
            with traffic.running():
                for event in group:
                    event(fixture)
            fixture.judge()
        except AssertionError as error:
            raise AssertionError(f"{' and '.join(event.__name__ for event in group)}: {error}") from error
        traffic.counts["events"] += len(group)
    return traffic.counts


@sanitized
def test_changes(fixture: MirrorFixture) -> Counts:
    """commits, TRUNCATE and ALTER; MAP.EVICT, DEL, MAP.CLEAR, FLUSHALL and CLIENT PAUSE"""
    fixture.create()
    fixture.mirror()
    return try_events(fixture, OF_TABLE + OF_KEYS)


def test_faults(fixture: MirrorFixture) -> Counts:
    """a broken stream, a killed cobnut-store, and restarts, while rows change"""
    fixture.create()
    fixture.mirror("", *DURABLE)
    return try_events(fixture, [*OF_STREAM, events.restart, events.kill], OF_ONE_SERVER)


def test_cluster(fixture: MirrorFixture) -> Counts:
    """a failover, and both kinds of slot migration"""
    fixture.create()
    fixture.mirror_in_cluster()
    return try_events(fixture, OF_CLUSTER, 3 * OF_CLUSTER + OF_TABLE + OF_STREAM + [events.evict, events.clear])


def test_write_through(fixture: MirrorFixture) -> Counts:
    """clients write through the map, beside the application"""
    fixture.create()
    fixture.mirror(THROUGH, *DURABLE)
    return try_events(fixture, [events.commits, events.truncate, events.clear], OF_ONE_SERVER)


def test_write_behind(fixture: MirrorFixture) -> Counts:
    """the same with write-behind"""
    fixture.create()
    fixture.mirror(BEHIND, *DURABLE)
    return try_events(fixture, [events.commits, events.truncate, events.clear], OF_ONE_SERVER)


@long
def test_documents(fixture: MirrorFixture) -> Counts:
    """rows are JSON documents"""
    fixture.create(DOCUMENTS)
    fixture.mirror("", *DURABLE)
    return try_events(fixture, OF_ONE_SERVER)


@long
def test_strings(fixture: MirrorFixture) -> Counts:
    """rows are strings"""
    fixture.create(STRINGS)
    fixture.mirror("", *DURABLE)
    return try_events(fixture, OF_ONE_SERVER)


def test_promotion(fixture: MirrorFixture) -> None:
    """a replica refuses queries; after its master's death it catches up with the table"""
    items = fixture.create()
    master = fixture.mirror()
    fixture.judge()
    replica = replica_of(fixture, master)
    replica.await_store(mirror="standby")
    script(fixture.connect(replica), f"{COUNT} -> STORE * \n MAP.FCALL price MATCH {MAP} -> *STORE *")
    fixture.mirrors.append(replica)
    with Traffic(fixture).running():
        master.kill()
        items.change(events.COMMITS)
        replica.order("REPLICAOF", "NO", "ONE")
    fixture.judge()


def test_query_during_migration(fixture: MirrorFixture) -> None:
    """a query that waits at the source while a slot leaves does not miss the rows of that slot"""
    store = fixture.scripted(**{TAG: "{}"})
    source, target = fixture.store_cluster(store, f"{MIRROR} value-type json", 2)
    source.order(*"FT.CREATE items ON JSON PREFIX 1 m: SCHEMA $.price NUMERIC".split())
    assert answered(lambda: answer(source.ask(*COUNT.split()))) == [1]
    source.order("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id)
    waiting = [fixture.begin(node, COUNT) for node in (source, target)]
    key_by_key(fixture, source, target)
    for client in waiting:
        with contextlib.suppress(Refused):
            assert (reply := answer(client.read())) == [1], reply
    assert answered(lambda: answer(source.ask(*COUNT.split()))) == [1]
