"""A cluster with backups, whose links a test can cut."""
from __future__ import annotations

import contextlib
import itertools
import shutil
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from tests.harness import programs, until
from tests.harness.cluster import Cluster, Node
from tests.harness.slots import SLOTS

from . import history, network

DISKS = {"always": ["--appendonly", "yes", "--appendfsync", "always"],
         "everysec": ["--appendonly", "yes", "--appendfsync", "everysec"],
         "none": ["--appendonly", "no", "--save", ""]}


class Shape(NamedTuple):
    masters: int  # Only three or more can vote on a dead master, and be witnesses
    followed: Sequence[int]  # the number of each replica's master
    backups: int
    async_backups: int = 0
    has_seeds: bool = False  # then the nodes pick their roles and balance the slots

    def ranges(self) -> list[range]:
        ends = [round(number * SLOTS / self.masters) for number in range(self.masters + 1)]
        return [range(first, end) for first, end in itertools.pairwise(ends)]

    def __str__(self) -> str:
        copies = "+".join(str(1 + self.followed.count(master)) for master in range(self.masters))
        return f"groups of {copies} nodes, backup-count {self.backups}{', seeds' if self.has_seeds else ''}"


class Member(Node):
    def ask(self, *words: object) -> Any:
        """A master that may have lost its slots closes its clients, whatever they have asked."""
        if words[0] in ("INFO", "CLUSTER"):
            with contextlib.suppress(ConnectionError):
                return super().ask(*words)
        return super().ask(*words)


class Grid(Cluster):
    node_type = Member

    def __init__(self, program: str, folder: str, timeout_ms: int, old_program: str = "") -> None:
        super().__init__([program], folder)
        self.old_program = old_program  # an earlier release
        self.timeout = timeout_ms / 1000
        self.network = self.endings.enter_context(contextlib.closing(network.Network()))
        self.own_flags: list[str] = []  # that only Cobnut knows
        self.groups: list[list[Node]] = []  # the Cobnut nodes of each. Only regroup() moves a node to another
        self.gone: set[Node] = set()  # they have left the cluster
        self.strangers: set[str] = set()  # the ids of all that stranger_at() has started
        self.backups = 0
        self.has_seeds = False
        self.events: list[str] = []
        self.flags[self.flags.index("--cluster-node-timeout") + 1] = str(timeout_ms)
        self.flags += ["--cluster-require-full-coverage", "no", "--cluster-allow-replica-migration", "no",
                       "--cluster-replica-validity-factor", "0"]

    def flags_of(self, name: str, program: str, port: int) -> list[str]:
        own = self.own_flags if programs.is_cobnut(program) else []
        return super().flags_of(name, program, port) + self.network.attach(name, port) + own

    def build(self, shape: Shape, disk: str = "always") -> list[Node]:
        """The masters, then the replicas."""
        self.backups = shape.backups
        self.flags += DISKS[disk]
        if shape.backups:
            self.own_flags += ["--backup-count", str(shape.backups), "--async-backup-count", str(shape.async_backups)]
        nodes = self.form_groups(shape.ranges(), shape.followed)
        self.groups = [[master] for master in nodes[:shape.masters]]
        for number, replica in zip(shape.followed, nodes[shape.masters:]):
            self.groups[number].append(replica)
        ports = list(self.network.ports)
        addresses = [f":{data}@{bus}" for data, bus in zip(ports[::2], ports[1::2])]
        for node in nodes:
            until(f"{node.name} knows only the ports of the relay",
                  lambda: all(map(node.text("CLUSTER", "NODES").count, addresses)))
        self.await_whole()
        self.has_seeds = shape.has_seeds
        for node in nodes if shape.has_seeds else ():
            self.give_seeds(node)
        return nodes

    def configure(self, node: Node, option: str, value: object) -> None:
        """The value also holds after a restart."""
        node.order("CONFIG", "SET", option, value)
        node.flags += ["--" + option, str(value)]

    def give_seeds(self, node: Node) -> None:
        """A new node then joins by itself."""
        seeds = ("127.0.0.1:%d@%d" % self.network.ports_of(seed.name) for seed in self.members())
        self.configure(node, "cluster-allow-replica-migration", "yes")
        self.configure(node, "cluster-seeds", " ".join(seeds))

    def members(self) -> list[Node]:
        return [node for node in self.nodes if node not in self.gone]

    def shut_down(self, node: Node) -> None:
        """A graceful stop."""
        self.absent.add(node)
        node.stop()

    def await_departure(self, node: Node) -> None:
        """Stops the node when its CLUSTER LEAVE is done."""
        until(f"{node.name} has left", lambda: len(node.table()) == 1)
        self.gone.add(node)
        self.shut_down(node)
        until(f"all have forgotten {node.name}", lambda: all(node.id not in other.table() for other in self.present()))

    @contextlib.contextmanager
    def stranger_at(self, dead: Node) -> Iterator[Node]:
        """An empty node with another id has the address of a dead one, as when a pod has lost its volume."""
        stranger = Member(dead.program, [*dead.flags, "--cluster-seeds", ""], name=dead.name + "-stranger",
                          parent=self.folder, port=dead.port)
        with contextlib.closing(stranger):
            stranger.start()
            assert stranger.id != dead.id
            self.strangers.add(stranger.id)
            yield stranger
        stranger.check_log()
        shutil.rmtree(stranger.folder)

    def note(self, event: str) -> None:
        self.events.append(f"{history.clock(history.now())} {event}")

    def node_at(self, announced_port: int) -> Node:
        name, _ = self.network.ports[announced_port]
        return next(node for node in self.nodes if node.name == name)

    def owner_of(self, slot: int) -> Node:
        ranges = self.present()[0].ask("CLUSTER", "SLOTS")
        owners = [self.node_at(master[1]) for first, last, master, *_ in ranges
                  if first <= slot <= last and master[1] != 0]  # port 0: a stranger has taken the address
        return owners[0] if owners else self.present()[0]

    def others(self, node: Node) -> list[str]:
        return [other.name for other in self.members() if other is not node]

    def partition(self, side: Iterable[Node], kinds: Iterable[str] = network.KINDS) -> set[network.Way]:
        return network.partition((node.name for node in side), (node.name for node in self.members()), kinds)

    def group_of(self, node: Node) -> list[Node]:
        return next(group for group in self.groups if node in group)

    def whole_master(self, group: Sequence[Node]) -> Node | None:
        """The group's master, if no copy is down or behind."""
        infos = {node: node.info("default") for node in group}
        masters = [node for node in group if infos[node]["role"] == "master"]
        wanted = {"master_link_status": "up", "aof_rewrite_in_progress": "0", "aof_rewrite_scheduled": "0",
                  "cluster_moves_active": "0"}
        if len(masters) != 1 or any(info.get(name, value) != value
                                    for info in infos.values() for name, value in wanted.items()):
            return None
        info = infos[masters[0]]
        is_whole = not self.backups or (info["cluster_roster_settled"] == info["cluster_serving"] == "1" and
                                        set(info["cluster_roster"].split(",")) == {node.id for node in group} and
                                        all(one["cluster_copy_whole"] == "1" for one in infos.values()))
        return masters[0] if is_whole else None

    def await_whole(self) -> None:
        """Afterwards the master of each group is its first node."""
        def is_whole(group: list[Node]) -> bool:
            master = self.whole_master(group)
            group.sort(key=lambda node: node is not master)
            return master is not None

        for group in self.groups:
            until(f"the group of {group[0].name} is whole", lambda: is_whole(group))
        self.settle()
        until("all groups are whole", lambda: all(map(is_whole, self.groups)))

    def regroup(self) -> bool:
        """Asks the nodes for their groups. False: a node is in no group with slots."""
        tables = {node: node.table() for node in self.present()}
        if not all(node.id in table for node, table in tables.items()):
            return False  # a node that has left has taken a new id
        entries = {node: table[node.id] for node, table in tables.items()}
        self.groups = [[master, *(node for node, entry in entries.items() if entry.master == master.id)]
                       for master in entries if entries[master].slots]
        return sum(map(len, self.groups)) == len(entries)

    def is_balanced(self, allows_spares: bool) -> bool:
        """The groups have their backups and equal shares of the slots. Without spares, there are as many as can be."""
        copies, mean = 1 + self.backups, SLOTS // len(self.groups)
        has_all_groups = allows_spares or len(self.groups) == len(self.present()) // copies
        return (has_all_groups and min(map(len, self.groups)) >= copies and
                all(abs(group[0].entry().slot_count() - mean) <= mean / 50 for group in self.groups))

    def await_rest(self, allows_spares: bool = False) -> None:
        """Like await_whole(), where nodes may have changed their groups. With seeds it waits for the balance, too."""
        def rests() -> bool:
            return (self.regroup() and all(self.whole_master(group) is group[0] for group in self.groups) and
                    (not self.has_seeds or self.is_balanced(allows_spares)))

        what = "all groups are whole" + (", have their backups and equal shares" if self.has_seeds else "")
        until(what, rests)
        self.settle()
        until(what, rests)

    def describe(self) -> str:
        infos = [f"--- INFO of {node.name}: {' '.join(node.glance('INFO', 'cluster').split())}"
                 for node in self.present()]
        return "\n".join([super().describe(), *infos, "--- what the test did", *self.events])
