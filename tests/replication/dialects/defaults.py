"""Without any option, a copy is whole or refused, and a replica whose data may differ is not promoted."""
import os
import subprocess

from tests.harness import HOST, WAIT_SECONDS, Server, programs, resp, until
from tests.harness.marks import needs
from tests.harness.needs import program as installed

from .fixture import PeerFixture, catch_up, do

LATER = 33_000_000_000_000  # Unix time in ms
FIELD_TTL = f"HSETEX k PXAT {LATER} FIELDS 1 f v"
MEMBERS = " ".join(f"member:{number}" for number in range(5000))  # A snapshot writes so many in slices.
TTL_OPTION, STREAM_OPTION = "repl-field-ttl-replicas", "repl-xnack-replicas"
# What Redis 7.0 cannot hold, and the option that the refusal names.
UNKNOWN = [([FIELD_TTL], TTL_OPTION),
           ([f"SADD k {MEMBERS}", f"SPEXPIREAT k {LATER} MEMBERS 1 member:7"], TTL_OPTION),
           (["ZADD k 1 m", f"ZPEXPIREAT k {LATER} MEMBERS 1 m"], TTL_OPTION),
           ([f"XADD k * f {'v' * 100_000}", "XADD k IDMP producer 1 * f v"], STREAM_OPTION)]
DOCUMENT = '{"a":{"n":1},"b":2,"list":[{"s":"x1","in":[1,2]}]}'
CERTAIN_JSON = ["JSON.MSET j $.a.n 2 j $.b 3", 'JSON.SET j $.list[?(@.s=~"^x[0-9]")].s "x2"',
                "JSON.DEL j $.list[?(@.s==$.b)]"]
DOUBTFUL_JSON = ['JSON.DEL j $.list[?(@.s=~"[a-z&&x]")]', "JSON.DEL j $.list[?(@.in[?(@==$.b)])]",
                 'JSON.MSET j $.a {"n":5} j $.a.n 6']


@needs(installed("redis-cli"))
def backup_is_whole(fixture: PeerFixture) -> None:
    """redis-cli --rdb keeps the TTLs of fields and members, the producers of streams, and suggestions."""
    master = fixture.start("master")
    do(master, FIELD_TTL, "SADD s m", f"SPEXPIREAT s {LATER} MEMBERS 1 m", "FT.SUGADD words hello 1")
    do(master, "XADD x IDMP producer 1 * f v", "SAVE")
    os.mkdir(folder := os.path.join(fixture.folder, "restored"))
    subprocess.run(["redis-cli", "-h", HOST, "-p", str(master.port), "--rdb", "dump.rdb"], cwd=folder, check=True,
                   capture_output=True, timeout=WAIT_SECONDS)
    restored = fixture.start("restored")
    assert restored.ask("HPEXPIRETIME", "k", "FIELDS", 1, "f") == [LATER]
    assert restored.ask("SPEXPIRETIME", "s", "MEMBERS", 1, "m") == [LATER]
    assert restored.ask("FT.SUGLEN", "words") == 1
    with open(os.path.join(master.folder, "dump.rdb"), "rb") as saved, open(f"{folder}/dump.rdb", "rb") as fetched:
        assert saved.read(9) == fetched.read(9) == b"REDIS0014"
    assert b"pids-tracked" in restored.ask("XINFO", "STREAM", "x")


def await_refusal(master: Server, replica: Server, remedy: str) -> None:
    """The replica's own log names the way out."""
    until("the replica is refused", lambda: remedy in replica.log() and not replica.is_linked())
    master.await_log(remedy)


def lossy_sync_is_refused(fixture: PeerFixture) -> None:
    """Redis 7.0 gets no snapshot that lacks something, until it is listed. Cobnut's replicas sync meanwhile."""
    for number, (lines, option) in enumerate(UNKNOWN):
        master = fixture.start(f"master{number}")
        do(master, *lines)
        replica = fixture.start(f"replica{number}", programs.redis_server(), master=master.port)
        await_refusal(master, replica, option)
        catch_up(master, fixture.start(f"own{number}", master=master.port))
        assert replica.ask("DBSIZE") == 0
        do(master, f"CONFIG SET {option} lossy:{HOST}:{replica.port}")
        catch_up(master, replica)
        assert replica.ask("EXISTS", "k") == 1


def lossy_change_is_refused(fixture: PeerFixture) -> None:
    """A linked replica stops before a change that it cannot hold, and returns when that key is gone."""
    for number, (lines, option) in enumerate(UNKNOWN[::3]):
        master = fixture.start(f"master{number}")
        replica = fixture.start(f"replica{number}", programs.redis_server(), master=master.port)
        catch_up(master, replica)
        do(master, *lines, "SET later 1")
        await_refusal(master, replica, option)
        assert replica.ask("EXISTS", "later") == 0
        do(master, "DEL k")
        catch_up(master, replica)


def suggestions_end_no_replica(fixture: PeerFixture) -> None:
    """A Redis replica is refused, and keeps its keys, while the master has few or many suggestions."""
    for count in (1, 3000):
        master = fixture.start(f"master{count}")
        replica = fixture.start(f"replica{count}", programs.redis_server())
        fixture.connect(master).call_all([("FT.SUGADD", "words", f"suggestion {number}", 1) for number in range(count)])
        do(replica, "SET own 1", f"REPLICAOF {HOST} {master.port}")
        await_refusal(master, replica, "FT.SUGADD")
        assert replica.ask("GET", "own") == b"1"
        do(master, "DEL words")
        catch_up(master, replica)


def assert_needs_force(replica: Server) -> None:
    refusal = replica.ask("REPLICAOF", "NO", "ONE")
    assert isinstance(refusal, resp.Error) and "FORCE" in refusal, refusal
    info = replica.info("replication")
    assert (info["role"], info["slave_priority"]) == ("slave", "0"), "Sentinel would choose it"
    assert "FORCE" in replica.ask("PSYNC", info["master_replid"], int(info["slave_repl_offset"]) + 1, "FAILOVER")
    do(replica, "REPLICAOF NO ONE FORCE", "SET k v", "REPLICAOF NO ONE")


def failed_command_bars_promotion(fixture: PeerFixture) -> None:
    """A replica that has skipped a command of its master is promoted only with FORCE."""
    replica, send = fixture.replica_of_script()
    send([["VADD", "vectors", "VALUES", 2, 1, 1, "e"]])
    assert_needs_force(replica)


def doubtful_json_bars_promotion(fixture: PeerFixture) -> None:
    """So is one that has run a JSON command which Redis may evaluate in another way. Other commands do not count."""
    replica, send = fixture.replica_of_script(is_redis=True)
    send([["JSON.SET", "j", "$", DOCUMENT]])
    for line in CERTAIN_JSON:
        send([[*line.split()]])
    assert replica.info("replication")["slave_priority"] == "100"
    for count, line in enumerate(DOUBTFUL_JSON, 1):
        send([[*line.split()]])
        info = replica.info("replication")
        assert info["slave_priority"] == "0" and info["cobnut_master_commands_failed"] == "0", line
        assert info["cobnut_master_commands_doubtful"] == str(count), line
    assert_needs_force(replica)


ONCE = [backup_is_whole, lossy_sync_is_refused, lossy_change_is_refused, suggestions_end_no_replica,
        failed_command_bars_promotion, doubtful_json_bars_promotion]
