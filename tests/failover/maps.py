"""Maps whose settings mean something else in a group."""
from tests.harness.failover_group import PATIENT_MS, Group

WARNING = "written to the AOF although persistence is off"


def test_map_without_persistence(group: Group) -> None:
    """a map with persistence no is accepted with a warning, and its keys survive a kill of all members"""
    members = group.form(flags=["--map", "page:* persistence no"], timeout_ms=PATIENT_MS)
    group.share("MAP.SET", "late:*", "persistence", "no")
    for member in members:
        member.await_log(f"map 'page:*': its keys are {WARNING}")
        member.await_log(f"map 'late:*': its keys are {WARNING}")
    group.order("MSET", "page:1", "a", "late:1", "b", "plain", "c")
    for member in members:
        member.kill()
    for member in members:
        member.start()
    group.await_whole()
    assert group.ask("MGET", "page:1", "late:1", "plain") == [b"a", b"b", b"c"]
