"""Debian's PostgreSQL on a free loopback port, which a test can kill and start again.

    with Postgres() as database:
        database.sql("CREATE TABLE users (id int PRIMARY KEY, body text)")
        ... database.address() ...
        database.kill()
        database.start()

It dies with the thread that started it. PostgreSQL refuses to run as root, so then it runs as the user nobody.
"""
from __future__ import annotations

import contextlib
import glob
import itertools
import os
import pathlib
import pwd
import secrets
import shutil
import signal
import subprocess
import tempfile
from typing import Any

from .needs import Need, library
from .ports import HOST, reserved_ports
from .programs import ROOT, belong_to_parent_only
from .waiting import until

SUPERUSER = "postgres"
# These are no flags, so that ALTER SYSTEM can override them.
FOR_STREAMS = "wal_level = logical\nmax_replication_slots = 32\nmax_wal_senders = 32\n"
SERVERS_SO_FAR = itertools.count()


def find(name: str, folder: str = "") -> str:
    """Debian does not put the server's programs on PATH."""
    found = sorted(glob.glob(f"{folder or '/usr/lib/postgresql/*/bin'}/{name}"))
    return found[-1] if found else shutil.which(name, path=folder or None) or ""


POSTGRES = Need("PostgreSQL", lambda: find("initdb"))


def program(name: str, folder: str = "") -> str:
    found = find(name, folder)
    assert found, f"PostgreSQL's {name} is missing" + (f" in {folder}" if folder else ": run tools/setup check")
    return found


def take_template(programs: str) -> pathlib.Path | None:
    """A copy of a new cluster takes a sixth of initdb's time. Returns where it is kept, or is to be kept.

    Only the first server of a process gets it, so that each further one has its own system identifier and password.
    """
    if next(SERVERS_SO_FAR) > 0:
        return None
    built_ns = os.stat(program("initdb", programs)).st_mtime_ns
    return pathlib.Path(ROOT, ".cache", "postgres", f"{os.geteuid()}-{built_ns}")


def has_ended(pid: int) -> bool:
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="utf-8").rpartition(") ")[2].startswith("Z")
    except OSError:
        return True


class Postgres:
    """`settings` are like "fsync=on", which is off otherwise. Every login needs a password.

    `programs` is the folder of another PostgreSQL than Debian's. `host` is the address on which it listens.
    """

    def __init__(self, *settings: str, standby_of: "Postgres | None" = None, programs: str = "",
                 host: str = HOST) -> None:
        library("postgres").require()
        if not programs:
            POSTGRES.require()
        self.primary, self.programs, self.host = standby_of, programs, host
        self.endings = contextlib.ExitStack()
        self.port = self.endings.enter_context(reserved_ports(1))
        self.settings = [f"port={self.port}", f"listen_addresses={host}", "unix_socket_directories=", "fsync=off",
                         "shared_buffers=16MB", "dynamic_shared_memory_type=mmap", *settings]
        # The user nobody could not enter the directory of a fixture.
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="cobnut-postgres-"))
        self.endings.callback(shutil.rmtree, self.folder, ignore_errors=True)
        self.template = None if standby_of else take_template(programs)
        self.password: str = standby_of.password if standby_of else secrets.token_hex(12)
        self.original = self.template if self.template and self.template.exists() else None
        if self.original:
            self.password = (self.original / "password").read_text(encoding="utf-8").strip()
        self.password_file = self.folder / "password"
        self.password_file.write_text(self.password + "\n", encoding="utf-8")
        self.log_file = self.folder / "log"
        self.process: subprocess.Popen[bytes] | None = None
        self.as_owner: dict[str, Any] = {"cwd": self.folder, "stdin": subprocess.DEVNULL}
        if os.geteuid() == 0:
            nobody = pwd.getpwnam("nobody")
            self.as_owner |= {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
            for path in (self.folder, self.password_file):
                os.chown(path, nobody.pw_uid, nobody.pw_gid)

    def __enter__(self) -> Postgres:
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def start(self) -> None:
        """Returns when it accepts logins. After `kill()` it has the same data and the same port."""
        if not (self.folder / "data").exists():
            if self.primary:
                self.make_data("pg_basebackup", "--write-recovery-conf", "--checkpoint=fast",
                               f"--dbname={self.primary.address()} password={self.password}")
            elif self.original:
                subprocess.run(["cp", "-a", self.original / "data", self.folder], check=True)
            else:
                self.make_data("initdb", "--locale=C", "--encoding=UTF8", f"--username={SUPERUSER}",
                               "--auth=scram-sha-256", "--pwfile=password")
                self.keep_as_template()
            with open(self.folder / "data/postgresql.conf", "a", encoding="utf-8") as file:
                file.write(FOR_STREAMS)
            if self.host != HOST:
                with open(self.folder / "data/pg_hba.conf", "a", encoding="utf-8") as file:
                    file.write("host all all samenet scram-sha-256\n")
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen([program("postgres", self.programs), "-D", "data",
                                             *(f"--{s}" for s in self.settings)],
                                            stdout=log, stderr=log, preexec_fn=belong_to_parent_only, **self.as_owner)
        until("PostgreSQL is ready", self.is_ready)

    def make_data(self, name: str, *options: str) -> None:
        run = subprocess.run([program(name, self.programs), *options, "--pgdata=data", "--no-sync"],
                             capture_output=True, text=True, check=False, **self.as_owner)
        assert run.returncode == 0, run.stderr

    def keep_as_template(self) -> None:
        if not self.template:
            return
        self.template.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=self.template.parent) as staging:
            subprocess.run(["cp", "-a", self.folder, f"{staging}/copy"], check=True)
            with contextlib.suppress(OSError):  # another process was quicker
                os.rename(f"{staging}/copy", self.template)

    def is_ready(self) -> bool:
        assert self.process and self.process.poll() is None, self.log_file.read_text(encoding="utf-8")
        with contextlib.suppress(FileNotFoundError):
            words = (self.folder / "data/postmaster.pid").read_text(encoding="utf-8").split()
            return words[:1] == [str(self.process.pid)] and words[-1] == "ready"
        return False

    def signal_all(self, number: int) -> list[int]:
        """Sends the signal to the server and all of its sessions, and returns their pids."""
        assert self.process
        pid = self.process.pid
        os.kill(pid, signal.SIGSTOP)  # so that it starts no more of them
        os.waitid(os.P_PID, pid, os.WSTOPPED | os.WNOWAIT)
        children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text(encoding="utf-8")
        pids = [*map(int, children.split()), pid]
        for each in pids:
            os.kill(each, number)
        return pids

    def pause(self) -> None:
        """Connections stay open and get no answer, until `resume()`."""
        self.signal_all(signal.SIGSTOP)

    def resume(self) -> None:
        self.signal_all(signal.SIGCONT)

    def kill(self) -> None:
        pids = self.signal_all(signal.SIGKILL)
        assert self.process
        self.process.wait()
        until("all sessions have ended", lambda: all(map(has_ended, pids)))

    def close(self) -> None:
        if self.process and self.process.poll() is None:
            self.resume()
            self.process.send_signal(signal.SIGQUIT)  # unlike SIGKILL, this frees its shared memory
            self.process.wait()
        self.endings.close()

    def address(self, database: str = "postgres", user: str = SUPERUSER) -> str:
        """It lacks the password, which is in `password_file`."""
        return f"host={self.host} port={self.port} dbname={database} user={user}"

    def psql(self, database: str = "postgres") -> subprocess.Popen[str]:
        """A session of the superuser, which reads statements from its stdin and ends at the first error."""
        return subprocess.Popen([program("psql", self.programs), "-XqAt", "-vON_ERROR_STOP=1", self.address(database)],
                                env={"PGPASSWORD": self.password, "PGCLIENTENCODING": "UTF8"}, encoding="utf-8",
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def sql(self, statements: str, database: str = "postgres") -> list[str]:
        """The rows of the results. Their columns are joined by |, and NULL is empty."""
        with self.psql(database) as session:
            printed = session.communicate(statements)[0]
        assert session.returncode == 0, f"{statements}: {printed}"
        return printed.splitlines()
