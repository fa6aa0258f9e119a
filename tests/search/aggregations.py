"""What aggregations return, and which keys they use, on one server and in a cluster."""
import math
import struct
from collections.abc import Sequence
from typing import Any

from tests.harness import HOST, Client
from tests.harness.fixtures.maps import NO_MAPS
from tests.harness.marks import long, smoke, unsanitized
from tests.harness.migrations import moves
from tests.harness.requests import lines, run, script
from tests.harness.slots import SLOTS

from .clusters import KEYS, MOVING, with_index, write
from .fixture import CREATE, SearchFixture, fill

WITH_VECTORS = f"{CREATE} v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2"
COUNT = "FT.AGGREGATE i * GROUPBY 0 REDUCE COUNT 0 AS count"
REDUCERS = ("COUNT 0", "SUM 1 n", "MIN 1 n", "MAX 1 n", "AVG 1 n", "STDDEV 1 n", "QUANTILE 2 n 0.9", "TOLIST 1 text",
            "COUNT_DISTINCT 1 text", "FIRST_VALUE 4 __key BY n DESC")
PIPELINES = [
    "* GROUPBY 1 @tag " + " ".join(f"REDUCE {reducer}" for reducer in REDUCERS),
    "* LOAD 1 n APPLY @n%50 AS m GROUPBY 2 @m @tag REDUCE COUNT 0 AS c GROUPBY 1 @c REDUCE SUM 1 m",
    "@n:[9 99] LOAD * FILTER @n%3 SORTBY 3 @text DESC @n LIMIT 3 4",
    "* LOAD 1 @__key SORTBY 2 @n DESC",
    "@n:[-2 -1] GROUPBY 1 @tag",
    "*=>[KNN 3 @v $v] GROUPBY 0 REDUCE TOLIST 1 n PARAMS 2 v aa DIALECT 2",
]


def documents(count: int) -> list[Sequence[object]]:
    return [("HSET", f"d:{n}", "n", n, "tag", f"t{n % 3}", "text", n * n % 7, "v", struct.pack("2b", n % 100, n // 100))
            for n in range(count)]


def words_of(pipeline: str) -> list[str]:
    end = pipeline.find("]") + 1 or 1
    return ["FT.AGGREGATE", "i", pipeline[:end], *pipeline[end:].split()]


def is_close(one: Any, other: Any) -> bool:
    """The order of a sum may change its last digit."""
    if isinstance(one, list):
        return len(one) == len(other) and all(map(is_close, one, other))
    return one == other or math.isclose(float(one), float(other))


def check_like_one_server(fixture: SearchFixture, nodes: Sequence[Any]) -> None:
    _, alone = fixture.node()
    run(alone, [WITH_VECTORS.split(), *documents(200)])
    nodes[0].order(*WITH_VECTORS.split())
    write(nodes[0], documents(200))
    for words in map(words_of, PIPELINES):
        for client in map(fixture.connect, nodes):
            assert is_close(reply := run(client, [words]), run(alone, [words])), (words, reply)


def test_aggregations_in_cluster(fixture: SearchFixture) -> None:
    """the parts of two masters give what one server gives"""
    check_like_one_server(fixture, fixture.cluster([NO_MAPS] * 2))


@long
def test_aggregations_beside_previous_release(fixture: SearchFixture) -> None:
    """a master beside one of --old-binary aggregates as one server does"""
    fixture.programs = [fixture.binary, fixture.old_release()]
    nodes = fixture.form_groups([range(SLOTS // 2), range(SLOTS // 2, SLOTS)], [])
    check_like_one_server(fixture, nodes)


@unsanitized
def test_sum_without_numbers(fixture: SearchFixture) -> None:
    """a group without numbers has no sum, and a master without numbers does not spoil that of the others"""
    nodes = with_index(fixture, 2)
    amounts = {"absent": ("other", "1"), "words": ("x", "many"), "zero": ("x", "0"), "sparse": ("other", "1")}
    write(nodes[0], [("HSET", f"d:{tag}{n}", "tag", tag, *fields) for tag, fields in amounts.items() for n in range(8)])
    write(nodes[0], [("HSET", "d:sparse0", "x", 5)])
    for node in nodes:
        node.client().expect("FT.AGGREGATE i -@tag:{all} LOAD 1 @x GROUPBY 1 @tag REDUCE SUM 1 @x AS sum",
                             "[4 [tag absent sum nan] [tag sparse sum 5] [tag words sum nan] [tag zero sum 0]]")


@unsanitized
def test_hybrid_sort_fields(fixture: SearchFixture) -> None:
    """a row of FT.HYBRID does not get the fields that only SORTBY names"""
    start = "FT.HYBRID h SEARCH nut VSIM @v a"
    script(fixture.node()[1], f"""
        FT.CREATE h SCHEMA t TEXT p NUMERIC s TAG SORTABLE v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2 -> OK
        HSET one t nut p 1 s a v a -> 4
        HSET two t nut p 2 s B v b -> 4
        {start} COMBINE RRF 2 CONSTANT 0 SORTBY 2 @p DESC -> *[[__key two __score 1] [__key one __score 2]]*
        {start} LOAD 1 @__key SORTBY 2 @s DESC -> *[[__key two] [__key one]]*
        {start} LOAD 1 @p SORTBY 2 @p DESC -> *[[p 2] [p 1]]*
        {start} LOAD 1 @__key SORTBY 2 @p DESC APPLY @p*2 AS p -> *[[__key two p 4] [__key one p 2]]*
        FT.AGGREGATE h nut SORTBY 2 @p DESC -> [2 [p 2] [p 1]]""")


def test_aggregation_during_migrate(fixture: SearchFixture) -> None:
    """a key that is on two masters counts once"""
    source, target = with_index(fixture, 2)
    target.order("CLUSTER", "SETSLOT", moves.SLOTS[0], "IMPORTING", source.id)
    source.order("CLUSTER", "SETSLOT", moves.SLOTS[0], "MIGRATING", target.id)
    source.order("MIGRATE", HOST, target.port, MOVING[0], 0, 60_000, "COPY")
    for node in (source, target):
        fixture.connect(node).expect(COUNT, f"[1 [count {len(KEYS)}]]")


def check_uses(clients: Sequence[Client]) -> None:
    def used_by(line: str) -> list[int]:
        for client, key in keys:
            run(client, [("RESTORE", key, 0, client.call("DUMP", key), "REPLACE", "IDLETIME", 5000)])
        replies.extend(run(clients[0], lines(line)))
        return sorted(int(key[2:]) for client, key in keys if client.call("OBJECT", "IDLETIME", key) < 2000)

    def check(line: str, numbers: list[int]) -> None:
        assert (used := used_by(line)) == numbers, (line, used)

    keys = [(client, key) for client in clients for key in client.call("KEYS", "*")]
    replies: list[Any] = []
    check(COUNT, [])
    check("FT.AGGREGATE i * GROUPBY 1 @tag REDUCE SUM 1 @n", [])
    check("FT.AGGREGATE i * LOAD 1 n FILTER @n>3", [4, 5, 6, 7])
    check("FT.AGGREGATE i * SORTBY 1 @n LIMIT 2 1", [2])
    check("FT.HYBRID i SEARCH @tag:{t1} VSIM @v aa SORTBY 2 @n DESC LIMIT 0 1", [7])
    check("FT.AGGREGATE i * SORTBY 2 @tag @n WITHCURSOR COUNT 3", [0, 3, 6])
    check(f"FT.CURSOR READ i {replies[-1][1]}", [1, 4, 7])
    check("CLIENT NO-TOUCH ON; FT.AGGREGATE i * LOAD *", [])


@smoke
def test_aggregation_uses_only_returned_keys(fixture: SearchFixture) -> None:
    """a key stays idle unless the client gets its row"""
    _, client = fixture.node("--maxmemory-policy", "allkeys-lru")
    run(client, [WITH_VECTORS.split(), *documents(8)])
    check_uses([client])


@unsanitized
def test_aggregation_uses_keys_of_other_masters(fixture: SearchFixture) -> None:
    """in a cluster, a key stays idle unless the client gets its row"""
    fixture.flags += ["--maxmemory-policy", "allkeys-lru"]
    nodes = fixture.cluster([NO_MAPS] * 2)
    nodes[0].order(*WITH_VECTORS.split())
    write(nodes[0], documents(8))
    check_uses([fixture.connect(node) for node in nodes])


@unsanitized
def test_aggregation_keeps_arrays(fixture: SearchFixture) -> None:
    """in dialect 3 a step reads the first value of a path, and the row still shows all"""
    script(fixture.node()[1], """
        FT.CREATE j ON JSON SCHEMA $.tags[*] AS tags TAG -> OK
        JSON.SET a $ {"tags":["z","y"]} -> OK
        FT.AGGREGATE j * LOAD 1 @tags FILTER exists(@tags) DIALECT 3 -> [1 [tags ["z","y"]]]
        FT.AGGREGATE j * LOAD 1 @tags APPLY upper(@tags) AS t SORTBY 1 @tags DIALECT 3 -> [1 [tags ["z","y"] t Z]]
        FT.AGGREGATE j * LOAD 1 @tags APPLY upper(@tags) AS tags FILTER @tags=='Z' DIALECT 3 -> [1 [tags Z]]""")


@unsanitized
def test_aggregation_keeps_integers(fixture: SearchFixture) -> None:
    """integers of 64 bits are returned and grouped exactly"""
    numbers = [1 - 2**63, 1384779469626363001, 1384779469626363002, 2**63 - 1, 2**63, 2**64 - 1]
    _, client = fixture.node()
    client.ok(CREATE, "FT.CREATE j ON JSON SCHEMA $.t AS t TAG", f'JSON.SET a $ {{"id":{numbers[1]}}}')
    run(client, [("HSET", f"d:{n}", "n", n) for n in reversed(numbers)])
    script(client, f"""
        FT.AGGREGATE j * LOAD 1 $.id -> [1 [$.id {numbers[1]}]]
        FT.AGGREGATE i * GROUPBY 1 @n -> [6 {" ".join(f"[n {n}]" for n in numbers)}]""")


@unsanitized
def test_aggregation_limits_of_sorts(fixture: SearchFixture) -> None:
    """LIMIT replaces the MAX before it, and SORTBY 0 cuts nothing"""
    _, client = fixture.node()
    client.ok(CREATE)
    fill(client, 12)
    script(client, f"""
        FT.AGGREGATE i * SORTBY 1 @n MAX 1 LIMIT 0 2 -> [12 [n 0] [n 1]]
        FT.AGGREGATE i * GROUPBY 1 @n SORTBY 1 @n MAX 2 LIMIT 5 1 -> [12 [n 5]]
        FT.AGGREGATE i * SORTBY 0 -> [12{" []" * 12}]
        FT.AGGREGATE i * SORTBY 0 MAX 2 -> [12 [] []]""")


@unsanitized
def test_hybrid_forms(fixture: SearchFixture) -> None:
    """the number of queries may come first, and COMBINE may follow other clauses"""
    _, client = fixture.node()
    run(client, [WITH_VECTORS.split(), *documents(8)])
    both, combine = "SEARCH @tag:{t1} VSIM @v aa", "COMBINE RRF 2 CONSTANT 1"
    usual, *others = run(client, lines(f"FT.HYBRID i {both} {combine} LIMIT 0 2;"
                                       f"FT.HYBRID i 2 {both} {combine} LIMIT 0 2;"
                                       f"FT.HYBRID i {both} LIMIT 0 2 {combine}"))
    assert len(usual[3]) == 2 and all(other[:4] == usual[:4] for other in others), (usual, others)
