"""Runs a client against servers side by side, and tells what each operation cost them."""
import re
import statistics
import subprocess
from collections.abc import Callable, Sequence
from typing import TypeVar

from ..kinds import Metered

Setup = TypeVar("Setup")
Figure = TypeVar("Figure")

CLIENTS = 50
SLICES = 5  # of a round's operations, each a run of its own on all sides
SERVER_CORE, LOAD_CORE = 0, 1
R = "__rand_int__"  # redis-benchmark writes a number of 12 digits there

shown_commands: list[str] = []  # what was run, for the report


def benchmark(server: Metered, command: Sequence[str], pipeline: int, operations: int, keys: int,
              clients: int = CLIENTS, options: Sequence[str] = ()) -> list[str]:
    """The words that start redis-benchmark."""
    return ["redis-benchmark", "-p", str(server.port), "-q", "-n", str(operations), "-c", str(clients), "-P",
            str(pipeline), "-r", str(keys), *options, *command]


def run(server: Metered, words: Sequence[str], core: int | None = LOAD_CORE, nice: int = 0) -> str:
    """What the client prints. Fails if it failed, or was told of an error."""
    placed = ["taskset", "-c", str(core)] if core is not None else []
    placed += ["nice", "-n", str(nice)] if nice else []
    placed += words
    shown = " ".join(word if len(word) < 40 else "<value>" for word in placed)
    shown = shown.replace(str(server.port), "PORT", 1)
    if shown not in shown_commands:
        shown_commands.append(shown)
    done = subprocess.run(placed, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          check=False, text=True)
    if done.returncode != 0 or "rror" in done.stdout:
        raise RuntimeError(f"{shown}: {done.stdout[-500:]}")
    return done.stdout


def cpu_us(server: Metered, words: Sequence[str], operations: int | None = None, core: int | None = LOAD_CORE,
           nice: int = 0) -> float:
    """µs of server CPU for each operation of one run; None: the client prints how many they were."""
    before = server.cpu_ns()
    output = run(server, words, core, nice)
    return float(server.cpu_ns() - before) / (operations or int(output)) / 1000


def per_second(output: str) -> float:
    """The throughput that redis-benchmark has printed."""
    found = re.findall(r"([\d.]+) requests per second", output)
    if not found:
        raise RuntimeError(f"redis-benchmark told no throughput: {output[-500:]}")
    return float(found[-1])


def whole_rounds(operations: int, pipeline: int, clients: int = CLIENTS) -> int:
    """About so many operations, so that each client sends the same number of full pipelines."""
    return max(1, operations // (pipeline * clients)) * pipeline * clients


def side_by_side(setups: Sequence[Setup], turns: int, measure: Callable[[Setup], Figure]) -> list[list[Figure]]:
    """The figures of each set-up. The last begins every second turn, so that a noisy neighbour meets all alike."""
    figures: list[list[Figure]] = [[] for _ in setups]
    for turn in range(turns):
        order = range(len(setups)) if turn % 2 == 0 else reversed(range(len(setups)))
        for i in order:
            figures[i].append(measure(setups[i]))
    return figures


def medians(setups: Sequence[Setup], turns: int, measure: Callable[[Setup], float]) -> list[float]:
    return [statistics.median(figures) for figures in side_by_side(setups, turns, measure)]


def medians_of_each(setups: Sequence[Setup], turns: int,
                    measure: Callable[[Setup], Sequence[float]]) -> list[list[float]]:
    """For each set-up, the median of each of its figures."""
    return [[statistics.median(column) for column in zip(*runs)] for runs in side_by_side(setups, turns, measure)]


def turns_of(rounds: int, pipeline: int) -> int:
    """Three times as many without pipelining: there the kernel's part and its noise are the largest."""
    return rounds * SLICES * (3 if pipeline == 1 else 1)
