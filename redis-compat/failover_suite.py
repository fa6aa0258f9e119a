"""`run --mode failover`: each unit runs at the master of a failover group, and through a replica's master-port."""

import tempfile
from collections.abc import Callable, Sequence

import suite
import table
from tests.harness.failover_group import PATIENT_MS, Group

# A group rules these out. Each would leave a transaction open or an option changed, and fail the tests after it.
SKIPPED = [
    # They send REPLICAOF.
    "MULTI / EXEC with REPLICAOF",
    "exec with read commands and stale replica state change",
    # They expect a master without replicas.
    "exec with write commands and state change",
    "not enough good replicas",
]


class FailoverSuite(suite.Suite):
    is_forwarded = False

    def failover(self, unit: str, progress: Callable[[str], None]) -> suite.Outcome:
        """Each unit gets a new group. Some tests hold the master up for seconds, so no node timeout may end."""
        outcome = suite.Outcome(unit)
        with tempfile.TemporaryDirectory(prefix="cobnut-compat-") as folder:
            group = Group(self.program, folder)
            group.flags = [*suite.SERVER_FLAGS]
            group.share_no_settings()  # The tests change options inside MULTI, and mean only the master.
            with group.endings:
                try:
                    group.form(timeout_ms=PATIENT_MS)
                    port = group.replicas()[0].master_port if self.is_forwarded else group.master().port
                    self.run(outcome, ["--host", "127.0.0.1", "--port", str(port), *suite.skipping(SKIPPED)], progress)
                    for member in group.members:
                        member.check_running()
                except AssertionError as problem:
                    outcome.ended_early = str(problem).split("\n")[0]  # a log follows
                for member in group.members:
                    self.keep_log(unit, f"member-{member.name}", member.log())
        return outcome


def row_of(direct: suite.Outcome, forwarded: suite.Outcome) -> table.Row:
    """What passes at the master is the reference here."""
    return table.row_of(direct.unit, forwarded.passed, direct.passed)


def cut_short(outcomes: Sequence[suite.Outcome]) -> list[str]:
    return [f"ended early: {outcome.unit}: {outcome.ended_early}" for outcome in outcomes if outcome.ended_early]
