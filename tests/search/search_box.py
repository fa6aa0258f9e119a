"""Snippets and synonyms in whole servers. The unit tests in src/search/snippet have the rules for texts."""
import concurrent.futures
import html.parser
import pathlib
import re
import shlex
from typing import Any

from tests.harness import Client, resp, until
from tests.harness.cluster import Node
from tests.harness.fixtures.maps import NO_MAPS, syncs_of
from tests.harness.fixtures.modules import ScriptedMaster
from tests.harness.programs import ROOT
from tests.harness.requests import fields_of, lines, names, run, script

from .clusters import join, write
from .fixture import SearchFixture, found

PAGE = pathlib.Path(ROOT, "docs", "data", "search-box.md")
CREATE = "FT.CREATE i PREFIX 1 d: SCHEMA text TEXT NOSTEM"
UPDATE = "FT.SYNUPDATE i hazel cobnut filbert"
DUMPED = "[cobnut [hazel] filbert [hazel]]"
KEYS = names("d:", 8)
DOCUMENTS = [("HSET", key, "text", "a cobnut") for key in KEYS]


def snippets(client: Client, query: str, index: str = "i") -> list[bytes]:
    (_, *rows), = run(client, [("FT.SEARCH", index, query, "HIGHLIGHT", "TAGS", "[", "]")])
    return [row[1] for row in rows[1::2]]


def check_synonyms(client: Client, index: str = "i") -> None:
    client.expect(f"FT.SYNDUMP {index}", DUMPED)
    assert snippets(client, "filbert", index) == [b"a [cobnut]"] * len(KEYS)
    client.expect(f"FT.AGGREGATE {index} filbert GROUPBY 0 REDUCE COUNT 0 AS n", f"[1 [n {len(KEYS)}]]")


class Page(html.parser.HTMLParser):
    """The elements and the text that a browser would see."""

    def __init__(self, source: str) -> None:
        super().__init__()
        self.tags: list[str] = []
        self.text = ""
        self.feed(source)
        self.close()

    def handle_starttag(self, tag: str, attrs: Any) -> None:
        self.tags.append(tag)

    def handle_endtag(self, tag: str) -> None:
        self.tags.append("/" + tag)

    def handle_data(self, data: str) -> None:
        self.text += data


def test_search_box_page(fixture: SearchFixture) -> None:
    """the manual's commands reply as it says, and its recipe lets no stored markup into a page"""
    _, client = fixture.node()
    page = PAGE.read_text()
    for line, printed in re.findall(r"^    > (.*)\n((?:    [^>].*\n)+)", page, re.MULTILINE):
        reply = resp.as_text(run(client, [shlex.split(line)])[0])
        assert all(text in reply for text in re.findall('"(.*)"', printed)), (line, reply)
    recipe: dict[str, Any] = {}
    exec(re.findall(r"```python\n(.*?)```", page, re.DOTALL)[0], recipe)
    marker = ""
    for stored in ("<script>alert(1)</script>", "<b>x</b><mark>", "</p><img src=x onerror=y>", "&lt;i&gt; &amp",
                   "<!-- \udcff\udce2", "\u202e\"'", "{marker}"):
        text = f"{stored.format(marker=marker)} pecan {stored} last".encode(errors="surrogateescape")
        run(client, [("HSET", "nut:2", "text", b"first word " + text)])
        marker, request = recipe["search_request"]("pecan) @(")
        (_, _, (_, snippet)), = run(client, [request])
        shown = Page(recipe["to_html"](snippet, marker))
        assert shown.tags == ["p", "mark", "/mark", "/p"], shown.tags
        assert shown.text == snippet.decode(errors="replace").replace(marker, ""), shown.text


def test_snippets_in_every_way(fixture: SearchFixture) -> None:
    """RESP3, scripts and transactions get snippets; a reply that tags would inflate is an error"""
    _, client = fixture.node()
    run(client, [CREATE.split(), DOCUMENTS[0]])
    replies = run(client, lines("MULTI; HSET d:0 text cobnut; FT.SEARCH i cobnut HIGHLIGHT; EXEC"))
    assert replies[-1][1] == [1, b"d:0", [b"text", b"<b>cobnut</b>"]], replies
    client.expect("EVAL return(redis.call('FT.SEARCH','i','cob*','SUMMARIZE')[3][2]) 0", "cobnut... ")
    client.call("HELLO", 3)
    client.expect("FT.SEARCH i cobnut HIGHLIGHT", "*extra_attributes*text*<b>cobnut</b>*")
    run(client, [("HSET", "d:0", "text", "x " * 140_000)])
    reply = client.call("FT.SEARCH", "i", "x", "HIGHLIGHT", "TAGS", "<" * 1024, ">" * 1024, "TIMEOUT", 0)
    assert resp.is_error(reply, "ERR the query needs more than 256 MiB"), reply[:100]


def test_synonym_commands(fixture: SearchFixture) -> None:
    """groups are not transitive, the word itself ranks first, and all sizes are bounded"""
    _, client = fixture.node()
    run(client, lines(f"{CREATE}; HSET d:1 text filbert; HSET d:2 text cobnut; HSET d:3 text pecan"))
    script(client, f"""
        FT.SYNDUMP i -> []
        FT.SYNUPDATE i hazel SKIPINITIALSCAN Filbert COBNUT cobnut -> OK
        FT.SYNDUMP i -> {DUMPED}
        FT.SYNUPDATE i other filbert pecan -> OK
        FT.SYNDUMP i -> [cobnut [hazel] filbert [hazel other] pecan [other]]
        FT.SEARCH i cobnut NOCONTENT EXPANDER SYNONYM -> [2 d:2 d:1]
        FT.SEARCH i filbert NOCONTENT -> [3 d:1 d:2 d:3]
        FT.SEARCH i -cobnut NOCONTENT -> [1 d:3]
        FT.SEARCH i cobnut NOCONTENT VERBATIM -> [1 d:2]
        FT.SEARCH i cobnut EXPANDER other -> ERR EXPANDER other is not supported
        FT.SYNUPDATE i hazel SKIPINITIALSCAN -> ERR wrong number*
        FT.SYNUPDATE i hazel {"x" * 257} -> ERR*1 to 256 bytes
        FT.SYNUPDATE none hazel x -> Unknown index name*
        FT.SYNDUMP none -> Unknown index name*""")
    assert resp.is_error(client.call("FT.SYNUPDATE", "i", "long", *names("x" * 250, 5000)), "ERR the definition")
    run(client, [("FT.SYNUPDATE", "i", "many", *names("w", 9996))])
    client.expect("FT.SYNUPDATE i hazel more", "ERR*at most 10000 terms")
    script(client, f"FT.DROPINDEX i -> OK \n {CREATE} -> OK \n FT.SYNDUMP i -> []")
    assert found(client, "cobnut") == ["d:2"]


def test_synonyms_last(fixture: SearchFixture) -> None:
    """synonyms survive FT.ALTER, aliases, both kinds of sync, the log and its compaction"""
    master = fixture.logged()
    early, client = fixture.replica(master, NO_MAPS), fixture.connect(master)
    run(client, [CREATE.split(), *DOCUMENTS])
    early.await_synced(master)
    run(client, lines(f"MULTI; CLIENT KILL TYPE replica; {UPDATE}; EXEC; FT.ALIASADD live i; FT.ALIASADD gone i;"
                      "FT.ALIASDEL gone; FT.ALTER i SCHEMA ADD n NUMERIC"))
    early.await_synced(master)
    assert syncs_of(master) == (1, 1)
    late = fixture.replica(master, NO_MAPS, "--appendonly", "yes", "--save", "")
    check_synonyms(fixture.connect(early), "live")
    check_synonyms(fixture.connect(late))
    check_synonyms(master.restart(master.terminate))
    master.compact()
    check_synonyms(master.restart(master.kill), "live")


def test_synonyms_in_a_dump(fixture: SearchFixture) -> None:
    """dump.rdb has the synonyms, and so has a log that begins from it"""
    node, client = fixture.node()
    run(client, [CREATE.split(), UPDATE.split(), *DOCUMENTS, ("SAVE",)])
    check_synonyms(client := node.restart(node.kill))
    client.ok("CONFIG SET appendonly yes")
    node.await_compacted()
    node.flags += ["--appendonly", "yes"]
    pathlib.Path(node.folder, "dump.rdb").unlink()
    check_synonyms(node.restart(node.terminate))


def test_synonyms_from_redis(fixture: SearchFixture) -> None:
    """a replica takes FT.SYNUPDATE from a scripted Redis"""
    master = ScriptedMaster(fixture, "redis")
    master.send([CREATE.split(), UPDATE.split(), *DOCUMENTS, ("SET", "done", 1)])
    until("the replica has it all", lambda: master.replica.ask("GET", "done"))
    check_synonyms(fixture.connect(master.replica))


def test_synonyms_in_a_cluster(fixture: SearchFixture) -> None:
    """synonyms reach all nodes, a successor and a new node; updates at several masters at once are all kept"""
    def add_terms(node: Node) -> None:
        with node.client() as client:
            for term in names(f"{node.port}x", 10):
                until("the term is added", lambda: client.call("FT.SYNUPDATE", "i", "group", term) == b"OK")

    first, *others, replica = fixture.cluster([NO_MAPS] * 4, followed=[0])
    fixture.connect(others[0]).ok(CREATE, UPDATE)
    write(first, DOCUMENTS)
    first.await_replica(0)
    fixture.fail_over(replica)
    for node in (replica, first, *others, join(fixture)):
        until(f"{node.name} answers", lambda: not resp.is_error(node.ask("FT.SEARCH", "i", "*")))
        check_synonyms(fixture.connect(node))
    fixture.connect(replica).ok("FT.DROPINDEX i", CREATE)
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(add_terms, (replica, *others)))
    for node in fixture.present():
        until(f"{node.name} has all terms", lambda: isinstance(reply := node.ask("FT.SYNDUMP", "i"), list)
              and len(fields_of(reply)) == 30)


def test_synonyms_beside_other_changes(fixture: SearchFixture) -> None:
    """more synonyms at one master undo neither an alias nor a drop that another master takes at the same time"""
    nodes = fixture.cluster([NO_MAPS] * 2)
    one, other = map(fixture.connect, nodes)

    def race(change: str, term: str) -> None:
        one.send_requests([change.split()])
        other.call("FT.SYNUPDATE", "i", "group", term)
        if one.read() != b"OK":
            until("the change is taken", lambda: one.call(*change.split()) == b"OK")

    for lap in range(8):
        one.ok(CREATE, UPDATE)
        race(f"FT.ALIASADD alias{lap} i", "first")
        assert other.call("FT.ALIASLIST", "i") == [f"alias{lap}".encode()]
        race("FT.DROPINDEX i", "second")
        assert other.call("FT._LIST") == []
