"""A relay in front of a node's client port, which holds a slot migration at one of its steps."""
from __future__ import annotations

import collections
import contextlib

from tests.harness import Relay, until
from tests.harness.cluster import Cluster, Node
from tests.harness.relay import Pipe

TAIL_BYTES = 64  # a step may arrive in two pieces


class Gate:
    """Other nodes reach the node through it. So do clients that follow a redirect."""

    def __init__(self, cluster: Cluster, node: Node) -> None:
        self.step = b""
        self.held: Pipe | None = None
        self.tails: dict[Pipe, bytes] = collections.defaultdict(bytes)
        self.relay = cluster.endings.enter_context(contextlib.closing(Relay()))
        cluster.endings.enter_context(self.relay.watching(self.watch))
        cluster.endings.enter_context(self.relay.holding(lambda pipe: pipe is self.held))
        port = self.relay.listen(node.port)
        node.flags += ["--cluster-announce-port", str(port)]
        node.order("CONFIG", "SET", "cluster-announce-port", port)
        until(f"all know the gate of {node.name}",
              lambda: all(f":{port}@" in other.text("CLUSTER", "NODES") for other in cluster.present()))

    def close_at(self, step: str) -> None:
        """The next `CLUSTER SYNCSLOTS step` in either direction stays here, with all that follows it."""
        self.close_before(b"$9\r\nSYNCSLOTS\r\n$%d\r\n%s\r\n" % (len(step), step.encode()))

    def close_before(self, text: bytes) -> None:
        """The same for the next occurrence of these bytes."""
        with self.relay.lock:
            self.tails.clear()
            self.step = text

    def wait(self) -> None:
        until(f"the migration has come to {self.step!r}", lambda: self.held)

    def open(self, passes: bool = True) -> None:
        """Sends on what was held, or cuts its connection."""
        with self.relay.lock:
            if not passes:
                self.relay.cut(lambda pipe: pipe is self.held)
            self.held = None

    def watch(self, pipe: Pipe, data: bytes) -> None:
        seen = self.tails[pipe] + data
        self.tails[pipe] = seen[-TAIL_BYTES:]
        if self.step and (at := seen.find(self.step)) >= 0:
            pipe.spared = max(0, len(pipe.unsent) - (len(seen) - at))
            self.step, self.held = b"", pipe
