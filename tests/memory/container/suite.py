"""No request gets a full server killed: it runs in a memory cgroup of its own, or else under `prlimit`.

COBNUT_TEST_BINARY is ignored, because a sanitizer needs more memory than the limits allow.
"""
from tests.harness import Runner, Suite
from tests.harness.runner import tests_in

from . import full_server, single_requests, transactions

SUITE = Suite(__doc__, tests_in(full_server, single_requests, transactions), seconds=20, allows_sanitizers=False)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse(takes_test_binary=False)
    return runner.run(runner.cases())
