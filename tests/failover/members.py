"""How a group forms, how its members come and go, and how an operator replaces it."""
import contextlib
import os
import shutil
from collections.abc import Iterator

from tests.harness import HOST, programs, resp
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.marks import sanitized
from tests.harness.server import Server
from tests.harness.waiting import until

from .standalone import PATIENT_HANDOVER

DATABASES = 0, 9


def fill(server: Server, value: str) -> None:
    with server.connect() as client:
        for database in DATABASES:
            client.ok(f"SELECT {database}", f"SET key {value}")


def values_at(server: Server) -> list[str]:
    with contextlib.suppress(ConnectionError), server.connect() as client:
        replies = client.call_all([words for db in DATABASES for words in (["SELECT", str(db)], ["GET", "key"])])
        return [resp.as_text(reply) for reply in replies[1::2]]
    return []


def await_value(server: Server, value: str) -> None:
    until(f"{server.name} has the value {value}", lambda: values_at(server) == [value] * len(DATABASES))


def await_value_everywhere(group: Group, value: str) -> None:
    group.await_whole()
    for member in group.members:
        await_value(member, value)


def await_reason(member: Member, reason: str) -> None:
    until(f"{member.name} says `{reason}`", lambda: reason in member.glance().get("failover_waits_for", ""))


@contextlib.contextmanager
def as_single_server(member: Member) -> Iterator[Member]:
    """Runs the member in its directory, without the options of a group."""
    flags, member.flags = member.flags, ["--threads", "2", "--appendonly", "yes"]
    member.start()
    yield member
    member.terminate()
    member.flags = flags


def test_founder_has_the_keys(group: Group) -> None:
    """a group forms around the server with keys, and takes no write before that"""
    *empty, founder = group.prepare(timeout_ms=PATIENT_MS)
    with as_single_server(founder):
        fill(founder, "old")
    for member in founder, empty[0]:
        member.start()
        await_reason(member, empty[1].address)
        with member.connect() as client:
            client.expect("SET key early", f"MASTERDOWN *{empty[1].address}*")
    empty[1].start()
    assert group.await_whole() is founder
    await_value_everywhere(group, "old")


def test_unrelated_keys(group: Group) -> None:
    """two servers with unrelated keys form nothing and lose nothing, until one of them is emptied"""
    first, second, third = group.prepare(timeout_ms=PATIENT_MS)
    for member in first, second:
        with as_single_server(member):
            fill(member, member.name)
    for member in group.members:
        member.start()
    for member in group.members:
        await_reason(member, f"unrelated keys: {first.address}, {second.address}")
    third.await_log("unrelated keys")
    assert [len(member.info("keyspace")) for member in group.members] == [len(DATABASES)] * 2 + [0]
    second.empty()
    second.start()
    await_value_everywhere(group, first.name)


@sanitized
def test_from_redis_and_back(group: Group) -> None:
    """members follow a Redis master, REPLICAOF NO ONE founds their group, and Redis can follow that"""
    redis = group.add(Server(programs.redis_server(), ["--save", "", "--repl-diskless-sync-delay", 0],
                             name="redis", parent=group.folder))
    fill(redis, "redis")
    group.prepare(timeout_ms=PATIENT_MS)
    for member in group.members:
        member.file = os.path.join(group.folder, f"{member.name}.conf")
        with open(member.file, "w", encoding="ascii") as file:
            file.write(f"replicaof {redis.address.replace(':', ' ')}\n")
        member.start()
    for member in group.members:
        member.await_state("plain-replica")
        await_value(member, "redis")
        assert resp.is_error(member.ask("SET", "key", "early"), "READONLY")

    redis.order("CONFIG", "SET", "repl-ping-replica-period", 3600)
    redis.order("CLIENT", "PAUSE", 600_000, "WRITE")
    founder = group.members[1]
    until("the founder has all of the stream",
          lambda: founder.info("replication")["slave_repl_offset"] == redis.info("replication")["master_repl_offset"])
    with founder.connect() as client:  # Sentinel sends the command in a transaction, too.
        assert client.call_all([["MULTI"], ["REPLICAOF", "NO", "ONE"], ["EXEC"]])[-1] == [b"OK"]
    assert group.await_whole() is founder
    fill(founder, "group")

    rewritten, unchanged = group.replicas()
    rewritten.order("CONFIG", "REWRITE")
    with open(rewritten.file, encoding="ascii") as file:
        assert "replicaof 127" not in file.read()
    unchanged.empty()  # It asks its peers before it obeys `replicaof`.
    unchanged.start()
    await_value_everywhere(group, "group")

    redis.order("CLIENT", "UNPAUSE")
    redis.order("REPLICAOF", founder.host, founder.port)
    await_value(redis, "group")
    redis.order("REPLICAOF", "NO", "ONE")
    fill(redis, "back")


@sanitized
def test_members_return_empty(group: Group) -> None:
    """each member in turn returns with an empty directory, and the group keeps its keys"""
    group.form(flags=PATIENT_HANDOVER, timeout_ms=PATIENT_MS)
    fill(group.master(), "kept")
    for member in group.members:
        member.terminate()
        member.empty()
        member.start()
        await_value_everywhere(group, "kept")


def test_add_and_remove_members(group: Group) -> None:
    """failover-peers adds a member and removes another, also the master"""
    group.form(flags=PATIENT_HANDOVER, timeout_ms=PATIENT_MS)
    fill(group.master(), "kept")
    for leaver in group.replicas()[0], group.master():
        group.add_member()
        await_value_everywhere(group, "kept")
        group.remove_member(leaver)
        await_value_everywhere(group, "kept")
        leaver.await_state("removed")
        await_value(leaver, "MASTERDOWN This server was removed from its group")
        leaver.kill()
    group.order("SET", "key", "newer")


def test_vote_only_member(group: Group) -> None:
    """a member that only votes holds no keys, and lets the replica replace a killed master"""
    voter = group.form(own_flags={0: ["--failover-vote-only", "yes"]})[0]
    group.order("SET", "key", "value")
    for line in "GET key", "SET key 1", "DBSIZE", "PSYNC ? -1", "SYNC", "FAILOVER TAKEOVER":
        def is_refused(line: str = line) -> bool:
            with contextlib.suppress(ConnectionError):
                assert "only votes" in (reply := resp.as_text(voter.ask(*line.split()))), f"{line}: {reply}"
                return True
            return False

        until(f"the voter refuses {line}", is_refused)
    voter.configure("failover-peers", " ".join(member.entry for member in reversed(group.members)))
    group.kill_master()
    assert group.ask("GET", "key") == b"value"
    group.order("SET", "key", "newer")
    assert group.master() is not voter and not voter.info("keyspace")


def test_takeover(group: Group) -> None:
    """FAILOVER TAKEOVER founds a new group at the last member, which the old members join when they return"""
    group.form()
    group.order("SET", "key", "kept")
    survivor = group.replicas()[0]
    until("the survivor has the key", lambda: values_at(survivor)[:1] == ["kept"])
    lost = [member for member in group.members if member is not survivor]
    for member in lost:
        member.kill()
    await_reason(survivor, "FAILOVER TAKEOVER")
    survivor.await_state("no-majority")

    def takes_over() -> bool:
        with contextlib.suppress(ConnectionError):  # The member closes its clients when it loses the majority.
            survivor.ask("FAILOVER", "TAKEOVER")
        return "FAILOVER TAKEOVER ends this group" in survivor.log()

    until("the survivor has founded a group", takes_over)
    assert group.ask("GET", "key") == b"kept"
    group.order("SET", "key", "newer")
    for member in lost:
        member.start()
    group.await_whole()
    group.kill_master()
    assert group.ask("GET", "key") == b"newer"


def test_no_takeover_by_wrong_password(group: Group) -> None:
    """a member that cannot log in at the others names its password, and refuses FAILOVER TAKEOVER"""
    group.share_no_settings()
    group.form(password="secret", timeout_ms=PATIENT_MS)
    lonely = group.replicas()[0]
    lonely.set_flag("masterauth", "outdated")
    lonely.restart()
    for member in group.members:  # The others now ping often, and it gives them up soon.
        member.configure("cluster-node-timeout", 10_000 if member is lonely else 4000)
    await_reason(lonely, "masterauth")
    assert "masterauth" in resp.as_text(lonely.ask("FAILOVER", "TAKEOVER"))


def test_from_redis_without_password(group: Group) -> None:
    """members with a password follow a master without one, and still form after restarts and that master's death"""
    redis = group.add(Server(programs.redis_server(), ["--save", "", "--repl-diskless-sync-delay", 0,
                                                       "--repl-ping-replica-period", 3600],
                             name="redis", parent=group.folder))
    for member in group.prepare(flags=["--replicaof", HOST, redis.port],
                                password="secret", timeout_ms=PATIENT_MS):
        member.start()
    for member in group.members:
        until(f"{member.name} has a link", member.is_linked)
    fill(redis, "redis")
    for member in group.members:
        await_value(member, "redis")
        until("the AOF has the keys", lambda: member.info("persistence")["aof_rewrite_in_progress"] == "0")
    redis.kill()
    for member in group.members:
        member.terminate()
        member.start()
        member.await_state("plain-replica")
    group.members[0].order("REPLICAOF", "NO", "ONE")
    await_value_everywhere(group, "redis")


def test_founder_has_an_index(group: Group) -> None:
    """a search index without documents makes its server the founder"""
    founder = group.prepare(timeout_ms=PATIENT_MS)[1]
    with as_single_server(founder):
        founder.order("FT.CREATE", "books", "SCHEMA", "title", "TEXT")
    for member in group.members:
        member.start()
    assert group.await_whole() is founder and group.ask("FT._LIST") == [b"books"]


def test_snapshots_only(group: Group) -> None:
    """a group without the AOF returns from its snapshots, and a member stops at the snapshot of another server"""
    group.form(flags=["--appendonly", "no", "--save", "3600 1", *PATIENT_HANDOVER], timeout_ms=PATIENT_MS)
    fill(group.master(), "kept")
    await_value_everywhere(group, "kept")
    for member in *group.replicas(), group.master():
        member.terminate()
    for member in group.members:
        member.start()
    await_value_everywhere(group, "kept")

    restored = group.replicas()[0]
    restored.terminate()
    with group.running() as other:
        fill(other, "foreign")
        other.order("SAVE")
        shutil.copy(os.path.join(other.folder, "dump.rdb"), restored.folder)
    restored.start()
    assert restored.await_exit() == 1 and "the data were restored" in restored.log()


def test_restore(group: Group) -> None:
    """a restored member stops beside a living group, and founds the next one when all others are empty"""
    group.form(timeout_ms=PATIENT_MS)
    master, restored = group.master(), group.replicas()[0]
    fill(master, "saved")
    master.order("BACKUP", "backup")
    backup = shutil.copytree(os.path.join(master.folder, "backups", "backup"), os.path.join(group.folder, "backup"))
    fill(master, "later")

    def restore() -> None:
        shutil.rmtree(log := os.path.join(restored.folder, "log"), ignore_errors=True)
        shutil.copytree(backup, log)
        restored.start()

    restored.terminate()
    restore()
    assert restored.await_exit() == 1 and "the data were restored" in restored.log()
    restored.empty()
    restore()
    assert restored.await_exit() == 1 and "has keys of its own" in restored.log()
    await_value(master, "later")

    for member in group.members:
        member.empty()
    restore()
    for member in group.members:
        if member is not restored:
            member.start()
    assert group.await_whole() is restored
    await_value_everywhere(group, "saved")


def test_restart_of_all(group: Group) -> None:
    """the group returns with its keys after a stop of all members, and after a kill of all"""
    group.form()
    for value, end in ("stopped", Member.terminate), ("killed", Member.kill):
        group.order("SET", "key", value)
        for member in group.members:
            end(member)
        for member in group.members:
            member.start()
        group.await_whole()
        assert group.ask("GET", "key") == value.encode()
