"""The rows of large hosts, and their page in the manual."""
from collections.abc import Callable

from ...report.figures import Result
from . import core_rows, shard_rows, thread_rows
from .setting import Setting

PAGE = "docs/benchmarks/large-hosts.md"
ROWS: dict[str, Callable[[Setting], Result]] = {
    "hosts_peers": shard_rows.beside_peers,
    "hosts_values": shard_rows.tight_values,
    "hosts_commands": shard_rows.strings,
    "hosts_features": shard_rows.features,
    "hosts_idle": thread_rows.idle,
    "hosts_asking": thread_rows.asking,
    "hosts_cache_small": thread_rows.small_cache,
    "hosts_cache_large": thread_rows.large_cache,
    "hosts_threads": core_rows.second_thread,
}
