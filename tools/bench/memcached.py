"""memcached as a peer, with one worker thread."""
import os
import shutil
import subprocess

from tests.harness import HOST
from tests.harness.client import open_socket

from .kinds import Metered


def program() -> str:
    if not (path := shutil.which("memcached")):
        raise RuntimeError("there is no memcached: run tools/setup bench")
    return path


def version() -> str:
    return subprocess.check_output([program(), "-V"], text=True).strip()


class Server(Metered):
    def words(self) -> list[str]:
        user = ["-u", "root"] if os.geteuid() == 0 else []
        return [*self.wrapper, self.program, *user, "-l", HOST, "-p", str(self.port), "-t", "1", *self.flags]

    def terminate(self) -> None:
        self.kill()  # it would take a second to notice SIGTERM

    def stats(self, group: str = "") -> dict[str, int]:
        with open_socket(self.port) as connection, connection.makefile("rb") as replies:
            connection.sendall(f"stats {group}\r\nquit\r\n".encode())
            lines = [line.decode().split() for line in replies]
        return {words[1]: int(words[2]) for words in lines if words[-1].isdigit()}
