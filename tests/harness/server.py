"""One server process: Cobnut, or another program that takes the command line of redis-server."""
from __future__ import annotations

import contextlib
import os
import re
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from typing import Any, TypeVar

from . import programs
from .client import TIMEOUT_SECONDS, Client, open_socket
from .ports import HOST, reserved_ports
from .waiting import WAIT_SECONDS, until, within

SANITIZER_REPORT = re.compile(r"Sanitizer|runtime error:")
CRASH_REPORT = re.compile(SANITIZER_REPORT.pattern + "|BUG REPORT START")
READY = "Ready to accept connections"  # the log says so when the data are loaded
POLL_SECONDS = 0.01
SIGNAL_AGAIN_SECONDS = 2.0

AnyServer = TypeVar("AnyServer", bound="Server")


def read_log(path: str) -> str:
    with contextlib.suppress(FileNotFoundError), open(path, encoding="utf-8", errors="replace") as file:
        return file.read()
    return ""


def excerpt_of(log: str, lines: int = 20) -> str:
    """The report of a sanitizer or of a crash if the log has one, and else its last lines."""
    if found := CRASH_REPORT.search(log):
        return log[max(0, found.start() - 200):][:10000]
    return "\n".join(log.splitlines()[-lines:])


def check_log(path: str) -> None:
    """Fails if a sanitizer has reported anything."""
    log = read_log(path)
    assert not SANITIZER_REPORT.search(log), f"{path}: {excerpt_of(log)}"


class Server:
    """A server with a reserved loopback port, a data directory and a log, all of which outlast its restarts.

    `with Server(...) as server` starts it and waits until it listens. At the end of the block the server must exit
    cleanly on SIGTERM, unless `kill()` has ended it. Without `with`, call `start()`, and `close()` in the end.
    The process dies with the thread that has started it.
    """

    process: subprocess.Popen[bytes]

    def __init__(self, program: str, flags: Sequence[object] = (), *, name: str = "", parent: str = "", port: int = 0,
                 file: str = "", wrapper: Sequence[str] = (), environment: Mapping[str, str] | None = None) -> None:
        """
        flags        override the harness's own; a change of `self.flags` holds from the next start
        parent       gets the directory `name` and the log `name.log`; default: a temporary directory
        port         one that the caller has reserved
        file         a configuration file
        wrapper      a command that runs the server in its own process, such as `taskset -c 0` or `valgrind`
        environment  is added to that of this process
        """
        self.program = os.path.abspath(program)
        self.flags = [str(flag) for flag in flags]
        self.name = name or os.path.basename(program)
        self.file, self.wrapper, self.environment = file, list(wrapper), dict(environment or {})
        self.is_killed = False
        self._resources = contextlib.ExitStack()
        if not parent:
            parent = tempfile.mkdtemp(prefix="cobnut-server-")
            self._resources.callback(shutil.rmtree, parent, ignore_errors=True)
        self.folder = os.path.join(parent, self.name)
        self.log_path = f"{self.folder}.log"
        os.makedirs(self.folder, exist_ok=True)
        self.port = port or self._resources.enter_context(reserved_ports(1))

    @property
    def pid(self) -> int:
        return self.process.pid

    @property
    def address(self) -> str:
        return f"{HOST}:{self.port}"

    @property
    def is_cobnut(self) -> bool:
        return programs.is_cobnut(self.program)

    # -- the process

    def words(self) -> list[str]:
        """The command line."""
        return [*self.wrapper, self.program, *filter(None, [self.file]),
                "--port", str(self.port), "--bind", HOST, "--dir", self.folder, *self.flags,
                *programs.chosen_flags(self.program)]

    def start(self) -> None:
        """Starts the process, and does not wait for it."""
        self.is_killed = False
        self.process = programs.spawn(self.words(), self.log_path, self.folder, {**os.environ, **self.environment})

    def is_running(self) -> bool:
        return hasattr(self, "process") and self.process.poll() is None

    def pause(self) -> None:
        """Returns when SIGSTOP has stopped the process."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.pid, os.WSTOPPED)

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)

    def kill(self) -> None:
        self.is_killed = True
        if self.is_running():
            self.process.kill()
            self.process.wait()

    def terminate(self) -> None:
        """Sends one SIGTERM, after which the server must exit cleanly."""
        self.process.terminate()
        self.await_clean_exit()

    def stop(self) -> None:
        """Like `terminate`, but repeats the signal: Redis refuses to exit while it writes its first AOF."""
        def has_exited() -> bool:
            self.process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(SIGNAL_AGAIN_SECONDS)
            return not self.is_running()

        try:
            until(f"{self.name} has stopped", has_exited)
        except AssertionError:
            self.save_stacks()
            raise
        self.await_clean_exit()

    def save_stacks(self) -> None:
        """Writes the stack of each thread beside the log, if gdb is installed. A rare hang may not come again."""
        with contextlib.suppress(OSError, subprocess.TimeoutExpired), open(f"{self.log_path}.stacks", "wb") as file:
            subprocess.run(["gdb", "-p", str(self.pid), "-batch", "-ex", "thread apply all backtrace"],
                           stdout=file, stderr=file, timeout=WAIT_SECONDS, check=False)

    def await_exit(self) -> int:
        """Returns the exit status."""
        try:
            return self.process.wait(WAIT_SECONDS)
        except subprocess.TimeoutExpired:
            self.save_stacks()
            raise self.failure("does not exit") from None

    def await_clean_exit(self) -> None:
        status = self.await_exit()
        # Redis and Valkey have no handler for SIGTERM in their first moments.
        if status != 0 and (status != -signal.SIGTERM or self.is_cobnut):
            raise self.failure(f"ended with status {status}")
        self.check_log()

    def close(self) -> None:
        """Kills the process, frees the port, and removes the directory if it is a temporary one."""
        with self._resources:
            self.kill()

    def __enter__(self: AnyServer) -> AnyServer:
        try:
            self.start()
            self.await_listening()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        is_interrupted = kind is not None and not issubclass(kind, Exception)
        with contextlib.closing(self):
            if not is_interrupted and not self.is_killed:
                self.terminate()

    def memory_bytes(self, field: str) -> int:
        """A field of /proc/PID/status, such as VmRSS or VmHWM."""
        with open(f"/proc/{self.pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) << 10 for line in status if line.startswith(f"{field}:"))

    # -- its log

    def log(self) -> str:
        """What the server has printed, in all of its starts."""
        return read_log(self.log_path)

    def await_log(self, text: str) -> None:
        def has_text() -> bool:
            had_exited = not self.is_running()
            if text in self.log():
                return True
            if had_exited:
                raise self.failure(f"ended with status {self.process.returncode} before it logged `{text}`")
            return False

        until(f"the log of {self.name} has `{text}`", has_text)

    def check_log(self) -> None:
        check_log(self.log_path)

    def failure(self, what: str) -> AssertionError:
        """The first line says what went wrong. An excerpt of the log follows."""
        return AssertionError(f"{self.name} {what}\n{excerpt_of(self.log())}")

    def describe(self) -> str:
        status = self.process.poll() if hasattr(self, "process") else None
        return f"--- {self.name}: {self.address}, exit status {status}\n{excerpt_of(self.log())}"

    # -- its clients

    def check_running(self) -> None:
        if not self.is_running():
            raise self.failure(f"ended with status {self.process.returncode}")

    def await_listening(self) -> None:
        """Waits until the port accepts connections. The server may still be loading its data."""
        def listens() -> bool:
            self.check_running()
            with contextlib.suppress(OSError), open_socket(self.port):
                return True
            return False

        if not within(WAIT_SECONDS, listens, POLL_SECONDS):
            raise self.failure("does not listen")

    def connect(self, timeout: float = TIMEOUT_SECONDS) -> Client:
        """A new connection, as soon as the server answers PING with PONG."""
        client: Client
        reply: object = None

        def serves() -> bool:
            nonlocal client, reply
            self.check_running()
            try:
                with contextlib.ExitStack() as unless_served:
                    client = unless_served.enter_context(Client(self.port, timeout=timeout))
                    if (reply := client.call("PING")) == b"PONG":
                        unless_served.pop_all()
            except OSError as error:
                reply = error
            return reply == b"PONG"

        if not within(WAIT_SECONDS, serves, POLL_SECONDS):
            raise self.failure(f"does not serve clients: {reply!r}")
        return client

    def client(self, user: str = "", password: str = "pw") -> Client:
        """A new connection at once, which has sent nothing but the AUTH of `user`."""
        client = Client(self.port, timeout=WAIT_SECONDS)
        if user:
            client.ok(f"AUTH {user} {password}")
        return client

    def ask(self, *words: object) -> Any:
        """The reply to one command, on a connection of its own."""
        with self.connect() as client:
            return client.call(*words)

    def order(self, *words: object) -> None:
        """Like `ask`, for a command that must reply OK."""
        reply = self.ask(*words)
        assert reply == b"OK", f"{words} at {self.name}: {reply!r}"

    def text(self, *words: object) -> str:
        """Like `ask`, for a command that must reply with a string."""
        reply = self.ask(*words)
        assert isinstance(reply, bytes), f"{words} at {self.name}: {reply!r}"
        return reply.decode()

    def info(self, section: str) -> dict[str, str]:
        return dict(line.split(":", 1) for line in self.text("INFO", section).splitlines() if ":" in line)

    def link_status(self) -> str:
        """`up` or `down` for a replica. It is empty for a master."""
        return self.info("replication").get("master_link_status", "")

    def is_linked(self) -> bool:
        return self.link_status() == "up"

    def await_link(self) -> None:
        until(f"the link of {self.name} to its master is up", self.is_linked)
