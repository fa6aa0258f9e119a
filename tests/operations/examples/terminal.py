"""Types the transcripts of a page into bash, and compares what it prints."""
import contextlib
import os
import re
import select
import signal
import subprocess

from tests.harness import WAIT_SECONDS
from tests.harness.waiting import within

# A command follows "$ ", with its here-document. The lines up to the next command are its output.
STEP = re.compile(r"\$ (.*<<EOF\n(?:.*\n)*?EOF\n|.*\n)((?:(?!\$ ).*\n)*)")
REPEATED = "# repeat until\n"


def agrees(command: str, printed: str, shown: str) -> bool:
    """Only a TTL may differ from the page, because it counts down."""
    if " TTL " in command and re.fullmatch(r"\(integer\) \d+\n", printed):
        return 0 <= int(shown.split()[-1]) - int(printed.split()[-1]) <= WAIT_SECONDS
    return printed == shown


class Terminal:
    """The shell stops its background jobs when its input ends, so they do not outlive a killed test."""

    def __init__(self, directory: str) -> None:
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("PG", "REDISCLI"))}
        # With FAKETTY, redis-cli prints as it does on a terminal.
        environment |= {"FAKETTY": "1", "LC_ALL": "C", "HOME": directory, "TMPDIR": directory}
        self.shell = subprocess.Popen(["bash"], cwd=directory, env=environment, bufsize=0, start_new_session=True,
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.run("trap 'kill $(jobs -p) 2> /dev/null; wait' EXIT\n")

    def close(self) -> None:
        try:
            self.shell.communicate(timeout=WAIT_SECONDS)
        except subprocess.TimeoutExpired:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.shell.pid, signal.SIGKILL)
            raise

    def run(self, command: str) -> str:
        """What the command prints, followed by its exit status if it fails."""
        self.type(f"{{ {command}}} < /dev/null || echo exit status $?; printf '\\0'\n")
        return self.read(command)

    def type(self, text: str) -> None:
        assert self.shell.stdin
        self.shell.stdin.write(text.encode())

    def read(self, command: str) -> str:
        """What the shell prints up to the next zero byte."""
        assert self.shell.stdout
        printed = b""
        while not printed.endswith(b"\0"):
            assert select.select([self.shell.stdout], [], [], WAIT_SECONDS)[0], f"this does not end: {command}"
            assert (more := self.shell.stdout.read(4096)), f"the shell has ended at {command}{printed.decode()}"
            printed += more
        return printed[:-1].decode().replace("\r\n", "\n")

    def check(self, command: str, shown: str) -> None:
        printed = ""

        def attempt() -> bool:
            nonlocal printed
            printed = self.run(command)
            return agrees(command, printed, shown)

        if not (within(WAIT_SECONDS, attempt, pause=0.5) if command.endswith(REPEATED) else attempt()):
            logs = self.run("find . -maxdepth 3 -name '*.log' -exec tail -v {} +\n")
            raise AssertionError(f"{command.strip()} printed {printed!r}, but the page shows {shown!r}\n{logs}")

    def play(self, block: str) -> None:
        assert block.startswith("$ "), f"the test does not know this block:\n{block}"
        for command, shown in STEP.findall(block):
            self.check(command, shown)
