"""A twin as judge: writes go through Cobnut to one database, and as plain SQL to another. README.md has the rules."""
from __future__ import annotations

import functools
from collections.abc import Sequence

from tests.harness.fixtures.stores import StoreFixture
from tests.harness.marks import Scenario, long, unsanitized, variant
from tests.harness.runner import Counts

from .behind import BehindTrial
from .databases import Databases, MysqlDatabases, PostgresDatabases
from .through import ThroughTrial
from .trial import Trial

KINDS = {"postgres": PostgresDatabases, "mysql": MysqlDatabases}


def run(fixture: StoreFixture, kind: type[Databases], trials: Sequence[tuple[type[Trial], int]],
        is_long: bool) -> Counts:
    databases, counts = kind(fixture.endings), Counts()
    for trial, seed in trials:
        counts.update(trial(fixture, databases, seed, is_long).run())
    return counts


@unsanitized
def twin(kind: type[Databases], fixture: StoreFixture) -> Counts:
    """random writes leave the same rows as plain SQL does in a twin, by write-through and by write-behind"""
    return run(fixture, kind, [(ThroughTrial, 1), (BehindTrial, 1)], is_long=False)


@long
def twin_through(kind: type[Databases], fixture: StoreFixture, seeds: range) -> Counts:
    """the twin explains each reply and row of many clients on few keys, through migrations, crashes and failovers"""
    return run(fixture, kind, [(ThroughTrial, seed) for seed in seeds], is_long=True)


@long
def twin_behind(kind: type[Databases], fixture: StoreFixture, seeds: range) -> Counts:
    """merged writes of several maps leave the twin's rows, through migrations, crashes and failovers"""
    return run(fixture, kind, [(BehindTrial, seed) for seed in seeds], is_long=True)


def for_each_kind(*scenarios: Scenario) -> dict[str, Scenario]:
    return {f"{scenario.__name__}_{name}": variant(scenario, name, functools.partial(scenario, kind))
            for scenario in scenarios for name, kind in KINDS.items()}


SHORT_TWINS, SEEDED_TWINS = for_each_kind(twin), for_each_kind(twin_through, twin_behind)
