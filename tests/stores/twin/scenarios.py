"""A twin as judge: writes go through Cobnut to one database, and as plain SQL to another. README.md has the rules."""
from __future__ import annotations

import functools
from collections.abc import Sequence

from tests.harness.fixtures.stores import BEHIND, THROUGH, StoreFixture
from tests.harness.marks import Scenario, long, unsanitized, variant
from tests.harness.runner import Counts

from ..shop import Shop
from .backlog_trial import BacklogTrial
from .behind import BehindTrial
from .databases import Databases, MysqlDatabases, PostgresDatabases
from .shop_trial import ShopTrial
from .through import ThroughTrial
from .trial import Trial

KINDS = {"postgres": PostgresDatabases, "mysql": MysqlDatabases}
SHOP_MODES = {"behind": "write behind write-delay 20ms", "through": THROUGH}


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


def shop_twin(kind: str, mode: str, in_group: bool, events: int, has_table: bool = True) -> Scenario:
    """Returns a scenario that meets so many events. Without cobnut_writers, all of them are planned ones."""
    def scenario(fixture: StoreFixture, seeds: range) -> Counts:
        table = fixture.database("postgres" if kind == "pgbouncer" else kind)
        shop = Shop(fixture, table, SHOP_MODES[mode], has_table=has_table, is_pooled=kind == "pgbouncer")
        trial = ShopTrial(shop, seeds[0], in_group)
        return trial.run(trial.all_events() if has_table else trial.planned_events(), events)

    what = "stops, kills, power cuts and lost answers" if has_table else "planned changes without cobnut_writers"
    scenario.__doc__ = f"a shop's tables and audit equal the twin's after each of {events} {what}"
    return scenario


LAYOUTS = {"alone": False, "group": True}
SEEDED_TWINS |= {f"twin_shop_{mode}_{layout}_{kind}": long(shop_twin(kind, mode, in_group, events))
                 for kind, events in (("postgres", 100), ("mysql", 100), ("sqlite", 15), ("pgbouncer", 15))
                 for mode in SHOP_MODES for layout, in_group in LAYOUTS.items()}
SEEDED_TWINS |= {f"twin_shop_planned_{kind}": long(shop_twin(kind, "behind", True, 50, has_table=False))
                 for kind in KINDS}
SEEDED_TWINS["twin_shop_sqlite"] = unsanitized(shop_twin("sqlite", "behind", False, 4))


def backlog_twin(kind: str, in_group: bool, is_long: bool = True) -> Scenario:
    """The short form has each kind of takeover once."""
    def scenario(fixture: StoreFixture, seeds: range, count: int) -> Counts:
        """a shop's audit equals the twin's row by row, although each takeover finds a backlog and adds to it"""
        trial = BacklogTrial(Shop(fixture, fixture.database(kind), BEHIND), seeds[0], in_group)
        return trial.run(trial.takeovers(), count if is_long else len(trial.takeovers()))

    return long(scenario) if is_long else unsanitized(scenario)


BACKLOG_TWINS = {f"twin_backlog_{layout}_{kind}": backlog_twin(kind, in_group)
                 for kind in KINDS for layout, in_group in LAYOUTS.items()}
BACKLOG_TWINS["twin_backlog"] = backlog_twin("postgres", in_group=True, is_long=False)
