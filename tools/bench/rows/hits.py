"""How many reads a cache at its limit serves, beside redis-server and valkey-server.

The client is read_through.cc: 1M keys of 16 bytes with values of 100, batches of 32 GETs, then the
SETs of those that were missed. The limits are in MB, and the must is an absolute ratio.
"""
import concurrent.futures
import contextlib
import subprocess
import sys
from collections.abc import Callable, Sequence

from ..kinds import Kind, Metered

# name, load, maxmemory, policy, must, aim
ROWS = [
    ("hits_zipf_20mb", "zipf", "20mb", "allkeys-lfu", 0.825, 0.836),
    ("hits_zipf_60mb", "zipf", "60mb", "allkeys-lfu", 0.915, 0.918),
    ("hits_scan_20mb", "scan", "20mb", "allkeys-lfu", 0.810, 0.818),
    ("hits_scan_60mb", "scan", "60mb", "allkeys-lfu", 0.868, 0.872),
    ("hits_drift_20mb", "drift", "20mb", "allkeys-lru", None, None),
    ("hits_once_20mb", "once", "20mb", "allkeys-lru", 0.44, 0.45),
]
DRIFT_BELOW_REDIS = 0.01  # at most
READS = 6_000_000


def hit_ratios(kinds: Sequence[Kind], client: str, load: str, maxmemory: str, policy: str,
               reads: int = READS) -> list[float]:
    """The ratio that a fresh server of each kind reaches. They run at once, since no time is measured."""
    def ratio(server: Metered) -> float:
        server.order("CONFIG", "SET", "maxmemory", maxmemory, "maxmemory-policy", policy)
        return float(subprocess.run([client, str(server.port), load, "1", str(reads)], stdin=subprocess.DEVNULL,
                                    stdout=subprocess.PIPE, check=True, text=True).stdout)

    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor() as pool:
        ratios = list(pool.map(ratio, [stack.enter_context(kind.server()) for kind in kinds]))
    return ratios


def verdict_of(figure: float, peer: float, must: float | None, aim: float | None) -> str:
    if must is None:
        return "must" if figure >= peer - DRIFT_BELOW_REDIS else "MISSED"
    return "aim" if aim is not None and figure >= aim else "must" if figure >= must else "MISSED"


def run(wanted: Callable[[str], bool], client: str, ours: Kind, peer: Kind,
        third_kind: Callable[[], Kind | None]) -> None:
    """Prints the wanted rows; `third_kind` tells of a third server, if there is one."""
    rows = [row for row in ROWS if wanted(row[0])]
    if not rows:
        return
    third = third_kind()
    print(f"\n| hits of all reads | ours | {peer.name} | {third.name if third else ''} | must | aim | verdict |\n"
          + "|---" * 7 + "|")
    for name, load, maxmemory, policy, must, aim in rows:
        print(f"{name}", file=sys.stderr, flush=True)
        mine, its, *more = hit_ratios([ours, peer, third] if third else [ours, peer], client, load, maxmemory, policy)
        other = f"{more[0]:.3f}" if more else ""
        print(f"| {name}, {policy} | {mine:.3f} | {its:.3f} | {other} | "
              f"{must or f'{peer.name} - {DRIFT_BELOW_REDIS}'} | {aim or ''} | "
              f"{verdict_of(mine, its, must, aim)} |", flush=True)
