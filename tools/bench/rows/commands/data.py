"""The data sets of the examples.

Most sizes are those that github.com/redis/redis-benchmarks-specification uses: values of 10, 100 and 20,480 bytes,
collections of 10 and 1,000 elements, bitmaps of 50 bytes, and 10 keys in an MSET.
"""
import random

from .example import PIPELINE_MAX, Data

SMALL, LARGE = 10, 1000  # Peers keep a small hash, list, set or sorted set in one listpack, and a large one not.


def sized(label: str, fill: str) -> list[Data]:
    """Many small keys, and one large key. The texts have {n} for the size, and {half} for half of it."""
    return [Data(label.format(n=f"{n:,}"), fill.format(n=n, half=n // 2), keys, n)
            for n, keys in ((SMALL, PIPELINE_MAX), (LARGE, 1))]


def whole(data: Data) -> Data:
    """For commands that use up a key. Each operation of a pipeline needs its own."""
    return data if data.keys == PIPELINE_MAX else data._replace(keys=10, pipeline_max=10)


def places(count: int) -> str:
    """They lie in a square of one degree."""
    draw = random.Random(1).random
    return " ".join(f"{13 + draw():.5f} {52 + draw():.5f} m:{i:04d}" for i in range(count))


NOTHING = Data("", keys=PIPELINE_MAX)
STRING = Data("100 B", "SET k# <100>", PIPELINE_MAX)
LONG_STRING = Data("20 KB", "SET k# <20480>", 20, pipeline_max=20)
STRINGS = [STRING, LONG_STRING]
TEN_STRINGS = Data("100 B", "MSET [k#:@ <100>]*10", PIPELINE_MAX)
TEN_LONG_STRINGS = Data("1 KB", "MSET [k#:@ <1024>]*10", PIPELINE_MAX)
COUNTER = Data("a number", "SET k# 1000000", PIPELINE_MAX)
EXPIRING = Data("with a TTL", "SET k# <100> EX 3600", PIPELINE_MAX)
TEXTS = [Data("2 x 10 B", "MSET k# abcdefghij o# badcfehgji"), Data("2 x 200 B", "MSET k# $text o# $other_text")]
MANY_KEYS = Data("100,000 keys", "MSET [key:#:@ <10>]*1000", 100, is_kept=True)

BITMAP = Data("50 B", "MSET k# <50> o# <50>; SETBIT last# 399 1", PIPELINE_MAX)
LONG_BITMAP = Data("128 KB", "MSET k# $bits o# $other_bits; SETBIT last# 1048575 1")
SPARSE = Data("sparse", "PFADD k# [m:@]*100; PFADD o# [o:@]*100", 10)
DENSE = Data("dense", "PFADD k# [m:@]*5000; PFADD o# [o:@]*5000")

HASHES = sized("hash of {n}", "HSET k# [f:@ 1000000000]*{n}")
EXPIRING_HASHES = sized("hash of {n} with TTLs", "HSET k# [f:@ <10>]*{n}; HEXPIRE k# 3600 FIELDS {n} [f:@]*{n}")
LISTS = sized("list of {n}", "RPUSH k# [item:@]*{n}")
NUMBER_LISTS = [Data(f"list of {n:,} numbers",
                     f"RPUSH k# {' '.join(map(str, random.Random(1).sample(range(9999), n)))}")
                for n in (SMALL, LARGE)]
SETS = sized("set of {n}", "SADD k# [m:@]*{n}")
INTSET = Data("set of 100 integers", "SADD k# [1@]*100")
SET_PAIRS = sized("2 sets of {n}", "SADD k# [m:@]*{n}; SADD o# [m:@ o:@]*{half}")
ZSETS = sized("zset of {n}", "ZADD k# [@ m:@]*{n}")
FRACTION_ZSETS = sized("zset of {n} with fractions", "ZADD k# [@.137 m:@]*{n}")
LEX_ZSETS = sized("zset of {n}", "ZADD k# [0 m:@]*{n}")
ZSET_PAIRS = sized("2 zsets of {n}", "ZADD k# [@ m:@]*{n}; ZADD o# [@ m:@ @ o:@]*{half}")
PLACES = [data._replace(fill=f"GEOADD k# {places(data.elements)}") for data in sized("{n} places", "")]

STREAM_FILL = "[XADD k# 1@-1 field <100>;]*{n} XGROUP CREATE k# g 0"
STREAMS = sized("stream of {n}", STREAM_FILL)
PENDING = sized("{n} pending", STREAM_FILL + "; XREADGROUP GROUP g c STREAMS k# >")
COLLECTIONS = [*HASHES, *LISTS, *SETS, *ZSETS, *STREAMS]

WITH_LFU = STRING._replace(options=("--maxmemory-policy", "allkeys-lfu"))
CLUSTER_OPTIONS = ("--cluster-enabled", "yes")
CLUSTER = Data("cluster of one node", "MSET [{a}@ <10>]*100", options=CLUSTER_OPTIONS)  # all in slot 15495
