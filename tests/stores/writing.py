"""What each kind of write does to a row."""
from tests.harness import until
from tests.harness.fixtures.databases import Database, Table
from tests.harness.fixtures.maps import has_map_ttl
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, in_hours, map_of, with_each
from tests.harness.http_store import HttpStore, Response
from tests.harness.marks import long, smoke
from tests.harness.programs import redis_server
from tests.harness.requests import fill, lines, run, script


@smoke.on("sqlite")
@long.on("own", "postgres")
@with_each()
def test_writes(fixture: StoreFixture, database: Database) -> None:
    """in both modes, sets and deletes reach the rows, also of keys that are not in memory"""
    for mode in (THROUGH, BEHIND):
        database.put(dict.fromkeys(["del", "unlink", "getdel", "kept", "n"], 1))
        node, client = fixture.serve(database, f"{mode} store-writer {mode.split()[1]}")
        run(client, lines(f"SET m:set {mode.split()[1]}; MSET m:a 1 plain 2 m:b 3; INCR m:n; APPEND m:a x; DEL m:del;"
                          "UNLINK m:unlink; GETDEL m:getdel; COPY plain m:copy REPLACE; SET m:kept 2 NX"))
        run(client, [("RESTORE", "m:restored", 0, client.call("DUMP", "plain"), "REPLACE"), ("SET", "m:empty", "")])
        if mode == BEHIND:
            node.await_sent()
        assert database.rows() == {"set": mode.split()[1], "a": "1x", "b": "3", "n": "2", "kept": "1", "copy": "2",
                                   "restored": "2", "empty": ""}, (mode, database.rows())
        run(client, lines("DEL m:a m:b m:copy m:restored m:empty"))
        node.await_sent()


@smoke.on("sqlite")
@long.on("own", "postgres", "mysql")
@with_each()
def test_expiry_column(fixture: StoreFixture, database: Database) -> None:
    """a client's TTL goes into the column, a plain SET clears it, and the map's TTL never gets there"""
    _, client = fixture.serve(database, f"{THROUGH} ttl 1h")
    late = in_hours(9)
    for line, expiry in (("SET m:a 1", -1), ("INCR m:a", -1), (f"PEXPIREAT m:a {late}", late), ("INCR m:a", late),
                         ("MAP.EVICT m:a; INCR m:a", late), ("SET m:a 1 KEEPTTL", late), ("PERSIST m:a", -1),
                         (f"SET m:a 1 PXAT {late}", late), ("SET m:a 5", -1), ("MAP.EVICT m:a; INCR m:a", -1)):
        run(client, lines(line))
        assert database.expiry("a") == expiry, (line, database.expiry("a"))
    assert has_map_ttl(client, "m:a")
    script(client, "PEXPIREAT m:a 1 -> 1 \n GET m:a -> None")
    assert database.rows() == {"a": "6"} and 0 < database.expiry("a") <= in_hours(0)
    database.put({"unloaded": 1})
    script(client, "SET m:unloaded 2 PXAT 1 -> OK \n GET m:unloaded -> None")


@long
@with_each("sqlite", "postgres", "mysql")
def test_no_expiry_column(fixture: StoreFixture, database: Table) -> None:
    """without the column a TTL stays in the cache, and a time in the past only evicts"""
    _, client = fixture.serve_maps(map_of(database.fields(columns="id,body"), THROUGH))
    script(client, "SET m:a 1 EX 9000 -> OK \n EXPIRE m:a -1 -> 1 \n DBSIZE -> 0 \n GET m:a -> 1 \n TTL m:a -> -1")
    assert database.rows() == {"a": "1"} and database.expiry("a") == -1


@smoke.on("sqlite")
@long.on("postgres", "mysql")
@with_each("sqlite", "postgres", "mysql")
def test_hashes(fixture: StoreFixture, database: Table) -> None:
    """a row is a hash; a write is an upsert that does not cascade; only DEL deletes the row"""
    database.sql("INSERT INTO people VALUES (1, 'Ann', NULL, NULL); INSERT INTO pets VALUES (1)")
    _, client = fixture.serve_maps(map_of(database.fields("people", "id,*,expires"), THROUGH))
    script(client, """
        HGETALL m:1 -> [name Ann]
        MAP.EVICT m:1 -> 1
        HSET m:1 city Rome -> 1
        HSET m:1 name Bo shoe 44 -> ERR *no column 'shoe'
        HINCRBY m:1 id 1 -> ERR the column 'id' is part of the key*
        HEXPIRE m:1 100 FIELDS 1 name -> ERR *cannot have a TTL
        SET m:1 text -> WRONGTYPE *
        COPY m:1 m:2 -> WRONGTYPE *
        EXISTS m:1 m:abc m:001 -> 1
        HSET m:001 name Cy -> STORE *
        EXISTS m:001 -> 0""")
    late = in_hours(9)
    for line, row in (("PING", "1|Ann|Rome|"), ("HDEL m:1 name", "1||Rome|"),
                      (f"PEXPIREAT m:1 {late}", f"1||Rome|{late}"), ("HSET m:1 city Oslo", f"1||Oslo|{late}"),
                      ("HDEL m:1 city", f"1|||{late}"), ("HSET m:1 name Di; PERSIST m:1", "1|Di||")):
        run(client, lines(line))
        assert (rows := database.sql("SELECT * FROM people JOIN pets ON owner = id")) == [row + "|1"], (line, rows)
    client.expect("DEL m:1", "1")
    assert database.sql("SELECT id FROM people UNION SELECT owner FROM pets") == []


@long
@with_each("sqlite", "postgres", "mysql")
def test_own_sql(fixture: StoreFixture, database: Table) -> None:
    """a statement of the operator replaces the store's own"""
    database.put({"a": 1})
    own = "delete \"UPDATE texts SET body = 'deleted' WHERE id = $1\""
    _, client = fixture.serve_maps(map_of(database.fields(), f"{THROUGH} {own}"))
    script(client, "GETDEL m:a -> 1 \n GET m:a -> deleted")


@long
def test_conditional_deletes(fixture: StoreFixture) -> None:
    """DELEX and DELIFEQ compare with the row, and delete it only if the condition holds"""
    store = fixture.own_store()
    store.put(dict.fromkeys("abcd", 1))
    _, client = fixture.serve(store, THROUGH)
    script(client, "DELEX m:a IFEQ 1 -> 1 \n DELEX m:b IFEQ 2 -> 0 \n DELIFEQ m:c 1 -> 1 \n DELIFEQ m:d 2 -> 0")
    assert store.rows().keys() == {"b", "d"}


def test_digests_and_rate_limits(fixture: StoreFixture) -> None:
    """DIGEST, its conditions and CL.THROTTLE load the row first"""
    store = fixture.own_store()
    store.put(dict.fromkeys("abcd", 123))
    _, client = fixture.serve(store, THROUGH)
    digest = "404a763b3f4c8c9a"
    script(client, f"""DIGEST m:a -> {digest}
        SET m:b new IFDEQ {digest} -> OK
        DELEX m:c IFDEQ {digest} -> 1
        DELEX m:d IFDNE {digest} -> 0""")
    assert store.rows().keys() == {"a", "b", "d"}
    for is_limited in (0, 1):
        assert client.call("CL.THROTTLE", "m:limit", 0, 1, 3600)[0] == is_limited
        script(client, "MAP.EVICT m:limit -> 1")


def test_refused_commands(fixture: StoreFixture) -> None:
    """other types, RENAME, MOVE and SWAPDB are refused, also in EXEC and scripts, and change nothing"""
    store = fixture.own_store()
    node, client = fixture.serve(store, THROUGH)
    run(client, lines("SET m:a 1; SET plain 1; RPUSH list 1 2; SADD set 1; ZADD zset 1 a;"
                      "SELECT 1; SET m:x 1; SELECT 0"))
    for line in ("RENAME m:a other", "RENAME plain m:b", "RENAMENX m:a m:b", "MOVE m:a 1", "SWAPDB 0 1", "RPUSH m:b 1",
                 "HSET m:b f 1", "XADD m:b * f 1", "LMOVE list m:b LEFT LEFT", "BLMOVE list m:b LEFT LEFT 1",
                 "SMOVE set m:b 1", "SUNIONSTORE m:a set", "SINTERSTORE m:a none", "ZRANGESTORE m:a zset 0 -1",
                 "SORT list STORE m:a", "COPY list m:a REPLACE"):
        for text in (line, f"MULTI; {line}; EXEC", f"EVAL redis.call(unpack(ARGV)) 0 {line}"):
            replies = str(client.call_all(lines(text)))
            assert "not allowed" in replies or "WRONGTYPE the store" in replies, (text, replies)
    client.expect("RESTORE m:b 0", "WRONGTYPE *", client.call("DUMP", "list"))
    script(client, "LLEN list -> 2 \n SWAPDB 1 2 -> OK \n SELECT 2 -> OK \n MOVE m:x 0 -> ERR MOVE is not allowed*")
    assert node.in_memory() == ["m:a"] and store.rows() == {"a": "1"} and len(store.batches) == 1
    client.expect("COPY m:x m:y DB 0", "1")
    assert store.rows() == {"a": "1", "y": "1"}


def test_copy_of_absent_hash(fixture: StoreFixture) -> None:
    """COPY brings no hash into a map of strings, also if the hash has to be loaded first"""
    table = fixture.database("sqlite")
    table.sql("INSERT INTO people VALUES (1, 'Ann', NULL, NULL)")
    node, client = fixture.serve_maps(map_of(table.fields(), THROUGH) | {
        "h:*": f"{table.fields('people', 'id,*')} strip-prefix yes store-timeout 15s"})
    client.expect("COPY h:1 m:1", "WRONGTYPE *")
    assert node.in_memory() == []


@smoke
def test_batches(fixture: StoreFixture) -> None:
    """many changes of a key make one write; a batch has at most 1,000 keys, and ends at 1 MB"""
    store = fixture.own_store()
    node, client = fixture.serve(store, BEHIND)
    node.delay_writes()
    run(client, [("INCR", "m:n")] * 100)
    fill(client, "m:", 2500)
    fill(client, "m:large", 40, "x" * 100_000)
    figures = node.store()
    assert figures["outbox-keys"] == 2541 and figures["outbox-bytes"] > 4_000_000 and figures["oldest-key"], figures
    node.tune("write-delay 1ms")
    node.await_store(outbox_keys=0, outbox_bytes=0, rows_written=1 + 2541)
    assert store.rows()["n"] == "100" and max(map(len, store.batches)) <= 1000
    assert max(sum(len(words[-1]) for words in batch) for batch in store.batches) < (1 << 20) + 100_000


@smoke
def test_http(fixture: StoreFixture) -> None:
    """an HTTP service as the store: 404, max-age, a refusal and an outage"""
    service = fixture.endings.enter_context(HttpStore())
    answers = {b"aged": Response(200, b"1", {"Cache-Control": "max-age=3600"}), b"bad": Response(422)}
    service.values, service.intercept = {b"a": b"1", b"b": b"1"}, lambda request: answers.get(request.key)
    node, client = fixture.serve_maps(map_of(f"store http store-address {service.address}", THROUGH))
    script(client, f"""
        MGET m:a m:none -> [1 None]
        INCR m:a -> 2
        DEL m:b -> 0
        SET m:..x/?y 1 -> OK
        SET m:bad 1 -> STORE *422*
        MAP.LOAD {MAP} -> ERR an HTTP store cannot list its keys""")
    assert has_map_ttl(client, "m:aged") and service.values == {b"a": b"2", b"..x/?y": b"1"}
    assert all(request.path.count("/") == 2 and "?" not in request.path for request in service.requests)
    service.intercept = lambda _: Response(401)
    client.expect("GET m:c", "STORE *401*")
    service.intercept = lambda _: None
    node.await_store(state="up")


def test_redis(fixture: StoreFixture) -> None:
    """a Redis server with a password as the store, of strings and of hashes"""
    path, secret = f"{fixture.folder}/redis.sock", f"{fixture.folder}/secret"
    with open(secret, "w", encoding="ascii") as file:
        file.write("sesame\n")
    rows = fixture.connect(fixture.server({}, "--save", "", "--unixsocket", path, program=redis_server()))
    late = in_hours(9)
    run(rows, lines(f"SET m:a 1 PXAT {late}; SET m:b 1; HSET h:1 f 1 g 2; CONFIG SET requirepass sesame"))
    store = f"store unix:{path} store-password-file {secret} store-timeout 15s"
    _, client = fixture.serve_maps({MAP: f"{store} {THROUGH}", "h:*": f"{store} {BEHIND} columns id,*"})
    script(client, f"INCR m:a -> 2 \n PEXPIRETIME m:a -> {late} \n DEL m:b -> 0 \n HDEL h:1 f -> 1")
    script(rows, f"MGET m:a m:b -> [2 None] \n PEXPIRETIME m:a -> {late}")
    until("Redis has the hash", lambda: rows.text("HGETALL h:1") == "[g 2]")
