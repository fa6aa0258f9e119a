"""Real Sentinels supervise a Cobnut master with two Cobnut replicas, as docs/cluster/replicas.md promises."""
from __future__ import annotations

from tests.harness import HOST, WAIT_SECONDS, Fixture, Server, until
from tests.harness.marks import long
from tests.harness.sentinel import BRISK_MS, GROUP, PATIENT_MS, follows, master_known_to, supervise, write_file

KEYS = 1000


def start_cobnut(fixture: Fixture, name: str, master: Server | None = None, priority: int = 100) -> Server:
    """Its role stands in a file, which Sentinel has it rewrite."""
    follows = f"{HOST} {master.port}" if master else ""
    file = write_file(fixture, f"{name}.toml",
                      f'[replication]\nreplicaof = "{follows}"\nreplica-priority = {priority}\n')
    flags = ["--threads", 2, "--appendonly", "yes", "--min-free-disk", 0, "--repl-diskless-sync-delay", 0,
             "--shutdown-timeout", 0]
    return fixture.add(Server(fixture.binary, flags, name=name, parent=fixture.folder, file=file))


def check_keys(server: Server) -> None:
    assert server.ask("MGET", *range(KEYS)) == [b"%d" % -number for number in range(KEYS)], f"{server.name} lacks keys"


def check_roles_survive_restart(master: Server, replicas: list[Server]) -> None:
    """No Sentinel runs any more, so the roles come from the rewritten files."""
    for server in (*replicas, master):
        server.stop()
    for server in (master, *replicas):
        server.start()
    assert master.info("replication")["role"] == "master"
    master.order("SET", "last", "write")
    for replica in replicas:
        until(f"{replica.name} has the last write", lambda: replica.ask("GET", "last") == b"write")
        check_keys(replica)


@long
def sentinel(fixture: Fixture, program: str) -> None:
    """Sentinels fail over when the master is killed, and make it a replica when it returns"""
    old = start_cobnut(fixture, "old-master")
    heir, barred = start_cobnut(fixture, "heir", old), start_cobnut(fixture, "barred", old, priority=0)
    until("the replicas have synced", lambda: follows(heir, old) and follows(barred, old))
    watchers = supervise(fixture, program, old, {heir: 100, barred: 0})
    with old.connect(WAIT_SECONDS) as client:
        writes = [("SET", number, -number) for number in range(KEYS)]
        assert client.call_all([*writes, ("WAIT", 2, 0)]) == [b"OK"] * KEYS + [2]

    old.kill()
    for watcher in watchers:
        watcher.order("SENTINEL", "SET", GROUP, "down-after-milliseconds", BRISK_MS)
    until("all Sentinels name the heir", lambda: all(master_known_to(watcher) == heir.port for watcher in watchers))
    for watcher in watchers:
        watcher.order("SENTINEL", "SET", GROUP, "down-after-milliseconds", PATIENT_MS)
    until("the other replica follows the heir", lambda: follows(barred, heir))
    assert heir.info("stats")["sync_full"] == "0", "the other replica has needed a full sync"
    old.start()
    until("the old master follows the heir", lambda: follows(old, heir))

    for watcher in watchers:
        watcher.stop()
    check_keys(heir)
    check_roles_survive_restart(heir, [barred, old])
