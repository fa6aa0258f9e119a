"""What the HTTP port costs: rows of `make bench`. Ours is compared with itself.

http_cpu     processor time of a GET, 16 at a time: with the port on, and with the console open and its search for big
             keys running, each as a ratio to a server without the port
http_scrape  the time of an answer to /metrics, after every command has been called
"""
import contextlib
import http.client
import json
import re
import statistics
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from tests.harness import HOST, free_port

from ..clients import load
from ..kinds import Kind, Metered
from ..report import judged

CPU, SCRAPE = ROW_NAMES = ["http_cpu", "http_scrape"]
GET = ["GET", f"key:{load.R}"]
PORT_MUST, CONSOLE_MUST = 1.01, 1.03
SCRAPES = 50
# These would stop the server or the connection, or make it wait.
NOT_CALLED = re.compile(rb"shutdown|quit|reset|monitor|p?sync|failover|replicaof|slaveof|debug|.*subscribe|wait.*|"
                        rb"client\|(pause|reply|kill)|multi")


def fetch(port: int, path: str) -> bytes:
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=60)) as connection:
        connection.request("GET", path)
        answer = connection.getresponse()
        if answer.status != 200:
            raise RuntimeError(f"{path}: status {answer.status}")
        return answer.read()


@contextlib.contextmanager
def console_open(port: int) -> Iterator[None]:
    """Asks what the page asks, once a second. A search that has ended begins again."""
    closed = threading.Event()

    def ask(name: str) -> Any:
        return json.loads(fetch(port, f"/console/{name}"))

    def keep_asking() -> None:
        serial = 0
        while not closed.is_set():
            ask("now.json")
            for sample in ask(f"seconds.json?after={serial}")["samples"]:
                serial = sample["serial"]
            ask("keys.json?start")
            closed.wait(1)

    thread = threading.Thread(target=keep_asking)
    thread.start()
    try:
        yield
    finally:
        closed.set()
        thread.join()


def cpu_rows(ours: Kind, rounds: int, keys: int, operations: int) -> None:
    """A run takes a second or more, so that it has some samples and requests in it."""
    with contextlib.ExitStack() as stack:
        ports = [0, free_port(), free_port()]
        setups = [stack.enter_context(ours.server(core=load.SERVER_CORE, options=["--http-port", str(port)]))
                  for port in ports]
        for server in setups:
            server.load_strings(keys, 64)
        stack.enter_context(console_open(ports[-1]))
        off, on, watched = load.medians(setups, load.turns_of(rounds, 16), lambda server: load.cpu_us(
            server, load.benchmark(server, GET, 16, operations, keys), operations))
    judged.row(f"{CPU}, port off: µs/op", f"{off:.3f}", "", "", "", "")
    for label, figure, must in (("port on", on, PORT_MUST), ("console and search", watched, CONSOLE_MUST)):
        judged.row(f"{CPU}, {label}: µs/op", f"{figure:.3f} ({figure / off:.3f}x)", "", f"{must}x", "",
                   judged.verdict(figure / off, must, None))


def call_every_command(server: Metered) -> None:
    """With the least number of words, so that it runs, though most then reply an error."""
    rows = [row for command in server.ask("COMMAND") for row in (command, *command[-1])]  # with the subcommands
    for name, arity, *_ in rows:
        if not NOT_CALLED.fullmatch(name):
            words = name.split(b"|")
            server.ask(*words, *["x"] * (abs(arity) - len(words)))


def scrape_row(ours: Kind) -> None:
    port = free_port()
    with ours.server(core=load.SERVER_CORE, options=["--http-port", str(port)]) as server:
        server.load_strings(1, 1)
        call_every_command(server)
        times = []
        for _ in range(SCRAPES):
            began = time.perf_counter()
            text = fetch(port, "/metrics")
            times.append((time.perf_counter() - began) * 1000)
    commands = text.count(b"\ncobnut_command_seconds_count")
    judged.row(f"{SCRAPE}, {commands} commands, {len(text) >> 10} KB: ms", judged.shown(statistics.median(times)), "",
               "", "", "")


def run(wanted: Callable[[str], bool], ours: Kind, rounds: int, keys: int,
        amount: Callable[[int], int]) -> None:
    if not ours.is_cobnut or not any(map(wanted, ROW_NAMES)):
        return
    judged.header("the HTTP port")
    if wanted(CPU):
        cpu_rows(ours, rounds, keys, load.whole_rounds(amount(2_000_000), 16))
    if wanted(SCRAPE):
        scrape_row(ours)
