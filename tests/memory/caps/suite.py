"""The server under caps on memory and on open files: it lives, and stays within what the manual says.

COBNUT_TEST_BINARY is ignored, because a sanitizer cannot start under a cap on addresses.
"""
from tests.harness import Runner, Suite
from tests.harness.runner import tests_in

from . import (dropped_values, gaps, held_state, huge_samples, loaded_code, long_replies, many_threads, open_files,
               saves, short_lives, small_container)

SCENARIOS = tests_in(long_replies, huge_samples, open_files, gaps, many_threads, saves, dropped_values, small_container,
                     short_lives, held_state, loaded_code)
SUITE = Suite(__doc__, SCENARIOS, seconds=48, allows_sanitizers=False)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse(takes_test_binary=False)
    return runner.run(runner.cases())
