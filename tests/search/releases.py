"""Search in a cluster whose masters run this server and the last release."""
from tests.harness.marks import long
from tests.harness.slots import SLOTS

from .clusters import write
from .fixture import SearchFixture
from .search_box import CREATE, DOCUMENTS, UPDATE, check_synonyms


@long
def test_synonyms_beside_previous_release(fixture: SearchFixture) -> None:
    """this server and a master of --old-binary take each other's synonyms, and answer each other's queries"""
    fixture.programs = [fixture.binary, fixture.old_release()]
    nodes = fixture.form_groups([range(SLOTS // 2), range(SLOTS // 2, SLOTS)], [])
    write(nodes[0], DOCUMENTS)
    assert all(node.ask("DBSIZE") > 0 for node in nodes)
    for one, other in (nodes, nodes[::-1]):
        client = fixture.connect(one)
        client.ok(CREATE, UPDATE)
        check_synonyms(fixture.connect(other))
        client.ok("FT.DROPINDEX i")
