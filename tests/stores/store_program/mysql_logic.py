"""The time zone and the sql_mode of MySQL and MariaDB stay, and no value depends on them."""
import struct
import time

from tests.harness.marks import long
from tests.harness.mysql import IS_MARIADB

from .changes import put
from .fixture import MysqlFixture, fails

SPRING, AUTUMN = 2_121_901_200, 2_140_045_200  # at 01:00 UTC on 2037-03-29 and 2037-10-25
# The zone is at +09:00, and at +10:00 between these two times.
ZONE = f"""
    INSERT IGNORE INTO mysql.time_zone VALUES (1, 'N'); INSERT IGNORE INTO mysql.time_zone_name VALUES ('East', 1);
    INSERT IGNORE INTO mysql.time_zone_transition_type VALUES (1, 0, 32400, 0, 'W'), (1, 1, 36000, 1, 'S');
    INSERT IGNORE INTO mysql.time_zone_transition VALUES (1, {SPRING}, 1), (1, {AUTUMN}, 0);"""
HOURS_AHEAD = "round(timestampdiff(MINUTE, utc_timestamp(), {}) / 60)"


def set_defaults(fixture: MysqlFixture, zone: str, mode: str) -> None:
    """The sessions of later stores begin with these. Other scenarios share the server, so a login sets them."""
    user = fixture.name + "_local"
    fixture.sql(f"{ZONE} CREATE USER IF NOT EXISTS {user} IDENTIFIED BY '{fixture.server.password}';"
                f"GRANT ALL ON {fixture.name}.* TO {user}; DROP PROCEDURE IF EXISTS defaults;"
                f"CREATE PROCEDURE defaults() SET @zone = '{zone}', @mode = '{mode}';"
                "SET GLOBAL init_connect = 'SET @login = IF(locate(''_local@'', user()), ''CALL defaults'', ''DO 0'');"
                " PREPARE login FROM @login; EXECUTE login;"
                " SET time_zone = coalesce(@zone, @@time_zone), sql_mode = coalesce(@mode, @@sql_mode)'")
    fixture.settings["address"] = fixture.server.address(fixture.name, user)


def test_time_zone(fixture: MysqlFixture) -> None:
    """clock columns and views have the server's zone; a TIMESTAMP is in UTC, also in the repeated hour"""
    fixture.sql("CREATE TABLE t (id int PRIMARY KEY, at timestamp(3) NULL, plain datetime, ends timestamp NULL,"
                " changed datetime DEFAULT now() ON UPDATE now());"
                f"CREATE VIEW v AS SELECT id, at, {HOURS_AHEAD.format('now()')} AS hours FROM t")
    moments = [1, 2**31 - 1, (SPRING + AUTUMN) // 2,
               *(change + step for change in (SPRING, AUTUMN) for step in (-20_000, -3600, -1, 0, 3599, 3600, 20_000))]
    texts = [time.strftime("%F %T", time.gmtime(moment)) for moment in moments]
    for zone, hours in (("East", 9), ("-07:00", -7)):
        set_defaults(fixture, zone, "")
        client = fixture.start(columns="id, (at, plain), ends")
        viewer = fixture.start(table="v", columns="id, *", read_only="yes")
        for key, (moment, text) in enumerate(zip(moments, texts)):
            ends_ms = max(moment, SPRING + hours) * 1000
            assert client.call(*put(key, plain="2000-01-01")) in (1, 2)
            assert client.call(*put(key, expiry=ends_ms, at=text + ".25", plain=text)) == 1, text
            assert (row := client.hash(key)) == {b"at": f"{text}.250".encode(), b"plain": text.encode()}, row
            assert viewer.hash(key) == {b"at": row[b"at"], b"hours": b"%d" % hours}, text
            assert client.call("PEXPIRETIME", key) == ends_ms
        assert fixture.sql(f"SELECT at, {HOURS_AHEAD.format('changed')} FROM t ORDER BY id") == [
            f"{text}.250|{hours}" for text in texts]
        for spelling in ("2037-10-25T01:30:00", "20371025013000", "37/10/25 1:30", " 2037-10-25 01:30:00 "):
            assert client.call(*put(0, at=spelling)) == 2 and client.hash(0)[b"at"] == b"2037-10-25 01:30:00.000"
        for wrong in ("soon", "", "2037-02-30 00:00:00", "2037-01-01 00:00:00 or so", "1969-12-31 23:00:00"):
            fails(client.call(*put(0, at=wrong)), "ERR")
        assert client.call(*put(0, at="0000-00-00")) == 2 and client.hash(0)[b"at"] == b"0000-00-00 00:00:00.000"
        assert fixture.start(columns="id, ends").call("GET", 1) == b"2038-01-19 03:14:07"


def test_zone_of_own_sql(fixture: MysqlFixture) -> None:
    """SQL of one's own has UTC unless its map says otherwise, and its TIMESTAMP stays exact"""
    fixture.sql("CREATE TABLE t (id int PRIMARY KEY, body TEXT, ends timestamp NULL)")
    set_defaults(fixture, "East", "")
    ahead = HOURS_AHEAD.format("now()")
    for zone, value in (("", b"v00"), ("database", b"v99")):
        client = fixture.start(columns="id, body, ends", **({"sql_time_zone": zone} if zone else {}),
                               load=f"SELECT id, concat(body, {ahead}) AS body, ends FROM t WHERE id = $1",
                               save=f"INSERT INTO t VALUES ($1, concat($2, {ahead}), $3)")
        for moment in (AUTUMN - 1, AUTUMN, AUTUMN - 20_000):
            assert client.batch(["DEL", 1], ["SET", 1, "v", "PXAT", moment * 1000])[1] == b"OK"
            assert client.question(1) == [(value, moment * 1000)]
        assert fixture.sql("SELECT unix_timestamp(ends) FROM t") == [str(moment)]


def test_sql_modes(fixture: MysqlFixture) -> None:
    """the server's modes refuse what they refuse of others, and change neither our SQL nor the user's"""
    fixture.sql("CREATE TABLE t (id char(5) PRIMARY KEY, a char(5), b TEXT, c enum('x', ''), day date,"
                " at timestamp NULL, ends datetime)")
    set_defaults(fixture, "East", "")
    catalog = fixture.start(columns="id, *, ends").call("CATALOG")
    for mode in ("TRADITIONAL", "ANSI,NO_BACKSLASH_ESCAPES,HIGH_NOT_PRECEDENCE,ONLY_FULL_GROUP_BY",
                 "PAD_CHAR_TO_FULL_LENGTH", *["ORACLE,EMPTY_STRING_IS_NULL", "MSSQL,MAXDB,MYSQL40"] * IS_MARIADB):
        set_defaults(fixture, "East", mode + ",NO_ZERO_IN_DATE")
        fixture.check(0, columns="id, *, ends")
        client = fixture.start(columns="id, *, ends")
        client.ok("FENCE users")
        assert client.call("CATALOG") == catalog, mode
        fails(client.call(*put("k", day="2020-00-00")), "ERR", "1292")
        fails(client.call(*put("k", a="too long")), "ERR", "too long")
        for key, value in (("", b"x"), ("", b""), ("k", b""), ("k", b"\\'\"")):
            write = put(key, "REPLACE", AUTUMN * 1000, a=value, b=value, c="", at="2020-1-1")
            assert (reply := client.call(*write)) == 2, (mode, key, reply)  # the time is respelled
            assert client.hash(key) == {b"a": value, b"b": value, b"c": b"", b"at": b"2020-01-01 00:00:00"}, mode
        assert client.call("SCAN", 0) == [b"0", [b"", b"k"]] and client.call("PEXPIRETIME", "k") == AUTUMN * 1000
        load = r"""SELECT id, concat("\"$2", 0 || 1, count(*)) AS day FROM t WHERE id = $1 GROUP BY b"""
        assert fixture.start(table="", columns="id, day", load=load, read_only="yes").call("GET", "k") == b'"$211'
        own = fixture.start(columns="id, day", save='UPDATE t SET day = $2, b = "own" WHERE id = $1')
        fails(own.call("SET", "k", "2020-00-00"), "ERR", "1292")
        assert own.batch(["DEL", ""], ["SET", "k", "2020-01-01"], ["DEL", "k"]) == [1, b"OK", 1], mode


@long
def test_vector(fixture: MysqlFixture) -> None:
    """a VECTOR of MySQL is the bytes of its floats, which is how MariaDB keeps them"""
    fixture.sql(f"CREATE TABLE t (id int PRIMARY KEY, body {'varbinary(8)' if IS_MARIADB else 'vector(2)'})")
    client = fixture.start(columns="id, *")
    for floats in (struct.pack("<2f", 0, 0.1), struct.pack("<2f", 1, -2)):
        assert client.call(*put(1, body=floats)) == 1 and client.hash(1) == {b"body": floats}
    fails(client.call(*put(1, body=floats * 2)), "ERR")
    assert fixture.start(table="", load="SELECT * FROM t WHERE id = $1", read_only="yes").call("GET", 1) == floats
    if not IS_MARIADB:
        own = fixture.start(load="SELECT id, vector_to_string(body) AS body FROM t WHERE id = $1",
                            save="REPLACE INTO t VALUES ($1, string_to_vector($2))")
        own.ok("SET 1 [3,4]")
        assert own.call("GET", 1) == b"[3.00000e+00,4.00000e+00]"


def test_timestamp_keys(fixture: MysqlFixture) -> None:
    """two keys in the repeated hour have two rows, and a key beyond the range has none"""
    fixture.sql("CREATE TABLE t (at timestamp PRIMARY KEY DEFAULT '2000-01-01', body text)")
    set_defaults(fixture, "East", "")
    first, second = fixture.sql(f"SELECT from_unixtime({AUTUMN} - 1800), from_unixtime({AUTUMN} + 1800)")[0].split("|")
    client = fixture.start(columns="body")
    for key, value in ((second, "b"), (first, "x"), (first, "a")):
        assert (reply := client.call("SET", key, value)) == b"OK", reply
    assert (got := client.call("MGET", first, second, "2200-01-01 00:00:00")) == [b"a", b"b", None], got
    assert [client.call("GET", key) for key in (first, second, "1900-01-01 00:00:00")] == got
    assert client.call("SCAN", client.call("SCAN", 0, "COUNT", 1)[0])[1] == [second.encode()]
    assert client.call("DEL", first) == 1 and fixture.sql("SELECT body FROM t") == ["b"]
