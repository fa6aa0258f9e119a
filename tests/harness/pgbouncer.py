"""Debian's PgBouncer in front of a Postgres, on a free loopback port.

    with Postgres() as database, PgBouncer(database, "transaction") as pooler:
        ... pooler.address() ...

It dies with the thread that started it, and runs as the same user as the database.
"""
from __future__ import annotations

import contextlib
import os
import signal
import socket
import subprocess

from .needs import require
from .ports import HOST, reserved_ports
from .postgres import SUPERUSER, Postgres, program
from .programs import belong_to_parent_only
from .waiting import until

PROGRAM = "/usr/sbin/pgbouncer"


class PgBouncer:
    """`mode` is session, transaction or statement. `settings` are like "default_pool_size = 1".

    All users have the password of the database's superuser.
    """

    def __init__(self, server: Postgres, mode: str, *settings: str, users: tuple[str, ...] = (SUPERUSER,)) -> None:
        require(os.path.exists(PROGRAM), "PgBouncer")
        self.server = server
        self.endings = contextlib.ExitStack()
        self.port = self.endings.enter_context(reserved_ports(1))
        self.file = server.folder / f"pgbouncer-{self.port}.ini"
        self.log_file = self.file.with_suffix(".log")
        users_file = self.file.with_suffix(".users")
        users_file.write_text("".join(f'"{user}" "{server.password}"\n' for user in users), encoding="utf-8")
        lines = ["[databases]", f"* = host={HOST} port={server.port}", "[pgbouncer]", f"listen_addr = {HOST}",
                 f"listen_port = {self.port}", "unix_socket_dir =", "auth_type = md5", f"auth_file = {users_file}",
                 f"pool_mode = {mode}", *settings]
        self.file.write_text("\n".join(lines) + "\n", encoding="utf-8")
        for path in (self.file, users_file):
            path.chmod(0o644)

    def __enter__(self) -> PgBouncer:
        with self.endings:
            with open(self.log_file, "ab") as log:
                self.process = subprocess.Popen([PROGRAM, str(self.file)], stdout=log, stderr=log,
                                                preexec_fn=belong_to_parent_only, **self.server.as_owner)
            self.endings.callback(self.process.wait)
            self.endings.callback(self.process.kill)
            until("PgBouncer listens", self.listens)
            self.endings = self.endings.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.endings.close()

    def listens(self) -> bool:
        assert self.process.poll() is None, self.log_file.read_text(encoding="utf-8")
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.port)) == 0

    def lead_to(self, server: Postgres) -> None:
        """Its clients keep their connections. The change takes effect a little later."""
        text = self.file.read_text(encoding="utf-8")
        self.file.write_text(text.replace(f" port={self.server.port}\n", f" port={server.port}\n"), encoding="utf-8")
        self.server = server
        self.process.send_signal(signal.SIGHUP)

    def address(self, database: str = "postgres", user: str = SUPERUSER) -> str:
        """It lacks the password, which is in the database's `password_file`."""
        return f"host={HOST} port={self.port} dbname={database} user={user}"

    def sql(self, statements: str, database: str = "postgres") -> list[str]:
        """What another client of the pooler gets."""
        return subprocess.check_output([program("psql"), "-XqAt", self.address(database), "-c", statements],
                                       env={"PGPASSWORD": self.server.password}, text=True).splitlines()
