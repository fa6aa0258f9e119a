"""Users and their permissions: in files, between servers, and revoked under load."""
from tests.harness import Runner, Suite
from tests.harness.runner import tests_in
from tests.harness.suites import SANITIZERS

from . import defaults, manual, option_names, revoking, rights, user_files, user_nodes

SUITE = Suite(__doc__, tests_in(rights, option_names, user_files, user_nodes, manual, revoking, defaults),
              sanitizers=SANITIZERS)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases())
