"""What Redis and Valkey send to a replica and expect from a master, command by command.

A peer is `redis` (Debian's redis-server 7.0), `valkey` (valkey-server 8.0.1), or the path of another server, from
Redis 6.2 on. The default is every server on this machine. Some scenarios run once, with a scripted peer in the place
of servers that may be missing here. The others run for each real server.
"""
import contextlib
import os
import random
from collections.abc import Iterator

from tests.differ import generators
from tests.harness import Client, Runner, Server, Suite, programs, resp, until
from tests.harness.loads import master_load
from tests.harness.runner import named

from . import conditions, defaults, notifications, streams
from .fixture import LOSSY, PeerFixture, assert_equal, assert_failures, catch_up, do, flags_of, version_of

LATER = 33_000_000_000_000  # Unix time in ms
RANDOM_REQUESTS = 2000
POLYGON = "BYPOLYGON 4 10 35 16 35 16 39 13 40"

# Commands and options that can change data on a real server, and that Cobnut's COMMAND DOCS does not list. Each has a
# request that a replica must follow all the same.
FOLLOWED = {
    "trimslots": "",  # it needs a cluster: see slots_of_a_cluster()
    **{f"bitop {name}": f"BITOP {name} result text text2" for name in ("ANDOR", "DIFF", "DIFF1", "ONE")},
    "zinterstore COUNT": "ZINTERSTORE result 2 places places AGGREGATE COUNT",
    "zunionstore COUNT": "ZUNIONSTORE result 2 places places AGGREGATE COUNT",
}
BEFORE_EACH = ["FLUSHALL", "MSET text old text2 newer", "HSET hash f v", "XADD stream 1-1 f v",
               "GEOADD places 13.3 38.1 a 15 37.5 b 17 38.7 c",
               "XGROUP CREATE stream group 0", "XREADGROUP GROUP group one STREAMS stream >"]
# Cobnut has no arrays and no vector sets, so it counts their commands as failures.
COUNTED = {"arset": "ARSET array 0 v", "armset": "ARMSET array 1 v", "arinsert": "ARINSERT array v",
           "arseek": "ARSEEK array 5", "arring": "ARRING ring 2 v", "ardel": "ARDEL array 0",
           "ardelrange": "ARDELRANGE array 1 1", "vadd": "VADD vectors VALUES 2 1 1 e",
           "vsetattr": "VSETATTR vectors e {}", "vrem": "VREM vectors e"}
# Redis before 7.0 may send these as they are. Each script depends on something that a replica must do alike.
SCRIPTS = ["for i = 1, 5 do redis.call('rpush', KEYS[1], math.random(1000000)) end",
           "redis.call('sadd', 's', 'p', 'd', 'x', 'b'); "
           "redis.call('rpush', KEYS[1], unpack(redis.call('smembers', 's')))",
           "redis.call('select', 3); redis.call('publish', 'news', 'x'); redis.call('set', 'k', ARGV[1])"]


def options_of(client: Client, command: str) -> set[str]:
    """The keywords that COMMAND DOCS lists. Redis 6.2 has none."""
    def walk(pairs: list) -> Iterator[str]:
        about = dict(zip(pairs[::2], pairs[1::2], strict=True))
        if about.get(b"token"):
            yield about[b"token"].decode().upper()
        for argument in about.get(b"arguments", []):
            yield from walk(argument)
    documents = client.call("COMMAND", "DOCS", command)
    return set(walk(documents[1])) if isinstance(documents, list) and documents else set()


def commands_until(client: Client, last: bytes) -> list[bytes]:
    """The names of the next commands that a scripted replica gets."""
    names: list[bytes] = []
    while last not in names:
        while client.file.peek(1)[:1] == b"\n":
            client.file.read(1)
        names.append(client.read()[0].upper())
    return names


# -- with scripted peers

def slot_purges(fixture: PeerFixture) -> None:
    """The keys of the slots go from every database, also expired ones, and stay away after a restart."""
    replica, send = fixture.replica_of_script("--appendonly yes")
    # {b} is in slot 3300, {c} in 7365, {d} in 11298, and {a} in 15495.
    send([["SET", f"{{{tag}}}{number}", "v", "PXAT", 1 if number % 2 else LATER]
          for tag in "abcd" for number in range(500)])
    send([["SELECT", 2], ["SET", "{a}", "v"], ["SET", "{c}", "v"], ["TRIMSLOTS", "RANGES", 2, 0, 3300, 11298, 11298]])
    assert replica.ask("DBSIZE") == 1000
    send([["MULTI"], ["CLUSTER", "FLUSHSLOT", 15495, "ASYNC"], ["SET", "{a}new", "v"], ["EXEC"],
          ["CLUSTER", "SYNCSLOTS", "CONF", "ASM-TASK", "x"], ["CLUSTER", "SETSLOT", 1, "STABLE"]])
    assert_failures(replica, 0)
    send([["CLUSTER", "NEWER"], ["TRIMSLOTS", "RANGES", 2, 0, 16383], ["CLUSTER", "FLUSHSLOT", 16384]])
    assert_failures(replica, 3)
    replica.stop()
    replica.start()
    sizes = {name: about.split(",")[0] for name, about in replica.info("keyspace").items()}
    assert sizes == {"db0": "keys=500", "db2": "keys=2"}, sizes


def script_requests() -> list[list[object]]:
    return [["EVAL", text, 1, "list", "argument"] for text in SCRIPTS]


def assert_scripts_ran(server: Server) -> None:
    """The values are those that redis-server 6.2.6 has made."""
    assert server.ask("LRANGE", "list", 0, -1) == b"170829 749902 96372 870466 577304 b d p x".split()
    with server.connect() as client:
        assert client.call_all([("SELECT", 3), ("GET", "k")])[1] == b"argument"


def moves_of_redis_810(fixture: PeerFixture) -> None:
    """A replica applies LMOVEM, and keeps its result over a restart."""
    replica, send = fixture.replica_of_script("--appendonly yes")
    send([[*line.split()] for line in (
        "RPUSH a 1 2 3 4 5 6", "LMOVEM a b LEFT LEFT EXACTLY 2 OBO", "MULTI", "LMOVEM a c RIGHT RIGHT COUNT 3 BULK",
        "LMOVEM c c LEFT LEFT COUNT 3 OBO", "EXEC", "BLMOVEM a b LEFT RIGHT 0", "BLMOVEM a b LEFT RIGHT 0")])
    assert_failures(replica, 0)
    expected = [[], [b"2", b"1", b"3"], [b"6", b"5", b"4"]]
    assert [replica.ask("LRANGE", key, 0, -1) for key in "abc"] == expected
    replica.stop()
    replica.start()
    assert [replica.ask("LRANGE", key, 0, -1) for key in "abc"] == expected


def verbatim_scripts(fixture: PeerFixture) -> None:
    replica, send = fixture.replica_of_script("--appendonly yes")
    sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
    send([*script_requests(), ["SCRIPT", "LOAD", "return 1"], ["EVALSHA", sha, 0]])
    assert_failures(replica, 0)
    assert replica.ask("EVALSHA", sha, 0) == 1
    send([["SCRIPT", "FLUSH"], ["EVALSHA", sha, 0], ["EVAL", "redis.pcall('stralgo')", 0]])
    assert_failures(replica, 2)
    replica.stop()
    replica.start()
    assert_scripts_ran(replica)


def import_of_aof(fixture: PeerFixture) -> None:
    os.mkdir(os.path.join(fixture.folder, "importer"))
    requests: list[list[object]] = [
        ["SET", "old", 1], ["wipe"], *script_requests(), ["SET", "{a}", 1], ["SET", "{c}", 1], ["put", "kept", 1],
        ["CLUSTER", "SYNCSLOTS", "FINISH"], ["TRIMSLOTS", "RANGES", 1, 7365, 7365], ["CLUSTER", "FLUSHSLOT", 15495]]
    with open(os.path.join(fixture.folder, "importer", "appendonly.aof"), "wb") as file:
        file.write(b"".join(map(resp.encode, requests)))
    server = fixture.start("importer", flags="--appendonly yes --rename-command FLUSHDB wipe --rename-command SET put")
    assert server.ask("EXISTS", "old", "{a}", "{c}") == 0 and server.ask("GET", "kept") == b"1"
    assert_scripts_ran(server)


def snapshot_of_redis_810(fixture: PeerFixture) -> None:
    """It has a module's auxiliary data and a hash template. HIMPORT arrives as RESTORE without a checksum."""
    module = b"\xf7\x81\xbd\xe7\x2d\xa2\xbb\x1e\xb4\x00\x02\x01\x05\x02xy\x00"
    names = b"\x02\x02id\x04name"
    replica, send = fixture.replica_of_script(
        snapshot=b"REDIS0015" + module + b"\xf2\x07" + names + b"\x20\x01a\x07\x011\x03Ann\xff" + bytes(8))
    send([["RESTORE", "b", 0, b"\x1f\x01" + names + b"\x012\x03Bob\x0f\x00" + bytes(8)]])
    assert replica.ask("HGETALL", "a") == b"id 1 name Ann".split()
    assert replica.ask("HGETALL", "b") == b"id 2 name Bob".split()
    assert replica.log().count("auxiliary data of the module type vectorset are skipped") == 1


def field_ttls_for_each_kind(fixture: PeerFixture) -> None:
    """What one replica gets does not depend on the others, also behind a replica and after its promotion."""
    master = fixture.start("master")
    middle = fixture.start("middle", master=master.port)
    catch_up(master, middle)

    def check(source: Server, writer: Server) -> None:
        source.order("CONFIG", "SET", "repl-field-ttl-replicas", "127.0.0.1:74* lossy:127.0.0.1:7000")
        links = [(fixture.scripted_replica(source, *said.split()), knows) for said, knows in [
            ("version 9.0.0", True), ("capa rdb-channel-repl", True), ("listening-port 7400", True),
            ("listening-port 7000", False), ("listening-port 7401 version 8.0.1", False), ("capa cobnut", False)]]
        fixture.scripted_replica(source, "rdb-only", "1")
        do(writer, f"HSETEX h PXAT {LATER} FIELDS 1 f v", "HPERSIST h FIELDS 1 f", "DEL h")
        for link, knows in links:
            names = commands_until(link, b"DEL")
            assert (b"HPERSIST" in names) == knows and (b"ECHO" in names) != knows, names

    check(master, master)
    check(middle, master)
    do(middle, "REPLICAOF NO ONE")
    until("the promotion has closed the replicas", lambda: middle.info("replication")["connected_slaves"] == "0")
    check(middle, middle)


# -- with a real server

def moves_for_older_replica(fixture: PeerFixture, program: str) -> None:
    """A replica that lacks the commands of Redis 8.10 gets their effects."""
    master = fixture.start("master", flags="--notify-keyspace-events AocKESTIV")
    replica = fixture.start("replica", program, master=master.port)
    catch_up(master, replica)
    master.ask("RPUSH", "a", *range(3000))
    do(master, f"PEXPIREAT a {LATER}", "LMOVEM a a LEFT LEFT COUNT 3000 OBO", "LMOVEM a a RIGHT RIGHT COUNT 5 OBO",
       "BLMOVEM a b RIGHT LEFT 0 EXACTLY 2500 BULK", "LMOVEM b c LEFT RIGHT COUNT 9999 OBO", "HSET h f 1",
       "XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v", "XGROUP CREATE s g 0",
       "XREADGROUP GROUP g one MAXCOUNT 1 STREAMS s >", "XREADGROUP GROUP g two MAXSIZE 1 STREAMS s >")
    catch_up(master, replica)
    assert_equal(master, replica, "LMOVEM")
    assert "CRITICAL" not in replica.log()


def command_list(fixture: PeerFixture, program: str) -> None:
    """Each command and option that can change data is applied, or it counts as a failure."""
    master = fixture.start("master", program)
    replica = fixture.start("replica", master=master.port)
    theirs, ours = flags_of(master), flags_of(replica)
    unlisted = set()
    with master.connect() as real, replica.connect() as own:
        for name in [name for name, flags in theirs.items() if flags & {b"write", b"may_replicate"}]:
            options = options_of(real, name) - options_of(own, name)
            unlisted |= {f"{name} {option}" for option in options} if name in ours else {name}
    forgotten = unlisted - FOLLOWED.keys() - COUNTED.keys()
    assert not forgotten, f"nobody has decided what a replica does with {sorted(forgotten)}"
    requests = [FOLLOWED[name] for name in sorted(unlisted & FOLLOWED.keys()) if FOLLOWED[name]]
    if isinstance(master.ask("GEOSEARCH", "none", *POLYGON.split()), list):
        requests += [f"GEOSEARCHSTORE result places {POLYGON} {more}" for more in ("", "STOREDIST", "COUNT 1")]
    for line in requests:
        do(master, *BEFORE_EACH, line)
        catch_up(master, replica)
        assert_equal(master, replica, line)
    catch_up(master, replica)
    assert_failures(replica, 0)
    counted = [line for name, line in COUNTED.items() if name in unlisted]
    do(master, *counted)
    catch_up(master, replica)
    assert_failures(replica, len(counted))


def random_requests(fixture: PeerFixture, program: str) -> None:
    """Requests are made from the master's own COMMAND DOCS, and none of them fails on the replica."""
    master = fixture.start("master", program, "--proto-max-bulk-len 1mb")
    replica = fixture.start("replica", master=master.port)
    catch_up(master, replica)
    is_old = version_of(program) < (7,)
    with contextlib.closing((replica if is_old else master).connect()) as client:
        documents = generators.grammar.documents(client)
    commands = {name.upper().encode() for name in flags_of(master).keys() - COUNTED.keys()}
    requests = master_load.Requests(random.Random(1), documents, commands, False)
    if is_old:
        requests.not_taken = {b"ZRANGESTORE"}  # some of those requests end redis-server 6.2.6
    with master.connect() as client:
        for _ in range(RANDOM_REQUESTS):
            client.call(*requests.one())
    catch_up(master, replica)
    assert_failures(replica, 0)


def scripts_of_old_master(fixture: PeerFixture, program: str) -> None:
    if version_of(program) >= (7,):
        return
    master = fixture.start("master", program, "--lua-replicate-commands no")
    replica = fixture.start("replica", master=master.port)
    catch_up(master, replica)
    for _, text, *rest in script_requests():
        master.ask("EVALSHA", master.ask("SCRIPT", "LOAD", text), *rest)
    catch_up(master, replica)
    assert_scripts_ran(master)
    assert_scripts_ran(replica)
    assert_failures(replica, 0)


def slots_of_a_cluster(fixture: PeerFixture, program: str) -> None:
    """Two masters move a slot atomically, each in the way of its make, and their replicas follow."""
    known = flags_of(fixture.start("asked", program))
    if "trimslots" not in known and "cluster|flushslot" not in known:
        return
    bus_ports = [fixture.free_port(), fixture.free_port()]
    source, target = (fixture.start(name, program, f"--cluster-enabled yes --cluster-port {port}")
                      for name, port in zip(("source", "target"), bus_ports, strict=True))
    do(source, "CLUSTER ADDSLOTSRANGE 4000 16383")
    do(target, "CLUSTER ADDSLOTSRANGE 0 3999", f"CLUSTER MEET 127.0.0.1 {source.port} {bus_ports[0]}")
    until("the cluster serves",
          lambda: source.ask("MSET", "{a}1", 1, "{a}2", 2) == b"OK" == target.ask("SET", "{b}", 1))
    do(source, "SET {c} 1")
    of_source, of_target = (fixture.start(f"of-{master.name}", master=master.port) for master in (source, target))
    until("the replicas have synced", lambda: of_source.ask("DBSIZE") == 3 and of_target.ask("DBSIZE") == 1)
    if "trimslots" in known:
        do(target, "CLUSTER MIGRATION IMPORT 15495 15495")
    else:
        source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 15495, 15495, "NODE", target.ask("CLUSTER", "MYID"))
    until("the keys have moved", lambda: of_source.ask("DBSIZE") == 1 and of_target.ask("DBSIZE") == 3)
    if "cluster|flushslot" in known:
        do(source, "CLUSTER FLUSHSLOT 7365")
        until("the keys of the flushed slot are gone", lambda: of_source.ask("DBSIZE") == 0)
    assert_failures(of_source, 0)
    assert_failures(of_target, 0)


def renamed_commands(fixture: PeerFixture, program: str) -> None:
    """All servers of a chain have the same renames. The last one goes on without a full sync when it moves up."""
    flags = f"--rename-command FLUSHDB wipe --rename-command RPUSH {'push' * 10}"
    chains = [(program, "", "")] + ([("", program, ""), ("", "", program)] if version_of(program) >= (7,) else [])
    for number, programs in enumerate(chains):
        chain: list[Server] = []
        for name, each in zip("abc", programs, strict=True):
            chain.append(fixture.start(f"{name}{number}", each, flags, chain[-1].port if chain else 0))
            catch_up(*chain)
        for _ in range(2):
            with chain[0].connect() as client:
                client.call_all([("SET", "old", 1), ("MULTI",), ("wipe",), ("push" * 10, "list", "a"), ("EXEC",),
                                 ("push" * 10, "list", "b")])
            catch_up(*chain)
            for server in chain:
                assert server.ask("EXISTS", "old") == 0 and server.ask("LRANGE", "list", 0, -1) == [b"a", b"b"]
            do(chain[2], f"REPLICAOF 127.0.0.1 {chain[0].port}")
        assert chain[0].info("stats")["sync_full"] == "1"


def field_ttls_of_real_replica(fixture: PeerFixture, program: str) -> None:
    """A real replica gets the field TTLs if it knows them, and else the rest of their transactions."""
    if version_of(program) < (7,):
        return
    flags = "--repl-field-ttl-replicas *" if (7, 4) <= version_of(program) < (8,) else LOSSY
    master = fixture.start("master", flags=flags)
    do(master, f"HSETEX early PXAT {LATER} FIELDS 1 f v")
    middle = fixture.start("middle", flags=flags, master=master.port)
    catch_up(master, middle)
    replicas = [fixture.start(f"of-{source.name}", program, master=source.port) for source in (master, middle)]
    fixture.scripted_replica(master, "listening-port", "1", "version", "8.0.1")
    for number in range(2):
        catch_up(master, *replicas)
        do(master, f"HSETEX h{number} PXAT {LATER} FIELDS 2 f v g v", f"HPERSIST h{number} FIELDS 1 g",
           f"COPY h{number} copy{number}", "CLIENT KILL TYPE replica")
    catch_up(master, *replicas)
    for replica in replicas:
        assert_equal(master, replica, "HSETEX")
        assert "CRITICAL" not in replica.log()
    assert middle.info("stats")["sync_full"] == "1"


ONCE = named([slot_purges, verbatim_scripts, import_of_aof, snapshot_of_redis_810, moves_of_redis_810,
              field_ttls_for_each_kind])
FOR_EACH_PEER = named([command_list, random_requests, scripts_of_old_master, slots_of_a_cluster, renamed_commands,
                       field_ttls_of_real_replica, moves_for_older_replica])
ONCE |= named(conditions.ONCE + defaults.ONCE + notifications.ONCE + streams.ONCE)
FOR_EACH_PEER |= named(conditions.FOR_EACH_PEER + notifications.FOR_EACH_PEER + streams.FOR_EACH_PEER)
SUITE = Suite(__doc__, ONCE | FOR_EACH_PEER, options="--peers redis", seconds=10)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--peers", nargs="+", default=[], metavar="PROGRAM")
    options = runner.parse()
    peers = programs.available(options.peers, options.binary) if options.peers else programs.real_servers()
    cases = runner.cases(PeerFixture)
    return runner.run([case for case in cases if case.title in ONCE] +
                      [case._replace(title=f"{case.title} with {programs.version(peer)}", arguments=[peer])
                       for peer in peers for case in cases if case.title in FOR_EACH_PEER])
