"""The paths of the HTTP port, its refusals and limits, and the probes."""
import base64
import contextlib
import select
import socket

from tests.harness import WAIT_SECONDS, Client, until
from tests.harness.fixtures.http import ODD_KEYS, HttpFixture, Observed, biggest_keys
from tests.harness.marks import smoke

CONNECTIONS_MAX = 32
CONSOLE_PATHS = ["/", "/console/main.js", "/console/now.json", "/console/seconds.json", "/console/keys.json?start",
                 "/console/hottest.json"]
OPEN_PATHS = ["/metrics", "/health/live", "/health/ready"]


def statuses(server: Observed, paths: list[str], **headers: str) -> set[int]:
    return {server.get(path, headers=headers).status for path in paths}


def basic(user: str, password: str) -> str:
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def connect(server: Observed) -> socket.socket:
    return socket.create_connection(("127.0.0.1", server.http_port), timeout=WAIT_SECONDS)


def read_to_end(connection: socket.socket) -> bytes:
    with contextlib.suppress(ConnectionError), connection.makefile("rb") as file:
        return file.read()
    return b""


def closed(silent: list[socket.socket]) -> set[socket.socket]:
    return set(select.select(silent, [], [], 0)[0])


@smoke
def paths(fixture: HttpFixture) -> None:
    """each path, method and host name, and the password"""
    server = fixture.server("--http-hosts", "cache.example")
    assert statuses(server, CONSOLE_PATHS + OPEN_PATHS) == {200}
    assert statuses(server, ["/other", "/health", "/console/", "/console/../metrics", "/console/%ff"]) == {404}
    page = server.get("/")
    assert page.headers["Content-Security-Policy"].startswith("default-src 'none'")
    assert not any(name.startswith("Access-Control") for name in page.headers)
    head = server.get("/", "HEAD")
    assert (head.status, head.body, int(head.headers["Content-Length"])) == (200, b"", len(page.body))
    assert {server.get("/metrics", method).status for method in ("POST", "PUT", "DELETE", "OPTIONS")} == {405}

    for host in ("localhost:1", "[::1]:9121", "10.0.0.1", "Cache.Example:80"):
        assert statuses(server, CONSOLE_PATHS + OPEN_PATHS, Host=host) == {200}, host
    assert statuses(server, [*CONSOLE_PATHS, "/metrics"], Host="other.example") == {403}
    assert statuses(server, ["/health/live", "/health/ready"], Host="other.example") == {200}

    with server.connect() as client:
        assert client.call("CONFIG", "SET", "requirepass", "a:b c") == b"OK"
        assert statuses(server, OPEN_PATHS) == {200}
        assert statuses(server, CONSOLE_PATHS) == {401}
        assert server.get("/").headers["WWW-Authenticate"].startswith("Basic ")
        for wrong in (basic("default", "a:b"), basic("other", "a:b c"), basic("", ""), "Basic !", "Bearer x"):
            assert statuses(server, CONSOLE_PATHS, Authorization=wrong) == {401}, wrong
        assert statuses(server, CONSOLE_PATHS, Authorization=basic("default", "a:b c")) == {200}
        rights = ["+info", "+slowlog", "+client|list", "+scan"]
        for user, rules, status in (("viewer", rights, 200), ("application", rights[1:], 401)):
            assert client.call("ACL", "SETUSER", user, "on", ">word", *rules) == b"OK"
            assert statuses(server, CONSOLE_PATHS, Authorization=basic(user, "word")) == {status}, user
        assert client.call("CONFIG", "SET", "http-console", "no", "requirepass", "") == b"OK"
    assert statuses(server, CONSOLE_PATHS) == {403}
    assert statuses(server, OPEN_PATHS) == {200}


def limits(fixture: HttpFixture) -> None:
    """too many connections, a request that never ends, one that is too long, a port that is busy"""
    server = fixture.server()
    with contextlib.ExitStack() as stack:
        server.pause()  # so that it finds all connections at once
        silent = [stack.enter_context(connect(server)) for _ in range(3 * CONNECTIONS_MAX)]
        for connection in silent:
            connection.sendall(b"GET /metrics HTTP/1.1\r\nHost: local")
        server.resume()
        assert server.get("/health/live").status == 200
        oldest = set(silent[:-CONNECTIONS_MAX])
        until("the port closes the connections above its limit", lambda: len(closed(silent)) > len(oldest))
        assert closed(silent) > oldest
        assert [read_to_end(connection) for connection in silent] == [b""] * len(silent)
    for count, size in ((1, 6000), (15, 4000), (180, 350)):  # browsers keep up to 180 for a host
        cookies = "; ".join(f"c{number}={'x' * size}" for number in range(count))
        assert statuses(server, ["/", "/console/now.json", "/metrics"], Cookie=cookies) == {200}, len(cookies)
    assert statuses(server, ["/"], Cookie="c=" + "x" * 66000) == {431}
    for wrong in (b"GET / HTTP/1.1\r\nLong: " + b"x" * 66000 + b"\r\n\r\n", b"*1\r\n$4\r\nPING\r\n",
                  b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\nabc"):
        with connect(server) as connection:
            connection.sendall(wrong)
            assert b" 200 " not in read_to_end(connection)[:20], wrong[:40]

    second = fixture.launch(http_port=server.http_port)
    assert second.ask("PING") == b"PONG"
    assert "The server goes on without /metrics" in second.log()


@smoke
def probes(fixture: HttpFixture) -> None:
    """live and ready while the server loads, runs a slow script and stops, and for a new replica"""
    server = fixture.server("--busy-reply-threshold", "1", "--threads", "1")
    server.order("MSET", "a", 1, "b", 2)
    server.order("SAVE")
    server.stop()
    server.flags += ["--key-load-delay", "2000000000", "--shutdown-timeout", "600"]
    server.start()
    server.await_port()
    loading = server.get("/health/ready")
    assert loading.status == 503 and server.json("/health/ready")["status"] == "loading", loading
    assert b"\nredis_loading_dump_file 1\n" in server.get("/metrics").body
    assert server.json("/console/now.json")["verdict"]["finding"].startswith("Loading")

    replica = fixture.launch("--replicaof", f"127.0.0.1 {server.port}")
    replica.await_port()
    until("the replica waits for data", lambda: replica.json("/health/ready") == {"status": "syncing"})
    with Client(server.port) as client:
        assert client.call("CONFIG", "SET", "key-load-delay", 0) == b"OK"
    server.await_ready()
    replica.await_ready()
    assert replica.ask("DBSIZE") == 2

    with server.connect() as looping, server.connect() as other:
        looping.send_requests([["EVAL", "while true do end", 0]])
        until("the script runs", lambda: str(other.call("GET", "a")).startswith("BUSY"))
        assert statuses(server, OPEN_PATHS + CONSOLE_PATHS) == {200}
        assert other.call("SCRIPT", "KILL") == b"OK"

    # The stop waits for a replica that stands still.
    replica.pause()
    server.order("SET", "c", 3)
    server.process.terminate()
    until("the server stops", lambda: server.json("/health/ready") == {"status": "stopping"})
    assert (server.get("/health/live").status, server.get("/health/ready").status) == (200, 503)
    replica.resume()
    assert server.await_exit() == 0
    assert replica.get("/health/ready").status == 200  # it has data, though they grow old


@smoke
def console_data(fixture: HttpFixture) -> None:
    """the samples, the marks, and the walk for big keys"""
    server = fixture.server("--slowlog-log-slower-than", "0", "--maxmemory", "100mb", "--maxmemory-policy",
                            "allkeys-lfu")
    with server.connect() as client:
        client.call_all([("SET", f"user:{i}:cart", "x") for i in range(300)])
        client.call_all([("SELECT", 9), *(("SET", key, "x" * 5000) for key in ODD_KEYS), ("RPUSH", "big", "x" * 90000)])
        assert client.call_all([("CLIENT", "SETNAME", "<b>"), ("CONFIG", "SET", "masterauth", "secret")]) == [b"OK"] * 2
        uses = client.call("OBJECT", "FREQ", "big")
        walk = biggest_keys(server.http_port)
        assert client.call("OBJECT", "FREQ", "big") <= uses
        assert walk["largest"][0] == {"name": "big", "db": 9, "type": "list",
                                      "bytes": client.call("MEMORY", "USAGE", "big", "SAMPLES", 0)}
        assert {key["name"] for key in walk["largest"][1:len(ODD_KEYS) + 1]} == set(ODD_KEYS.values())
        assert (len(walk["largest"]), walk["all"]["keys"]) == (100, 301 + len(ODD_KEYS))
        assert [(each["name"], each["keys"]) for each in walk["all"]["children"][0]["children"]] == [("*:", 300)]
        assert "<b>" in [each["name"] for each in server.json("/console/now.json")["clients"]]

        def has_sampled() -> bool:
            client.call("GET", "missing")
            history = server.json("/console/seconds.json")
            misses = history["series"].index("keyspace_misses")
            return any(sample["values"][misses] > 0 and "get" in dict(sample["commands"]) and sample["durations"]
                       for sample in history["samples"])

        until("a sample has the misses", has_sampled)
        assert client.call("CONFIG", "SET", "masterauth", "another secret") == b"OK"
    until("the change has its mark", lambda: b'"changed: masterauth"' in server.get("/console/now.json").body)
    assert b"secret" not in server.get("/console/now.json").body
    assert all(sample["serial"] > 1 for sample in server.json("/console/seconds.json?after=1")["samples"])
