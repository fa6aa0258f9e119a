"""Options and messages that keep data from being lost by mistake."""
from tests.harness import HOST, until
from tests.harness.requests import fill, script

from .fixture import UNSAVED, Settings


def test_replica_refuses_empty_master(fixture: Settings) -> None:
    """a replica keeps its keys while its master is back without them, also when clients fill that again"""
    master = fixture.serve("repl-diskless-sync-delay 0\n")
    replica = fixture.serve(f"replicaof {HOST} {master.port}\nreplica-refuses-empty-master yes\n")
    fill(fixture.connect(master), "old:", 100)
    until("the replica has the keys", lambda: replica.ask("DBSIZE") == 100)
    master.restart()
    replica.await_log("the master has a new history and 0 keys")
    fill(fixture.connect(master), "new:", 200)
    replica.await_log("the master has a new history and 200 keys")
    assert replica.ask("EXISTS", "old:0") == 1
    replica.order("CONFIG", "SET", "replica-refuses-empty-master", "no")
    until("the replica follows", lambda: replica.ask("DBSIZE") == 200)


def test_replica_follows_flush(fixture: Settings) -> None:
    """with that option a replica still follows FLUSHALL, and a master that is back with its keys"""
    master = fixture.serve("repl-diskless-sync-delay 0\nappendonly yes\nappendfsync always\n")
    replica = fixture.serve(f"replicaof {HOST} {master.port}\nreplica-refuses-empty-master yes\n")
    fill(fixture.connect(master), "old:", 100)
    until("the replica has the keys", lambda: replica.ask("DBSIZE") == 100)
    master.restart()
    master.order("SET", "new", 1)
    until("the replica follows the new history", lambda: replica.ask("DBSIZE") == 101)
    master.order("FLUSHALL")
    until("the replica follows", lambda: replica.ask("DBSIZE") == 0)


def test_dump_that_each_stop_renews(fixture: Settings) -> None:
    """no warning of old values comes if a signal saves the dump"""
    for text, warns in (("shutdown-on-sigterm save", False), ("shutdown-on-sigint save now", False), ("", True)):
        server = fixture.serve(UNSAVED + text)
        server.order("SAVE")
        server.restart()
        assert ("brings its old values back" in server.log()) == warns


def test_doctor_names_full_map(fixture: Settings) -> None:
    """MEMORY DOCTOR names a small map that refuses writes, by its bytes or by its keys"""
    client = fixture.connect(fixture.serve('map "a:*" max-size 1mb eviction none\nmap "b:*" max-size 10 eviction none'))
    client.call_all([["SET", f"{prefix}:{number}", "x" * 10_000] for prefix in "ab" for number in range(150)])
    script(client, "MEMORY DOCTOR -> *'a:*' is at its max-size*'b:*' is at its max-size*")
