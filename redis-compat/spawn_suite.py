"""Valkey's suite where it starts the servers itself, as src/valkey-server with a file in redis.conf's syntax."""

import os
import queue
import shutil
import tempfile
from collections.abc import Callable

import suite
from tests.harness.compression import TINY_SAMPLE
from tests.harness.programs import chosen_options

PORTS_OF_UNIT = 200  # the suite also uses 32 below its first one
# The suite gives all its servers one pidfile, and Cobnut refuses that of a running `valkey-server`.
NO_PIDFILE = ["--config", "pidfile", "''"]


class SpawnSuite(suite.Suite):
    """Up to `jobs` units run at once, each in a copy of the suite and on ports of its own."""

    def __init__(self, sources: str, tools: str, folder: str, program: str, jobs: int) -> None:
        super().__init__(sources, tools, folder, program)
        self.sources, self.tools = sources, tools
        self.first_ports: queue.SimpleQueue[int] = queue.SimpleQueue()
        highest = suite.base_port() // 2 * 2  # even, so that a mixed cluster has the same programs each time
        for job in range(jobs):
            self.first_ports.put(highest - job * PORTS_OF_UNIT)

    def spawn(self, unit: str, progress: Callable[[str], None]) -> suite.Outcome:
        options = suite.skipping(suite.SKIPPED_IN_SPAWN)
        for name, value in chosen_options(self.program).items():
            options = [*options, "--config", name, value]
        return self.run_apart(unit, self.program, options, progress)

    def run_apart(self, unit: str, program: str, options: list[str], progress: Callable[[str], None]) -> suite.Outcome:
        """The logs of the unit's servers are kept if a test fails."""
        outcome = suite.Outcome(unit)
        # Each server has a unix socket in the copy, and such a path may only have 107 bytes.
        own = suite.Suite(self.sources, self.tools, tempfile.mkdtemp(prefix="cobnut-unit-"), program)
        own.certificates = self.certificates
        if self.compresses:
            options = [*options, "--config", "compression", "yes", "--config", "compression-sample", str(TINY_SAMPLE)]
        port = self.first_ports.get()
        ports = ["--baseport", str(port), "--portcount", str(PORTS_OF_UNIT - 32)]
        try:
            own.run(outcome, ["--clients", "1", "--dont-clean", *NO_PIDFILE, *ports, *options], progress)
        finally:
            self.first_ports.put(port)
        shutil.move(own.log_path(unit, "suite"), self.log_path(unit, "suite"))
        if outcome.failed or outcome.outside or outcome.ended_early:
            shutil.copytree(os.path.join(own.folder, "tests", "tmp"), self.log_path(unit, "nodes"),
                            ignore=shutil.ignore_patterns("socket", "*.rdb", "log"))
        shutil.rmtree(own.folder, ignore_errors=True)
        return outcome
