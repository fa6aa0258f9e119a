"""Valkey's suite in cluster mode: the units of tests/unit/cluster, and the other units against one node."""

import os
import shlex
from collections.abc import Callable

import spawn_suite
import suite
from tests.harness import until
from tests.harness.programs import chosen_flags, is_cobnut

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


class ClusterSuite(spawn_suite.SpawnSuite):
    def __init__(self, sources: str, tools: str, folder: str, program: str, mixed_with: str, jobs: int) -> None:
        super().__init__(sources, tools, folder, program, jobs)
        # A unit starts up to 20 servers, so by default each of ours gets one thread.
        flags = ["--threads", "1", *chosen_flags(self.program)] if is_cobnut(self.program) else []
        tested = f'{shlex.quote(self.program)} "$@" {shlex.join(flags)}'
        other = f'{shlex.quote(os.path.abspath(mixed_with))} "$@"' if mixed_with else tested
        self.starter = os.path.join(folder, "starter")
        with open(self.starter, "w", encoding="utf-8") as file:
            file.write(STARTER.format(odd=tested, even=other))
        os.chmod(self.starter, 0o755)

    def cluster(self, unit: str, progress: Callable[[str], None]) -> suite.Outcome:
        return self.run_apart(unit, self.starter, [], progress)


class LoneNode(suite.TestedServer):
    """A cluster of one node, which owns all slots."""

    def __init__(self, program: str) -> None:
        super().__init__(program)
        self.flags += ["--cluster-enabled", "yes"]

    def start(self) -> None:
        super().start()
        self.order("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        until("the node serves its slots", lambda: "cluster_state:ok" in self.text("CLUSTER", "INFO"))


class LoneNodeSuite(suite.Suite):
    """The suite leaves out the tests that need several slots or databases."""

    def new_server(self) -> suite.TestedServer:
        return LoneNode(self.program)

    def run(self, outcome: suite.Outcome, options: list[str], progress: Callable[[str], None]) -> None:
        super().run(outcome, [*options, "--cluster-mode"], progress)
