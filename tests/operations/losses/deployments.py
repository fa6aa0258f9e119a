"""The deployments of docs/operating/losses.md. Each has only the options that the page names."""
from __future__ import annotations

import contextlib
import pathlib
import random
import shutil
import subprocess
from collections.abc import Callable, Sequence
from typing import Any

from tests.harness import HOST, WAIT_SECONDS, Client, Fixture, Server, needs, resp, until
from tests.harness.backups.power_cut import cut_log
from tests.harness.failover_group import REFUSALS, fields_of

TAG = "{t}"  # All keys have it, so one master has them in a cluster too.
PASSWORD = "a password"
ELSEWHERE = (*REFUSALS, "MOVED", "INDETERMINATE")  # After these errors, another node or a later try may succeed.


class Single(Fixture):
    """One server without options. The other deployments derive from it."""

    size = 1
    password = ""

    def lines(self) -> list[str]:
        """The configuration, which is equal at all nodes."""
        return []

    def launch(self, program: str = "", more_lines: Sequence[str] = ()) -> None:
        """The lines are passed as flags, because any redis.conf brings save points with it."""
        for _ in range(self.size):
            self.adopt(Server(program or self.binary, name=self.next_name(), parent=self.folder,
                              port=self.free_port(2)))
        for node in self.servers:
            for line in ["threads 2", *self.lines(), *more_lines]:
                option, _, value = line.partition(" ")
                node.flags += [f"--{option}", value]
            node.start()
        self.join()
        self.await_whole()

    def join(self) -> None:
        """Gives the new nodes their roles."""

    def secret_line(self) -> str:
        secret = pathlib.Path(self.folder, "secret")
        secret.write_text("the secret of these nodes\n", encoding="ascii")
        secret.chmod(0o600)
        return f"cluster-secret-file {secret}"

    # -- clients

    def send(self, node: Server, *requests: Sequence[object]) -> list[Any]:
        """Returns the replies. There are none if the node does not answer."""
        login = [("AUTH", self.password)] if self.password else []
        with contextlib.suppress(OSError), Client(node.port, timeout=WAIT_SECONDS) as client:
            return client.call_all([*login, *requests])[len(login):]
        return []

    def info(self, node: Server, section: str) -> dict[str, str]:
        replies = self.send(node, ("INFO", section))
        return fields_of(replies[0]) if replies and isinstance(replies[0], bytes) else {}

    def at_master(self, *requests: Sequence[object]) -> tuple[Server, list[Any]]:
        """Sends the requests between two writes, until a node takes them all. So they may run more than once.

        The second write shows that the node has not lost the keys' slot or its role meanwhile.
        """
        def is_answered() -> bool:
            for node in filter(Server.is_running, self.servers):
                if self.send(node, mark) == [b"OK"] and (replies := self.send(node, mark, *requests, mark)):
                    if not any(resp.is_error(reply, *ELSEWHERE) for reply in replies):
                        found.append((node, replies[1:-1]))
                        return True
            return False

        mark = ("SET", TAG + "mark", 1)
        found: list[tuple[Server, list[Any]]] = []
        until("a master answers", is_answered)
        return found[0]

    def master(self) -> Server:
        return self.at_master()[0]

    def ask(self, *words: object) -> Any:
        return self.at_master(words)[1][0]

    # -- states

    def is_whole(self) -> bool:
        return all(self.send(node, ("PING",)) == [b"PONG"] for node in self.servers)

    def await_whole(self) -> None:
        def is_whole() -> bool:
            for node in self.servers:
                node.check_running()
            return self.is_whole()

        until("all nodes are ready", is_whole)

    def secure(self) -> None:
        """Does now what the deployment does by itself in time, so that the writes so far are no longer recent."""
        assert self.ask("SAVE") == b"OK"

    # -- failures

    def restart_all(self, end: Callable[[Server], None]) -> None:
        for node in self.servers:
            end(node)
        for node in self.servers:
            node.start()

    def stop_gracefully(self) -> None:
        self.restart_all(Server.terminate)

    def crash(self) -> None:
        master = self.master()
        master.kill()
        master.start()

    def cut_power(self) -> None:
        """A dump.rdb is synced before it gets its name, so only an AOF can lose its end."""
        for node in self.servers:
            node.kill()
        for node in self.servers:
            if pathlib.Path(node.folder, "log").exists():
                cut_log(node.folder, random.Random(node.port))
            node.start()

    def lose_machine(self) -> None:
        master = self.master()
        master.kill()
        shutil.rmtree(master.folder)
        self.replace(master)

    def replace(self, lost: Server) -> None:
        pathlib.Path(lost.folder).mkdir()
        lost.start()


class Cache(Single):
    def lines(self) -> list[str]:
        return ["maxmemory-policy allkeys-lru"]

    def secure(self) -> None:
        """A cache does nothing by itself."""


class Logged(Single):
    replicas = 0  # of the master that has the keys

    def lines(self) -> list[str]:
        return ["appendonly yes"]

    def secure(self) -> None:
        until("the writes are on all disks", lambda: self.ask("WAITAOF", 1, self.replicas, 1000) == [1, self.replicas])

    def cut_power(self) -> None:
        """Only a later frame of an AOF tells `cut_log` how much was on the disk."""
        until("all copies have a later write", lambda: self.ask("WAIT", self.replicas, 1000) == self.replicas)
        super().cut_power()


class Pair(Single):
    size = 2

    def join(self) -> None:
        self.follow(self.servers[1], self.servers[0])

    def follow(self, replica: Server, master: Server) -> None:
        """The role holds at once, and after a restart."""
        replica.order("REPLICAOF", HOST, master.port)
        replica.flags += ["--replicaof", HOST, str(master.port)]

    def is_whole(self) -> bool:
        return super().is_whole() and any(node.is_linked() for node in self.servers)

    def secure(self) -> None:
        until("the replica has the writes", lambda: self.ask("WAIT", 1, 1000) == 1)
        super().secure()

    def replace(self, lost: Server) -> None:
        self.servers[1].order("REPLICAOF", "NO", "ONE")


class Members(Logged):
    size, replicas = 3, 2
    password = PASSWORD

    def peers_line(self) -> str:
        return f"failover-peers {' '.join(node.address for node in self.servers)}"

    def lines(self) -> list[str]:
        return [self.peers_line(), self.secret_line(), f"requirepass {self.password}"]

    def is_whole(self) -> bool:
        return all(self.info(node, "failover").get("failover_can_lose_one") == "1" for node in self.servers)

    def replace(self, lost: Server) -> None:
        """The others go on without it."""


class Shards(Logged):
    size, replicas = 6, 1
    WHOLE = {"cluster_copy_whole": "1", "cluster_serving": "1", "cluster_backups_missing": "0"}

    def seeds_line(self) -> str:
        return f"cluster-seeds {' '.join(node.address for node in self.servers)}"

    def lines(self) -> list[str]:
        return ["cluster-enabled yes", self.seeds_line(), "appendonly yes", "cluster-node-timeout 3000"]

    def join(self) -> None:
        until("all nodes answer", super().is_whole)
        assert self.send(self.servers[0], ("CLUSTER", "ADDSLOTSRANGE", 0, 16383)) == [b"OK"]

    def is_whole(self) -> bool:
        """The slots must have been shared out too, so that none moves during a failure."""
        infos = [self.info(node, "cluster") for node in self.servers]
        return (all(self.WHOLE.items() <= info.items() for info in infos) and
                sum(info["cluster_roster_settled"] == "1" for info in infos) == 3 and self.is_balanced())

    def is_balanced(self) -> bool:
        replies = self.send(self.servers[0], ("CLUSTER", "SHARDS"))
        shards = replies[0] if replies and isinstance(replies[0], list) else []
        counts = [sum(ends[1::2]) - sum(ends[::2]) + len(ends) // 2 for _, ends, *_ in shards if ends]
        return len(counts) == 3 and max(counts) - min(counts) < 500

    def replace(self, lost: Server) -> None:
        """The others go on without it."""


class PlainShards(Shards):
    """A cluster as Redis has it: without seeds, the AOF or synchronous replicas."""

    def lines(self) -> list[str]:
        return ["cluster-enabled yes"]

    def join(self) -> None:
        needs.program("redis-cli").require()
        until("all nodes answer", lambda: Single.is_whole(self))
        subprocess.run(["redis-cli", "--cluster", "create", *(node.address for node in self.servers),
                        "--cluster-replicas", "1", "--cluster-yes"], stdout=subprocess.DEVNULL, check=True,
                       timeout=WAIT_SECONDS)

    def is_whole(self) -> bool:
        links = [self.info(node, "replication").get("master_link_status") for node in self.servers]
        return links.count("up") == 3 and all(
            self.info(node, "cluster").get("cluster_serving") == "1" for node in self.servers)
