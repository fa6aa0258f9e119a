"""A member that forwards its master-port must not harm the master's clients, or hide an outage."""
from __future__ import annotations

import contextlib

from tests.harness import WAIT_SECONDS, Client, until
from tests.harness.failover_group import BRISK_MS, PATIENT_MS, Group, Member

WORKERS = 3


def blocked_at(master: Member) -> int:
    return int(master.info("clients")["blocked_clients"])


def start_workers(group: Group, member: Member, queue: str) -> list[Client]:
    """They wait for jobs through the member's master-port."""
    master = group.master()
    wanted = blocked_at(master) + WORKERS
    workers = [group.endings.enter_context(member.connect_master_port(WAIT_SECONDS)) for _ in range(WORKERS)]
    for worker in workers:
        worker.send_requests([["BRPOP", queue, 0]])
    until("the workers are blocked", lambda: blocked_at(master) == wanted)
    return workers


def test_frozen_forwarder(group: Group) -> None:
    """the master closes the blocked clients of a frozen member, so that they swallow no job"""
    group.form(timeout_ms=PATIENT_MS)
    master, frozen = group.master(), group.replicas()[0]
    master.configure("cluster-node-timeout", BRISK_MS)  # The others stay patient, and elect nobody.

    def blocks_worker() -> bool:
        """The master also closes its clients if a busy machine costs it its majority for a moment."""
        with contextlib.suppress(ConnectionError):
            worker = group.endings.enter_context(frozen.connect_master_port(WAIT_SECONDS))
            worker.send_requests([["BRPOP", "jobs", 0]])
            until("the worker is blocked or closed", lambda: worker.has_input() or blocked_at(master) > 0)
            return master.state() == "ok" and not worker.has_input()
        return False

    until("a worker is blocked", blocks_worker)
    frozen.pause()
    until("the master has closed the worker", lambda: blocked_at(master) == 0)
    group.ask("RPUSH", "jobs", "job")
    assert group.ask("LINDEX", "jobs", 0) == b"job"
    frozen.kill()


def test_replaced_forwarder(group: Group) -> None:
    """it does so too when it drops a frozen member from the group, and keeps the clients of the other members"""
    group.form(4, timeout_ms=PATIENT_MS)
    master, (frozen, other, _) = group.master(), group.replicas()
    start_workers(group, frozen, "jobs")
    workers = start_workers(group, other, "jobs")
    frozen.pause()
    group.remove_member(frozen)
    until("the master has closed the workers of that member", lambda: blocked_at(master) == WORKERS)
    frozen.kill()
    group.ask("RPUSH", "jobs", *["job"] * WORKERS)
    for worker in workers:
        assert worker.read() == [b"jobs", b"job"]
