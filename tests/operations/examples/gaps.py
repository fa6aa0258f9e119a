"""What missing.md lists is missing today."""
from __future__ import annotations

import re

from tests.harness import Fixture, manual
from tests.harness.resp import is_error

PAGE = "docs/reference/missing.md"
# The page names these as parts of other commands, or as what to use instead.
PRESENT = {"BACKUP", "BF.INFO", "CL.THROTTLE", "DEBUG", "FT.HYBRID", "JSON.ARRLEN", "JSON.MERGE", "JSON.MSET",
           "JSON.OBJKEYS", "JSON.SET", "SCAN", "SLOWLOG"}


def test_missing_commands(fixture: Fixture) -> None:
    """the server knows none of the commands that the page calls missing"""
    names = set(re.findall(r"`([A-Z][A-Z.]+)`", manual.read(PAGE)))
    assert {"VADD", "HIMPORT"} <= names, names
    with fixture.running() as server:
        assert {name for name in names if server.ask("COMMAND", "INFO", name) != [None]} <= PRESENT


def test_missing_paths(fixture: Fixture) -> None:
    """each missing JSONPath fails, and each path that replaces one matches"""
    rows = re.findall(r"(?m)^\| [^|]* \| `(\$[^`]*)` \|(?: `(\$[^`]*)`)?", manual.read(PAGE).replace("\\|", "|"))
    assert {"$.a.length()", "$.o~"} <= dict(rows).keys(), rows
    with fixture.running() as server:
        server.order("JSON.SET", "j", "$", '{"a":[1,2,[1]],"o":{"x":1}}')
        for missing, instead in rows:
            reply = server.ask("JSON.GET", "j", missing)
            assert is_error(reply), (missing, reply)
            assert not instead or server.ask("JSON.GET", "j", instead) in (b"[1,2]", b"[[1]]"), instead


def test_names_operator(fixture: Fixture) -> None:
    """each read refuses a final ~ after an object, and a member whose name ends in ~ works as any other"""
    with fixture.running() as server:
        server.order("JSON.SET", "j", "$", '{"n":1,"o":{"x":1},"a":[{"p":{}}]}')
        for command in ("GET", "MGET", "TYPE", "OBJKEYS", "ARRLEN", "RESP"):
            for path in ("$.o~", "$..p~", "$.a[*].p~"):
                reply = server.ask(f"JSON.{command}", "j", path)
                assert is_error(reply) and "JSON.OBJKEYS" in str(reply), (command, path, reply)
        for path in ("$.o[0]~", "$.*~", "$['o']~", "$~", ".o~"):
            assert is_error(server.ask("JSON.GET", "j", path)), path
        assert is_error(server.ask("JSON.GET", "j", "$.n", "$.o~"))
        for path in ("$['o~']", "$.n~", "$.none~", "$.~", "$..~", "$.o~.x"):
            assert server.ask("JSON.GET", "j", path) == b"[]", path
        server.order("JSON.SET", "j", "$.o~", "1")
        assert server.ask("JSON.NUMINCRBY", "j", "$.o~", 1) == b"[2]"
        assert [server.ask("JSON.GET", "j", path) for path in ("$.o~", "$..o~", ".o~")] == [b"[2]", b"[2]", b"2"]
        assert server.ask("JSON.DEL", "j", "$.o~") == 1


def test_names_operator_in_writes(fixture: Fixture) -> None:
    """each write refuses a final ~ after an object, unless it finds or adds a member of that name"""
    document = b'{"n":1,"o":{"x":1},"a":[{"p":{}}]}'
    writes = ["DEL", "FORGET", "CLEAR", "TOGGLE", "ARRPOP", "ARRAPPEND 1", "ARRINSERT 0 1", "ARRTRIM 0 1",
              "NUMINCRBY 1", "NUMMULTBY 2", 'STRAPPEND "x"', "SET 1 XX"]
    requests = [(write, path) for write in writes for path in ("$.o~", "$..p~", "$.a[*].p~")]
    with fixture.running() as server:
        server.order("JSON.SET", "j", "$", document)
        for write, path in [*requests, ("SET 1", "$..p~"), ("MSET 1", "$..p~"), ("MERGE 1", "$..p~")]:
            command, *rest = write.split()
            reply = server.ask(f"JSON.{command}", "j", path, *rest)
            assert is_error(reply) and "JSON.OBJKEYS" in str(reply), (write, path, reply)
        assert server.ask("JSON.GET", "j") == document
        for key, path in (("j", "$['o~']"), ("j", "$.n~"), ("j", "$.none~"), ("j", ".o~"), ("none", "$.o~")):
            assert server.ask("JSON.DEL", key, path) == 0, path
        for command in ("SET", "MSET", "MERGE"):
            server.order(f"JSON.{command}", "j", "$.o~", "0")
            assert server.ask("JSON.SET", "j", "$.o~", "1", "NX") is None
            assert server.ask("JSON.TOGGLE", "j", "$.o~") == [None]
            assert [server.ask(name, "j", "$.o~") for name in ("JSON.CLEAR", "JSON.DEL")] == [0, 1]
