"""Connections of every kind at the limit of open files: the log still opens its files."""
import ctypes
import socket

from tests.harness import WAIT_SECONDS, Client, Fixture, until
from tests.harness.capped import Capped

FILES = 256
FOR_FILES = 32
LOG = ["--appendonly", "yes"]


def connect(port: int, count: int) -> list[socket.socket]:
    return [socket.create_connection(("127.0.0.1", port), timeout=WAIT_SECONDS) for _ in range(count)]


def fill_with_clients(server: Capped, request: list) -> list[Client]:
    """Returns the clients that were served before the first one was refused."""
    clients: list[Client] = []
    while True:
        client = server.client()
        client.send_requests([request])
        try:
            if client.file.readline().startswith(b"-ERR max number of clients"):
                return clients
        except ConnectionError:  # the refusal closed a socket with unread bytes
            return clients
        clients.append(client)
        assert server.open_files() < FILES, "no file can be opened"


def expect_files_work(server: Capped) -> None:
    server.ok("SET", "key", "value")
    server.ok("BACKUP", "full")  # the log begins a new file
    server.ok("SET", "key", "value")
    server.ok("SAVE")


def can_migrate(server: Capped) -> bool:
    with Capped(server.fixture) as target:
        reply = server.admin.call("MIGRATE", "127.0.0.1", target.port, "key", 0, 60_000, "COPY")
    assert reply == b"OK" or str(reply).startswith("IOERR"), reply
    return reply == b"OK"


def test_idle_connections_to_the_bus(fixture: Fixture) -> None:
    bus = fixture.free_port()
    cluster = [*LOG, "--cluster-enabled", "yes", "--cluster-port"]
    with Capped(fixture, [*cluster, str(bus)], files=FILES) as server, \
            Capped(fixture, [*cluster, str(fixture.free_port())]) as other:
        server.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        until("the cluster serves", lambda: b"cluster_state:ok" in server.admin.call("CLUSTER", "INFO"))
        idle = connect(bus, FILES)
        assert idle[-FOR_FILES].recv(1) == b"", "newer connections take the place of older ones"
        clients = fill_with_clients(server, ["PING"])
        assert len(clients) >= int(server.field("maxclients")) - 2
        expect_files_work(server)
        other.ok("CLUSTER", "MEET", "127.0.0.1", server.port, bus)
        until("a node gets through", lambda: b"cluster_state:ok" in other.admin.call("CLUSTER", "INFO"))


def test_replicas_leave_files_to_the_log(fixture: Fixture) -> None:
    """A replica does not count for maxclients. When replicas have all sockets, every other kind is refused."""
    http = fixture.free_port()
    with Capped(fixture, [*LOG, "--http-port", str(http)], files=FILES) as server:
        first = server.client()
        first.send_requests([["PSYNC", "?", -1]])
        until("the server has a backlog", lambda: server.field("connected_slaves") == "1")
        resume = ["PSYNC", server.field("master_replid"), int(server.field("master_repl_offset")) + 1]
        replicas = fill_with_clients(server, resume)
        assert len(replicas) > int(server.field("maxclients"))
        waiting = connect(http, FOR_FILES)
        assert waiting[-1].recv(1) == b""
        assert server.open_files() <= FILES - FOR_FILES + 2
        server.ok("SET", "key", "value")
        # The file of the first sync may have closed meanwhile. A link that gets its descriptor keeps it.
        assert not all(can_migrate(server) for _ in range(5))
        expect_files_work(server)
        for replica in replicas:
            replica.close()
        until("the replicas have left", lambda: int(server.field("connected_slaves")) <= 1)
        assert can_migrate(server)


def descriptors_per_loop() -> int:
    """libuv 1.45 and later also open up to two io_urings."""
    return 4 if ctypes.CDLL("libuv.so.1").uv_version() < (1 << 16 | 45 << 8) else 6


def test_maxclients_leaves_room_for_other_connections(fixture: Fixture) -> None:
    flags = ["--cluster-enabled", "yes", "--cluster-port", str(fixture.free_port())]
    with Capped(fixture, flags, files=FILES) as server:
        allowed = int(server.field("maxclients"))
        room = FILES - 64 - 2 * (descriptors_per_loop() + 1)  # in a cluster, each loop has a watch for backups
        assert allowed == room - room // 4
        assert server.admin.call("CONFIG", "SET", "maxclients", allowed + 1).endswith(f"try with {allowed}")
        server.ok("CONFIG", "SET", "maxclients", 10)
        server.ok("CONFIG", "SET", "maxclients", allowed)
