"""Makes a server move its clients between threads, by the option gather-clients."""
from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor

from .client import Client
from .server import Server
from .waiting import until

COMMANDS_BEFORE_A_MOVE = 16


def moves_of(server: Server) -> int:
    return int(server.info("stats")["cobnut_connections_moved"])


def make_movable(client: Client) -> Client:
    client.call_all([("PING",)] * COMMANDS_BEFORE_A_MOVE)
    return client


def set_gathered(server: Server, is_gathered: bool) -> None:
    """Each client then moves with its next reply."""
    server.order("CONFIG", "SET", "gather-clients", "always" if is_gathered else "never")
    until("the server follows", lambda: server.info("stats")["cobnut_clients_gathered"] == str(int(is_gathered)))


def repeat_through_moves(server: Server, steps: Sequence[Callable[[], None]], moves: int) -> None:
    """Repeats each step on a thread of its own, and gathers and spreads clients until they have moved so often."""
    def repeat(step: Callable[[], None]) -> None:
        while not is_done:
            step()

    def has_moved_enough() -> bool:
        set_gathered(server, True)
        set_gathered(server, False)
        return moves_of(server) >= moves or any(run.done() for run in runs)

    is_done = False
    with ThreadPoolExecutor(len(steps)) as pool:
        runs = [pool.submit(repeat, step) for step in steps]
        try:
            until(f"clients have moved {moves} times", has_moved_enough)
        finally:
            is_done = True
        for run in runs:
            run.result()
