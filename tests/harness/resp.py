"""RESP2 and RESP3: encodes requests, and parses replies into values that keep their RESP type."""
import io
from collections.abc import Sequence
from typing import IO, Any


class Error(str):
    """An error reply, with its code."""


class Simple(bytes):
    """A simple string, as opposed to a bulk string."""


class Verbatim(bytes):
    """A verbatim string of RESP3, without its format."""


class Push(list):
    """An out-of-band message of RESP3."""


class Pairs(list):
    """A map of RESP3. It is a list of (key, value), because a key may have any type."""


class Set(list):
    """A set of RESP3."""


class NilArray:
    """RESP2's nil array, as opposed to the nil bulk string, which is None."""

    def __repr__(self) -> str:
        return "(nil array)"

    def __bool__(self) -> bool:
        return False


NIL_ARRAY = NilArray()
AGGREGATES = {b"*": list, b"~": Set, b">": Push}


class Inline(list):
    """A request that is sent as a line instead of an array. Its only element is the line."""


def encode(words: Sequence[object]) -> bytes:
    """A word that is not bytes is sent as its text."""
    if isinstance(words, Inline):
        return words[0] + b"\r\n"
    parts = [b"*%d\r\n" % len(words)]
    for word in words:
        data = word if isinstance(word, bytes) else str(word).encode()
        parts.append(b"$%d\r\n%s\r\n" % (len(data), data))
    return b"".join(parts)


def read(file: IO[bytes] | io.BufferedIOBase) -> Any:
    """The next reply. Raises ConnectionError if the stream ends first."""
    line = file.readline()
    if not line.endswith(b"\r\n"):
        raise ConnectionError(f"closed in a reply: {line!r}")
    kind, rest = line[:1], line[1:-2]
    if kind == b"$":
        return read_bulk(file, int(rest)) if int(rest) >= 0 else None
    if kind in (b":", b"("):
        return int(rest)
    if kind == b"+":
        return Simple(rest)
    if kind == b"-":
        return Error(rest.decode("latin-1"))
    if kind in (b"*", b"~", b">"):
        return AGGREGATES[kind](read(file) for _ in range(int(rest))) if int(rest) >= 0 else NIL_ARRAY
    if kind == b"%":
        return Pairs((read(file), read(file)) for _ in range(int(rest)))
    if kind == b",":
        return float(rest)
    if kind == b"#":
        return rest == b"t"
    if kind == b"_":
        return None
    if kind == b"=":
        return Verbatim(read_bulk(file, int(rest))[4:])
    if kind == b"|":  # attributes of the reply that follows
        for _ in range(2 * int(rest)):
            read(file)
        return read(file)
    raise ValueError(f"not RESP: {line!r}")


def read_bulk(file: IO[bytes] | io.BufferedIOBase, size: int) -> bytes:
    data = file.read(size + 2)
    if len(data) != size + 2:
        raise ConnectionError("closed in a bulk string")
    return data[:-2]


def is_error(reply: object, *codes: str) -> bool:
    """Whether the reply is an error that begins with one of the codes. Without codes, any error counts."""
    return isinstance(reply, Error) and reply.startswith(codes or "")


def as_text(reply: object) -> str:
    """`OK`, `1`, `None` or `[a [b c]]`, for example."""
    if isinstance(reply, bytes):
        return reply.decode("latin-1")
    return "[" + " ".join(map(as_text, reply)) + "]" if isinstance(reply, list) else str(reply)
