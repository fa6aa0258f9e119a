"""What a mirror asks of each database: its clock, the rows without a key, and the rows that cannot be read."""
import os
import re
import shutil
import time

from tests.harness import WAIT_SECONDS

from .fixture import MysqlFixture, PostgresFixture, SqlFixture, SqliteFixture, StoreClient, fails, flags_of

MIRROR: dict[str, object] = {"mirror": "yes", "read_only": "yes"}
# Each of these fails if n is 0.
BAD_VALUES = {"postgres": ["6 / n", "CAST(CASE n WHEN 0 THEN 'x' ELSE '6' END AS int)"],
              "mysql": ["9223372036854775807 + (1 - n)"],
              "sqlite": ["json(CASE n WHEN 0 THEN '{' ELSE '6' END)", "abs(-9223372036854775807 - 1 + n)"]}
SEVERAL_ROWS = "(SELECT other.n FROM base other WHERE other.id = base.id OR base.n = 0)"


def scan_all(client: StoreClient, count: int) -> tuple[list[bytes], int, list[bytes]]:
    """The keys, the number of rows that are left out, and an example from each page that has one."""
    keys: list[bytes] = []
    examples: list[bytes] = []
    cursor, left_out = b"0", 0
    while True:
        cursor, page, (number, example) = client.call("SCAN", cursor, "COUNT", count, "LEFTOUT")
        assert (number == b"0") == (example == b"") and len(example) <= 200, (number, example)
        keys, left_out, examples = keys + page, left_out + int(number), examples + [example] * bool(example)
        if cursor == b"0":
            return keys, left_out, examples


def report(fixture: SqlFixture, **settings: object) -> str:
    status, told = fixture.run(fixture.kind, "--report", *flags_of(fixture.settings | MIRROR | settings))
    assert status == 0, told
    return told


def test_mirror_clock(fixture: SqlFixture) -> None:
    """CLOCK has the database's time, also while the table is locked, and another database has another identity"""
    fixture.sql("CREATE TABLE t (id int PRIMARY KEY, body text)")
    client = fixture.start(**MIRROR)
    identity, unix_ms = client.call("CLOCK")
    assert identity and abs(int(unix_ms) / 1000 - time.time()) < 2 * WAIT_SECONDS
    assert fixture.start(**MIRROR).call("CLOCK")[0] == identity
    fails(client.call("CLOCK", "now"), "ERR", "wrong arguments")
    if isinstance(fixture, SqliteFixture):
        os.replace(shutil.copy(fixture.file, fixture.path("restored")), fixture.file)
    else:
        assert isinstance(fixture, (PostgresFixture, MysqlFixture))
        with fixture.holding("LOCK TABLE t" + " WRITE" * (fixture.kind == "mysql")):
            assert client.call("CLOCK")[0] == identity
        fixture.name += "_other"
        fixture.use(fixture.server)  # type: ignore[arg-type]
        fixture.sql("CREATE TABLE t (id int PRIMARY KEY, body text)")
    assert fixture.start(**MIRROR).call("CLOCK")[0] != identity


def test_mirror_left_out(fixture: SqlFixture) -> None:
    """SCAN and the check count the rows without a usable key, and a cursor gets past them"""
    never = "0000-00-00" if fixture.kind == "mysql" else "infinity"
    fixture.sql("SET sql_mode = '';" * (fixture.kind == "mysql") + f"""
        CREATE TABLE t (id varchar(300), till date, body text);
        INSERT INTO t VALUES ('a', '2030-01-31', 'v'), ('a', '{never}', 'v'), ('b', '2030-01-31', NULL),
          ('urn:{"x" * 250}', '2030-01-31', 'v'), ('z', '2030-01-31', 'v'), (NULL, '2030-01-31', 'v'), ('c', NULL, 'v')
        """)
    client = fixture.start(columns="(id, till), *", **MIRROR)
    for count in (1, 2, 100):
        keys, left_out, examples = scan_all(client, count)
        assert (keys, left_out) == ([b"a:2030-01-31", b"b:2030-01-31", b"z:2030-01-31"], 4), (keys, left_out)
        assert examples[0] == f"a, {never}".encode(), examples
    assert b"NULL" in scan_all(client, 1)[2][-1] and len(client.call("SCAN", 0, "COUNT", 100)) == 2
    told = report(fixture, columns="(id, till), *")
    assert "about 4 rows that have no usable key" in told and "only NULLs, such as b:2030-01-31" in told, told


def test_mirror_bad_row(fixture: SqlFixture) -> None:
    """a row that fails for its content is refused alone, and the check names it"""
    fixture.sql("CREATE TABLE base (id int PRIMARY KEY, n int); INSERT INTO base VALUES (1, 1), (2, 0), (3, 1)")
    for number, value in enumerate(BAD_VALUES[fixture.kind] + [SEVERAL_ROWS] * (fixture.kind != "sqlite")):
        fixture.sql(f"CREATE VIEW v{number} AS SELECT id, {value} AS body FROM base")
        client = fixture.start(table=f"v{number}", **MIRROR)
        first, bad, last = client.call("MGET", 1, 2, 3)
        (alone,) = client.call("MGET", 2)
        assert isinstance(first, bytes) and isinstance(last, bytes), (first, last)
        for reply in (bad, alone, fixture.start(table=f"v{number}", columns="id, *", **MIRROR).call("HGETALL", 2)):
            fails(reply, "ERR")
        assert client.call("PING") == b"PONG" and scan_all(client, 2) == ([b"1", b"2", b"3"], 0, [])
        assert "cannot be read, such as 2" in report(fixture, table=f"v{number}")


def test_mirror_report(fixture: SqlFixture) -> None:
    """the check estimates the size and the pass of a table and of a view"""
    rows = ", ".join(f"({n}, 'some text')" for n in range(1500))
    fixture.sql(f"CREATE TABLE t (id int PRIMARY KEY, body text); INSERT INTO t VALUES {rows};"
                "CREATE VIEW v AS SELECT id, body FROM t WHERE id < 1200")
    for table, count in (("t", 1500), ("v", 1200)):
        told = report(fixture, table=table)
        assert f"size: {count} " in told and re.search(r"^pass: \d+$", told, re.M) and "warning" not in told, told
