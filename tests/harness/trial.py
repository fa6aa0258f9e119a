"""Runs `cobnut --try-cluster` and `cobnut --try-failover`."""
import contextlib
import os
import re
import signal
import subprocess
from collections.abc import Iterator

from . import programs
from .waiting import WAIT_SECONDS


@contextlib.contextmanager
def started(words: list[str], folder: str, last_words: str = "redis-cli -c") -> Iterator[str]:
    """What the program prints up to `last_words`. After the block it gets a Ctrl-C, and must leave no node."""
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True, env=dict(os.environ, TMPDIR=folder),
                          preexec_fn=programs.belong_to_parent_only) as process:
        try:
            said = ""
            while last_words not in said:
                line = process.stdout.readline() if process.stdout else ""
                assert line, f"{' '.join(words)} did not start"
                said += line
            yield said
            os.killpg(process.pid, signal.SIGINT)
            assert process.wait(WAIT_SECONDS) == 0, f"exit status {process.returncode} after Ctrl-C"
        finally:
            process.kill()
    for pid in re.findall(r"pid (\d+)", said):
        assert not os.path.exists(f"/proc/{pid}"), f"the node with pid {pid} still runs"


def check_refused(words: list[str], why: str) -> None:
    run = subprocess.run(words, capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)
    assert run.returncode == 1 and why in run.stderr, f"{' '.join(words)}: status {run.returncode}, {run.stderr}"
