"""What compressed lists and streams save and cost: rows of `make bench`. The peer has `list-compress-depth 1`.
The limits are for Valkey 9.1, which `--peer` names.

backlog_memory   resident memory for each job in a list
backlog_cpu      processor time of an LPUSH and an RPOP through a backlog, at pipeline 16
events_memory    resident memory for each entry of a stream
events_cpu       processor time of an XADD and an XREADGROUP with COUNT 1 through a backlog, at pipeline 16

Each row has a line for each kind of job. Random bytes are compared with the same server without compression.
"""
import contextlib
from collections.abc import Callable, Sequence
from typing import NamedTuple

from tests.harness import resp
from tests.harness.compression import job as rails_job

from ..clients import load
from ..kinds import Kind, Metered
from ..report import judged
from ..report.figures import Limits
from . import jobs, memory
from .compression import NOISE_LIMITS, ON, own_row

ROW_NAMES = ["backlog_memory", "backlog_cpu", "events_memory", "events_cpu"]
PEER_OPTIONS = ["--list-compress-depth", "1"]
PIPELINE = 16
RAILS, NOISE = "Sidekiq with Rails", "random bytes"

Request = Sequence[object]


class Queue(NamedTuple):
    name: str
    shapes: dict[str, Callable[[int], Request]]  # the request that adds job n
    take: Request
    memory_limits: Limits  # bytes for each job of RAILS
    cpu_limits: Limits | None = None
    prepare: Sequence[Request] = ()


def pushed(make: Callable[[int], bytes]) -> Callable[[int], Request]:
    return lambda number: ("LPUSH", "queue", make(number))


def added(make: Callable[[int], bytes]) -> Callable[[int], Request]:
    return lambda number: ("XADD", "queue", "*", "job", make(number))


PAYLOADS = {RAILS: rails_job, "Sidekiq": jobs.sidekiq, "Celery": jobs.celery, NOISE: jobs.noise}
QUEUES = [
    Queue("backlog", {**{name: pushed(make) for name, make in PAYLOADS.items()}, "BullMQ": pushed(jobs.bullmq_id)},
          ("RPOP", "queue"), Limits(100, 75), Limits(1.0, 0.8)),
    Queue("events", {**{name: added(make) for name, make in PAYLOADS.items()},
                     "BullMQ": lambda number: ("XADD", "queue", "*", *jobs.bullmq_event(number))},
          ("XREADGROUP", "GROUP", "group", "consumer", "COUNT", 1, "NOACK", "STREAMS", "queue", ">"), Limits(115, 85),
          prepare=[("XGROUP", "CREATE", "queue", "group", 0, "MKSTREAM")]),
]


def bytes_per_job(server: Metered, requests: Sequence[Request]) -> float:
    empty = memory.settled_rss(server)
    server.load(requests)
    return (memory.settled_rss(server) - empty) / len(requests)


def passage_us(server: Metered, additions: Sequence[Request], take: Request) -> float:
    """µs of server CPU for adding one job and taking another."""
    with server.connect() as client:
        before = server.cpu_ns()
        for first in range(0, len(additions), PIPELINE):
            batch = list(additions[first:first + PIPELINE])
            replies = client.call_all(batch) + client.call_all([take] * len(batch))
            assert not any(reply is None or resp.is_error(reply) for reply in replies), replies
        return (server.cpu_ns() - before) / len(additions) / 1000


def print_cpu(queue: Queue, shape: str, compressed: float, plain: float, peer: float) -> None:
    label = f"{queue.name}_cpu: µs to add a job and take one, {shape}"
    if queue.cpu_limits:
        judged.beside_any(label, compressed, peer, queue.cpu_limits)
    else:
        judged.line(label, compressed, peer, None, None)
    if shape == NOISE:
        own_row("the same against no compression", compressed, plain, NOISE_LIMITS)
    else:
        judged.line("the same without compression", plain, peer, None, None)


def shape_rows(wanted: Callable[[str], bool], queue: Queue, shape: str, setups: Sequence[tuple[Kind, list[str]]],
               rounds: int, backlog: int) -> None:
    """`setups`: ours with compression, ours without, and the peer."""
    requests = [queue.shapes[shape](number) for number in range(backlog)]
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(kind.server(core=load.SERVER_CORE, options=options)) for kind, options in setups]
        for server in servers:
            server.load([("PING",), *queue.prepare])
        compressed, plain, peer = (bytes_per_job(server, requests) for server in servers)
        if wanted(f"{queue.name}_memory"):
            limits = (queue.memory_limits.must, queue.memory_limits.aim) if shape == RAILS else (None, None)
            judged.line(f"{queue.name}_memory: resident bytes per job, {shape}", compressed, peer, *limits)
            judged.line("the same without compression", plain, peer, None, None)
        if wanted(f"{queue.name}_cpu"):
            additions = requests[:backlog // 10]
            print_cpu(queue, shape, *load.medians(servers, load.turns_of(rounds, PIPELINE),
                                                  lambda server: passage_us(server, additions, queue.take)))


def run(wanted: Callable[[str], bool], ours: Kind, peer: Kind, rounds: int, amount: Callable[[int], int]) -> None:
    """Prints the wanted rows."""
    if not ours.is_cobnut or not any(map(wanted, ROW_NAMES)):
        return
    judged.header("compressed queues")
    for queue in QUEUES:
        if wanted(f"{queue.name}_memory") or wanted(f"{queue.name}_cpu"):
            for shape in queue.shapes:
                shape_rows(wanted, queue, shape, [(ours, ON), (ours, []), (peer, PEER_OPTIONS)], rounds,
                           amount(400_000))
