"""The servers of one case."""
import contextlib
import os
from collections.abc import Sequence

import nodes
import peers
import resp
from nodes import until


class Node(nodes.Node):
    """`wrapper` is a command that starts the server, such as env or prlimit."""

    def __init__(self, name: str, program: str, folder: str, flags: Sequence[str], port: int,
                 wrapper: Sequence[str]) -> None:
        self.wrapper = wrapper
        super().__init__(name, program, folder, flags, port)

    def words(self) -> list[str]:
        return [*self.wrapper, *super().words()]

    def log(self) -> str:
        with open(f"{self.folder}.log", encoding="utf-8", errors="replace") as file:
            return file.read()

    def number(self, field: str) -> int:
        return int(self.info("all")[field])

    def await_link(self) -> None:
        until(f"the link of {self.name} is up", lambda: self.info("replication").get("master_link_status") == "up")

    def follow(self, master: "Node") -> None:
        self.order("REPLICAOF", "127.0.0.1", master.port)
        self.await_link()


class Scene:
    def __init__(self, binary: str, disk_faults: str, folder: str) -> None:
        self.binary = binary
        self.disk_faults = disk_faults
        self.folder = folder
        self.nodes: list[Node] = []
        self.endings = contextlib.ExitStack()

    def free_port(self) -> int:
        return self.endings.enter_context(nodes.reserved_ports(1))

    def start(self, name: str, *flags: str, program: str = "", port: int = 0, wrapper: Sequence[str] = ()) -> Node:
        program = program or self.binary
        usual = ["--save", "", "--enable-debug-command", "yes", "--repl-diskless-sync-delay", "0"]
        usual += ["--threads", "1"] if peers.is_cobnut(program) else []
        node = Node(name, program, self.folder, [*usual, *flags], port or self.free_port(), wrapper)
        self.endings.callback(node.kill)
        self.nodes.append(node)
        node.connect().close()
        return node

    def connect(self, node: Node) -> resp.Client:
        return self.endings.enter_context(contextlib.closing(node.connect()))

    def check_logs(self) -> None:
        for node in self.nodes:
            nodes.check_log(os.path.join(self.folder, f"{node.name}.log"))

    def describe(self) -> str:
        """What each server has logged last, for the report of a failure."""
        return "\n".join(line for node in self.nodes for line in
                         [f"--- {node.name}: exit status {node.process.poll()}", *node.log().splitlines()[-15:]])
