"""Options, users, and the configuration file."""
import hashlib
import os

from tests.harness import HOST, Client, Server

from .fixture import VALKEY_9, SwitchingFixture

CARRIED = {"maxmemory": "104857600", "maxmemory-policy": "allkeys-lfu", "appendonly": "yes", "timeout": "300",
           "save": "900 1", "notify-keyspace-events": "xE", "databases": "4", "hash-max-listpack-entries": "64"}


def file_of(fixture: SwitchingFixture, source: Server, status: int = 0) -> list[str]:
    run = fixture.run_check(source, "--print-config")
    assert run.returncode == status, run
    return run.stdout.splitlines()


def option_of(client: Client, name: str) -> str:
    return client.call("CONFIG", "GET", name)[1].decode()


def test_file_starts(fixture: SwitchingFixture) -> None:
    """the file starts a Cobnut with the source's options and version"""
    for kind in fixture.kinds():
        flags = [word for name, value in CARRIED.items() for word in (f"--{name}", value)]
        server = fixture.source(kind, [*flags, "--hz", 50, "--client-output-buffer-limit", "pubsub 1mb 1mb 5"])
        report = fixture.check(server)
        report.expect("Options", "note", "no effect in Cobnut: hz.")
        report.expect("Options", "note", "Eviction chooses other keys")
        report.expect("Options", "note", "The AOF has its own format")
        assert file_of(fixture, server) == report.lines("Options")
        with fixture.trial(report.lines("Options")) as trial, trial.connect() as client:
            assert {name: option_of(client, name) for name in CARRIED} == CARRIED
            assert "pubsub 1048576 1048576 5" in option_of(client, "client-output-buffer-limit")
            assert trial.info("server")["redis_version"] == server.info("server")["redis_version"]


def test_trial_is_harmless(fixture: SwitchingFixture) -> None:
    """even in the source's directory, the file takes none of its role, addresses and files"""
    master = fixture.source(flags=["--repl-diskless-sync-delay", 0])
    source = fixture.source(flags=["--replicaof", HOST, master.port, "--pidfile", "redis.pid", "--logfile", "redis.log",
                                   "--unixsocket", "redis.sock", "--save", "900 1", "--min-replicas-to-write", 1])
    source.await_link()
    source.order("SAVE")
    lines = file_of(fixture, source)
    assert f"# replicaof {HOST} {master.port}" in lines and "port 7379" in lines, lines
    names = {line.split()[0] for line in lines if line and not line.startswith("#")}
    assert names == {"port", "dbfilename", "redis-version", "save"}, lines

    def files() -> dict[str, int]:
        return {name: os.stat(f"{source.folder}/{name}").st_ino for name in ("dump.rdb", "redis.pid", "redis.sock")}

    before = files()
    with fixture.trial(lines, ["--dir", source.folder]) as trial:
        trial.order("SET", "key", "value")
        trial.order("SAVE")
    assert files() == before and master.info("replication")["connected_slaves"] == "1"


def test_no_secrets(fixture: SwitchingFixture) -> None:
    """the file has no password and no hash, and lets nobody in who needed one"""
    secrets = ["of-default", "of-master", "of-shop", "of-key"]
    for kind in fixture.kinds():
        server = fixture.source(kind, ["--requirepass", "of-default", "--masterauth", "of-master",
                                       "--tls-key-file-pass", "of-key"])
        with server.client("default", "of-default") as client:
            client.ok("ACL SETUSER shop on >of-shop ~shop:* &news +@read +set (%R~log:* +get)",
                      "ACL SETUSER gone off nopass +@all")
        url = f"redis://:of-default@{server.address}"
        runs = [fixture.run_check(url, *flags) for flags in (["--full-scan"], ["--json"], ["--print-config"])]
        printed = "".join(run.stdout + run.stderr for run in runs)
        for secret in secrets:
            assert secret not in printed and hashlib.sha256(secret.encode()).hexdigest() not in printed, printed
        assert "add them for default and shop" in runs[2].stderr, runs[2]

        lines = [line + " >new" if line.startswith("user shop") else line for line in runs[2].stdout.splitlines()]
        with fixture.trial(lines) as trial, trial.client() as client:
            client.expect("GET shop:1", "NOAUTH*")
            for login in ("default of-default", "default any", "gone any", "shop of-shop"):
                client.expect(f"AUTH {login}", "WRONGPASS*")
            client.ok("AUTH shop new", "SET shop:1 value")
            assert client.call("GET", "log:1") is None
            client.expect("SET log:1 value", "NOPERM*")


def test_managed_service(fixture: SwitchingFixture) -> None:
    """without CONFIG and ACL, the file follows INFO and is locked"""
    hidden = [word for name in ("CONFIG", "ACL", "MODULE", "PSYNC", "SYNC", "PING")
              for word in ("--rename-command", name, "")]
    server = fixture.source(flags=[*hidden, "--maxmemory", "64mb", "--maxmemory-policy", "volatile-lru"])
    report = fixture.check(server)
    report.expect("Options", "not checked", "CONFIG GET")
    report.expect("Options", "not checked", "ACL LIST")
    report.expect("Commands", "not checked", "MODULE LIST")
    assert {"maxmemory 64mb", "maxmemory-policy volatile-lru"} <= set(report.lines("Options")), report.output
    assert "Permissions" not in report.sections
    with fixture.trial(report.lines("Options")) as trial, trial.client() as client:
        client.expect("GET key", "NOAUTH*")


def test_managed_databases(fixture: SwitchingFixture) -> None:
    """without CONFIG, the file has enough databases for the keys"""
    flags = ["--rename-command", "CONFIG", "", "--databases", 200, "--repl-diskless-sync-delay", 0]
    source = fixture.source(flags=flags)
    for db in (16, 140):
        fixture.connect(source).ok(f"SELECT {db}", "SET far 1")
        with fixture.trial(file_of(fixture, source), ["--replicaof", HOST, source.port]) as trial:
            trial.await_link()
            assert f"db{db}" in trial.info("keyspace")


def test_deny_lists(fixture: SwitchingFixture) -> None:
    """users of the printed file do not gain Cobnut's own commands"""
    users = {"app": "~* +@all -flushall -config|get -save", "writer": "~* +@write -flushdb", "admin": "~* +@all",
             "chooser": "+ping (~* +@all -flushall -flushdb -config)", "safe": "~* +@all -@dangerous"}
    for kind in fixture.kinds():
        source = fixture.source(kind)
        fixture.connect(source).ok(*(f"ACL SETUSER {name} on nopass {rules}" for name, rules in users.items()))
        report = fixture.check(source)
        with fixture.trial(report.lines("Options")) as trial:
            for name in users:
                with trial.client(name) as client:
                    client.ok("SET key 1")
                    client.expect("MAP.SET db:0 ttl 1h", "OK" if name == "admin" else "NOPERM*")
                    client.expect("MAP.CLEAR db:0", "1" if name == "admin" else "NOPERM*")


def test_refused_values(fixture: SwitchingFixture) -> None:
    """a value that Cobnut refuses is an obstacle, and the file starts without it"""
    server = fixture.source(flags=["--proto-max-bulk-len", "5gb", "--tls-protocols", "TLSv1"])
    report = fixture.check(server)
    report.expect("Options", "obstacle", "proto-max-bulk-len")
    report.expect("Options", "obstacle", "tls-protocols")
    with fixture.trial(file_of(fixture, server, status=1)) as trial:
        assert trial.ask("PING") == b"PONG"


def test_refused_user(fixture: SwitchingFixture) -> None:
    """a user with Valkey's rule for databases is an obstacle, and is off in the file"""
    server = fixture.source(VALKEY_9, ["--hash-seed", "of-hashes"])
    server.order("ACL", "SETUSER", "tenant", "on", "nopass", "~*", "+@all", "db=1")
    report = fixture.check(server)
    report.expect("Options", "obstacle", "the user tenant")
    report.expect("Options", "obstacle", "hash-seed")
    assert "of-hashes" not in report.output
    with fixture.trial(report.lines("Options")) as trial, trial.client() as client:
        client.expect("AUTH tenant any", "WRONGPASS*")
