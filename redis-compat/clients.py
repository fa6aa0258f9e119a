"""Real clients, and programs that use them, against a server: each script prints `ok NAME` or `not ok NAME: why`."""

import os
import re
import subprocess
import time
from collections.abc import Mapping, Sequence
from typing import Optional

import suite
from tests.harness.certificates import Authority
from tests.harness.needs import SYSTEM_PYTHON
from tests.harness.programs import fetched

CLIENT_SECONDS_MAX = 300

SCRIPTS = {
    "python3-redis": [SYSTEM_PYTHON, "python_redis.py"],
    "python3-redis-together": [SYSTEM_PYTHON, "python_redis_together.py"],
    "python3-rq": [SYSTEM_PYTHON, "python_rq.py"],
    "python3-celery": [SYSTEM_PYTHON, "python_celery.py"],
    "redis@5": ["node", "node_redis.mjs"],
    "ioredis@5": ["node", "ioredis.mjs"],
    "connect-redis@9": ["node", "connect_redis.mjs"],
    "socket.io@4": ["node", "socket_io.mjs"],
    "bullmq@6": ["node", "bullmq.mjs"],
    "bullmq-workers@6": ["node", "bullmq_workers.mjs"],
    "rate-limiter-flexible@11": ["node", "rate_limiter_flexible.mjs"],
    "redlock@4": ["node", "redlock.mjs"],
    # These get the port with TLS, and after it the folder of the certificates.
    "tls-redis-cli": ["sh", "tls_redis_cli.sh"],
    "tls-hiredis": ["./tls_hiredis"],
    "tls-python3-redis": [SYSTEM_PYTHON, "tls_python_redis.py"],
    "tls-redis@5": ["node", "tls_node.mjs"],
    "tls-ioredis@5": ["node", "tls_node.mjs"],
    "tls-php-redis": ["php", "tls_php_redis.php"],
    "tls-ruby-redis": ["ruby", "tls_ruby_redis.rb"],
}
LAST_WORDS = {"tls-redis@5": ["redis"], "tls-ioredis@5": ["ioredis"]}
THREADS = {"bullmq-workers@6": 8}  # of Cobnut, in place of its default


class SecuredServer(suite.TestedServer):
    """It has no plain port."""

    def __init__(self, binary: str) -> None:
        super().__init__(binary)
        self.authority = Authority(os.path.join(self.folder, "certificates"))
        self.flags += ["--port", "0", "--tls-port", str(self.port), *self.authority.server_flags()]


def compile_hiredis(folder: str) -> None:
    """Debian 12's hiredis has no TLS, so this is the one in the sources of the suite."""
    sources = os.path.join(fetched("suite"), "deps", "hiredis")
    parts = [os.path.join(sources, f"{name}.c") for name in ("alloc", "async", "hiredis", "net", "read", "sds", "ssl")]
    subprocess.run(["gcc", "-I", sources, "-o", "tls_hiredis", "tls_hiredis.c", *parts, "-lssl", "-lcrypto"],
                   cwd=folder, check=True)


def run_program(outcome: suite.Outcome, words: Sequence[str], folder: str,
                variables: Optional[Mapping[str, str]] = None) -> tuple[int, str]:
    """Returns its exit status and its output. The outcome gets the time, and tells if the program took too long."""
    started = time.monotonic()
    run = subprocess.Popen(
        words,
        cwd=folder,
        env={**os.environ, **(variables or {})},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        start_new_session=True,  # a group of its own: workers that it started end with it
        text=True,
        errors="replace",
    )
    try:
        output, _ = run.communicate(timeout=CLIENT_SECONDS_MAX)
    except subprocess.TimeoutExpired as timeout:
        outcome.ended_early = f"longer than {CLIENT_SECONDS_MAX} s"
        output = (timeout.output or b"").decode(errors="replace")
    finally:
        suite.end_group(run)
        outcome.seconds += time.monotonic() - started
    return run.returncode, output


def note_tests(outcome: suite.Outcome, status: int, output: str, prefix: str = "") -> None:
    """Adds the tests of one run of a script. Their names get the prefix."""
    passed = re.findall(r"(?m)^ok (.*)", output)
    failed = [text.partition(": ") for text in re.findall(r"(?m)^not ok (.*)", output)]
    outcome.passed.update(prefix + test for test in passed)
    outcome.failed.update((prefix + test, why) for test, _, why in failed)
    if not failed and (status != 0 or not passed):
        outcome.ended_early = outcome.ended_early or f"{prefix}status {status}: {output[-1000:]}"


def outcome_of(name: str, binary: str, folder: str) -> suite.Outcome:
    """The tests that a client passes against a fresh server, and what was wrong with the others."""
    outcome = suite.Outcome(name)
    has_tls = name.startswith("tls-")
    server = (SecuredServer if has_tls else suite.TestedServer)(binary)
    if name in THREADS and server.is_cobnut:
        server.flags += ["--threads", str(THREADS[name])]
    with server:
        server.await_listening()
        more = [server.authority.folder] if isinstance(server, SecuredServer) else []
        words = [*SCRIPTS[name], str(server.port), *more, *LAST_WORDS.get(name, [])]
        note_tests(outcome, *run_program(outcome, words, folder))
    return outcome
