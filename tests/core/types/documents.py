"""The numbers, paths and costs of JSON documents."""
import json
import struct

from tests.harness import Client, until
from tests.harness.fixtures.modules import ModuleFixture, ScriptedMaster
from tests.harness.marks import unsanitized
from tests.harness.modules import text_of
from tests.harness.requests import lines, run, script

TOO_SLOW = "ERR the path takes more than*"


def store(client: Client, document: object) -> None:
    run(client, [("JSON.SET", "k", "$", text_of(document))])


def selected(client: Client, document: object, path: str) -> object:
    store(client, document)
    return json.loads(run(client, [("JSON.GET", "k", path)])[0])


def typed_array(tag: bytes, numbers: bytes) -> bytes:
    """A payload of Redis 8.8 with an array of RFC 8746. A master may leave out the checksum."""
    cbor = tag + bytes([0x40 + len(numbers)]) + numbers
    return bytes.fromhex("07 81 45e25238df912c04 05") + bytes([len(cbor)]) + cbor + b"\0\x0b\0" + bytes(8)


def assert_outcomes(master: ScriptedMaster, wanted: list[object]) -> None:
    """The keys 0, 1 and so on have these documents, in the replica and in its log."""
    def documents() -> list[object]:
        return [json.loads(text) for text in replica.ask("JSON.MGET", *range(len(wanted)), ".")]

    replica = master.replica
    master.send([("SET", "done", 1)])
    until("the replica has it all", lambda: replica.ask("GET", "done"))
    assert documents() == wanted, documents()
    replica.restart(replica.terminate).close()
    assert documents() == wanted, documents()


def test_floats_of_redis(fixture: ModuleFixture) -> None:
    """arrays that Redis has stored as narrow floats keep their values, and FPHA rounds as Redis prints"""
    halves, singles = [8192.0, 16384.0, 300.25], [2147483648.0, 1048576.125]
    master = ScriptedMaster(fixture, "redis")
    master.send([("RESTORE", 0, 0, typed_array(b"\xd8\x54", struct.pack("<3e", *halves))),
                 ("RESTORE", 1, 0, typed_array(b"\xd8\x55", struct.pack("<2f", *singles))),
                 ("RESTORE", 2, 0, typed_array(b"\xda\0\1\0\0", b"\x80\x47\x80\x49")),
                 ("JSON.SET", 3, "$", "[8193.0,0.3,-300.25]", "FPHA", "FP16")])
    assert_outcomes(master, [halves, singles, [65536.0, 1048576.0], [8192.0, 0.3, -300.3]])


@unsanitized
def test_whole_numbers_as_floats(fixture: ModuleFixture) -> None:
    """FPHA also rounds the numbers that are written as integers"""
    script(fixture.node()[1], """
        JSON.SET k $ [1,2,3] FPHA FP64 -> OK
        JSON.GET k -> [1.0,2.0,3.0]
        JSON.SET k $ {"v":[2049,0.5],"n":2049} FPHA FP16 -> OK
        JSON.SET k $.v [70000,0.5] FPHA FP16 -> ERR value out of range*
        JSON.GET k -> {"v":[2048.0,0.5],"n":2049}""")


@unsanitized
def test_forms_for_glide(fixture: ModuleFixture) -> None:
    """valkey-glide gets the same replies in both protocols, as from valkey-json; its scripts get those of Redis"""
    def replies() -> list[str]:
        store(client, {"n": 1, "s": "x", "f": 1.5})
        return list(map(repr, client.call_all(lines(
            "JSON.TYPE missing; JSON.TYPE k .n; JSON.TYPE k $.*; JSON.NUMINCRBY k $.n 2; JSON.NUMINCRBY k .s 1;"
            "JSON.NUMMULTBY k .f 3; JSON.NUMMULTBY k $.* 2; JSON.RESP k"))))

    _, client = fixture.node()
    in_resp2 = replies()
    client.call("HELLO", 3)
    assert all(map(str.__ne__, replies(), in_resp2))
    client.ok("CLIENT SETINFO LIB-NAME GlidePy")
    assert replies() == in_resp2
    client.expect("EVAL redis.setresp(3)return(redis.call('JSON.TYPE','k','.n')) 0", "[integer]")


def test_paths_of_redis(fixture: ModuleFixture) -> None:
    """a replica follows its Redis master where that departs from the RFCs"""
    rows = [([{"a": 1, "b": 1}, {}, {"a": 1}], "JSON.DEL $[?(@.a==@.b)]", [{}, {"a": 1}]),
            ([{"a": 1, "b": 1}, {}], "JSON.DEL $[?(@.a!=@.b)]", [{"a": 1, "b": 1}]),
            ([True, False], "JSON.DEL $[?(@>false)]", [False]),
            ([[1], 2], "JSON.DEL $[?(@<=@)]", [[1]]),
            ([1, 2], "JSON.SET $[-5] 7", [7, 2]),
            ({}, 'JSON.MERGE $.a {"b":null}', {"a": {"b": None}}),
            ({}, 'JSON.MERGE $ {"a":{"b":null}}', {"a": {}})]
    master = ScriptedMaster(fixture, "redis")
    for key, (before, request, _) in enumerate(rows):
        command, *rest = request.split()
        master.send([("JSON.SET", key, "$", text_of(before)), (command, key, *rest)])
    assert_outcomes(master, [after for _, _, after in rows])


def test_filters_of_several_values(fixture: ModuleFixture) -> None:
    """a comparison holds if it does for any value, and != is the negation of =="""
    _, client = fixture.node()
    rows = [{"n": number, "t": list(tags)} for number, tags in enumerate(["a", "ba", "bc", ""])]
    for test, wanted in (('@.t[*]=="a"', [0, 1]), ('"b"<@..*', [2]), ('@.t[0,1]=~"^b"', [1, 2]),
                         ("@.t[*]==$[2].t[*]", [1, 2]), ("@.t[*]==@.none", []), ('value(@.t[*])=="a"', [0])):
        assert selected(client, rows, f"$[?({test})].n") == wanted, test
    assert run(client, [("JSON.DEL", "k", '$[?(@.t[*]!="a")]'), ("JSON.GET", "k", "$..n")]) == [2, b"[0,1]"]


def test_classes_of_patterns(fixture: ModuleFixture) -> None:
    """words, digits and spaces are those of Unicode"""
    _, client = fixture.node()
    texts = ["Ann", "Zoë", "Юля", "美咲", "٤٢", "a\u00a0b", "€", "\\w"]
    for pattern, wanted in ((r"^\w{1,64}$", texts[:5]), (r"^[^\W\d]+$", texts[:4]), (r"\W", texts[5:]),
                            (r"\d", ["٤٢"]), (r"\S\s", ["a\u00a0b"]), (r"\\w", ["\\w"])):
        assert selected(client, texts, f"$[?@=~{json.dumps(pattern)}]") == wanted, pattern


def test_long_repeats(fixture: ModuleFixture) -> None:
    """a pattern may repeat more than 1,000 times, or else it gets an error"""
    _, client = fixture.node()
    texts = ["", "ab", "ab" * 1000, "ab" * 1001]
    for pattern, wanted in ((".{1,2000}", texts[1:3]), ("(ab){1001}", texts[3:]), ("[ab]{1500,}", texts[2:])):
        assert selected(client, texts, f"$[?match(@,'{pattern}')]") == wanted, pattern
    client.expect("JSON.GET k", "ERR nested repeats*", "$[?match(@,'(.{1,50}){1,50}')]")


def test_cheap_patterns(fixture: ModuleFixture) -> None:
    """a large program is not taken for a slow one"""
    _, client = fixture.node()
    names = ["Maximilianë"] * 300 + ["42"]
    for test in (r"!match(@,'\\p{L}{1,30}')", r"!(@=~'^\\pL{2,30}$')"):
        assert selected(client, names, f"$[?{test}]") == ["42"], test


def test_slow_patterns(fixture: ModuleFixture) -> None:
    """a pattern that can be slow runs only on short texts"""
    _, client = fixture.node()
    for test in ("@=~'a[ab]{999}[ab]{900}c'", "match(@,'.*a[ab]{999}c')"):
        assert selected(client, ["ab" * 20] * 1000, f"$[?{test}]") == []
        store(client, ["".join(fixture.chance.choices("ab", k=40_000))])
        client.expect("JSON.GET k", TOO_SLOW, f"$[?{test}]")


def test_wide_objects(fixture: ModuleFixture) -> None:
    """objects with many members are merged and compared within the limit of steps"""
    _, client = fixture.node()
    old, patch = {f"a{i}": 0 for i in range(1500)}, {f"a{i}": 1 for i in range(1490, 3500)}
    store(client, old)
    assert json.loads(run(client, [("JSON.MERGE", "k", "$", text_of(patch)), ("JSON.GET", "k")])[1]) == old | patch
    assert selected(client, [old] * 5 + [old | {"a7": 1}], "$[?@==$[0]].a7") == [0] * 5


def test_repeated_keys(fixture: ModuleFixture) -> None:
    """a key adds to the limit of steps only once"""
    _, client = fixture.node()
    store(client, list(range(1500)))
    client.expect("JSON.MSET", TOO_SLOW, *(word for i in range(500) for word in ("k", f"$[?@=={i}]", -1)))
    assert client.call("JSON.MGET", *["k", "none"] * 500, "$[?@==7]") == [b"[7]", None] * 500
    client.expect("JSON.MSET", "OK", *["k", "$[1499]", 1000] * 3000)


def test_filters_read(fixture: ModuleFixture) -> None:
    """a write with a filter needs the permission to read"""
    node, admin = fixture.node()
    store(admin, {"pin": 4711, "a": [1]})
    admin.ok("ACL SETUSER writer on >pw +@all %W~*", "ACL SETUSER reader on >pw +@all %R~*")
    writer, reader = node.client("writer"), node.client("reader")
    for line in ("SET k {}[0] 1 XX", "MSET j $ 1 k {} 1", "MERGE k {} 1", "DEL k {}", "FORGET k {}", "CLEAR k {}",
                 "ARRAPPEND k {} 1", "ARRINSERT k {} 0 1", "ARRTRIM k {} 0 0"):
        for path in ("$[?$.pin>4000]", r"""$['"\'',?@>4000]"""):
            for client in (writer, reader):
                command, *words = line.format(path).split()
                client.expect(f"JSON.{command}", "NOPERM*", *words)
    writer.expect("JSON.SET k", "OK", "$['paid?']", "true")


@unsanitized
def test_memory_of_matches(fixture: ModuleFixture) -> None:
    """a match takes little memory, which counts among that of queries"""
    count = 250_000
    node, client = fixture.node()
    store(client, [])
    for _ in range(50):  # one long text would raise the peak
        client.call("JSON.ARRAPPEND", "k", "$", text_of([0] * (count // 50)))
    for request, each in (("JSON.NUMINCRBY k $[*][*] 1", 100), ("JSON.GET k $..*", 20)):
        before = node.memory_bytes("VmHWM")
        run(client, [("CONFIG", "RESETSTAT"), request.split()])
        assert (grown := node.memory_bytes("VmHWM") - before) < each * count + (16 << 20), grown
        memory = node.info("memory")
        assert memory["cobnut_query_bytes"] == "0"
        assert 8 * count < int(memory["cobnut_query_peak_bytes"]) < each * count, memory
