"""The commands that the check prints for search indexes."""
from __future__ import annotations

import random
import subprocess
from collections.abc import Mapping, Sequence

from tests.harness import Server, manual, needs, redisearch, resp
from tests.harness.marks import long
from tests.harness.requests import Request, lines, run

from .fixture import Report, SwitchingFixture

TITLE = "Indexes"
ODD_NAMES = [b"two words", b'"quoted"', b"it's", b"back\\slash", b"\x1b[31mred", b"$(reboot)", b"`id`", b"caf\xc3\xa9",
             b"SCHEMA", b"SORTABLE", b"weight", b"TEXT", b"skipinitialscan", b"#", b"type"]
BINARY_NAMES = [b"line\r\nFLUSHALL", b"zero\0byte", b"\xff\xfe"]
FIELD_OPTIONS: dict[str, list[str]] = {
    "TEXT": ["WEIGHT 2.5", "NOSTEM", "WITHSUFFIXTRIE", "INDEXEMPTY", "INDEXMISSING", "SORTABLE"],
    "TAG": ["SEPARATOR ;", "CASESENSITIVE", "INDEXMISSING", "SORTABLE UNF"],
    "NUMERIC": ["SORTABLE", "NOINDEX"], "GEO": [],
    "VECTOR FLAT 6 TYPE FLOAT16 DIM 3 DISTANCE_METRIC IP": ["INDEXMISSING"],
    "VECTOR HNSW 10 TYPE FLOAT32 DIM 4 DISTANCE_METRIC COSINE M 20 EF_CONSTRUCTION 90": []}
INDEX_OPTIONS = ["FILTER @__key!='x'", "LANGUAGE german", "LANGUAGE_FIELD lang", "SCORE 0.5", "SCORE_FIELD rank",
                 "NOHL", "NOFREQS", "MAXTEXTFIELDS", "STOPWORDS 2 foo bar"]


def random_indexes(seed: int, names: list[bytes]) -> list[Request]:
    """FT.CREATE, FT.SYNUPDATE and FT.ALIASADD for an index of each name."""
    dice = random.Random(seed)

    def some(options: list[str]) -> list[str]:
        return [word for option in options if dice.random() < 0.4 for word in option.split()]

    commands: list[Request] = []
    for name in names:
        is_json = dice.random() < 0.3
        create = ["FT.CREATE", name, "ON", "JSON" if is_json else "HASH", "PREFIX", 2, *dice.sample(names, 2),
                  *some(INDEX_OPTIONS), "SCHEMA"]
        for field in dice.sample(names, 4):
            kind = dice.choice(list(FIELD_OPTIONS))
            create += ["$.a" if is_json else field, "AS", field, *kind.split(), *some(FIELD_OPTIONS[kind])]
        terms = dice.sample([b"skipinitialscan", b"two words", b"zebra", b"#"], 2)
        commands += [create, ["FT.SYNUPDATE", name, dice.choice(names), "SKIPINITIALSCAN", *terms],
                     ["FT.ALIASADD", b"alias " + name, name]]
    return commands


def create_indexes(script: str, server: Server) -> None:
    """Gives the script to redis-cli, as the manual says."""
    needs.program("redis-cli").require()
    done = subprocess.run(["redis-cli", "-p", str(server.port)], input=script, capture_output=True, text=True,
                          check=True)
    assert done.stdout.split() == ["OK"] * len(script.splitlines()), done.stdout


def definitions(server: Server) -> list[list[list[bytes]]]:
    """All that DEBUG INDEX-COMMANDS knows, which is more than FT.INFO shows."""
    return sorted(sorted(index) for index in server.ask("DEBUG", "INDEX-COMMANDS"))


def check_copy(fixture: SwitchingFixture, commands: list[Request], *sources: Server | str) -> None:
    """The printed commands make of a server what the original ones do."""
    with fixture.running(["--enable-debug-command", "yes"]) as wanted, \
            fixture.running(["--enable-debug-command", "yes"]) as copy:
        run(fixture.connect(wanted), commands)
        for each in sources:
            script = fixture.run_check(each, "--print-indexes").stdout
            assert script.isascii() and script.replace("\n", "").isprintable(), script
            create_indexes(script, copy)
        assert definitions(copy) == definitions(wanted)


def test_random_indexes(fixture: SwitchingFixture) -> None:
    """random schemas with odd names, aliases and synonyms come back from a Cobnut through redis-cli"""
    for seed in range(3):
        commands = random_indexes(seed, ODD_NAMES + BINARY_NAMES)
        with fixture.running() as source:
            run(fixture.connect(source), commands)
            check_copy(fixture, commands, source)


@long
def test_real_redisearch(fixture: SwitchingFixture) -> None:
    """random schemas come back from RediSearch, with the aliases of its dump, and the manual's example is real"""
    needs.require(redisearch.flags(), "RediSearch", in_ci=False)

    def start() -> Server:
        return fixture.add(Server(redisearch.program(), redisearch.flags(), name=fixture.next_name(),
                                  parent=fixture.folder))

    for seed in range(10):
        source = start()
        # Its parser takes these names of fields for options.
        names = [name for name in ODD_NAMES if name not in (b"SORTABLE", b"weight")]
        commands = random_indexes(seed, names)
        run(fixture.connect(source), [*commands, ["SAVE"]])
        check_copy(fixture, commands, source, f"{source.folder}/dump.rdb")
        source.kill()
    source = start()
    source.connect().close()
    create_indexes("".join(manual.read(redisearch.DUMP.with_name("commands.txt")).splitlines(True)[:3]), source)
    example = manual.blocks(manual.read("docs/start/migrate-indexes.md"))[0]
    assert fixture.run_check(source, "--print-indexes").stdout == example.partition("\n")[2]


def encoded(reply: object) -> bytes:
    if isinstance(reply, list):
        return b"*%d\r\n" % len(reply) + b"".join(map(encoded, reply))
    if isinstance(reply, resp.Error):
        return f"-{reply}\r\n".encode()
    return b":%d\r\n" % reply if isinstance(reply, int) else f"+{reply}\r\n".encode()


def check_mock(fixture: SwitchingFixture, infos: Mapping[str, object],
               more: Mapping[str, object] | None = None) -> Report:
    """Checks a server with these replies of FT.INFO, by the names of its indexes."""
    replies: dict[str, object] = {"SELECT 0": "OK", "FT._LIST": list(infos), **(more or {})}
    replies.update((f"FT.INFO {name}", reply) for name, reply in infos.items())
    with fixture.scripted({request: encoded(reply) for request, reply in replies.items()}) as url:
        report = fixture.check(url)
    with fixture.running() as server:
        create_indexes("".join(f"{line}\n" for line in report.lines(TITLE)), server)
    return report


def field(name: str, kind: str, *entries: object) -> list[object]:
    return ["identifier", name, "attribute", name, "type", kind, *entries]


def info(*fields: object, definition: Sequence[object] = (), more: Sequence[object] = ()) -> list[object]:
    return ["index_name", "i", "index_definition", ["key_type", "HASH", "prefixes", ["d:"], *definition],
            "attributes", list(fields), "num_docs", 7, *more]


def test_redis_8(fixture: SwitchingFixture) -> None:
    """SVS-VAMANA becomes HNSW, aliases are listed, and what is lost is named"""
    vamana = field("v", "VECTOR", "algorithm", "SVS-VAMANA", "data_type", "FLOAT16", "dim", 8, "distance_metric", "L2",
                   "graph_max_degree", 40, "construction_window_size", 250, "compression", "LVQ8",
                   "training_threshold", 10240)
    report = check_mock(fixture, {
        "i": info(vamana, field("area", "GEOSHAPE", "coord_system", "FLAT"), field("t", "TEXT", "WEIGHT", "1", "NEW"),
                  definition=["default_language", "chinese", "default_score", "1", "payload_field", "p"]),
    }, {"FT.ALIASLIST i": ["live"], "FT.SYNDUMP i": ["b", ["g"], "a", ["g", "h"], "x" * 300, ["g"]],
        "FT.CONFIG GET DEFAULT_DIALECT": [["DEFAULT_DIALECT", "2"]]})
    assert report.lines(TITLE) == [
        "FT.CREATE i ON HASH PREFIX 1 d: SCHEMA v VECTOR HNSW 10 TYPE FLOAT16 DIM 8 DISTANCE_METRIC L2 M 20 "
        "EF_CONSTRUCTION 250 t TEXT", "FT.ALIASADD live i", "FT.SYNUPDATE i g a b", "FT.SYNUPDATE i h a"]
    assert report.status == 1 and report.table(TITLE, "indexes") == [{"index": "i", "fields": 3, "documents": 7}]
    for words in ("SVS-VAMANA", "COMPRESSION", "LANGUAGE 'chinese'", "PAYLOAD_FIELD 'p'", "search-default-dialect 2"):
        report.expect(TITLE, "note", words)
    report.expect(TITLE, "obstacle", "'area'", "GEOSHAPE")
    report.expect(TITLE, "obstacle", "1 of its synonyms")
    report.expect(TITLE, "not checked", "'NEW'")
    report.expect(TITLE, "not checked", "PHONETIC")


def test_older_redisearch(fixture: SwitchingFixture) -> None:
    """the forms of versions 2.0 to 2.6, which cannot list aliases, and may hide the options of a vector"""
    report = check_mock(fixture, {
        "a": ["index_definition", ["key_type", "HASH", "prefixes", [""], "payload_field", "__payload"],
              "fields", [["title", "type", "TEXT", "WEIGHT", "5", "SORTABLE"]]],
        "b": info(field("v", "VECTOR", "FLAT", "6", "TYPE", "FLOAT32", "DIM", "3", "DISTANCE_METRIC", "COSINE")),
        "c": info(field("v", "VECTOR"), field("n", "NUMERIC"))})
    assert report.lines(TITLE) == [
        "FT.CREATE a ON HASH SCHEMA title TEXT WEIGHT 5 SORTABLE",
        "FT.CREATE b ON HASH PREFIX 1 d: SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC COSINE",
        "FT.CREATE c ON HASH PREFIX 1 d: SCHEMA n NUMERIC"]
    report.expect(TITLE, "not checked", "Aliases", "dump")
    report.expect(TITLE, "obstacle", "'c' loses the field 'v'")


def test_valkey_search(fixture: SwitchingFixture) -> None:
    """nested vector options, flags with values, and the options of texts"""
    graph = ["name", "HNSW", "m", 32, "ef_construction", 100, "ef_runtime", 10]
    vector = field("v", "VECTOR", "index", ["capacity", 10240, "dimensions", 3, "distance_metric", "IP", "size", "0",
                                            "data_type", "FLOAT32", "algorithm", graph])
    state = ["backfill_in_progress", "0"]
    report = check_mock(fixture, {
        "new": info(vector, field("t", "TEXT", "WITH_SUFFIX_TRIE", "0", "NO_STEM", "1", "WEIGHT", "1"),
                    field("g", "TAG", "SEPARATOR", ",", "CASESENSITIVE", "0", "size", "0"),
                    definition=["default_score", "1", "score_field", ""],
                    more=[*state, "punctuation", ",.", "stop_words", ["foo"], "with_offsets", "0", "min_stem_size", 4]),
        "old": info(field("g", "TAG", "SEPARATOR", ":", "CASESENSITIVE", "size", "0"), more=state)})
    assert report.lines(TITLE) == [
        "FT.CREATE new ON HASH PREFIX 1 d: STOPWORDS 1 foo NOOFFSETS SCHEMA v VECTOR HNSW 12 TYPE FLOAT32 DIM 3 "
        "DISTANCE_METRIC IP M 32 EF_CONSTRUCTION 100 EF_RUNTIME 10 t TEXT NOSTEM g TAG",
        "FT.CREATE old ON HASH PREFIX 1 d: SCHEMA g TAG SEPARATOR : CASESENSITIVE"]
    report.expect(TITLE, "note", "PUNCTUATION")
    report.expect(TITLE, "note", "search-default-dialect 2")
    assert not report.findings(TITLE, "obstacle") + report.findings(TITLE, "not checked"), report.output


def test_indexes_of_other_databases(fixture: SwitchingFixture) -> None:
    """Valkey's indexes outside of database 0 are an obstacle"""
    text = b"server_name:valkey\r\nredis_version:7.2.4\r\nrole:master\r\ndb3:keys=1,expires=0\r\n"
    replies = {"INFO": b"$%d\r\n%s\r\n" % (len(text), text), "SELECT 0": encoded("OK"), "SELECT 3": encoded("OK"),
               "FT._LIST": encoded(["i"])}
    with fixture.scripted(replies) as url:
        run_of_check = fixture.run_check(url, "--print-indexes")
    assert run_of_check.returncode == 1 and "Database 3 has indexes" in run_of_check.stderr, run_of_check


def test_indexes_without_command(fixture: SwitchingFixture) -> None:
    """a refusal, a strange reply or a FILTER that Cobnut lacks gives no command, and is never fine"""
    report = check_mock(fixture, {"a": resp.Error("NOPERM no permissions"), "b": 5, "c": ["attributes", [[], [1]]],
                                  "d": info(field("t", "TEXT"), definition=["filter", "strange(@t)"])})
    assert not report.lines(TITLE) and not report.findings(TITLE, "fine"), report.output
    for name in "abc":
        report.expect(TITLE, "not checked", f"'{name}'")
    report.expect(TITLE, "obstacle", "'d' cannot be created")
    with fixture.running() as server:
        run(fixture.connect(server), lines("ACL SETUSER narrow on >pw ~* +@all -ft._list"))
        fixture.check(f"redis://narrow:pw@{server.address}").expect(TITLE, "not checked", "FT._LIST")
    fixture.check(fixture.source()).expect(TITLE, "fine", "no search index")


def test_indexes_of_a_dump(fixture: SwitchingFixture) -> None:
    """a dump of RediSearch gives the names of its indexes, and the commands of their aliases"""
    report = fixture.check(str(redisearch.DUMP))
    assert report.lines(TITLE) == ["FT.ALIASADD shop nuts"]
    assert len(report.table(TITLE, "indexes")) == 2 and "\x1b" not in fixture.run_check(str(redisearch.DUMP)).stdout
    report.expect(TITLE, "not checked", "running server")
