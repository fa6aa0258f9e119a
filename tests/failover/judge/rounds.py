"""One round of the judge: a new group under load, a lag, and one fault that lasts."""
from __future__ import annotations

import random
import time
from typing import NamedTuple

from tests.harness import until
from tests.harness.backups.history import now
from tests.harness.failover_group import Member

from . import lags
from .faults import FAULTS, MAXCLIENTS, Victim
from .judge import Judge
from .machines import Machines
from .writers import Writers

SHAPES = [(3, 0), (3, 1), (3, 0), (5, 0)]  # the members, and how many of them only vote
HITS_MASTER = [True, False, True]
# For so many node timeouts the judge watches a fault at least. By then the gauge must have noticed it too.
WATCH_TIMEOUTS, LATE_WATCH_TIMEOUTS = 3.5, 6


class Plan(NamedTuple):
    seed: int
    fault: str
    hits_master: bool = True
    members: int = 3
    voters: int = 0
    lag: str = lags.NONE
    has_tls: bool = False

    def __str__(self) -> str:
        return (f"--seed {self.seed} ({self.fault} at {'the master' if self.hits_master else 'a replica'} after "
                f"{self.lag}, {self.members} members{' with a voter' * self.voters}{', TLS' * self.has_tls})")


def plan_of(seed: int) -> Plan:
    """Seeds in a row try each fault in turn. Twelve such turns give each fault each shape and each kind of victim."""
    turn, index = divmod(seed, len(FAULTS))
    fault, (members, voters), chance = list(FAULTS)[index], SHAPES[(turn + index) % len(SHAPES)], random.Random(seed)
    # With a voter the floor is 0, so the promise covers only a failure at the moment of the gauge.
    lag = lags.NONE if voters or fault == MAXCLIENTS else chance.choice(lags.KINDS)
    return Plan(seed, fault, HITS_MASTER[turn % len(HITS_MASTER)], members, voters, lag, chance.random() < 0.25)


class Verdict(NamedTuple):
    plan: Plan
    idle_seconds: float  # the longest time without a write
    ready_seconds: float  # until clients could write through all ready members
    has_failed_over: bool
    has_lost_two: bool  # The gauge was 1 in spite of the fault, and the group then outlived its master.

    def __str__(self) -> str:
        return (f"{self.idle_seconds:.1f} s without service, all ready members serve after {self.ready_seconds:.1f} s"
                f"{', a failover' * self.has_failed_over}{', then the master was killed' * self.has_lost_two}")


class Round:
    """The constructor leaves a group under load that can lose a member."""

    def __init__(self, group: Machines, plan: Plan) -> None:
        self.group, self.plan, self.fault = group, plan, FAULTS[plan.fault]
        self.chance = random.Random(f"round {plan.seed}")
        holders = self.form()
        self.master = group.await_safety()
        self.replicas = [member for member in holders if member is not self.master]
        others = [member for member in group.members if member is not self.master]
        member = self.master if plan.hits_master else self.chance.choice(
            self.replicas if self.fault.needs_keys else others)
        self.healthy = [other for other in group.members if other is not member]
        self.writers = Writers(group, self.healthy)
        self.lags = group.endings.enter_context(lags.Lags(group, self.writers, self.chance))
        self.victim = Victim(group, member, self.chance, self.lags.close)
        self.fault.prepare(self.victim)
        time.sleep(self.chance.uniform(0.5, 1.5))  # A fault comes at any moment between two heartbeats.
        assert group.await_safety() is self.master, "the master has changed before any fault"

    def form(self) -> list[Member]:
        """Returns the members that hold keys."""
        members = self.group.prepare(self.plan.members)
        holders = members[:self.plan.members - self.plan.voters]
        for voter in members[len(holders):]:
            voter.set_flag("failover-vote-only", "yes")
        if self.plan.has_tls:
            self.group.use_tls()
        self.fault.equip(self.group)
        self.group.launch()
        return holders

    def strike(self) -> float:
        """Returns the time of the fault. The lags end just after it."""
        self.group.note(f"{self.victim.member.name} {self.fault.summary}; the master was {self.master.name}")
        began = now()
        self.fault.strike(self.victim)
        self.lags.close()
        return began

    def laggards(self) -> list[Member]:
        """Before a replica fails, only one other lags. So the master never has a reason to give way."""
        if self.plan.hits_master:
            return self.chance.sample(self.replicas, self.chance.choice([1, len(self.replicas), len(self.replicas)]))
        return [replica for replica in self.replicas if replica in self.healthy][:1]

    def judge(self) -> Verdict:
        group, failed = self.group, self.victim.member
        judge = Judge(group, self.writers, keeps_connections=self.plan.fault == MAXCLIENTS)  # New ones are refused.
        group.endings.callback(judge.close)
        until("clients write before the fault", lambda: not judge.complaint())
        epoch = judge.view(failed)["failover_epoch"]
        self.lags.play(self.plan.lag, self.master, self.laggards())
        self.writers.rush()
        began = self.strike()
        timeouts = LATE_WATCH_TIMEOUTS if self.fault.shows_late else WATCH_TIMEOUTS
        ready_seconds = judge.await_service(timeouts * group.timeout_ms / 1000)
        idle_seconds = self.writers.longest_gap(began, now())
        judge.check_writes()
        view = judge.view(failed)
        has_failed_over = view["failover_epoch"] != epoch
        assert self.plan.hits_master or not has_failed_over, "the fault of a replica has caused a needless failover"
        master = next(member for member in group.members if member.has_address(view["failover_master"]))
        has_lost_two = self.test_gauge(judge, master)
        for member in group.members:
            if not member.is_killed:
                member.check_running()
        return Verdict(self.plan, idle_seconds, ready_seconds, has_failed_over, has_lost_two)

    def test_gauge(self, judge: Judge, master: Member) -> bool:
        """If the master says in spite of the fault that the group can lose a member, it is killed."""
        if master.glance().get("failover_can_lose_one") != "1":
            return False
        self.group.note(f"{master.name} says that the group can lose a member, and is killed")
        master.kill()
        try:
            judge.await_service()
            judge.check_writes()
        except AssertionError as error:
            raise AssertionError(f"the gauge was 1 in spite of the fault, so the master was killed: {error}") from None
        return True
