"""A cluster with backups, whose links a test can cut."""
import contextlib
from collections.abc import Sequence
from typing import NamedTuple

import history
import network
import peers
import resp
from nodes import SLOTS, THIRDS, Cluster, Node, until

DISKS = {"always": ["--appendonly", "yes", "--appendfsync", "always"],
         "everysec": ["--appendonly", "yes", "--appendfsync", "everysec"],
         "none": ["--appendonly", "no"]}


class Shape(NamedTuple):
    masters: int  # 1 or 3. Only three can vote on a dead master, and be witnesses
    followed: Sequence[int]  # the number of each replica's master
    backups: int
    async_backups: int = 0

    def __str__(self) -> str:
        copies = "+".join(str(1 + self.followed.count(master)) for master in range(self.masters))
        return f"groups of {copies} nodes, backup-count {self.backups}"


class Member(Node):
    def ask(self, *words: object) -> object:
        """A master that may have lost its slots closes its clients, whatever they have asked."""
        if words[0] in ("INFO", "CLUSTER"):
            with contextlib.suppress(ConnectionError):
                return super().ask(*words)
        return super().ask(*words)


class Grid(Cluster):
    node_type = Member

    def __init__(self, program: str, folder: str, timeout_ms: int) -> None:
        super().__init__([program], folder)
        self.timeout = timeout_ms / 1000
        self.network = self.endings.enter_context(contextlib.closing(network.Network()))
        self.own_flags: list[str] = []  # that only Cobnut knows
        self.groups: list[list[Node]] = []  # the Cobnut nodes of each. They stay together
        self.backups = 0
        self.events: list[str] = []
        self.flags[self.flags.index("--cluster-node-timeout") + 1] = str(timeout_ms)
        self.flags += ["--cluster-require-full-coverage", "no", "--cluster-allow-replica-migration", "no",
                       "--cluster-replica-validity-factor", "0"]

    def flags_of(self, name: str, program: str, port: int) -> list[str]:
        own = self.own_flags if peers.is_cobnut(program) else []
        return super().flags_of(name, program, port) + self.network.attach(name, port) + own

    def build(self, shape: Shape, disk: str = "always") -> list[Node]:
        """The masters, then the replicas."""
        self.backups = shape.backups
        self.flags += DISKS[disk]
        if shape.backups:
            self.own_flags += ["--backup-count", str(shape.backups), "--async-backup-count", str(shape.async_backups)]
        nodes = self.form_groups(THIRDS if shape.masters == 3 else [range(SLOTS)], shape.followed)
        self.groups = [[master] for master in nodes[:shape.masters]]
        for number, replica in zip(shape.followed, nodes[shape.masters:]):
            self.groups[number].append(replica)
        ports = list(self.network.relays)
        addresses = [f":{data}@{bus}" for data, bus in zip(ports[::2], ports[1::2])]
        for node in nodes:
            until(f"{node.name} knows only the ports of the relays",
                  lambda: all(map(node.text("CLUSTER", "NODES").count, addresses)))
        self.await_whole()
        return nodes

    def note(self, event: str) -> None:
        self.events.append(f"{history.clock(history.now())} {event}")

    def node_at(self, announced_port: int) -> Node:
        name = self.network.relays[announced_port].name
        return next(node for node in self.nodes if node.name == name)

    def owner_of(self, slot: int) -> Node:
        ranges = self.present()[0].ask("CLUSTER", "SLOTS")
        owners = [self.node_at(master[1]) for first, last, master, *_ in ranges if first <= slot <= last]
        return owners[0] if owners else self.present()[0]

    def others(self, node: Node) -> list[str]:
        return [other.name for other in self.nodes if other is not node]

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

    def describe(self) -> str:
        parts = [super().describe()]
        for node in self.present():
            with contextlib.suppress(OSError), contextlib.closing(resp.Client(node.port, timeout=1)) as client:
                parts.append(f"--- INFO of {node.name}: {' '.join(client.call('INFO', 'cluster').decode().split())}")
        return "\n".join(parts + ["--- what the test did", *self.events])
