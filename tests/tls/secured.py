"""Servers that have a plain port and one with TLS, and clients of the latter."""
import contextlib
import os
import socket
import ssl
from collections.abc import Sequence

import nodes
import peers
import resp
from certificates import Authority

HOST = "127.0.0.1"


def plain_socket(port: int) -> socket.socket:
    connection = socket.create_connection((HOST, port), timeout=nodes.WAIT_SECONDS)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


class Client(resp.Client):
    def __init__(self, port: int, context: ssl.SSLContext, session: ssl.SSLSession | None = None) -> None:
        self.socket = context.wrap_socket(plain_socket(port), server_hostname=HOST, session=session)
        self.file = self.socket.makefile("rb")

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Wire:
    """A client that hands out its encrypted bytes, so that a test decides how they arrive."""

    def __init__(self, port: int, context: ssl.SSLContext) -> None:
        self.socket = plain_socket(port)
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.incoming, self.outgoing, server_hostname=HOST)
        self.is_established = False

    def receive(self) -> None:
        data = self.socket.recv(1 << 16)
        assert data, "the server has closed the connection"
        self.incoming.write(data)

    def next_flight(self) -> bytes:
        """What the handshake sends next. TLS 1.3 has two such flights, or three if the server wants another key."""
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                self.tls.do_handshake()
                self.is_established = True
            if self.outgoing.pending:
                return self.outgoing.read()
            self.receive()

    def shake_hands(self) -> None:
        while not self.is_established:
            self.socket.sendall(self.next_flight())

    def record(self, *words: object) -> bytes:
        self.tls.write(resp.encode(words))
        return self.outgoing.read()

    def expect(self, wanted: bytes) -> None:
        data = b""
        while len(data) < len(wanted):
            try:
                data += self.tls.read(len(wanted) - len(data))
            except ssl.SSLWantReadError:
                self.receive()
        assert data == wanted, f"{data[:200]!r} is not {wanted[:200]!r}"


class Server(nodes.Node):
    """`ask` uses its plain port."""

    def __init__(self, place: "Place", program: str, flags: Sequence[str]) -> None:
        port = place.endings.enter_context(nodes.reserved_ports(2))
        self.tls_port = port + 1
        self.context = place.authority.context(place.authority.client)
        own = ["--threads", "2"] if peers.is_cobnut(program) else ["--repl-diskless-sync-delay", "0"]
        own += ["--save", "", "--shutdown-timeout", "0", "--tls-port", str(self.tls_port)]
        name = chr(ord("a") + len(place.servers))
        super().__init__(name, program, place.folder, [*own, *place.authority.server_flags(), *flags], port)

    def secure(self) -> Client:
        return Client(self.tls_port, self.context)

    def ask_securely(self, *words: object) -> object:
        with self.secure() as client:
            return client.call(*words)

    def serves(self, context: ssl.SSLContext) -> bool:
        try:
            with Client(self.tls_port, context) as client:
                return bool(client.call("PING") == b"PONG")
        except (ssl.SSLError, ConnectionError):
            return False

    def shown_certificate(self) -> object:
        with self.secure() as client:
            return client.socket.getpeercert(binary_form=True)

    def log(self) -> str:
        with open(f"{self.folder}.log", encoding="utf-8", errors="replace") as file:
            return file.read()

    def await_log(self, text: str) -> None:
        nodes.until(f"the log of {self.name} has `{text}`", lambda: text in self.log())


class Place:
    """The folder, the certificates and the servers of one scenario."""

    def __init__(self, folder: str, cobnut: str, peer: str) -> None:
        self.folder, self.cobnut, self.peer = folder, cobnut, peer
        self.authority = Authority(os.path.join(folder, "authority"))
        self.servers: list[Server] = []
        self.endings = contextlib.ExitStack()

    def start(self, *flags: str, program: str = "") -> Server:
        server = Server(self, program or self.cobnut, flags)
        self.endings.callback(server.kill)
        self.servers.append(server)
        server.connect().close()
        return server

    def strangers(self) -> Authority:
        """One that the servers do not trust."""
        return Authority(os.path.join(self.folder, "strangers"))

    def stop(self) -> None:
        for server in self.servers:
            server.stop()
            nodes.check_log(f"{server.folder}.log")


def await_closed(connection: socket.socket) -> None:
    """Reads until the server closes. The socket's timeout fails the test."""
    with contextlib.suppress(ConnectionError), connection:
        while connection.recv(1 << 16):
            pass
