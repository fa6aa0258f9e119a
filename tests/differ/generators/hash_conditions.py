"""The conditions of HSETEX. The reference must be Valkey 9.1, and gets only errors that it words as Cobnut does."""

from typing import Any

from .. import rules
from .arguments import FAR_SECONDS, Arguments
from .extended_streams import Rows, Unspoiled, Words

KEYS = [b"c1", b"c2", b"c3"]
FIELDS = [b"a", b"b", b"nx", b"xx"]


def rows(a: Arguments) -> Rows:
    key = a.own(KEYS)

    def hsetex() -> Words:
        options = [a.options([b"NX"], [b"XX"]), a.pick([[], [], [b"FNX"], [b"FXX"]]),
                   a.pick([[], [b"KEEPTTL"], [b"EXAT", b"%d" % FAR_SECONDS], [b"PXAT", b"1"]])]
        a.rng.shuffle(options)
        fields = a.rng.sample(FIELDS, a.rng.randint(1, 2))
        pairs = [word for field in fields for word in (field, b"%d" % a.rng.randrange(100))]
        return Unspoiled([b"hsetex", key(), *sum(options, []), b"FIELDS", b"%d" % len(fields), *pairs])

    return [
        (20, hsetex),
        (4, lambda: [b"hgetall", key()]),
        (4, lambda: [b"hdel", key(), a.pick(FIELDS)]),
        (4, lambda: [b"del", key()]),
        (1, lambda: [b"incr", key()]),
    ]


def hsetex_rule(words: Words, *sides: Any) -> tuple[bool, list, list]:
    """Compares the field TTLs too. Then it removes them, because Valkey cannot restore our dump of them."""
    after = [[name, *words[1:2], b"FIELDS", len(FIELDS), *FIELDS] for name in (b"HPEXPIRETIME", b"HPERSIST")]
    mine, real = (side.client.call_all([words, *after]) for side in sides)
    return rules.identical(mine, real), mine, real


RULES = {b"HSETEX": rules.Interactive(hsetex_rule)}
