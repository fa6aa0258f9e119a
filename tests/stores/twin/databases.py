"""Three databases with one schema: Cobnut's primary, a spare on another server, and the twin. None is in UTC."""
from __future__ import annotations

import contextlib
import decimal
import json
from typing import Any, Union

from tests.harness import HOST, Relay, until
from tests.harness.mysql import Mysql
from tests.harness.postgres import Postgres

from .sessions import MysqlSession, PostgresSession, Rows

Session = Union[PostgresSession, MysqlSession]

# Each table has a map of its name, with these fields. A parent comes before its children.
MAPS = {"stock": "columns id,amount", "hits": "columns id,amount", "accounts": "columns id,*",
        "profiles": "columns id,body value-type json", "folders": "columns id,name", "notes": "columns id,*",
        "pins": "columns id,*", "receipts": "columns id,name", "ledgers": "columns id,amount"}
CHAIN = ("folders", "notes", "pins")  # each cascades to the next
IDS = range(1, 4)
# Only SQL sets `memo`, so a row loses it when it is deleted and inserted again.
COLUMNS = {
    "stock": "amount int CHECK (amount >= 0), worth int, changed {clock}",
    "hits": "amount int",
    "accounts": "name text, balance int NOT NULL DEFAULT 20 CHECK (balance >= 0), peak int DEFAULT 0, born date, "
                "due {instant} NULL, due_day date, quota0 int DEFAULT 100",
    "profiles": "body {json}",
    "folders": "name text",
    "notes": "folder int NOT NULL, body varchar(99) DEFAULT 'empty' CHECK (body <> ''), "
             "FOREIGN KEY (folder) REFERENCES folders (id) ON DELETE CASCADE",
    "pins": "note int NOT NULL, pos int UNIQUE, FOREIGN KEY (note) REFERENCES notes (id) ON DELETE CASCADE",
    "receipts": "name text, price int",
    "ledgers": "amount bigint CHECK (amount >= 0)"}
# `peak` shows each balance that was stored, and `due_day` shows the time zone of the writer's session.
# `price` shows what `hits` had when the receipt was inserted.
TRIGGERS = {
    "stock": "{set} NEW.worth = 3 * NEW.amount; {set} NEW.changed = LOCALTIMESTAMP;",
    "accounts": "{set} NEW.peak = greatest(NEW.peak, NEW.balance); {set} NEW.due_day = CAST(NEW.due AS date); "
                "IF NEW.name = 'banned' THEN {refuse}; END IF;",
    "receipts": "{set} NEW.price = coalesce(NEW.price, (SELECT amount FROM hits WHERE id = NEW.id), -99);"}
COMPARED = {"stock": "id, memo, amount, worth, "
                     "changed BETWEEN LOCALTIMESTAMP - INTERVAL '4' HOUR AND LOCALTIMESTAMP + INTERVAL '4' HOUR"}


def literal(value: object) -> str:
    return "NULL" if value is None else f"'{value}'"


def parse_document(text: Any) -> dict[str, Any]:
    return json.loads(text, parse_float=decimal.Decimal)


def rows_of(session: Session, table: str, condition: str = "true") -> Rows:
    """Documents are equal if their values are, and clocks if they are in the same time zone."""
    rows = session.run(f"SELECT {COMPARED.get(table, '*')} FROM {table} WHERE {condition} ORDER BY id")
    if table == "profiles":
        return tuple((*row[:-1], str(sorted(parse_document(row[-1]).items()))) for row in rows)
    return rows


class Databases:
    dialect: dict[str, str]
    can_follow = False

    def __init__(self, endings: contextlib.ExitStack) -> None:
        self.servers = [self.start_server(endings) for _ in range(2)]  # the first is the primary
        self.servers[0].sql("CREATE DATABASE twin")
        self.primary, self.spare, self.twin = (
            endings.enter_context(contextlib.closing(self.connect(self.servers[number], name)))
            for number, name in ((0, "app"), (1, "app"), (0, "twin")))
        self.set_read_only(self.servers[1], True)
        self.relay = endings.enter_context(contextlib.closing(Relay()))
        self.hosts = ",".join(f"{HOST}:{self.relay.listen(server.port)}" for server in self.servers)

    def start_server(self, endings: contextlib.ExitStack) -> Any:
        raise NotImplementedError

    def connect(self, server: Any, database: str) -> Session:
        """The session may write also while its server is read-only."""
        raise NotImplementedError

    def set_read_only(self, server: Any, is_read_only: bool) -> None:
        raise NotImplementedError

    def create_trigger(self, table: str, body: str) -> None:
        raise NotImplementedError

    def fields(self, table: str) -> str:
        return f"{self.dialect['store'].format(self.hosts)} table {table} {MAPS[table]} strip-prefix yes"

    def run_everywhere(self, statement: str) -> None:
        for session in (self.primary, self.spare, self.twin):
            session.run(statement)

    def run_on_both(self, statement: str) -> None:
        for session in (self.primary, self.twin):
            session.run(statement)

    def create_tables(self) -> None:
        self.run_everywhere(f"DROP TABLE IF EXISTS {', '.join(reversed(MAPS))}")
        for table, columns in COLUMNS.items():
            memo = "" if table in CHAIN[1:] else "memo varchar(99) DEFAULT 'new', "
            self.run_everywhere(f"CREATE TABLE {table} (id int PRIMARY KEY, {memo}{columns.format(**self.dialect)})")
        for table, body in TRIGGERS.items():
            self.create_trigger(table, body.format(**self.dialect))

    def switch_over(self) -> None:
        """The old primary stays up with its connections, and gets no further change. No write may be under way."""
        self.set_read_only(self.servers[0], True)
        for table in MAPS:
            self.spare.run(f"DELETE FROM {table}")
            for row in self.primary.run(f"SELECT * FROM {table}"):
                self.spare.run(f"INSERT INTO {table} VALUES ({', '.join(map(literal, row))})")
        self.servers.reverse()
        self.primary, self.spare = self.spare, self.primary
        self.set_read_only(self.servers[0], False)

    def await_no_sessions(self) -> None:
        until("Cobnut's sessions have ended", lambda: not self.primary.run(self.dialect["sessions"]))


class PostgresDatabases(Databases):
    can_follow = True
    dialect = {
        "store": "store postgres store-address postgresql://cobnut:secret@{}/app",
        "sessions": "SELECT 1 FROM pg_stat_activity WHERE usename = 'cobnut'",
        "clock": "timestamp", "instant": "timestamptz", "json": "jsonb", "set": "", "refuse": "RAISE check_violation",
        "widen": "ALTER {} TYPE bigint", "from_unix": "to_timestamp({})", "utc": "+00",
        "json_set": "jsonb_set(body, '{{{}}}', '{}')", "json_remove": "body - '{}'"}

    def start_server(self, endings: contextlib.ExitStack) -> Postgres:
        server = endings.enter_context(Postgres("timezone=JST-9"))
        server.sql("CREATE DATABASE app; CREATE USER cobnut REPLICATION PASSWORD 'secret'")
        server.sql("ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO cobnut;"
                   "CREATE PUBLICATION cobnut FOR ALL TABLES", "app")
        return server

    def connect(self, server: Postgres, database: str) -> Session:
        return PostgresSession(server, database)

    def set_read_only(self, server: Postgres, is_read_only: bool) -> None:
        value = "on" if is_read_only else "off"
        server.sql(f"ALTER SYSTEM SET default_transaction_read_only = {value}; SELECT pg_reload_conf()")
        until("the setting holds", lambda: server.sql("SHOW default_transaction_read_only") == [value])

    def create_trigger(self, table: str, body: str) -> None:
        self.run_everywhere(
            f"CREATE OR REPLACE FUNCTION on_{table}() RETURNS trigger LANGUAGE plpgsql AS "
            f"$$ BEGIN {body} RETURN NEW; END $$;"
            f"CREATE TRIGGER derive BEFORE INSERT OR UPDATE ON {table} FOR EACH ROW EXECUTE FUNCTION on_{table}()")


class MysqlDatabases(Databases):
    dialect = {
        "store": "store mysql store-address mysql://cobnut:secret@{}/app?tls=no",
        "sessions": "SELECT 1 FROM information_schema.processlist WHERE user = 'cobnut'",
        "clock": "datetime", "instant": "timestamp", "json": "longtext", "set": "SET",
        "refuse": "SIGNAL SQLSTATE '23000' SET MESSAGE_TEXT = 'check_violation'",
        "widen": "MODIFY {} bigint DEFAULT 100", "from_unix": "from_unixtime({})", "utc": "",
        "json_set": "json_set(body, '$.{}', {})", "json_remove": "json_remove(body, '$.{}')"}

    def start_server(self, endings: contextlib.ExitStack) -> Mysql:
        server = endings.enter_context(Mysql("default-time-zone=+09:00", "sql-mode=TRADITIONAL"))
        server.sql("CREATE USER cobnut IDENTIFIED BY 'secret';"
                   "GRANT SELECT, INSERT, UPDATE, DELETE, TRIGGER ON app.* TO cobnut")
        return server

    def connect(self, server: Mysql, database: str) -> Session:
        return MysqlSession(server, database)

    def set_read_only(self, server: Mysql, is_read_only: bool) -> None:
        server.sql(f"SET GLOBAL read_only = {is_read_only}")

    def create_trigger(self, table: str, body: str) -> None:
        for event in ("INSERT", "UPDATE"):
            self.run_everywhere(
                f"CREATE TRIGGER {table}_{event} BEFORE {event} ON {table} FOR EACH ROW BEGIN {body} END")
