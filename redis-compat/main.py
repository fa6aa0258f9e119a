"""Valkey's own test suite and real clients against a server; ends with one table.

usage: redis-compat/run [--binary build/cobnut] [--mode external|spawn|cluster|failover] [--units "UNIT ..."]
                        [--update] [--tls]

The units are those of which the real server passes something (reference/valkey-8.1.1.txt), and the
clients are the SCRIPTS of clients.py; --units names some of them. What counts is how many names of
that list pass. The exit status is 1 when a test that RESULTS.md counts as passed is missing now,
or when a unit ends early in external mode; --update writes RESULTS.md again (the rows of what ran).
--binary valkey tests the reference server itself.

`--units pinned` names the CLIENTS of pinned_clients.py, and `--units examples` the manual's programs. Each runs
only if the machine has its toolchain.

The SUITES of module_suites.py test JSON, Bloom filters and search; `--units modules` names them all. Each runs
only if --clones has a clone of its repository. RESULTS.md must give a reason for each test that fails.

In spawn mode the suite starts the servers: the units of reference/spawn.txt need that, and
RESULTS_SPAWN.md has their results. In cluster mode it starts clusters: reference/cluster.txt and
RESULTS_CLUSTER.md.

In failover mode each unit of external mode runs at the master of a failover group, and then through a
replica's master-port. The run names the tests that only a single server passes. The exit status is 1
when a test fails only through master-port, or when a unit ends early.

With --tls, in spawn or cluster mode, each unit runs without TLS and then with it. The exit status is 1
when a test fails only with TLS.
"""

import argparse
import collections
import fcntl
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import List, Tuple

import clients
import cluster_suite
import failover_suite
import library_suites
import module_results
import module_suites
import pinned_clients
import spawn_suite
import suite
import table
import tls_suite
from tests.harness import ROOT, libraries, toolchains
from tests.harness.programs import fetched

FOLDER = os.path.join(ROOT, "build", "compat")
# Each of these words of --units stands for several units.
GROUPS = {"modules": list(module_suites.SUITES), "libraries": list(library_suites.SUITES),
          "pinned": list(pinned_clients.CLIENTS), "examples": list(pinned_clients.EXAMPLES)}


class Progress:
    """`NAME ... N passed`, counted up where somebody watches."""

    def __init__(self, name):
        self.name = name
        self.write("")

    def write(self, text):
        if sys.stdout.isatty():
            print(f"\r{self.name} ... {text:<60}", end="", flush=True)

    def __call__(self, path):
        if sys.stdout.isatty():
            with open(path, "rb") as log:
                self.write(f"{log.read().count(b'[ok]: ')} passed")

    def done(self, outcome):
        text = f"{sum(outcome.passed.values())} passed, {len(outcome.failed)} failed ({outcome.seconds:.0f} s)"
        if outcome.outside:
            text += f", {len(outcome.outside)} exceptions outside of tests"
        if outcome.ended_early:
            text += f"; ENDED EARLY: {outcome.ended_early}"
        self.write("")
        print(("\r" if sys.stdout.isatty() else "") + f"{self.name} ... {text}", flush=True)


def run_unit(tests, mode, unit):
    progress = Progress(unit)
    outcome = getattr(tests, mode)(unit, progress)
    progress.done(outcome)
    keep_failures(tests, outcome)
    return outcome


def keep_failures(tests: suite.Suite, outcome: suite.Outcome) -> None:
    with open(tests.log_path(outcome.unit, "failed"), "w", encoding="utf-8") as file:
        for name, why in outcome.failed.items():
            file.write(f"{name}\n{why}\n\n")
        for text in outcome.outside:
            file.write(f"outside of any test: {text}\n\n")


def run_client(outcome_of, name, *arguments):
    progress = Progress(name)
    outcome = outcome_of(name, *arguments)
    progress.done(outcome)
    for test, why in outcome.failed.items():
        print(f"  {test}: {why}")
    return outcome


def run_clients(names: List[str], binary: str, server: str) -> List[table.Row]:
    """Their rows. What the reference server passes of our own scripts is found now."""
    folder = libraries.FOLDER
    if names:
        libraries.install()
    if "tls-hiredis" in names:
        clients.compile_hiredis(folder)
    rows = []
    for name in names:
        expected = run_client(clients.outcome_of, name, server, folder)
        rows.append(table.row_of(name, run_client(clients.outcome_of, name, binary, folder).passed, expected.passed))
    return rows


def run_pinned(names: List[str], binary: str, options: argparse.Namespace) -> Tuple[List[table.Row], List[str]]:
    """Their rows, and what fails the run. All their tests count, because the reference server lacks some features."""
    rows, faults = [], []
    for name in names:
        if lacking := toolchains.lacking(pinned_clients.UNITS[name].language):
            print(f"{name} ... NOT RUN: it needs {lacking}")
            faults += [f"not run: {name}"] if options.units else []
            continue
        outcome = run_client(pinned_clients.outcome_of, name, binary)
        if outcome.ended_early:
            faults.append(f"ended early: {name}")
        else:
            rows.append(table.row_of(name, outcome.passed, outcome.passed + collections.Counter(list(outcome.failed))))
    return rows, faults


def run_modules(tests: suite.Suite, names: List[str], options: argparse.Namespace) -> List[str]:
    """Runs these suites of JSON, Bloom filters and search. Returns what fails the run."""
    if not names:
        return []
    ready, known = module_suites.prepare(names, options.clones), module_results.read()
    rows, faults = [], []
    for name in names:
        if name not in ready:
            for repository, commit, _ in module_suites.SUITES[name].sources:
                print(f"{name} ... NOT RUN: it needs a clone of github.com/{repository} with {commit:.12} in CLONES")
            faults += [f"not run: {name}"] if options.units else []
            continue
        progress = Progress(name)
        outcome = module_suites.outcome_of(name, tests.program)
        progress.done(outcome)
        keep_failures(tests, outcome)
        if outcome.ended_early:
            faults.append(f"ended early: {name}")
            continue
        rows.append(row := module_results.row_of(outcome))
        faults += [f"no reason in RESULTS.md: {text}" for text in module_results.complaints(row, known.get(name, row))]
    if options.update:
        module_results.write(updated(rows, known, module_suites.SUITES))
    return faults


def lost_since_results(rows, known):
    """Tests that are missing now, but not by the results that are written down."""
    lost = []
    for row in rows:
        if row.name in known:
            before = list(known[row.name].missing)
            for name in row.missing:
                if name in before:
                    before.remove(name)
                else:
                    lost.append(f"{row.name}: {name}")
    return lost


def updated(rows, known, order):
    for row in rows:
        row.reasons = known.get(row.name, row).reasons
        known[row.name] = row
    return [known[name] for name in order if name in known]


def arguments():
    parser = argparse.ArgumentParser(
        prog="redis-compat/run", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--binary", default=os.path.join(ROOT, "build", "cobnut"))
    parser.add_argument("--mode", choices=["external", "spawn", "cluster", "failover"], default="external")
    parser.add_argument("--units", default="", help="units and clients, between blanks; all without it")
    parser.add_argument("--clones", nargs="*", default=[], metavar="DIRECTORY",
                        help="git clones with the suites for JSON, Bloom filters and search, in any order")
    parser.add_argument("--update", action="store_true", help="write down the results")
    parser.add_argument("--jobs", type=int, default=3,
                        help="with --mode spawn or cluster: units at once; they mostly wait")
    parser.add_argument("--mixed-with", default="", metavar="PROGRAM",
                        help="with --mode cluster: every second node is this server, or `valkey` for 8.0.1")
    parser.add_argument("--cluster-mode", action="store_true",
                        help="with --mode external: the server is a cluster of one node with all slots")
    parser.add_argument("--tls", action="store_true", help="compare each unit with TLS to the same without")
    parser.add_argument("--compression", action="store_true",
                        help="the servers of the suite compress their values, after a tiny sample")
    parser.add_argument("--compress-all", action="store_true",
                        help="with --mode external: the same for every string, even if it is short or grows")
    parser.add_argument("--layouts", action="store_true", help="with --mode external: every packed hash gets a layout")
    options = parser.parse_args()
    if options.layouts and (options.mode != "external" or options.update):
        parser.error("--layouts needs --mode external, and has no results to update")
    if options.mode == "failover" and (options.update or options.tls or options.compression):
        parser.error("--mode failover takes neither --tls nor --compression, and has no results to update")
    if options.compress_all and options.mode != "external":
        parser.error("--compress-all needs --mode external")
    options.compression |= options.compress_all
    if options.compression and (options.tls or options.mixed_with or options.update):
        parser.error("--compression takes neither --tls nor --mixed-with, and has no results to update")
    if options.tls and (options.mode == "external" or options.update):
        parser.error("--tls needs --mode spawn or cluster, and has no results to update")
    if options.mixed_with and (options.mode != "cluster" or options.update):
        parser.error("--mixed-with needs --mode cluster, and has no results to update")
    if options.cluster_mode and (options.mode != "external" or options.update):
        parser.error("--cluster-mode needs --mode external, and has no results to update")
    if options.clones and (options.mode != "external" or options.cluster_mode):
        parser.error("--clones needs --mode external, without --cluster-mode")
    for clone in options.clones:
        if not module_suites.has_a_suite(clone):
            parser.error(f"{clone} is no git clone with one of the commits that redis-compat/README.md lists")
    return options


def suite_of(options, binary, server, name):
    """A copy of the suite in the folder `name`, which tests `binary`. `server` is the reference."""
    places = (fetched("suite"), os.path.dirname(server), os.path.join(FOLDER, name))
    if options.mode == "cluster":
        other = server if options.mixed_with == "valkey" else options.mixed_with
        return cluster_suite.ClusterSuite(*places, binary, other, options.jobs)
    if options.mode == "failover":
        return failover_suite.FailoverSuite(*places, binary)
    if options.mode == "spawn":
        return spawn_suite.SpawnSuite(*places, binary, options.jobs)
    return (cluster_suite.LoneNodeSuite if options.cluster_mode else suite.Suite)(*places, binary)


def outcomes_of(tests, options, units):
    def outcome(unit):
        return run_unit(tests, options.mode, unit)

    if options.mode in ("external", "failover"):
        return list(map(outcome, units))
    with ThreadPoolExecutor(options.jobs) as pool:
        return list(pool.map(outcome, units))


def passed_of(tests, options, units):
    """What passes of each unit."""
    return [outcome.passed for outcome in outcomes_of(tests, options, units)]


def compare_with_tls(options, plain, secured, units):
    """Runs the units in both copies of the suite. Returns the exit status."""
    secured.certificates = tls_suite.certificates(fetched("suite"), os.path.join(FOLDER, "certificates"))
    print("Without TLS:")
    without = outcomes_of(plain, options, units)
    print("With TLS:")
    rows = list(map(tls_suite.row_of, without, outcomes_of(secured, options, units)))
    print("\n" + table.closing_table(rows))
    print(f"\nWhat each test said: {secured.folder}/logs/UNIT.failed")
    return 1 if any(row.missing for row in rows) else 0


def compare_with_master_port(options, direct, forwarded, reference):
    """Runs the units of `reference` in both copies of the suite. Returns the exit status."""
    forwarded.is_forwarded = True
    print("At the master:")
    at_master = outcomes_of(direct, options, reference)
    print("Through a replica's master-port:")
    through_port = outcomes_of(forwarded, options, reference)
    rows = [table.row_of(outcome.unit, outcome.passed, reference[outcome.unit]) for outcome in at_master]
    print(f"\nAt the master, beside the real server:\n{table.closing_table(rows)}\n")
    for text in lost_since_results(rows, table.read_results("external")):
        print(f"passes only at a single server: {text}")
    rows = list(map(failover_suite.row_of, at_master, through_port))
    print(f"\nThrough master-port, beside the master:\n{table.closing_table(rows)}")
    print(f"\nWhat each test said: {direct.folder}/logs/UNIT.failed, {forwarded.folder}/logs/UNIT.failed")
    faults = failover_suite.cut_short(at_master + through_port)
    for text in faults:
        print(text)
    return 1 if faults or any(row.missing for row in rows) else 0


def main():
    options = arguments()
    os.makedirs(FOLDER, exist_ok=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that what was started is ended too
    lock = open(os.path.join(FOLDER, options.mode + ".lock"), "w", encoding="ascii")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        print(f"redis-compat/run: another run in {options.mode} mode uses {FOLDER}", file=sys.stderr)
        return 2
    server = fetched("server")
    binary = server if options.binary == "valkey" else options.binary
    tests = suite_of(options, binary, server, options.mode)
    tests.compresses, tests.compresses_all = options.compression, options.compress_all
    tests.forces_layouts = options.layouts
    reference = table.read_reference(table.CLUSTER_REFERENCE if options.mode == "cluster" else table.REFERENCE)
    own = list(reference)
    if options.mode == "external" and not options.cluster_mode:  # these need servers that we start
        own += [*clients.SCRIPTS, *pinned_clients.UNITS, *module_suites.SUITES]
    if options.mode == "spawn":
        spawned = table.read_reference(table.SPAWN_REFERENCE)
        reference.update(spawned)
        own = list(spawned)
    order = list(reference) + [name for name in own if name not in reference]
    if options.tls:
        order = own = order + [unit for unit in tls_suite.UNITS[options.mode] if unit not in order]
    wanted = [name for word in options.units.split() for name in GROUPS.get(word, [word])] or own
    unknown = [name for name in wanted if name not in order]
    if unknown:
        print(f"redis-compat/run: not in the reference: {', '.join(unknown)}", file=sys.stderr)
        return 2
    if options.tls:
        return compare_with_tls(options, tests, suite_of(options, binary, server, options.mode + "-tls"), wanted)
    units = [unit for unit in order if unit in wanted and unit in reference]
    if options.mode == "failover":
        forwarded = suite_of(options, binary, server, "failover-forwarded")
        return compare_with_master_port(options, tests, forwarded, {unit: reference[unit] for unit in units})
    if options.cluster_mode:  # only those tests count that the real server passes so, too
        for unit, passed in zip(units, passed_of(suite_of(options, server, server, "reference"), options, units)):
            reference[unit] &= passed
    outcomes = outcomes_of(tests, options, units)
    rows = [table.row_of(outcome.unit, outcome.passed, reference[outcome.unit]) for outcome in outcomes]
    rows += run_clients([name for name in clients.SCRIPTS if name in wanted], tests.program, server)
    pinned_rows, faults = run_pinned([name for name in pinned_clients.UNITS if name in wanted], tests.program, options)
    rows += pinned_rows

    if rows:
        print(f"\n{table.closing_table(rows)}\n")
    faults += run_modules(tests, [name for name in module_suites.SUITES if name in wanted], options)
    print(f"\nWhat each test said: {tests.folder}/logs/UNIT.failed")
    known = table.read_results(options.mode)
    lost = lost_since_results(rows, known)
    for text in lost:
        print(f"lost since {os.path.basename(table.RESULTS[options.mode])}: {text}")
    for text in faults:
        print(text)
    if options.update:
        table.write_results(updated(rows, known, order), options.mode)
        return 1 if faults else 0
    # A hang, a crash or a sanitizer's report may come after the last test that counts.
    must_end_well = options.mode == "external" and not options.cluster_mode
    cut_short = [outcome for outcome in outcomes if outcome.ended_early and must_end_well]
    for outcome in cut_short:
        print(f"ended early: {outcome.unit}: {outcome.ended_early}")
    return 1 if lost or cut_short or faults else 0


if __name__ == "__main__":
    sys.exit(main())
