"""Talks to `cobnut-store bucket` as the server does, so that a test chooses each request."""
from __future__ import annotations

import contextlib
import os
import pathlib
import socket
import struct
import subprocess
from collections.abc import Iterator, Mapping

from tests.harness import WAIT_SECONDS, Fixture
from tests.harness.s3 import BUCKET, KEYS, SECRET
from tests.harness.server import check_log

SETTING, PUT, GET, LIST, REMOVE, WORKING, LISTED, DONE, MISSING, FAILED = range(1, 11)
HEADER = struct.Struct("=III")


class Failed(AssertionError):
    pass


def check_no_secret(text: str) -> None:
    """All other secrets of this suite begin with `hush`."""
    assert SECRET not in text and "hush" not in text, text


@contextlib.contextmanager
def failing(cause: str) -> Iterator[None]:
    try:
        yield
    except Failed as failure:
        assert cause in str(failure), failure
        check_no_secret(str(failure))
    else:
        raise AssertionError(f"no error says `{cause}`")


class Child:
    def __init__(self, fixture: Fixture, endpoint: str, url: str = f"s3://{BUCKET}",
                 environment: Mapping[str, str] = KEYS, **settings: str) -> None:
        assert endpoint or "AWS_ENDPOINT_URL" in environment or not url.startswith("s3:")
        self.socket, theirs = socket.socketpair()
        self.socket.settimeout(WAIT_SECONDS)
        self.input = self.socket.makefile("rb")
        self.log_path = f"{fixture.folder}/children.log"
        with theirs, open(self.log_path, "ab") as log:
            self.process = subprocess.Popen([pathlib.Path(fixture.binary).with_name("cobnut-store"), "bucket"],
                                            stdin=theirs.fileno(), stderr=log, cwd=fixture.folder, umask=0o022,
                                            env={**os.environ, **environment})
        fixture.endings.callback(self.close)
        for name, value in {"url": url, "endpoint": endpoint, "addressing": "auto", **settings}.items():
            self.send(SETTING, name.replace("_", "-"), value.encode())

    def close(self) -> None:
        self.input.close()
        self.socket.close()
        self.process.wait(WAIT_SECONDS)
        check_log(self.log_path)

    def send(self, kind: int, name: str, content: bytes = b"") -> None:
        self.socket.sendall(HEADER.pack(kind, len(name), len(content)) + name.encode() + content)

    def call(self, kind: int, name: str, content: bytes = b"") -> list[tuple[str, bytes]]:
        self.send(kind, name, content)
        replies = []
        while kind not in (DONE, MISSING):
            kind, name_size, content_size = HEADER.unpack(self.input.read(HEADER.size))
            name, content = self.input.read(name_size).decode(), self.input.read(content_size)
            if kind == FAILED:
                raise Failed(content.decode())
            if kind in (LISTED, DONE):
                replies.append((name, content))
        return replies

    def put(self, name: str, content: bytes = b"value") -> None:
        self.call(PUT, name, content)

    def get(self, name: str) -> bytes | None:
        return dict(self.call(GET, name)).get("")

    def sizes(self, folder: str) -> list[tuple[str, int]]:
        return sorted((name, int(size)) for name, size in self.call(LIST, folder)[:-1])

    def remove(self, name: str) -> None:
        self.call(REMOVE, name)
