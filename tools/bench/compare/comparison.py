"""Measures all parts of a comparison. They are sized so that three servers take about twenty minutes."""
from collections.abc import Callable

from .. import load, report
from ..figures import Comparison, Table
from ..kinds import KEY_BYTES
from . import commands, features, footprint, persistence, replication
from .run import VALUE_BYTES, Run, say

PARTS: list[Callable[[Run], list[Table]]] = [
    commands.strings, commands.data_types, commands.all_cores, commands.threads, commands.with_tls,
    footprint.keys, footprint.elements, footprint.hit_ratios,
    features.compressed_values, features.with_maps, features.flood, features.with_stores,
    persistence.log, persistence.disk, persistence.restarts, persistence.snapshots,
    replication.one_replica, replication.synchronous, replication.failovers, replication.migration]


def measure(run: Run, command: str) -> Comparison:
    tables = []
    for number, part in enumerate(PARTS, 1):
        say(f"part {number} of {len(PARTS)}: {part.__name__}")
        tables += part(run)
    default_load = (f"One server thread, {load.CLIENTS} clients, {run.keys:,} keys of {KEY_BYTES} bytes with "
                    f"{VALUE_BYTES}-byte values and no persistence, unless stated.")
    return Comparison([kind.name for kind in run.kinds], tables, default_load, report.machine(), command)
