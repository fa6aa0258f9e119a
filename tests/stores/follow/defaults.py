"""Nodes of a cluster whose maps differ."""
from tests.harness import until
from tests.harness.fixtures.follow import FollowFixture
from tests.harness.fixtures.stores import MAP, StoreNode
from tests.harness.migrations.one_slot import TAG
from tests.harness.requests import script
from tests.harness.resp import is_error

from .nodes import pair

KEY = f"m:{TAG}"
REFUSAL = f"STORE map '{MAP}' lacks follow on this node"


def await_refusal(node: StoreNode) -> None:
    until(f"{node.name} refuses the map", lambda: is_error(node.ask("GET", KEY), REFUSAL))


def test_master_without_follow(fixture: FollowFixture) -> None:
    """a master refuses a map that only the other one follows, while `follow` is removed and added node by node"""
    fixture.flags += ["--enable-protected-configs", "yes"]
    one, other = pair(fixture, fixture.scripted(**{TAG: 1}))
    one.order("FT.CREATE", "i", "PREFIX", 1, "m:", "SCHEMA", "n", "NUMERIC")
    one.order("MAP.SET", MAP, "follow", "no")
    await_refusal(one)
    script(fixture.connect(one), f"""
        SET plain{TAG} 1 -> OK
        MGET plain{TAG} {KEY} -> STORE*lacks follow*
        EVAL return(redis.call('GET','{KEY}')) 1 plain{TAG} -> *lacks follow*""")
    assert is_error(reply := other.ask("FT.SEARCH", "i", "*"), REFUSAL), reply
    other.order("MAP.SET", MAP, "follow", "no")
    until("no node follows, so all serve", lambda: one.ask("GET", KEY) == b"1")
    other.order("MAP.SET", MAP, "follow", "yes")
    await_refusal(one)
    one.order("MAP.SET", MAP, "follow", "yes")
    assert one.ask("GET", KEY) == b"1"


def test_master_without_map(fixture: FollowFixture) -> None:
    """a master without the map does not say that its rows are absent, and serves a map with a longer name"""
    fixture.flags += ["--enable-protected-configs", "yes"]
    one, _ = pair(fixture, fixture.scripted(**{TAG: 1}))
    assert one.ask("MAP.DEL", MAP) == 1
    await_refusal(one)
    one.order("MAP.SET", "m:own:*", "ttl", "1h")
    one.order("SET", f"m:own:{TAG}", 1)
