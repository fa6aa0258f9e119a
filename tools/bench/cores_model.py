"""Prints what 16 and 64 cores gain over one by a model, as a Markdown table. cores_model.cc says what the model knows.

The model's costs are measured first, with `cores` on one thread. Its shards are the server's default for so many
threads. It takes about a minute, and needs the machine for itself. `make build` builds the programs.
"""
import argparse
import os
import statistics
import sys
from typing import NamedTuple

from . import pages, report
from .cores import RUN_MS, SOCKET_US, figure_of
from .figures import NONE, Figure, Table
from .kinds import Metered

CORES = (16, 64)
KEYS = 1_000_000  # as in the model
HANDOVER_NS_MAX = 2000
READS = {1: "get", 10: "mget", 100: "mget100"}  # the load of `cores` that reads so many keys


class Load(NamedTuple):
    case: str
    choice: str  # of keys
    read_keys: int
    write_percent: int


LOADS = [Load("SET, uniform keys", "uniform", 1, 100),
         Load("GET, one hot key", "hot", 1, 0),
         Load("GET with 10 % SET, Zipf 0.99", "zipf", 1, 10),
         Load("MGET of 10 with 10 % SET, Zipf 0.99", "zipf", 10, 10),
         Load("MGET of 100 with 10 % SET, uniform keys", "uniform", 100, 10)]


def default_shards(build: str, threads: int) -> int:
    with Metered(os.path.join(build, "cobnut"), ["--threads", threads]) as server:
        return server.number("server", "cobnut_shards")


def measure(build: str, rounds: int, handover_ns: int) -> str:
    def median_of(*words: object) -> float:
        return statistics.median(figure_of([os.path.join(build, "cores"), *words]) for _ in range(rounds))

    def cost_ns(command: str, choice: str) -> int:
        return round(1e9 / median_of(command, choice, KEYS, RUN_MS, 0, "--threads", 1))

    shards = {threads: default_shards(build, threads) for threads in (1, *CORES)}
    handover_ns = handover_ns or round(median_of("handover"))
    if handover_ns > HANDOVER_NS_MAX:
        raise RuntimeError(f"a cache line took {handover_ns} ns to another core, so other programs use the cores")
    figures = []
    for load in LOADS:
        read_ns, write_ns = cost_ns(READS[load.read_keys], load.choice), cost_ns("set", load.choice)
        one, *many = (figure_of([os.path.join(build, "cores_model"), load.choice, load.read_keys, load.write_percent,
                                 threads, count, read_ns, write_ns, handover_ns, SOCKET_US])
                      for threads, count in shards.items())
        costs = [read_ns if load.write_percent < 100 else NONE, write_ns if load.write_percent > 0 else NONE]
        figures.append(Figure(load.case, [*costs, *(rate / one for rate in many)]))
    columns = ["a read, ns", "a write, ns", *(f"{cores} cores, {shards[cores]:,} shards" for cores in CORES)]
    return (f"The costs are measured on {report.machine()}. A cache line takes {handover_ns} ns from one core\n"
            f"to another. The model adds {SOCKET_US} µs for the sockets of each pipeline.\n\n"
            + pages.markdown(Table("model", "times the commands of one core, by the model", figures, columns), ()))


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m tools.bench.cores_model", description=__doc__)
    parser.add_argument("--build", default="build", help="has cobnut, cores and cores_model (default %(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="a cost is the median of so many runs")
    parser.add_argument("--handover-ns", type=int, default=0,
                        help="what a cache line takes from one core to another (default: as measured)")
    options = parser.parse_args()
    try:
        print(measure(options.build, options.rounds, options.handover_ns))
    except (AssertionError, RuntimeError, OSError) as error:
        print(f"cores_model: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
