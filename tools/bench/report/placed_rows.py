"""Runs rows that each have a place of their own in the manual, so that each can be measured and written alone."""
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import NamedTuple, TypeVar

from tests.harness import ROOT

from . import pages, judged
from .figures import Result

Setting = TypeVar("Setting")


class PlacedRows(NamedTuple):
    wanted: Callable[[str], bool]
    writes_docs: bool
    command_of: Callable[[str], str]

    def run(self, page: str, rows: Mapping[str, Callable[[Setting], Result]], setting: Setting) -> None:
        for row in filter(self.wanted, rows):
            began = time.monotonic()
            table, targets = rows[row](setting)
            shown = pages.markdown(table, ())
            verdicts = pages.targets([table._replace(figures=targets)]) if targets else ""
            print(f"\n{row} took {time.monotonic() - began:.0f} s\n\n{shown}\n\n{verdicts}", flush=True)
            if self.writes_docs and row not in pages.UNLISTED_ROWS:
                parts = [shown]
                if table.picture:
                    Path(ROOT, page).with_name(f"{row}.svg").write_text(table.picture, encoding="utf-8")
                    parts.insert(0, f"![{table.heading}]({row}.svg)")
                pages.write_row(Path(ROOT, page), row, parts, judged.machine(), self.command_of(row))
                print(f"\nwrote {page}")
