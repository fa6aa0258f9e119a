"""What failover-peers implies."""
from tests.harness.failover_group import Group, Member


def test_restart_of_all_keeps_keys(group: Group) -> None:
    """a group from the three lines has its keys after all members were stopped, and after all were killed"""
    members = group.form_from_three_lines(timeout_ms=1000)
    assert all(member.info("memory")["maxmemory"] != "0" for member in members)
    for key, end in ("stopped", Member.stop), ("killed", Member.kill):
        group.order("SET", key, "v")
        for member in members:
            end(member)
        for member in members:
            member.start()
        assert group.ask("GET", key) == b"v"
