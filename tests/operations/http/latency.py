"""The time from a request's arrival to its reply, and its largest part, wherever the server shows them."""
from __future__ import annotations

import re
import time
from collections.abc import Callable

from tests.harness import Client, until
from tests.harness.fixtures.http import HttpFixture, Observed, parse_metrics
from tests.harness.marks import long
from tests.harness.resp import is_error

from .delays import DELAYS, HOLD_SECONDS, LIBRARY, LONG_DELAYS, ONE_THREAD, Delay
from .health import HEALTHY, await_line, line_of
from .page import Page

# The server's clock may begin a moment after the hold, and it rounds.
LEAST_SECONDS = 0.8 * HOLD_SECONDS


def slow_parts(server: Observed) -> dict[str, float]:
    """The seconds of the slow requests."""
    return {part: int(us) / 1e6
            for part, us in re.findall(r"request_part_(\w+):.*,slow_usec=(\d+)", server.text("INFO", "requests"))}


def check_named(delay: Delay) -> None:
    server, least = delay.server, LEAST_SECONDS * len(delay.clients)

    def is_measured() -> bool:  # A busy machine may stop the test or the server in the wrong place.
        server.order("CONFIG", "RESETSTAT")
        delay.cause()
        server.ask("PING")
        parts = slow_parts(server)
        print(f"{delay.part}: {parts}", flush=True)
        return parts.get(delay.part, 0) >= max(least, sum(parts.values()) / 2)

    server.order("CONFIG", "SET", "latency-monitor-threshold", 10)
    until(f"INFO has the time as {delay.part}", is_measured)
    report = server.text("LATENCY", "DOCTOR")
    assert f"The slowest were mostly {delay.words}." in report and "Nothing has taken" not in report, report

    metrics = parse_metrics(server.get("/metrics").body.decode())
    label = frozenset({("part", delay.part)})
    assert metrics["cobnut_slow_request_part_seconds_total", label] >= least
    assert metrics["cobnut_request_part_seconds_total", label] >= least
    assert metrics["cobnut_request_seconds_sum", frozenset()] >= least
    quick = metrics["cobnut_request_seconds_bucket", frozenset({("le", "0.1")})]
    assert metrics["cobnut_request_seconds_count", frozenset()] > quick

    line = f"warning: * in the last * seconds took about *, mostly {delay.words}. *"
    await_line(lambda: line_of(server), f"* {delay.words}*" if delay.outlasts_hold else line, delay.cause)


def scenario_of(begin: Callable[[HttpFixture], Delay]) -> Callable[[HttpFixture], None]:
    def scenario(fixture: HttpFixture) -> None:
        """INFO, /metrics, LATENCY DOCTOR and the first line name what the requests have waited for"""
        check_named(begin(fixture))

    scenario.__name__ = f"names_{begin.__name__}"
    return scenario


def chosen_waits(fixture: HttpFixture) -> None:
    """BLPOP, WAIT and a client that does not read make no request slow, and each request counts once"""
    server = fixture.server(*ONE_THREAD)
    server.order("SET", "large", "x" * 1_000_000)
    admin, popper, waiter, reader = (fixture.connect(server) for _ in range(4))

    def none_is_slow() -> bool:
        admin.ok("CONFIG RESETSTAT")
        popper.send_requests([("BLPOP", "list", HOLD_SECONDS), ("PING",)])
        waiter.send_requests([("WAIT", 1, int(1000 * HOLD_SECONDS))])
        reader.send_requests([("GET", "large")] * 20)
        for client, replies in (popper, 2), (waiter, 1), (reader, 20):
            for _ in range(replies):
                client.read()
        admin.call("PING")  # The thread has ended the turn of the last reply.
        info = admin.text("INFO requests")
        assert "cobnut_requests_answered:25\r" in info, info
        return "cobnut_requests_slow:0\r" in info

    until("no request was slow", none_is_slow)


def part_us(server: Observed, part: str) -> int:
    found = re.search(rf"request_part_{part}:usec=(\d+)", server.text("INFO", "requests"))
    return int(found[1]) if found else 0


def check_slices(server: Observed, clients: list[Client], command: str) -> None:
    def is_split() -> bool:  # A busy machine may stop the test or the server in the wrong place.
        server.order("CONFIG", "RESETSTAT")
        for client in clients:
            client.send_requests([command.split()])
        for client in clients:
            assert not is_error(reply := client.read()), reply
        stats = server.info("commandstats")[f"cmdstat_{command.split()[0].lower()}"]
        slices_us = int(dict(pair.split("=") for pair in stats.split(","))["usec"])
        execution_us, thread_us, lock_us = (part_us(server, part) for part in ("execution", "busy_thread", "lock"))
        print(f"{command}: {slices_us=} {execution_us=} {thread_us=} {lock_us=}", flush=True)
        return slices_us / 2 <= execution_us <= 2 * slices_us and thread_us > 2 * max(execution_us, lock_us)

    until(f"only the slices of {command} count as execution", is_split)


def tasks_take_turns(fixture: HttpFixture) -> None:
    """commands that run in slices execute for as long as INFO commandstats says, and otherwise wait for their thread"""
    server = fixture.server(*ONE_THREAD)
    clients = [fixture.connect(server) for _ in range(12)]
    server.order("FT.CREATE", "index", "SCHEMA", "group", "TAG")
    server.ask("FUNCTION", "LOAD", LIBRARY)
    clients[0].call_all([("HSET", f"key:{number}", "group", number % 50) for number in range(20_000)])
    for command in ("FT.AGGREGATE index * GROUPBY 1 @group REDUCE COUNT 0", "KEYS *7*7*7*7",
                    "MAP.FCALL exists MATCH key:*77"):
        check_slices(server, clients, command)


def paused_write(fixture: HttpFixture) -> None:
    """a paused write counts as a wait for the pause"""
    server = fixture.server(*ONE_THREAD)
    server.order("CLIENT", "PAUSE", 600_000, "WRITE")
    with server.connect() as writer:
        writer.send_requests([("SET", "key", "late")])
        until("the write waits", lambda: server.info("clients")["blocked_clients"] == "1")
        assert server.ask("GET", "key") is None
        server.order("CLIENT", "UNPAUSE")
        until("the write has run", lambda: server.ask("GET", "key") == b"late")
    until("the writer is gone", lambda: "cmd=set" not in server.text("CLIENT", "LIST"))
    assert "request_part_pause:" in server.text("INFO", "requests")


def all_findings(fixture: HttpFixture) -> None:
    """the console lists each finding once, the gravest first, and turns green when all are gone"""
    server = fixture.server(*ONE_THREAD, "--map", "queue:* max-size 1 eviction none")
    client = fixture.connect(server)

    def has_all() -> bool:
        client.call_all([("DEBUG", "SLEEP", 0.2), ("SET", "queue:1", 1), ("SET", "queue:2", 1),
                         ("CONFIG", "SET", "min-replicas-to-write", 1), ("SET", "key", 1), ("SET", "key", 1),
                         ("SET", "key", 1), ("CONFIG", "SET", "min-replicas-to-write", 0)])
        now = server.json("/console/now.json")
        text = "\n".join("{level}: {finding} {advice}".format(**each) for each in [now["verdict"], *now["findings"]])
        assert text.count("is full") <= 1, text
        return bool(re.match(r"bad: Writes fail for lack of replicas.*\nbad: Writes to a map fail.* is full.*\n"
                             r"warning: .* took about ", text))

    until("the console has three findings", has_all)
    client.ok("FLUSHALL")
    await_line(lambda: line_of(server), HEALTHY)


def shown_p99_ms(page: Page) -> float:
    found = re.search(r"answered within ([\d.]+)\s(\S+)\.", page.text("#figures"))
    assert found, page.text("#figures")
    return float(found[1]) * {"ns": 1e-6, "µs": 1e-3, "ms": 1, "s": 1e3}[found[2]]


@long
def browser_latency(fixture: HttpFixture) -> None:
    """the console names each kind of wait, and its p99 is within a factor of two of the clients' own; prints both"""
    with Page(fixture) as page:
        for begin in DELAYS + LONG_DELAYS:
            delay = begin(fixture)
            page.visit(delay.server, "traffic")
            seconds: list[float] = []
            end = time.monotonic() + 11  # The first line has the p99 of ten seconds.
            while time.monotonic() < end:
                seconds += delay.cause()
            until(f"the page names {delay.part}",
                  lambda: delay.words in page.text("#finding") or not delay.cause())
            shown, own = shown_p99_ms(page), 1000 * sorted(seconds)[int(0.99 * len(seconds))]
            print(f"{begin.__name__}: the console's p99 is {shown:.0f} ms, the clients' {own:.0f} ms", flush=True)
            assert own / 2 <= shown <= 2 * own
            page.look(begin.__name__, [".latency", ".latencyParts"])
            page.check(delay.server)


# The texts that the plots have drawn.
NOTE_TEXTS = """{
  const real = CanvasRenderingContext2D.prototype.fillText;
  window.drawn = new Set();
  CanvasRenderingContext2D.prototype.fillText = function(text, ...rest) {
    drawn.add(text);
    real.call(this, text, ...rest);
  };
}"""


@long
def browser_findings(fixture: HttpFixture) -> None:
    """the page labels events, lists further findings as text, and shows short connections"""
    server = fixture.server(*ONE_THREAD, "--map", "<i>queue:* max-size 1 eviction none")
    client = fixture.connect(server)
    with Page(fixture) as page:
        page.visit(server)
        page.tab.evaluate(NOTE_TEXTS + "0")
        until("there is a sample", lambda: server.json("/console/seconds.json")["samples"])
        client.ok("CONFIG SET hz 20", "SET <i>queue:1 1")
        until("a plot names the event", lambda: page.tab.evaluate("drawn.has('changed: hz')"))
        until("a second finding is listed", lambda: client.call("DEBUG", "SLEEP", 0.2) and
              client.call("SET", "<i>queue:2", 1) and "took about" in page.text("#findings"))
        page.look("findings")
        assert page.fits_window()
        page.go("clients")
        until("the host is listed", lambda: server.ask("PING") and page.rows(".short"))
        assert [row[0] for row in page.rows(".short")] == ["127.0.0.1"]
        page.look("short-connections")
        page.check(server)


SCENARIOS = [*map(scenario_of, DELAYS), *(long(scenario_of(begin)) for begin in LONG_DELAYS), chosen_waits,
             tasks_take_turns, paused_write, all_findings, browser_latency, browser_findings]
