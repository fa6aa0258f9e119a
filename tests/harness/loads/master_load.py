"""Random requests for a master: all types, transactions, scripts, functions and blocking commands."""
import random
from collections.abc import Callable

from tests.differ import generators
from tests.harness import modules

Words = list[bytes]
DATABASES = [0, 0, 0, 0, 1, 2, 9, 15]
TYPES = [name for name in generators.TYPES if name != "server"]
# They end the connection, or are for the test itself. FLUSHALL and FLUSHDB come too often otherwise.
LEFT_OUT = (b"QUIT", b"SHUTDOWN", b"DEBUG", b"FLUSHALL", b"FLUSHDB", b"WAIT")
TOO_LATE = b"281474976710656"  # as a deadline of a field
ODD_KEYS = [b"\x00\r\n\xff", b"*1\r\n$4\r\nPING\r\n", b"key with blanks", b"\xf0\x9f\x8c\xb0", b"k" * 300]

# Runs many commands: before the words of each stands how many there are.
SCRIPT = b"""local at = 1
while ARGV[at] do
  local many = tonumber(ARGV[at])
  redis.pcall(unpack(ARGV, at + 1, at + many))
  at = at + many + 1
end"""
LIBRARY = b"#!lua name=lib%d\nredis.register_function('run%d', function(KEYS, ARGV)\n%s -- %d\nend)"

# What the differential tester does not ask for: times that run out, large values, ids of the clock. K is any key, and
# H, S, Z, X, L one of that type; T are milliseconds, F is a field or a member, V a value, W a large one under a key B.
CHANGES = """SET K V PX T|PEXPIRE K T|PEXPIRE K T GT|GETEX K PX T|PSETEX K T V|RESTORE K 0 x|COPY K K REPLACE
SETRANGE B 70000 V|BITFIELD K SET u8 9 200 INCRBY i5 3 7
HPEXPIRE H T FIELDS 2 F F|HPEXPIRE H T FIELDS 1 F|HPEXPIRE H T NX FIELDS 1 F|HPERSIST H FIELDS 1 F
HSETEX H PX T FIELDS 1 F V|HGETEX H PX T FIELDS 1 F|HGETDEL H FIELDS 1 F
HINCRBY H F 1|HINCRBYFLOAT H F 0.1|HSETNX H F V|HSET H F V F 7|HDEL H F
SPEXPIRE S T MEMBERS 2 F F|SPEXPIRE S T MEMBERS 1 F|SADD S F F F|SREM S F|SMOVE S S F|SPOP S 2|SINTERSTORE S S S
ZPEXPIRE Z T MEMBERS 2 F F|ZPEXPIRE Z T MEMBERS 1 F|ZADD Z 1 F 2 F|ZADD Z INCR 0.1 F|ZINCRBY Z 0.1 F|ZADD Z XX GT CH 5 F
ZPOPMIN Z 2|ZRANGESTORE Z Z 0 -1|ZUNIONSTORE Z 2 Z S|SORT S BY nosort STORE L|INCRBYFLOAT K 0.1|SPOP S|RPOPLPUSH L L
XADD X * F V|XADD X MAXLEN ~ 20 * F V F V|XREADGROUP GROUP g1 c1 COUNT 2 STREAMS X >
XREADGROUP GROUP g2 c3 NOACK STREAMS X >|XAUTOCLAIM X g1 c2 0 0 COUNT 2|XGROUP CREATE X g1 0 MKSTREAM
XGROUP CREATE X g2 $|XTRIM X MAXLEN 10|XGROUP DESTROY X g2
SET B W|APPEND B W|RPUSH L W|HSET H F W|SADD S W|LPUSH L F F F F|LTRIM L 0 50|DEL B|DEL K K|UNLINK K|RENAME K K|MOVE K 1
PUBLISH news V|SPUBLISH news V|FUNCTION DELETE lib1|SCRIPT FLUSH|SWAPDB 0 1|FLUSHDB
PFADD hll1 F F V|PFMERGE hll2 hll1|PFCOUNT hll1 hll2|PFCOUNT hll1|GEOADD Z 13 38 F
GEOSEARCHSTORE Z Z FROMMEMBER F BYRADIUS 9 km"""
# What clients wait for; others write to the same keys.
WAITS = """BLPOP L L 0.05|BRPOP L 0.05|BLMOVE L L LEFT RIGHT 0.05|BRPOPLPUSH L L 0.05|BLMPOP 0.05 2 L L LEFT COUNT 3
BZPOPMIN Z Z 0.05|BZPOPMAX Z 0.05|BZMPOP 0.05 2 Z Z MIN COUNT 2|XREAD BLOCK 50 STREAMS X $
XREADGROUP GROUP g1 c1 BLOCK 50 STREAMS X >|XREADGROUP GROUP g1 c9 BLOCK 50 COUNT 1 STREAMS X >|WAIT 1 50"""


def rows(text: str) -> list[Words]:
    return [line.encode().split(b" ") for line in text.replace("\n", "|").split("|")]


def is_not_sent(words: Words) -> bool:
    """Whether it changes something that Redis and Valkey do not tell their replicas. XREADGROUP counts once more what a
    consumer got before, and BITFIELD with OVERFLOW FAIL makes a string longer, even if it then writes nothing."""
    upper = [word.upper() for word in words]
    if upper[0] == b"BITFIELD" and b"FAIL" in upper:
        return True
    if upper[0] != b"XREADGROUP" or b"STREAMS" not in upper:
        return False
    streams = words[upper.index(b"STREAMS") + 1:]
    return any(position != b">" for position in streams[len(streams) // 2:])


class Requests:
    """The random requests of one client, of commands that the server has. `all_sent`: whether it sends every change."""

    def __init__(self, chance: random.Random, documents: list[object], commands: set[bytes], all_sent: bool) -> None:
        self.chance = chance
        self.commands = commands
        self.all_sent = all_sent
        self.generator = generators.Generator(chance, TYPES, documents)
        self.generator.arguments.all_keys = self.generator.arguments.all_keys + ODD_KEYS
        self.changes = [words for words in rows(CHANGES) if words[0] in commands]
        self.waits = rows(WAITS)
        self.not_taken: set[bytes] = set()  # names of commands that a replica does not take as they are
        self.renamed: dict[bytes, bytes] = {}  # keys that are in maps
        self.has_modules = False

    def add_modules(self) -> None:
        """Some requests write JSON documents and Bloom filters, and the others meet those keys."""
        self.has_modules = True
        self.generator.arguments.all_keys += modules.all_keys()

    def filled(self, words: Words) -> Words:
        chance, types = self.chance, generators.TYPES
        makers: dict[bytes, Callable[[], bytes]] = {
            b"K": self.generator.arguments.key, b"F": self.generator.arguments.element,
            b"V": self.generator.arguments.value, b"T": lambda: b"%d" % chance.choice([1, 5, 50, 500, 3000, 100_000]),
            b"B": lambda: b"big%d" % chance.randrange(3),
            b"W": lambda: chance.randbytes(chance.choice([9000, 300_000])),
            b"H": lambda: chance.choice(types["hash"].KEYS), b"S": lambda: chance.choice(types["set"].KEYS),
            b"Z": lambda: chance.choice(types["zset"].KEYS), b"X": lambda: chance.choice(types["stream"].KEYS),
            b"L": lambda: chance.choice(types["list"].KEYS)}
        return [makers[word]() if word in makers else word for word in words]

    def one(self) -> Words:
        if self.has_modules and self.chance.random() < 0.25:
            return self.in_maps([word.encode() for word in modules.any_write(self.chance)])
        while True:
            own = self.chance.random() < 0.4
            words = self.filled(self.chance.choice(self.changes)) if own else self.generator.next()
            if type(words) is list and not self.left_out(words):
                return self.in_maps(words)

    def in_maps(self, words: Words) -> Words:
        return [self.renamed.get(word, word) for word in words]

    def left_out(self, words: Words) -> bool:
        name = words[0].upper()
        if name.startswith(b"PF") and not set(words[1:2]) <= set(generators.hyperloglogs.PRIVATE):
            return True  # others would change the bytes of its value, of which there are many forms
        if name in LEFT_OUT or name in self.not_taken or name not in self.commands:
            return True
        if not self.all_sent and is_not_sent(words):
            return True
        return name.startswith(b"H") and TOO_LATE in words

    def batch(self) -> list[Words]:
        chance = self.chance
        requests = [self.one() for _ in range(chance.choice([1, 1, 5, 30]))]
        form = chance.random()
        if form < 0.2:
            if chance.random() < 0.2:
                requests.insert(1, [b"SELECT", b"%d" % chance.choice(DATABASES)])
            requests = [[b"MULTI"], *requests, [b"EXEC"]]
        elif form < 0.4:
            arguments = [word for words in requests for word in (b"%d" % len(words), *words)]
            number = chance.randrange(3)
            if form < 0.3:
                requests = [[b"EVAL", SCRIPT, b"0", *arguments]]
            else:
                library = LIBRARY % (number, number, SCRIPT, chance.randrange(5))
                requests = [[b"FUNCTION", b"LOAD", b"REPLACE", library],
                            [b"FCALL", b"run%d" % number, b"0", *arguments]]
        return [[b"SELECT", b"%d" % chance.choice(DATABASES)], *requests]

    def waiting(self) -> list[Words]:
        return [[b"SELECT", b"%d" % self.chance.choice(DATABASES)],
                self.in_maps(self.filled(self.chance.choice(self.waits)))]
