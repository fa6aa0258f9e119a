"""The commands of docs/operating/slow.md."""
import contextlib
import re
import shlex

from tests.harness import Fixture, manual, until
from tests.harness.fixtures.http import answers, request
from tests.harness.marks import needs
from tests.harness.needs import program
from tests.harness.resp import is_error

from .terminal import STEP, Terminal

PAGE = "docs/operating/slow.md"
# These remedies end something. The server of the test has nothing in progress, and says so.
IDLE_REPLIES = {"FAILOVER ABORT": "ERR No failover in progress.", "SHUTDOWN ABORT": "ERR No shutdown in progress."}


def without_numbers(text: str) -> str:
    return re.sub(r"\d+(\.\d+)?", "N", text).strip()


@needs(program("redis-cli"))
def test_slow_example(fixture: Fixture) -> None:
    """the example of "It is slow" prints what the page shows, apart from its numbers"""
    steps = [step for listing in manual.listings(manual.read(PAGE)) for step in STEP.findall(listing)]
    assert len(steps) >= 5, steps
    with fixture.running() as server, contextlib.closing(Terminal(fixture.folder)) as terminal:
        def agrees() -> bool:  # On a busy machine, further requests may be slow.
            cli = f"redis-cli -p {server.port}"
            printed = [terminal.run(command.replace("redis-cli", cli)) for command, _ in steps]
            print(*printed, flush=True)
            return [*map(without_numbers, printed)] == [without_numbers(shown) for _, shown in steps]

        until("the commands print what the page shows", agrees)


def test_slow_remedies(fixture: Fixture) -> None:
    """the server accepts each command that "It is slow" advises, and has each part that the page explains"""
    page = manual.read(PAGE)
    commands = re.findall(r"`([A-Z][A-Z.]+ [^`]+)`", page)
    assert len(commands) >= 10, commands
    flags = ["--http-port", (http_port := fixture.free_port()), "--map", f"user:* store unix:{fixture.folder}/none"]
    with fixture.running(flags) as server:
        for command in commands:
            reply = server.ask(*shlex.split(command))
            assert reply == IDLE_REPLIES[command] if command in IDLE_REPLIES else not is_error(reply), (command, reply)
        until("the HTTP port answers", lambda: answers(http_port, "/metrics"))
        metrics = request(http_port, "/metrics").body.decode()
    parts = set(re.findall(r'cobnut_request_part_seconds_total{part="(\w+)"}', metrics))
    assert parts == set(re.findall(r"(?m)^\| `(\w+)` \|", page))
    assert all(f"\n{name}" in metrics for name in re.findall(r"cobnut_\w+", page))
