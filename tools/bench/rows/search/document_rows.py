"""What tags and text cost to write, to keep and to find, and what an index costs other keys."""
import itertools
import random
from collections.abc import Callable, Sequence

from ...clients import load
from ...compare.run import VALUE_BYTES
from ...kinds import Metered, key
from ...report.figures import LEAST, Figure, Limits, Table, at_most, relative
from .setting import INDEX, PREFIX, Result, Setting, bytes_per_document, create_index, settle

PIPELINE = 16
TAGS = ["thread", "TAG", "kind", "TAG", "id", "TAG"]
ROWS = 10  # of a reply, and documents of a thread
LONE_WRITES = 2000
TEXT_BYTES, VOCABULARY = 500, 50_000
QUERIES_PER_TURN = 200

Fields = Callable[[int], Sequence[object]]  # of the document with this number


def others(setting: Setting) -> Result:
    keys = setting.documents(100_000)
    operations = load.whole_rounds(setting.run.amount(100_000), PIPELINE)
    with setting.server() as indexed, setting.server() as plain:
        create_index(indexed, TAGS)
        for server in (indexed, plain):
            server.load_strings(keys, VALUE_BYTES)

        def figure(*command: str) -> Figure:
            def cost(server: Metered) -> float:
                return load.cpu_us(server, load.benchmark(server, command, PIPELINE, operations, keys), operations)

            costs = load.medians([indexed, plain], setting.run.turns, cost)
            return Figure(command[0], relative(costs), Limits(1.15, LEAST))

        figures = [figure("GET", f"key:{load.R}"), figure("SET", f"key:{load.R}", "x" * VALUE_BYTES)]
    return Result([Table("", f"relative server CPU, pipeline depth {PIPELINE}, {keys:,} keys", figures,
                         ["with an index of other keys", "without an index"])])


def added_us(indexed: Metered, plain: Metered, fields: Fields, numbers: range, pipeline: int) -> float:
    """Both servers get the same writes in turns. It is a mean, since a median would leave out the large merges."""
    before = indexed.cpu_ns() - plain.cpu_ns()
    with indexed.connect() as one, plain.connect() as other:
        for first in range(0, len(numbers), pipeline):
            writes = [("HSET", key(i, PREFIX), *fields(i)) for i in numbers[first:first + pipeline]]
            assert one.call_all(writes) == other.call_all(writes)
    settle(indexed)
    return (indexed.cpu_ns() - plain.cpu_ns() - before) / 1000 / len(numbers)


def write_figures(setting: Setting, indexed: Metered, fields: Fields, count: int, must_us: int,
                  must_bytes: int) -> list[Figure]:
    first_lone = count - min(LONE_WRITES, count // 10)
    with setting.server() as plain:
        pipelined = added_us(indexed, plain, fields, range(first_lone), PIPELINE * load.CLIENTS)
        lone = added_us(indexed, plain, fields, range(first_lone, count), 1)
    return [Figure("µs of CPU that the index adds to a write", [pipelined], at_most(must_us)),
            Figure("the same for one write at a time", [lone]),
            Figure("bytes of index per document", [bytes_per_document(indexed)], at_most(must_bytes))]


def query_us(setting: Setting, server: Metered, query: Callable[[], str]) -> list[float]:
    def cost(_: Metered) -> float:
        requests = [("FT.SEARCH", INDEX, query(), "DIALECT", 2) for _ in range(QUERIES_PER_TURN)]
        before = server.cpu_ns()
        replies = client.call_all(requests)
        used = server.cpu_ns() - before
        assert all(isinstance(reply, list) and reply[0] > 0 for reply in replies), f"{requests[0]}: {replies[0]}"
        return used / 1000 / len(requests)

    with server.connect() as client:
        return load.medians([server], setting.run.turns, cost)


def tags(setting: Setting) -> Result:
    count, dice = setting.documents(500_000), random.Random(1)
    threads = [dice.randbytes(16).hex() for _ in range(count // ROWS)]

    def fields(number: int) -> Sequence[object]:
        return "thread", threads[number % len(threads)], "kind", f"kind{number % 7}", "id", dice.randbytes(16).hex()

    with setting.server() as server:
        create_index(server, TAGS)
        figures = write_figures(setting, server, fields, count, must_us=6, must_bytes=140)
        figures.append(Figure(f"a tag's {ROWS} rows: µs of CPU",
                              query_us(setting, server, lambda: f"@thread:{{{dice.choice(threads)}}}"), at_most(30)))
    return Result([Table("", f"{count:,} documents with three tags", figures, [setting.run.ours.name])])


def made_up_word(dice: random.Random) -> str:
    syllables = (dice.choice("bcdfghklmnprstvw") + dice.choice("aeiou") for _ in range(dice.randint(2, 3)))
    return "".join(syllables) + dice.choice("dklmnprt") + dice.choice(["", "", "", "", "", "s", "ed", "ing"])


def text(setting: Setting) -> Result:
    count, dice = setting.documents(50_000), random.Random(1)
    stop_words = "the of and to a in is that for it as with was on be by".split()
    words = stop_words + [made_up_word(dice) for _ in range(VOCABULARY)]
    weights = list(itertools.accumulate(1 / rank for rank in range(1, len(words) + 1)))

    def fields(_: int) -> Sequence[object]:
        body = " ".join(dice.choices(words, cum_weights=weights, k=TEXT_BYTES // 4))
        return "body", body[:body.find(" ", TEXT_BYTES - 3)]

    with setting.server() as server:
        create_index(server, ["body", "TEXT"])
        figures = write_figures(setting, server, fields, count, must_us=60, must_bytes=360)
        figures += [Figure(f"the best {ROWS} rows for {case}: µs of CPU",
                           query_us(setting, server, lambda: "|".join(dice.sample(words[100:500], terms))))
                    for case, terms in (("one word", 1), ("any of three words", 3))]
    return Result([Table("", f"{count:,} documents with {TEXT_BYTES} bytes of text", figures, [setting.run.ours.name])])
