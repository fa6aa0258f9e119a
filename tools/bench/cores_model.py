"""Prints what 16 and 64 cores run by a model, for each number of shards. cores_model.cc says what the model knows.

The costs of commands are measured first, by `cores` with each number of shards. It takes over a minute, and needs the
machine for itself. `make build` builds the programs. The row hosts_model of `make bench` has the default shards only,
and can compare two builds.
"""
import argparse
import contextlib
import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from typing import NamedTuple

from .clients import load
from .report import pages, judged
from .report.figures import Figure, Table
from .rows.cores import SOCKET_US

CORES = (16, 64)
SHARDS = (256, 512, 1024, 2048, 4096)
KEYS = 1_000_000  # as in the model
RUN_MS = 40
# What `cores handover` measures changes with the cores that the threads get. A fixed figure keeps runs comparable.
HANDOVER_NS = 150
KEYS_OF = {"get": 1, "mget": 10, "mget100": 100, "set": 1, "mset": 10}  # for the loads of `cores`


class Load(NamedTuple):
    case: str
    choice: str  # of keys
    write_percent: int
    read: str = "get"
    write: str = "set"

    @property
    def commands(self) -> list[str]:
        """The lines for `cores costs`."""
        return [f"{self.read} {self.choice}", f"{self.write} {self.choice}"]


LOADS = [Load("GET, uniform keys", "uniform", 0),
         Load("SET, uniform keys", "uniform", 100),
         Load("GET, one hot key", "hot", 0),
         Load("GET with 10 % SET, Zipf 0.99", "zipf", 10),
         Load("MGET of 10 with 10 % SET, Zipf 0.99", "zipf", 10, "mget"),
         Load("MGET of 100 with 10 % SET, uniform keys", "uniform", 10, "mget100"),
         Load("MSET of 10 uniform keys", "uniform", 100, write="mset")]
COMMANDS = sorted({command for each in LOADS for command in each.commands})


class Host(NamedTuple):
    program: str  # `cores`
    cores: int
    shards: int

    @property
    def name(self) -> str:
        return f"{self.cores} core{'s' * (self.cores > 1)}, {self.shards:,} stripes"

    @property
    def measured(self) -> "Host":
        """Commands take the same way with two threads as with more."""
        return self._replace(cores=min(self.cores, 2))


class Outcome(NamedTuple):
    per_second: float
    queued_percent: float


Costs = dict[tuple[Host, str], float]  # ns, for a measured host and one of COMMANDS


def cost_ns(process: "subprocess.Popen[str]", command: str) -> float:
    assert process.stdin and process.stdout
    print(command, file=process.stdin, flush=True)
    if not (line := process.stdout.readline()):
        raise RuntimeError("`cores costs` has failed; an earlier build needs the cores.cc of this one")
    return float(line)


def measure_costs(hosts: Sequence[Host], turns: int, keys: int = KEYS) -> Costs:
    measured = sorted({host.measured for host in hosts})
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        processes = []
        for program, threads, shards in measured:
            words = [program, "costs", keys, RUN_MS, "--threads", threads, "--shards", shards, "--dir", folder]
            processes.append(stack.enter_context(
                subprocess.Popen(list(map(str, words)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)))
            cost_ns(processes[-1], COMMANDS[0])  # by then it has its keys
        costs = {(host, command): ns for command in COMMANDS
                 for host, ns in zip(measured, load.medians(processes, turns, lambda each: cost_ns(each, command)))}
    return costs


def play(model: str, played: Load, host: Host, costs: Costs, handover_ns: int = HANDOVER_NS) -> Outcome:
    words = [model, played.choice, KEYS_OF[played.read], KEYS_OF[played.write], played.write_percent, host.cores,
             host.shards, *(round(costs[host.measured, command]) for command in played.commands), handover_ns,
             SOCKET_US]
    done = subprocess.run(list(map(str, words)), capture_output=True, check=False, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{model}: {done.stderr}")
    return Outcome(*map(float, done.stdout.split()))


def sweep(options: argparse.Namespace) -> list[Table]:
    program, model = (os.path.join(options.build, name) for name in ("cores", "cores_model"))
    hosts = [Host(program, 2, shards) for shards in options.shards]
    costs = measure_costs(hosts, options.turns)
    parts = {"ns for a command, measured": [Figure(command, [costs[host, command] for host in hosts])
                                            for command in COMMANDS]}
    for cores in options.cores:
        rates = parts.setdefault(f"{cores} cores: commands per second, by the model", [])
        for each in LOADS:
            per_second, queued = zip(*(play(model, each, host._replace(cores=cores), costs, options.handover_ns)
                                       for host in hosts))
            rates.append(Figure(each.case, per_second))
            if any(queued):
                parts.setdefault(f"{cores} cores: % that a server would queue", []).append(Figure(each.case, queued))
    columns = [f"{host.shards:,} shards" for host in hosts]
    return [Table("", heading, figures, columns) for heading, figures in parts.items()]


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m tools.bench.cores_model", description=__doc__,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--build", default="build", help="has cores and cores_model")
    parser.add_argument("--cores", type=int, nargs="+", default=CORES, help="of the modelled hosts")
    parser.add_argument("--shards", type=int, nargs="+", default=SHARDS, help="powers of two")
    parser.add_argument("--turns", type=int, default=9, help="a cost is the median of so many runs")
    parser.add_argument("--handover-ns", type=int, default=HANDOVER_NS,
                        help="what a cache line takes from one core to another")
    options = parser.parse_args()
    if min(options.cores) < 2:
        parser.error("--cores must be at least 2")
    try:
        print(f"The costs are measured on {judged.machine()}.",
              *(pages.markdown(table, ()) for table in sweep(options)), sep="\n\n")
    except (RuntimeError, OSError) as error:
        print(f"cores_model: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
