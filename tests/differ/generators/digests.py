"""DIGEST, and the comparisons of SET and DELEX. The reference must be Redis 8.8."""

from .arguments import Arguments
from .extended_streams import Rows, Unspoiled, Words

KEYS = [b"d1", b"d2", b"d3"]
DIGESTS = {b"": b"2d06800538d394c2", b"v": b"f7042be43fb80714", b"123": b"404a763b3f4c8c9a"}
WRONG_LENGTHS = [b"", b"f7042be43fb8071", b"0f7042be43fb80714"]
RULES: dict[bytes, object] = {}


def rows(a: Arguments) -> Rows:
    key = a.own(KEYS)

    def value() -> bytes:
        """It is short or long, because Redis 8.8 has another limit for the encoding embstr."""
        return a.pick(list(DIGESTS)) if a.chance(0.8) else a.pick([b"-7", a.value().ljust(45)])

    def comparison() -> Words:
        if a.chance(0.3):
            return [a.word(b"IFEQ", b"IFNE"), value()]
        return [a.word(b"IFDEQ", b"IFDNE"), a.word(*DIGESTS.values(), b"z" * 16)]

    def set_if() -> Words:
        """Redis accepts NX and XX after a comparison, and replies twice to GET with a digest of a wrong length."""
        first = [a.word(b"NX", b"XX")] if a.chance(0.05) else []
        more = a.options([b"GET"], [b"KEEPTTL"], [b"EX", a.seconds()], [b"PXAT", a.unix_milliseconds()], comparison)
        return Unspoiled([b"set", key(), value(), *first, *comparison(), *more])

    return [
        (12, set_if),
        (6, lambda: [b"digest", key()]),
        (6, lambda: [b"delex", key(), *comparison()]),
        (1, lambda: [b"delex", key()]),
        (1, lambda: [b"delex", key(), a.word(b"IFDEQ", b"IFDNE", b"foo"), a.pick(WRONG_LENGTHS)]),
        (1, lambda: Unspoiled([b"set", key(), value(), a.word(b"IFDEQ", b"IFDNE"), a.pick(WRONG_LENGTHS)])),
        (4, lambda: Unspoiled([b"set", key(), value()])),
        (2, lambda: Unspoiled([b"setrange", key(), b"45", a.value()])),
        (2, lambda: [b"pexpiretime", key()]),
        (1, lambda: [b"rpush", key(), b"a"]),
    ]
