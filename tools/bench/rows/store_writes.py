"""Rates of writes to PostgreSQL that have to wait for each other. stores.py describes their rows of `make bench`."""
import time
from collections.abc import Sequence

from tests.harness import resp, stores, until
from tests.harness.postgres import Postgres

from ..clients import load
from ..clients.load import R
from ..kinds import Kind, Metered
from .maps import NEW_KEYS, VALUE

PIPELINE = 100
REQUESTS_PER_ROUND_TRIP = 1000
# Every tenth document has a folder of its own.
FOLDERS = """
DROP TABLE IF EXISTS documents, folders;
CREATE TABLE folders (id int PRIMARY KEY, body text);
CREATE TABLE documents (id int PRIMARY KEY, body text, folder int REFERENCES folders ON DELETE CASCADE);
CREATE INDEX ON documents (folder);
INSERT INTO folders SELECT generate_series(0, {changes} - 1, 10);
INSERT INTO documents SELECT id, NULL, id FROM folders;
ANALYZE folders, documents;
CHECKPOINT;
"""
# The column `body` is a counter in the first two tables, and the foreign key in the others.
SHOP = """
DROP TABLE IF EXISTS lines, orders, products, shops;
CREATE TABLE shops (id int PRIMARY KEY, body bigint CHECK (body >= 0));
CREATE TABLE products (id int PRIMARY KEY, body bigint CHECK (body >= 0), shop int REFERENCES shops);
CREATE TABLE orders (id int PRIMARY KEY, body int REFERENCES products);
CREATE TABLE lines (id int PRIMARY KEY, body int REFERENCES orders ON DELETE CASCADE);
INSERT INTO shops VALUES (1, 0);
INSERT INTO products VALUES (1, 0, 1);
CHECKPOINT;
"""
SHOP_TABLES = ["shops", "products", "orders", "lines"]
COUNTING = [["INCR", "shops:1"], ["INCR", "products:1"]]


def flags_of(database: Postgres, mode: str, *tables: str) -> list[str]:
    fields = f"strip-prefix yes store-timeout 60s write {mode}"
    return [word for table in tables for word in ("--map", f"{table}:* {stores.fields_of(database, table)} {fields}")]


def behind_rate(server: Metered, requests: Sequence[Sequence[object]], names: Sequence[str]) -> float:
    """Until the outboxes of these maps are empty. The time to encode the requests does not count."""
    encoded = list(map(resp.encode, requests))
    with server.connect(timeout=60) as client:
        began = time.perf_counter()
        for first in range(0, len(encoded), REQUESTS_PER_ROUND_TRIP):
            batch = encoded[first:first + REQUESTS_PER_ROUND_TRIP]
            client.socket.sendall(b"".join(batch))
            for _ in batch:
                line = client.file.readline()
                replies = [client.file.readline() for _ in range(int(line[1:]))] if line.startswith(b"*") else [line]
                assert all(reply.startswith((b"+", b":")) for reply in replies), f"a write has failed: {replies}"
    until("the outboxes are empty", lambda: not any(stores.facts(server, name)["outbox-keys"] for name in names))
    return len(requests) / (time.perf_counter() - began)


def delete_rates(ours: Kind, database: Postgres, rounds: int, changes: int) -> list[float]:
    """If every tenth change deletes a folder, and if it updates one. The others insert documents."""
    def measure(deletes: bool) -> float:
        database.sql(FOLDERS.format(changes=changes))
        requests = [["SET", f"documents:{number}", VALUE] if number % 10 else
                    ["DEL", f"folders:{number}"] if deletes else ["SET", f"folders:{number}", VALUE]
                    for number in range(changes)]
        with ours.server(options=flags_of(database, "behind", "folders", "documents")) as server:
            server.load([("MGET", "folders:-1", "documents:-1")])  # by then the store is connected
            rate = behind_rate(server, requests, ["folders:*", "documents:*"])
        rows = sum(words[0] == "SET" for words in requests)
        assert database.sql("SELECT count(*) FROM documents") == [str(rows)], f"the table has not {rows} rows"
        return rate

    return load.medians([True, False], rounds, measure)


def check_counters(database: Postgres, count: int) -> None:
    found = database.sql("SELECT shops.body, products.body FROM shops, products")
    assert found == [f"{count}|{count}"], f"the counters have not {count} increments: {found}"


def counter_rates(ours: Kind, database: Postgres, rounds: int, orders: int) -> list[float]:
    """Transactions a second, with the counters and without them."""
    def measure(counts: bool) -> float:
        database.sql(SHOP)
        requests = [words for number in range(orders) for words in (
            ["MULTI"], ["SET", f"orders:{number}", "1"], ["SET", f"lines:{number}", str(number)],
            *COUNTING * counts, ["EXEC"])]
        with ours.server(options=flags_of(database, "behind", *SHOP_TABLES)) as server:
            server.load([("MGET", *(f"{table}:1" for table in SHOP_TABLES))])  # by then the store is connected
            rate = behind_rate(server, requests, [f"{table}:*" for table in SHOP_TABLES])
        assert database.sql("SELECT count(*) FROM lines") == [str(orders)], f"the table has not {orders} rows"
        check_counters(database, orders * counts)
        return rate * orders / len(requests)

    return load.medians([True, False], rounds, measure)


def outage_bytes(ours: Kind, database: Postgres, increments: int) -> tuple[int, int]:
    """After so many increments of each counter, and after the first."""
    def outboxes(field: str) -> int:
        return sum(stores.facts(server, f"{table}:*")[field] for table in SHOP_TABLES)

    database.sql(SHOP)
    with ours.server(options=flags_of(database, "behind", *SHOP_TABLES)) as server:
        behind_rate(server, COUNTING, ["shops:*", "products:*"])
        database.kill()
        server.load(COUNTING)
        first = outboxes("outbox-bytes")
        server.load(COUNTING * (increments - 1))
        last = outboxes("outbox-bytes")
        database.start()
        until("the outboxes are empty", lambda: not outboxes("outbox-keys"))
    check_counters(database, increments + 1)
    return last, first


def hot_key_rates(ours: Kind, database: Postgres, rounds: int, writes: int) -> list[float]:
    """In a table with a check, and in one without."""
    def measure(check: str) -> float:
        database.sql(f"DROP TABLE IF EXISTS counters; CREATE TABLE counters (id int PRIMARY KEY, body bigint {check})")
        with ours.server(options=flags_of(database, "through", "counters")) as server:
            server.load([("SET", "counters:1", 0)])
            output = load.run(server, load.benchmark(server, ["INCR", "counters:1"], 1, writes, 1), core=None)
        assert database.sql("SELECT body FROM counters") == [str(writes)], f"the row has not {writes} increments"
        return load.per_second(output)

    return load.medians(["CHECK (body >= 0)", ""], rounds, measure)


def through_rate(ours: Kind, database: Postgres, writes: int, pipeline: int) -> float:
    """Of one client that sets new keys."""
    database.sql("TRUNCATE written")
    with ours.server(options=flags_of(database, "through", "written")) as server:
        server.load([("SET", "written:first", VALUE)])
        words = load.benchmark(server, ["SET", f"written:{R}", VALUE], pipeline,
                               load.whole_rounds(writes, pipeline, 1), NEW_KEYS, 1)
        return load.per_second(load.run(server, words, core=None))


def pipeline_rates(ours: Kind, database: Postgres, rounds: int, writes: int) -> list[float]:
    """Of one client with a pipeline, and without one."""
    return load.medians([PIPELINE, 1], rounds, lambda pipeline: through_rate(ours, database, writes, pipeline))
