"""The two ways in which an operator migrates a slot: CLUSTER MIGRATESLOTS, and key by key as redis-cli does it."""
import contextlib
import re
import time
from collections.abc import Sequence

from tests.harness import WAIT_SECONDS, Client, resp, until
from tests.harness.cluster import Node

from .grid import Grid

MIGRATE_TIMEOUT_MS = 60_000  # as in redis-cli
KEYS_AT_ONCE = 2  # few, so that a slot with few keys is split for a while
OPEN_SLOT = re.compile(r"\[(\d+)-([<>])-(\w+)]")


class Refused(AssertionError):
    """A step of a migration got an error."""


def begin_migration(slot: int, source: Node, target: Node) -> object:
    return source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id)


class KeyMigration:
    """Like redis-cli, it keeps its connections and ends at the first error. The slot stays open then."""

    def __init__(self, grid: Grid, slot: int, source: Node, target: Node) -> None:
        self.grid, self.slot, self.source, self.target = grid, slot, source, target
        self.connections: dict[Node, Client] = {}

    def call(self, node: Node, *words: object) -> object:
        if node not in self.connections:
            self.connections[node] = Client(node.port, timeout=WAIT_SECONDS)
        reply = self.connections[node].call(*words)
        if isinstance(reply, resp.Error):
            raise Refused(f"{words} at {node.name}: {reply}")
        return reply

    def open_slot(self) -> None:
        self.call(self.target, "CLUSTER", "SETSLOT", self.slot, "IMPORTING", self.source.id)
        self.call(self.source, "CLUSTER", "SETSLOT", self.slot, "MIGRATING", self.target.id)

    def migrate(self, keys: Sequence[object], replaces: bool = False) -> None:
        port, _ = self.grid.network.ports_of(self.target.name)
        self.call(self.source, "MIGRATE", "127.0.0.1", port, "", 0, MIGRATE_TIMEOUT_MS, *["REPLACE"] * replaces,
                  "KEYS", *keys)

    def run(self, pause: float = 0, replaces: bool = False) -> None:
        """All steps, with a pause of so many seconds between two of them."""
        others = [group[0] for group in self.grid.groups if group[0] not in (self.source, self.target)]
        with contextlib.closing(self):
            self.open_slot()
            while keys := self.call(self.source, "CLUSTER", "GETKEYSINSLOT", self.slot, KEYS_AT_ONCE):
                assert isinstance(keys, list)
                time.sleep(pause)
                self.migrate(keys, replaces)
            for node in (self.target, self.source, *others):
                time.sleep(pause)
                self.call(node, "CLUSTER", "SETSLOT", self.slot, "NODE", self.target.id)

    def close(self) -> None:
        while self.connections:
            self.connections.popitem()[1].close()


def open_slots(node: Node) -> dict[int, str]:
    """The id of the target of each slot that is open at this node."""
    marks = OPEN_SLOT.findall(node.text("CLUSTER", "NODES"))
    return {int(slot): peer if arrow == ">" else node.id for slot, arrow, peer in marks}


def finish_open_slots(grid: Grid) -> None:
    """Goes on with the migrations that a fault has interrupted. Unlike `redis-cli --cluster fix`, it knows which
    node served a key that both have."""
    def are_closed() -> bool:
        grid.settle()
        grid.regroup()
        marks = [(master, slot, target_id) for master in grid.present() if master.is_master()
                 for slot, target_id in open_slots(master).items()]
        for master, slot, target_id in marks[:1]:
            owner = grid.owner_of(slot)
            target = next((group[0] for group in grid.groups if any(node.id == target_id for node in group)), owner)
            grid.note(f"slot {slot} is open at {master.name}, and is to go from {owner.name} to {target.name}")
            try:
                if target is owner:
                    master.ask("CLUSTER", "SETSLOT", slot, "STABLE")
                else:  # a key that both have was served by the source
                    KeyMigration(grid, slot, owner, target).run(replaces=True)
            except (Refused, OSError) as error:
                grid.note(f"that has failed: {error}")
        return not marks

    until("no slot is open", are_closed)
