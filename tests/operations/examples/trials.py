"""The trial of migrate.md changes nothing of the server whose file it reads."""
from __future__ import annotations

import contextlib
import os
import pathlib
import shlex
import subprocess

from tests.harness import HOST, Fixture, Server, programs, resp, until
from tests.harness.sentinel import GROUP, follows, priorities_known_to, supervise, write_file

from .procedure import MIGRATE, blocks_of, start_server


class AsWritten(Server):
    """It gets no flags from the harness."""

    def words(self) -> list[str]:
        return [self.program, *self.flags]


def start(fixture: Fixture, server: Server) -> Server:
    fixture.add(server).await_listening()
    return server


def start_production(fixture: Fixture, more: str) -> tuple[Server, str]:
    """A Redis whose file names its port and all its files, as Debian's does."""
    server = AsWritten(programs.redis_server(), name="production", parent=fixture.folder, port=fixture.free_port(2))
    folder = server.folder
    file = write_file(fixture, "production/redis.conf",
                      f"port {server.port}\nbind {HOST}\ndir {folder}\npidfile {folder}/pid\nlogfile {folder}/out\n"
                      f"unixsocket {folder}/socket\nmaxmemory 100mb\n" +
                      more.format(folder=folder, bus=server.port + 1))
    server.flags = [file]
    return start(fixture, server), file


def start_trial(fixture: Fixture, words: list[str]) -> Server:
    trial = AsWritten(fixture.binary, name=fixture.next_name(), parent=fixture.folder)
    trial.flags = [*words, "--port", str(trial.port), "--threads", "2", "--min-free-disk", "0"]
    trial.environment = {"TMPDIR": trial.folder}
    return start(fixture, trial)


def trial_of_page(file: str) -> list[str]:
    line = blocks_of(MIGRATE, "The configuration")[0].splitlines()[1]
    return shlex.split(line.replace("/etc/redis/redis.conf", file))[1:]


def files_of(server: Server) -> dict[str, bytes]:
    """Its own log may grow at any time."""
    return {str(path): path.read_bytes() if path.is_file() and path.name != "out" else b""
            for path in pathlib.Path(server.folder).rglob("*")}


def has_got_rewrite(server: Server) -> bool:
    with contextlib.suppress(ConnectionError):  # Sentinel also closes all clients.
        return "cmdstat_config|rewrite" in server.info("commandstats")
    return False


def test_trial_under_sentinel(fixture: Fixture) -> None:
    """the trial of a replica's file is no replica, and Sentinel cannot rewrite the file even through a plain start"""
    master = start_server(fixture, programs.redis_server())
    production, file = start_production(fixture, f'save ""\nreplicaof {HOST} {master.port}\n')
    until("production has synced", lambda: follows(production, master))
    before = files_of(production)
    trial = start_trial(fixture, trial_of_page(file))
    assert trial.info("replication")["role"] == "master" and master.info("replication")["connected_slaves"] == "1"
    assert trial.ask("CONFIG", "GET", "maxmemory")[1] == b"104857600" and resp.is_error(trial.ask("CONFIG", "REWRITE"))

    plain = start_trial(fixture, [file, "--dir", fixture.folder, "--pidfile", "", "--logfile", "", "--unixsocket", "",
                                  "--replica-priority", "1"])
    sentinel = supervise(fixture, programs.redis_server(), master, {production: 100, plain: 1}, is_hasty=True)[0]
    assert trial.port not in priorities_known_to(sentinel)
    production.pause()  # Otherwise Sentinel would make it rewrite the file itself.
    until("Sentinel begins a failover", lambda: sentinel.ask("SENTINEL", "FAILOVER", GROUP) == b"OK")
    until("Sentinel has sent CONFIG REWRITE", lambda: has_got_rewrite(plain))
    assert files_of(production) == before and "neither rewrite nor reload" in plain.log()


def test_trial_of_a_cluster_node(fixture: Fixture) -> None:
    """the trial has the users of the aclfile, but writes neither that, nor nodes.conf, the AOF or the dump"""
    os.mkdir(os.path.join(fixture.folder, "production"))
    write_file(fixture, "production/users.acl", "user default on nopass ~* +@all\nuser app on >secret ~app:* +get\n")
    production, file = start_production(
        fixture, "cluster-enabled yes\ncluster-port {bus}\ncluster-config-file {folder}/nodes.conf\n"
                 "aclfile {folder}/users.acl\nappendonly yes\nsave 3600 1\n")
    production.connect().close()
    before = files_of(production)
    trial = start_trial(fixture, trial_of_page(file))
    assert trial.ask("ACL", "USERS") == [b"app", b"default"]
    for command in ("SET key value", "ACL SETUSER app off", "ACL SAVE", "SAVE"):
        trial.order(*command.split())
    trial.terminate()
    assert files_of(production) == before and os.listdir(trial.folder) == []
    assert "Cobnut" not in pathlib.Path(production.folder, "out").read_text(encoding="utf-8")

    refused = subprocess.run([fixture.binary, *trial_of_page(file), "--dir", production.folder], capture_output=True,
                             text=True, check=False, timeout=60)
    assert refused.returncode == 1 and "--dir is the directory" in refused.stderr, refused
