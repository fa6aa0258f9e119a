"""The servers of a scenario, and what all scenarios ask of them."""
import random
import socket
from collections.abc import Callable, Iterator

from tests.harness import WAIT_SECONDS, Client, Fixture, Server, contents, programs, resp, until

LOSSY = "--repl-field-ttl-replicas lossy:* --repl-xnack-replicas lossy:*"  # Replicas may lack what they do not know.


class PeerFixture(Fixture):
    """Starts real servers, and plays scripted ones."""

    def start(self, name: str, program: str = "", flags: str = "", master: int = 0) -> Server:
        program = program or self.binary
        words = ["--save", "", "--repl-diskless-sync-delay", "0", "--repl-ping-replica-period", "3600", *flags.split()]
        words += ["--threads", "2"] if programs.is_cobnut(program) else []
        words += ["--replicaof", "127.0.0.1", str(master)] if master else []
        server = self.add(Server(program, words, name=name, parent=self.folder))
        server.connect().close()
        return server

    def scripted_replica(self, master: Server, *said: str) -> Client:
        """A connection that has said this of itself, has got its snapshot, and reads the stream."""
        client = self.connect(master)
        assert client.call("REPLCONF", *said) == b"OK"
        client.send_requests([("PSYNC", "?", -1)])
        while not (line := client.file.readline()).startswith(b"$"):
            assert line, "the master has closed the link"
        client.file.read(int(line[1:]))
        return client

    def replica_of_script(self, flags: str = "", is_redis: bool = False,
                          snapshot: bytes = b"REDIS0004\xff") -> tuple[Server, Callable[[list[list[object]]], None]]:
        """A replica of a scripted master, and a function that sends it requests and waits until it has run them."""
        listener = self.endings.enter_context(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(WAIT_SECONDS)
        replica = self.start("replica", flags=flags, master=listener.getsockname()[1])
        link = self.endings.enter_context(listener.accept()[0])
        for line in link.makefile("rb"):
            if line == b"PSYNC\r\n":
                break
            if line in (b"PING\r\n", b"REPLCONF\r\n"):
                link.sendall(b"+OK\r\n")
        make = b" redis" if is_redis else b""  # A master that has taken every REPLCONF counts as Valkey.
        link.sendall(b"+FULLRESYNC %s 0%s\r\n$%d\r\n%s" % (b"a" * 40, make, len(snapshot), snapshot))
        sent = bytearray()

        def send(requests: list[list[object]]) -> None:
            data = b"".join(map(resp.encode, requests))
            link.sendall(data)
            sent.extend(data)
            until("the replica has run the requests",
                  lambda: replica.info("replication")["slave_repl_offset"] == str(len(sent)))
        return replica, send


def do(server: Server, *lines: str) -> None:
    for line in lines:
        reply = server.ask(*line.split())
        assert not isinstance(reply, resp.Error), f"{line} at {server.name}: {reply}"


def catch_up(master: Server, *replicas: Server) -> None:
    """Waits until the replicas have all of the master's changes, and its offset."""
    def has_all(replica: Server) -> bool:
        return replica.info("replication")["slave_repl_offset"] == master.info("replication")["master_repl_offset"]

    until("the replicas have synced", lambda: all(map(Server.is_linked, replicas)))
    mark = b"%d" % random.getrandbits(60)
    master.ask("SET", "{mark}", mark)
    until("the replicas have caught up",
          lambda: all(replica.ask("GET", "{mark}") == mark and has_all(replica) for replica in replicas))


def assert_failures(replica: Server, count: int) -> None:
    errors = {name: int(about.removeprefix("count=")) for name, about in replica.info("errorstats").items()}
    errors.pop("errorstat_LOADING", None)  # the test itself has got those
    assert sum(errors.values()) == count, [line for line in replica.log().splitlines() if "CRITICAL" in line][:10]
    until("the failures are counted",
          lambda: replica.info("replication")["cobnut_master_commands_failed"] == str(count))


def assert_equal(one: Server, other: Server, after: str) -> None:
    both = []
    for server in (one, other):
        with server.connect() as client:
            both.append(contents.Reader(client, {name.upper().encode() for name in flags_of(server)}, False).read())
    found = contents.differences(*both)
    assert not found, f"after {after}: {list(found.items())[:3]}"


def flags_of(server: Server) -> dict[str, set[bytes]]:
    """The flags of each command and subcommand."""
    def walk(rows: list) -> Iterator[tuple[str, set[bytes]]]:
        for row in rows:
            yield row[0].decode().lower(), set(row[2])
            yield from walk(row[9] if len(row) > 9 else [])
    with server.connect() as client:
        return dict(walk(client.call("COMMAND")))


def version_of(program: str) -> tuple[int, ...]:
    return tuple(map(int, programs.version(program).split()[1].split(".")))
