"""The links between the nodes of a cluster. Each passes through a relay, so a test can cut it, also in one direction.

A node announces the ports of its two relays. It opens its own links from a loopback address that no other node has,
so a relay knows who calls. One thread serves all relays. With threads for each link, as in tests/replicas, a busy
machine accepts links more slowly than the nodes give them up, and never recovers.
"""
import contextlib
import dataclasses
import selectors
import socket
import threading
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from nodes import BUS_PORT_ABOVE

BUS, DATA = KINDS = ("bus", "data")  # replication and moving slots use the port for data
PIECE = 1 << 16  # bytes that are read at once
RETRY_SECONDS = 0.02  # for bytes that are held, or that a paused node does not take


class Way(NamedTuple):
    sender: str
    receiver: str
    kind: str

    def back(self) -> "Way":
        return Way(self.receiver, self.sender, self.kind)


def ways(senders: Iterable[str], receivers: Iterable[str], kinds: Iterable[str] = KINDS) -> set[Way]:
    return {Way(sender, receiver, kind) for sender in senders for receiver in receivers for kind in kinds}


def both(one_way: set[Way]) -> set[Way]:
    return one_way | {way.back() for way in one_way}


def partition(side: Iterable[str], everybody: Iterable[str], kinds: Iterable[str] = KINDS) -> set[Way]:
    """All ways between one side and the other nodes."""
    inside = set(side)
    return both(ways(inside, set(everybody) - inside, kinds))


class Relay(NamedTuple):
    listener: socket.socket
    name: str  # of the node behind it
    kind: str
    target: int


@dataclasses.dataclass(eq=False)
class Pipe:
    """One direction of a link."""

    way: Way
    source: socket.socket
    target: socket.socket
    is_from_caller: bool
    unsent: bytes = b""
    has_ended: bool = False


class Trap(NamedTuple):
    way: Way
    marker: bytes
    cut: set[Way]
    sprung: threading.Event


class Network:
    def __init__(self) -> None:
        self.lock = threading.Lock()  # guards all that follows
        self.selector = selectors.DefaultSelector()
        self.callers: dict[str, str] = {}  # the names of the nodes, by the addresses from which they call
        self.relays: dict[int, Relay] = {}  # by their ports
        self.pipes: dict[socket.socket, Pipe] = {}  # by their sources
        self.waiting: set[Pipe] = set()  # they have bytes or their end to pass on
        self.held: list[Way] = []  # a way is here once for each cut
        self.refused: list[Way] = []
        self.trap: Trap | None = None  # until it springs
        self.is_closed = False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def attach(self, name: str, port: int) -> list[str]:
        """Opens the relays of a node, and returns the flags with which it uses them."""
        with self.lock:
            address = f"127.0.0.{2 + len(self.callers)}"
            self.callers[address] = name
            data, bus = self.listen(name, DATA, port), self.listen(name, BUS, port + BUS_PORT_ABOVE)
        return ["--bind-source-addr", address, "--cluster-announce-ip", "127.0.0.1", "--cluster-announce-port", data,
                "--cluster-announce-bus-port", bus, "--replica-announce-ip", "127.0.0.1",
                "--replica-announce-port", data]

    def ports_of(self, name: str) -> tuple[int, int]:
        """The ports that the node announces, for data and for the bus."""
        data, bus = (port for port, relay in self.relays.items() if relay.name == name)
        return data, bus

    @contextlib.contextmanager
    def holding(self, cut: set[Way]) -> Iterator[None]:
        """A silent cut: no node is told, and the bytes arrive after the block, as when TCP sends them again."""
        with self.listed(cut, self.held):
            yield

    @contextlib.contextmanager
    def holding_after(self, way: Way, marker: bytes, cut: set[Way]) -> Iterator[threading.Event]:
        """A silent cut that begins as soon as the marker has passed on its way. The event tells of that."""
        sprung = threading.Event()
        with self.lock:
            self.trap = Trap(way, marker, cut, sprung)
        try:
            yield sprung
        finally:
            with self.lock:
                self.trap = None
                for one in cut if sprung.is_set() else ():
                    self.held.remove(one)

    @contextlib.contextmanager
    def refusing(self, cut: set[Way]) -> Iterator[None]:
        """The links that the senders have opened end, and so do those that they open in the block."""
        with self.listed(cut, self.refused):
            self.reset(cut)
            yield

    def reset(self, cut: set[Way]) -> None:
        """Ends the links that the senders have opened. The bytes that are held there never arrive."""
        with self.lock:
            for pipe in [pipe for pipe in self.pipes.values() if pipe.is_from_caller and pipe.way in cut]:
                self.end(pipe)

    def close(self) -> None:
        with self.lock:
            self.is_closed = True
        self.thread.join()
        for one in [*self.pipes, *(relay.listener for relay in self.relays.values())]:
            one.close()
        self.selector.close()

    @contextlib.contextmanager
    def listed(self, cut: set[Way], cuts: list[Way]) -> Iterator[None]:
        with self.lock:
            cuts += cut
        try:
            yield
        finally:
            with self.lock:
                for way in cut:
                    cuts.remove(way)

    def listen(self, name: str, kind: str, target: int) -> str:
        relay = Relay(socket.create_server(("127.0.0.1", 0)), name, kind, target)
        relay.listener.setblocking(False)
        self.selector.register(relay.listener, selectors.EVENT_READ, relay)
        port = relay.listener.getsockname()[1]
        self.relays[port] = relay
        return str(port)

    def run(self) -> None:
        while not self.is_closed:
            ready = self.selector.select(RETRY_SECONDS)
            with self.lock:
                for key, _ in ready:
                    if isinstance(key.data, Relay):
                        self.accept(key.data)
                    elif key.data.source in self.pipes:
                        self.receive(key.data)
                for pipe in [pipe for pipe in self.waiting if pipe.way not in self.held]:
                    if pipe in self.waiting:
                        self.pass_on(pipe)

    def accept(self, relay: Relay) -> None:
        with contextlib.suppress(OSError), contextlib.ExitStack() as unless_joined:
            near, (address, _) = relay.listener.accept()
            unless_joined.enter_context(near)
            way = Way(self.callers.get(address, "a client"), relay.name, relay.kind)
            if way in self.refused:
                return
            far = unless_joined.enter_context(socket.socket())
            far.setblocking(False)
            far.connect_ex(("127.0.0.1", relay.target))  # a failure shows at the first read
            for pipe in (Pipe(way, near, far, True), Pipe(way.back(), far, near, False)):
                pipe.source.setblocking(False)
                pipe.source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.pipes[pipe.source] = pipe
                self.selector.register(pipe.source, selectors.EVENT_READ, pipe)
            unless_joined.pop_all()

    def receive(self, pipe: Pipe) -> None:
        """A silent cut also holds back the news that a link has ended."""
        try:
            data = pipe.source.recv(PIECE)
        except BlockingIOError:
            return
        except OSError:
            data = b""
        pipe.unsent += data
        self.waiting.add(pipe)
        if not data:
            pipe.has_ended = True
            self.selector.unregister(pipe.source)
        elif self.trap and self.trap.way == pipe.way and self.trap.marker in data:
            self.pass_on(pipe)
            self.held += self.trap.cut
            self.trap.sprung.set()
            self.trap = None

    def pass_on(self, pipe: Pipe) -> None:
        try:
            pipe.unsent = pipe.unsent[pipe.target.send(pipe.unsent):]
        except BlockingIOError:
            return
        except OSError:
            pipe.unsent = b""  # the other direction tells of the end
        if not pipe.unsent:
            self.waiting.remove(pipe)
            if pipe.has_ended:
                self.end(pipe)

    def end(self, pipe: Pipe) -> None:
        for one in (self.pipes.pop(pipe.source), self.pipes.pop(pipe.target)):
            if not one.has_ended:
                self.selector.unregister(one.source)
            self.waiting.discard(one)
            one.source.close()
