"""The console's list of clients."""
import socket

from tests.harness import until
from tests.harness.fixtures.http import HttpFixture


def heaviest_clients(fixture: HttpFixture) -> None:
    """the client with the most commands or traffic of late comes first, among more clients than the list shows"""
    server = fixture.server()
    server.order("SET", "large", "x" * 1_000_000)
    clients = [fixture.connect(server) for _ in range(24)]
    for name, requests in (("commands", [("GET", "none")] * 1000), ("traffic", [("GET", "large")])):
        flooding = fixture.connect(server)
        flooding.ok(f"CLIENT SETNAME {name}")

        def is_first() -> bool:
            flooding.call_all(requests)
            assert all(client.in_step() for client in clients)
            listed = server.json("/console/now.json")["clients"]
            assert len(listed) == 20
            return bool(listed[0]["name"] == name and listed[0]["commandRate"] > 0 and listed[0]["byteRate"] > 0)

        until(f"the client with the most {name} is first", is_first)


def short_connections(fixture: HttpFixture) -> None:
    """clients that connect for a moment are counted by their host"""
    path = f"{fixture.folder}/s"
    server = fixture.server("--unixsocket", path)

    def are_listed() -> bool:
        for _ in range(5):
            server.ask("PING")
        with socket.socket(socket.AF_UNIX) as local:
            local.connect(path)
            local.sendall(b"PING\r\n" * 3)
            assert local.recv(100).startswith(b"+PONG")
        listed = server.json("/console/now.json")["shortClients"]
        return [each["host"] for each in listed] == ["127.0.0.1", path] and \
            listed[1]["commandRate"] > 2 * listed[1]["connectionRate"] > 0

    until("both hosts are listed, the busier one first", are_listed, pause=0.1)
