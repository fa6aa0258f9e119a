"""To its clients a member is a standalone server. Without a majority it runs no command on data."""
from __future__ import annotations

import contextlib
import os
import subprocess
from typing import Any

from tests.harness import resp
from tests.harness.client import Client
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.http_store import HttpStore, Request, Response
from tests.harness.marks import sanitized
from tests.harness.server import Server
from tests.harness.waiting import WAIT_SECONDS, until

LIBRARY = "#!lua name=lib\nredis.register_function('get', function(keys) return redis.call('GET', keys[1]) end)"
DATA_COMMANDS = [line.split() for line in (
    "GET key", "SET key lost", "KEYS *", "SCAN 0", "DBSIZE", "RANDOMKEY", "FLUSHALL", "SWAPDB 0 1", "FT._LIST",
    "EVAL return(redis.call('DBSIZE')) 0", "FUNCTION FLUSH", "BLPOP list 0", "WATCH key")]
PATIENT_HANDOVER = ["--cluster-manual-failover-timeout", 60_000]  # A busy machine must not end a handover.
PEERS = "127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003"  # for configurations that are only checked


def hand_over(group: Group, successor: Member) -> None:
    group.order_failover(successor, "TO", successor.host, successor.port)
    until(f"{successor.name} is the master", lambda: group.whole_master() is successor)


def reply_unless_closed(client: Client) -> Any:
    with contextlib.suppress(ConnectionError):
        return client.read()
    return resp.Error("MASTERDOWN, and the connection is closed")


@sanitized
def test_standalone_commands(group: Group) -> None:
    """a member has all databases and no slots, and pub/sub follows the replication stream"""
    group.form(password="secret", timeout_ms=PATIENT_MS)
    master, replica = group.master(), group.replicas()[0]
    for member in master, replica:
        assert member.info("server")["redis_mode"] == "standalone"
        assert member.info("cluster")["cluster_enabled"] == "0"
        with member.connect() as client:
            client.expect("HELLO 2", "* mode standalone *")
            for line in "CLUSTER INFO", "CLUSTER NODES", "CLUSTER FAILOVER", "CLUSTER RESET", "ASKING":
                client.expect(line, "ERR *cluster support disabled")
    with master.connect() as client:
        client.ok("MSET a 1 b 2 weight_x 2 weight_y 1", "SELECT 3", "SET c 3")
        client.expect("MOVE c 4", "1")
        client.ok("SWAPDB 4 5", "SELECT 0")
        client.expect("COPY a a DB 5", "1")
        client.expect("RPUSH list x y", "2")
        client.expect("SORT list BY weight_* GET weight_*", "[1 2]")
        client.expect("EVAL", "[1 2]", "#!lua flags=no-cluster\nreturn redis.call('MGET', 'a', 'b')", 0)
        transaction = [["MULTI"], ["INCR", "a"], ["INCR", "b"], ["SELECT", "5"], ["MGET", "a", "c"], ["EXEC"]]
        assert client.call_all(transaction)[-1] == [2, 3, b"OK", [b"1", b"3"]]

    with replica.connect() as client:
        until("the replica has the keys", lambda: client.call("GET", "b") == b"3")
        client.expect("SET a 1", "READONLY *")
        client.ok("CLIENT CAPA REDIRECT")
        client.expect("GET a", f"REDIRECT {master.address}")

    with master.connect() as at_master, replica.connect() as at_replica:
        for subscriber in at_master, at_replica:
            subscriber.expect("SUBSCRIBE news", "[subscribe news 1]")
        assert master.ask("PUBLISH", "news", "first") == 1
        assert [subscriber.read()[2] for subscriber in (at_master, at_replica)] == [b"first"] * 2
        assert replica.ask("PUBLISH", "news", "local") == 1
        assert master.ask("PUBLISH", "news", "last") == 1
        assert [subscriber.read()[2] for subscriber in (at_master, at_replica, at_replica)] == [
            b"last", b"local", b"last"]


def test_features_across_failover(group: Group) -> None:
    """databases, maps, functions, indexes and synonyms work at the successor, and at the old master"""
    group.form(flags=["--map", "session:* ttl 1h", *PATIENT_HANDOVER], timeout_ms=PATIENT_MS)
    old, successor = group.master(), group.replicas()[0]
    with old.connect() as client:
        client.expect("FUNCTION LOAD", "lib", LIBRARY)
        client.ok("FT.CREATE books PREFIX 1 book: SCHEMA title TEXT", "FT.CREATE gone SCHEMA x TAG",
                  "FT.DROPINDEX gone", "FT.SYNUPDATE books hazel nuts filberts")
        for number in range(20):
            client.expect(f"HSET book:{number} title nuts", "1")
        client.ok("SET session:1 zero", "SELECT 7", "SET session:1 seven")
    hand_over(group, successor)
    for member in successor, old:
        with member.connect() as client:
            client.expect("FT._LIST", "[books]")
            client.expect("FT.SEARCH books nuts LIMIT 0 0", "[20]")
            client.expect("FT.SEARCH books filberts LIMIT 0 0", "[20]")
            client.expect("FUNCTION LIST", "*library_name lib *")
    with successor.connect() as client:
        for database, value in (0, "zero"), (7, "seven"):
            client.ok(f"SELECT {database}", "SET session:2 new")
            client.expect("FCALL get 1 session:1", value)
            assert all(client.call("TTL", key) > 0 for key in ("session:1", "session:2"))


def test_store_across_failover(group: Group) -> None:
    """the successor of a killed master sends the write-behind that the store still lacks"""
    store = group.endings.enter_context(HttpStore())

    def refuse_writes(request: Request) -> Response | None:
        return Response(503) if request.method == "PUT" else None

    store.intercept = refuse_writes
    group.form(flags=["--map", f"user:* store http store-address {store.address} write behind"])
    for number in range(10):
        group.order("SET", f"user:{number}", number)
    group.kill_master()
    group.master()
    store.intercept = lambda _: None
    until("the store has all writes", lambda: sorted(store.values.values()) == [b"%d" % n for n in range(10)])


@sanitized
def test_no_data_without_majority(group: Group) -> None:
    """a member without a majority refuses every command on data, and still answers its operator"""
    group.form()
    group.order("SET", "key", "value")
    master = group.master()
    others = [member for member in group.members if member is not master]
    with master.connect(WAIT_SECONDS) as blocked:
        blocked.send_requests([["BLPOP", "list", 0]])
        for other in others:
            other.pause()
        assert resp.is_error(reply_unless_closed(blocked), "MASTERDOWN", "UNBLOCKED", "READONLY")
    master.await_state("no-majority")

    def refuses_all() -> bool:
        with contextlib.suppress(ConnectionError), master.connect() as client:
            if "FAILOVER TAKEOVER" not in client.text("GET key"):
                return False
            for words in DATA_COMMANDS:
                assert resp.is_error(reply := client.call(*words), "MASTERDOWN"), f"{words}: {reply!r}"
            replies = client.call_all([["MULTI"], ["DBSIZE"], ["EXEC"]])
            assert resp.is_error(replies[1], "MASTERDOWN") and resp.is_error(replies[2], "EXECABORT"), replies
            for line in "PING", "INFO", "ROLE", "CONFIG GET port", "CLIENT LIST", "ACL WHOAMI", "HELLO 2", "SELECT 1":
                assert not resp.is_error(reply := client.call(*line.split())), f"{line}: {reply!r}"
            return True
        return False

    until("the member refuses all commands on data", refuses_all)
    for other in others:
        other.resume()
    assert group.ask("GET", "key") == b"value"


def test_no_data_without_lease(group: Group) -> None:
    """a master that was replaced while it stood still shows no data, also by commands without keys"""
    group.form()
    group.order("SET", "key", "value")
    old = group.master()
    clients = [group.connect(old) for _ in DATA_COMMANDS]
    old.pause()
    group.order("SET", "key", "newer")
    others = group.present()
    for other in others:
        other.pause()
    for client, words in zip(clients, DATA_COMMANDS):
        with contextlib.suppress(ConnectionError):
            client.send_requests([words, ["ROLE"]])
    old.resume()
    for client, words in zip(clients, DATA_COMMANDS):
        reply, role = reply_unless_closed(client), reply_unless_closed(client)
        assert resp.is_error(reply) or resp.is_error(role) or role[0] == b"slave", f"{words}: {reply!r}"
    for other in others:
        other.resume()
    assert group.ask("GET", "key") == b"newer"


def test_role_commands(group: Group) -> None:
    """a formed group refuses REPLICAOF and what could lose writes, and its master hands over when it stops"""
    group.form(flags=PATIENT_HANDOVER, timeout_ms=PATIENT_MS)
    master, replica = group.master(), group.replicas()[0]
    for member in master, replica:
        with member.connect() as client:
            for line in "REPLICAOF NO ONE", f"SLAVEOF {replica.host} {replica.port}":
                client.expect(line, "ERR REPLICAOF is not allowed*FAILOVER*")
                assert resp.is_error(client.call_all([["MULTI"], line.split(), ["EXEC"]])[-1][0], "ERR REPLICAOF")
            client.expect(f"FAILOVER TO {replica.host} {replica.port} FORCE TIMEOUT 9000", "ERR *FAILOVER TAKEOVER*")
            client.expect("FAILOVER TIMEOUT 1", "ERR *cluster-manual-failover-timeout*")
            client.expect(f"FAILOVER TO {replica.host} 1 TIMEOUT 600000", "ERR FAILOVER target *")
            client.expect("FAILOVER TAKEOVER", "ERR The group has a master*")
            client.expect("FAILOVER ABORT", "ERR No failover in progress.")
    master.order("SET", "key", "value")
    master.terminate()
    assert group.ask("GET", "key") == b"value"
    master.start()
    successor = group.await_whole()
    with successor.connect(WAIT_SECONDS) as client:
        client.send_requests([["SHUTDOWN", "NOSAVE", "FAILOVER"]])
        successor.await_clean_exit()
    assert group.ask("GET", "key") == b"value"


def test_options_at_start(group: Group) -> None:
    """options that do not fit a group, or that need one, are refused with their name"""
    member = ["--failover-peers", PEERS, "--port", "7001"]
    cases = [([*member, "--cluster-enabled", "yes"], "cluster-enabled no"),
             ([*member, "--replica-read-only", "no"], "takes no writes"),
             ([*member, "--backup-count", "3"], "less than the number of failover-peers"),
             ([*member, "--async-backup-count", "1"], "each member"),
             ([*member, "--master-port", "7001"], "port has the same port"),
             ([*member, "--master-port", "7100", "--sentinel-port", "7100"], "master-port has the same port"),
             ([*member, "--sentinel-port", "17001"], "the cluster bus has the same port"),
             ([*member, "--sentinel-master-name", "my master"], "without spaces"),
             ([*member, "--failover-vote-only", "yes", "--replicaof", "127.0.0.1", "7000"], "follows no master"),
             (["--failover-peers", PEERS, "--port", "60000"], "set cluster-port"),
             (["--master-port", "7100"], "set failover-peers"),
             (["--sentinel-port", "7100"], "set failover-peers"),
             (["--failover-vote-only", "yes"], "set failover-peers"),
             (["--sentinel-requirepass", "hazel"], "(hidden): only a failover group")]
    for flags, why in cases:
        run = subprocess.run([group.binary, "--check-config", *flags], cwd=group.folder, capture_output=True,
                             text=True, timeout=WAIT_SECONDS, check=False)
        assert run.returncode != 0 and why in run.stderr and "hazel" not in run.stderr, f"{flags}: {run.stderr}"


def test_options_at_run_time(group: Group) -> None:
    """CONFIG SET neither begins nor ends a membership, and CONFIG REWRITE knows a group's node timeout"""
    with group.running() as single, single.connect() as client:
        client.expect("CONFIG SET failover-peers", "ERR *only at a restart", PEERS)
        client.expect("FAILOVER TAKEOVER", "ERR *needs a failover group*")
        client.expect("CONFIG GET cluster-node-timeout", "[* 15000]")
    for name, text in ("member.conf", 'failover-peers {}\n'), ("member.toml", '[failover]\nfailover-peers = "{}"\n'):
        ports = [group.free_port(2) for _ in range(3)]
        path = os.path.join(group.folder, name)
        with open(path, "w", encoding="ascii") as file:
            file.write(text.format(" ".join(f"127.0.0.1:{port}@{port + 1}" for port in ports)))
        member = group.adopt(Server(group.binary, ["--cluster-port", ports[0] + 1, "--keep-settings", "no"],
                                    name=group.next_name(), parent=group.folder, port=ports[0], file=path))
        with member, member.connect() as client:
            client.expect("CONFIG GET cluster-node-timeout", "[* 3000]")
            client.expect("CONFIG SET failover-peers", "ERR *only at a restart", "")
            client.expect("CONFIG SET replica-read-only no", "ERR *takes no writes*")
            client.ok("CONFIG SET backup-count 2", "CONFIG REWRITE")
            with open(path, encoding="ascii") as file:
                assert "cluster-node-timeout" not in file.read()
            client.ok("CONFIG SET cluster-node-timeout 15000", "CONFIG REWRITE")
        with member, member.connect() as client:
            client.expect("CONFIG GET cluster-node-timeout", "[* 15000]")
