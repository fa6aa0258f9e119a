"""`cobnut --check-redis` against real servers. It always has Debian's Redis 7.0.

`make switching` adds Redis 8.8 and Valkey 9.1 from conda-forge, if micromamba is there.
"""
import functools

from tests.harness import Runner, Suite, conda
from tests.harness.runner import tests_in

from . import (configuration, estimates, groups_and_ttls, indexes, keys, limits, permissions, servers, undecodable,
               unsupported, usage)
from .fixture import REDIS_8, VALKEY_9, SwitchingFixture

SUITE = Suite(__doc__,
              tests_in(servers, usage, configuration, permissions, keys, estimates, groups_and_ttls, limits,
                       unsupported, undecodable, indexes),
              jobs=2, seconds=60, long_options="--conda")


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--redis", default="", metavar="PATH", help="redis-server 8.8")
    runner.add_argument("--valkey", default="", metavar="PATH", help="valkey-server 9.1")
    runner.add_argument("--conda", action="store_true", help="take those that are not named from conda-forge")
    options = runner.parse()
    if options.conda:
        options.redis = options.redis or conda.program_of("redis-server=8.8", "redis-server")
        options.valkey = options.valkey or conda.program_of("valkey-server=9.1", "valkey-server")
    peers = {REDIS_8: options.redis, VALKEY_9: options.valkey}
    return runner.run(runner.cases(functools.partial(SwitchingFixture, peers=peers)))
