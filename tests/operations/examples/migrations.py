"""The procedures of migrate.md that bring search indexes along."""
from __future__ import annotations

import pathlib
import re
from collections.abc import Mapping

from tests.harness import HOST, Client, Fixture, Server, redisearch
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.requests import lines, run
from tests.harness.sentinel import write_file

from .procedure import MIGRATE, Operator, blocks_of, start_server
from .switches import NO_PINGS
from .writer import Writer

PASSWORD = "PASSWORD"  # as on the page
INDEX = "FT.CREATE nuts PREFIX 1 nut: SCHEMA name TEXT; FT.SYNUPDATE nuts hazel cobnut filbert"
NUTS = 200


def start_old(fixture: Fixture, password: str = "") -> tuple[Server, Server]:
    """Returns Redis with keys, and the server that has their index. Without RediSearch, that is a Cobnut."""
    def start(program: str, flags: list[object]) -> Server:
        server = Member(program, [*flags, "--requirepass", password], name=fixture.next_name(), parent=fixture.folder)
        server.password = password
        return fixture.add(server)

    old = start(redisearch.program(),
                ["--save", "", "--repl-diskless-sync-delay", 0, *NO_PINGS, *redisearch.flags()])
    run(fixture.connect(old), [("HSET", f"nut:{number}", "name", "cobnut") for number in range(NUTS)])
    indexer = old if redisearch.flags() else start(fixture.binary, ["--threads", 1])
    run(fixture.connect(indexer), lines(INDEX))
    return old, indexer


def check_index(server: Server) -> None:
    assert server.ask("FT.SEARCH", "nuts", "filbert", "LIMIT", 0, 0) == [NUTS]
    assert server.info("search")["search_missing_indexes"] == "0"


def test_migration_with_restart(fixture: Fixture) -> None:
    """Cobnut takes the directory and the port of Redis, and gets its index and synonyms"""
    operator, (old, indexer) = Operator(fixture), start_old(fixture)
    stop, _, create = blocks_of(MIGRATE, "With a restart")
    operator.follow(blocks_of(MIGRATE, "Search indexes")[0], old, {6379: indexer})
    operator.follow(stop, old)
    old.await_exit()
    old.program, old.flags = fixture.binary, ["--threads", "2"]
    old.start()
    operator.follow(create, old)
    check_index(old)


def test_migration_of_a_replica(fixture: Fixture) -> None:
    """the replica builds the index before the pause, and keeps it as the master"""
    attach, create, pause, promote = blocks_of(MIGRATE, "Without downtime")
    operator, (old, indexer) = Operator(fixture), start_old(fixture)
    new = start_server(fixture, fixture.binary, old)
    operator.follow(blocks_of(MIGRATE, "Search indexes")[0], old, {6379: indexer})
    steps = attach.partition("\n")[2] + create + pause.replace("10000", "600000") + promote
    operator.follow(steps, old, {6379: old, 7000: new})
    check_index(new)


def on_hosts(block: str, hosts: Mapping[str, Server]) -> str:
    """All machines of the page are this one. A busy machine needs a longer pause."""
    return re.sub(r"-h (\w+)", lambda host: f"-p {hosts[host[1]].port}", block).replace("60000", "600000")


def start_members(group: Group, configuration: str, old: Server) -> list[Member]:
    """The harness chooses the ports. All other lines are those of the page."""
    secret = write_file(group, "secret", "0123456789abcdef0123456789abcdef\n")
    text = configuration.replace("old 6379", f"{HOST} {old.port}").replace("/etc/cobnut/secret", secret)
    group.flags = ["--threads", 2, "--min-free-disk", 0]
    members = group.prepare(timeout_ms=PATIENT_MS)
    for member in members:
        member.password = PASSWORD
        member.file = write_file(group, f"{member.name}.conf", re.sub(r"failover-peers .*\n", "", text))
        member.start()
    return members


def without_lines(text: str, *options: str) -> str:
    return "".join(line for line in text.splitlines(keepends=True) if not line.startswith(options))


def migrate_to_group(fixture: Fixture, old_password: str) -> None:
    configuration, prepare, pause, promote, create = blocks_of(MIGRATE, "To a failover group")
    group = Group(fixture.binary, fixture.folder)
    group.servers, group.endings = fixture.servers, fixture.endings
    operator, (old, indexer) = Operator(fixture), start_old(fixture, old_password)
    old.order("ACL", "SETUSER", "default", "-flushall")
    printed = operator.follow(f"cobnut --check-redis redis://:{old_password}@{old.address} --print-config\n", old)
    configuration += re.findall(r"user default .*\w", printed)[0] + f" >{PASSWORD}\n"
    steps = prepare + pause + promote + create
    if not old_password:
        configuration = without_lines(configuration, "masterauth")
        steps = re.sub(r"(?m)^(.*(?:-h |//)old\b.*)$", r"(unset REDISCLI_AUTH; \1)", steps)
    members = start_members(group, configuration, old)
    ports = [old.port]
    writer = Writer(fixture, lambda: ports[-1], PASSWORD)
    writer.check(old)

    hosts = {"old": old, **dict(zip("abc", members))}
    operator.follow(on_hosts(steps.replace("old:", f"{HOST}:"), hosts), old, {6379: indexer})
    old.await_exit()
    for member in members:
        path = pathlib.Path(member.file)
        path.write_text(without_lines(path.read_text(encoding="ascii"), "replicaof", "masterauth"), encoding="ascii")
    ports.append(members[1].master_port)
    writer.check(group.await_whole(), ports[-1])
    writer.ends.set()

    group.kill_master().start()
    group.await_whole()
    assert [member.info("search")["search_number_of_indexes"] for member in members] == ["1"] * 3
    assert group.ask("FT.SEARCH", "nuts", "filbert", "LIMIT", 0, 0) == [NUTS]
    fixture.connect(group.master()).expect("FLUSHALL", "NOPERM*")
    with Client(group.master().port) as stranger:
        stranger.expect("DBSIZE", "NOAUTH*")


def test_migration_to_group(fixture: Fixture) -> None:
    """a move from Redis to a group loses no write and no restriction, and the index outlives the first master"""
    migrate_to_group(fixture, PASSWORD)


def test_migration_to_group_without_password(fixture: Fixture) -> None:
    """the same holds for a Redis that has no password"""
    migrate_to_group(fixture, "")
