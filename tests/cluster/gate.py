"""A relay in front of a node's client port, which holds a move of slots at one of its steps."""
import contextlib
import socket
import threading

from nodes import WAIT_SECONDS, Cluster, Node, until


class Gate:
    """Other nodes reach the node through it. So do clients that follow a redirect."""

    def __init__(self, cluster: Cluster, node: Node) -> None:
        self.node = node
        self.step = b""
        self.reached, self.opened = threading.Event(), threading.Event()
        self.passes = True
        self.listener = cluster.endings.enter_context(socket.create_server(("127.0.0.1", 0)))
        port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()
        node.flags += ["--cluster-announce-port", str(port)]
        node.order("CONFIG", "SET", "cluster-announce-port", port)
        until(f"all know the gate of {node.name}",
              lambda: all(f":{port}@" in other.text("CLUSTER", "NODES") for other in cluster.present()))

    def close_at(self, step: str) -> None:
        """The next `CLUSTER SYNCSLOTS step` in either direction stays here, with all that follows it."""
        self.reached, self.opened = threading.Event(), threading.Event()
        self.step = b"$9\r\nSYNCSLOTS\r\n$%d\r\n%s\r\n" % (len(step), step.encode())

    def wait(self) -> None:
        assert self.reached.wait(WAIT_SECONDS), f"the move has not come to {self.step!r}"

    def open(self, passes: bool = True) -> None:
        """Sends on what was held, or cuts its connection."""
        self.passes = passes
        self.opened.set()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, caller: socket.socket) -> None:
        with caller, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.node.port)) as node:
            back = threading.Thread(target=self.pump, args=(node, caller), daemon=True)
            back.start()
            self.pump(caller, node)
            back.join()

    def pump(self, source: socket.socket, sink: socket.socket) -> None:
        seen = b""
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                seen = seen[-64:] + data
                if self.step and self.step in seen:
                    before = max(0, seen.index(self.step) - (len(seen) - len(data)))
                    self.step, seen, opened = b"", b"", self.opened
                    sink.sendall(data[:before])
                    data = data[before:]
                    self.reached.set()
                    if not opened.wait(WAIT_SECONDS) or not self.passes:
                        break
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
