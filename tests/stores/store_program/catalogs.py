"""CATALOG: which tables a delete can reach, which are related, and what a table and its columns check."""
from tests.harness import until
from tests.harness.marks import long
from tests.harness.mysql import trigger_sql

from .fixture import MysqlFixture, PostgresFixture, SqlFixture, SqliteFixture, StoreClient


def table_sql(name: str, reference: str = "") -> str:
    link = f", FOREIGN KEY (body) REFERENCES {reference}" if reference else ""
    return f"CREATE TABLE {name} (id integer PRIMARY KEY, body integer{link});"


def add_trigger(fixture: SqlFixture, event: str, table: str) -> None:
    name, when = f"{table}_{event[0]}", f"AFTER {event} ON {table}"
    fixture.sql({"sqlite": f"CREATE TRIGGER {name} {when} BEGIN SELECT 1; END;",
                 "mysql": trigger_sql(name, when, "DO 1"),
                 "postgres": f"CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';"
                             f"CREATE TRIGGER {name} {when} EXECUTE FUNCTION {name}()"}[fixture.kind])


def catalog(client: StoreClient) -> tuple[int, str, str]:
    """Whether it has checks, its tables, and the reached ones."""
    reply = client.call("CATALOG")
    assert isinstance(reply, list) and reply[4] == [b"id"], reply
    tables, reached = (" ".join(name.decode().split(".")[-1] for name in names if name != b"elsewhere")
                       for names in reply[2:4])
    return reply[1], tables, reached


def test_catalog(fixture: SqlFixture) -> None:
    """the catalog follows foreign keys and migrations; a trigger, a view and own SQL may reach any table"""
    fixture.sql(table_sql("t") + "CREATE VIEW v AS SELECT * FROM t;"
                "CREATE TABLE stock (id integer PRIMARY KEY, body integer CHECK (body > 0))")
    client = fixture.start()
    assert catalog(client) == (0, "t", "")
    fixture.sql(table_sql("a", "t (id) ON DELETE CASCADE") + table_sql("b", "a (id) ON DELETE SET NULL") +
                table_sql("c", "b (id) ON DELETE CASCADE") + table_sql("d", "t (id)") +
                table_sql("tree", "tree (id) ON DELETE CASCADE"))
    assert catalog(client) == (0, "t", "a b")
    add_trigger(fixture, "UPDATE", "t")
    add_trigger(fixture, "DELETE", "b")
    assert catalog(client) == (1, "t", "a b")
    add_trigger(fixture, "UPDATE", "b")
    assert catalog(client) == (1, "t", "*")
    assert catalog(fixture.start(table="b")) == (1, "b", "*")
    assert catalog(fixture.start(table="tree")) == (1, "tree", "tree")
    assert catalog(fixture.start(table="stock")) == (1, "stock", "")
    assert catalog(fixture.start(table="stock", delete="DELETE FROM stock WHERE id = $1")) == (1, "stock", "*")
    assert catalog(fixture.start(table="v", read_only="yes")) == (1, "*", "*")


def test_catalog_of_kind(fixture: SqlFixture) -> None:
    """PostgreSQL's partitions and rules; MySQL's grants and schemas; two addresses of one database"""
    fixture.sql(table_sql("t"))
    client = fixture.start()
    if isinstance(fixture, PostgresFixture):
        fixture.sql(table_sql("p")[:-1] + " PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p DEFAULT;"
                    "ALTER TABLE p1 ADD FOREIGN KEY (body) REFERENCES t ON DELETE SET DEFAULT;" +
                    table_sql("a", "p1 ON DELETE CASCADE"))
        other = fixture.start(table="p", address=f"{fixture.settings['address']} sslmode=disable")
        assert (catalog(client), catalog(other)) == ((0, "t", "p1"), (1, "p p1", "a"))
        fixture.sql("CREATE RULE too AS ON DELETE TO t DO ALSO DELETE FROM a")
        assert catalog(client) == (0, "t", "*")
    elif isinstance(fixture, MysqlFixture):
        user = f"few_{fixture.name}"
        fixture.sql(f"CREATE USER {user} IDENTIFIED BY '{fixture.server.password}'; GRANT ALL ON t TO {user}")
        address = fixture.server.address(fixture.name, user)
        assert catalog(fixture.start(address=address)) == (1, "*", "*")
        fixture.sql(f"GRANT TRIGGER ON {fixture.name}.* TO {user}; CREATE DATABASE {user};" +
                    table_sql("a", "t (id) ON DELETE CASCADE") +
                    table_sql(f"{user}.far", f"{fixture.name}.t (id) ON DELETE CASCADE"))
        other = fixture.start(address=address)
        assert catalog(other) == (0, "t", "a")
        assert set(other.call("CATALOG")[3]) & set(fixture.start(table=f"{user}.far").call("CATALOG")[2])
        fixture.sql(f"DROP DATABASE {user}")
    else:
        assert isinstance(fixture, SqliteFixture)
        fixture.path("link.db").symlink_to(fixture.file)
        other = fixture.start(address="link.db")
    assert client.call("CATALOG")[0] == other.call("CATALOG")[0] != b""


def relations(client: StoreClient) -> tuple[int, str]:
    """Whether it has code, and the related tables."""
    reply = client.call("CATALOG")
    return reply[5], " ".join(name.decode().split(".")[-1] for name in reply[6])


def columns(client: StoreClient) -> dict[str, str]:
    words = [word.decode() for word in client.call("CATALOG")[7]]
    return {words[at]: "|".join(words[at + 1:at + 5]) for at in range(0, len(words), 5)}


def test_related_tables(fixture: SqlFixture) -> None:
    """tables are related along foreign keys in both directions, and to themselves by a further unique key"""
    fixture.sql(table_sql("t") + table_sql("lone") + "CREATE VIEW v AS SELECT * FROM t")
    client, lone = fixture.start(), fixture.start(table="lone")
    assert relations(client) == (0, "")
    fixture.sql(table_sql("a", "t (id)") + table_sql("up") + table_sql("b", "up (id)")[:-2] +
                ", FOREIGN KEY (body) REFERENCES a (id)); CREATE UNIQUE INDEX i ON lone (body, id)")
    assert (relations(client), relations(lone)) == ((0, "a b t up"), (0, ""))
    fixture.sql("CREATE UNIQUE INDEX j ON lone (body)")
    add_trigger(fixture, "DELETE", "t")
    assert (relations(client), relations(lone)) == ((1, "a b t up"), (0, "lone"))
    assert relations(fixture.start(table="lone", delete="DELETE FROM lone WHERE id = $1"))[0] == 1
    assert relations(fixture.start(table="v", read_only="yes")) == (1, "*")
    if isinstance(fixture, PostgresFixture):
        fixture.sql(table_sql("p")[:-1] + " PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p DEFAULT")
        parted = fixture.start(table="p")
        assert relations(parted) == (0, "")
        fixture.sql("ALTER TABLE p1 ADD FOREIGN KEY (body) REFERENCES lone")
        assert relations(parted) == relations(lone) == (0, "lone p p1") and columns(parted) == {"body": "1|null||"}


def test_catalog_columns(fixture: SqlFixture) -> None:
    """the catalog tells the keys, the defaults and the scale of each column; a constant is what a load returns"""
    fixture.sql(table_sql("up") + "CREATE TABLE t (id integer PRIMARY KEY, p integer, u integer UNIQUE,"
                " n integer DEFAULT -100, role text DEFAULT 'user', word text DEFAULT 'NULL', blank text DEFAULT '',"
                " yes boolean DEFAULT true, price numeric(9, 2) DEFAULT 1.5, rate real DEFAULT 2,"
                " at timestamp NULL DEFAULT CURRENT_TIMESTAMP, FOREIGN KEY (p) REFERENCES up (id));"
                "INSERT INTO t (id) VALUES (1)")
    client = fixture.start(columns="id, *")
    scale = "-1" if fixture.kind == "sqlite" else "2"
    expected = {name.decode(): f"0|constant|{value.decode()}|{scale if name == b'price' else ''}"
                for name, value in client.hash(1).items()}
    assert columns(client) == expected | {"p": "1|null||", "u": "1|null||", "at": "0|computed||"}
    fixture.sql("ALTER TABLE t ADD g integer GENERATED ALWAYS AS (n + 1) VIRTUAL; CREATE UNIQUE INDEX i ON t (g)"
                if fixture.kind == "mysql" else "CREATE UNIQUE INDEX i ON t (u) WHERE n > 0")
    assert all(facts.startswith("1") for facts in columns(client).values())


def test_limits_are_checks(fixture: SqlFixture) -> None:
    """a type that refuses more than the usual ones is a check, if the map has its column"""
    types = ["integer NOT NULL DEFAULT 0"]
    if fixture.kind != "sqlite":
        types += ["smallint", "varchar(5)", "numeric(5, 2)"]
        types += ["int unsigned", "enum('a')"] if fixture.kind == "mysql" else ["mood"]
    fixture.sql(("CREATE TYPE mood AS ENUM ('a');" if fixture.kind == "postgres" else "") +
                "CREATE TABLE t (id integer PRIMARY KEY, body bigint" +
                "".join(f", c{number} {each}" for number, each in enumerate(types)) + ")")
    assert catalog(fixture.start())[0] == 0
    for number, each in enumerate(types):
        assert catalog(fixture.start(columns=f"id, c{number}"))[0] == 1, each


@long
def test_large_catalog(fixture: SqlFixture) -> None:
    """among many tables, each client learns of a new cascade"""
    fixture.sql(table_sql("t") + "".join(table_sql(f"x{number}") for number in range(210)))
    clients = [fixture.start(), fixture.client()]
    assert [catalog(client) for client in clients] == [(0, "t", "")] * 2
    fixture.sql(table_sql("a", "t (id) ON DELETE CASCADE"))
    until("both know it", lambda: all(catalog(client) == (0, "t", "a") for client in clients))
