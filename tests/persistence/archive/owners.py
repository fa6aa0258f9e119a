"""A second server with production's configuration: staging, a restored copy, or the successor after a real loss."""
from __future__ import annotations

import concurrent.futures
import random
from collections.abc import Sequence

from tests.harness import HOST, Server, until
from tests.harness.archive import archive_info, await_archive, await_archived, restore, run_tool, try_restore
from tests.harness.fixtures.databases import KINDS, Database
from tests.harness.fixtures.log import LOGGED, LogNode
from tests.harness.fixtures.maps import NO_MAPS
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, map_of
from tests.harness.marks import long, sanitized

from .fixture import INTERVAL, ArchiveFixture, state_of

CLUSTER = ["--cluster-enabled", "yes"]
WAY_OUT = "ARCHIVE AS SUCCESSOR"
IS_COPY = "the data in dir are a copy"


def restored_as(server: Server) -> str:
    return server.info("persistence").get("restored_as", "")


def database_of(fixture: ArchiveFixture, kind: str) -> Database:
    return KINDS[kind](fixture.folder, fixture.endings)


def start_restored(fixture: ArchiveFixture, like: LogNode, flags: Sequence[str], *restore_flags: object) -> LogNode:
    """It has the maps of `like`."""
    node = fixture.spare()
    restore(fixture.binary, fixture.url, node.folder, *restore_flags)
    node.flags = [*node.flags, *flags]
    node.restart(node.kill, like.maps).close()
    return node


def histories(fixture: ArchiveFixture) -> set[str]:
    return {name.split("/")[1].rpartition(".")[0] for name in fixture.objects() if name.startswith("histories/")}


def check_says(fixture: ArchiveFixture, node: LogNode, *flags: object) -> str:
    """Returns what --check-config prints for the directory of this server."""
    check = run_tool(fixture.binary, "--check-config", "--dir", node.folder, "--appendonly", "yes", *flags)
    assert check.returncode == 0, check
    return check.stdout


def check_writes(server: Server, database: Database, value: str) -> None:
    server.order("SET", "m:1", value)
    until("the row has the value", lambda: database.rows().get("1") == value)


def await_logged(server: Server) -> None:
    """INFO may show a role before the AOF has it. The reply to a write waits for all earlier records."""
    server.order("SET", "logged", 1)


@sanitized
def test_staging(fixture: ArchiveFixture) -> None:
    """an empty server with production's URL becomes a copy, stays one, and sends nothing until it is told to"""
    production = fixture.archiving()
    point = fixture.archived_point(production)
    own = histories(fixture)
    check = run_tool(fixture.binary, "--check-config", "--dir", fixture.volume, "--appendonly", "yes",
                     "--port", fixture.free_port(), *fixture.archive_flags)
    assert check.returncode == 0 and "it will be a copy" in check.stdout, check
    staging = fixture.logged(*fixture.archive_flags, "--archive-keep", "1s")
    fixture.write(staging)
    assert WAY_OUT in await_archive(staging, state="copy", held_bytes="0")["error"]
    wanted = state_of(production)
    production.terminate()
    production.kill()
    staging.restart(staging.terminate).close()
    await_archive(staging, state="copy")
    assert histories(fixture) == own
    fixture.check_points(point)
    fixture.check(wanted)

    staging.order("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", "-@admin")
    with staging.connect() as client:
        client.ok("MULTI")
        assert "not allowed inside a transaction" in str(client.call(*WAY_OUT.split()))
        assert "EXECABORT" in str(client.call("EXEC"))
        client.ok("AUTH app any")
        assert "NOPERM" in str(client.call(*WAY_OUT.split()))
    assert archive_info(staging)["state"] == "copy"
    assert IS_COPY in check_says(fixture, staging, *fixture.archive_flags)

    staging.order(*WAY_OUT.split())
    await_archived(staging)
    until("the check finds no copy", lambda: IS_COPY not in check_says(fixture, staging, *fixture.archive_flags))
    assert "--history" in fixture.refusal()
    staging.order("ARCHIVE", "AS", "COPY")
    await_archive(staging, state="copy")


def test_promoted_replica(fixture: ArchiveFixture) -> None:
    """a replica that is promoted beside its living master waits, also after a restart, and loses no point"""
    master = fixture.archiving()
    replica = fixture.logged(*fixture.archive_flags, "--replicaof", HOST, master.port)
    replica.await_synced(master)
    replica.order("REPLICAOF", "NO", "ONE")
    await_archive(replica, state="waiting")
    replica.flags = replica.flags[:replica.flags.index("--replicaof")]
    replica.restart(replica.terminate).close()
    await_archive(replica, state="waiting")
    fixture.write(replica)
    point = fixture.point(replica)
    fixture.write(replica)
    replica.compact()
    master.order("REPLICAOF", HOST, replica.port)
    fixture.check_points(fixture.archived_point(replica), point)


def test_copy_of_a_cluster_node(fixture: ArchiveFixture) -> None:
    """a restored cluster node without archive-url never takes production's name in PostgreSQL, and still reads"""
    database = database_of(fixture, "postgres")
    database.put({"2": "loaded"})
    production = fixture.logged(*CLUSTER, *fixture.archive_flags, maps=map_of(database.fields(), THROUGH))
    production.order("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    await_archived(production)
    check_writes(production, database, "first")
    copy = start_restored(fixture, production, CLUSTER)

    def is_copy() -> bool:
        production.order("SET", "m:1", "production")
        return restored_as(copy) == "copy"

    until("the restored node is a copy", is_copy)
    until("the copy loads", lambda: copy.ask("GET", "m:2") == b"loaded")
    assert WAY_OUT in str(copy.ask("SET", "m:1", "copy")) and WAY_OUT in copy.log()
    await_logged(copy)
    production.kill()
    copy.restart(copy.kill).close()
    until("the copy refuses", lambda: WAY_OUT in str(copy.ask("SET", "m:1", "copy")))
    assert database.rows()["1"] == "production"
    copy.order(*WAY_OUT.split())
    until("the successor writes", lambda: copy.ask("SET", "m:1", "successor") == b"OK")
    assert database.rows()["1"] == "successor" and not restored_as(copy)


def test_copy_beside_restart(fixture: ArchiveFixture) -> None:
    """neither a restored server nor an empty one takes the name in SQLite while production restarts"""
    database = database_of(fixture, "sqlite")
    maps = map_of(database.fields(), BEHIND)
    production = fixture.archiving(maps=maps)
    check_writes(production, database, "first")
    copy = start_restored(fixture, production, fixture.archive_flags)
    staging = fixture.logged(*fixture.archive_flags, maps=maps)
    for other in (copy, staging):
        other.await_store(state="fenced")
    for end in (production.terminate, production.kill):
        production.restart(end).close()
        check_writes(production, database, end.__name__)
    for other in (copy, staging):
        assert WAY_OUT in str(copy.ask("MAP.STORE", MAP, "RETRY"))
        until(f"{other.name} only reads", lambda: restored_as(other) == "copy")
    production.terminate()
    for other in (copy, staging):
        other.restart(other.terminate).close()
        assert WAY_OUT in str(other.ask("SET", "m:1", "copy")) and archive_info(other)["state"] == "copy"
    production.restart(production.kill).close()
    check_writes(production, database, "last")
    assert production.store()["set-aside"] == 0
    fixture.check_newest(production)


def test_told_to_be_a_copy(fixture: ArchiveFixture) -> None:
    """ARCHIVE AS COPY frees the name that a server has taken while production was stopped"""
    database = database_of(fixture, "sqlite")
    maps = map_of(database.fields(), THROUGH)
    staging = fixture.archiving(maps=maps)
    check_writes(staging, database, "staging")
    staging.order("ARCHIVE", "AS", "COPY")
    assert WAY_OUT in str(staging.ask("SET", "m:1", "copy"))
    production = fixture.archiving(maps=maps)
    until("production writes", lambda: production.ask("SET", "m:1", "production") == b"OK")


def test_other_clusters(fixture: ArchiveFixture) -> None:
    """an empty cluster is a copy, and so is a restored shard whose slots have moved to another since"""
    fixture.flags += [*LOGGED, *fixture.archive_flags]
    removed, heir = fixture.cluster([NO_MAPS, NO_MAPS])
    await_archived(removed)
    shard, time_ms = removed.text("CLUSTER", "MYSHARDID"), fixture.tick()
    node_id = removed.text("CLUSTER", "MYID")
    removed.terminate()
    removed.kill()
    heir.order("CLUSTER", "FORGET", node_id)
    heir.order("CLUSTER", "ADDSLOTSRANGE", 0, 8191)
    until("the heir has all slots", lambda: "0-16383" in [each.slots for each in fixture.listing().shards])
    spans = [span.history for span in fixture.listing().spans]
    flags = [*CLUSTER, "--cluster-require-full-coverage", "no", *fixture.archive_flags]
    drill = start_restored(fixture, fixture.spare(), flags, "--until", time_ms, "--shard", shard)
    staging = fixture.logged(*flags)
    staging.order("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    for other in (drill, staging):
        await_archive(other, state="copy")
    assert [span.history for span in fixture.listing().spans] == spans


def test_real_loss(fixture: ArchiveFixture) -> None:
    """after a kill, a restored server writes to its store at once, and succeeds the history with all its points"""
    database = database_of(fixture, "sqlite")
    production = fixture.archiving(maps=map_of(database.fields(), THROUGH))
    check_writes(production, database, "first")
    parent = await_archived(production)
    production.kill()
    heir = start_restored(fixture, production, fixture.archive_flags)
    assert heir.ask("GET", "m:1") == b"first"
    check_writes(heir, database, "second")
    assert heir.ask("MAP.EVICT", "m:1") == 1
    fixture.write(heir)
    point = fixture.point(heir)
    fixture.write(heir)
    history = await_archived(heir)
    until("the data have succeeded the original", lambda: not restored_as(heir))
    assert (history, parent) in [(span.history, span.parent) for span in fixture.listing().spans]
    fixture.check_points(point)


def test_decided_by_the_restore(fixture: ArchiveFixture) -> None:
    """--as needs no sign, and a restore without it warns of a living owner"""
    production = fixture.archiving()
    assert "seems to be alive" in try_restore(fixture.binary, fixture.url, fixture.spare().folder).stderr
    production.pause()
    copy = start_restored(fixture, production, fixture.archive_flags, "--as", "copy")
    assert restored_as(copy) == archive_info(copy)["state"] == "copy"
    for role in ("copy", "successor"):
        restore(fixture.binary, fixture.url, (unstarted := fixture.spare()).folder, "--as", role)
        told = check_says(fixture, unstarted)
        assert (IS_COPY in told and "only reads its stores" in told) == (role == "copy"), told
    heir = start_restored(fixture, production, fixture.archive_flags, "--as", "successor")
    await_archived(heir)
    assert not restored_as(heir) and "may still write" not in heir.log()
    production.kill()


def test_production_takes_its_data_back(fixture: ArchiveFixture) -> None:
    """production that syncs from a restored copy is no copy afterwards"""
    production = fixture.archiving()
    fixture.archived_point(production)
    copy = start_restored(fixture, production, [], "--as", "copy")
    production.order("REPLICAOF", HOST, copy.port)
    production.await_synced(copy)
    production.order("REPLICAOF", "NO", "ONE")
    await_archived(production)
    assert not restored_as(production)


def guest_during_outage(fixture: ArchiveFixture, production: LogNode, is_restored: bool = True) -> LogNode:
    """It reaches the archive by another path, so it finds production silent and takes over."""
    url, guest = fixture.volume / "archive", fixture.spare()
    if is_restored:
        restore(fixture.binary, url, guest.folder)
    guest.flags = [*guest.flags, "--archive-url", str(url), "--archive-interval", INTERVAL]
    guest.restart(guest.kill, production.maps).close()
    await_archived(guest)
    return guest


@sanitized
def test_owner_returns_to_the_bucket(fixture: ArchiveFixture, is_restored: bool = True) -> None:
    """a server that took over while production lacked only the bucket becomes a copy, and never gets its name"""
    database = database_of(fixture, "sqlite")
    production = fixture.archiving(maps=map_of(database.fields(), THROUGH))
    check_writes(production, database, "first")
    await_archived(production)
    with fixture.away():
        guest = guest_during_outage(fixture, production, is_restored)
        check_writes(production, database, "second")
    until("the guest only reads", lambda: restored_as(guest) == "copy")
    await_logged(guest)
    production.terminate()
    guest.restart(guest.kill).close()
    assert WAY_OUT in str(guest.ask("SET", "m:1", "guest"))
    production.restart(production.kill).close()
    check_writes(production, database, "last")


def test_owner_returns_beside_an_empty_guest(fixture: ArchiveFixture) -> None:
    """the same holds for a server that has started empty"""
    test_owner_returns_to_the_bucket(fixture, is_restored=False)


def test_guest_during_outage(fixture: ArchiveFixture) -> None:
    """a guest neither prunes the points of an owner that lacks the bucket, nor is restored in its place"""
    production = fixture.archiving()
    before = fixture.archived_point(production)
    with fixture.away():
        guest = guest_during_outage(fixture, production)
        guest.order("SET", "who", "guest")
        idle = fixture.point(production)
        fixture.write(production)
        busy = fixture.point(production)
        guest.order("CONFIG", "SET", "archive-keep", "1s")
        guest.order("ARCHIVE", "PRUNE")
        until("the guest has pruned its own first base",
              lambda: guest.ask("INCR", "later") and "have expired" in guest.log())
        production.restart(production.kill).close()
    history = await_archived(production)
    for point in (idle, busy):
        assert f"--history {history}" in fixture.refusal("--until", point.time_ms)
    for point in (before, idle, busy):
        fixture.check(point.contents, "--until", point.time_ms, "--history", history)


@long
def drills(fixture: ArchiveFixture, seed: int) -> None:
    """staging servers and restored copies start beside a group, which then restarts and fails over, unharmed"""
    dice = random.Random(seed)
    database = database_of(fixture, dice.choice(["postgres", "sqlite"]))
    maps = map_of(database.fields(), dice.choice([THROUGH, BEHIND]))
    group = fixture.group(*(word for name, fields in maps.items() for word in ("--map", f"{name} {fields}")))
    group.order("SET", "who", "production")
    history, time_ms = await_archived(group.master()), fixture.tick()
    template = fixture.spare()
    template.maps = maps
    others = [start_restored(fixture, template, []), start_restored(fixture, template, fixture.archive_flags)]
    others.append(fixture.logged(*fixture.archive_flags, "--archive-keep", "1s", maps=maps))
    for other in others:
        other.await_store(state="fenced")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for step in range(4):
            intrusions = [pool.submit(other.ask, "SET", "m:1", "intruder") for other in others]
            master = group.await_whole()
            if dice.random() < 0.5:
                group.order_failover(master)
                until("another member leads", lambda: group.master() is not master)
            else:
                master.terminate()
                master.start()
            group.await_whole().order("SET", "m:1", step)
            until("the row has the value", lambda: database.rows().get("1") == str(step))
            concurrent.futures.wait(intrusions)
    await_archived(group.master())
    assert {span.server.rpartition(":")[2] for span in fixture.listing().spans} <= {str(m.port) for m in group.members}
    assert restore(fixture.binary, fixture.url, fixture.spare().folder, "--until", time_ms).history == history
    for other in others:
        other.kill()
