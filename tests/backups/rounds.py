"""The crash test: rounds of random faults on one cluster under load.

A round hits at most `backup-count` copies of a group, and sometimes one node outside of it. When the faults are over,
it waits until no copy is down or behind, and checks all that the clients were told.
"""
import collections
import contextlib
import random
import threading
import time
from collections.abc import Iterator
from typing import NamedTuple

import network
import power_cut
from grid import DISKS, Grid, Shape
from history import now
from nodes import Node, until
from writers import Writers

SHAPES = [Shape(3, [0], 1), Shape(3, [0, 0], 1, async_backups=1), Shape(3, [0, 0], 2), Shape(3, [0, 1], 1),
          Shape(1, [0, 0], 1)]
SLOTS_OF_GROUP = 2  # that get load
DROP_SECONDS = 2.5  # by then a master has dropped a copy that acknowledges nothing
MOVE_PAUSE_SECONDS = 0.3  # at most, between two orders to move a slot


class Plan(NamedTuple):
    """The seed chooses the shape and the disk, so that seeds in a row try them all."""

    seed: int
    rounds: int
    backups: int | None  # in place of the shape's
    moves: bool

    @property
    def shape(self) -> Shape:
        shapes = [shape for shape in SHAPES if shape.masters > 1 or not self.moves]
        shape = shapes[self.seed % len(shapes)]
        return shape if self.backups is None else shape._replace(backups=self.backups)

    @property
    def disk(self) -> str:
        return list(DISKS)[self.seed % len(DISKS)]

    def __str__(self) -> str:
        return f"seed {self.seed} ({self.shape}, disk {self.disk})"


class Rounds:
    def __init__(self, grid: Grid, plan: Plan) -> None:
        self.grid, self.plan = grid, plan
        self.chance = random.Random(plan.seed)
        self.network = grid.network
        self.counts: collections.Counter[str] = collections.Counter()
        grid.flags += ["--cluster-manual-failover-timeout", str(int(2000 * grid.timeout))]
        grid.build(plan.shape, plan.disk)
        self.backed = [group for group in grid.groups if len(group) > 1]
        firsts = [int(group[0].entry().slots[0].split("-")[0]) for group in self.backed]
        self.writers = Writers(grid, [first + n for first in firsts for n in range(SLOTS_OF_GROUP)])

    def play(self) -> collections.Counter[str]:
        for number in range(self.plan.rounds):
            self.grid.note(f"round {number + 1}")
            masters, owners = [group[0] for group in self.backed], self.owning_groups()
            with self.moving() if self.plan.moves else contextlib.nullcontext():
                self.disturb()
            self.grid.note("the faults are over")
            self.grid.await_whole()
            self.writers.await_writes()
            self.writers.check()
            self.grid.await_whole()  # a busy machine may have made a node look dead meanwhile
            self.counts["rounds"] += 1
            self.counts["failovers"] += sum(group[0] not in masters for group in self.backed)
            self.counts["moved slots"] += sum(one is not other for one, other in zip(owners, self.owning_groups()))
        self.writers.stop()
        assert not self.plan.moves or self.counts["moved slots"], "no slot has moved"
        return self.counts + self.writers.counts

    def owning_groups(self) -> list[list[Node]]:
        owners = map(self.grid.owner_of, self.writers.slots if self.plan.moves else [])
        return [group for owner in owners for group in self.grid.groups if owner in group]

    def disturb(self) -> None:
        chance, group = self.chance, self.chance.choice(self.backed)
        victims = chance.sample(group, min(len(group) - 1, chance.randint(1, max(1, self.grid.backups))))
        if group[0] not in victims and chance.random() < 0.4:
            victims[chance.randrange(len(victims))] = group[0]
        outsiders = [node for node in self.grid.nodes if node not in group]
        has_outsider = bool(outsiders) and chance.random() < 0.2
        victims += chance.sample(outsiders, has_outsider)
        fails_over = chance.random() < 0.15
        if fails_over and self.fail_over(chance.choice(group[1:])):
            return
        with contextlib.ExitStack() as faults:
            is_plain = [self.hit(faults, node, is_first=at == 0 and not fails_over) for at, node in enumerate(victims)]
            has_votes = self.plan.shape.masters > 1 or group[0] not in victims
            self.let_last(must_go_on=all(is_plain) and has_votes and not has_outsider and not fails_over)

    def fail_over(self, replica: Node) -> bool:
        """Whether that is all of this round. Else the faults come while it lasts."""
        self.grid.note(f"CLUSTER FAILOVER at {replica.name}: {replica.ask('CLUSTER', 'FAILOVER')!r}")
        if self.chance.random() < 0.5:
            time.sleep(self.chance.uniform(0, 0.03))
            return False
        end = now() + 3 * self.grid.timeout  # it may give up on a busy machine
        until(f"{replica.name} has taken over", lambda: replica.is_master() or now() > end)
        return True

    def hit(self, faults: contextlib.ExitStack, node: Node, is_first: bool) -> bool:
        """Whether the node is plainly gone for all others."""
        if not is_first:
            time.sleep(self.chance.choice([0, self.chance.uniform(0, 2 * self.grid.timeout)]))
        is_backed = any(node in group for group in self.backed)
        may_crash = is_backed or self.plan.disk == "always" or not self.plan.moves  # else only it has its keys
        may_lose_power = is_first and self.plan.disk == "everysec" and not self.plan.moves
        kind = self.chance.choice(["pause", "isolate", "cut", "cut"] + ["kill"] * 3 * may_crash)
        faults.enter_context(self.killed(node, may_lose_power) if kind == "kill" else
                             self.paused(node) if kind == "pause" else self.cut(node, is_whole=kind == "isolate"))
        self.counts[{"kill": "kills", "pause": "pauses"}.get(kind, "cuts")] += 1
        return kind != "cut"

    def let_last(self, must_go_on: bool) -> None:
        """The faults end at any moment of a failover, or when the cluster has gone on in spite of them."""
        began = now()
        if self.chance.random() < 0.6:
            end = began + max(DROP_SECONDS, 3 * self.grid.timeout)
            until("each slot takes writes while the faults last",
                  lambda: self.writers.have_written(began) or (not must_go_on and now() > end))
        time.sleep(self.chance.uniform(0, 1.5 * self.grid.timeout) if now() - began < self.grid.timeout else 0.05)

    @contextlib.contextmanager
    def killed(self, node: Node, may_lose_power: bool) -> Iterator[None]:
        """Its last bytes may not arrive. The other masters hear nothing then, so it cannot drop a copy meanwhile."""
        group = next(group for group in self.grid.groups if node in group)
        deaf = [other.name for other in self.grid.nodes if other not in group or self.chance.random() < 0.6]
        unsent = network.ways([node.name], deaf)
        with self.network.holding(unsent):
            time.sleep(self.chance.choice([0, self.chance.uniform(0, 0.15)]))
            self.grid.kill(node)
            self.network.reset(network.both(unsent))
        self.grid.note(f"kill -9 of {node.name}, whose last bytes do not reach {' '.join(deaf)}")
        if may_lose_power and self.chance.random() < 0.7:
            self.grid.note(f"the log of {node.name} loses {power_cut.cut_log(node.folder, self.chance)} bytes")
            self.counts["power cuts"] += 1
        yield
        self.grid.note(f"{node.name} starts")
        self.grid.revive(node)
        if self.chance.random() < 0.2:
            node.connect().close()
            time.sleep(self.chance.uniform(0, 0.2))
            self.grid.note(f"kill -9 of {node.name} while it catches up, and it starts again")
            self.grid.kill(node)
            self.grid.revive(node)

    @contextlib.contextmanager
    def paused(self, node: Node) -> Iterator[None]:
        self.grid.note(f"SIGSTOP to {node.name}")
        with self.grid.paused(node):
            yield
        self.grid.note(f"SIGCONT to {node.name}")

    @contextlib.contextmanager
    def cut(self, node: Node, is_whole: bool) -> Iterator[None]:
        chance, others = self.chance, self.grid.others(node)
        cut = network.both(network.ways([node.name], others))
        if not is_whole:
            kinds = chance.choice([network.KINDS, [network.BUS], [network.DATA]])
            out = network.ways([node.name], chance.sample(others, chance.randint(1, len(others))), kinds)
            cut = chance.choice([out, {way.back() for way in out}, network.both(out)])
        is_silent = chance.random() < 0.6
        which = f"all of {node.name}" if is_whole else ", ".join("%s>%s %s" % way for way in sorted(cut))
        self.grid.note(f"links are {'held' if is_silent else 'refused'}: {which}")
        with (self.network.holding if is_silent else self.network.refusing)(cut):
            yield
            if is_silent and chance.random() < 0.5:
                self.grid.note("the held bytes are lost")
                self.network.reset(network.both(cut))
        self.grid.note(f"the links of {node.name} work")

    @contextlib.contextmanager
    def moving(self) -> Iterator[None]:
        ended = threading.Event()
        mover = threading.Thread(target=self.move, args=(ended, random.Random(self.chance.random())), daemon=True)
        mover.start()
        try:
            time.sleep(self.chance.uniform(0, 0.05))
            yield
        finally:
            ended.set()
        mover.join()

    def move(self, ended: threading.Event, chance: random.Random) -> None:
        """Orders moves of the slots that get load. A refusal is an answer, too."""
        while not ended.is_set():
            with contextlib.suppress(AssertionError, OSError):  # the node is dead
                slot = chance.choice(self.writers.slots)
                source = self.grid.owner_of(slot)
                target = chance.choice([name for name, entry in source.table().items()
                                        if "master" in entry.flags and name != source.id])
                reply = source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target)
                self.grid.note(f"slot {slot} is to move from {source.name} to {target[:8]}: {reply!r}")
            ended.wait(chance.uniform(0, MOVE_PAUSE_SECONDS))
