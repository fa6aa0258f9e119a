"""The checklist of production.md, and the procedures of changes.md."""
from __future__ import annotations

import contextlib
import os
import pathlib
import re
import shlex

from tests.harness import Fixture, manual, until
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import needs
from tests.harness.needs import program

from .procedure import Operator, blocks_of
from .terminal import STEP, Terminal
from .writer import Writer

CHECKLIST, CHANGES = "docs/operating/production.md", "docs/operating/changes.md"
PASSWORD = "SECRET"


def new_group(fixture: Fixture) -> Group:
    """Its members have durable.toml, and end with the fixture. None is taken for dead on a busy machine."""
    group = Group(fixture.binary, fixture.folder)
    fixture.endings.enter_context(group.endings)
    group.servers = fixture.servers
    secret = pathlib.Path(fixture.folder, "secret")
    secret.write_text("the secret of this group\n", encoding="utf-8")
    group.flags = ["--min-free-disk", 0, "--cluster-secret-file", secret]
    group.timeout_ms = PATIENT_MS
    return group


def give_file(member: Member, example: str = "conf/durable.toml") -> None:
    member.file = f"{member.folder}.toml"
    pathlib.Path(member.file).write_text(manual.read(example).replace("http-port = 9121", ""), encoding="utf-8")


def edit_file(member: Member, old: str, new: str) -> None:
    file = pathlib.Path(member.file)
    text = file.read_text(encoding="utf-8")
    assert old in text, old
    file.write_text(text.replace(old, new), encoding="utf-8")


def form(group: Group) -> list[Member]:
    """Returns the members, the master first."""
    for member in group.prepare(3):
        give_file(member)
        member.set_flag("http-port", group.free_port())
        member.start()
    return [group.await_whole(), *group.replicas()]


def steps_of(heading: str, hosts: list[Member]) -> str:
    """The block of changes.md, with these servers in place of a, b, c and d."""
    (block,) = blocks_of(CHANGES, heading)
    named = dict(zip("abcd", hosts))
    block = re.sub(r"-h ([a-d])\b", lambda host: f"-p {named[host[1]].port}", block)
    return re.sub(r"\b([a-d]):6379", lambda host: named[host[1]].entry, block)


def writer_of(fixture: Fixture, group: Group) -> Writer:
    return Writer(fixture, lambda: next((each.port for each in group.members if each.is_master()), 0))


def checks_at(member: Member, archive: str) -> list[str]:
    page = manual.read(CHECKLIST).replace("9121", member.ask("CONFIG", "GET", "http-port")[1].decode())
    page = page.replace("s3://bucket/shop", shlex.quote(archive))
    return manual.blocks(page.replace("redis-cli", f"redis-cli -p {member.port}"))


def terminal_of(fixture: Fixture) -> Terminal:
    terminal = fixture.endings.enter_context(contextlib.closing(Terminal(fixture.folder)))
    terminal.type(f'cobnut() {{ {shlex.quote(os.path.abspath(fixture.binary))} "$@"; }}\n')
    return terminal


@needs(program("redis-cli"))
@needs(program("curl"))
def test_checklist(fixture: Fixture) -> None:
    """a group with durable.toml, a password, a user and an archive prints what the checklist shows"""
    group, archive = new_group(fixture), os.path.join(fixture.folder, "archive")
    os.mkdir(archive)
    group.password = PASSWORD
    group.flags += ["--archive-url", archive, "--archive-interval", "1s"]
    master, *_ = form(group)
    until("the group shares its settings", lambda: master.ask(
        "ACL", "SETUSER", "shop", "on", ">other", "~shop:*", "+@all", "-@dangerous") == b"OK")
    master.order("SET", "shop:1", "paid")
    terminal = terminal_of(fixture)
    for block in checks_at(master, archive):
        terminal.play(block)


@needs(program("redis-cli"))
@needs(program("curl"))
def test_checklist_fails_a_cache(fixture: Fixture) -> None:
    """the server of `make run` with an edited file fails each check"""
    server = new_group(fixture).create()
    give_file(server, "conf/cobnut.toml")
    server.flags = ["--http-port", str(fixture.free_port())]
    server.start()
    server.connect().close()
    edit_file(server, "# threads = 2", "threads = 3")
    terminal = terminal_of(fixture)
    for block in checks_at(server, os.path.join(fixture.folder, "archive")):
        command, shown = STEP.findall(block)[0]
        assert terminal.run(command) != shown, command


def test_checklist_finds_an_open_member(fixture: Fixture) -> None:
    """a member that does not require the secret counts as differing at the master"""
    master, replica, _ = form(new_group(fixture))
    replica.order("CONFIG", "SET", "cluster-require-secret", "no")
    until("the master names the option", lambda: "differs=cluster-require-secret" in str(master.glance()))


def test_memory_limit(fixture: Fixture) -> None:
    """each member has the new limit, also after a restart"""
    operator, group = Operator(fixture), new_group(fixture)
    master, *replicas = members = form(group)
    writer = writer_of(fixture, group)
    operator.follow(steps_of("The memory limit", members), master)
    replicas[0].restart()
    assert {member.info("memory")["maxmemory"] for member in members} == {str(8 << 30)}
    writer.check(master)


def test_rolling_restart(fixture: Fixture) -> None:
    """two rolling restarts change `databases`, and lose no write"""
    operator, group = Operator(fixture), new_group(fixture)
    form(group)
    writer = writer_of(fixture, group)
    for old, new in (("[log]", "[keyspace]\ndatabases = 20\n[log]"), ("databases = 20", "databases = 30")):
        writer.check(group.master())
        for member in [*group.replicas(), group.master()]:
            edit_file(member, old, new)
            steps = steps_of("A rolling restart", []).replace("/etc/cobnut/cobnut.toml", shlex.quote(member.file))
            operator.follow(steps, member)
    writer.check(group.master())
    assert {member.ask("CONFIG", "GET", "databases")[1] for member in group.members} == {b"30"}


def test_cache_becomes_a_group(fixture: Fixture) -> None:
    """a cache gets the AOF, outlives a kill, and founds a group with all its writes"""
    operator, group = Operator(fixture), new_group(fixture)
    first, *others = group.prepare(3)
    flags_in_group, first.flags = first.flags, ["--min-free-disk", "0"]
    give_file(first, "conf/cobnut.toml")
    edit_file(first, "# maxmemory-policy", "maxmemory-policy")
    first.start()
    writer = Writer(fixture, lambda: first.port)
    writer.check(first)
    operator.follow(steps_of("From a cache to persistence", []), first)
    first.restart()
    writer.check(first)

    first.flags = flags_in_group
    for member in others:
        give_file(member)
        member.start()
    operator.follow(steps_of("From one server to a group", []), first)
    assert first.is_master()
    writer.check(first)


def test_replacing_a_machine(fixture: Fixture) -> None:
    """one replica returns empty, and a new member replaces the other; it then takes over with all writes"""
    operator, group = Operator(fixture), new_group(fixture)
    master, staying, leaving = form(group)
    writer = writer_of(fixture, group)
    writer.check(master)
    staying.empty()
    staying.start()
    group.await_whole()

    new = group.create()
    give_file(new)
    group.members = [master, staying, new]
    new.set_flag("failover-peers", " ".join(member.entry for member in group.members))
    new.start()
    operator.follow(steps_of("Replacing a machine", [master, staying, leaving, new]), master)
    leaving.terminate()
    group.order_failover(master, "TO", new.host, new.port)
    writer.check(new)
