"""What large values cost: rows of `make bench`.

large_set_4k, large_get_4k, and the same with 64k and 1m   processor time of a SET or a GET without a pipeline

The limits hold beside every peer. They were chosen for the better of Valkey 9.1 and Redis 8.8.
"""
import functools
from collections.abc import Callable
from typing import NamedTuple

from ..clients import load
from ..kinds import Kind, Metered
from ..report import judged

MUST, AIM = 0.90, 0.75  # of the peer's processor time


class Size(NamedTuple):
    name: str
    label: str
    value_bytes: int
    keys: int
    clients: int
    operations: int  # of one run

    def row_name(self, command: str) -> str:
        return f"large_{command}_{self.name}"


SIZES = [Size("4k", "4 KB", 4 << 10, 10_000, load.CLIENTS, 20_000),
         Size("64k", "64 KB", 64 << 10, 1000, load.CLIENTS, 5000), Size("1m", "1 MB", 1 << 20, 100, 10, 500)]
COMMANDS = ("set", "get")
ROW_NAMES = [size.row_name(command) for size in SIZES for command in COMMANDS]


def cpu_us(command: str, size: Size, operations: int, server: Metered) -> float:
    words = load.benchmark(server, ["-t", command, "-d", str(size.value_bytes)], 1, operations, size.keys, size.clients)
    return load.cpu_us(server, words, operations)


def run(wanted: Callable[[str], bool], ours: Kind, peer: Kind, rounds: int, amount: Callable[[int], int]) -> None:
    if any(map(wanted, ROW_NAMES)):
        judged.header("large values")
    for size in SIZES:
        commands = [command for command in COMMANDS if wanted(size.row_name(command))]
        if not commands:
            continue
        operations = load.whole_rounds(min(amount(size.operations), size.operations), 1, size.clients)
        with ours.server(core=load.SERVER_CORE) as our_server, peer.server(core=load.SERVER_CORE) as peer_server:
            servers = [our_server, peer_server]
            for server in servers:
                server.load_strings(size.keys, size.value_bytes)
            for command in commands:
                mine, its = load.medians(servers, rounds * load.SLICES,
                                         functools.partial(cpu_us, command, size, operations))
                judged.row(f"{size.row_name(command)} µs/op", f"{judged.shown(mine)} ({mine / its:.2f}x)",
                           judged.shown(its), f"{MUST}x", f"{AIM}x", judged.verdict(mine / its, MUST, AIM))
