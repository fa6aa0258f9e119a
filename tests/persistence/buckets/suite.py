"""The archive's transfers: to a directory, to real S3 servers, and to mocks that fail or hand out credentials.

rclone and SeaweedFS come from PATH, or from conda-forge if micromamba is there. All services are on loopback.
"""
from tests.harness import Runner, Suite, s3
from tests.harness.runner import tests_in

from . import archiving, bad_days, credentials, large_restores, transfers

SUITE = Suite(__doc__, tests_in(transfers, credentials, archiving, bad_days, large_restores), jobs=3, seconds=30)


def main() -> int:
    s3.forget_own_account()
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases())
