"""INFO gathers only what it is asked for, and reads only the shards that have changed."""
from tests.harness import HOST, Fixture, Server, until


def is_blank(value: str) -> bool:
    return value.strip("0.B%") == ""


def blank_only_alone(server: Server) -> set[str]:
    """The fields that have a value in `INFO all`, but not in their own section."""
    found: set[str] = set()
    for part in server.text("INFO", "all").split("\r\n\r\n"):
        heading, *lines = part.splitlines()
        alone = server.info(heading.removeprefix("# "))
        for name, value in (line.split(":", 1) for line in lines):
            if not is_blank(value) and is_blank(alone.get(name, "")):
                found.add(name)
    return found


def check_sections(server: Server) -> None:
    suspects = blank_only_alone(server)

    def has_seen_each() -> bool:  # a gauge may fall to zero between two requests
        suspects.intersection_update(blank_only_alone(server))
        return not suspects

    until(f"{suspects} have values in their own sections", has_seen_each)


def test_info_sections(fixture: Fixture) -> None:
    """each section has its values also when it is asked for alone"""
    with fixture.running(["--appendonly", "yes", "--repl-diskless-sync-delay", 0]) as master, \
            fixture.running(["--replicaof", HOST, master.port]) as replica, master.connect() as client:
        replica.await_link()
        client.ok("MAP.SET key* ttl 1h")
        client.call("EVAL", "return redis.call('SET', 'key', 'value')", 0)
        for line in ("CLIENT TRACKING ON", "GET key", "GET absent", "INCR key", "WATCH key", "SUBSCRIBE news"):
            client.call(*line.split())
        check_sections(master)
        check_sections(replica)


def test_info_is_fresh(fixture: Fixture) -> None:
    """the next INFO shows an answered write, and CONFIG RESETSTAT"""
    with fixture.running(["--shards", 256]) as server, server.connect() as client:
        for keys in range(1, 30):
            before = int(server.info("memory")["used_memory_dataset"])
            client.call("SET", f"key{keys}", "value", "GET")
            info = server.info("default")
            assert info["db0"].startswith(f"keys={keys},"), info
            assert info["keyspace_misses"] == str(keys), info
            assert int(info["used_memory_dataset"]) > before, info
        client.ok("CONFIG RESETSTAT")
        assert server.info("stats")["keyspace_misses"] == "0"
        client.ok("SWAPDB 0 9")
        assert list(server.info("keyspace")) == ["db9"]
        client.ok("FLUSHALL")
        assert not server.info("keyspace")
