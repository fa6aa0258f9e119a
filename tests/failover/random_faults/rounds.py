"""Rounds of random faults on one group under load. There are three kinds of rounds:

- A *bounded* round hits at most `backup-count` members, which may lose their directories. The group must go on
  meanwhile, unless only some links of its master fail.
- A *wild* round hits any number of members, and may split the group. No member loses what it has acknowledged.
- A *planned* round changes the master by a command. A bounded round may begin during the change.

When the faults are over, the group must become whole by itself. Then the round checks all that the clients were told.
"""
from __future__ import annotations

import collections
import contextlib
import random
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

from tests.harness import until, within
from tests.harness.backups.grid import DISKS
from tests.harness.backups.history import now
from tests.harness.failover_group import Member

from .clients import Clients, await_equal_copies
from .faults import FAILOVER, SENTINEL_FAILOVER, Faults
from .hosts import Hosts

SHAPES = [(3, 0), (3, 0), (5, 0), (3, 1), (4, 0)]  # the members, and how many of them only vote
KILLS, RESTARTS, LOSSES, REPLACEMENTS = "kills", "kills with a start at once", "lost directories", "empty restarts"
STOPS, PAUSES, ISOLATIONS, CUTS = "graceful stops", "pauses", "isolations", "cuts"
HARMLESS = [PAUSES, ISOLATIONS, CUTS, CUTS]  # no process ends
# The faults after which a member has all that it had before, by its disk.
LOSSLESS = {"always": [*HARMLESS, STOPS, KILLS, KILLS, RESTARTS], "everysec": [*HARMLESS, STOPS], "none": HARMLESS}
ANY = [*LOSSLESS["always"], LOSSES, LOSSES, REPLACEMENTS]
DROP_SECONDS = 2.5  # by then a master has dropped a replica that acknowledges nothing


class Plan(NamedTuple):
    """The seed chooses the shape and the disk, so that seeds in a row try them all."""

    seed: int
    rounds: int

    @property
    def shape(self) -> tuple[int, int]:
        return SHAPES[self.seed % len(SHAPES)]

    @property
    def disk(self) -> str:
        return list(DISKS)[self.seed % len(DISKS)]

    def __str__(self) -> str:
        members, voters = self.shape
        return f"seed {self.seed} ({members} members{f', {voters} without keys' if voters else ''}, disk {self.disk})"


class Rounds:
    def __init__(self, group: Hosts, plan: Plan) -> None:
        self.group, self.plan = group, plan
        self.chance = random.Random(plan.seed)
        self.counts: collections.Counter[str] = collections.Counter()
        self.faults = Faults(group, self.chance)
        self.timeout = group.timeout_ms / 1000
        members, voters = plan.shape
        group.prepare(members, DISKS[plan.disk])
        self.holders = group.members[:members - voters]  # of keys
        for member in group.members:
            member.flags += self.holder_flags() if member in self.holders else ["--failover-vote-only", "yes"]
            member.start()
        group.await_safety()
        self.clients = Clients(group)

    def holder_flags(self) -> list[str]:
        return []

    def play(self) -> collections.Counter[str]:
        group = self.group
        for number in range(self.plan.rounds):
            master = group.await_safety()
            group.note(f"round {number + 1}: the master is {master.name}")
            self.disturb(master)
            group.note("the faults are over")
            self.counts["rounds that end with another master"] += group.await_safety() is not master
            self.clients.await_writes()
            self.check()
            self.counts["rounds"] += 1
        self.clients.stop()
        self.check()
        await_equal_copies(group, self.holders)
        return self.counts + self.clients.counts

    def check(self) -> None:
        self.clients.check()

    def disturb(self, master: Member) -> None:
        kinds: list[Callable[[Member], None]] = [self.bounded, self.wild, self.planned]
        self.chance.choices(kinds, [5, 3, 2])[0](master)

    def victims(self, master: Member, most: int) -> list[Member]:
        victims = self.chance.sample(self.group.members, self.chance.randint(1, most))
        if master not in victims and self.chance.random() < 0.5:
            victims[self.chance.randrange(len(victims))] = master
        return victims

    def bounded(self, master: Member) -> None:
        victims = self.victims(master, (len(self.group.members) - 1) // 2)
        with contextlib.ExitStack() as faults:
            kinds = self.hit(faults, victims, ANY)
            cut = [member for member, kind in zip(victims, kinds) if kind == CUTS]
            self.let_last(lambda: any(member.glance("replication").get("role") == "master" for member in cut))

    def wild(self, master: Member) -> None:
        with contextlib.ExitStack() as faults:
            if self.chance.random() < 0.5:
                faults.enter_context(self.faults.partitioned())
                self.count("partitions")
                time.sleep(self.chance.choice([0, self.chance.uniform(0, DROP_SECONDS + self.timeout)]))
            self.hit(faults, self.victims(master, len(self.group.members)), LOSSLESS[self.plan.disk])
            self.let_last(lambda: True)

    def planned(self, master: Member) -> None:
        command = self.chance.choice([FAILOVER, SENTINEL_FAILOVER])
        if not self.faults.hand_over(command, master, self.group.members):
            self.counts[f"refusals of {command}"] += 1
            return
        self.count(command)
        if self.chance.random() < 0.5:
            time.sleep(self.chance.uniform(0, 0.03))
            self.bounded(master)
        elif not within(3 * self.timeout, lambda: self.group.master() is not master):
            self.counts["planned changes that were given up"] += 1  # a busy machine may cause that

    def count(self, kind: str) -> None:
        self.counts.update([kind, "faults"])

    def hit(self, stack: contextlib.ExitStack, victims: Sequence[Member], choices: Sequence[str]) -> list[str]:
        """Returns the kind of each victim's fault."""
        faults = self.faults
        by_kind: dict[str, Callable[[Member], contextlib.AbstractContextManager[None]]] = {
            KILLS: faults.killed, RESTARTS: faults.restarted, LOSSES: faults.emptied, REPLACEMENTS: faults.replaced,
            STOPS: faults.stopped, PAUSES: faults.paused, ISOLATIONS: faults.isolated, CUTS: faults.cut}
        kinds = self.chance.choices(choices, k=len(victims))
        for at, (member, kind) in enumerate(zip(victims, kinds)):
            time.sleep(self.chance.choice([0, self.chance.uniform(0, 2 * self.timeout)]) if at else 0)
            member.check_running()
            stack.enter_context(by_kind[kind](member))
            self.count(kind)
        return kinds

    def let_last(self, may_stand_still: Callable[[], bool]) -> None:
        """The faults end at any moment of a failover, or when the group has gone on in spite of them."""
        began, awaits_writes, share = now(), self.chance.random() < 0.6, self.chance.random()
        if awaits_writes:
            end = began + max(DROP_SECONDS, 3 * self.timeout)
            until("the clients can write while the faults last",
                  lambda: self.clients.have_written(began) or (now() > end and may_stand_still()))
        time.sleep(1.5 * share * self.timeout if now() - began < self.timeout else 0.05)
