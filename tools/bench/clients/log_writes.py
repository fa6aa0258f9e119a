"""Runs the client tools/bench/clients/log_writes.cc, and waits for what its writes cause."""
import os
import random
import string
from collections.abc import Sequence
from typing import NamedTuple

from tests.harness import until

from ..kinds import Metered
from . import load

WAIT_SECONDS_MAX = 600
LOG = ["--appendonly", "yes", "--appendfsync", "everysec"]
ON_REQUEST = ["--auto-aof-rewrite-percentage", "0", "--enable-debug-command", "yes"]  # until let_rewrite()
TENFOLD = "log_tenfold"  # in place of `log` in a row's name: ours with ten times the keys, beside itself


def set_of(size: int) -> list[str]:
    """A SET of a random key. dump.rdb cannot compress the value."""
    return ["SET", f"key:{load.R}", "".join(random.Random(1).choices(string.ascii_letters + string.digits, k=size))]


def tenfold(name: str) -> str:
    return TENFOLD + name.removeprefix("log")


class Writer(NamedTuple):
    program: str

    @staticmethod
    def beside(other_client: str) -> "Writer":
        return Writer(os.path.join(os.path.dirname(other_client), "log_writes"))

    def write(self, server: Metered, command: Sequence[str], keys: int, writes: int, order: str = "uniform") -> None:
        server.connect().close()  # it has ended its start
        load.run(server, [self.program, str(server.port), str(keys), str(writes), order, *command])

    def fill(self, server: Metered, command: Sequence[str], keys: int) -> None:
        self.write(server, command, keys, keys, "each")


def cpu_ns_with_children(server: Metered) -> int:
    """redis-server writes its log anew in a child, whose time counts once it has ended."""
    with open(f"/proc/{server.pid}/stat", encoding="ascii") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    ticks = int(fields[13]) + int(fields[14])  # cutime, cstime
    return server.cpu_ns() + ticks * 1_000_000_000 // os.sysconf("SC_CLK_TCK")


def wait_for_cycle(server: Metered) -> None:
    until(f"{server.name} has rewritten its log",
          lambda: not server.number("persistence", "aof_rewrite_in_progress", "aof_rewrite_scheduled"),
          WAIT_SECONDS_MAX, 0.02)
    if server.info("persistence")["aof_last_bgrewrite_status"] != "ok":
        raise server.failure("could not rewrite its log")


def let_rewrite(server: Metered, keys: int) -> None:
    """From now on rewrites begin by themselves. Below 1M keys, the files and the least size shrink with the keys."""
    share = min(1, keys / 1_000_000)
    if server.is_cobnut and share < 1:
        server.ask("DEBUG", "LOG-FILE-SIZE", int(share * (8 << 20)))
    server.order("CONFIG", "SET", "auto-aof-rewrite-percentage", 100,
                 "auto-aof-rewrite-min-size", int(share * (16 << 20)))
