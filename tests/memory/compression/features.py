"""Compression beside snapshots, the log's collector, clusters, users, stores and monitoring."""
from tests.harness import Fixture, Server, until
from tests.harness.cluster import QUICK_FAILOVER, Cluster
from tests.harness.compression import figure
from tests.harness.fixtures.http import Observed, maps_in_info, parse_metrics
from tests.harness.http_store import HttpStore
from tests.harness.marks import sanitized, smoke
from tests.harness.migrations import moves
from tests.harness.resp import is_error
from tests.harness.slots import tag_of
from tests.harness.values import check_values, digest, fields_of, send, write

from .fixture import BASE, ON, await_all_plain, await_compressed, records, start


def is_idle(server: Server, *fields: str) -> bool:
    info = server.info("persistence")
    return all(info[field] == "0" for field in fields)


@sanitized
def test_flush_during_save(fixture: Fixture) -> None:
    """BGSAVE keeps the dictionary of flushed values, though compression is turned off"""
    server = start(fixture, *ON, "--rdb-key-save-delay", 100_000)
    write(server, values := records(1000))
    await_compressed(server, 1000)
    send(server, [("BGSAVE",), ("FLUSHDB", "ASYNC"), ("CONFIG", "SET", "compression", "no")])
    assert figure(server, "compression_dictionaries") == 1 and not is_idle(server, "rdb_bgsave_in_progress")
    server.order("CONFIG", "SET", "rdb-key-save-delay", 0)
    await_all_plain(server)
    until("the file is written", lambda: is_idle(server, "rdb_bgsave_in_progress"))
    server.order("DEBUG", "RELOAD", "NOSAVE")
    check_values(server, values)

    server.order("CONFIG", "SET", "compression", "yes", "rdb-key-save-delay", 100_000)
    await_compressed(server, 1000)
    send(server, [("BGSAVE",), ("FLUSHALL",), ("CONFIG", "SET", "compression", "no", "rdb-key-save-delay", 0)])
    await_all_plain(server)


@smoke
def test_compaction(fixture: Fixture) -> None:
    """the walks keep the places of keys in the log, and the collector counts plain sizes"""
    server = start(fixture, "--appendonly", "yes")
    server.order("DEBUG", "LOG-FILE-SIZE", 100_000)
    write(server, values := records(2000))

    def compact() -> int:
        assert not is_error(server.ask("DEBUG", "LOG-COMPACT"))
        until("the cycle has ended", lambda: is_idle(server, "aof_rewrite_in_progress", "aof_rewrite_scheduled"))
        assert not is_error(verified := server.ask("DEBUG", "LOG-VERIFY")), verified
        return int(server.info("persistence")["aof_base_size"])

    living, places = compact(), server.ask("DEBUG", "LOG-VERIFY")
    server.order("CONFIG", "SET", "compression", "yes")
    await_compressed(server, 2000)
    assert server.ask("DEBUG", "LOG-VERIFY") == places
    assert living * 0.95 < compact() < living * 1.05
    write(server, records(1000, shape=1))
    compact()
    before = digest(server)
    server.terminate()
    server.flags += ["--compression", "no"]
    server.start()
    assert digest(server) == before
    check_values(server, values | records(1000, shape=1))


def compressing_cluster(fixture: Fixture, *flags: object) -> Cluster:
    cluster = Cluster([fixture.binary], fixture.folder)
    fixture.endings.enter_context(cluster.endings)
    cluster.servers = fixture.servers
    cluster.flags += map(str, [*BASE, *ON, *flags])
    return cluster


def test_failover(fixture: Fixture) -> None:
    """the backup of a killed master has every acknowledged value, and goes on compressing"""
    cluster = compressing_cluster(fixture, *QUICK_FAILOVER, "--backup-count", 1)
    master, _, _, backup = cluster.form(replicas=1)
    wanted = {"cluster_backups_missing": "0", "cluster_roster_settled": "1"}
    until("the master has its backup", lambda: master.info("cluster").items() >= wanted.items())
    write(master, early := records(500, tag_of(5) + "early:"))
    await_compressed(master, 500)
    write(master, late := records(500, tag_of(5) + "late:"))
    cluster.kill(master)
    until("the backup serves", lambda: backup.is_master() and not is_error(backup.ask("DEL", tag_of(5))))
    write(backup, new := records(500, tag_of(5) + "new:"))
    await_compressed(backup, 1500)
    check_values(backup, early | late | new)


def test_acl(fixture: Fixture) -> None:
    """a user reads only the compressed values of its keys, and cannot turn compression off"""
    server = start(fixture, "--map", "a:* compression yes", "--map", "b:* compression yes")
    write(server, values := records(200, "a:") | records(200, "b:"))
    await_compressed(server, 400)
    server.order("ACL", "SETUSER", "reader", "on", ">secret", "~a:*", "+@all", "-@admin")
    with server.connect() as client:
        client.ok("AUTH reader secret")
        assert client.call("GET", "a:1") == values["a:1"]
        assert b"compressed-bytes" in client.call("MAP.ENTRY", "a:1")
        for request in ("GET b:1", "MAP.ENTRY b:1", "MEMORY USAGE b:1", "COPY b:1 a:copy", "MAP.SET a:* compression no",
                        "CONFIG SET compression-sample 8"):
            assert is_error(reply := client.call(*request.split()), "NOPERM"), (request, reply)


def test_slot_migration(fixture: Fixture) -> None:
    """slots move between nodes, each of which has its own dictionary"""
    cluster = compressing_cluster(fixture)
    source, target = cluster.form_groups([range(0, 8000), range(8000, 16384)], [])
    write(source, values := records(1000, tag_of(5)))
    await_compressed(source, 1000)
    moves.move(cluster, source, target)
    await_compressed(target, 1000)
    await_compressed(source, 0)
    check_values(target, values)


def test_store(fixture: Fixture) -> None:
    """loaded rows are compressed, and the store gets plain values"""
    store = fixture.endings.enter_context(HttpStore())
    rows, written = records(150, "row:"), records(20, "row:new:")
    store.values.update({key.encode(): value for key, value in rows.items()})
    server = start(fixture, "--map", f"row:* compression yes store http store-address {store.address} write through "
                                   "store-timeout 20s")
    check_values(server, rows)
    await_compressed(server, 150)
    write(server, written)
    assert figure(server, "compressed_values") == 170
    assert store.values == {key.encode(): value for key, value in (rows | written).items()}


@smoke
def test_monitoring(fixture: Fixture) -> None:
    """MAP.STATS, INFO, /metrics and the console's data agree"""
    port = fixture.free_port()
    server = fixture.add(Observed(fixture.binary, [*BASE, *ON, "--map", "a:* compression yes", "--http-bind",
                                                   "127.0.0.1", "--http-port", port], name="a", parent=fixture.folder))
    server.http_port = port
    write(server, records(200, "a:") | records(300))
    await_compressed(server, 500)
    stats = {name.replace("-", "_"): value for name, value in fields_of(server, "MAP.STATS", "a:*").items()
             if name.startswith("compress")}
    assert len(stats) == 5 and stats["compressed_values"] == 200 and stats["compression_dictionaries"] == 1
    assert stats["compressed_bytes"] + stats["compression_saved_bytes"] == sum(map(len, records(200).values()))
    assert maps_in_info(server)["a:*"].items() >= stats.items()
    server.await_ready()
    metrics = parse_metrics(server.get("/metrics").body.decode())
    totals = {name: figure(server, name) for name in stats}
    for name, value in stats.items():
        assert metrics[f"cobnut_map_{name}", frozenset({("map", "a:*")})] == value, name
        assert metrics[f"cobnut_{name}", frozenset()] == totals[name], name

    def console_agrees() -> bool:
        now = server.json("/console/now.json")
        return bool(now["maps"][0].items() >= stats.items() and now["compression"].items() >= totals.items())

    until("the console has the same", console_agrees)
