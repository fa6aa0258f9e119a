"""What each deployment loses in each failure, and in an upgrade.

The first three scenarios run once for each of their cells in the table of docs/operating/losses.md.
"""
import functools
from unittest import SkipTest

from tests.harness import Case, Runner, Suite
from tests.harness.marks import Scenario, long
from tests.harness.runner import named

from .cells import DEPLOYMENTS, Cell, cells, check_cell
from .deployments import Single
from .upgrades import UPGRADES, Upgrade, check_upgrade


def one_server(nodes: Single, cell: Cell) -> None:
    """a cache, a server, a server with the AOF, and a master with a replica lose what the page says"""
    check_cell(nodes, cell)


def group(nodes: Single, cell: Cell) -> None:
    """a failover group of three lines loses what the page says"""
    check_cell(nodes, cell)


def cluster(nodes: Single, cell: Cell) -> None:
    """a cluster with seeds loses what the page says"""
    check_cell(nodes, cell)


@long
def upgrade(nodes: Single, plan: Upgrade, old_binary: str) -> None:
    """a server, a pair, a group and a cluster of --old-binary lose no write, with its defaults and its safe options"""
    if not old_binary:
        raise SkipTest("it needs --old-binary")
    check_upgrade(nodes, plan, old_binary)


SUITE = Suite(__doc__, named([one_server, group, cluster, upgrade]), jobs=2, seconds=60)


def scenario_of(cell: Cell) -> Scenario:
    return {"a failover group": group, "a cluster": cluster}.get(cell.deployment, one_server)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_old_binary("the last release, for upgrade")
    options = runner.parse()
    cases = [Case(f"{scenario_of(cell).__name__} ({cell.deployment}, {cell.failure})", scenario_of(cell),
                  functools.partial(DEPLOYMENTS[cell.deployment], options.binary), [cell]) for cell in cells()]
    cases += [Case(f"upgrade ({plan.title})", upgrade, functools.partial(plan.deployment, options.binary),
                   [plan, options.old_binary]) for plan in UPGRADES]
    return runner.run([case for case in cases if case.scenario in runner.chosen().values()])
