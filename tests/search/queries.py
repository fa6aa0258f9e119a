"""Random documents and queries. Each query comes with the test that tells whether a document matches it."""
import json
import random
import struct
from collections.abc import Callable
from typing import Any, NamedTuple

from tests.harness import Client, resp
from tests.harness.needs import library
from tests.harness.requests import Request, run

Document = dict[str, Any]  # may have `tag`: a list, `n`: a number, `text`: words, `v`: a list of numbers

TAGS = ["red", "Red", "green", "dark blue", "rose", "x1"]
WORDS = ["cat", "cap", "dog", "fox", "owl", "elk", "yak"]  # each is its own stem
BAD_NUMBER = "many"  # it keeps its document out of the index
# By the names of the indexes, which are also their prefixes. Above 64 dimensions an index keeps codes.
DIMENSIONS = {"h": 70, "j": 3}
CREATIONS = [
    "FT.CREATE h PREFIX 1 h: SCHEMA tag TAG n NUMERIC SORTABLE text TEXT "
    f"v VECTOR FLAT 6 TYPE FLOAT32 DIM {DIMENSIONS['h']} DISTANCE_METRIC L2",
    "FT.CREATE j ON JSON PREFIX 1 j: SCHEMA $.tag[*] AS tag TAG $.n AS n NUMERIC $.text AS text TEXT "
    f"$.v AS v VECTOR HNSW 8 TYPE FLOAT32 DIM {DIMENSIONS['j']} DISTANCE_METRIC L2 EF_RUNTIME 1000"]


def any_vector(chance: random.Random, index: str) -> list[int]:
    return chance.choices(range(-9, 10), k=DIMENSIONS[index])


def packed(vector: list[int]) -> bytes:
    return struct.pack(f"<{len(vector)}f", *vector)


def any_write(chance: random.Random, index: str, key: str) -> Request:
    """Writes some fields of a hash, or a whole JSON document."""
    whole: Document = {"tag": chance.sample(TAGS, chance.randint(1, 3)), "v": any_vector(chance, index),
                       "n": chance.choice([BAD_NUMBER, *range(-15, 15)]), "other": chance.randrange(9),
                       "text": " ".join(chance.choices(WORDS, k=chance.randint(1, 6)))}
    fields = chance.sample(list(whole), chance.choice([1, 4, 5, 5]))
    if index == "j":
        return "JSON.SET", key, "$", json.dumps({name: whole[name] for name in fields})
    whole |= {"tag": " ,".join(whole["tag"]), "v": packed(whole["v"])}
    return "HSET", key, *(word for name in fields for word in (name, whole[name]))


def document_of(fields: list[bytes]) -> Document:
    """From the reply to HGETALL, or from a row."""
    if b"$" in fields[::2]:
        return json.loads(fields[-1])
    readers: dict[bytes, Callable[[bytes], object]] = {
        b"tag": lambda value: value.decode().split(" ,"),
        b"n": lambda value: BAD_NUMBER if value.isalpha() else int(value),
        b"v": lambda value: list(struct.unpack(f"<{len(value) // 4}f", value))}
    return {name.decode(): readers.get(name, bytes.decode)(value) for name, value in zip(fields[::2], fields[1::2])}


def documents_in(client: Client, index: str) -> dict[bytes, Document]:
    """What the index must have. It reads the keys, and asks no index."""
    keys = client.call("KEYS", f"{index}:*")
    replies = client.call_all([("HGETALL" if index == "h" else "JSON.GET", key) for key in keys])
    documents = {key: document_of(reply) if index == "h" else json.loads(reply)
                 for key, reply in zip(keys, replies) if reply and not resp.is_error(reply)}
    return {key: document for key, document in documents.items() if document.get("n") != BAD_NUMBER}


class Condition(NamedTuple):
    text: str
    holds: Callable[[Document], object]


def any_leaf(chance: random.Random) -> Condition:
    def tags_of(document: Document) -> set[str]:
        return set(map(str.lower, document.get("tag", ())))

    tags, (word, second) = chance.sample(TAGS, chance.randint(1, 2)), chance.sample(WORDS, 2)
    low, high = sorted(chance.sample(range(-16, 16), 2))
    return chance.choice([
        Condition("@tag:{%s}" % "|".join(tags).replace(" ", "\\ "), lambda d: tags_of(d) & set(map(str.lower, tags))),
        Condition("@tag:{ro*}", lambda d: "rose" in tags_of(d)),
        Condition(f"@n:[{low} ({high}]", lambda d: "n" in d and low <= d["n"] < high),
        Condition(f"@n:[({low} +inf]", lambda d: "n" in d and low < d["n"]),
        Condition(word, lambda d: word in d.get("text", "")),
        Condition(f"@text:{word[:2]}*", lambda d: f" {word[:2]}" in " " + d.get("text", "")),
        Condition(f'"{word} {second}"', lambda d: f"{word} {second}" in d.get("text", ""))])


def any_condition(chance: random.Random, depth: int = 2) -> Condition:
    if depth == 0 or chance.random() < 0.3:
        return any_leaf(chance)
    one, other = any_condition(chance, depth - 1), any_condition(chance, depth - 1)
    return chance.choice([Condition(f"({one.text}) ({other.text})", lambda d: one.holds(d) and other.holds(d)),
                          Condition(f"({one.text})|({other.text})", lambda d: one.holds(d) or other.holds(d)),
                          Condition(f"-({one.text})", lambda d: not one.holds(d))])


def stemming() -> list[str]:
    """A build without a stemmer answers only verbatim queries. They have the same matches here."""
    return [] if library("stemmer").is_met() else ["VERBATIM"]


class Query:
    """Asks for all matches with their fields. Each subclass asks for something else."""

    def __init__(self, chance: random.Random) -> None:
        self.index = chance.choice(list(DIMENSIONS))
        self.condition = any_condition(chance) if chance.random() < 0.8 else Condition("*", lambda _: True)
        self.offset, self.count = chance.randrange(4), chance.randint(1, 8)
        self.vector = any_vector(chance, self.index)

    def search(self, text: str, options: str, *more: object) -> Request:
        return "FT.SEARCH", self.index, text, *stemming(), *options.split(), *more, "DIALECT", 2

    def request(self) -> Request:
        return self.search(self.condition.text, "LIMIT 0 10000")

    def compare(self, reply: Any, matches: dict[bytes, Document]) -> None:
        rows = dict(zip(reply[1::2], map(document_of, reply[2::2])))
        assert rows.keys() == matches.keys(), f"the keys differ in {rows.keys() ^ matches.keys()}"
        assert reply[0] == len(reply) // 2 == len(matches), f"the total is {reply[0]}, not {len(matches)}"
        for key, row in rows.items():
            assert row == matches[key], f"{key!r} is {row}, not {matches[key]}"


class Total(Query):
    """It reads no key, so nothing makes up for a stale index."""

    def request(self) -> Request:
        return self.search(self.condition.text, "LIMIT 0 0")

    def compare(self, reply: Any, matches: dict[bytes, Document]) -> None:
        assert reply == [len(matches)], f"{reply} for {sorted(matches)}"


class Page(Query):
    def request(self) -> Request:
        return self.search(self.condition.text, f"NOCONTENT SORTBY n DESC LIMIT {self.offset} {self.count}")

    def compare(self, reply: Any, matches: dict[bytes, Document]) -> None:
        numbers = {key: document.get("n", float("-inf")) for key, document in matches.items()}
        wanted = sorted(numbers.values(), reverse=True)[self.offset:][:self.count]
        assert [reply[0], *map(numbers.get, reply[1:])] == [len(matches), *wanted], f"{reply} for {numbers}"


class Nearest(Query):
    def request(self) -> Request:
        return self.search(f"({self.condition.text})=>[KNN {self.count} @v $v AS far]", "RETURN 1 far PARAMS 2 v",
                           packed(self.vector))

    def compare(self, reply: Any, matches: dict[bytes, Document]) -> None:
        distances = {key: sum((one - other) ** 2 for one, other in zip(self.vector, document["v"]))
                     for key, document in matches.items() if "v" in document}
        wanted = sorted(distances.values())[:self.count]
        assert reply[0] == len(wanted) and list(map(distances.get, reply[1::2])) == wanted, f"{reply}, not {wanted}"
        assert [float(row[1]) for row in reply[2::2]] == wanted, f"{reply}, not {wanted}"


class Sum(Query):
    def request(self) -> Request:
        return ("FT.AGGREGATE", self.index, self.condition.text, *stemming(),
                *"LOAD 1 @n GROUPBY 0 REDUCE COUNT 0 REDUCE SUM 1 @n DIALECT 2".split())

    def compare(self, reply: Any, matches: dict[bytes, Document]) -> None:
        if numbers := [document["n"] for document in matches.values() if "n" in document]:
            assert list(map(float, reply[1][1::2])) == [len(matches), sum(numbers)], f"{reply} for {numbers}"


def any_queries(chance: random.Random, count: int) -> list[Query]:
    return [chance.choice([Query, Total, Page, Nearest, Sum])(chance) for _ in range(count)]


def judge(queries: list[Query], replies: list[Any], *holders: Client) -> None:
    """Tests every key of the holders against each query."""
    documents = {index: [pair for holder in holders for pair in documents_in(holder, index).items()]
                 for index in {query.index for query in queries}}
    for query, reply in zip(queries, replies, strict=True):
        try:
            assert not resp.is_error(reply), reply
            query.compare(reply, {key: each for key, each in documents[query.index] if query.condition.holds(each)})
        except AssertionError as error:
            raise AssertionError(f"{query.request()[:9]}: {error}") from None


def check(chance: random.Random, client: Client, *holders: Client, count: int = 6) -> None:
    """The queries come first, because reading an expired key removes it."""
    queries = any_queries(chance, count)
    judge(queries, run(client, [query.request() for query in queries]), *holders)
