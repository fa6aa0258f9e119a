"""Idempotent producers, XNACK and XREADGROUP CLAIM. The reference must be Redis 8.8.

No reply may depend on the moment. So each stream begins far in the future, where `*` only counts up and no idempotent
id expires. CLAIM asks for an hour, and takes what is released or what XCLAIM has dated back, each to a time of its own.
"""

import itertools
from collections.abc import Callable
from typing import Any

from .. import rules
from .arguments import Arguments
from .streams import CONSUMERS, HOURS_MS

KEYS = [b"p1", b"p2"]
FUTURE_MS = 9_000_000_000_000
Words = list[bytes]
Rows = list[tuple[int, Callable[[], Words]]]


class Unspoiled(Words):
    """A request that gets no nonsense, which could make it depend on the clock."""


def entry_id(a: Arguments) -> bytes:
    return b"%d-%d" % (FUTURE_MS, a.rng.randint(0, 9)) if a.chance(0.97) else a.pick([b"x", b"+", b"0", b"1-*"])


def producer_rows(a: Arguments) -> Rows:
    key = a.own(KEYS)

    def name() -> bytes:
        return a.pick([b"a", b"b", b"7", b"\x00\xff" * 40]) if a.chance(0.97) else b""

    def idmp() -> Words:
        return [a.word(b"IDMP"), name(), name()] if a.chance(0.5) else [a.word(b"IDMPAUTO"), name()]

    def xadd() -> Words:
        options = [[b"NOMKSTREAM"], idmp()] + [idmp()] * a.chance(0.03) + [[b"MAXLEN", a.small(0, 20)]] * a.chance(0.1)
        a.rng.shuffle(options)
        pairs = [a.pick([[b"f", b"v"], [b"fv", b""], [b"12", b"x" * 300]]) for _ in range(a.rng.randint(0, 3))]
        last = b"*" if a.chance(0.95) else entry_id(a)
        return Unspoiled(itertools.chain([b"xadd", key()], *options, [last], *pairs))

    def xcfgset() -> Words:
        return [b"xcfgset", key()] + a.options([b"IDMP-DURATION", a.pick([b"0", b"100", b"86400", b"86401", b"x"])],
                                               [b"IDMP-MAXSIZE", a.pick([a.small(0, 3), b"100", b"10000", b"10001"])])

    return [
        (10, lambda: Unspoiled([b"xadd", key(), b"%d-*" % FUTURE_MS, b"f", b"v"])),
        (16, xadd),
        (3, xcfgset),
        (5, lambda: [b"xidmprecord", key(), name(), name(), entry_id(a)]),
        (1, lambda: [b"xdel", key(), entry_id(a)]),
        (6, lambda: [b"xinfo", b"stream", key()] + [b"FULL"] * a.chance(0.6)),
    ]


def group_rows(a: Arguments) -> Rows:
    key, times = a.own(KEYS), itertools.count()

    def xnack() -> Words:
        ids = a.some(lambda: entry_id(a))
        parts = [[a.word(b"IDS"), b"%d" % len(ids) if a.chance(0.95) else a.small(-1, 4), *ids],
                 a.options([b"FORCE"], [b"RETRYCOUNT", a.small(-1, 5)])]
        a.rng.shuffle(parts)
        return [b"xnack", key(), b"g", a.word(b"SILENT", b"FAIL", b"FATAL"), *parts[0], *parts[1]]

    def xreadgroup() -> Words:
        keys = a.some(key, 2)
        words = [b"xreadgroup", b"GROUP", b"g", a.pick(CONSUMERS)] + a.options([b"COUNT", a.small(-1, 4)], [b"NOACK"])
        words += [a.word(b"CLAIM"), a.pick([HOURS_MS] * 20 + [b"-1", b"x", b"%d" % FUTURE_MS])] * a.chance(0.85)
        # Redis forgets CLAIM after the first read of a history, so those come last.
        ids = sorted((a.pick([b">", b">", b">", b"0"]) for _ in keys), reverse=True)
        return Unspoiled([*words, b"STREAMS", *keys, *ids])

    def xclaim() -> Words:
        time = b"%d" % (next(times) * 7919 % 1_000_003)
        words = [b"xclaim", key(), b"g", a.pick(CONSUMERS), a.pick([b"0", HOURS_MS]), entry_id(a), b"TIME", time]
        return Unspoiled(words + a.options([b"JUSTID"]))

    return [
        (6, lambda: Unspoiled([b"xgroup", b"create", key(), b"g", b"0"])),
        (14, xnack),
        (12, xreadgroup),
        (6, xclaim),
        (1, lambda: Unspoiled([b"xautoclaim", key(), b"g", a.pick(CONSUMERS), HOURS_MS, b"0", b"COUNT", b"2"])),
        (2, lambda: [b"xack", key(), b"g", entry_id(a)]),
        (1, lambda: [b"xgroup", b"delconsumer", key(), b"g", a.pick(CONSUMERS)]),
        (2, lambda: [b"xpending", key(), b"g"]),
        (4, lambda: Unspoiled([b"xpending", key(), b"g", b"IDLE", a.pick([b"0", HOURS_MS]), b"-", b"+", b"20"])),
    ]


def rows(a: Arguments) -> Rows:
    key = a.own(KEYS)
    of_keys = [(2, lambda: [b"del", key()]), (1, lambda: [b"copy", key(), key(), b"REPLACE"]),
               (1, lambda: Unspoiled([b"setnx", key(), b"text"]))]
    return producer_rows(a) + group_rows(a) + of_keys


def with_rough_idle(reply: Any) -> Any:
    """An entry of CLAIM is id, fields, idle time and deliveries. The time counts as more or less than an hour."""
    if not isinstance(reply, (list, tuple)):
        return reply
    if len(reply) == 4 and isinstance(reply[2], int):
        return [*reply[:2], reply[2] >= int(HOURS_MS), reply[3]]
    return type(reply)(map(with_rough_idle, reply))


RULES = {b"XREADGROUP": rules.masked(with_rough_idle)}
