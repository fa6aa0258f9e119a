"""Runs the search rows. Each has a place of its own in the manual, so it can be measured and written alone."""
import functools
import os
from collections.abc import Callable
from pathlib import Path

from tests.harness import ROOT

from ...clients import load
from ...report import pages, judged
from . import close_rows, document_rows, growth_rows, native, pressure_rows, vector_rows
from .setting import Result, Setting, on_core

PAGE = "docs/benchmarks/search.md"
ROWS: dict[str, Callable[[Setting], Result]] = {
    "search_others": document_rows.others,
    "search_tags": document_rows.tags,
    "search_text": document_rows.text,
    "search_flat_generated": functools.partial(vector_rows.flat, native.generated),
    "search_flat_fashion": functools.partial(vector_rows.flat, native.fashion),
    "search_hnsw_generated": functools.partial(vector_rows.hnsw, native.generated),
    "search_hnsw_fashion": functools.partial(vector_rows.hnsw, native.fashion),
    "search_close_made": functools.partial(close_rows.run, close_rows.MADE),
    "search_close_mixed": functools.partial(close_rows.run, close_rows.MIXED),
    "search_close_real": functools.partial(close_rows.run, close_rows.REAL),
    "search_close_wide": functools.partial(close_rows.run, close_rows.WIDE),
    "search_latency": pressure_rows.latency,
    "search_turnover": pressure_rows.turnover,
    "search_growth": growth_rows.growth,
}


def write(row: str, result: Result, machine: str, command: str, root: Path) -> None:
    parts = [f"![Recall against CPU time]({row}.svg)"] if result.plot else []
    parts += [pages.markdown(table, ()) for table in result.tables]
    pages.write_row(root / PAGE, row, parts, machine, command)
    if result.plot:
        (root / PAGE).with_name(f"{row}.svg").write_text(result.plot, encoding="utf-8")


def run(wanted: Callable[[str], bool], setting: Setting, writes_docs: bool, command_of: Callable[[str], str]) -> None:
    for row in filter(wanted, ROWS):
        before = sum(os.times()[:4])
        with on_core(load.LOAD_CORE):
            result = ROWS[row](setting)
        print(f"\n{row} took {sum(os.times()[:4]) - before:.0f} s of CPU\n\n{pages.for_terminal(result.tables)}",
              flush=True)
        if writes_docs and row not in pages.UNLISTED_ROWS:
            write(row, result, judged.machine(), command_of(row), Path(ROOT))
            print(f"\nwrote {PAGE}")
