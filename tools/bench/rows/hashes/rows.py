"""The rows of hashes, and their page in the manual."""
import os
from collections.abc import Callable

from ...compare.run import Run
from ...kinds import cobnut
from ...report.figures import Result
from ...report.placed_rows import PlacedRows
from . import cpu_rows, memory_rows
from .setting import Setting

PAGE = "docs/benchmarks/hashes.md"
ROWS: dict[str, Callable[[Setting], Result]] = {
    "hashes_memory": memory_rows.records,
    "hashes_tables": memory_rows.real_tables,
    "hashes_turnover": memory_rows.turnover,
    "hashes_commands": cpu_rows.commands,
    "hashes_copies": cpu_rows.copies,
}


def run(placed: PlacedRows, beside_peers: Run, earlier_folder: str) -> None:
    earlier = cobnut(os.path.join(earlier_folder, "cobnut")) if earlier_folder else None
    placed.run(PAGE, ROWS, Setting(beside_peers, earlier))
