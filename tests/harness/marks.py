"""The marks by which a scenario says where it runs. Without a mark it runs in `make check`.

    @smoke.on("sqlite")
    @long.on("postgres", "mysql")
    @with_each()
    def test_writes(fixture: StoreFixture, database: Database) -> None:
"""
from __future__ import annotations

import functools
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import TypeVar

from .needs import Need

# It takes a fixture, and raises SkipTest if it does not apply. What it returns is printed after `ok`.
Scenario = Callable[..., object]
AnyScenario = TypeVar("AnyScenario", bound=Scenario)


@dataclass(frozen=True)
class Mark:
    name: str
    value: object = None
    kinds: tuple[str, ...] = field(default=(), compare=False)

    def __call__(self, scenario: AnyScenario) -> AnyScenario:
        vars(scenario)["marks"] = [self, *marks_of(scenario)]
        return scenario

    def on(self, *kinds: str) -> Mark:
        """The mark then holds only for the variants with these kinds of databases."""
        return replace(self, kinds=kinds)


@dataclass(frozen=True)
class OwnEntry:
    options: str
    seconds: int
    suffix: str
    is_sanitized: bool


smoke = Mark("smoke")  # `make test` runs it too
long = Mark("long")  # only a run of the whole suite has it, such as `make stores`
# These override `Suite.sanitizers`, which says under which sanitizers CI runs a scenario.
sanitized = Mark("sanitized")
unsanitized = Mark("unsanitized")
not_under_tsan = Mark("not_under_tsan")
# The scenario needs a program that links the checked server, such as note_server. CI has those only under ASan.
checked = Mark("checked")


def needs(need: Need) -> Mark:
    return Mark("needs", need)


def entry(options: str = "", *, seconds: int, suffix: str = "", is_sanitized: bool = True) -> Mark:
    """The scenario gets a ctest entry of its own, with these options. A second entry needs a suffix for its name."""
    return Mark("entry", OwnEntry(options, seconds, suffix, is_sanitized))


def marks_of(scenario: Scenario) -> list[Mark]:
    return vars(scenario).get("marks", [])


def needs_of(scenario: Scenario) -> list[Need]:
    return [mark.value for mark in marks_of(scenario) if isinstance(mark.value, Need)]


def own_entries_of(scenario: Scenario) -> list[OwnEntry]:
    return [mark.value for mark in marks_of(scenario) if isinstance(mark.value, OwnEntry)]


def variant(scenario: Scenario, kind: str, body: Scenario | None = None) -> Scenario:
    """A copy with the marks that hold for this kind of database. It runs `body`, if there is one."""
    copy = functools.wraps(scenario)(functools.partial(body or scenario))
    vars(copy)["marks"] = [mark for mark in marks_of(scenario) if not mark.kinds or kind in mark.kinds]
    return copy
