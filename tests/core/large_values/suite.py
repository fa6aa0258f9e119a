"""Large values change and go while slow readers get them, with and without TLS.

A long reply is written from the value itself. Each reader must get the bytes of the moment at which its command ran.
So must a snapshot, which copies large collections in slices.
"""
import os

from tests.harness import ROOT, Runner, Suite
from tests.harness.fixtures.tls import TlsFixture
from tests.harness.runner import tests_in
from tests.harness.suites import SANITIZERS

from . import slow_readers, snapshots, subscribers

SUITE = Suite(__doc__, tests_in(slow_readers, snapshots, subscribers), jobs=2, seconds=7, sanitizers=SANITIZERS)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    os.environ["TSAN_OPTIONS"] = f"{os.environ.get('TSAN_OPTIONS', '')} suppressions='{ROOT}/tests/data/tsan.txt'"
    return runner.run(runner.cases(lambda binary, folder: TlsFixture(binary, binary, folder)))
