"""Options and messages that keep data from being lost by mistake."""
from tests.harness import HOST, until
from tests.harness.requests import fill, script

from .fixture import Settings


def test_replica_follows_flush(fixture: Settings) -> None:
    """a replica follows FLUSHALL, and a master that is back with its keys"""
    master = fixture.serve("repl-diskless-sync-delay 0\nappendonly yes\nappendfsync always\n")
    replica = fixture.serve(f"replicaof {HOST} {master.port}\n")
    fill(fixture.connect(master), "old:", 100)
    until("the replica has the keys", lambda: replica.ask("DBSIZE") == 100)
    master.restart()
    master.order("SET", "new", 1)
    until("the replica follows the new history", lambda: replica.ask("DBSIZE") == 101)
    master.order("FLUSHALL")
    until("the replica follows", lambda: replica.ask("DBSIZE") == 0)


def test_doctor_names_full_map(fixture: Settings) -> None:
    """MEMORY DOCTOR names a small map that refuses writes, by its bytes or by its keys"""
    client = fixture.connect(fixture.serve('map "a:*" max-size 1mb eviction none\nmap "b:*" max-size 10 eviction none'))
    client.call_all([["SET", f"{prefix}:{number}", "x" * 10_000] for prefix in "ab" for number in range(150)])
    script(client, "MEMORY DOCTOR -> *'a:*' is at its max-size*'b:*' is at its max-size*")
