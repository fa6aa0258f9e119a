"""--restore --into: keys come back into a deployment that goes on serving."""
from __future__ import annotations

import concurrent.futures
import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import threading
from collections.abc import Iterator, Mapping, Sequence

from tests.harness import HOST, Server, programs, until
from tests.harness.archive import await_archived, list_archive, run_tool
from tests.harness.certificates import Authority
from tests.harness.fixtures.databases import KINDS
from tests.harness.fixtures.log import LOGGED
from tests.harness.fixtures.maps import NO_MAPS, MapFixture, MapNode
from tests.harness.fixtures.stores import THROUGH, map_of
from tests.harness.marks import long, sanitized
from tests.harness.migrations import moves
from tests.harness.requests import fill, lines, run
from tests.harness.slots import tag_of

from .fixture import ArchiveFixture, assert_same, state_of

LIBRARY = "#!lua name=shop\nredis.register_function('price', function() return 7 end)"


def try_into(fixture: ArchiveFixture, source: object, target: Server | str, *flags: object,
             environment: Mapping[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    """Whatever happens, no temporary file stays."""
    (scratch := pathlib.Path(fixture.folder, "scratch")).mkdir(exist_ok=True)
    url = target if isinstance(target, str) else f"redis://{HOST}:{target.port}"
    done = run_tool(fixture.binary, "--restore", source, "--into", url, *flags,
                    environment={"TMPDIR": str(scratch), **(environment or {})})
    assert not any(scratch.iterdir()), done
    return done


def counts_of(done: subprocess.CompletedProcess[str]) -> dict[str, int]:
    assert done.returncode == 0, done
    summary = done.stdout.splitlines()[-1]
    return {name: int(count) for name, count in re.findall(r"([\w-]+)=(\d+)", summary) if int(count)}


def into(fixture: ArchiveFixture, target: Server | str, *flags: object) -> dict[str, int]:
    """Returns the counts that are not 0."""
    return counts_of(try_into(fixture, fixture.url, target, *flags))


def flush_point(fixture: ArchiveFixture, *masters: Server) -> str:
    for master in masters:
        master.order("FLUSHALL")
    for master in masters:
        await_archived(master)
    return fixture.listing().flushes[-1].point


def digests(servers: Sequence[Server]) -> dict[bytes, object]:
    """The value and the deadline of each key."""
    found: dict[bytes, object] = {}
    for server in servers:
        with server.connect() as client:
            keys = client.call("KEYS", "*")
            values = client.call("DEBUG", "DIGEST-VALUE", *keys)
            found |= dict(zip(keys, zip(values, client.call_all([("PEXPIRETIME", key) for key in keys]))))
    return found


@contextlib.contextmanager
def counting(server: Server) -> Iterator[None]:
    """A client counts in the key `counter` meanwhile, and must see each of its own steps."""
    def count() -> None:
        with server.connect() as client:
            while not ends.is_set():
                counted.append(client.call("INCR", "counter"))

    counted: list[int] = []
    ends = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        counter = pool.submit(count)
        try:
            until("the client counts", lambda: counted)
            yield
        finally:
            ends.set()
        counter.result()
    assert counted == list(range(1, len(counted) + 1))


@sanitized
def test_into_undoes_flush(fixture: ArchiveFixture) -> None:
    """all types, TTLs, functions and indexes return under load, and later writes stay"""
    node = fixture.archiving()
    fixture.write(node, 200)
    run(fixture.connect(node), [("FUNCTION", "LOAD", LIBRARY), *lines(
        "FT.CREATE books PREFIX 1 book: SKIPINITIALSCAN SCHEMA title TEXT; FT.ALIASADD novels books; "
        "FT.SYNUPDATE books sea whale fish; HSET book:1 title whale; SELECT 3; SET other 1")])
    wanted = state_of(node)
    node.order("SET", "counter", 1_000_000)
    point = flush_point(fixture, node)
    node.order("FUNCTION", "DELETE", "shop")
    with counting(node):
        planned = into(fixture, node, "--until", point, "--dry-run")
        assert node.ask("KEYS", "*") == [b"counter"] and planned["present"] == planned["libraries"] == 1
        assert into(fixture, node, "--until", point) == planned
        assert into(fixture, node, "--until", point) == {"present": planned["keys"] + 1}
    assert node.ask("DEL", "counter") == 1
    assert_same(state_of(node), wanted, "--into")
    until("the alias finds the synonym", lambda: node.ask("FT.SEARCH", "novels", "fish", "NOCONTENT") == [1, b"book:1"])
    fixture.check_newest(node)


def test_into_completes_index(fixture: ArchiveFixture) -> None:
    """an index that the application has created again gets its alias and synonyms, but takes no alias from another"""
    node, create = fixture.archiving(), "FT.CREATE books PREFIX 1 book: SCHEMA title TEXT"
    client = fixture.connect(node)
    client.ok(create, "FT.ALIASADD novels books", "FT.ALIASADD latest books", "FT.SYNUPDATE books sea Whale fish",
              "FT.SYNUPDATE books land cow ox")
    node.ask("HSET", "book:1", "title", "whale")
    point = flush_point(fixture, node)
    client.ok(create, "FT.SYNUPDATE books sea whale", "FT.SYNUPDATE books land cow ox",
              "FT.CREATE films PREFIX 1 film: SCHEMA title TEXT", "FT.ALIASADD latest films")
    for flags, verb in (("--dry-run", "would get"), ("", "gets")):
        printed = try_into(fixture, fixture.url, node, "--until", point, *flags.split()).stderr
        assert f"the index 'books' exists, and {verb} aliases=1 synonym-groups=1" in printed, printed
        assert "the alias 'latest' of the index 'books' stays with 'films'" in printed, printed
    until("the alias finds the synonym", lambda: node.ask("FT.SEARCH", "novels", "fish", "NOCONTENT") == [1, b"book:1"])
    assert "exists, and" not in try_into(fixture, fixture.url, node, "--until", point).stderr


def test_into_many_databases(fixture: ArchiveFixture) -> None:
    """an archive and a dump may have keys in any database"""
    node = fixture.archiving("--databases", 4096)
    fixture.connect(node).ok("SET near 1", "SELECT 20", "SET far 1", "SELECT 4095", "SET last 1", "SAVE")
    dump = shutil.copy(pathlib.Path(node.folder, "dump.rdb"), fixture.folder)
    point = flush_point(fixture, node)
    assert counts_of(try_into(fixture, dump, fixture.unlogged(), "--db", 0)) == {"keys": 1}
    assert into(fixture, node, "--until", point) == {"keys": 3}
    assert set(node.info("keyspace")) == {"db0", "db20", "db4095"}


def test_into_chooses_keys(fixture: ArchiveFixture) -> None:
    """--match, --db, --replace and --keep-expired; a key with a store at the target is skipped"""
    fixture.clock().set(-7200)
    source = fixture.archiving()
    run(fixture.connect(source), lines("MSET cart:1 old cart:2 old user:1 old m:1 old m:own:1 old; "
                                       "SET cart:brief old EX 3600; SELECT 2; SET cart:3 old"))
    await_archived(source)
    database = KINDS["sqlite"](fixture.folder, fixture.endings)
    node = fixture.logged(maps=map_of(database.fields(), THROUGH) | {"m:own:*": "ttl 1h"})
    node.order("SET", "cart:1", "new")
    done = try_into(fixture, fixture.url, node, "--match", "cart:*", "--db", 0)
    assert counts_of(done) == {"keys": 1, "present": 1, "expired": 1} and "cart:*" in done.stdout
    assert "only the old ones had: 'cart:1'\n" in done.stdout, done.stdout
    assert node.ask("MGET", "cart:1", "cart:2", "cart:brief", "user:1") == [b"new", b"old", None, None]
    assert into(fixture, node, "--replace", "--keep-expired") == {"keys": 6, "in-store": 1}
    assert node.ask("MGET", "cart:1", "cart:brief", "m:own:1", "m:1") == [b"old", b"old", b"old", None]
    assert node.ask("TTL", "cart:brief") == -1 and not database.rows()


def test_into_from_backup_and_dump(fixture: ArchiveFixture) -> None:
    """a backup is cut before a flush in a pipeline, into a server and into a directory; a dump is a source too"""
    node, other = fixture.logged(), fixture.unlogged()
    fixture.write(node)
    node.compact_generations()
    fixture.write(node)
    node.order("SET", "last", 1)
    wanted, time_ms = state_of(node), fixture.tick()
    node.order("SAVE")
    run(fixture.connect(node), lines("DEL last; SET last 1; MULTI; SET last 2; FLUSHALL; EXEC; SET later 1"))
    node.order("BACKUP", "now")
    backup = pathlib.Path(node.folder, "backups", "now")
    flush, = list_archive(fixture.binary, backup).flushes
    for source, flags in ((backup, f"--until {flush.point}"), (backup, f"--until {time_ms}"),
                          (pathlib.Path(node.folder, "dump.rdb"), "")):
        other.order("FLUSHALL")
        counts_of(try_into(fixture, source, other, *flags.split()))
        assert_same(state_of(other), wanted, source)
    done = run_tool(fixture.binary, "--restore", backup, "--until", flush.point, "--dir", fixture.target.folder)
    assert done.returncode == 0, done
    fixture.target.restart(fixture.target.kill).close()
    assert_same(state_of(fixture.target), wanted, done)
    node.compact()
    node.order("BACKUP", "compacted")
    assert try_into(fixture, backup.with_name("compacted"), other, "--until", time_ms).returncode == 1


def test_into_failures(fixture: ArchiveFixture) -> None:
    """a wrong password, a replica, a full target and a damaged source end it with the cause, and any count"""
    def failure(*words: object, source: object = fixture.url, has_begun: bool = False) -> str:
        done = try_into(fixture, source, str(words[0]), *words[1:])
        assert done.returncode == 1 and "hush" not in done.stderr, done
        assert ("restored keys=" in done.stderr) == ("can be repeated" in done.stderr) == has_begun, done
        return done.stderr

    source = fixture.archiving()
    source.set_file_bytes(8 << 20)
    run(fixture.connect(source), [("SET", number, os.urandom(20_000)) for number in range(300)])
    await_archived(source)
    node = fixture.unlogged("--maxmemory-policy", "noeviction")
    replica = fixture.replica(node, NO_MAPS)
    assert "is a replica" in failure(f"redis://{HOST}:{replica.port}")
    replica.kill()
    node.order("FLUSHALL")
    assert "cannot connect" in failure(f"redis://{HOST}:{replica.port}")
    node.order("ACL", "SETUSER", "admin", "on", ">hush@/", "~*", "+@all")
    assert "WRONGPASS" in failure(f"redis://admin:hush@{HOST}:{node.port}")
    url = f"redis://admin:hush%40%2F@{HOST}:{node.port}"
    (dump := pathlib.Path(fixture.folder, "damaged.rdb")).write_bytes(b"REDIS0011damage")
    assert "cannot be loaded" in failure(url, source=dump)
    assert "--until" in failure(url, "--until", "teatime")
    mistyped = fixture.url.with_name("mistyped")
    assert "directory does not exist" in failure(url, source=mistyped)
    for words in (["--list-archive", mistyped], ["--verify-archive", mistyped],
                  ["--restore", mistyped, "--dir", fixture.target.folder]):
        done = run_tool(fixture.binary, *words)
        assert done.returncode == 1 and "mistyped: the archive's directory does not exist" in done.stderr, done
    node.order("CONFIG", "SET", "maxmemory", int(node.info("memory")["used_memory"]) + 2_000_000)
    told = failure(url, has_begun=True)
    count = node.ask("DBSIZE")
    assert "OOM" in told and f"restored keys={count} " in told, (count, told)
    node.order("CONFIG", "SET", "maxmemory", 0)
    into(fixture, url)
    assert digests([node]) == digests([source])


def test_into_wrong_flags(fixture: ArchiveFixture) -> None:
    """a flag that would have no effect is refused"""
    for flags, cause in (("--dry-run", "needs --into"), ("--match a --replace", "need --into"),
                         ("--into redis://x --as copy", "--as"), ("--as owner", "copy or successor"),
                         ("--into redis://x --match a b", "one pattern"), ("--into redis://x --rate 0", "--rate"),
                         ("--into redis://x --replace=no", "takes no value")):
        done = run_tool(fixture.binary, "--restore", fixture.url, *flags.split())
        assert done.returncode == 1 and cause in done.stderr, done


def test_into_tls(fixture: ArchiveFixture) -> None:
    """it verifies the target's certificate, and takes the password from REDISCLI_AUTH"""
    source = fixture.archiving()
    source.order("SET", "key", "value")
    await_archived(source)
    authorities = []
    for name in ("own", "strangers"):
        os.mkdir(folder := os.path.join(fixture.folder, name))
        authorities.append(Authority(folder))
    port, own, strangers = fixture.free_port(), *(each.server_flags() for each in authorities)
    node = fixture.unlogged(*own, "--tls-port", port, "--tls-auth-clients", "no")
    client = fixture.connect(node)
    client.ok("CONFIG SET requirepass hush")
    for flags, status in ((strangers, 1), (own, 0)):
        authority = flags[flags.index("--tls-ca-cert-file") + 1]
        done = try_into(fixture, fixture.url, f"rediss://{HOST}:{port}", "--tls-ca-cert-file", authority,
                        environment={"REDISCLI_AUTH": "hush"})
        assert done.returncode == status and (status == 0 or "certificate" in done.stderr), done
    assert client.call("GET", "key") == b"value"
    client.call("CONFIG", "SET", "requirepass", "")


def test_into_tls_host_name(fixture: ArchiveFixture) -> None:
    """a target whose certificate has another name gets nothing, unless --tls-host-name gives that name"""
    source = fixture.archiving()
    source.order("SET", "key", "value")
    await_archived(source)
    authority, port = Authority(os.path.join(fixture.folder, "authority")), fixture.free_port()
    named = authority.sign("named", "DNS:cache.test")
    node = fixture.unlogged("--tls-port", port, "--tls-cert-file", named.cert, "--tls-key-file", named.key,
                            "--tls-auth-clients", "no")
    node.ask("PING")
    for host in HOST, "localhost":
        done = try_into(fixture, fixture.url, f"rediss://{host}:{port}", "--tls-ca-cert-file", authority.own.cert)
        assert done.returncode == 1 and f"certificate is not for {host}" in done.stderr, done
    assert node.ask("DBSIZE") == 0
    done = try_into(fixture, fixture.url, f"rediss://{HOST}:{port}", "--tls-host-name", "cache.test",
                    environment={"SSL_CERT_FILE": authority.own.cert})
    assert done.returncode == 0 and node.ask("GET", "key") == b"value", done


def test_into_group(fixture: ArchiveFixture) -> None:
    """it is given a replica's address, and goes on through a failover"""
    group = fixture.group()
    master = group.master()
    fill(fixture.connect(master), "key:", 3000)
    wanted, point = digests([master]), flush_point(fixture, master)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        restore = pool.submit(into, fixture, group.replicas()[0], "--until", point, "--rate", 1000)
        until("some keys are back", lambda: restore.done() or master.ask("DBSIZE"))
        master.terminate()
        master.kill()
        assert sum(restore.result().values()) == len(wanted)
    assert digests([group.master()]) == wanted


def test_into_cluster(fixture: ArchiveFixture) -> None:
    """the shards of one cluster return into a cluster with other shards, while its slots move"""
    other = MapFixture(fixture.binary, os.path.join(fixture.folder, "other"))
    os.mkdir(other.folder)
    other.servers, other.endings = fixture.servers, fixture.endings
    other.flags += LOGGED
    fixture.flags += [*LOGGED, *fixture.archive_flags]
    sources = fixture.cluster([NO_MAPS] * 3)
    for node, slots in zip(sources, ([5, 100], [6000, 9000], [16000])):
        assert node.ask("FUNCTION", "LOAD", LIBRARY) == b"shop"
        for slot in slots:
            fill(fixture.connect(node), tag_of(slot), 400)
        await_archived(node)
    sources[0].order("FT.CREATE", "books", "PREFIX", 1, "book:", "SCHEMA", "title", "TEXT")
    wanted, point = digests(sources), flush_point(fixture, *sources)
    targets = other.cluster([NO_MAPS] * 2)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        restore = pool.submit(into, fixture, targets[1], "--until", point, "--rate", 1000)
        until("some keys are back", lambda: restore.done() or targets[0].ask("DBSIZE"))
        moves.move(other, *targets)
        assert restore.result() == {"keys": len(wanted), "libraries": 1, "indexes": 1}
    assert digests(targets) == wanted
    for node in targets:
        assert node.ask("FCALL", "price", 0) == 7 and node.ask("FT._LIST") == [b"books"]


@long
def test_into_valkey(fixture: ArchiveFixture) -> None:
    """Valkey takes the keys of its types"""
    source = fixture.archiving()
    run(fixture.connect(source), lines("SET text 1 EX 3600; RPUSH list a b; HSET hash a b; XADD stream * a b"))
    await_archived(source)
    valkey = fixture.add(MapNode(programs.valkey_server(), ["--enable-debug-command", "yes"], parent=fixture.folder))
    valkey.connect().close()
    assert into(fixture, valkey) == {"keys": 4}
    assert digests([valkey]) == digests([source])
