"""A change of the libraries of functions waits as the server does, whatever keys its transaction has."""
from tests.harness import until, within
from tests.harness.fixtures.held_replies import QUIET_SECONDS, Probe, backup_probe, requests_of
from tests.harness.fixtures.maps import MapFixture
from tests.harness.requests import Request, run

from .waiting import disk_probe

LIBRARY = "#!lua name=late\nredis.register_function('late', function() return 1 end)"


def check_libraries_wait(probe: Probe) -> None:
    write, = requests_of("INCR @weak")
    transactions: list[list[Request]] = [[("FUNCTION", "LOAD", LIBRARY), write],
                                         [write, ("FUNCTION", "DELETE", "late")]]
    for requests in transactions:
        with probe.node.client() as client:
            run(client, [("MULTI",), *requests])
            before = probe.node.calls("exec")
            with probe.hold():
                client.send_requests([("EXEC",)])
                until("the transaction has run", lambda: probe.node.calls("exec") > before)
                probe.check_answered(["INCR @weak"])
                assert not within(QUIET_SECONDS, client.has_input), f"has not waited: {requests}"
            assert len(client.read()) == 2


def test_libraries_wait_for_backup(fixture: MapFixture) -> None:
    """EXEC with FUNCTION LOAD or DELETE and a key of a map with backup-count 0 waits for the backup"""
    check_libraries_wait(backup_probe(fixture, "backup-count 0"))


def test_libraries_wait_for_disk(fixture: MapFixture) -> None:
    """EXEC with FUNCTION LOAD or DELETE and a key of a map with appendfsync no waits for the disk"""
    check_libraries_wait(disk_probe(fixture, "appendfsync no"))
