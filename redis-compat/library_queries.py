"""The commands of Spring AI (commit fd3fd6ec7003) and LiteLLM (02a1809b4b79), whose own suites are not run.

They are written after those sources. The expected replies follow from the data: no real server has confirmed them.
"""

import fnmatch
import functools
import json
import shlex
import struct
from collections.abc import Sequence

from cloned_suite import ModuleSuite, Verdicts
from tests.harness import Server, resp

Step = tuple[str, str, str]  # a name, which is empty if it only prepares; a command; its reply, with * for any text
VECTORS = {"EAST": struct.pack("<2f", 1, 0), "NORTH": struct.pack("<2f", 0, 1), "NEAR_EAST": struct.pack("<2f", 24, 7)}


def document(key: str, **members: object) -> Step:
    return "", f"JSON.SET {key} $ '{json.dumps(members)}'", "OK"


def store(query: str, options: str = "") -> str:
    return f"FT.SEARCH spring-ai-index '{query}' {options} RETURN 2 vector_score year DIALECT 2"


def nearest(condition: str) -> str:
    return store(f"{condition}=>[KNN 2 @embedding $BLOB AS vector_score]", "LIMIT 0 2 PARAMS 2 BLOB EAST")


def memory(query: str) -> str:
    return f"FT.SEARCH chat-memory-idx '{query}' SORTBY timestamp ASC LIMIT 0 100 DIALECT 2"


def cached(key: str, vector: str) -> str:
    return ("FT.SEARCH litellm '(@prompt_vector:[VECTOR_RANGE $distance_threshold $vector]=>"
            f"{{$YIELD_DISTANCE_AS: vector_distance}} @litellm_cache_key:{{{key}}})' "
            "RETURN 3 vector_distance response metadata SORTBY vector_distance ASC DIALECT 2 LIMIT 0 1 "
            f"PARAMS 4 vector {vector} distance_threshold 0.19999999999999996")


RANGE = "@embedding:[VECTOR_RANGE $radius $BLOB]=>{$YIELD_DISTANCE_AS: vector_score}"
RADIUS = "PARAMS 4 radius 1.5 BLOB EAST"
FIRST, SECOND, THIRD = (f"embedding:{n} [vector_score {n} year {2020 + n}]" for n in range(3))
SPRING_AI = [
    ("create a store", "FT.CREATE spring-ai-index ON JSON PREFIX 1 embedding: SCHEMA $.content AS content TEXT "
     "WEIGHT 1.0 $.embedding AS embedding VECTOR HNSW 12 EF_RUNTIME 10 DIM 2 DISTANCE_METRIC COSINE TYPE FLOAT32 "
     "M 16 EF_CONSTRUCTION 200 $.country AS country TAG $.year AS year NUMERIC", "OK"),
    ("list indexes", "FT._LIST", "[spring-ai-index]"),
    document("embedding:0", content="Spring is a framework", embedding=[1, 0], country="BG", year=2020),
    document("embedding:1", content="The great depression", embedding=[0, 1], country="New Zealand", year=2021),
    document("embedding:2", content="A depression of great depth", embedding=[-1, 0], country="nl-BE", year=2022),
    ("nearest", nearest("*"), f"[2 {FIRST} {SECOND}]"),
    ("tag with a blank", nearest("(@country:{New Zealand})"), f"[1 {SECOND}]"),
    ("in", nearest(r"(@country:{BG | nl\-BE})"), f"[2 {FIRST} {THIRD}]"),
    ("not", nearest("(-(@country:{BG} @year:[2020 2020]))"), f"[2 {SECOND} {THIRD}]"),
    ("or", nearest("(@year:[(2021 inf] | @country:{BG} @year:[-inf (2021])"), f"[2 {FIRST} {THIRD}]"),
    ("text filter", nearest("(@content:(framework | depth))"), f"[2 {FIRST} {THIRD}]"),
    ("range", store(RANGE, RADIUS), f"[2 {FIRST} {SECOND}]"),
    ("filtered range", store(f"({RANGE} @country:{{BG}})", RADIUS), f"[1 {FIRST}]"),
    ("phrase", store('@content:"great depression"'), "[1 embedding:1 [year 2021]]"),
    *((f"any word by {scorer}", store('@content:("great depression" | great | depression)', f"SCORER {scorer}"),
       "[2 embedding:1 [year 2021] embedding:2 [year 2022]]") for scorer in ("TFIDF", "BM25STD", "DISMAX", "DOCSCORE")),
    ("count", "FT.SEARCH spring-ai-index * LIMIT 0 0 RETURN 1 id DIALECT 2", "[3]"),
    ("", "JSON.DEL embedding:0", "1"),
    ("nearest after a delete", nearest("*"), f"[2 {SECOND} {THIRD}]"),
    ("create a chat memory", "FT.CREATE chat-memory-idx ON JSON PREFIX 1 chat: SCHEMA $.content AS content TEXT "
     "$.type AS type TEXT $.conversation_id AS conversation_id TAG $.timestamp AS timestamp NUMERIC "
     "$.metadata.* AS metadata TEXT", "OK"),
    document("chat:2", type="ASSISTANT", content="Hello", conversation_id="a-1", timestamp=1700000000002, metadata={}),
    document("chat:1", type="USER", content="Hi", conversation_id="a-1", timestamp=1700000000001,
             metadata={"messageType": "USER", "priority": "high"}),
    ("conversation", memory(r"@conversation_id:{a\-1}"), '[2 chat:1 [timestamp * $ {"type":"USER"*}] chat:2 *]'),
    ("type", memory("@type:ASSISTANT"), "[1 chat:2 *]"),
    ("time", memory(r"(@timestamp:[1.700000000002E12 1.8E12] @conversation_id:{a\-1})"), "[1 chat:2 *]"),
    ("metadata", memory("@metadata:high"), "[1 chat:1 *]"),
    ("conversations", "FT.AGGREGATE chat-memory-idx * GROUPBY 1 @conversation_id REDUCE COUNT 0 AS count LIMIT 0 1000",
     "[1 [conversation_id a-1 count 2]]"),
]
LITELLM = [
    ("no index", "FT.INFO litellm", "Unknown index name"),
    ("create", "FT.CREATE litellm ON HASH PREFIX 1 litellm SCORE 1.0 SCHEMA prompt TEXT WEIGHT 1 response TEXT "
     "WEIGHT 1 inserted_at NUMERIC updated_at NUMERIC prompt_vector VECTOR FLAT 6 TYPE FLOAT32 DIM 2 "
     "DISTANCE_METRIC COSINE litellm_cache_key TAG SEPARATOR ,", "OK"),
    ("schema", "FT.INFO litellm", "*type VECTOR algorithm FLAT data_type FLOAT32 dim 2 distance_metric COSINE]*"),
    ("", "HSET litellm:1 prompt Hi response Hello inserted_at 1700000000.5 prompt_vector EAST litellm_cache_key a:b",
     "5"),
    ("same prompt", cached(r"a\:b", "EAST"), "[1 litellm:1 [vector_distance 0 response Hello]]"),
    ("similar prompt", cached(r"a\:b", "NEAR_EAST"), "[1 litellm:1 [vector_distance 0.0* response Hello]]"),
    ("other prompt", cached(r"a\:b", "NORTH"), "[0]"),
    ("other key", cached("a", "EAST"), "[0]"),
    ("", "EXPIRE litellm:1 0", "1"),
    ("expired", cached(r"a\:b", "EAST"), "[0]"),
]


def verdicts(steps: Sequence[Step], server: Server) -> Verdicts:
    with server.connect() as client:
        for name, command, pattern in steps:
            reply = resp.as_text(client.call(*(VECTORS.get(word, word) for word in shlex.split(command))))
            fault = "" if fnmatch.fnmatchcase(reply, pattern.replace("[", "[[]")) else f"{reply} for {command}"
            assert name or not fault, fault
            if name:
                yield name, fault


SUITES = {"spring-ai": ModuleSuite(None, functools.partial(verdicts, SPRING_AI)),
          "litellm": ModuleSuite(None, functools.partial(verdicts, LITELLM))}
