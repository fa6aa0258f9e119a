"""Random writes to keys of all types, of which a few are hot and most are cold. Two servers execute them alike."""
import json
import random
from collections.abc import Callable

from tests.harness import modules
from tests.harness.requests import Request

DATABASES = range(3)
HOT_KEYS, KEYS = 2, 12  # of one kind in one database
LATE_MS = 4_102_444_800_000  # the year 2100
LARGE_MEMBERS = 3000  # of 100 bytes each: above the 256 KB from which a value is copied in parts
# K and O are keys of the kind, V is a unique text, M a member, N a small number, T a deadline and D a database. The
# first write of each kind makes a key.
WRITES = {
    "string": ["SET K V", "SET K V PXAT T", "SET K V KEEPTTL", "SET K V NX", "APPEND K V", "SETRANGE K N V", "GETDEL K",
               "GETEX K PXAT T", "MSET K V O V", "SETBIT K N 1", "BITOP NOT K O"],
    "number": ["INCR K", "INCRBY K N", "SET K N", "DECR K"],
    "list": ["RPUSH K V M", "LPUSH K V", "LPOP K N", "RPOP K", "LMOVE K O LEFT RIGHT", "LREM K 1 M", "LSET K 0 V",
             "SORT K ALPHA STORE O"],
    "hash": ["HSET K M V", "HSET K M V M V", "HDEL K M", "HINCRBY K count N", "HPEXPIREAT K T FIELDS 1 M",
             "HPERSIST K FIELDS 1 M"],
    "set": ["SADD K M V", "SREM K M", "SMOVE K O M", "SUNIONSTORE K K O", "SPEXPIREAT K T MEMBERS 1 M"],
    "zset": ["ZADD K N M", "ZADD K N V", "ZINCRBY K N M", "ZREM K M", "ZPOPMIN K N", "ZPOPMAX K",
             "ZREMRANGEBYRANK K 1 2", "ZREMRANGEBYSCORE K 3 3", "ZUNIONSTORE K 2 K O", "ZPEXPIREAT K T MEMBERS 1 M"],
    "stream": ["XADD K 1-* field V", "XADD K MAXLEN 5 1-* M V", "XDEL K 1-1", "XGROUP CREATE K group 0 MKSTREAM",
               "XREADGROUP GROUP group me COUNT 2 STREAMS K >", "XACK K group 1-0 1-2"],
    "hll": ["PFADD K V M", "PFMERGE K O"],
}
MOVES = ["RENAME K O", "RENAMENX K O", "MOVE K D"]
OF_ANY_KIND = ["DEL K", "UNLINK K O", "PEXPIREAT K T", "PEXPIREAT K T", "PERSIST K", "PEXPIREAT K 1", "STICK K",
               "BLESS CLEAR K NO-EVICT", "COPY K O REPLACE", "COPY K O DB D", "TOUCH K"]
SCRIPT = "for _, words in ipairs(cjson.decode(ARGV[1])) do redis.pcall(unpack(words)) end"
LIBRARY = "#!lua name=library\nredis.register_function('version', function() return %d end)"
MEMBERS = [f"m{number}" for number in range(6)]


def key_of(kind: str, number: int) -> str:
    return f"{kind}:{number}:key"


class Load:
    """A step takes effect as a whole: it is a SELECT, and then a command, a transaction or a script."""

    def __init__(self, seed: int) -> None:
        self.dice = random.Random(seed)
        self.of_any_kind = OF_ANY_KIND + MOVES
        self.has_modules = False  # JSON documents and Bloom filters
        self.texts = 0

    def text(self) -> str:
        self.texts += 1
        return f"v{self.texts}" + "." * self.dice.choice([0, 0, 10, 70])

    def filled(self, template: str, kind: str, number: int) -> list[str]:
        dice = self.dice
        words: dict[str, Callable[[], object]] = {
            "K": lambda: key_of(kind, number), "O": lambda: key_of(kind, self.number()), "V": self.text,
            "M": lambda: dice.choice(MEMBERS), "N": lambda: dice.randrange(6),
            "T": lambda: LATE_MS + dice.randrange(1 << 30), "D": lambda: dice.choice(DATABASES)}
        return [str(words[word]()) if word in words else word for word in template.split()]

    def number(self) -> int:
        return self.dice.randrange(HOT_KEYS if self.dice.random() < 0.8 else KEYS)

    def write(self) -> list[str]:
        if self.has_modules and self.dice.random() < 0.2:
            return modules.any_write(self.dice)
        kind = self.dice.choice(list(WRITES))
        templates = self.of_any_kind if self.dice.random() < 0.25 else WRITES[kind]
        return self.filled(self.dice.choice(templates), kind, self.number())

    def select(self) -> Request:
        return ("SELECT", self.dice.choice(DATABASES))

    def swap(self) -> Request:
        return ("SWAPDB", *self.dice.sample(DATABASES, 2))

    def step(self) -> list[Request]:
        dice = self.dice
        form = dice.choices(["command", "transaction", "script", "library"], [80, 12, 7, 1])[0]
        if form == "command":
            return [self.select(), self.write()]
        if form == "library":
            return [self.select(), ("FUNCTION", "LOAD", "REPLACE", LIBRARY % self.texts)]
        writes = [self.write() for _ in range(dice.randint(1, 4))]
        if form == "script":
            return [self.select(), ("EVAL", SCRIPT, 0, json.dumps(writes))]
        queued: list[Request] = [*writes]
        if dice.random() < 0.5:
            queued.append(dice.choice([self.select(), self.swap()]))
        dice.shuffle(queued)
        return [self.select(), ("MULTI",), *queued, ("EXEC",)]

    def all_keys(self) -> list[list[Request]]:
        """Steps that write to each key, in random order."""
        steps: list[list[Request]] = [[("SELECT", database), self.filled(templates[0], kind, number)]
                                      for database in DATABASES for kind, templates in WRITES.items()
                                      for number in range(KEYS)]
        self.dice.shuffle(steps)
        return steps

    def large_value(self) -> list[Request]:
        kind = self.dice.choice(["hash", "set", "zset", "list", "string"])
        key, members = key_of(kind, self.number()), [f"{number:.<100}" for number in range(LARGE_MEMBERS)]
        pairs = [word for pair in enumerate(members) for word in pair]
        return [self.select(), {"hash": ("HSET", key, *pairs), "set": ("SADD", key, *members),
                                "zset": ("ZADD", key, *pairs), "list": ("RPUSH", key, *members),
                                "string": ("SET", key, "".join(members))}[kind]]
