"""The examples of collections. example.py explains the notation. A blocking command always finds an element."""
from ...report.figures import Limits
from .data import (EXPIRING_HASHES, FRACTION_ZSETS, HASHES, INTSET, LEX_ZSETS, LISTS, NOTHING, PENDING, PLACES,
                   SET_PAIRS, SETS, STREAMS, ZSET_PAIRS, ZSETS, whole)
from .example import Data, Example, on


def refilled(data: list[Data], *requests: str) -> list[Example]:
    """For changes that no single command undoes. All keys are built again after each pipeline."""
    return [example._replace(is_refilled=True) for example in on(data, *requests)]


HASH_EXAMPLES = [
    *on(HASHES, "HGET k# f:%", "HMGET k# [f:@]*5", "HEXISTS k# f:%", "HSTRLEN k# f:%", "HLEN k#", "HGETALL k#",
        "HKEYS k#", "HVALS k#", "HRANDFIELD k#", "HRANDFIELD k# 5 WITHVALUES", "HSCAN k# 0 COUNT 100",
        "HSET k# f:% <10>", "HMSET k# [f:@ <10>]*5", "HINCRBY k# f:% 1", "HINCRBYFLOAT k# f:% 0.5"),
    *on(HASHES, "HSETNX k# new:% <10>", undo="HDEL k# new:%"),
    *on(HASHES, "HDEL k# f:%", "HGETDEL k# FIELDS 1 f:%", undo="HSET k# f:% 1000000000"),
    *on(NOTHING, "HSET new# [f:@ <100>]*5", "HSET new# [f:@ <10>]*50", undo="DEL new#"),
    *on(EXPIRING_HASHES, "HTTL k# FIELDS 5 [f:@]*5", "HPTTL k# FIELDS 1 f:%", "HEXPIRETIME k# FIELDS 1 f:%",
        "HPEXPIRETIME k# FIELDS 1 f:%"),
    *on(EXPIRING_HASHES, "HEXPIRE k# 7200 FIELDS 1 f:%", "HPEXPIRE k# 7200000 FIELDS 1 f:%",
        "HEXPIREAT k# 4000000000 FIELDS 1 f:%", "HPEXPIREAT k# 4000000000000 FIELDS 1 f:%", "HPERSIST k# FIELDS 1 f:%",
        "HGETEX k# EX 7200 FIELDS 1 f:%", "HSETEX k# EX 7200 FIELDS 1 f:% <10>", undo="HEXPIRE k# 3600 FIELDS 1 f:%"),
]

LIST_EXAMPLES = [
    *on(LISTS, "LLEN k#", "LRANGE k# 0 -1", "LPOS k# item:%", "LMOVE k# k# LEFT RIGHT", "BLMOVE k# k# LEFT RIGHT 1"),
    *on(LISTS[0], "LINDEX k# 5", "LSET k# 5 <10>"),
    *on(LISTS[1], "LINDEX k# 500", "LSET k# 500 <10>"),
    *on(LISTS, "LPUSH k# <10>", "LPUSHX k# <10>", "LPUSH k# <1024>", undo="LPOP k#"),
    *on(LISTS, "RPUSH k# <10>", "RPUSHX k# <10>", undo="RPOP k#"),
    *on(LISTS, "LPOP k#", "BLPOP k# 1", "LMPOP 1 k# LEFT", "BLMPOP 1 1 k# LEFT", "LTRIM k# 1 -1", undo="RPUSH k# <10>"),
    *on(LISTS, "RPOP k#", "BRPOP k# 1", undo="LPUSH k# <10>"),
    *on(LISTS, "RPOPLPUSH k# to#", "BRPOPLPUSH k# to# 1", undo="RPOPLPUSH to# k#"),
    *refilled(LISTS, "LINSERT k# BEFORE item:% <10>", "LREM k# 1 item:%"),
]

SET_EXAMPLES = [
    *on(SETS, "SCARD k#", "SISMEMBER k# m:%", "SMISMEMBER k# [m:@]*5", "SMEMBERS k#", "SRANDMEMBER k#",
        "SRANDMEMBER k# 5", "SSCAN k# 0 COUNT 100"),
    *on(SETS, "SADD k# new:%", undo="SREM k# new:%"),
    *on(SETS, "SREM k# m:%", undo="SADD k# m:%"),
    *on(SETS, "SMOVE k# to# m:%", undo="SMOVE to# k# m:%"),
    *refilled(SETS, "SPOP k#"),
    *on(INTSET, "SISMEMBER k# 1%", "SMEMBERS k#"),
    *on(NOTHING, "SADD new# [1@]*100", undo="DEL new#"),
    *on(SET_PAIRS, "SINTER k# o#", "SUNION k# o#", "SDIFF k# o#", "SINTERCARD 2 k# o#", "SINTERSTORE to# k# o#",
        "SUNIONSTORE to# k# o#", "SDIFFSTORE to# k# o#"),
]

ZSET_EXAMPLES = [
    *on(ZSETS, "ZCARD k#", "ZSCORE k# m:%", "ZMSCORE k# [m:@]*5", "ZRANK k# m:%", "ZREVRANK k# m:%", "ZCOUNT k# % +inf",
        "ZRANGE k# 0 -1", "ZREVRANGE k# 0 9 WITHSCORES", "ZRANGEBYSCORE k# % +inf LIMIT 0 100",
        "ZREVRANGEBYSCORE k# % -inf LIMIT 0 100", "ZRANGESTORE to# k# 0 -1", "ZRANDMEMBER k#",
        "ZRANDMEMBER k# 5 WITHSCORES", "ZSCAN k# 0 COUNT 100"),
    *on(FRACTION_ZSETS, "ZRANGE k# 0 -1 WITHSCORES"),
    *on(ZSETS, "ZADD k# % new:%", undo="ZREM k# new:%"),
    *on(NOTHING, "ZADD new# [@.137 m:@]*10", "ZADD new# [@.137 m:@]*100", undo="DEL new#"),
    *on(ZSETS, "ZINCRBY k# 3 m:%", "ZREM k# m:%", "ZREMRANGEBYSCORE k# % %", undo="ZADD k# % m:%"),
    *refilled(ZSETS, "ZPOPMIN k#", "ZPOPMAX k#", "BZPOPMIN k# 1", "BZPOPMAX k# 1", "ZMPOP 1 k# MIN",
              "BZMPOP 1 1 k# MIN", "ZREMRANGEBYRANK k# 2 4"),
    *on(LEX_ZSETS, "ZLEXCOUNT k# [m:% +", "ZRANGEBYLEX k# [m:% + LIMIT 0 100", "ZREVRANGEBYLEX k# [m:% - LIMIT 0 100"),
    *on(LEX_ZSETS, "ZREMRANGEBYLEX k# [m:% [m:%", undo="ZADD k# 0 m:%"),
    *on(ZSET_PAIRS, "ZINTER 2 k# o#", "ZUNION 2 k# o# WITHSCORES", "ZDIFF 2 k# o#", "ZINTERCARD 2 k# o#",
        "ZINTERSTORE to# 2 k# o#", "ZDIFFSTORE to# 2 k# o#"),
    *on(ZSET_PAIRS[0], "ZUNIONSTORE to# 2 k# o#"),
    *on(ZSET_PAIRS[1], "ZUNIONSTORE to# 2 k# o#", limits=Limits(0.8, 0.5)),
]

GEO_EXAMPLES = [
    *on(PLACES, "GEOADD k# 13.% 52.5 new:%", undo="ZREM k# new:%"),
    *on(PLACES, "GEOPOS k# m:%", "GEOHASH k# m:%", "GEODIST k# m:0001 m:%", "GEORADIUS k# 13.5 52.5 20 km WITHDIST",
        "GEORADIUS_RO k# 13.5 52.5 20 km", "GEORADIUSBYMEMBER k# m:% 20 km ASC COUNT 10",
        "GEORADIUSBYMEMBER_RO k# m:% 20 km", "GEOSEARCH k# FROMLONLAT 13.5 52.5 BYRADIUS 20 km WITHCOORD",
        "GEOSEARCH k# FROMLONLAT 13.5 52.5 BYBOX 40 40 km", "GEOSEARCHSTORE to# k# FROMMEMBER m:% BYRADIUS 20 km"),
]

STREAM_EXAMPLES = [
    *on(STREAMS, "XLEN k#", "XRANGE k# - + COUNT 100", "XREVRANGE k# + - COUNT 100", "XREAD COUNT 5 STREAMS k# 1%-0",
        "XSETID k# 20000-0", "XGROUP SETID k# g 1%-1", "XCFGSET k# IDMP-MAXSIZE 50; XCFGSET k# IDMP-MAXSIZE 60"),
    *on(STREAMS[1], "XADD k# MAXLEN ~ 1000 * [f:@ <100>]*5"),
    *refilled(STREAMS, "XADD k# * field <100>", "XDEL k# 1%-1", "XDELEX k# IDS 1 1%-1",
              "XIDMPRECORD k# producer id:% 1%-1", "XREADGROUP GROUP g c COUNT 5 STREAMS k# >"),
    *refilled(list(map(whole, STREAMS)), "XTRIM k# MAXLEN 5"),
    *on(STREAMS, "XGROUP CREATE k# new $; XGROUP DESTROY k# new",
        "XGROUP CREATECONSUMER k# g new; XGROUP DELCONSUMER k# g new"),
    *on(PENDING, "XPENDING k# g", "XPENDING k# g - + 100", "XINFO STREAM k#", "XINFO GROUPS k#",
        "XINFO CONSUMERS k# g"),
    *on(PENDING, "XACK k# g 1%-1", "XNACK k# g FAIL IDS 1 1%-1", "XCLAIM k# g other 0 1%-1",
        "XAUTOCLAIM k# g other 0 1%-1 COUNT 1", undo="XCLAIM k# g c 0 1%-1 FORCE JUSTID"),
    *refilled(PENDING, "XACKDEL k# g IDS 1 1%-1"),
]

EXAMPLES = HASH_EXAMPLES + LIST_EXAMPLES + SET_EXAMPLES + ZSET_EXAMPLES + GEO_EXAMPLES + STREAM_EXAMPLES
