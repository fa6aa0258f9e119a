"""What completion costs: a row of `make bench`.

suggestions   processor time of FT.SUGGET among a million suggestions, without pipelining, and used_memory for each
"""
import random
import string
from collections.abc import Callable, Iterator, Sequence

from ..clients import load
from ..compare.run import Run
from ..report import pages
from ..report.figures import Figure, Table, at_most

ROW_NAMES = ["suggestions"]
SUGGESTIONS, REQUESTS = 1_000_000, 5000
MICROSECONDS_LIMITS = at_most(1000)
WORDS = 50_000  # in the vocabulary from which the suggestions are made
SCORES: dict[str, Callable[[random.Random, str], float]] = {
    "equal scores": lambda chance, text: 1,
    "random scores": lambda chance, text: chance.random(),
    "higher scores for longer texts": lambda chance, text: len(text) + chance.random(),
}
QUERIES = {"one letter": ["s"], "three letters": ["sta"], "one letter, MAX 100": ["s", "MAX", "100"],
           "five letters, FUZZY": ["start", "FUZZY"]}


def texts(count: int) -> Iterator[str]:
    """Each has two or three words."""
    chance = random.Random(1)
    words = ["".join(chance.choices(string.ascii_lowercase, k=chance.randint(3, 9))) for _ in range(WORDS)]
    return (" ".join(chance.choices(words, k=chance.randint(2, 3))) for _ in range(count))


def measure(setting: Run, score: Callable[[random.Random, str], float]) -> list[float]:
    """The microseconds of each query, and last the bytes of a suggestion."""
    chance, requests = random.Random(2), setting.amount(REQUESTS)

    def cost(query: Sequence[str]) -> float:
        return load.cpu_us(server, load.benchmark(server, ["FT.SUGGET", "words", *query], 1, requests, 1), requests)

    with setting.ours.server(core=load.SERVER_CORE) as server:
        before = server.number("memory", "used_memory")
        server.load(("FT.SUGADD", "words", text, score(chance, text)) for text in texts(setting.at_most(SUGGESTIONS)))
        size = (server.number("memory", "used_memory") - before) / server.ask("FT.SUGLEN", "words")
        return [*load.medians(list(QUERIES.values()), setting.rounds, cost), size]


def run(wanted: Callable[[str], bool], setting: Run) -> None:
    if not any(map(wanted, ROW_NAMES)):
        return
    figures = []
    for scores, score in SCORES.items():
        *costs, size = measure(setting, score)
        figures += [Figure(f"{scores}: µs for {query}", [cost], MICROSECONDS_LIMITS)
                    for query, cost in zip(QUERIES, costs)]
        figures.append(Figure(f"{scores}: bytes for a suggestion", [size]))
    table = Table("suggestions", f"{setting.at_most(SUGGESTIONS):,} suggestions", figures, [setting.ours.name])
    print(f"\n{pages.for_terminal([table])}", flush=True)
