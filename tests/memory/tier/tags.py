"""The coldest values of all shards go down, also if the others share a hash tag."""
from tests.harness.values import check_values, send, write

from .fixture import MAXMEMORY, VALUE_BYTES, TierFixture, TierNode, says_cold, values

WORKING_SET = MAXMEMORY // VALUE_BYTES * 2 // 5


def cold_share(node: TierNode, keys: dict[str, bytes]) -> float:
    return sum(map(says_cold, send(node, [("MAP.ENTRY", key) for key in keys]))) / len(keys)


def test_new_tagged_values_stay(fixture: TierFixture) -> None:
    """at maxmemory and at a map's limit, old values make way for new ones under one tag"""
    for node in (fixture.server(), fixture.server("--maxmemory", 0, maps=[f"* tier yes max-size {MAXMEMORY}b"])):
        node.fill(1.5, "old:")
        write(node, tagged := values(WORKING_SET, "{app}:"))
        assert cold_share(node, tagged) < 0.1


def test_tagged_values_come_up(fixture: TierFixture) -> None:
    """values under one tag that are read again and again take the place of unused ones"""
    node = fixture.server()
    write(node, tagged := values(WORKING_SET, "{app}:"))
    node.fill(2, "old:")
    assert cold_share(node, tagged) > 0.5
    for _ in range(6):
        check_values(node, tagged)
    assert cold_share(node, tagged) < 0.2
