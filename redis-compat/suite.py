"""The Tcl suite of Valkey, one unit at a time, against a server that we start."""

import collections
import os
import random
import re
import shutil
import signal
import subprocess
import time

from tests.harness import Server, compression, layouts

# Seconds without a word from a unit after which it is ended. The suite's own limit is 20 minutes.
SILENCE_MAX = 300
UNIT_MAX = 900  # seconds for a whole unit; the longest takes about two minutes on valkey-server
# These repeat their tests for a time, as often as the machine can. So each test counts once, if it never fails.
REPEATED = ["integration/psync2", "integration/psync2-reg"]
# With one of these, its unit waits for ever, or chance decides its result.
SKIPPED = [
    # For a key that EXPIRE removes at once, Redis 7.2 tells `del`, 8.1 `expired`.
    "Keyspace notification: expired event (Expiration time is already expired)",
    # It compares the order of the replication stream, fails, and leaves its client in another database.
    "SWAPDB wants to wake blocked client, but the key already expired",
    # They wait for the answer to `:get pubsub`. valkey-cli 8.0.1 lacks that command, and does not flush its error.
    "/^valkey-cli pubsub mode",
    # It wants the expiry of a large set to block for 1 ms. Cobnut frees it in shorter slices, unless it is preempted.
    "LATENCY of expire events are correctly collected",
]
# In spawn mode these wait in vain, or they take the tests after them along. README.md says why they can't pass.
# A name that begins with a slash is a regular expression.
SKIPPED_IN_SPAWN = [
    "/^Slave (enters|is able to detect timeout during) (handshake|wait_bgsave)$",
    "/rdb pipe$|read pipe cleanup$|replication child|^Kill rdb child",
    "/^Diskless load swapdb .*(replica enter|is in progress)|^Blocked commands and configs during async-loading",
    "/^diskless loading short read|if use diskless load",
    "Replica keep the old data if RDB file save fails in disk-based replication",
    "/^Replication (buffer|backlog memory) will become smaller",
    "/^(All replicas share|Replica (could use|client-output)|Partial resynchronization is).* dualchannel yes$",
    "Shutting down master waits for replica then fails",
    "WAITAOF local if AOFRW was postponed",
    # Only `--tls` runs the unit of this one in spawn mode.
    "MULTI / EXEC with REPLICAOF",  # docs/cluster/replicas.md, Limits
]

PASSED = re.compile(r"[.W]*\[ok\]: (.*) \(\d+ ms\)$")  # some tests print their progress first
FAILED = re.compile(r"\[err\]: (.*)$")
FAILED_TEST = re.compile(r"(.*) in tests/\S+\.tcl$")
SERVER = "valkey-server"  # as the suite calls it in src/, beside its tools
SERVER_FLAGS = ["--enable-debug-command", "yes", "--enable-protected-configs", "yes", "--appendonly", "yes"]
TOOLS = ["valkey-cli", "valkey-benchmark", "valkey-check-aof", "valkey-check-rdb"]


class Outcome:
    """What one unit gave. Names may occur several times, hence counters."""

    def __init__(self, unit):
        self.unit = unit
        self.passed = collections.Counter()
        self.failed = {}  # name: what it said
        self.failed_times = collections.Counter()  # by name; only the suites of module_suites.py count them
        self.outside = []  # exceptions outside of any test: each cost the rest of its block
        self.ended_early = None  # why the unit did not come to its end
        self.seconds = 0.0

    def read(self, text):
        """Takes the suite's output apart."""
        lines = text.splitlines()
        for at, line in enumerate(lines):
            passed, failed = PASSED.match(line), FAILED.match(line)
            if passed:
                self.passed[stable_name(passed.group(1))] += 1
            elif failed:
                details = []
                for further in lines[at + 1 : at + 12]:
                    if further.startswith("["):
                        break
                    details.append(further)
                test = FAILED_TEST.match(failed.group(1))
                if test:
                    self.failed[stable_name(test.group(1))] = "\n".join(details)
                else:
                    self.outside.append("\n".join([failed.group(1)] + details))
            elif line.startswith("[exception]"):
                self.outside.append("\n".join(lines[at : at + 12]))
        if self.unit in REPEATED:
            self.passed = collections.Counter(self.passed.keys() - self.failed.keys())


def stable_name(name: str) -> str:
    """Without what chance decides: how far a counter got, and which server it was."""
    return re.sub(r"(x = |^PSYNC2: .*(?:#|CYCLE ))\d+", r"\1...", re.sub(r"#\d+ to", "#... to", name)).strip()


def skipping(names: list[str]) -> list[str]:
    """The options of the suite that leave out these tests."""
    return [word for name in names for word in ("--skiptest", name)]


class Suite:
    """A copy of the suite's scripts, in which one unit runs at a time."""

    def __init__(self, sources, tools, folder, program):
        """`tools`: the folder of valkey-cli and others that the units call."""
        self.folder = folder
        self.certificates = ""  # their folder; empty: the units run without TLS
        self.compresses = False  # the servers do, after a tiny sample
        self.compresses_all = False  # in external mode: also the strings that are short or do not shrink
        self.forces_layouts = False  # in external mode: every packed hash gets a layout
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(os.path.join(folder, "src"))
        os.makedirs(os.path.join(folder, "logs"))
        shutil.copytree(os.path.join(sources, "tests"), os.path.join(folder, "tests"))
        for name in ("runtest", "valkey.conf"):
            shutil.copy(os.path.join(sources, name), folder)
        # A copy, so that a build in the meantime does not change what is tested.
        self.program = os.path.join(folder, "src", SERVER)
        shutil.copy(program, self.program)
        for name in TOOLS:
            os.symlink(os.path.join(tools, name), os.path.join(folder, "src", name))

    def new_server(self):
        return TestedServer(self.program)

    def external(self, unit, progress):
        """The suite connects to a server that was started with flags only, fresh for this unit."""
        outcome = Outcome(unit)
        try:
            with self.new_server() as server:
                if self.compresses_all:
                    compression.turn_on_for_all(server)
                elif self.compresses:
                    compression.turn_on(server)
                if self.forces_layouts:
                    layouts.force(server)
                self.run(outcome, ["--host", "127.0.0.1", "--port", str(server.port)], progress)
                status = server.process.poll()
                if status is not None:
                    outcome.ended_early = f"the server ended with status {status}"
                self.keep_log(unit, "server", server.log())
        except AssertionError as problem:
            outcome.ended_early = str(problem).split("\n")[0]  # its log follows
        return outcome

    def run(self, outcome, options, progress):
        command = ["./runtest", "--baseport", str(base_port()), "--durable", "--single", outcome.unit]
        command += ["--tags", "-slow"] + skipping(SKIPPED) + options
        if self.certificates:
            shutil.copytree(self.certificates, os.path.join(self.folder, "tests", "tls"), dirs_exist_ok=True)
            command.append("--tls")
        path = self.log_path(outcome.unit, "suite")
        started = time.monotonic()
        with open(path, "wb") as log:
            process = subprocess.Popen(
                command,
                cwd=self.folder,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,  # a group of its own: it is ended with all that it started
                env=dict(os.environ, TERM="dumb", LC_ALL="C.UTF-8"),  # some names hold more than ASCII
            )
            try:
                outcome.ended_early = wait_for(process, path, progress)
            finally:
                end_group(process)
        outcome.seconds = time.monotonic() - started
        with open(path, encoding="utf-8", errors="replace") as log:
            outcome.read(log.read())

    def log_path(self, unit, kind):
        return os.path.join(self.folder, "logs", f"{unit.replace('/', '-')}.{kind}")

    def keep_log(self, unit, kind, text):
        with open(self.log_path(unit, kind), "w", encoding="utf-8") as file:
            file.write(text)


class TestedServer(Server):
    """Ours or the reference, with the options that the suite needs."""

    def __init__(self, program: str) -> None:
        super().__init__(program, SERVER_FLAGS, name="server")


def base_port():
    """The suite looks for free ports from here on, 32 below and 10000 above too."""
    return random.randrange(12000, 22000)


def wait_for(process, path, progress):
    """None when the unit came to its end, else why not."""
    started = last_word = time.monotonic()
    size = 0
    while process.poll() is None:
        time.sleep(0.1)
        now = time.monotonic()
        if os.path.getsize(path) != size:
            size, last_word = os.path.getsize(path), now
            progress(path)
        if now - last_word > SILENCE_MAX:
            return f"nothing happened for {SILENCE_MAX} s"
        if now - started > UNIT_MAX:
            return f"longer than {UNIT_MAX} s"
    return None if process.returncode in (0, 1) else f"runtest ended with status {process.returncode}"


def end_group(process):
    """The suite's processes and the servers that it started share its process group."""
    for number in (signal.SIGTERM, signal.SIGKILL):
        try:
            os.killpg(process.pid, number)
        except ProcessLookupError:
            break
        try:
            process.wait(2)
        except subprocess.TimeoutExpired:
            continue
    process.wait()
