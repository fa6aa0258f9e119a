"""Loopback ports that no other test can take.

A reserved port stays bound to a socket that does not listen. Other reservations then fail there, also while the port's
server is down. The server can listen on it all the same, because both sockets have SO_REUSEADDR.
"""
import contextlib
import itertools
import random
import socket
from collections.abc import Iterator

HOST = "127.0.0.1"
BUS_PORT_ABOVE = 10000  # a cluster node's bus port is its client port plus this
PORTS = range(10000, 22000)  # with their bus ports, they lie below the ports of outgoing connections
ATTEMPTS = 100

_kept = contextlib.ExitStack()


@contextlib.contextmanager
def reserved_ports(count: int) -> Iterator[int]:
    """Reserves `count` ports in a row and their bus ports for the block, and yields the first."""
    for first in random.SystemRandom().sample(PORTS, ATTEMPTS):
        with contextlib.ExitStack() as holders:
            try:
                for port, above in itertools.product(range(first, first + count), (0, BUS_PORT_ABOVE)):
                    holder = holders.enter_context(socket.socket())
                    holder.bind((HOST, port + above))
                    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            except OSError:
                continue  # in use
            yield first
            return
    raise AssertionError("no ports are free")


def free_port(count: int = 1) -> int:
    """Like `reserved_ports`, but the ports stay reserved until this process ends."""
    return _kept.enter_context(reserved_ports(count))
