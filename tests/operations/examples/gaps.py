"""What missing.md lists is missing today."""
from __future__ import annotations

import re

from tests.harness import Fixture, manual
from tests.harness.resp import is_error

PAGE = "docs/reference/missing.md"
# The page names these as parts of other commands, or as what to use instead.
PRESENT = {"BACKUP", "BF.INFO", "CL.THROTTLE", "DEBUG", "FT.HYBRID", "JSON.ARRLEN", "JSON.OBJKEYS", "SCAN", "SLOWLOG"}


def test_missing_commands(fixture: Fixture) -> None:
    """the server knows none of the commands that the page calls missing"""
    names = set(re.findall(r"`([A-Z][A-Z.]+)`", manual.read(PAGE)))
    assert {"VADD", "HIMPORT"} <= names, names
    with fixture.running() as server:
        assert {name for name in names if server.ask("COMMAND", "INFO", name) != [None]} <= PRESENT


def test_missing_paths(fixture: Fixture) -> None:
    """each missing JSONPath fails or matches nothing, and each path that replaces one matches"""
    rows = re.findall(r"(?m)^\| [^|]* \| `(\$[^`]*)` \|(?: `(\$[^`]*)`)?", manual.read(PAGE).replace("\\|", "|"))
    assert {"$.a.length()", "$.o~"} <= dict(rows).keys(), rows
    with fixture.running() as server:
        server.order("JSON.SET", "j", "$", '{"a":[1,2,[1]],"o":{"x":1}}')
        for missing, instead in rows:
            reply = server.ask("JSON.GET", "j", missing)
            assert reply == b"[]" if missing.endswith("~") else is_error(reply), (missing, reply)
            assert not instead or server.ask("JSON.GET", "j", instead) in (b"[1,2]", b"[[1]]"), instead
