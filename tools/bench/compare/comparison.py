"""Measures all parts of a comparison. They are sized so that three servers take about twenty-five minutes."""
from collections.abc import Callable

from ..clients import load
from ..kinds import KEY_BYTES
from ..report import judged
from ..report.figures import Comparison, Table
from . import commands, features, footprint, persistence, replication
from .run import VALUE_BYTES, Run, say

Part = Callable[[Run], list[Table]]
OF_CORES: list[Part] = [commands.all_cores, commands.threads]
PARTS: list[Part] = [
    commands.strings, commands.data_types, *OF_CORES, commands.with_tls,
    footprint.keys, footprint.value_sizes, footprint.elements, footprint.hit_ratios,
    features.compressed_values, features.with_maps, features.flood, features.with_stores,
    persistence.log, persistence.disk, persistence.restarts, persistence.snapshots,
    replication.one_replica, replication.synchronous, replication.failovers, replication.migration]


def measure(run: Run, command: str, is_whole: bool) -> Comparison:
    tables = []
    parts = PARTS if is_whole else OF_CORES
    for number, part in enumerate(parts, 1):
        say(f"part {number} of {len(parts)}: {part.__name__}")
        tables += part(run)
    default_load = (f"One server thread, {load.CLIENTS} clients, {run.keys:,} keys of {KEY_BYTES} bytes with "
                    f"{VALUE_BYTES}-byte values and no persistence, unless stated.")
    return Comparison([kind.name for kind in run.kinds], tables, default_load, judged.machine(), command, is_whole)
