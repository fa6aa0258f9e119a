"""The table `items` in PostgreSQL, the shapes of its rows in a map, and the application that changes it."""
import contextlib
import random
import re
import threading
from collections.abc import Iterator
from typing import NamedTuple

from tests.harness.fixtures.databases import PostgresTable
from tests.harness.sql_session import SqlSession

ROWS = 400
STEADY = 50  # The rows up to this id always exist, with the color `steady`. Their prices never fall.
WORDS, COLORS = ["oak", "elm", "ash", "fir", "yew"], ["red", "green", "blue"]
NOW_MS = "(extract(epoch FROM clock_timestamp()) * 1000)::bigint"
LIVE = f"(SELECT * FROM items WHERE expires IS NULL OR expires > {NOW_MS}) live"
SCHEMA = """
CREATE TABLE items (id int PRIMARY KEY, title text, color text NOT NULL DEFAULT 'red', price int NOT NULL DEFAULT 0,
                    body text, expires bigint);
CREATE PUBLICATION cobnut FOR TABLE items"""
BODIES = """
CREATE FUNCTION fill() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.body = {}; RETURN NEW; END';
CREATE TRIGGER fill BEFORE INSERT OR UPDATE OF title, color, price ON items FOR EACH ROW EXECUTE FUNCTION fill()"""
WALSENDERS = "SELECT active_pid FROM pg_replication_slots WHERE active"


class Shape(NamedTuple):
    fields: str  # of the map
    schema: str  # the arguments of FT.CREATE; empty: it cannot be indexed
    command: str  # reads the price of a key
    arguments: tuple[str, ...]
    body: str = ""  # the SQL that computes the column `body`

    def read(self, row: int) -> list[str]:
        return [self.command, f"m:{row}", *self.arguments]

    def lua(self) -> str:
        return f"return redis.call({', '.join([repr(self.command), 'KEYS[1]', *map(repr, self.arguments)])})"


HASHES = Shape("columns id,*,expires", "PREFIX 1 m: SCHEMA title TEXT NOSTEM color TAG price NUMERIC", "HGET",
               ("price",))
DOCUMENTS = Shape("columns id,body,expires value-type json",
                  "ON JSON PREFIX 1 m: SCHEMA $.title AS title TEXT NOSTEM $.color AS color TAG "
                  "$.price AS price NUMERIC", "JSON.GET", (".price",), "jsonb_strip_nulls(to_jsonb(NEW) - ''body'')")
STRINGS = Shape("columns id,body,expires", "", "GET", (), "NEW.price")


class Items:
    """Any thread may use it. Their statements run one at a time."""

    def __init__(self, database: PostgresTable, shape: Shape, rows: int, seed: int) -> None:
        self.server, self.shape, self.random = database.server, shape, random.Random(seed)
        self.fields = f"{database.source} table items {shape.fields}"
        self.session, self.lock = SqlSession(self.server.address(), self.server.password), threading.Lock()
        self.sql(SCHEMA)
        if shape.body:
            self.sql(BODIES.format(shape.body))
        self.insert(1, rows)

    def sql(self, statements: str) -> list[str]:
        """They are repeated if a batch of write-behind gets in their way."""
        with self.lock:
            while True:
                try:
                    return self.session.run(statements)
                except ConnectionError as error:
                    assert re.search("deadlock detected|duplicate key", str(error)), f"{statements}: {error}"

    def insert(self, first: int, last: int, body: str = "NULL") -> None:
        self.sql(f"""INSERT INTO items SELECT n, (ARRAY{WORDS})[n % 5 + 1] || ' nut',
                         CASE WHEN n <= {STEADY} THEN 'steady' ELSE (ARRAY{COLORS})[n % 3 + 1] END, n % 100, {body}
                     FROM generate_series({first}, {last}) n ON CONFLICT DO NOTHING""")

    def prices(self, where: str = "true") -> dict[int, int]:
        rows = self.sql(f"SELECT id || ' ' || price FROM {LIVE} WHERE {where}")
        return {int(row): int(price) for row, price in map(str.split, rows)}

    def any_row(self) -> int:
        """It is not steady, and may be absent."""
        return self.random.randint(STEADY + 1, ROWS * 3 // 2)

    def any_title(self) -> str:
        return " ".join(self.random.sample(WORDS, 2))

    def change(self, commits: int = 1) -> None:
        """Each commit changes few rows, so that a wrong key is seldom healed by a later one."""
        for _ in range(commits):
            self.sql(";".join(self.any_statement() for _ in range(self.random.randint(1, 2))))

    def any_statement(self) -> str:
        pick, row, other = self.random.choice, self.any_row(), self.any_row()
        values = f"'{self.any_title()}', '{pick(COLORS)}', {pick(range(100))}"
        raise_price = f"UPDATE items SET price = price + 1 WHERE id = {self.random.randint(1, STEADY)}"
        return pick([
            raise_price, raise_price,
            f"INSERT INTO items VALUES ({row}, {values}) ON CONFLICT DO NOTHING",
            f"UPDATE items SET (title, color, price) = ({values}) WHERE id = {row}",
            f"UPDATE items SET title = NULL WHERE id = {row}",
            f"UPDATE items SET id = {other} WHERE id = {row} AND NOT EXISTS (SELECT FROM items WHERE id = {other})",
            f"UPDATE items SET expires = {pick(['NULL', '1000', f'{NOW_MS} + 86400000'])} WHERE id = {row}",
            f"DELETE FROM items WHERE id = {row}"])

    def refill(self, meanwhile: str) -> None:
        """Truncates the table, and inserts its rows again from the copy `kept`, in one transaction."""
        self.sql(f"""LOCK items; CREATE TEMPORARY TABLE kept ON COMMIT DROP AS TABLE items; {meanwhile};
                     TRUNCATE items; INSERT INTO items TABLE kept""")

    def walsenders(self) -> list[int]:
        return list(map(int, self.sql(WALSENDERS)))

    def end_streams(self) -> None:
        self.sql(f"SELECT pg_terminate_backend(active_pid) FROM ({WALSENDERS}) senders")

    @contextlib.contextmanager
    def locked(self) -> Iterator[None]:
        """Only this session can read the table."""
        self.sql("BEGIN; LOCK items")
        yield
        self.sql("COMMIT")

    def crash(self) -> None:
        with self.lock:
            self.server.kill()
            self.session.close()
            self.server.start()
