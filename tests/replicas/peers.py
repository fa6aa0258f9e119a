"""The servers of a round: Cobnut, Redis or Valkey, each behind a relay, and which of them follows which."""
import functools
import os
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Sequence

import resp
import servers
from relay import Relay

START_SECONDS = 60.0
# With these all that the stream can hold was seen: each writes snapshots of its own form.
WANTED = ["Redis 7", "Redis 8", "Valkey 8", "Valkey 9"]


def version(program: str) -> str:
    """`Redis 7.0.15`, for example."""
    said = subprocess.run([program, "--version"], stdout=subprocess.PIPE, text=True, check=False).stdout
    found = re.match(r"(\w+) server v=(\S+)", said)
    return f"{found[1]} {found[2]}" if found else said.strip()


@functools.cache
def is_cobnut(program: str) -> bool:
    return "cobnut" in version(program).lower()


def program_of(name: str, binary: str, folder: str) -> str:
    """The path of `cobnut`, of `redis` (Debian's redis-server 7.0), of `valkey` (valkey-server 8.0.1), or of a path."""
    if name == "cobnut":
        return os.path.abspath(binary)
    if name == "valkey":
        return servers.fetched("server")
    if name == "redis":
        link = os.path.join(folder, "redis-server")  # the program goes by the name that it is called with
        if not os.path.exists(link):
            os.symlink(servers.REDIS, link)
        return link
    return os.path.abspath(shutil.which(name) or name)


def real_servers(folder: str) -> list[str]:
    """All that are on this machine. Says which of the wanted versions are not."""
    programs = [program_of("redis", "", folder), program_of("valkey", "", folder),
                shutil.which("redis-server"), shutil.which("valkey-server")]
    found = {version(program): program for program in programs if program}
    lacking = [name for name in WANTED if not any(known.startswith(name + ".") for known in found)]
    if lacking:
        print(f"not tried, since it is not on this machine: {', '.join(lacking)} (--help says how to name it)")
    return list(found.values())


class Server:
    """One server that a test starts, asks, kills and starts again. Its log lies beside its folder."""

    def __init__(self, name: str, program: str, folder: str, flags: Sequence[str], port: int) -> None:
        self.name = name
        self.program = program
        self.is_cobnut = is_cobnut(program)
        self.flags = list(flags)
        self.folder = os.path.join(folder, name)
        os.makedirs(self.folder, exist_ok=True)
        self.port = port
        self.start()

    def words(self) -> list[str]:
        return [self.program, "--port", str(self.port), "--bind", "127.0.0.1", "--dir", self.folder, *self.flags]

    def start(self) -> None:
        words = self.words()
        with open(f"{self.folder}.log", "ab") as log:
            self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                                            preexec_fn=servers.belong_to_parent_only)

    def connect(self) -> resp.Client:
        """A connection, as soon as the server serves clients."""
        end = time.monotonic() + START_SECONDS
        reply: object = "no connection"
        while time.monotonic() < end:
            assert self.process.poll() is None, f"{self.name} has ended with status {self.process.returncode}"
            try:
                client = resp.Client(self.port)
                reply = client.call(b"PING")
                if reply == b"PONG":
                    return client
                client.close()
            except OSError:
                pass
            time.sleep(0.01)  # between two looks
        raise AssertionError(f"{self.name} does not serve clients: {reply!r}")

    def ask(self, *words: object) -> object:
        client = self.connect()
        try:
            return client.call(*words)
        finally:
            client.close()

    def info(self, section: str) -> dict[str, str]:
        text = self.ask("INFO", section)
        assert isinstance(text, bytes), f"INFO {section} of {self.name}: {text!r}"
        return dict(line.split(":", 1) for line in text.decode().splitlines() if ":" in line)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def stop(self) -> None:
        """Ends in good order. Redis refuses that while it writes its first append-only file, so it is asked again."""
        end = time.monotonic() + START_SECONDS
        while self.process.poll() is None:
            assert time.monotonic() < end, f"{self.name} does not stop"
            self.process.terminate()
            try:
                self.process.wait(2)
            except subprocess.TimeoutExpired:
                pass
        # A real server that has just begun does not know the signal yet.
        fine = [0] if self.is_cobnut else [0, -signal.SIGTERM]
        assert self.process.returncode in fine, f"{self.name} did not stop well: exit status {self.process.returncode}"

    def freeze(self, seconds: float) -> None:
        self.process.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        self.process.send_signal(signal.SIGCONT)


class Peer(Server):
    """Other servers reach it through its relay; clients of the test do not."""

    def __init__(self, name: str, program: str, folder: str, flags: Sequence[str]) -> None:
        port = servers.free_port()
        self.relay = Relay(port, os.path.join(folder, f"{name}.sent"))
        self.master: Peer | None = None
        super().__init__(name, program, folder, flags, port)

    def words(self) -> list[str]:
        words = [*super().words(), "--replica-announce-ip", "127.0.0.1",
                 "--replica-announce-port", str(self.relay.port)]
        return words + (["--replicaof", f"127.0.0.1 {self.master.relay.port}"] if self.master else [])

    def follow(self, master: "Peer | None") -> None:
        words = ["127.0.0.1", master.relay.port] if master else ["NO", "ONE"]
        end = time.monotonic() + START_SECONDS
        while isinstance(reply := self.ask("REPLICAOF", *words), resp.Error) and reply.startswith("LOADING"):
            assert time.monotonic() < end, f"{self.name} loads for too long"
            time.sleep(0.01)  # between two looks
        assert isinstance(reply, resp.Simple), f"REPLICAOF at {self.name}: {reply!r}"
        self.master = master

    def close(self) -> None:
        self.kill()
        self.relay.close()
