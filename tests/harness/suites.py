"""The catalogue: finds the suites, and sorts their scenarios into ctest entries by their marks."""
from __future__ import annotations

import collections
import importlib
import math
import pathlib
import types
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from . import marks
from .marks import Scenario

TESTS = pathlib.Path(__file__).resolve().parent.parent
SANITIZERS = ("asan", "tsan")
ENTRY_SECONDS = 30  # a longer entry is split, so that ctest can spread it over the cores
TIMEOUT_SECONDS = 900  # enough for a sanitized server on a busy machine


class Suite(NamedTuple):
    """Each suite.py has one called SUITE, and a function `main()`."""

    description: str | None
    scenarios: Mapping[str, Scenario]
    jobs: int = 1  # scenarios at once

    # For ctest:
    options: str = ""
    seconds: int = 5  # roughly how long its shared entries take together; the longest entries begin first
    label: str = "integration"
    sanitizers: tuple[str, ...] = ()  # CI also runs the first scenario of each of its files under these
    allows_sanitizers: bool = True  # if not, a sanitized build has no entries for it

    # For `make SUITE`:
    packages: str = "check"  # the arguments of tools/setup
    long_options: str = ""
    first: str = ""  # another suite, which runs before it
    first_if_whole: str = ""  # the same, unless the user gives arguments


class Entry(NamedTuple):
    name: str
    arguments: list[str]  # for tests/run
    labels: tuple[str, ...]
    seconds: float

    def as_cmake(self, options: list[str]) -> str:
        command = " ".join(f"[==[{word}]==]" for word in (TESTS / "run", *self.arguments, *options))
        return (f"add_test({self.name} {command})\nset_tests_properties({self.name} PROPERTIES "
                f'LABELS "{";".join(self.labels)}" COST {self.seconds:.1f} TIMEOUT {TIMEOUT_SECONDS})')


def paths() -> dict[str, pathlib.Path]:
    """The directory of each suite, by its name."""
    found = sorted(path.parent for path in TESTS.rglob("suite.py"))
    assert len({path.name for path in found}) == len(found), "two suites have the same name"
    return {path.name: path for path in found}


def load(path: pathlib.Path) -> types.ModuleType:
    return importlib.import_module(".".join([*path.relative_to(TESTS.parent).parts, "suite"]))


def sanitizers_of(suite: Suite, scenario: Scenario, covered: set[str]) -> set[str]:
    """A file tests one feature. `covered` has the sanitizers that run an earlier scenario of this one's file."""
    own = marks.marks_of(scenario)
    if marks.unsanitized in own:
        return set()
    if marks.checked in own:
        return {"asan"}
    sanitizers = set(SANITIZERS) if marks.sanitized in own else set(suite.sanitizers) - covered
    return sanitizers - {"tsan"} if marks.not_under_tsan in own else sanitizers


def labels_of(suite: Suite, scenario: Scenario, sanitizers: set[str]) -> tuple[str, ...]:
    own = marks.marks_of(scenario)
    return (suite.label, *(mark.name for mark in (marks.smoke, marks.checked) if mark in own),
            *(f"quick_{each}" for each in sorted(sanitizers)))


def entries_of(name: str, suite: Suite) -> Iterator[Entry]:
    """Scenarios with the same labels share entries, such as `maps.smoke1` and `maps.2`."""
    groups = collections.defaultdict(list)
    covered: dict[str, set[str]] = collections.defaultdict(set)  # the sanitizers of each file so far
    for title, scenario in suite.scenarios.items():
        if marks.long in marks.marks_of(scenario):
            continue
        sanitizers = sanitizers_of(suite, scenario, covered[scenario.__module__])
        covered[scenario.__module__] |= sanitizers
        for own in marks.own_entries_of(scenario):
            yield Entry(f"{name}.{title}{own.suffix}", [name, title, *own.options.split()],
                        labels_of(suite, scenario, sanitizers if own.is_sanitized else set()), own.seconds)
        if not marks.own_entries_of(scenario):
            groups[labels_of(suite, scenario, sanitizers)].append(title)

    numbers: collections.Counter[str] = collections.Counter()
    for labels, titles in groups.items():
        seconds = suite.seconds * len(titles) / sum(map(len, groups.values()))
        parts = min(math.ceil(seconds / ENTRY_SECONDS), len(titles))
        stem = f"{name}.smoke" if "smoke" in labels else f"{name}."
        for part in range(parts):
            numbers[stem] += 1
            yield Entry(f"{stem}{numbers[stem]}", [name, *titles[part::parts], *suite.options.split()], labels,
                        seconds / parts)
