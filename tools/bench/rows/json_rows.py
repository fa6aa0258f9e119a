"""What JSON documents cost, beside a peer with a JSON module if there is one: rows of `make bench`.

json_memory   used_memory for each key, with and without the table of names
json_cpu      processor time of JSON.SET, JSON.GET and JSON.NUMINCRBY at pipeline 16
json_large    the same for one number in the middle of 5 MB
"""
import contextlib
import os
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from ..clients import load
from ..compare.run import Run
from ..kinds import Kind, Metered, key
from ..report.figures import LEAST, Figure, Limits, Table
from . import documents, memory

ROW_NAMES = ["json_memory", "json_cpu", "json_large"]
MEMORY_KEYS, CPU_KEYS = 20_000, 1000
PIPELINE = 16
TURN_US = 80_000  # of server CPU
MEMORY_SLACK = 1.05
LARGE_MUST_US = 3


class Case(NamedTuple):
    document: documents.Document
    aim_bytes: tuple[int, int]  # with and without shared names
    must_us: tuple[float, float, float]  # SET, GET, NUMINCRBY


CASES = [Case(documents.session(), (122, 170), (1.5, 1.3, 1.5)), Case(documents.order(), (593, 850), (4, 2.3, 1.5)),
         Case(documents.tweet(), (2638, 4174), (8, 5, 1.7)), Case(documents.doubles(), (5177, 5177), (70, 17, 1.5))]


class Setup(NamedTuple):
    name: str
    kind: Kind
    options: Sequence[str] = ()

    def server(self) -> Metered:
        return self.kind.server(core=load.SERVER_CORE, options=self.options)


def bytes_per_key(setup: Setup, text: str, keys: int) -> float:
    with setup.server() as server:
        return memory.used_per_key(server, keys, "JSON.SET", "$", text)


def memory_table(run: Run, setups: Sequence[Setup]) -> Table:
    ours, *peers = setups
    unshared = ours._replace(options=["--json-shared-names", "no"])
    figures, keys = [], run.at_most(MEMORY_KEYS)
    for (name, text, _), aims, _ in CASES:
        others = [bytes_per_key(peer, text, keys) for peer in peers]
        cases = f"{name}, {len(text):,} bytes of text", f"{name}, with `json-shared-names no`"
        figures += [Figure(case, [bytes_per_key(setup, text, keys), *others],
                           Limits(round(aim * MEMORY_SLACK), aim, is_ratio=False))
                    for case, setup, aim in zip(cases, (ours, unshared), aims)]
    return Table("json memory", "bytes of `used_memory` per key", figures, [setup.name for setup in setups])


@contextlib.contextmanager
def filled(setups: Sequence[Setup], text: str, keys: int) -> Iterator[list[Metered]]:
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(setup.server()) for setup in setups]
        for server in servers:
            server.load(("JSON.SET", key(number), "$", text) for number in range(keys))
        yield servers


def cpu_figure(run: Run, servers: Sequence[Metered], keys: int, words: Sequence[str], case: str, must: float) -> Figure:
    """`words` lack the key. The costs differ a hundredfold, so each run tells how many operations fill the next."""
    command, operations = [words[0], f"key:{load.R}", *words[1:]], dict.fromkeys(servers, 1)

    def cost(server: Metered) -> float:
        count = load.whole_rounds(operations[server], PIPELINE)
        us = load.cpu_us(server, load.benchmark(server, command, PIPELINE, count, keys), count)
        operations[server] = run.amount(int(TURN_US / us))
        return us

    load.side_by_side(servers, 1, cost)
    return Figure(f"{words[0]}, {case}", load.medians(servers, run.turns, cost), Limits(must, LEAST, is_ratio=False))


def cpu_figures(run: Run, setups: Sequence[Setup]) -> Iterator[Figure]:
    for (name, text, number), _, musts in CASES:
        with filled(setups, text, CPU_KEYS) as servers:
            for words, must in zip((["JSON.SET", "$", text], ["JSON.GET"], ["JSON.NUMINCRBY", number, "1"]), musts):
                yield cpu_figure(run, servers, CPU_KEYS, words, name, must)


def large_figures(run: Run, setups: Sequence[Setup]) -> Iterator[Figure]:
    for name, text, number in documents.large():
        case = f"one number in an {name} of {len(text) / 1e6:.0f} MB"
        with filled(setups, text, 1) as servers:
            for words in (["JSON.GET", number], ["JSON.NUMINCRBY", number, "1"]):
                yield cpu_figure(run, servers, 1, words, case, LARGE_MUST_US)


def measure(wanted: Callable[[str], bool], run: Run, peer: Kind, module: str) -> list[Table]:
    """Without a `module` to load, the peer is left out."""
    setups = [Setup(run.ours.name, run.ours)]
    if module:
        setups.append(Setup(f"{peer.name} with its module", peer, ["--loadmodule", os.path.abspath(module)]))
    tables = [memory_table(run, setups)] if wanted("json_memory") else []
    figures = list(cpu_figures(run, setups)) if wanted("json_cpu") else []
    figures += large_figures(run, setups) if wanted("json_large") else []
    if figures:
        tables.append(Table("json cpu", f"µs of server CPU, pipeline depth {PIPELINE}", figures,
                            [setup.name for setup in setups]))
    return tables
