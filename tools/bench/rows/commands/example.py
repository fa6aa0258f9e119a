"""An example of a command, and the notation of its requests.

    a; b         two requests, which count as one operation
    [m:@]*10     ten times the words in brackets; @ counts from 0, with four digits
    <100>        a value of 100 bytes
    k#           a key of the data set: each operation of a pipeline takes the next one
    m:%          an element of that key, with four digits: each operation takes another one
    $lock        one of words.WORDS, such as a script
    $reply       this server's reply to the last request of `before`, or the first element of that reply
"""
import functools
import re
from collections.abc import Container, Mapping
from typing import NamedTuple

from tests.harness import resp

from ...report.figures import Limits
from .words import WORDS

PIPELINE_MAX = 100
ELEMENT_STRIDE = 37  # has no factor in common with a size, so a pipeline spreads over distinct elements


class Data(NamedTuple):
    label: str
    fill: str = ""  # runs once for each key
    keys: int = 1
    elements: int = PIPELINE_MAX  # in each key
    pipeline_max: int = PIPELINE_MAX
    options: tuple[str, ...] = ()  # for a server of its own
    is_kept: bool = False  # It is slow to load and no example changes it, so it serves several.


class Example(NamedTuple):
    request: str
    data: Data
    undo: str = ""  # runs unmeasured after each pipeline, so that the next one has the same work
    before: str = ""  # runs once, on the connection that is measured
    limits: Limits | None = None
    is_refilled: bool = False  # in place of `undo`, the data set is loaded again

    @property
    def name(self) -> str:
        return f"{self.request} ({self.data.label})" if self.data.label else self.request

    def commands(self, known: Container[str]) -> set[str]:
        """What it measures, in the spelling of COMMAND LIST. `known` tells a subcommand from an argument."""
        requests = split(self.request.lower())
        return {name if (name := "|".join(words[:2])) in known else words[0] for words in requests}


def on(data: Data | list[Data], *requests: str, undo: str = "", before: str = "",
       limits: Limits | None = None) -> list[Example]:
    """Each request on each data set."""
    return [Example(request, each, undo, before, limits)
            for each in (data if isinstance(data, list) else [data]) for request in requests]


@functools.lru_cache(maxsize=8)
def expanded(text: str) -> str:
    def repeated(found: re.Match[str]) -> str:
        return " ".join(found[1].replace("@", f"{i:04d}") for i in range(int(found[2])))

    return re.sub(r"<(\d+)>", lambda found: "x" * int(found[1]), re.sub(r"\[([^]]*)\]\*(\d+)", repeated, text))


def split(text: str, key: int = 0, element: int = 0) -> list[list[str]]:
    requests = expanded(text).replace("#", str(key)).replace("%", f"{element:04d}").split(";")
    return [words for request in requests if (words := request.split())]


@functools.lru_cache(maxsize=16)
def encoded(text: str, data: Data, operations: int, reply: bytes = b"") -> bytes:
    named: Mapping[str, object] = {**WORDS, "$reply": reply}
    return b"".join(resp.encode([named.get(word, word) for word in words]) for i in range(operations)
                    for words in split(text, i % data.keys, i * ELEMENT_STRIDE % data.elements))
