"""Clusters of Cobnut, alone and mixed with real servers, as operators and clients use them: `make cluster`.

Each scenario starts a cluster of its own on 127.0.0.1. --servers says what its nodes run: programs between commas,
which take turns. A program is `cobnut`, `redis` (Debian's redis-server 7.0), `valkey` (valkey-server 8.0.1), or a path.
Without it Cobnut runs alone, then with each server that is on this machine.

    tests/run cluster grow failover --servers cobnut,/path/to/valkey-server
    tests/run cluster --servers redis       # shows that the scenarios ask for what Redis does
"""
import functools

from tests.harness import Case, Runner, Suite, programs
from tests.harness.cluster import Cluster
from tests.harness.needs import require
from tests.harness.runner import named
from tests.harness.suites import SANITIZERS

from . import (answers, changes, defaults, failures, lone_node, move_limits, move_pace, move_shards, moves, restores,
               scaling, trial)

SCENARIOS = named([
    trial.try_cluster, lone_node.lone_node, answers.replies, answers.messages, changes.grow, answers.descriptions,
    changes.replace, changes.broken_move, failures.restart, failures.pause, failures.failover, failures.libraries,
    moves.move_slots, moves.move_valkey, moves.move_granted, moves.move_restarts, moves.move_failovers,
    move_limits.full_target, move_limits.moved_functions, move_pace.slow_link, move_pace.slow_target,
    move_shards.move_shards, scaling.balance, scaling.groups, trial.try_cluster_with_password,
    scaling.implied_backups, restores.restore_open_slot, restores.restore_amid_move, restores.restore_with_backups,
    defaults.fix_beside_writes, defaults.cancel_half_migration])
ONLY_COBNUT = ("try_cluster", "lone_node", "move_slots", "move_granted", "move_restarts", "move_failovers",
               "full_target", "moved_functions", "slow_link", "slow_target", "move_shards", "balance", "groups",
               "try_cluster_with_password", "restore_open_slot", "restore_amid_move", "restore_with_backups",
               "implied_backups", "fix_beside_writes", "cancel_half_migration")


def case_of(name: str, mix: list[str]) -> Case:
    return Case(f"{name} with {' and '.join(map(programs.version, mix))}", SCENARIOS[name],
                functools.partial(Cluster, mix))


def applies(name: str, mix: list[str]) -> bool:
    return name != "move_valkey" or any(programs.version(program).startswith("Valkey 9") for program in mix)


SUITE = Suite(__doc__, SCENARIOS, jobs=3, options="--servers cobnut,redis", seconds=25, sanitizers=SANITIZERS,
              packages="check compat")


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--servers", nargs="+", default=[], metavar="PROGRAM,PROGRAM")
    options = runner.parse()
    chosen = runner.chosen()
    names = options.servers or ["cobnut", *(f"cobnut,{other}" for other in programs.real_servers())]
    mixes = [found for mix in names if (found := programs.available(mix.split(","), options.binary))]
    require(mixes, "one of --servers")
    first = mixes[0][0]
    cases = [case_of(name, [first]) for name in chosen if name in ONLY_COBNUT and programs.is_cobnut(first)]
    cases += [case_of(name, mix) for mix in mixes for name in chosen if name not in ONLY_COBNUT and applies(name, mix)]
    if "libraries" in chosen:
        failures.install_libraries()
    return runner.run(cases)
