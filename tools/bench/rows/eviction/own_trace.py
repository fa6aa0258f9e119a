"""`make bench BENCH="--trace FILE"`: the misses of a user's trace under several limits."""
import contextlib
import itertools
import math
from collections.abc import Sequence
from pathlib import Path

from ...report.figures import Figure, Table
from . import trace_file
from .setting import MIB, MODELS, Replay, Setting, cache, limit_flags
from .trace import Trace

SHARES = (1 / 16, 1 / 8, 1 / 4, 1 / 2)  # of the bytes of all keys
LIMIT_MIB_MIN, DEFAULT_LIMIT_MIB_MAX = 2, 1024


def load(path: str, requests: int) -> Trace:
    """With `requests`, it reads only so many."""
    return Trace(itertools.islice(trace_file.read(Path(path)), requests or None))


def summary(trace: Trace) -> str:
    return (f"{trace.requests:,} requests of {trace.keys:,} keys, which have {trace.bytes:,} bytes with their values. "
            f"{trace.keys / trace.requests * 100:.1f} % of the requests are a key's first, and miss in any cache.")


def default_limits_mib(trace: Trace) -> list[int]:
    least = max(LIMIT_MIB_MIN, math.ceil(4 * trace.value_bytes_max / MIB))
    most = min(trace.bytes / MIB, DEFAULT_LIMIT_MIB_MAX / SHARES[-1])
    return sorted({max(least, round(most * share)) for share in SHARES})


def measure(setting: Setting, trace: Trace, limits_mib: Sequence[int]) -> Table:
    kinds = [*setting.run.kinds, *filter(None, [setting.earlier])]
    figures = []
    for mib in limits_mib or default_limits_mib(trace):
        if trace.value_bytes_max >= mib * MIB:
            raise RuntimeError(f"a value of {trace.value_bytes_max:,} bytes does not fit into --maxmemory-mb {mib}")
        with contextlib.ExitStack() as stack:
            servers = [stack.enter_context(cache(kind, limit_flags(mib * MIB))) for kind in kinds]
            misses = setting.misses(trace, servers, Replay(seconds=setting.seconds or 0))
            keys = max(1, servers[0].ask("DBSIZE"))
        figures.append(Figure(f"{mib} MB, {keys:,} keys", [*misses, *setting.model_misses(trace, keys)]))
    names = ["earlier" if kind is setting.earlier else kind.name for kind in kinds]
    return Table("", "% of reads that miss", figures, [*names, *MODELS])
