"""Walks over a map while a slot is open."""
from tests.harness.fixtures.map_functions import keys_done, visited
from tests.harness.fixtures.maps import MapFixture
from tests.harness.migrations.one_slot import TAG, key_by_key, migrate, open_slot
from tests.harness.requests import fill

from .clusters import pair

WALK = "MAP.FCALL add MATCH m:* NORESULT"


def test_walks_in_open_slot(fixture: MapFixture) -> None:
    """neither master of an open slot begins MAP.FCALL or MAP.CLEAR, so a later walk visits each key once"""
    source, target, old, new = pair(fixture, {"m:*": ""}, {"m:*": ""})
    keys = fill(old, f"m:{TAG}", 10)
    open_slot(source, target)
    assert migrate(source, target, keys[:5]) == b"OK"
    for client in (new, old):
        for line in (WALK, "MAP.CLEAR m:*"):
            assert keys_done(client.call(*line.split()), "slot 0 is open") == 0
    key_by_key(fixture, source, target)
    assert [client.call(*WALK.split()) for client in (old, new)] == [0, 10]
    assert visited(new, keys) == 10
