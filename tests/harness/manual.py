"""Reads the examples of the manual, so that tests run what users will copy."""
from __future__ import annotations

import os
import pathlib
import re
import textwrap

from .programs import ROOT

DEVELOPERS_FILES = ("src/", "tests/", "tools/", "redis-compat/failover", ".github/CONTRIBUTING")


def read(page: str | pathlib.Path) -> str:
    """A relative path begins at the root of the repository."""
    return pathlib.Path(ROOT, page).read_text(encoding="utf-8")


def blocks(text: str) -> list[str]:
    """The indented code blocks, without their indentation. An empty line ends a block."""
    assert not re.search(r"(?m)^ *(```|~~~)", text), "a fenced block would go untested: indent it"
    return [textwrap.dedent(block) for block in re.findall(r"(?m)(?:^    .*\n)+", text + "\n")]


def listings(text: str) -> list[str]:
    """Like `blocks`, but only prose ends a listing. So a program keeps its empty lines."""
    return [textwrap.dedent(listing) for listing in re.findall(r"(?m)^    .*\n(?:\n*    .*\n)*", text + "\n")]


def check_installed(prefix: str | pathlib.Path) -> None:
    """Fails unless each page is installed as it is, and so is all that it links to, except for developers' files."""
    installed = pathlib.Path(prefix, "share/doc/cobnut/manual")
    for source in [pathlib.Path(ROOT, "README.md"), *pathlib.Path(ROOT, "docs").rglob("*.md")]:
        page = installed / source.relative_to(ROOT)
        assert read(page) == read(source), page
        for link in re.findall(r"\]\(([\w./-]+)[#)]", read(page)):
            target = os.path.relpath(page.parent / link, installed)
            assert target.startswith(DEVELOPERS_FILES) or (installed / target).exists(), f"{page} links to {link}"
