"""The console's list of clients."""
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
