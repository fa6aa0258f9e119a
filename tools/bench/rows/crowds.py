"""Rows of `make bench` beside 2,000 clients that only wait. Each row also shows ours without those clients.

crowd_idle       they have sent nothing but PING
crowd_blocked    each waits in BRPOPLPUSH for a list of its own
crowd_tagged     the same, with one hash tag in all keys
crowd_workers    all wait in BRPOPLPUSH for one list, each with its own target. An operation is an LPUSH that wakes
                 one of them, and its next BRPOPLPUSH. Ours alone has one worker
crowd_watching   all watch the key that is written
crowd_tracking   all have read the key that is read; as many others have read it and left
crowd_prefixes   each tracks a prefix of its own with BCAST
"""
import contextlib
import hashlib
import resource
import selectors
from collections.abc import Callable, Sequence
from typing import NamedTuple

from tests.harness import Client, until
from tests.harness.requests import lines

from ..clients import load
from ..kinds import Kind, Metered

CROWD = 2000
SCRIPT = "return redis.call('INCR', KEYS[1])"
EVALSHA = f"EVALSHA {hashlib.sha1(SCRIPT.encode()).hexdigest()} 1"
MULTI = "MULTI; INCR k; EXEC"
PIPELINE, OPERATIONS = 16, 80_000  # operations of a round
JOBS = 10_000  # of a round of crowd_workers


class Crowd(NamedTuple):
    requests: str  # of each client; # stands for its number
    operations: dict[str, str]  # by the end of the row's name
    departed: int = 0  # so many more clients send the same requests, and leave


CROWDS = {
    "idle": Crowd("PING", {"get": "GET k", "multi": MULTI}),
    "blocked": Crowd("BRPOPLPUSH q#:wait q#:active 0", {"set": "SET k 1", "multi": MULTI, "evalsha": f"{EVALSHA} k"}),
    "tagged": Crowd("BRPOPLPUSH {app}q#:wait {app}q#:active 0", {"evalsha": EVALSHA + " {app}k"}),
    "workers": Crowd("BRPOPLPUSH jobs active:# 0", {"lpush": "LPUSH jobs x"}),
    "watching": Crowd("WATCH k", {"set": "SET k 1"}),
    "tracking": Crowd("CLIENT TRACKING ON; GET k", {"get": "GET k"}, departed=CROWD),
    "prefixes": Crowd("CLIENT TRACKING ON BCAST PREFIX p#:", {"set": "SET k 1"}),
}
ROW_NAMES = [f"crowd_{kind}_{name}" for kind, crowd in CROWDS.items() for name in crowd.operations]


def requests_of(crowd: Crowd, number: int) -> Sequence[Sequence[object]]:
    return lines(crowd.requests.replace("#", str(number)))


class Stage:
    """A server with a crowd, and the client that is measured. The clients end with `endings`."""

    def __init__(self, server: Metered, crowd: Crowd, size: int, endings: contextlib.ExitStack) -> None:
        self.server, self.crowd = server, crowd
        server.ask("SCRIPT", "LOAD", SCRIPT)
        self.members = [endings.enter_context(Client(server.port)) for _ in range(size)]
        blocks = crowd.requests.startswith("BRPOPLPUSH")
        for number, member in enumerate(self.members):
            (member.send_requests if blocks else member.call_all)(requests_of(crowd, number))
        for number in range(crowd.departed if size == CROWD else 0):
            with Client(server.port) as visitor:
                visitor.call_all(requests_of(crowd, number))
        until("the crowd waits", lambda: not blocks or server.number("clients", "blocked_clients") == size)
        self.client = endings.enter_context(server.connect())
        if crowd.departed:
            self.client.ok("CLIENT TRACKING ON")

    def cpu_us(self, operation: str, count: int) -> float:
        """µs of server CPU for each operation of one run."""
        requests, before = lines(operation), self.server.cpu_ns()
        if self.crowd is CROWDS["workers"]:
            self.hand_out(requests, count)
        else:
            count = load.whole_rounds(count, PIPELINE, 1)
            for _ in range(count // PIPELINE):
                self.client.call_all(requests * PIPELINE)
        return (self.server.cpu_ns() - before) / count / 1000

    def hand_out(self, push: Sequence[Sequence[object]], count: int) -> None:
        """After each push, the worker that got the job waits again."""
        with selectors.DefaultSelector() as ready:
            for number, member in enumerate(self.members):
                ready.register(member.socket, selectors.EVENT_READ, number)
            for _ in range(count):
                self.client.call_all(push)
                number = ready.select()[0][0].data
                self.members[number].read()
                self.members[number].send_requests(requests_of(self.crowd, number))


def run(wanted: Callable[[str], bool], ours: Kind, peer: Kind, rounds: int, amount: Callable[[int], int]) -> None:
    if not any(map(wanted, ROW_NAMES)):
        return
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    print(f"\n| µs/op beside {CROWD:,} clients | ours alone | ours | {peer.name} | ours to alone | ours to peer |\n" +
          "|---" * 6 + "|")
    for kind, crowd in CROWDS.items():
        rows = {row: operation for name, operation in crowd.operations.items() if wanted(row := f"crowd_{kind}_{name}")}
        if not rows:
            continue
        has_jobs = kind == "workers"
        with contextlib.ExitStack() as endings:
            stages = [Stage(endings.enter_context(each.server(core=load.SERVER_CORE)), crowd, size, endings)
                      for each, size in ((ours, int(has_jobs)), (ours, CROWD), (peer, CROWD))]
            count = amount((JOBS if has_jobs else OPERATIONS) // load.SLICES)
            for row, operation in rows.items():
                alone, mine, its = load.medians(stages, rounds * load.SLICES,
                                                lambda stage: stage.cpu_us(operation, count))
                print(f"| {row} | {alone:.2f} | {mine:.2f} | {its:.2f} | {mine / alone:.2f} | {mine / its:.2f} |",
                      flush=True)
