"""Cobnut and its peers, with limits under which they keep long texts in listpacks."""
import os
import random
import shutil
from collections.abc import Sequence

from tests.harness import HOST, Fixture, Server, conda, programs, until
from tests.harness.needs import require

from .values import KINDS, TIMEOUT_SECONDS, WITHOUT_FIELD_TTLS

# These are also the values of rdb-reader.
REDIS_70, REDIS_88, VALKEY_91 = PEERS = ("redis-7.0", "redis-8.8", "valkey-9.1")
COBNUT, RELEASE = "cobnut", "release"
CONDA_PACKAGES = {REDIS_88: "redis-server=8.8", VALKEY_91: "valkey-server=9.1"}


def kinds_of(peer: str) -> Sequence[str]:
    return WITHOUT_FIELD_TTLS if peer == REDIS_70 else KINDS


class ListpackFixture(Fixture):
    def __init__(self, binary: str, folder: str, old_binary: str) -> None:
        super().__init__(binary, folder)
        self.old_binary = old_binary

    def program(self, kind: str) -> str:
        if kind == REDIS_70:
            return programs.redis_server()
        if kind == RELEASE:
            require(self.old_binary, "--old-binary", in_ci=False)
            return self.old_binary
        if kind == COBNUT:
            return self.binary
        found = conda.program_of(CONDA_PACKAGES[kind], CONDA_PACKAGES[kind].partition("=")[0])
        require(found, f"{CONDA_PACKAGES[kind]} from conda-forge", in_ci=False)
        return found

    def start(self, kind: str, *flags: object, file_of: Server | None = None) -> Server:
        """With `file_of`, that server saves, and the new one starts from its file."""
        words = ["--save", "", "--repl-diskless-sync-delay", 0, "--repl-timeout", TIMEOUT_SECONDS,
                 "--client-output-buffer-limit", "replica 0 0 0", "--proto-max-bulk-len", "1gb", *flags]
        for packed in ["hash", "zset"] if kind == REDIS_70 else ["hash", "zset", "set"]:
            words += [f"--{packed}-max-listpack-value", 1 << 29]
        words += ["--threads", 2] if kind in (COBNUT, RELEASE) else []
        server = Server(self.program(kind), words, name=f"{self.next_name()}-{kind}", parent=self.folder)
        if file_of:
            with file_of.connect(TIMEOUT_SECONDS) as client:
                client.ok("SAVE")
            shutil.copy(os.path.join(file_of.folder, "dump.rdb"), server.folder)
        self.add(server).connect().close()
        return server

    def replica_of(self, master: Server, kind: str) -> Server:
        replica = self.start(kind, "--replicaof", HOST, master.port)
        catch_up(master, replica)
        return replica

    def end_all(self) -> None:
        """Gives back the memory of the servers so far."""
        for server in self.servers:
            server.kill()


def catch_up(master: Server, replica: Server) -> None:
    mark = b"%d" % random.getrandbits(60)
    master.order("SET", "{k}mark", mark)
    until(f"{replica.name} has caught up", lambda: replica.ask("GET", "{k}mark") == mark)
    assert "CRITICAL" not in replica.log()
