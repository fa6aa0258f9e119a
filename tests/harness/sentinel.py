"""Starts real Sentinels, which supervise a master and its replicas."""
import contextlib
import pathlib

from .fixture import Fixture
from .ports import HOST
from .server import Server
from .waiting import until

GROUP = "cache"  # what the Sentinels call the master and its replicas
SENTINELS, QUORUM = 3, 2
# Until the test kills the master, no server counts as down only because the machine is busy.
PATIENT_MS, BRISK_MS = 600_000, 2000
FAILOVER_TIMEOUT_MS = 10_000  # after a split vote, the Sentinels try again in twice this time


def write_file(fixture: Fixture, name: str, text: str) -> str:
    path = pathlib.Path(fixture.folder, name)
    path.write_text(text, encoding="ascii")
    return str(path)


def start_sentinel(fixture: Fixture, program: str, name: str, master: Server) -> Server:
    file = write_file(fixture, f"{name}.conf", f"sentinel monitor {GROUP} {HOST} {master.port} {QUORUM}\n"
                                             f"sentinel down-after-milliseconds {GROUP} {PATIENT_MS}\n"
                                             f"sentinel failover-timeout {GROUP} {FAILOVER_TIMEOUT_MS}\n")
    return fixture.add(Server(program, ["--sentinel"], name=name, parent=fixture.folder, file=file))


def follows(replica: Server, master: Server) -> bool:
    with contextlib.suppress(ConnectionError):  # with each change of roles, Sentinel closes all clients
        info = replica.info("replication")
        return info.get("master_port") == str(master.port) and info["master_link_status"] == "up"
    return False


def priorities_known_to(watcher: Server) -> dict[int, int]:
    """Of the replicas whose link is up, by their ports."""
    rows = [dict(zip(row[::2], row[1::2])) for row in watcher.ask("SENTINEL", "REPLICAS", GROUP)]
    return {int(row[b"port"]): int(row[b"slave-priority"]) for row in rows if row[b"master-link-status"] == b"ok"}


def master_known_to(watcher: Server) -> int:
    return int(watcher.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", GROUP)[1])


def hasten(watcher: Server) -> None:
    """Until its next start, the Sentinel learns of servers and of their roles in tenths of a second."""
    watcher.order("SENTINEL", "DEBUG", "INFO-PERIOD", 300, "PUBLISH-PERIOD", 200, "TILT-TRIGGER", PATIENT_MS)


def supervise(fixture: Fixture, program: str, master: Server, priorities: dict[Server, int],
              is_hasty: bool = False) -> list[Server]:
    """Starts the Sentinels, and waits until they know each other and the replicas."""
    watchers = [start_sentinel(fixture, program, f"sentinel{number}", master) for number in range(SENTINELS)]
    for watcher in watchers if is_hasty else []:
        hasten(watcher)
    wanted = {replica.port: priority for replica, priority in priorities.items()}
    for watcher in watchers:
        until(f"{watcher.name} knows the replicas", lambda: priorities_known_to(watcher) == wanted)
        until(f"{watcher.name} knows the other Sentinels",
              lambda: len(watcher.ask("SENTINEL", "SENTINELS", GROUP)) == SENTINELS - 1)
    return watchers
