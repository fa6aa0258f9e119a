"""TLS as clients, operators and other servers use it: `make tls`. Each scenario makes its own certificates.

--peers names the other side of the scenarios `replicas` and `cluster`: `cobnut`, `redis` (Debian's redis-server 7.0),
`valkey` (valkey-server 8.0.1), or the path of a server with TLS.

    tests/run tls cluster --peers /path/to/valkey-server
"""
import functools
import os

from tests.harness import ROOT, Case, Runner, Suite, programs
from tests.harness.fixtures.tls import TlsFixture
from tests.harness.runner import named
from tests.harness.suites import SANITIZERS

from . import connections, identities, links, obstacles, renewals

# Those that wait longest come first.
SCENARIOS = named([
    connections.half_handshakes, links.cluster, links.replicas, renewals.reload_under_load, links.wrong_master,
    identities.expired_sessions, identities.server_names, identities.certificate_users,
    links.closed_bus, connections.client_certificates, connections.rush, connections.cut_records,
    connections.large_replies, connections.tickets, renewals.wrong_starts, renewals.config_set,
    renewals.new_authority, obstacles.closed_setups, links.search])
WITH_PEERS = ("cluster", "replicas")
SUITE = Suite(__doc__, SCENARIOS, jobs=4, options="--peers redis", seconds=10, sanitizers=SANITIZERS)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--peers", nargs="+", default=["cobnut", "redis", "valkey"], metavar="PROGRAM")
    options = runner.parse()
    os.environ["TSAN_OPTIONS"] = f"{os.environ.get('TSAN_OPTIONS', '')} suppressions='{ROOT}/tests/data/tsan.txt'"
    peers = programs.available(options.peers, options.binary)
    return runner.run([Case(f"{name} with {programs.version(peer)}" if name in WITH_PEERS else name, scenario,
                            functools.partial(TlsFixture, options.binary, peer))
                       for name, scenario in runner.chosen().items()
                       for peer in (peers if name in WITH_PEERS else [options.binary])])
