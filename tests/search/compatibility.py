"""What programs that were written for Redis or for valkey-search rely on."""
from tests.harness import Client, resp
from tests.harness.marks import unsanitized
from tests.harness.requests import fields_of, script

from .clusters import KEYS, with_index
from .fixture import CREATE, SearchFixture, total

NEAREST = "*=>[KNN 1 @v $q AS d]"


def with_nuts(fixture: SearchFixture) -> Client:
    """A vector is one byte, so a letter can stand for it."""
    _, client = fixture.node()
    script(client, f"""
        {CREATE} NOSTEM v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2 -> OK
        HSET d:1 tag kent n 1 text hazel v a -> 4
        HSET d:2 tag ordu n 2 text pecan v c -> 4""")
    return client


def ask(client: Client, query: str, options: str = "NOCONTENT", command: str = "FT.SEARCH") -> str:
    return client.text(f"{command} i", query, *options.split())


def test_unnamed_dialect(fixture: SearchFixture) -> None:
    """a query without DIALECT gets dialect 2 if dialect 1 cannot parse it, and only then"""
    client = with_nuts(fixture)
    assert ask(client, NEAREST, "PARAMS 2 q d RETURN 1 d") == "[1 d:2 [d 1]]"
    assert ask(client, "@n>1") == "[1 d:2]"
    assert ask(client, "@tag:{$t}", "PARAMS 2 t kent LOAD 1 @n", "FT.AGGREGATE") == "[1 [n 1]]"
    assert "blob size (2)" in ask(client, NEAREST, "PARAMS 2 q dd")
    assert ask(client, "-hazel pecan", "LIMIT 0 0") == "[2]"
    for command in "FT.SEARCH", "FT.AGGREGATE":
        assert ask(client, "@n>1", "DIALECT 1", command).startswith("Syntax error")
    assert ask(client, '"the hazel"') == "Syntax error at offset 1 near the"


@unsanitized
def test_valkey_arguments(fixture: SearchFixture) -> None:
    """the arguments that only valkey-search has"""
    script(with_nuts(fixture), """
        FT.CREATE j PREFIX 1 e: NOSTOPWORDS WITHOFFSETS MINSTEMSIZE 4 SCHEMA t TEXT NOSTEM NOSUFFIXTRIE tag TAG -> OK
        HSET e:1 t the tag a -> 2
        FT.SEARCH j the ALLSHARDS CONSISTENT NOCONTENT -> [1 e:1]
        FT.AGGREGATE j @tag:{a} SOMESHARDS INCONSISTENT LOAD 1 @t -> [1 [t the]]
        FT.INFO j LOCAL ALLSHARDS CONSISTENT -> [index_name j *num_docs 1 *
        FT.INFO j NEARBY -> ERR syntax error
        FT.CREATE k MINSTEMSIZE 6 SCHEMA t TEXT -> ERR*is not supported
        FT.CREATE k PUNCTUATION , SCHEMA t TEXT -> ERR PUNCTUATION is not supported""")


def test_valkey_libraries(fixture: SearchFixture) -> None:
    """Valkey's libraries get its words for a missing index, and valkey-glide gets arrays in RESP3"""
    client = with_nuts(fixture)
    missing = "Index with name 'j' not found in database 0"
    script(client, f"""
        CLIENT SETINFO LIB-NAME redis-py(valkey) -> OK
        FT.INFO j -> Unknown index name
        FT.DROPINDEX j -> Unknown Index name
        CLIENT SETINFO LIB-NAME valkey-py -> OK
        FT.INFO j -> Unknown index name. {missing}
        FT.DROPINDEX j -> Unknown index name. {missing}
        FT.SEARCH j * -> j: no such index. {missing}
        EVAL return(redis.pcall('FT.INFO','j').err) 0 -> Unknown index name: no such index""")
    requests = [line.split() for line in ("FT.SEARCH i hazel", "FT.AGGREGATE i hazel LOAD 1 @n", "FT._LIST")]
    arrays = client.call_all(requests)
    client.call("HELLO", 3)
    client.expect("FT.SEARCH i hazel", "*total_results*")
    fields = client.call("HGETALL", "d:1")
    client.ok("CLIENT SETINFO LIB-NAME GlideJS")
    assert client.call_all(requests) == arrays
    assert "flags" not in client.text("FT.INFO i")
    assert client.call_all([["MULTI"], *requests, ["HGETALL", "d:1"], ["EXEC"]])[-1] == [*arrays, fields]


@unsanitized
def test_missing_index_in_a_script(fixture: SearchFixture) -> None:
    """a script learns of a missing index in the words of Redis Stack and of Redis 8; a direct call keeps its text"""
    client = with_nuts(fixture)
    says = "local info = redis.pcall('FT.INFO', KEYS[1]) return info.err and info.err:lower():find(ARGV[1]) and 1 or 0"
    client.ok("FT.ALIASADD live i", "FT.ALIASDEL live")
    for words in "no such index", "unknown index name":
        assert [client.call("EVAL", says, 1, name, words) for name in ("i", "j", "live")] == [0, 1, 1]
    script(client, """
        EVAL_RO return(redis.call('FT.INFO','j')) 0 -> *Unknown index name: no such index*
        FT.ALIASLIST j -> Unknown index name: index not found
        FT.INFO j -> Unknown index name""")


@unsanitized
def test_order_of_fields(fixture: SearchFixture) -> None:
    """a row begins with its distances and the field of SORTBY, whatever the order of RETURN"""
    client = with_nuts(fixture)
    within = "@v:[VECTOR_RANGE 1 $q]=>{$YIELD_DISTANCE_AS: d}"
    for query, options, row in [(NEAREST, "RETURN 2 text d", "d 0 text hazel"),
                                ("hazel", "SORTBY n RETURN 3 text tag n", "n 1 text hazel tag kent"),
                                (within, "RETURN 3 text n d SORTBY n", "d 0 n 1 text hazel"),
                                (NEAREST, "SORTBY n RETURN 4 text n AS m", "text hazel m 1"),
                                (NEAREST, "RETURN 3 text AS d", "d hazel")]:
        assert ask(client, query, f"{options} PARAMS 2 q a DIALECT 2") == f"[1 d:1 [{row}]]", options


@unsanitized
def test_settings(fixture: SearchFixture) -> None:
    """FT.CONFIG changes MINPREFIX, accepts other maxima, and has help"""
    script(with_nuts(fixture), """
        FT.SEARCH i h* NOCONTENT -> [0]
        FT.CONFIG SET MINPREFIX 1 -> OK
        FT.SEARCH i h* NOCONTENT -> [1 d:1]
        FT.SEARCH i @tag:{*u} NOCONTENT -> [1 d:2]
        FT.AGGREGATE i p* APPLY matched_terms() AS m -> [1 [m [pecan]]]
        CONFIG SET search-min-prefix 3 -> OK
        FT.SEARCH i ha* NOCONTENT -> [0]
        FT.CONFIG SET MINPREFIX 0 -> ERR*
        FT.CONFIG HELP MINPREFIX -> [[MINPREFIX Description * Value 3]]
        FT.CONFIG SET MAXPREFIXEXPANSIONS 5000 -> OK
        FT.CONFIG SET MAXSEARCHRESULTS -1 -> OK
        FT.CONFIG GET MAXSEARCHRESULTS -> [[MAXSEARCHRESULTS 1000000]]
        FT.CONFIG SET MAXSEARCHRESULTS many -> ERR*
        FT.CONFIG SET ON_TIMEOUT return -> ERR ON_TIMEOUT is fixed at fail
        FT.CONFIG HELP -> [FT.CONFIG *SET*]
        FT.CURSOR HELP -> [FT.CURSOR *READ*]
        FT._NODE HELP -> [FT._NODE *READ*]""")


@unsanitized
def test_signs_of_search(fixture: SearchFixture) -> None:
    """INFO modules counts the indexes, and ACL CAT spells the commands as Redis 8 does"""
    client = with_nuts(fixture)
    client.expect("INFO modules", "*name=search,*search_number_of_indexes:1*")
    assert "search_number_of_indexes" not in client.text("INFO module_list")
    assert b"FT.SEARCH" in client.call("ACL", "CAT", "search")
    assert {b"FT.SEARCH", b"json.get", b"get"} <= set(client.call("ACL", "CAT", "read"))


@unsanitized
def test_settings_in_a_cluster(fixture: SearchFixture) -> None:
    """the node that is asked decides the dialect and MINPREFIX for all; FT.INFO LOCAL counts only its keys"""
    one, other = (node.client() for node in with_index(fixture, 2))
    assert total(one, "@n>=0") == len(KEYS)
    one.ok("FT.CONFIG SET MINPREFIX 1")
    assert (total(one, "@tag:{a*}"), total(other, "@tag:{a*}")) == (len(KEYS), 0)
    for scope, count in ("LOCAL", one.call("DBSIZE")), ("PRIMARY", len(KEYS)):
        assert int(fields_of(one.call("FT.INFO", "i", scope))["num_docs"]) == count


@unsanitized
def test_case_and_languages(fixture: SearchFixture) -> None:
    """a SORTABLE text of JSON keeps its case, as in Redis; Tagalog is refused by its name"""
    script(fixture.node()[1], """
        FT.CREATE j ON JSON SCHEMA $.t AS t TEXT SORTABLE -> OK
        JSON.MSET a $ {"t":"apple"} b $ {"t":"Banana"} -> OK
        FT.SEARCH j * SORTBY t NOCONTENT -> [2 b a]
        FT.CREATE k LANGUAGE tagalog SCHEMA t TEXT -> ERR LANGUAGE tagalog is not supported
        FT.SEARCH j kain LANGUAGE Tagalog -> ERR LANGUAGE tagalog is not supported""")


def test_dry_runs(fixture: SearchFixture) -> None:
    """ACL DRYRUN refuses exactly the search commands that get NOPERM"""
    node, admin = fixture.node()
    admin.ok(CREATE, "FT.ALIASADD live i", "FT.CREATE mine PREFIX 1 m: SCHEMA tag TAG",
             "ACL SETUSER app on >pw +@all %R~m:* (+get ~*)")
    app = node.client("app")
    refused = """SEARCH i *; AGGREGATE live *; INFO i; TAGVALS i tag; CURSOR READ i 1; ALTER i SCHEMA ADD x TAG;
        ALIASADD new i; ALIASUPDATE live mine; _ALIASDELIFX live; ALIASLIST i; CREATE all SCHEMA x TAG; DROPINDEX i;
        DROPINDEX mine DD; DROP mine; _DROPIFX mine"""
    allowed = """SEARCH mine i; SEARCH none *; _LIST; CURSOR DEL mine 1; CREATE more PREFIX 1 m:1 SCHEMA x TAG;
        ALIASADD new mine; DROP more KEEPDOCS; DROPINDEX mine"""
    for commands, verdict in (refused, "User app has no permissions*"), (allowed, "OK"):
        for line in (f"FT.{command.strip()}" for command in commands.split(";")):
            admin.expect(f"ACL DRYRUN app {line}", verdict)
            assert resp.is_error(app.call(*line.split()), "NOPERM") == (verdict != "OK"), line


@unsanitized
def test_inner_commands(fixture: SearchFixture) -> None:
    """a rule for a command covers its form for replicas; @read and @write do not grant FT._NODE"""
    node, admin = fixture.node()
    admin.ok(CREATE, "ACL SETUSER app on >pw ~* +@read +@write -ft.dropindex -ft.create")
    app = node.client("app")
    script(app, """
        FT._DROPINDEXIFX i -> NOPERM*
        FT._CREATEIFNX k SCHEMA n NUMERIC -> NOPERM*
        FT._ALIASADDIFNX live i -> OK
        FT._NODE READ x -> NOPERM*
        FT._NODE WRITE x -> NOPERM*""")
    admin.ok("ACL SETUSER app +ft._dropindexifx")
    script(app, "FT.DROPINDEX i -> NOPERM* \n FT._DROPINDEXIFX i -> OK")
