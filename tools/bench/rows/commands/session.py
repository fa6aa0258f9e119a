"""Runs examples on one server. Requests are encoded once, and replies are parsed only outside the measured runs."""
import io
import time
from typing import Any

from tests.harness import resp
from tests.harness.waiting import until

from ...kinds import Metered
from .data import CLUSTER_OPTIONS
from .example import Data, Example, encoded

# A PING ends each pipeline, so that the client finds the end of the replies without parsing them.
LAST_WORD = b"end-of-pipeline"
LAST_REQUEST, LAST_BYTES = resp.encode(("PING", LAST_WORD)), LAST_WORD + b"\r\n"
REPLY_BYTES_MAX = 8 << 20
IDLE_SECONDS, IDLE_CHECKS_MAX = 0.00005, 100
UNDO_FACTOR = 2  # A run also ends when it has taken so many times its CPU time, with the unmeasured part.


class Subject:
    """A server, and what outlasts an example."""

    def __init__(self, server: Metered, options: tuple[str, ...]) -> None:
        self.server = server
        self.commands = {name.decode().lower() for name in server.ask("COMMAND", "LIST")}
        self.kept: Data | None = None
        self.buffer = memoryview(bytearray(REPLY_BYTES_MAX))
        if options == CLUSTER_OPTIONS:
            server.order("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
            until("the cluster is up", lambda: "cluster_state:ok" in server.text("CLUSTER", "INFO"))

    def idle_cpu_ns(self) -> int:
        """The CPU time once it stands still. So what a server frees just after its reply counts too."""
        now = self.server.cpu_ns()
        for _ in range(IDLE_CHECKS_MAX):
            time.sleep(IDLE_SECONDS)
            before, now = now, self.server.cpu_ns()
            if now == before:
                break
        return now


class Session:
    """One example on a connection of its own. The `with` block fails if the server has sent any error reply."""

    def __init__(self, subject: Subject, example: Example) -> None:
        self.subject, self.example = subject, example
        self.client = subject.server.connect()
        self.fill = resp.encode(("FLUSHALL", "SYNC")) + encoded(example.data.fill, example.data, example.data.keys)
        self.reply = self.requests = self.undo = b""
        self.pipeline = 0

    def __enter__(self) -> "Session":
        data = self.example.data
        if self.subject.kept != data:
            self.exchange(self.fill)
        self.subject.kept = data if data.is_kept else None
        if self.example.before:
            last = self.replies(encoded(self.example.before, data, 1))[-1]
            self.reply = last[0] if isinstance(last, list) else last
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        with self.client:
            if kind is None and b"errorstat_" in (errors := self.client.call("INFO", "errorstats")):
                raise self.failure(" ".join(errors.decode().split()))

    def failure(self, what: str) -> RuntimeError:
        return RuntimeError(f"{self.example.name} at {self.subject.server.name}: {what}")

    def exchange(self, requests: bytes) -> memoryview:
        """The bytes of the replies. They are valid until the next exchange."""
        self.client.socket.sendall(requests + LAST_REQUEST)
        buffer, size = self.subject.buffer, 0
        while buffer[max(0, size - len(LAST_BYTES)):size] != LAST_BYTES:
            if not (received := self.client.socket.recv_into(buffer[size:])):
                raise self.failure(f"the replies break off after {size} bytes")
            size += received
        return buffer[:size]

    def replies(self, requests: bytes) -> list[Any]:
        stream = io.BytesIO(self.exchange(requests))
        replies = list(iter(lambda: resp.read(stream), LAST_WORD))
        if error := next(filter(resp.is_error, replies), None):
            raise self.failure(error)
        return replies

    def set_pipeline(self, operations: int) -> None:
        example = self.example
        self.pipeline = operations
        self.requests = encoded(example.request, example.data, operations, self.reply * ("$reply" in example.request))
        self.undo = self.fill if example.is_refilled else encoded(example.undo, example.data, operations)

    def warm_up(self) -> int:
        """Runs one pipeline. Returns the bytes of its requests and replies."""
        size = len(self.requests) + len(self.exchange(self.requests))
        if self.undo:
            self.exchange(self.undo)
        return size

    def cpu_us(self, run_ns: int) -> float:
        """Sends pipelines for about so much server CPU, and at least one. Returns the µs of each operation."""
        subject, spent, pipelines = self.subject, 0, 0
        began = now = subject.idle_cpu_ns()
        while spent <= run_ns and now - began <= UNDO_FACTOR * run_ns:
            before = now
            self.exchange(self.requests)
            now = subject.idle_cpu_ns() if self.undo else subject.server.cpu_ns()
            spent, pipelines = spent + now - before, pipelines + 1
            if self.undo:
                self.exchange(self.undo)
                now = subject.idle_cpu_ns()
        return (spent + subject.idle_cpu_ns() - now) / (pipelines * self.pipeline) / 1000
