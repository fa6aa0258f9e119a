"""Many maps follow one database."""
from typing import Any

from tests.harness import until
from tests.harness.fixtures.follow import FOLLOW, FollowFixture
from tests.harness.postgres import Postgres
from tests.harness.requests import fields_of

TABLES = [f"s{number}.t" for number in range(30)]


def test_thirty_maps(fixture: FollowFixture) -> None:
    """30 maps take one slot and at most 12 connections, and a reset or an error of one leaves the others warm"""
    def store(table: str) -> dict[str, Any]:
        return fields_of(client.call("MAP.STORE", f"{table}:*"))

    def sync(tables: list[str]) -> None:
        waiting = [fixture.begin(node, f"MAP.SYNC {table}:*") for table in tables]
        until("all maps have answered", lambda: all(each.has_input() for each in waiting))
        assert [each.read() for each in waiting] == [b"OK"] * len(tables)

    def slots() -> list[str]:
        return postgres.sql("SELECT slot_name FROM pg_replication_slots")

    postgres = fixture.endings.enter_context(Postgres("autovacuum=off"))
    postgres.sql(f"CREATE ROLE cache LOGIN REPLICATION PASSWORD '{postgres.password}';"
                 "ALTER DEFAULT PRIVILEGES GRANT USAGE ON SCHEMAS TO cache;"
                 "ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO cache;" +
                 "".join(f"CREATE SCHEMA {table[:-2]}; CREATE TABLE {table} (id int PRIMARY KEY, n int);"
                         f"INSERT INTO {table} VALUES (1, 1);" for table in TABLES) +
                 f"CREATE PUBLICATION cobnut FOR TABLE {', '.join(TABLES)}")
    fields = (f'store postgres store-address "{postgres.address("postgres", "cache")}" columns id,n strip-prefix yes '
              f"store-password-file {postgres.password_file} store-timeout 60s {FOLLOW}")
    node, client = fixture.serve_maps({f"{table}:*": f"{fields} table {table}" for table in TABLES})
    sync(TABLES)
    keys = [f"{table}:1" for table in TABLES]
    assert client.call("MGET", *keys) == [b"1"] * 30 and len(first_slots := slots()) == 1
    # Slow loads get further sessions, which close after their replies.
    until("no further session is open",
          lambda: len(postgres.sql("SELECT 1 FROM pg_stat_activity WHERE usename = 'cache'")) <= 12)

    postgres.sql("DROP TABLE s0.t; REVOKE USAGE ON SCHEMA s1 FROM cache; ALTER TABLE s2.t ALTER n TYPE int USING 2;"
                 "TRUNCATE s3.t; UPDATE s4.t SET n = 4; VACUUM FULL s5.t; GRANT SELECT ON s6.t TO cache")
    sync(TABLES[2:])
    until("two maps have no stream", lambda: store("s0.t")["following"] == store("s1.t")["following"] == 0)
    sync(TABLES[2:])
    assert {key.decode() for key in client.call("KEYS", "*")} - set(keys[:2]) == set(keys[5:])
    assert client.call("MGET", *keys[2:6]) == [b"2", None, b"4", b"1"] and slots() == first_slots
