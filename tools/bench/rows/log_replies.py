"""What it costs that the kernel has each write before its reply leaves: rows of `make bench`.

log_set_c1      µs of CPU for a SET with `appendfsync everysec` and one client, beside Valkey
log_set_c16     the same with 16 clients
log_set_p16     the same with 16 SETs at a time from each
log_kills       how many of 300 kills lose an acknowledged INCR, with 1 and 16 clients and with 1 and 8 threads
"""
import random
from collections.abc import Callable

from tests.harness.kills import SETUPS, loses_a_write

from ..clients import load
from ..clients.log_writes import LOG
from ..kinds import Kind, Metered
from ..report import judged
from .log_rows import SET, server_of

# Clients, pipeline, and the operations of a run.
SET_ROWS = {"log_set_c1": (1, 1, 10_000), "log_set_c16": (16, 1, 20_000), "log_set_p16": (16, 16, 160_000)}
KILLS_ROW, KILLS = "log_kills", 300
ROW_NAMES = [*SET_ROWS, KILLS_ROW]
MUST, AIM = 1.0, 0.9  # of the peer's CPU


def cost_of_set(server: Metered, name: str, keys: int, amount: Callable[[int], int]) -> float:
    clients, pipeline, operations = SET_ROWS[name]
    operations = load.whole_rounds(amount(operations), pipeline, clients)
    return load.cpu_us(server, load.benchmark(server, SET, pipeline, operations, keys, clients), operations)


def print_costs(names: list[str], ours: Kind, peer: Kind, rounds: int, keys: int,
                amount: Callable[[int], int]) -> None:
    with server_of(ours, "everysec") as mine, server_of(peer, "everysec") as its:
        for server in (mine, its):
            server.load_strings(keys, len(SET[-1]))
        judged.header("a SET that the kernel has before the reply", peer.name)
        for name in names:
            a, b = load.medians([mine, its], rounds * load.SLICES,
                                lambda server: cost_of_set(server, name, keys, amount))
            judged.row(f"{name}: µs of CPU", f"{judged.shown(a)} ({a / b:.2f}x)", judged.shown(b), f"{MUST}x",
                       f"{AIM}x", judged.verdict(a / b, MUST, AIM))


def print_kills(ours: Kind, amount: Callable[[int], int]) -> None:
    chance, losses, kills = random.Random(1), 0, max(1, min(KILLS, amount(KILLS)) // len(SETUPS))
    for clients, threads in SETUPS:
        with ours.server(threads=threads, options=LOG) as server:
            losses += sum(loses_a_write(server, clients, chance) for _ in range(kills))
    judged.header("kill -9 with appendfsync everysec")
    judged.row(f"{KILLS_ROW}: of {kills * len(SETUPS)} kills, those that lost a write", str(losses), "", "0", "0",
               judged.verdict(losses, 0.5, 0.5))


def run(wanted: Callable[[str], bool], ours: Kind, peer: Callable[[], Kind], rounds: int, keys: int,
        amount: Callable[[int], int]) -> None:
    if names := [name for name in SET_ROWS if wanted(name)]:
        print_costs(names, ours, peer(), rounds, keys, amount)
    if wanted(KILLS_ROW):
        print_kills(ours, amount)
