"""One large key of each type, whose name is that of the type, and requests that read as much of it as they can."""
import itertools
import random
from collections.abc import Iterator, Sequence
from typing import Any

from tests.harness import Server, resp
from tests.harness.values import send

TYPES = ["string", "list", "stream", "hash", "set", "zset", "json", "bloom", "suggestions"]
COMPRESSED = ["list", "stream"]
MANY = 10**9
# The keys for each group of commands. Any other group gets all of them.
TYPES_OF_GROUP = {"string": ["string"], "bitmap": ["string"], "hyperloglog": ["hyperloglog"], "list": ["list"],
                  "stream": ["stream"], "hash": ["hash"], "set": ["set"], "sorted-set": ["zset"], "geo": ["zset"],
                  "json": ["json"], "bf": ["bloom"], "suggestion": ["suggestions"]}
MEMBER = "0"


def element(number: int, size: int) -> str:
    return MEMBER if number == 0 else f"e{number:0{size - 1}}"


def additions(kind: str, size: int, element_bytes: int) -> Iterator[Sequence[object]]:
    """Requests that make a key of about `size` bytes, before compression."""
    if kind == "string":
        yield from (["APPEND", kind, random.Random(0).randbytes(1 << 14)] for _ in range(size >> 14))
        return
    if kind == "bloom":
        yield ["BF.RESERVE", kind, 0.01, size * 3 // 4]
        yield from (["BF.MADD", kind, *range(first, first + 500)] for first in range(0, size // 1000, 500))
        return
    overhead = {"zset": 40, "suggestions": 80}.get(kind, 10)
    for numbers in itertools.batched(range(size // (element_bytes + overhead)), 200):
        texts = [element(number, element_bytes) for number in numbers]
        if kind == "stream":
            yield from (["XADD", kind, "*", "job", text] for text in texts)
        elif kind == "suggestions":
            yield from (["FT.SUGADD", kind, f"0{number}", 1, "PAYLOAD", text] for number, text in zip(numbers, texts))
        elif kind == "json":
            yield ["JSON.ARRAPPEND", kind, "$", *(f'"{text}"' for text in texts)]
        elif kind in ("hash", "zset"):
            pairs = zip(texts, numbers) if kind == "hash" else zip(numbers, texts)
            yield ["HSET" if kind == "hash" else "ZADD", kind, *itertools.chain(*pairs)]
        else:
            yield ["RPUSH" if kind == "list" else "SADD", kind, *texts]


def store(server: Server, kind: str, size: int, element_bytes: int) -> None:
    if kind == "json":
        server.order("JSON.SET", kind, "$", "[]")
    if kind == "stream":
        server.order("XGROUP", "CREATE", kind, "group", 0, "MKSTREAM")
    send(server, additions(kind, size, element_bytes))


# -- requests from the command table


def as_dict(reply: list[Any]) -> dict[str, Any]:
    return {name.decode(): value.decode() if isinstance(value, bytes) else value
            for name, value in zip(reply[::2], reply[1::2])}


def values_of(command: str, argument: dict[str, Any], key: str) -> list[object]:
    """The values to try for a plain argument."""
    name, is_reverse = argument["name"], "rev" in command
    if argument["type"] == "key":
        return ["short" if name == "key2" else key]
    if name in ("start", "end") and command.startswith("x"):
        return ["-" if name == "start" else "+"]
    if name in ("min", "max") and command.startswith("z"):
        return [("-" if name == "min" else "+") + ("" if "lex" in command else "inf")]
    if name == "count" and "rand" in command:
        return [MANY, 2000, -200_000]
    if name == "cursor":
        return [1 if command.startswith("bf.") else 0]
    if name == "path":
        return ["$", "$..*"]
    by_name = {"start": 0, "stop": -1, "end": -1, "offset": 0, "index": -1, "bit": 1, "numkeys": 1, "numfields": 1,
               "nummembers": 1, "longitude": 0, "latitude": 0, "encoding": "u8", "group": "group", "id": 0, "rank": 1,
               "milliseconds": 1, "version": 5, "slot": 0, "type": "string", "indent": " " * 100, "prefix": "0",
               "script": "return #redis.call('DUMP', KEYS[1])"}
    by_type = {"integer": MANY, "double": MANY, "pattern": "*"}
    return [by_name.get(name, by_type.get(argument["type"], MEMBER))]


def forms_of(command: str, argument: dict[str, Any], key: str) -> list[list[object]]:
    """The ways to write one argument. The first is the shortest."""
    parts = [as_dict(part) for part in argument.get("arguments", [])]
    if argument["type"] == "oneof":
        forms = [form for part in parts for form in forms_of(command, part, key)]
    elif argument["type"] == "block":
        forms = forms_of_all(command, parts, key)
    else:
        forms = [[]] if argument["type"] == "pure-token" else [[value] for value in values_of(command, argument, key)]
    forms = [[argument["token"], *form] for form in forms] if "token" in argument else forms
    return [[], *forms] if b"optional" in argument.get("flags", []) else forms


def forms_of_all(command: str, arguments: list[dict[str, Any]], key: str) -> list[list[object]]:
    """The shortest form of a list of arguments, each one with one other argument, and one with all of them."""
    choices = [forms_of(command, argument, key) for argument in arguments]
    shortest = [forms[0] for forms in choices]
    rows = [shortest, [forms[-1] for forms in choices]]
    rows += [[*shortest[:at], form, *shortest[at + 1:]] for at, forms in enumerate(choices) for form in forms[1:]]
    return [list(row) for row in dict.fromkeys(tuple(itertools.chain(*row)) for row in rows)]


def read_commands(server: Server) -> Iterator[tuple[str, dict[str, Any]]]:
    """The name and the documentation of each command and subcommand that has the flag `readonly`."""
    rows = server.ask("COMMAND")
    for row in [*rows, *itertools.chain(*(row[9] for row in rows))]:
        if b"readonly" in row[2]:
            docs = server.ask("COMMAND", "DOCS", row[0])
            assert not resp.is_error(docs), docs
            yield row[0].decode(), as_dict(docs[1])


def requests_of(command: str, docs: dict[str, Any], kinds: list[str]) -> list[list[object]]:
    arguments = [as_dict(argument) for argument in docs.get("arguments", [])]
    keys = [kind for kind in TYPES_OF_GROUP.get(docs["group"], kinds) if kind in [*kinds, "hyperloglog"]]
    forms = (tuple(form) for key in keys for form in forms_of_all(command, arguments, key))
    return [[*command.split("|"), *form] for form in dict.fromkeys(forms)]
