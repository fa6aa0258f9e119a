"""The rows `eviction`, in the order of their places in the manual."""
from collections.abc import Callable

from ...report.figures import Result
from . import curve_rows, peer_rows, policy_rows, room_rows, shard_rows, small_group_rows
from .setting import Setting

PAGE = "docs/benchmarks/eviction.md"
ROWS: dict[str, Callable[[Setting], Result]] = {
    "eviction_peers": peer_rows.plot,
    "eviction_traces": policy_rows.traces,
    "eviction_loads": policy_rows.loads,
    "eviction_room": room_rows.room,
    "eviction_peaks": room_rows.peaks,
    "eviction_shards": shard_rows.shards,
    "eviction_curve": curve_rows.curve,
    "eviction_tags": shard_rows.curve,
    "eviction_instructions": policy_rows.instructions,
    "eviction_small_groups": small_group_rows.small_groups,
}
WITHOUT_TRACES = {name: ROWS[name]
                  for name in ("eviction_loads", "eviction_room", "eviction_peaks", "eviction_shards", "eviction_tags",
                               "eviction_instructions", "eviction_small_groups")}
