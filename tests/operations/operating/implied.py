"""Options that follow from others."""
from __future__ import annotations

import pathlib
import re
import shlex

from tests.harness import HOST, Fixture, Server, resp, until
from tests.harness.marks import smoke
from tests.harness.requests import fields_of

from .configurations import checked, written

MB = 1 << 20
REDIS_SAVE = "3600 1 300 100 60 10000"


def option(server: Server, name: str) -> str:
    return resp.as_text(server.ask("CONFIG", "GET", name)[1])


def origin(server: Server, name: str) -> str:
    origins = {each[1].decode(): fields_of(each)["origin"] for each in server.ask("CONFIG", "ORIGINS")}
    return resp.as_text(origins.get(name, "default"))


def implied_by(fixture: Fixture, flags: str) -> dict[str, str]:
    status, lines = checked(fixture, *shlex.split(flags))
    assert status == 0, lines
    return dict(re.findall(r"(?m)^implied: (\S+) (.*), because \S", "\n".join(lines)))


@smoke
def test_stop_keeps_keys(fixture: Fixture) -> None:
    """a server without options has its keys after a graceful stop, and a cache that evicts starts empty"""
    toml = written(fixture, "c.toml", "[network]\ntimeout = 300\n")
    for flags, file, value in (("", "", b"v"), ("", toml, b"v"), ("--maxmemory-policy allkeys-lru", "", None)):
        with fixture.running(flags.split(), file) as server:
            server.order("SET", "k", "v")
            server.terminate()
            server.start()
            assert server.ask("GET", "k") == value, (flags, file)


def test_check_config_names_implied(fixture: Fixture) -> None:
    """--check-config lists what is implied, and a written option wins even with its default value"""
    port = fixture.free_port(6)
    group = f"--port {port} --failover-peers '{HOST}:{port} {HOST}:{port + 2} {HOST}:{port + 4}'"
    for flags, wanted in (
            ("", {"save": REDIS_SAVE, "appendonly": None, "keep-settings": None}),
            ("--save ''", {"save": None}), ("--warm-restart 5m", {"save": None}),
            ("--appendonly yes", {"keep-settings": "yes", "save": None}),
            ("--maxmemory 1gb", {"maxmemory-clients": "10%"}), ("--maxmemory 0", {"maxmemory-clients": None}),
            (group, {"appendonly": "yes", "keep-settings": "yes", "maxmemory": "75%", "maxmemory-clients": "10%",
                     "client-output-buffer-limit": "normal 256mb 0 0", "save": None}),
            (f"{group} --appendonly no", {"appendonly": None, "keep-settings": "yes", "save": REDIS_SAVE}),
            (f"{group} --failover-vote-only yes", {"appendonly": None, "keep-settings": "yes", "save": None})):
        found = implied_by(fixture, flags)
        assert {name: found.get(name) for name in wanted} == wanted, flags


def test_implied_follow_changes(fixture: Fixture) -> None:
    """implied values follow CONFIG SET until a command sets them, and CONFIG REWRITE saves only that"""
    file = pathlib.Path(written(fixture, "c.toml", "[network]\ntimeout = 300\n"))
    with fixture.running(file=str(file)) as server:
        for name, value, save in (("maxmemory-policy", "allkeys-lru", ""),
                                  ("maxmemory-policy", "noeviction", REDIS_SAVE), ("appendonly", "yes", ""),
                                  ("maxmemory", "1gb", ""), ("appendonly", "no", REDIS_SAVE)):
            server.order("CONFIG", "SET", name, value)
            assert option(server, "save") == save, (name, value)
            server.order("CONFIG", "REWRITE")
            assert not re.search("(?m)^(save|keep-settings|maxmemory-clients) ", file.read_text(encoding="utf-8"))
        assert (option(server, "maxmemory-clients"), origin(server, "maxmemory-clients")) == ("10%", "implied")
        server.order("CONFIG", "SET", "save", "", "maxmemory-clients", "10%")
        server.order("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        server.order("CONFIG", "SET", "maxmemory-policy", "noeviction")
        assert option(server, "save") == ""
        server.order("CONFIG", "REWRITE")
        assert {'save = ""', 'maxmemory-clients = "10%"'} <= set(file.read_text(encoding="utf-8").splitlines())


def test_implied_after_reload_and_forget(fixture: Fixture) -> None:
    """an option is implied again when a reload finds its line gone, and when its kept value is forgotten"""
    aof = "[persistence]\nappendonly = true\n[memory]\n"
    with fixture.running(file=written(fixture, "c.toml", f'{aof}maxmemory-clients = "5%"\n')) as server:
        written(fixture, "c.toml", f'{aof}maxmemory = "1gb"\n')
        assert not resp.is_error(server.ask("CONFIG", "RELOAD"))
        assert (option(server, "maxmemory-clients"), origin(server, "maxmemory-clients")) == ("10%", "implied")
        server.order("CONFIG", "SET", "maxmemory-clients", "0")
        server.terminate()
        server.start()
        assert option(server, "maxmemory-clients") == "0"
        assert server.ask("CONFIG", "FORGET", "OPTION", "maxmemory-clients") == 1
        assert (option(server, "maxmemory-clients"), origin(server, "maxmemory-clients")) == ("10%", "implied")


def test_clients_that_do_not_read(fixture: Fixture) -> None:
    """under a maxmemory they are disconnected, but one client may be owed more than their limit"""
    with fixture.running(["--maxmemory", "256mb", "--maxmemory-policy", "allkeys-lru"]) as server:
        def evicted() -> int:
            return int(server.info("stats")["evicted_clients"])

        def owed() -> int:
            return sum(map(int, re.findall(r"omem=(\d+)", server.text("CLIENT", "LIST"))))

        server.ask("SETRANGE", "string", 20 * MB - 1, "x")
        server.ask("RPUSH", "list", *[b"v" * 10_000] * 2000)
        for request in ("GET", "string"), ("LRANGE", "list", 0, -1):
            before = evicted()
            clients = [fixture.connect(server) for _ in range(8)]
            for client in clients:
                client.send_requests([request])
            until("the server has dropped the unread replies", lambda: evicted() > before and owed() < 100 * MB)
            server.ask("CLIENT", "KILL", "TYPE", "normal")
            until("these clients are gone", lambda: server.info("clients")["connected_clients"] == "1")
        reader = fixture.connect(server)
        reader.send_requests([("GET", "string")] * 6)
        assert [len(reader.read()) for _ in range(6)] == [20 * MB] * 6
