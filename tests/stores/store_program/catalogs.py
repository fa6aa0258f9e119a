"""CATALOG: which tables a delete can reach, and whether a table has checks."""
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


@long
def test_large_catalog(fixture: SqlFixture) -> None:
    """among many tables, each client learns of a new cascade"""
    fixture.sql(table_sql("t") + "".join(table_sql(f"x{number}") for number in range(210)))
    clients = [fixture.start(), fixture.client()]
    assert [catalog(client) for client in clients] == [(0, "t", "")] * 2
    fixture.sql(table_sql("a", "t (id) ON DELETE CASCADE"))
    until("both know it", lambda: all(catalog(client) == (0, "t", "a") for client in clients))
