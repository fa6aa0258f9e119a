"""The smallest cluster client. It follows redirects, repeats nothing else, and hides no error."""
import random
import time
from collections.abc import Sequence
from typing import Any

from . import resp
from .client import Client
from .slots import slot_of
from .waiting import WAIT_SECONDS

REDIRECTS_MAX = 100


class Unsent(resp.Error):
    """The node took no connection, so the request has not run."""


class Unanswered(resp.Error):
    """No reply came, so the request may have run."""


class Router:
    """A broken connection gives an error reply too: `Unsent` or `Unanswered`.

    A node is a loopback port here. A subclass may name nodes otherwise, by overriding the last three methods.
    """

    def __init__(self, seeds: Sequence[Any], timeout: float = WAIT_SECONDS) -> None:
        self.seeds = seeds
        self.timeout = timeout
        self.owners: dict[int, Any] = {}  # by slot
        self.connections: dict[Any, Client] = {}
        self.last_node: Any = None  # that has answered `call`

    def call(self, command: str, key: str, *rest: object) -> Any:
        """Follows redirects until a node answers. After a broken connection it forgets all that it has learnt."""
        for redirects in range(REDIRECTS_MAX):
            node = self.owner(slot_of(key))
            reply = self.call_once(command, key, *rest)
            if not resp.is_error(reply, "MOVED", "ASK"):
                break
            time.sleep(0.002 * redirects)  # two nodes may point at each other until the news has reached both
        self.last_node = node
        if isinstance(reply, (Unsent, Unanswered)):
            self.close()
        return reply

    def call_once(self, command: str, key: str, *rest: object) -> Any:
        return self.call_at(slot_of(key), command, key, *rest)

    def call_at(self, slot: int, *words: object) -> Any:
        """Asks the owner of the slot, and follows one ASK. A MOVED is noted for the next call, and returned."""
        reply = self.exchange(self.owner(slot), [words])
        if resp.is_error(reply, "ASK"):
            reply = self.exchange(self.named_in(reply), [("ASKING",), words])
        if resp.is_error(reply, "MOVED"):
            self.owners[slot] = self.named_in(reply)
        elif resp.is_error(reply):
            del self.owners[slot]
        return reply

    def exchange(self, node: Any, requests: Sequence[Sequence[object]]) -> Any:
        """Sends the requests to this node, and returns the reply to the last."""
        if node in self.connections and self.connections[node].has_input():
            self.connections.pop(node).close()  # the node has closed it since the last request
        try:
            if node not in self.connections:
                self.connections[node] = self.connect(node)
        except OSError as error:
            return Unsent(f"no connection to {node}: {error}")
        try:
            reply = self.connections[node].call_all(requests)[-1]
        except OSError as error:
            reply = Unanswered(f"INDETERMINATE no reply from {node}: {error}")
        if resp.is_error(reply, "INDETERMINATE"):  # a node that says so closes the connection
            self.connections.pop(node).close()
        return reply

    def owner(self, slot: int) -> Any:
        """The node that gets the next request for the slot."""
        if slot not in self.owners:
            self.owners[slot] = self.any_node()
        return self.owners[slot]

    def named_in(self, redirect: str) -> Any:
        host, _, port = redirect.split()[-1].rpartition(":")
        return self.node_at(host, int(port))

    def close(self) -> None:
        self.owners.clear()
        self.last_node = None
        while self.connections:
            self.connections.popitem()[1].close()

    def any_node(self) -> Any:
        """The node to ask about an unknown slot."""
        return self.last_node or random.choice(self.seeds)

    def node_at(self, host: str, port: int) -> Any:
        """The node that a redirect names."""
        return port

    def connect(self, node: Any) -> Client:
        return Client(node, timeout=self.timeout)
