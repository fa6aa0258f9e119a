"""What the HTTP port costs: rows of `make bench`. Ours is compared with itself.

http_cpu     processor time of a GET, 16 at a time: with the port on, and with the console open and its search for big
             keys running, each as a ratio to a server without the port
http_console processor time of the threads that sample and serve the console, with each view open, in percent of a core.
             A light load keeps changing random keys. The server has maps, an index, streams and two peers
http_scrape  the time of an answer to /metrics, after every command has been called
"""
import contextlib
import http.client
import json
import random
import re
import statistics
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from tests.harness import HOST, free_port, until
from tests.harness.background import in_background
from tests.harness.slots import SLOTS

from ..clients import load
from ..kinds import NO_SAVE_OR_LIMIT, Kind, Metered, key
from ..report import judged

CPU, VIEW, SCRAPE = ROW_NAMES = ["http_cpu", "http_console", "http_scrape"]
GET = ["GET", f"key:{load.R}"]
PORT_MUST, CONSOLE_MUST = 1.01, 1.03
SCRAPES = 50
VIEW_MUST_PERCENT, VIEW_SECONDS, VIEW_KEYS, VIEW_CLIENTS = 1.0, 5, 100_000, 64
CONSOLE_THREADS = ("http", "console links")
# What a view polls after now.json and seconds.json. The views of one row ask for the same.
VIEWS: dict[str, list[str]] = {
    "overview, traffic, memory, disk": [],
    "maps": ["map.json?name=key:*", "seconds.json?map=1&after={serial}"],
    "search": ["index.json?name=documents"],
    "clients": [],
    "cluster": ["cluster.json"],
    "streams": ["streams.json"],
    "keys": ["hottest.json", "keys.json?start", "key.json?db=0&key=doc:1",
             *["browse.json?db=0&match=none*&cursor=0"] * 3],
}
# These would stop the server or the connection, or make it wait.
NOT_CALLED = re.compile(rb"shutdown|quit|reset|monitor|p?sync|failover|replicaof|slaveof|debug|.*subscribe|wait.*|"
                        rb"client\|(pause|reply|kill)|multi")


def get(connection: http.client.HTTPConnection, path: str) -> bytes:
    connection.request("GET", path)
    answer = connection.getresponse()
    if answer.status != 200:
        raise RuntimeError(f"{path}: status {answer.status}")
    return answer.read()


def fetch(port: int, path: str) -> bytes:
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=60)) as connection:
        return get(connection, path)


class Tab:
    """Asks what the page asks. Like a browser, it keeps its connection."""

    def __init__(self, port: int) -> None:
        self.port, self.serial = port, 0
        self.connection = http.client.HTTPConnection(HOST, port, timeout=60)

    def ask(self, name: str) -> Any:
        with contextlib.suppress(ConnectionError):
            return json.loads(get(self.connection, f"/console/{name}"))
        self.connection.close()  # the server has closed it while it was idle
        return json.loads(get(self.connection, f"/console/{name}"))

    def refresh(self, view: str, routes: Sequence[str]) -> None:
        self.ask(f"now.json?view={view}")
        for route in routes:
            self.ask(route.format(serial=self.serial))
        for sample in self.ask(f"seconds.json?after={self.serial}")["samples"]:
            self.serial = sample["serial"]


@contextlib.contextmanager
def console_open(port: int) -> Iterator[None]:
    """Polls the scan for big keys once a second. A scan that has ended begins again."""
    tab = Tab(port)

    def keep_asking(closed: threading.Event) -> None:
        while not closed.is_set():
            tab.refresh("keys", ["keys.json?start"])
            closed.wait(1)

    with contextlib.closing(tab.connection), in_background(keep_asking):
        yield


def console_cpu_ns(server: Metered) -> int:
    total = 0
    for task in Path(f"/proc/{server.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # another thread may have ended
            if (task / "comm").read_text().strip() in CONSOLE_THREADS:
                total += int((task / "schedstat").read_text().split()[0])
    if total == 0:
        raise RuntimeError("/proc reports no processor time for the thread of the HTTP port")
    return total


def watched_server(stack: contextlib.ExitStack, ours: Kind, flags: Sequence[str]) -> Metered:
    """It has all slots of a cluster of three nodes, and something to show in every view."""
    cluster = ["--cluster-enabled", "yes", "--cluster-port"]
    server = stack.enter_context(Metered(ours.program, [*NO_SAVE_OR_LIMIT, *flags, *cluster, free_port(),
                                                        "--http-console-values", "yes"]))
    server.order("CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1)
    until("the cluster serves", lambda: b"cluster_state:ok" in server.ask("CLUSTER", "INFO"))
    server.load([*(("MAP.SET", f"{name}:*", "max-size", "1gb", "eviction", "lru") for name in ("key", "doc", "jobs")),
                 ("FT.CREATE", "documents", "PREFIX", 1, "doc:", "SCHEMA", "title", "TEXT", "price", "NUMERIC")])
    server.load(request for i in range(50) for request in (
        ("HSET", f"doc:{i}", "title", "a title", "price", i), ("XADD", f"jobs:{i}", "*", "job", i),
        ("XGROUP", "CREATE", f"jobs:{i}", "workers", 0)))
    server.load_strings(VIEW_KEYS, 64)
    for bus_port in (free_port(), free_port()):
        peer = stack.enter_context(ours.server(options=[*cluster, str(bus_port)]))
        server.order("CLUSTER", "MEET", HOST, peer.port, bus_port)
    return server


def view_costs(ours: Kind, flags: Sequence[str]) -> dict[str, float]:
    """Percent of a core, by the label of the row."""
    tab, choose, costs = Tab(free_port()), random.Random(1), {}
    with contextlib.ExitStack() as stack:
        stack.callback(tab.connection.close)
        server = watched_server(stack, ours, [*flags, "--http-port", str(tab.port)])
        clients = [stack.enter_context(server.connect()) for _ in range(VIEW_CLIENTS)]
        size = f"{tab.ask('now.json')['server']['threads']} threads, {server.number('server', 'cobnut_shards')} stripes"

        def second(view: str) -> None:
            end = time.monotonic() + 1
            if view in VIEWS:
                tab.refresh(view.split(",")[0], VIEWS[view])
            for client in clients:
                names = [key(choose.randrange(VIEW_KEYS)) for _ in range(16)]
                client.call_all([request for name in names for request in (("GET", name), ("SET", name, "x" * 64))])
            time.sleep(max(end - time.monotonic(), 0))

        for view in ("closed", *VIEWS):
            second(view)  # fetches the history, and connects to the peers
            began_ns, used_ns = time.monotonic_ns(), console_cpu_ns(server)
            for _ in range(VIEW_SECONDS):
                second(view)
            costs[f"{size}, {view}"] = 100 * (console_cpu_ns(server) - used_ns) / (time.monotonic_ns() - began_ns)
    return costs


def view_rows(ours: Kind) -> None:
    """Both servers mostly wait, so they run at the same time."""
    with ThreadPoolExecutor() as pool:
        for costs in (pool.submit(view_costs, ours, []), pool.submit(view_costs, ours, ["--threads", "64"])):
            for label, percent in costs.result().items():
                judged.row(f"{VIEW}, {label}: % of a core", judged.shown(percent), "", str(VIEW_MUST_PERCENT), "",
                           judged.verdict(percent, VIEW_MUST_PERCENT, None))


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
    if wanted(VIEW):
        view_rows(ours)
    if wanted(SCRAPE):
        scrape_row(ours)
