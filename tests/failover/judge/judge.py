"""The promise of a group: a client writes through every ready member, and finds every acknowledged write."""
from __future__ import annotations

import math
import time

from tests.harness import WAIT_SECONDS, until
from tests.harness.backups.history import now
from tests.harness.failover_group import Member

from ..random_faults.clients import Caller
from .machines import Machines
from .writers import Writers, caller_at

REPLY_SECONDS, POLL_SECONDS = 2.0, 0.5


class Judge:
    def __init__(self, group: Machines, writers: Writers, keeps_connections: bool) -> None:
        """Unless it keeps its connections, each write comes from a new client."""
        self.group, self.writers, self.keeps_connections = group, writers, keeps_connections
        patience = WAIT_SECONDS if keeps_connections else REPLY_SECONDS
        self.callers = {member: [caller_at(group, [member], way, patience) for way in group.ways]
                        for member in group.members}
        self.last_complaint = ""

    def complaint(self) -> str:
        """Why the promise does not hold now, or else nothing."""
        ready = [member for member in self.group.members if self.group.is_ready(member)]
        for member in ready:
            for caller in self.callers[member]:
                if not self.keeps_connections:
                    caller.close()
                if error := self.writers.write(caller, next(self.writers.numbers)):
                    return f"{member.name} is ready, but a write through its {caller.way} gets: {error}"
        return "" if ready else "no member is ready"

    def await_service(self, watch_seconds: float = 0) -> float:
        """Waits until the promise has held for a node timeout, and returns the seconds until that began.

        Some faults show late, so it goes on for at least `watch_seconds`.
        """
        began, holds_since = now(), math.inf
        while True:
            complaint, asked = self.complaint(), now()
            if complaint != self.last_complaint:
                self.group.note(complaint or "clients write through all ready members")
            self.last_complaint = complaint
            holds_since = math.inf if complaint else min(holds_since, asked)
            if complaint:
                assert asked < began + WAIT_SECONDS, f"{WAIT_SECONDS:.0f} s after the fault, {complaint}"
            elif asked > max(began + watch_seconds, holds_since + self.group.timeout_ms / 1000):
                return holds_since - began
            time.sleep(POLL_SECONDS)

    def check_writes(self) -> None:
        for member in self.group.members:
            for caller in self.callers[member]:
                until(f"a client reads through {member.name}", lambda: self.has_checked(member, caller))

    def has_checked(self, member: Member, caller: Caller) -> bool:
        if not self.group.is_ready(member):
            return True
        lost = self.writers.lost_at(caller)
        assert not lost, (f"{len(lost)} acknowledged writes are lost, as read through the {caller.way} of "
                          f"{member.name}: {sorted(lost)[:20]}")
        return lost is not None

    def view(self, failed: Member) -> dict[str, str]:
        """`INFO failover` of a member that names a master. A healthy member is preferred."""
        def is_found() -> bool:
            views[:] = [member.glance() for member in sorted(self.group.members, key=lambda each: each is failed)]
            views[:] = [view for view in views if view.get("failover_master")]
            return bool(views)

        views: list[dict[str, str]] = []
        until("a member names the master", is_found)
        return views[0]

    def close(self) -> None:
        for callers in self.callers.values():
            for caller in callers:
                caller.close()
