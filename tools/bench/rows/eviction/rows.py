"""The rows `eviction`, in the order of their places in the manual."""
import functools
from collections.abc import Callable

from ...report.figures import Result
from . import curve_rows, peer_rows, policy_rows
from .setting import Setting

PAGE = "docs/BENCHMARKS_EVICTION.md"
ROWS: dict[str, Callable[[Setting], Result]] = {
    "eviction_peers_orm": functools.partial(peer_rows.plot, "orm-night", (3, 5, 10, 20), (5, 10, 16)),
    "eviction_peers_scarab": functools.partial(peer_rows.plot, "scarab-recs", (8, 16, 32, 64), (12, 25, 50)),
    "eviction_traces": policy_rows.traces,
    "eviction_loads": policy_rows.loads,
    "eviction_curve": curve_rows.curve,
    "eviction_instructions": policy_rows.instructions,
}
WITHOUT_TRACES = {name: ROWS[name] for name in ("eviction_loads", "eviction_instructions")}
