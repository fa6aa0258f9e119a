"""Kills a server while clients count, and tells whether an acknowledged INCR is missing after the restart."""
import contextlib
import itertools
import random
from collections.abc import Sequence

from .server import Server

# Clients and threads.
SETUPS = list(itertools.product((1, 16), (1, 8)))
ROUND_TRIPS_MAX = 40  # of each client, before a kill


def loses_a_write(server: Server, clients: int, chance: random.Random, first: Sequence[object] = ("PING",)) -> bool:
    """The server gets the command `first` before the load. It runs again afterwards."""
    keys = [f"counter:{number}" for number in range(clients)]
    told = dict.fromkeys(keys, 0)
    with contextlib.ExitStack() as stack:
        connections = {key: stack.enter_context(server.connect()) for key in keys}
        connections[keys[0]].call(*first)
        for key in keys:
            connections[key].send_requests([("INCR", key)])
        for key in itertools.islice(itertools.cycle(keys), chance.randint(1, ROUND_TRIPS_MAX * clients)):
            told[key] = connections[key].read()
            connections[key].send_requests([("INCR", key)])
        server.kill()
        for key in keys:
            with contextlib.suppress(OSError):  # The last reply may have left before the kill.
                told[key] = connections[key].read()
    server.start()
    with server.connect() as reader:
        return any(int(found or 0) < told[key] for key, found in zip(keys, reader.call("MGET", *keys)))
