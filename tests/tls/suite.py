#!/usr/bin/env python3
"""TLS as clients, operators and other servers use it: `make tls`. Each scenario makes its own certificates.

--peers names the other side of the scenarios `replicas` and `cluster`: `cobnut`, `redis` (Debian's redis-server 7.0),
`valkey` (valkey-server 8.0.1), or the path of a server with TLS.

    tests/tls/run cluster --peers /path/to/valkey-server
"""
import argparse
import multiprocessing
import os
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path[1:1] = [os.path.join(ROOT, folder) for folder in ("tools/differ", "tests/replicas", "tests/cluster")]
import connections  # noqa: E402
import identities  # noqa: E402
import links  # noqa: E402
import peers  # noqa: E402
import renewals  # noqa: E402
from secured import Place  # noqa: E402

# Those that wait longest come first.
ALL: list[Callable[[Place], None]] = [
    connections.half_handshakes, links.cluster, links.replicas, renewals.reload_under_load, links.wrong_master,
    identities.expired_sessions, identities.server_names, identities.certificate_users,
    links.closed_bus, connections.client_certificates, connections.rush, connections.cut_records,
    connections.large_replies, connections.tickets, renewals.wrong_starts, renewals.config_set, renewals.new_authority]
SCENARIOS = {scenario.__name__: scenario for scenario in ALL}
WITH_PEERS = ("cluster", "replicas")


def passes(name: str, folder: str, cobnut: str, peer: str) -> bool:
    title = f"{name} with {peers.version(peer)}" if name in WITH_PEERS else name
    place = Place(tempfile.mkdtemp(prefix=f"{name}-", dir=folder), cobnut, peer)
    started = time.monotonic()
    with place.endings:
        try:
            SCENARIOS[name](place)
            place.stop()
        except (AssertionError, OSError, subprocess.TimeoutExpired):
            logs = "".join(f"--- {server.name}\n{server.log()[-3000:]}" for server in place.servers)
            print(f"FAILED {title}\n{traceback.format_exc()}{logs}\nThe logs are in {place.folder}", flush=True)
            return False
    print(f"ok {title}, {time.monotonic() - started:.0f} s", flush=True)
    return True


def main() -> int:
    listed = "".join(f"\n  {name:<21}{scenario.__doc__}" for name, scenario in SCENARIOS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog="scenarios:" + listed,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenarios", nargs="*", default=list(SCENARIOS), help="all without it")
    parser.add_argument("--binary", default="build/cobnut")
    parser.add_argument("--peers", nargs="+", default=["cobnut", "redis", "valkey"], metavar="PROGRAM")
    parser.add_argument("--jobs", type=int, default=4, help="scenarios at once; they mostly wait")
    asked = parser.parse_args()
    if unknown := set(asked.scenarios) - set(SCENARIOS):
        parser.error(f"there is no scenario {', '.join(unknown)}; --help lists them")
    cobnut = os.path.abspath(os.environ.get("COBNUT_TEST_BINARY", asked.binary))
    os.environ["TSAN_OPTIONS"] = f"{os.environ.get('TSAN_OPTIONS', '')} suppressions='{ROOT}/tests/tls/tsan.txt'"
    folder = tempfile.mkdtemp(prefix="cobnut-tls-")
    others = [peers.program_of(name, cobnut, folder) for name in asked.peers]
    plays = [(name, folder, cobnut, peer) for name in asked.scenarios
             for peer in (others if name in WITH_PEERS else [cobnut])]
    with multiprocessing.Pool(asked.jobs) as pool:
        passed = sum(pool.starmap(passes, plays, chunksize=1))
    print(f"{passed} of {len(plays)} scenarios passed")
    if passed < len(plays):
        return 1
    shutil.rmtree(folder, ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
