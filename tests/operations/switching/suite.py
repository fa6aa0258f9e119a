"""`cobnut --check-redis` against real servers. It always has Debian's Redis 7.0, and takes two more:

    tests/run switching --redis /path/to/redis-server --valkey /path/to/valkey-server
"""
import functools

from tests.harness import Runner, Suite
from tests.harness.runner import tests_in

from . import configuration, estimates, indexes, keys, permissions, servers, unsupported, usage
from .fixture import REDIS_8, VALKEY_9, SwitchingFixture

SUITE = Suite(__doc__, tests_in(servers, usage, configuration, permissions, keys, estimates, unsupported, indexes),
              jobs=2, seconds=60)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--redis", default="", metavar="PATH", help="redis-server 8.8")
    runner.add_argument("--valkey", default="", metavar="PATH", help="valkey-server 9.1")
    options = runner.parse()
    peers = {REDIS_8: options.redis, VALKEY_9: options.valkey}
    return runner.run(runner.cases(functools.partial(SwitchingFixture, peers=peers)))
