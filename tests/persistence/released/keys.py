"""The keys that a release writes into its samples, and the questions that show them whole."""
from typing import NamedTuple

from tests.harness import Client

LONG = "x" * 100  # too long for a small collection
LATE = 4102444800000  # a Unix time in ms that no test will see
LIBRARY = "#!lua name=lib\nredis.register_function('f', function() return 8 end)"


class Feature(NamedTuple):
    since: str  # the first release that has it
    writes: str  # these come before a compaction
    changes: str  # these come after it
    questions: str  # what `questions_about_keys` does not ask


FEATURES = [
    Feature("0.1.0-format1", f"""
        SET text value; SET number 41; SET late x PXAT {LATE}; SET spared x; BLESS SET spared NO-EVICT;
        SETBIT bits 70 1; PFADD counted a b c; RPUSH list a b 3; RPUSH chain {LONG} b; PEXPIREAT chain {LATE + 1};
        HSET hash f 1 g 2; HSET table f {LONG} g 2; HPEXPIREAT table {LATE + 2} FIELDS 1 g;
        SADD numbers 1 2 3; SADD few a b; SADD many {LONG} b; SPEXPIREAT many {LATE + 3} MEMBERS 1 b;
        ZADD ranks 1.5 m 2 n; ZADD tree 1 {LONG} -inf b; ZPEXPIREAT tree {LATE + 4} MEMBERS 1 b;
        XADD stream 1-1 f v; XADD stream 2-1 f w g x; XADD stream 3-1 f y; XDEL stream 3-1;
        XGROUP CREATE stream group 0; XREADGROUP GROUP group me COUNT 2 STREAMS stream >;
        SET gone x; SELECT 3; SET other database; SELECT 0""", f"""
        APPEND text s; INCR number; PEXPIREAT number {LATE + 5}; PFADD counted d; LPUSH list z; HINCRBY hash f 4;
        SREM numbers 2; ZINCRBY ranks 2 m; XACK stream group 1-1; DEL gone; RENAME few some""",
            "FCALL f 0; BLESS GET spared; PFCOUNT counted; XPENDING stream group"),
    Feature("0.3.0", """
        JSON.SET doc $ {"a":[1,2.5,"x"],"b":true}; BF.INSERT filter CAPACITY 2 ITEMS a b c; HSET nut:1 t hazel;
        FT.CREATE nuts PREFIX 1 nut: SCHEMA t TEXT""", "JSON.TOGGLE doc $.b; BF.ADD filter d",
            "BF.MEXISTS filter a b c d e; BF.CARD filter; FT._LIST"),
    # A producer is forgotten some time after its entry's id, so the ids lie in the future.
    Feature("0.4.0", """
        XADD jobs 9000000000000-1 f v; XADD jobs IDMP p a * f v; XGROUP CREATE jobs g 0""",
            "XNACK jobs g FAIL IDS 1 9000000000000-1 FORCE", "XPENDING jobs g - + 9; XADD jobs IDMP p a * f v"),
    Feature("0.6.0", "FT.SUGADD words Hello 2 PAYLOAD greeting; FT.SYNUPDATE nuts g hazel", "FT.SUGADD words hero 1",
            "FT.SUGGET words he WITHSCORES WITHPAYLOADS; FT.SYNDUMP nuts"),
]

READS = {"string": "GET {}", "list": "LRANGE {} 0 -1", "zset": "ZRANGE {} 0 -1 WITHSCORES", "stream": "XRANGE {} - +",
         "ReJSON-RL": "JSON.GET {}"}


def questions_about(client: Client, key: str) -> list[str]:
    """No answer depends on the order in which a server keeps the members."""
    def counted(request: str) -> tuple[int, str]:
        names = sorted(name.decode() for name in client.call(*request.split()))
        return len(names), " ".join(names)

    kind = client.text(f"TYPE {key}")
    questions = [f"TYPE {key}", f"PEXPIRETIME {key}", *([READS[kind].format(key)] if kind in READS else [])]
    if key == "counted":  # PFCOUNT writes its result into the string
        questions.pop()
    elif kind == "hash":
        count, fields = counted(f"HKEYS {key}")
        questions += [f"HLEN {key}", f"HMGET {key} {fields}", f"HPEXPIRETIME {key} FIELDS {count} {fields}"]
    elif kind == "set":
        count, members = counted(f"SMEMBERS {key}")
        questions += [f"SCARD {key}", f"SMISMEMBER {key} {members}", f"SPEXPIRETIME {key} MEMBERS {count} {members}"]
    elif kind == "zset":
        count, members = counted(f"ZRANGE {key} 0 -1")
        questions.append(f"ZPEXPIRETIME {key} MEMBERS {count} {members}")
    return questions


def questions_about_keys(client: Client) -> list[str]:
    """They show each key of the selected database, with its value and its TTLs."""
    keys = sorted(key.decode() for key in client.call("KEYS", "*"))
    return ["DBSIZE", *(question for key in keys for question in questions_about(client, key))]
