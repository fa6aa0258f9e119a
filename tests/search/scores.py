"""How tags count in the default score."""
import math

from tests.harness import Client
from tests.harness.marks import unsanitized
from tests.harness.requests import Request, fields_of, run

from .clusters import with_index, write
from .fixture import SearchFixture

CREATE = "FT.CREATE s PREFIX 1 {s} SCHEMA t TEXT c TAG n NUMERIC v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2"
# The keys have one slot, so their statistics are the same in a cluster. A letter stands for a vector.
LAMPS: list[Request] = [("HSET", f"{{s}}{n}", "t", "lamp", "c", tags, "n", n, "v", "abc"[n - 1])
                        for n, tags in enumerate(("plain", "sale", "sale,new"), 1)]
# BM25 of a term that occurs once in a text of average length is its IDF.
LAMP, SALE, NEW = (math.log(4 / (documents + 0.5)) for documents in (3, 2, 1))


def check_scores(client: Client, query: str, wanted: dict[int, float]) -> None:
    """The order is that of `wanted`, whether the scores are asked for or not."""
    keys = [f"{{s}}{n}".encode() for n in wanted]
    _, *rows = client.call("FT.SEARCH", "s", query, "NOCONTENT", "WITHSCORES", "DIALECT", 2)
    assert rows[::2] == keys == client.call("FT.SEARCH", "s", query, "NOCONTENT", "DIALECT", 2)[1:], (query, rows)
    for score, expected in zip(rows[1::2], wanted.values()):
        assert math.isclose(float(score), expected, rel_tol=1e-6), (query, rows)


def check_lamps(client: Client) -> None:
    check_scores(client, "lamp ~@c:{sale}", {2: LAMP + SALE, 3: LAMP + SALE, 1: LAMP})
    check_scores(client, "@c:{sale|new}", {3: SALE + NEW, 2: SALE})
    check_scores(client, "(@c:{sale})=>{$weight: 10} | @c:{plain}", {2: 10 * SALE, 3: 10 * SALE, 1: NEW})
    check_scores(client, "@c:{ne*} | @n:[1 1]", {3: NEW, 1: 0})
    check_scores(client, "lamp -@c:{sale}", {1: LAMP})
    _, row = client.call("FT.AGGREGATE", "s", "@c:{new}", "ADDSCORES")
    assert math.isclose(float(fields_of(row)["__score"]), NEW, rel_tol=1e-6), row
    fused = client.call("FT.HYBRID", "s", "SEARCH", "lamp @c:{new}", "YIELD_SCORE_AS", "text", "VSIM", "@v", "c")
    best = fields_of(fields_of(fused)["results"][0])
    assert math.isclose(float(best["text"]), LAMP, rel_tol=1e-6), fused


def test_tag_scores(fixture: SearchFixture) -> None:
    """a tag scores as a word that occurs once, except in FT.HYBRID"""
    _, client = fixture.node()
    run(client, [CREATE.split(), *LAMPS])
    check_lamps(client)


@unsanitized
def test_tag_scores_in_a_cluster(fixture: SearchFixture) -> None:
    """it does so whichever node is asked"""
    nodes = with_index(fixture, 2, line=CREATE)
    write(nodes[0], LAMPS)
    for node in nodes:
        check_lamps(node.client())
