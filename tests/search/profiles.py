"""FT.EXPLAIN and FT.PROFILE."""
import random
from collections.abc import Iterator
from typing import Any

from tests.harness import Client, until
from tests.harness.marks import needs, unsanitized
from tests.harness.needs import library
from tests.harness.requests import fields_of, run, script

from .clusters import with_index
from .fixture import CREATE, SearchFixture

SHOP = ("FT.CREATE i PREFIX 1 d: SCHEMA title TEXT NOSTEM body TEXT NOSTEM tag TAG CASESENSITIVE INDEXMISSING "
        "n NUMERIC at GEO v VECTOR HNSW 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2")
TIMES = ("Parsing time", "Index wait time", "Pipeline creation time")
GROUPS = "* LOAD 1 @n FILTER @n<40 APPLY @n%4 AS m GROUPBY 1 @m REDUCE SUM 1 @n AS sum SORTBY 2 @sum DESC LIMIT 0 3"


def with_shop(fixture: SearchFixture) -> Client:
    """All 60 documents have `lamp`, each third `red`, and each tenth the tag `sale`. A letter stands for a vector."""
    _, client = fixture.node()
    client.ok(SHOP)
    run(client, [("HSET", f"d:{n}", "title", "lamp" if n % 3 else "red lamp", "body", f"item{n}", "n", n,
                  "tag", "plain" if n % 10 else "sale", "v", chr(ord("A") + n)) for n in range(60)])
    return client


def plan(client: Client, query: str, *options: object) -> list[str]:
    shown = [line.decode() for line in run(client, [("FT.EXPLAINCLI", "i", query, *options)])[0]]
    assert client.call("FT.EXPLAIN", "i", query, *options).decode() == "".join(line + "\n" for line in shown)
    return shown


def profile(client: Client, command: str, *query: object, is_limited: bool = False) -> dict[str, Any]:
    """It checks that the results are those of the plain command, and that the times of each shard add up."""
    words = [command, "LIMITED"] if is_limited else [command]
    plain, (results, measured) = run(client, [(f"FT.{command}", "i", *query),
                                              ("FT.PROFILE", "i", *words, "QUERY", *query)])
    assert results == plain, (query, results, plain)
    assert measured[::2] == [b"Shards", b"Coordinator"], measured
    shards = list(map(fields_of, measured[1]))
    for shard in filter(lambda each: each["Warning"] == "None", shards):
        parts = [shard[name] for name in TIMES] + [fields_of(s)["Time"] for s in shard["Result processors profile"]]
        assert 0 < sum(map(float, parts)) <= float(shard["Total profile time"]) + 1e-6, shard
    return {"shards": shards, "coordinator": fields_of(measured[3])}


def stages(part: dict[str, Any]) -> list[tuple[str, int]]:
    return [(stage["Type"], stage["Results processed"]) for stage in map(fields_of, part["Result processors profile"])]


def iterators(root: Any) -> Iterator[dict[str, Any]]:
    yield (node := fields_of(root))
    if isinstance(children := node.get("Child iterators"), list):
        for child in children:
            yield from iterators(child)


def searched(client: Client, query: str, *options: object, is_limited: bool = False) -> tuple[list[Any], Any]:
    shard, = profile(client, "SEARCH", query, *options, "DIALECT", 2, is_limited=is_limited)["shards"]
    return list(iterators(shard["Iterators profile"])), shard


def test_explain(fixture: SearchFixture) -> None:
    """a plan shows each kind of node, with the dialect, the parameters and the filters that FT.SEARCH would use"""
    client = with_shop(fixture)
    for query, line in {
            "*": "<WILDCARD>", "the": "<EMPTY>", "@title:Lamp": "@title:lamp", "la*": "PREFIX{la*}",
            "*mp": "SUFFIX{*mp}", "*am*": "INFIX{*am*}", "%%lump%%": "FUZZY{%%lump%%}", "w'l?mp'": 'WILDCARD{"l?mp"}',
            "@tag:{sa*}": "TAG:@tag {PREFIX{sa*}}", "ismissing(@tag)": "ISMISSING {@tag}",
            "@n:[0 10]": "NUMERIC {0.000000 <= @n <= 10.000000}", "@n>0": "NUMERIC {0.000000 < @n <= inf}",
            "@n:[0.1234567 (0.3]": "NUMERIC {0.1234567 <= @n < 0.300000}",
            "@at:[13.5 52 2 km]": "GEO {@at within 2000 m of 13.5,52}",
            "@v:[VECTOR_RANGE 4 $q]": "VECTOR {@v within 4} => {$epsilon: 0.01}"}.items():
        assert (shown := plan(client, query, "PARAMS", 2, "q", "A", "DIALECT", 2)) == [line], shown
    assert plan(client, "-red lamp") == ["NOT {", "  INTERSECT {", "    red", "    lamp", "  }", "}"]
    assert plan(client, "-red lamp", "DIALECT", 2) == ["INTERSECT {", "  NOT {", "    red", "  }", "  lamp", "}"]
    assert plan(client, "@colour:red") == ["<EMPTY>"]
    assert plan(client, "red", "FILTER", "n", 1, 2)[2] == "  NUMERIC {1.000000 <= @n <= 2.000000}"
    assert plan(client, '("red lamp" | (@tag:{a})=>{$weight: 2})=>[KNN 3 @v $q]', "PARAMS", 2, "q", "A") == [
        "KNN 3 @v {", "  UNION {", "    INTERSECT {", "      red", "      lamp",
        "    } => {$slop: 0; $inorder: true}", "    TAG:@tag {a} => {$weight: 2}", "  }",
        "} => {$yield_distance_as: __v_score; $ef_runtime: 64}"]
    script(client, """
        FT.EXPLAIN i (*) DIALECT 1 -> Syntax error*
        FT.EXPLAIN i @tag:(@n:{a}) DIALECT 2 -> Syntax error*
        FT.EXPLAIN i @n:(red DIALECT 2 -> Syntax error*
        FT.EXPLAIN i @tag:red DIALECT 2 -> Expected a TEXT field at offset 0 near tag
        FT.EXPLAINCLI i @tag:{a}}} DIALECT 1 -> [TAG:@tag {a}]
        FT.EXPLAINCLI i @tag:{a}}} DIALECT 2 -> Syntax error*
        FT.EXPLAINCLI i red NEARBY -> Unknown argument*
        FT.EXPLAIN j red -> j: no such index""")


@needs(library("stemmer"))
@unsanitized
def test_explain_stems(fixture: SearchFixture) -> None:
    """a word stands with its stems"""
    _, client = fixture.node()
    client.ok(CREATE)
    assert plan(client, "riding") == ["UNION {", "  riding", "  +ride(expanded)", "  ride", "}"]
    assert plan(client, "riding", "VERBATIM") == ["riding"]


@unsanitized
def test_explain_quotes_text(fixture: SearchFixture) -> None:
    """neither a value nor a name looks like the plan's syntax, or breaks its lines"""
    client = with_shop(fixture)
    for tag, shown in (("a}\r\nUNION {", r'"a}\r\nUNION {"'), ('"x"', r'"\"x\""'), (r"a\\n", r'"a\\\\n"'),
                       ("PREFIX{a*}", '"PREFIX{a*}"'), ("größe", "größe"), ("a\u202eb", r'"a\u202eb"'),
                       (b"\xff", r'"\xff"')):
        assert plan(client, "@tag:{$t}", "PARAMS", 2, "t", tag) == [f"TAG:@tag {{{shown}}}"]
    assert plan(client, r"\+lamp\(expanded\)") == ['"+lamp(expanded)"']
    client.ok("FT.ALTER i SCHEMA ADD other AS a|b TEXT NOSTEM")
    assert plan(client, r"@title|a\|b:red", "DIALECT", 2) == ['@title|"a|b":red']


def test_profile_counts(fixture: SearchFixture) -> None:
    """a profile counts what each part of a search has done"""
    client = with_shop(fixture)
    (both, lamp, sale), shard = searched(client, "lamp @tag:{sale}", "LIMIT", 0, 4)
    assert (both["Type"], both["Matches"], shard["Documents"], shard["Dialect"]) == ("INTERSECT", 6, 60, 2), shard
    assert (lamp["Term"], lamp["Estimated number of matches"], lamp["Matches"]) == ("lamp", 60, 6), lamp
    assert (sale["Term"], sale["Estimated number of matches"], sale["Matches"]) == ("TAG:@tag {sale}", 6, 6), sale
    assert lamp["Number of reading operations"] == 6 and float(both["Time"]) >= float(lamp["Time"])
    assert stages(shard) == [("Index", 6), ("Loader", 4)]

    nodes, _ = searched(client, "lump red")
    assert [node.get("Estimated number of matches") for node in nodes] == [None, 0, 20], nodes
    assert stages(searched(client, "red", "SORTBY", "body")[1]) == [
        ("Index", 20), ("Sort key loader", 20), ("Loader", 10)]
    (nearest, red), shard = searched(client, "red=>[KNN 3 @v $q]", "PARAMS", 2, "q", "A")
    assert (nearest["Term"], nearest["Matches"], red["Matches"]) == ("KNN 3 @v", 3, 20), shard
    assert dict(stages(shard))["Vector loader"] >= 3
    (within,), _ = searched(client, "@v:[VECTOR_RANGE 4 $q]", "PARAMS", 2, "q", "A")
    assert within["Estimated number of matches"] == within["Matches"] == 3, within

    assert stages(profile(client, "AGGREGATE", *GROUPS.split())["shards"][0]) == [
        ("Index", 60), ("Loader", 60), ("Column builder", 60), ("Filter", 40), ("Projector", 40), ("Grouper", 4),
        ("Sorter", 3), ("Pager/Limiter", 3)]
    ((page, cursor), _), = run(client, ["FT.PROFILE i AGGREGATE QUERY red LOAD 1 @n WITHCURSOR COUNT 15".split()])
    assert len(page) + len(client.call("FT.CURSOR", "READ", "i", cursor)[0]) == 2 + 20


@unsanitized
def test_profile_limited(fixture: SearchFixture) -> None:
    """LIMITED leaves out the terms of a pattern and the leaves of a union"""
    client, query = with_shop(fixture), "item1* @tag:{sale|plain}"
    (_, prefix, union, *tags), _ = searched(client, query)
    assert sorted(prefix["Terms"]) == [b"item1", *(b"item1%d" % n for n in range(10))] and len(tags) == 2
    (_, prefix, union), _ = searched(client, query, is_limited=True)
    assert "Terms" not in prefix and prefix["Number of terms"] == union["Matches"] == 11
    assert union["Child iterators"] == "The number of iterators in the union is 2"
    run(client, [("HSET", "d:many", "body", " ".join(f"item{n}" for n in range(300)))])
    (prefix,), _ = searched(client, "item*")
    assert (prefix["Number of terms"], len(prefix["Terms"])) == (300, 100)


@unsanitized
def test_profile_changes_nothing(fixture: SearchFixture) -> None:
    """random queries have the same rows and scores with a profile, which has a node for each of the plan"""
    def query(depth: int) -> str:
        if depth == 0 or chance.random() < 0.2:
            return chance.choice(["red", "lamp", "none", "item2*", "%lump%", '"red lamp"', "@tag:{sale}", "@n:[5 25]"])
        parts = [chance.choice(["", "", "-", "~"]) + f"({query(depth - 1)})"
                 for _ in range(chance.choice([1, 2, 3, 18 if depth == 1 else 2]))]
        return f"({chance.choice([' ', '|']).join(parts)})=>{{$weight: {chance.choice([1, 0.3, 7])}}}"

    client, chance = with_shop(fixture), random.Random(1)
    for _ in range(40):
        text = query(3)
        nodes, _ = searched(client, text, "WITHSCORES", "SCORER", chance.choice(["BM25STD", "TFIDF", "DISMAX"]))
        assert len(nodes) == sum(not line.strip().startswith("}") for line in plan(client, text, "DIALECT", 2))
        assert nodes[0]["Matches"] == client.call("FT.SEARCH", "i", text, "LIMIT", 0, 0, "DIALECT", 2)[0], text


@unsanitized
def test_profile_forms(fixture: SearchFixture) -> None:
    """FT.PROFILE in RESP3, for valkey-glide, in transactions and scripts, and with wrong arguments"""
    client = with_shop(fixture)
    script(client, """
        FT.PROFILE i HYBRID QUERY SEARCH red VSIM @v A -> ERR FT.PROFILE HYBRID is not supported
        FT.PROFILE i TAGVALS QUERY red -> No `SEARCH` or `AGGREGATE` provided
        FT.PROFILE i SEARCH red NOCONTENT -> The QUERY keyword*
        FT.PROFILE i SEARCH LIMITED QUERY -> The QUERY keyword*
        FT.PROFILE i SEARCH QUERY ( -> Syntax error*
        FT.PROFILE i AGGREGATE QUERY * APPLY @none AS x -> Property*
        FT.PROFILE j SEARCH QUERY red -> j: no such index
        EVAL_RO return(redis.call('FT.PROFILE','i','SEARCH','QUERY','item7','NOCONTENT')) 0 -> [[1 d:7] [Shards *""")
    deep = "-(red " * 60 + "lamp" + ")" * 60
    reply = client.call("EVAL_RO", "return redis.call('FT.PROFILE', 'i', 'SEARCH', 'QUERY', ARGV[1])[1][1]", 0, deep)
    assert reply == client.call("FT.SEARCH", "i", deep)[0], reply
    requests = ["MULTI", "HSET d:new title new", "FT.PROFILE i SEARCH QUERY new NOCONTENT", "EXEC"]
    assert client.call_all([line.split() for line in requests])[-1][1][0] == [1, b"d:new"]
    client.call("HELLO", 3)
    reply = dict(client.call("FT.PROFILE", "i", "SEARCH", "QUERY", "red"))
    assert reply[b"Results"] == client.call("FT.SEARCH", "i", "red")
    profile = dict(reply[b"Profile"])
    shard, = (dict(pairs) for pairs in profile[b"Shards"])
    assert isinstance(shard[b"Total profile time"], float) and dict(shard[b"Iterators profile"])[b"Matches"] == 20
    client.ok("CLIENT SETINFO LIB-NAME GlidePy")
    results, times = client.call("FT.PROFILE", "i", "SEARCH", "QUERY", "item7", "NOCONTENT")
    assert results == [1, b"d:7"] and all(float(time) >= 0 for _, time in times), times


def check_cluster(client: Client) -> list[dict[str, Any]]:
    """Returns the shards of a search."""
    assert plan(client, "@tag:{all}") == ["TAG:@tag {all}"]
    assert stages(profile(client, "AGGREGATE", *GROUPS.split())["coordinator"])[-3:] == [
        ("Grouper", 4), ("Sorter", 3), ("Pager/Limiter", 3)]
    measured = profile(client, "SEARCH", "@tag:{all}", "SORTBY", "n")
    assert dict(stages(measured["coordinator"]))["Merger"] == 10
    return measured["shards"]


def test_profile_in_a_cluster(fixture: SearchFixture) -> None:
    """each master reports its own counts, whichever node is asked"""
    nodes = with_index(fixture, 2, [0])
    sizes = {node.id: node.ask("DBSIZE") for node in nodes[:2]}
    until("the replica has the index", lambda: "name=i," in nodes[2].text("INFO", "search"))
    for node in nodes:
        shards = check_cluster(node.client())
        assert {shard["Shard ID"]: fields_of(shard["Iterators profile"])["Matches"] for shard in shards} == sizes
    shards = profile(nodes[0].client(), "AGGREGATE", *GROUPS.split())["shards"]
    assert sum(dict(stages(shard))["Filter"] for shard in shards) == 40
