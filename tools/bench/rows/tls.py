"""What TLS costs: rows of `make bench`. Both sides show certificates with RSA keys of 2,048 bits.

tls_get_p1, tls_get_p16   processor time of a GET on connections that are there already
tls_connections           new connections that one loop can take in a second, each with a PING: by a full handshake,
                          and with a ticket. It is computed from the server's processor time
"""
import contextlib
import ssl
import tempfile
from collections.abc import Callable, Iterator
from typing import NamedTuple

from tests.harness import Client, certificates, free_port

from ..clients import load
from ..kinds import Kind, Metered
from ..report import judged

GET_ROWS = [("tls_get_p1", 1, 200_000), ("tls_get_p16", 16, 800_000)]  # name, pipeline, operations
CONNECTIONS = "tls_connections"
ROW_NAMES = [row[0] for row in GET_ROWS] + [CONNECTIONS]
GET_MUST = 0.8  # of Valkey's processor time


class Secured(NamedTuple):
    server: Metered
    port: int
    authority: certificates.Authority


@contextlib.contextmanager
def started(kind: Kind, authority: certificates.Authority) -> Iterator[Secured]:
    port = free_port()
    with kind.server(core=load.SERVER_CORE, options=["--tls-port", str(port), *authority.server_flags()]) as server:
        server.ask("PING")  # by then the TLS port listens too
        yield Secured(server, port, authority)


def get_us(side: Secured, pipeline: int, operations: int, keys: int) -> float:
    """A run of one round trip for each client tells what their handshakes cost, which is taken off."""
    def total_us(count: int) -> float:
        words = load.benchmark(side.server, ["GET", f"key:{load.R}"], pipeline, count, keys,
                               options=["-p", str(side.port), *side.authority.client_flags()])
        return load.cpu_us(side.server, words, 1)

    least = pipeline * load.CLIENTS
    return (total_us(least + operations) - total_us(least)) / operations


def connections_a_second(side: Secured, count: int, resumes: bool) -> float:
    context = side.authority.context(side.authority.client)

    def visit(session: ssl.SSLSession | None) -> ssl.SSLSession | None:
        with Client(side.port, tls=context, session=session, server_name="localhost") as client:
            assert isinstance(client.socket, ssl.SSLSocket)
            if client.call("PING") != b"PONG" or client.socket.session_reused != (session is not None):
                raise RuntimeError(f"{side.server.name} does not answer, or takes no ticket")
            return client.socket.session if resumes else None

    session = visit(None)
    before = side.server.cpu_ns()
    for _ in range(count):
        session = visit(session)
    return count * 1e9 / (side.server.cpu_ns() - before)


def run(wanted: Callable[[str], bool], ours: Kind, peer: Kind, rounds: int, keys: int,
        amount: Callable[[int], int]) -> None:
    with tempfile.TemporaryDirectory(prefix="cobnut_bench_") as folder, contextlib.ExitStack() as stack:
        authority = certificates.Authority(folder, certificates.RSA)
        sides = [stack.enter_context(started(kind, authority)) for kind in (ours, peer)]
        judged.header("TLS", peer.name)
        get_rows = [row for row in GET_ROWS if wanted(row[0])]
        for side in sides if get_rows else []:
            side.server.load_strings(keys, 64)
        for name, pipeline, row_operations in get_rows:
            # Never fewer, since the noise of the handshakes would decide.
            operations = load.whole_rounds(max(amount(row_operations), row_operations // 2), pipeline)
            mine, its = load.medians(sides, 2 * rounds + 1, lambda side: get_us(side, pipeline, operations, keys))
            judged.row(f"{name} µs/op", f"{mine:.2f} ({mine / its:.2f}x)", f"{its:.2f}", f"{GET_MUST}x", "",
                       judged.verdict(mine / its, GET_MUST, None))
        for resumes in (False, True) if wanted(CONNECTIONS) else ():
            count = min(amount(300), 300)
            mine, its = load.medians(sides, rounds, lambda side: connections_a_second(side, count, resumes))
            judged.row(f"{CONNECTIONS} a second, {'with' if resumes else 'without'} tickets", f"{mine:.0f}",
                       f"{its:.0f}", "", "", "")
