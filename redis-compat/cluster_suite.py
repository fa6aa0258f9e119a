"""Valkey's suite in cluster mode: the units of tests/unit/cluster, and the other units against one node."""

import contextlib
import os
import queue
import shlex
import shutil
import tempfile
import time
from collections.abc import Callable

import suite  # first: it puts the folder of resp on the path
import resp

PORTS_OF_UNIT = 200  # the suite also uses 32 below its first one

# The suite starts this script as its server. It gives out ports in a row, so the two programs take turns. With TLS
# each server has two ports.
STARTER = """\
#!/bin/sh
turn=$(sed -n 's/^port //p' "$1")
! grep -q '^tls-port ' "$1" || turn=$(($(sed -n 's/^tls-port //p' "$1" | tail -n 1) / 2))
case $turn in
  *[13579]) exec {odd} ;;
  *) exec {even} ;;
esac
"""


class ClusterSuite(suite.Suite):
    """Up to `jobs` units run at once, each in a copy of the suite and on ports of its own."""

    def __init__(self, sources: str, tools: str, folder: str, program: str, mixed_with: str, jobs: int) -> None:
        super().__init__(sources, tools, folder, program)
        self.sources, self.tools = sources, tools
        # A unit starts up to 20 servers, so each of ours gets one thread.
        tested = f'{shlex.quote(self.program)} "$@"' + (" --threads 1" if "cobnut" in os.path.basename(program) else "")
        other = f'{shlex.quote(os.path.abspath(mixed_with))} "$@"' if mixed_with else tested
        self.starter = os.path.join(folder, "starter")
        with open(self.starter, "w", encoding="utf-8") as file:
            file.write(STARTER.format(odd=tested, even=other))
        os.chmod(self.starter, 0o755)
        self.first_ports: queue.SimpleQueue[int] = queue.SimpleQueue()
        highest = suite.base_port() // 2 * 2  # even, so that a test meets the same programs each time
        for job in range(jobs):
            self.first_ports.put(highest - job * PORTS_OF_UNIT)

    def cluster(self, unit: str, progress: Callable[[str], None]) -> suite.Outcome:
        """The logs of the unit's servers are kept if a test fails."""
        outcome = suite.Outcome(unit)
        # Each server has a unix socket in the copy, and such a path may only have 107 bytes.
        own = suite.Suite(self.sources, self.tools, tempfile.mkdtemp(prefix="cobnut-unit-"), self.starter)
        own.certificates = self.certificates
        port = self.first_ports.get()
        ports = ["--baseport", str(port), "--portcount", str(PORTS_OF_UNIT - 32)]
        try:
            own.run(outcome, ["--clients", "1", "--dont-clean", *ports], progress)
        finally:
            self.first_ports.put(port)
        shutil.move(own.log_path(unit, "suite"), self.log_path(unit, "suite"))
        if outcome.failed or outcome.outside or outcome.ended_early:
            shutil.copytree(os.path.join(own.folder, "tests", "tmp"), self.log_path(unit, "nodes"),
                            ignore=shutil.ignore_patterns("socket"))
        shutil.rmtree(own.folder, ignore_errors=True)
        return outcome


class LoneNode(suite.TestedServer):
    """A cluster of one node, which owns all slots."""

    def arguments(self) -> list[str]:
        return [*super().arguments(), "--cluster-enabled", "yes", "--cluster-port", str(suite.servers.free_port())]

    def start(self) -> None:
        super().start()
        deadline = time.monotonic() + 60
        with contextlib.closing(resp.Client(self.port)) as client:
            while "cluster_state:ok" not in str(client.call("CLUSTER", "INFO")):
                reply = client.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
                if time.monotonic() > deadline:
                    raise RuntimeError(f"{self.name} does not serve its slots: {reply}")
                time.sleep(0.1)


class LoneNodeSuite(suite.Suite):
    """The suite leaves out the tests that need several slots or databases."""

    def new_server(self) -> suite.TestedServer:
        return LoneNode(self.program)

    def run(self, outcome: suite.Outcome, options: list[str], progress: Callable[[str], None]) -> None:
        super().run(outcome, [*options, "--cluster-mode"], progress)
