"""A DNS server that only this process and its children ask. They lose every other network, so no query leaves."""
from __future__ import annotations

import contextlib
import ctypes
import enum
import os
import socket
import struct
import threading
from collections.abc import Iterator
from pathlib import Path

from . import needs
from .namespaces import HUB_ADDRESS, Hub, check, enter_own_network
from .ports import HOST
from .small_disk import enter_own_mounts

MS_BIND = 0x1000
HEADER_BYTES, TYPE_A, CLASS_IN = 12, 1, 1
ANSWER_FLAGS = 0x8580  # an authoritative response, with recursion
POINTER_TO_QUESTION = 0xC000 | HEADER_BYTES
POLL_SECONDS = 0.1
NSCD_FOLDER = "/var/run/nscd"
SETTINGS = {"resolv.conf": "nameserver {host}\nsearch .\noptions timeout:30 attempts:1\n",
            "nsswitch.conf": "passwd: files\ngroup: files\nhosts: dns\n"}

_libc = ctypes.CDLL(None, use_errno=True)


class Fault(enum.Enum):
    """What the server does with every query. A number is the code of its response."""

    NONE = 0
    SERVFAIL = 2
    NXDOMAIN = 3
    SILENCE = -1


def mount_over(source: Path, target: str) -> None:
    check(_libc.mount(bytes(source), target.encode(), None, ctypes.c_ulong(MS_BIND), None))


def redirect_resolver(folder: str, host: str) -> None:
    """nscd is hidden too, because it would ask the machine's own DNS server."""
    enter_own_mounts()
    for name, text in SETTINGS.items():
        Path(folder, name).write_text(text.format(host=host), encoding="ascii")
        mount_over(Path(folder, name), f"/etc/{name}")
    if os.path.isdir(NSCD_FOLDER):
        Path(folder, "nscd").mkdir()
        mount_over(Path(folder, "nscd"), NSCD_FOLDER)


def read_question(query: bytes) -> tuple[str, int, int]:
    """The name, the type, and the offset at which the question ends."""
    labels, at = [], HEADER_BYTES
    while length := query[at]:
        labels.append(query[at + 1:at + 1 + length].decode())
        at += 1 + length
    return ".".join(labels).lower(), int.from_bytes(query[at + 1:at + 3], "big"), at + 5


class NameServer:
    """A change of `records` or `fault` holds at once."""

    def __init__(self) -> None:
        self.records: dict[str, list[str]] = {}  # the IPv4 addresses of each name
        self.fault = Fault.NONE
        self.failed: set[str] = set()  # the names whose queries have met a fault

    @contextlib.contextmanager
    def running(self, folder: str, hub: Hub | None = None) -> Iterator[NameServer]:
        """The process must not have started a thread yet. With a hub, it answers the servers in their namespaces."""
        host = HUB_ADDRESS if hub else HOST
        try:
            redirect_resolver(folder, host)
            if not hub:
                enter_own_network()
            elif os.geteuid():
                Path("/proc/sys/net/ipv4/ip_unprivileged_port_start").write_text("0", encoding="ascii")
        except OSError as error:
            needs.require(False, f"network and mount namespaces ({error})", in_ci=False)
        stops = threading.Event()
        with socket.socket(type=socket.SOCK_DGRAM) as listener:
            listener.bind((host, 53))
            listener.settimeout(POLL_SECONDS)
            thread = threading.Thread(target=self._serve, args=(listener, stops))
            thread.start()
            try:
                yield self
            finally:
                stops.set()
                thread.join()

    def _serve(self, listener: socket.socket, stops: threading.Event) -> None:
        while not stops.is_set():
            with contextlib.suppress(TimeoutError):
                query, sender = listener.recvfrom(512)
                if response := self._respond(query):
                    listener.sendto(response, sender)

    def _respond(self, query: bytes) -> bytes:
        name, kind, end = read_question(query)
        fault, addresses = self.fault, self.records.get(name)
        if fault is Fault.NONE and addresses is None:
            fault = Fault.NXDOMAIN
        if fault is not Fault.NONE:
            self.failed.add(name)
        if fault is Fault.SILENCE:
            return b""
        answers = [struct.pack("!HHHIH", POINTER_TO_QUESTION, TYPE_A, CLASS_IN, 0, 4) + socket.inet_aton(address)
                   for address in addresses or () if fault is Fault.NONE and kind == TYPE_A]
        header = query[:2] + struct.pack("!5H", ANSWER_FLAGS | fault.value, 1, len(answers), 0, 0)
        return header + query[HEADER_BYTES:end] + b"".join(answers)
