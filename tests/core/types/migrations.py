"""Slot migrations of both kinds."""
from tests.harness import HOST, until
from tests.harness.cluster import Node
from tests.harness.fixtures.maps import NO_MAPS
from tests.harness.fixtures.modules import OTHER_OPTIONS, ModuleFixture, assert_same, contents, write_samples
from tests.harness.marks import smoke
from tests.harness.migrations import moves
from tests.harness.migrations.gate import Gate
from tests.harness.slots import tag_of

SLOT = moves.SLOTS[0]
TAG = tag_of(SLOT)


def migrate_keys(source: Node, target: Node) -> object:
    """Opens the slot, and returns the reply to a MIGRATE of all its keys."""
    target.order("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id)
    source.order("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id)
    return source.ask("MIGRATE", HOST, target.port, "", 0, 60_000, "KEYS", *source.ask("KEYS", "*"))


@smoke
def test_migrations(fixture: ModuleFixture) -> None:
    """keys that change meanwhile migrate to a group with other options, and come back key by key"""
    source, target, replica = fixture.cluster([NO_MAPS] * 3, followed=[1])
    target.order("CONFIG", "SET", *(word.removeprefix("--") for word in OTHER_OPTIONS))
    write_samples(client := fixture.connect(source), TAG)
    fixture.write(source, TAG)
    gate = Gate(fixture, target)
    gate.close_at("SNAPSHOT-EOF")
    moves.begin(source, target)
    gate.wait()
    fixture.write(source, TAG)
    client.expect(f"JSON.DEL {TAG}small $.*", "7")  # Valkey would keep this key
    before = contents(source)
    gate.open()
    moves.await_end(fixture, source, b"success")
    assert_same(contents(target), before)
    target.await_replica(SLOT)
    assert_same(contents(replica), before)
    until("the source has dropped the keys", lambda: moves.keys_in_slots(source) == 0)
    assert migrate_keys(target, source) == b"OK"
    for node in (source, target):
        node.order("CLUSTER", "SETSLOT", SLOT, "NODE", source.id)
    assert_same(contents(source), before)
