"""Edits of a user's line, after commands have changed that user."""
from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import NamedTuple

from tests.harness import manual

from .fixture import KEEPS, UNSAVED, Configured, Settings


class Case(NamedTuple):
    line: str
    command: str  # the rules of ACL SETUSER
    edited: str
    wanted: str


CASES = [Case("on >a ~a* +@all", "resetkeys resetpass", "off >a ~a* +@all", "off +@all"),
         Case("on >a ~a* &a (+get ~x)", "resetkeys resetchannels clearselectors", "on >b ~a* &a (+get ~x)", "on >b"),
         Case("on nopass ~a*", ">a", "on nopass ~b*", "on >a ~b*"),
         Case("on >a >b", "<a", "on >a >c", "on >c"),
         Case("on ~a* ~b*", "resetkeys %R~a*", "on ~a* ~b* ~c*", "on %R~a* ~c*"),
         Case("on ~a* &a", "allkeys &b", "on ~a* ~b* &*", "on ~* &*"),
         Case("on (+get ~a)", "clearselectors", "on (+get ~a) (+set ~b)", "on (+set ~b)"),
         Case("on +@all", "-@all +get", "on +@all -keys", "on -keys -@all +get"),
         Case("on +get +set", "-@all +get", "on +get +set +@string", "on +get +@string -set"),
         Case("on +get", "+set +ping", "on +get -@write", "on +get -@write +set +ping -set"),
         Case("on +get", "-set", "on +get +set", "on +get +set"),
         Case("on +get +select|0", "-@all +get", "on +get +select|0 +ping", "on +get +ping"),
         Case("on >a +@all", "off -flushall", "on >a +@all", "off >a +@all -flushall")]


def cases_of_manual() -> list[Case]:
    section = manual.read("docs/operating/users.md").split("### Editing a user")[1]
    line = re.findall(r"`user shop (.*?)`", section)[0]
    rows = re.findall(r"(?m)^\| `(.*?)` \| `(.*?)` to `(.*?)` \| `(.*?)` \|$", section)
    assert rows
    return [Case(line, command, line.replace(old, new), wanted) for command, old, new, wanted in rows]


def user_lines(rules: Iterable[str]) -> str:
    return "".join(f"user u{number} {each}\n" for number, each in enumerate(rules))


def check_edits(fixture: Settings, options: str, apply: Callable[[Configured], object]) -> None:
    """It also edits a deleted user, and `default` after a command has restricted it."""
    cases = [*cases_of_manual(), *CASES]
    control = fixture.serve(UNSAVED + user_lines(case.wanted for case in cases) +
                            "user default on nopass ~* &* +@all -keys -flushall\n")
    server = fixture.create(options + "aclfile users.acl\n")
    server.path("users.acl").write_text(user_lines(case.line for case in cases) + "user gone on >a\n")
    server.restart()
    client = fixture.connect(server)
    client.ok(*(f"ACL SETUSER u{number} {case.command}" for number, case in enumerate(cases)))
    client.ok("ACL SETUSER default -flushall")
    client.expect("ACL DELUSER gone", "1")
    server.path("users.acl").write_text(user_lines(case.edited for case in cases) +
                                        "user gone on >a ~a*\nuser default on nopass ~* &* +@all -keys\n")
    for step in (apply, apply, *[Configured.restart] * (options == KEEPS)):
        step(server)
        differing = set(server.ask("ACL", "LIST")) ^ set(control.ask("ACL", "LIST"))
        assert not differing, sorted(differing)
    assert "is ignored" not in server.log()


def test_reload_merges_user_edits(fixture: Settings) -> None:
    """a reload changes only what was edited in a user, with and without keep-settings"""
    for options in (KEEPS, UNSAVED):
        check_edits(fixture, options, lambda server: server.ask("CONFIG", "RELOAD"))


def test_start_merges_user_edits(fixture: Settings) -> None:
    """a start changes only what was edited in a kept user"""
    check_edits(fixture, KEEPS, Configured.restart)


def test_acl_load_merges_user_edits(fixture: Settings) -> None:
    """ACL LOAD changes only what was edited in a kept user"""
    check_edits(fixture, KEEPS, lambda server: server.order("ACL", "LOAD"))


def test_acl_load_without_edits(fixture: Settings) -> None:
    """ACL LOAD undoes what commands have revoked only without keep-settings, as in Redis"""
    for options in (KEEPS, UNSAVED):
        server = fixture.create(options + "aclfile users.acl\n")
        server.path("users.acl").write_text("user app on >old\n")
        server.restart()
        client = fixture.connect(server)
        client.ok("ACL SETUSER app <old >new", "ACL SETUSER default -dbsize", "ACL LOAD")
        assert server.admits("app", "old") == (options == UNSAVED)
        client.expect("DBSIZE", "0" if options == UNSAVED else "NOPERM*")
