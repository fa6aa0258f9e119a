"""The tier rows, and their page in the manual."""
from collections.abc import Callable

from ...report.figures import Result
from . import cost_rows, disk_rows
from .setting import Setting

PAGE = "docs/benchmarks/tier.md"
ROWS: dict[str, Callable[[Setting], Result]] = {
    "tier_get": cost_rows.gets,
    "tier_set": cost_rows.sets,
    "tier_memory": cost_rows.memory,
    "tier_rates": disk_rows.rates,
    "tier_overwrites": disk_rows.overwrites,
}
