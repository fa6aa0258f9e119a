"""The shortest way through the life of a group."""
from tests.harness.failover_group import Group
from tests.harness.marks import sanitized, smoke


@smoke
@sanitized
def test_master_dies(group: Group) -> None:
    """three servers form a group, and an acknowledged write survives the kill of its master"""
    group.form()
    group.order("SET", "key", "value")
    assert group.ask("FT.SUGADD", "words", "hello", 1) == 1
    dead = group.kill_master()
    assert group.ask("GET", "key") == b"value"
    group.order("SET", "key", "newer")
    dead.start()
    group.await_whole()
    assert group.ask("GET", "key") == b"newer"
    assert group.ask("FT.SUGGET", "words", "he") == [b"hello"]
