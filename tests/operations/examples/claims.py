"""Keeps tests/CLAIMS.md in step with the front page and with the tests."""
from __future__ import annotations

import pathlib
import re
import subprocess
import sys

from tests.harness import ROOT, Fixture, manual, marks, suites

JUDGE = re.compile(r"(\*?)`(\w+) (\w+)`")
FIGURE = re.compile(r"\b(?<!Redis )(?<!Valkey )(?<!\.)\d[\d.]*\d\b")


def sentences_of_front_page() -> list[str]:
    """Those of its first paragraph and of the list of reasons, without links and emphasis."""
    page = manual.read("README.md")
    reasons = page.partition("## Why choose it")[2].split("\n\n")[1]
    text = re.sub(r"\]\(.*?\)|\[|\*\*|^- ", "", page.split("\n\n")[1] + "\n" + reasons, flags=re.MULTILINE)
    return " ".join(text.split()).removesuffix(".").split(". ")


def known_judges() -> dict[tuple[str, str], bool]:
    """Whether each is a long scenario."""
    rows = subprocess.check_output([sys.executable, "-m", "tools.bench", "--list"], cwd=ROOT, text=True).split()
    targets = subprocess.check_output(["make", "help"], cwd=ROOT, text=True).split()
    judges = {("bench", row): False for row in rows} | {("make", target): False for target in targets}
    for suite, path in suites.paths().items():
        for name, scenario in suites.load(path).SUITE.scenarios.items():
            judges[suite, name] = marks.long in marks.marks_of(scenario)
    return judges


def test_claims(_: Fixture) -> None:
    """each claim of the front page has a judge that exists, and its figures are those of the benchmarks"""
    rows = re.findall(r"(?m)^\| (.*) \| (.*`.*) \|$", manual.read("tests/CLAIMS.md"))
    sentences, known = sentences_of_front_page(), known_judges()
    benchmarks = "".join(map(manual.read, pathlib.Path(ROOT, "docs/benchmarks").glob("*.md")))
    for sentence in sentences:
        assert any(claim in sentence for claim, _judges in rows), f"no test judges this: {sentence}"
        for figure in FIGURE.findall(sentence):
            assert f"| {figure} |" in benchmarks, f"no table of the benchmarks has the figure {figure}"
    for claim, judges in rows:
        assert any(claim in sentence for sentence in sentences), f"the front page does not say this: {claim}"
        assert JUDGE.search(judges), claim
        for italics, suite, name in JUDGE.findall(judges):
            assert (suite, name) in known, f"there is no `{suite} {name}`"
            assert known[suite, name] == bool(italics), f"`{suite} {name}` must be in italics only if it is long"
