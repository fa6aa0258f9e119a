"""What must not reach the database, and what must not leave the server."""
import contextlib
import pathlib
import subprocess

from tests.harness import HOST, until
from tests.harness.fixtures.databases import AnyTable, Database, RemoteTable, ServerTable
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, StoreNode, map_of, with_each
from tests.harness.marks import long, not_under_tsan, smoke
from tests.harness.requests import fill, lines, names, run, script
from tests.harness.resp import is_error
from tests.harness.slots import tag_of


def test_only_clients_write(fixture: StoreFixture) -> None:
    """an eviction, an expiry, MAP.CLEAR, MAP.EVICT, MIGRATE and the flushes change no row"""
    store, keys = fixture.own_store(), names("m:", 20)
    store.put(dict.fromkeys(names("", 20), 1))
    node, client = fixture.serve(store, THROUGH, "--maxmemory-policy", "allkeys-lru")
    other = fixture.server({})
    for line, undo, left in (("FLUSHALL", "", 0), ("FLUSHDB ASYNC", "", 0), (f"MAP.CLEAR {MAP}", "", 0),
                             ("MAP.EVICT m:0", "", 19), (f"MIGRATE {HOST} {other.port} m:0 0 60000", "", 19),
                             (f"MAP.SET {MAP} max-size 5 eviction lru", f"MAP.SET {MAP} max-size none", 5),
                             (f"MAP.SET {MAP} max-idle 1s", f"MAP.SET {MAP} max-idle none", 0),
                             (f"MAP.SET {MAP} ttl 5ms; FLUSHALL; GET m:0", f"MAP.SET {MAP} ttl none", 0),
                             ("CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0", 0)):
        assert client.call("EXISTS", *keys) == 20
        run(client, lines(line))
        node.await_keys(MAP, left)
        run(client, lines(undo or "PING"))
    client.ok("SET m:last 1")
    assert store.batches == [[[b"SET", b"last", b"1"]]] and other.ask("GET", "m:0") == b"1"


def test_permissions(fixture: StoreFixture) -> None:
    """a request that is refused neither loads nor writes"""
    store = fixture.own_store()
    store.put({"a": 1})
    node, admin = fixture.serve(store, THROUGH)
    admin.ok("ACL SETUSER reader on >pw %R~m:* +@all -@admin", "ACL SETUSER stranger on >pw ~other:* +@all -@admin")
    writes = "SET m:a 2; DEL m:a; INCR m:a; GETDEL m:a; MAP.EVICT m:a; EVAL redis.call('DEL','m:a') 0;"
    writes += f"MAP.LOAD {MAP}; MAP.STORE {MAP}; MAP.STORE {MAP} RETRY"
    for user, text in (("reader", writes), ("stranger", writes + "; GET m:a; MGET other:a m:a; WATCH m:a")):
        with node.client(user) as client:
            assert all(map(is_error, replies := client.call_all(lines(text)))), replies
            assert is_error(client.call_all(lines("MULTI; DEL m:a; EXEC"))[-1], "EXECABORT")
    script(admin, "GET m:a extra -> ERR wrong number* \n SET m:a 2 EX 0 -> ERR invalid expire* \n SET m:last 1 -> OK")
    assert store.loaded() == [] and store.rows() == {"a": "1", "last": "1"}
    admin.expect(f"MAP.SET {MAP} strip-prefix no", "ERR *enable-protected-configs*")
    with node.client("reader") as client:
        client.expect("GET m:a", "1")


def test_moved(fixture: StoreFixture) -> None:
    """a node that redirects neither loads nor writes; a replica redirects a miss; MAP.LOAD takes only own slots"""
    store, own, foreign = fixture.own_store(), tag_of(0), tag_of(16383)
    store.put({own: 1, foreign: 1})
    master, _, replica = fixture.store_cluster(store, THROUGH, 3, [0])
    script(fixture.connect(master), "\n".join(f"{verb} m:{foreign} -> MOVED *" for verb in ("GET", "DEL", "INCR")))
    reader = fixture.connect(replica)
    script(reader, f"READONLY -> OK \n GET m:{own} -> MOVED 0 {master.address} \n DEL m:{own} -> MOVED *")
    assert store.loaded() == []
    master.order("MAP.LOAD", MAP)
    until("the replica has the key", lambda: reader.call("GET", f"m:{own}") == b"1")
    assert store.loaded() == [own] and store.batches == []


@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_text_stays_text(fixture: StoreFixture, database: AnyTable) -> None:
    """keys and values that look like SQL, arrays or paths come back as they were written"""
    texts = ["'; DROP TABLE texts; --", "' OR ''='", '"a","b"', "{a,b}", "NULL", "\\", "\\x41", "$1", "%", "../../x",
             "a\r\nDEL b", " ", "ü€"]
    _, client = fixture.serve(database, THROUGH)
    run(client, [*(("SET", f"m:{text}", text) for text in texts), ("FLUSHALL",)])
    assert client.call("MGET", *(f"m:{text}" for text in texts)) == [text.encode() for text in texts]
    run(client, [("DEL", "m:' OR ''='"), ("DEL", "m:%")])
    assert database.sql("SELECT count(*) FROM texts") == [str(len(texts) - 2)]
    assert client.call("MGET", b"m:\0\xff", "m:NULL") == [None, b"NULL"]


@long.on("mysql")
@with_each("postgres", "mysql")
def test_passwords(fixture: StoreFixture, database: RemoteTable) -> None:
    """no reply, log line or command line shows a password, also when the login fails"""
    password, address = database.server.password, database.server.address()
    node, client = fixture.serve(database, THROUGH, "--enable-protected-configs", "yes", "--slowlog-log-slower-than", 0)
    monitor = fixture.connect(node)
    monitor.ok("MONITOR")
    client.ok("SET m:a 1")
    shown = []
    for secret, reply in ((password, "1"), (password + "x", "STORE *password*")):
        client.expect(f"MAP.SET {MAP} store-password-file", "OK", "", "store-address",
                      address.replace("@", f":{secret}@") if "@" in address else f"{address} password={secret}")
        client.expect("GET m:a", reply)
        shown += [client.text(line) for line in (f"MAP.GET {MAP}", f"MAP.STORE {MAP}", "SLOWLOG GET -1", "CONFIG GET *",
                                                 "INFO everything")]
        for pid in (node.pid, *node.children()):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the child of the former address exits
                shown += [pathlib.Path(f"/proc/{pid}/cmdline").read_text(encoding="utf-8")]
    client.expect("ECHO last", "last")
    while "last" not in shown[-1][-8:]:
        shown.append(monitor.read().decode())
    assert not [text for text in [*shown, node.log()] if password in text]


@smoke.on("sqlite")
@long.on("postgres")
@not_under_tsan.on("mysql")
@with_each("sqlite", "postgres", "mysql")
def test_check_config(fixture: StoreFixture, database: AnyTable) -> None:
    """--check-config names a wrong address, password, table or column"""
    def check(fields: str) -> tuple[int, str]:
        done = subprocess.run([fixture.binary, "--check-config", "--map", f"{MAP} {fields} {THROUGH}"],
                              cwd=fixture.folder,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        return done.returncode, done.stdout

    good = database.fields()
    assert check(good)[0] == 0, check(good)
    wrong = [(database.fields("nothing"), "nothing"), (database.fields(columns="id,bodi"), "bodi"),
             (database.fields(columns="id,body,until"), "until"), (database.source, "table"),
             (database.fields("people", "id,name"), "strip-prefix")]
    assert check(database.fields("people", "id,name") + " strip-prefix yes")[0] == 0
    if isinstance(database, ServerTable):
        (secret := pathlib.Path(fixture.folder, "secret")).write_text("not it\n", encoding="ascii")
        wrong += [(good.replace(str(database.server.password_file), str(secret)), "password"),
                  (good.replace(database.server.address(), database.server.address("elsewhere")), "elsewhere")]
        closed = fixture.free_port()
        status, said = check(database.fields_at(closed))
        assert status == 0 and "is unreachable" in said and str(closed) in said, said
    else:
        wrong.append((good.replace("app.db", "other.db"), "other.db"))
    for fields, name in wrong:
        status, said = check(fields)
        assert status == 1 and name in said and MAP in said, (fields, said)


@long
@with_each()
def test_away_at_start(fixture: StoreFixture, database: Database) -> None:
    """the server starts without its database, and uses it when it comes"""
    database.put({"a": 1})
    with database.away():
        node, client = fixture.serve(database, BEHIND)
        script(client, "SET m:b 1 -> OK \n GET m:a -> STORE * \n SET plain 1 -> OK")
    node.await_store(state="up", outbox_keys=0)
    client.expect("GET m:a", "1")
    assert database.rows() == {"a": "1", "b": "1"}


def check_refused_changes(node: StoreNode, path: str) -> None:
    for line in (f"MAP.SET {MAP} write none", f"MAP.SET {MAP} write through", f"MAP.SET {MAP} strip-prefix no",
                 f"MAP.SET {MAP} store unix:{path}2", f"MAP.DEL {MAP}", "MAP.SET m:1* ttl 1h"):
        assert "still lacks some writes" in str(reply := node.ask(*line.split())), (line, reply)


def test_changing_the_map(fixture: StoreFixture) -> None:
    """MAP.SET and MAP.DEL change no store that lacks writes; afterwards they drop the keys that they affect"""
    store = fixture.own_store()
    node, client = fixture.serve(store, BEHIND, "--enable-protected-configs", "yes")
    with store.holding("EXEC"):
        fill(client, "m:", 3)
        check_refused_changes(node, store.path)
        client.ok(f"MAP.SET {MAP} ttl 1h store-queue 50", "MAP.SET other:* ttl 1h", "SET plain 1")
    node.await_sent()
    client.ok("MAP.SET m:1* ttl 1h")
    assert node.in_memory() == ["m:0", "m:2"]
    script(client, f"""
        SET m:1 cached -> OK
        MAP.DEL m:1* -> 1
        GET m:1 -> 0
        MAP.SET {MAP} write through -> OK
        KEYS * -> [plain]
        INCR m:2 -> 1
        MAP.DEL {MAP} -> 1
        GET m:2 -> None
        SET m:0 cached -> OK
        MAP.SET {MAP} {map_of(store.fields())[MAP]} -> OK
        GET m:0 -> 0""")
    assert store.rows() == {"0": "0", "1": "0", "2": "1"}
