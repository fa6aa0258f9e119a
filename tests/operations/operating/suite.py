"""What operators configure: the start, crash reports, the server log, the CPUs of threads, platforms, and INFO."""
from tests.harness import Runner, Suite
from tests.harness.runner import tests_in

from . import (advice, configurations, cpus, crashes, implied, info_sections, log_formats, only_copy, other_systems,
               platforms, quiet_logs, starts)

SUITE = Suite(__doc__, tests_in(crashes, log_formats, cpus, platforms, starts, info_sections, advice, other_systems,
                                configurations, implied, only_copy, quiet_logs))


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases())
