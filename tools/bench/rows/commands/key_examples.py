"""The examples of strings, bitmaps, HyperLogLogs, keys and scripts. example.py explains the notation."""
from ...report.figures import LEAST, Limits
from .data import (BITMAP, COLLECTIONS, COUNTER, DENSE, EXPIRING, LISTS, LONG_BITMAP, LONG_STRING, MANY_KEYS, NOTHING,
                   NUMBER_LISTS, SPARSE, STREAMS, STRING, STRINGS, TEN_LONG_STRINGS, TEN_STRINGS, TEXTS, WITH_LFU,
                   ZSETS, whole)
from .example import Data, Example, on


def string_writes(data: Data, value: str) -> list[Example]:
    return [
        *on(data, f"SET k# {value}", f"SET k# {value} EX 3600", f"SET k# {value} GET", f"SETEX k# 3600 {value}",
            f"PSETEX k# 3600000 {value}", f"GETSET k# {value}"),
        *on(data, f"SETNX new# {value}", f"SET new# {value} NX PX 30000", undo="DEL new#"),
        *on(data, "APPEND k# <10>", "GETDEL k#", f"DELEX k# IFEQ {value}", f"DELIFEQ k# {value}", undo=data.fill),
    ]


def script(data: Data, name: str, arguments: str, undo: str = "") -> list[Example]:
    return on(data, f"EVALSHA ${name}.sha {arguments}", undo=undo, before=f"SCRIPT LOAD ${name}",
              limits=Limits(0.75, 0.5))


def copies(data: Data) -> list[Example]:
    converted = Limits(1.2, 1.0) if data == STREAMS[-1] else None
    return [*on(data, "COPY k# to# REPLACE", limits=Limits(1.5, 1.0) if data == LISTS[-1] else None),
            *on(data, "DUMP k#", limits=converted),
            *on(data, "RESTORE to# 0 $reply REPLACE", before="DUMP k0", limits=converted)]


STRING_EXAMPLES = [
    *on(STRINGS, "GET k#", "GETEX k# EX 3600", "STRLEN k#", "GETRANGE k# 10 -10", "SUBSTR k# 10 49",
        "SETRANGE k# 50 <10>", "DIGEST k#"),
    *string_writes(STRING, "<100>"),
    *string_writes(LONG_STRING, "<20480>"),
    *on(COUNTER, "INCR k#", "DECR k#", "INCRBY k# 1000", "DECRBY k# 1000", "INCRBYFLOAT k# 0.1", "INCREX k# EX 3600"),
    *on(TEN_STRINGS, "MGET [k#:@]*10", "MSET [k#:@ <100>]*10", "MSETEX 10 [k#:@ <100>]*10 EX 3600"),
    *on(TEN_LONG_STRINGS, "MGET [k#:@]*10", "MSET [k#:@ <1024>]*10", "MSETEX 10 [k#:@ <1024>]*10 EX 3600"),
    *on(NOTHING, "MSETNX [k#:@ <100>]*10", "MSETNX [k#:@ <1024>]*10", undo="DEL [k#:@]*10"),
    *on(TEXTS, "LCS k# o#"),
]

BITMAP_EXAMPLES = [
    *on([BITMAP, LONG_BITMAP], "GETBIT k# 100", "SETBIT k# 100 1; SETBIT k# 100 0", "BITFIELD k# INCRBY u8 16 1",
        "BITFIELD_RO k# GET u8 16", "BITOP AND to# k# o#", "BITOP XOR to# k# o#", "BITOP NOT to# k#"),
    *on(BITMAP, "BITCOUNT k#", "BITPOS last# 1"),
    *on(LONG_BITMAP, "BITCOUNT k#", "BITPOS last# 1", limits=Limits(1.0, LEAST)),
]

HYPERLOGLOG_EXAMPLES = [
    *on([SPARSE, DENSE], "PFCOUNT k#"),
    *on([SPARSE, DENSE], "PFADD k# new:%", "PFADD k# [new:%:@]*10", "PFADD k# new:%; PFCOUNT k#",
        undo="COPY o# k# REPLACE"),
    *on(SPARSE, "PFMERGE to# k# o#", "PFCOUNT k# o#"),
    *on(DENSE, "PFMERGE to# k# o#", "PFCOUNT k# o#", limits=Limits(1.0, 0.7)),
]

KEY_EXAMPLES = [
    *on(STRING, "EXISTS k#", "TYPE k#", "TOUCH k#", "OBJECT ENCODING k#", "OBJECT IDLETIME k#", "OBJECT REFCOUNT k#"),
    *on(WITH_LFU, "OBJECT FREQ k#"),
    *on(STRINGS, "EXPIRE k# 3600", "PEXPIRE k# 3600000", "EXPIREAT k# 4000000000", "PEXPIREAT k# 4000000000000",
        undo="PERSIST k#"),
    *on(EXPIRING, "TTL k#", "PTTL k#", "EXPIRETIME k#", "PEXPIRETIME k#", "EXPIRE k# 3600"),
    *on(EXPIRING, "PERSIST k#", undo="EXPIRE k# 3600"),
    *on(STRINGS, "RENAME k# to#", "RENAMENX k# to#", undo="RENAME to# k#"),
    *on(STRINGS, "MOVE k# 1", undo="SELECT 1; MOVE k# 0; SELECT 0"),
    *on(STRINGS + COLLECTIONS, "MEMORY USAGE k#"),
    *(example for data in STRINGS + COLLECTIONS for example in copies(data)),
    *on([*STRINGS, *map(whole, COLLECTIONS)], "DEL k#", before="COPY k0 model", undo="COPY model k#"),
    *on([*STRINGS, *map(whole, ZSETS)], "UNLINK k#", before="COPY k0 model", undo="COPY model k#"),
    *on(NUMBER_LISTS[0], "SORT k# LIMIT 0 10"),
    *on(NUMBER_LISTS[1], "SORT k# LIMIT 0 10", limits=Limits(0.8, 0.5)),
    *on(NUMBER_LISTS, "SORT_RO k#"),
    *on(LISTS, "SORT k# ALPHA DESC STORE to#"),
    *on(STRING._replace(label="100 keys"), "KEYS *", "SCAN 0", "RANDOMKEY", "SWAPDB 0 1"),
    # All keys match the pattern of SCAN. Otherwise Cobnut would examine more of them than its peers.
    *on(MANY_KEYS, "KEYS key:42:01*", "KEYS *:0042", "SCAN 0 MATCH key:* COUNT 1000", limits=Limits(0.8, 0.5)),
    *on(MANY_KEYS, "RANDOMKEY", "DBSIZE", limits=Limits(1.0, LEAST)),
    *on(MANY_KEYS, "SCAN 0", "SCAN 0 COUNT 100", "SCAN 0 COUNT 100 TYPE string"),
    *on(Data("1,000 keys", "MSET [k@ <10>]*1000", pipeline_max=1), "FLUSHDB SYNC", "FLUSHALL SYNC",
        undo="MSET [k@ <10>]*1000"),
]

SCRIPT_EXAMPLES = [
    *script(Data("a lock", "SET k# <32> EX 3600", STRING.keys), "unlock", "1 k# <32>", undo="SET k# <32> EX 3600"),
    *script(NOTHING, "lock", "1 k# <32>", undo="DEL k#"),
    *script(ZSETS[0], "sliding_window", "1 k# 3600 3600 100 new", undo="ZREM k# new; ZADD k# 0 m:0000"),
    *script(COUNTER, "50_calls", "1 k#"),
    *script(NOTHING, "strings", "0 $job"),
    *script(NOTHING, "cjson", "0 $job"),
    *script(NOTHING, "cmsgpack", "0 <10>"),
    *on(NOTHING, "EVAL $one 0", "EVAL $hset_expire 1 k# <100>"),
    *on(STRINGS, "EVAL $get 1 k#", "EVAL_RO $get 1 k#", "EVALSHA $get.sha 1 k#", "EVALSHA_RO $get.sha 1 k#",
        before="SCRIPT LOAD $get"),
    *on(NOTHING, "SCRIPT LOAD $get", "SCRIPT EXISTS $get.sha", "SCRIPT SHOW $get.sha",
        "SCRIPT LOAD $sliding_window; SCRIPT FLUSH SYNC", before="SCRIPT LOAD $get"),
    *on(STRINGS, "FCALL get 1 k#", "FCALL_RO get 1 k#", before="FUNCTION LOAD REPLACE $library"),
    *on(NOTHING, "FUNCTION LIST", "FUNCTION STATS", "FUNCTION DUMP", "FUNCTION RESTORE $reply REPLACE",
        "FUNCTION LOAD REPLACE $library", "FUNCTION DELETE bench; FUNCTION LOAD $library",
        "FUNCTION FLUSH SYNC; FUNCTION LOAD $library", before="FUNCTION LOAD REPLACE $library; FUNCTION DUMP"),
]

EXAMPLES = STRING_EXAMPLES + BITMAP_EXAMPLES + HYPERLOGLOG_EXAMPLES + KEY_EXAMPLES + SCRIPT_EXAMPLES
