"""Setting up a mirror: the manual's page, and the estimate of --check-config."""
import os
import pathlib
import re
import shlex
import subprocess

from tests.harness import HOST, manual, until
from tests.harness.fixtures.follow import FOLLOW, FollowFixture
from tests.harness.needs import allows_direct_io
from tests.harness.postgres import Postgres
from tests.harness.requests import script


def test_mirror_manual(fixture: FollowFixture) -> None:
    """the examples of docs/databases/mirror.md find their rows; PGVECTOR may name the programs of a PostgreSQL"""
    page = manual.read("docs/databases/mirror.md")
    schema, toml, commands = manual.blocks(page)
    postgres = fixture.endings.enter_context(Postgres(programs=os.environ.get("PGVECTOR", "")))
    if not postgres.programs:  # Debian 12 lacks pgvector, whose columns load as this text.
        schema = schema.replace("CREATE EXTENSION vector;", "").replace("vector(2)", "text")
    postgres.sql("CREATE DATABASE app; CREATE ROLE cobnut LOGIN PASSWORD 'secret'")
    postgres.sql(schema, "app")
    file = pathlib.Path(fixture.folder, "mirror.toml")
    file.write_text(toml.replace("localhost", f"{HOST} port={postgres.port}")
                    + 'store-timeout = "30s"\nmax-stale = "1h"\n', "utf-8")
    postgres.sql(subprocess.run([fixture.binary, "--check-config", file], cwd=fixture.folder, capture_output=True,
                                text=True, check=False).stdout, "app")
    node = fixture.server({}, "--save", "", file=str(file))
    client = fixture.connect(node)
    until("the mirror is whole", lambda: "mirror_whole=1" in node.text("INFO", "maps"))
    create, *searches = ([word.encode().decode("unicode_escape").encode("latin-1") for word in shlex.split(line)]
                         for line in commands.splitlines())

    def found() -> list[str]:
        return [key.decode() for search in searches for key in node.ask(*search)[1::2]]

    node.order(*create)
    assert found() == re.findall(r"`(product:\d)`", page), found()
    postgres.sql("UPDATE products SET name = 'Raw', price = 1, embedding = '[-1,0]';"
                 "INSERT INTO products VALUES (3, 'Roast', 20, '[0.75,1e-07]')", "app")
    script(client, "MAP.SYNC product:* -> OK \n HGET product:3 embedding -> [0.75,1e-07]")
    assert found() == ["product:3"] * 3, found()


def test_mirror_estimate(fixture: FollowFixture) -> None:
    """--check-config estimates tables that are partitioned, never analysed or empty, and warns of each limit"""
    def check(fields: str, *flags: str) -> str:
        words = ["--map", f"m:* {database.source} {FOLLOW} mirror yes strip-prefix yes {fields}", *flags]
        done = subprocess.run([fixture.binary, "--check-config", *words], cwd=fixture.folder, capture_output=True,
                              text=True, check=False)
        assert done.returncode == 0, done
        return done.stderr + done.stdout

    database = fixture.database("postgres")
    database.sql("""
        CREATE TABLE parts (id int PRIMARY KEY, body text) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (5000);
        CREATE TABLE high PARTITION OF parts DEFAULT;
        INSERT INTO parts SELECT i, repeat('x', 1000) FROM generate_series(1, 20000) i;
        CREATE VIEW seen AS TABLE parts; CREATE PUBLICATION cobnut FOR ALL TABLES""")
    told = check("table parts max-size 30mb", "--maxmemory", "40mb")
    rows, megabytes = re.findall(r"about (\d+) rows need ([\d.]+)M of memory, and indexes come on top", told)[0]
    assert 18_000 < int(rows) < 22_000 and 18 < float(megabytes) < 24 and "will fail" not in told, told
    told = check("table parts max-size 10mb", "--maxmemory", "16mb")
    assert "exceeds max-size" in told and "nine tenths of maxmemory" in told, told
    if allows_direct_io():
        assert "will fail" not in check("table parts max-size 10mb tier yes", "--maxmemory", "16mb",
                                        "--tier-dir", fixture.folder, "--tier-size", "2gb")
    assert "about 0 rows" in check("table people")
    assert "about 20000 rows" in check("table seen columns id,* follow-tables parts.id")
    assert "rows need" not in check("table parts mirror no")

    database = fixture.database("sqlite")
    database.sql("INSERT INTO texts VALUES ('m:1', 'a', NULL), ('m:2', 'b', NULL), ('m:3', 'c', 1), ('4', 'd', NULL)")
    told = check("table texts columns id,body,expires strip-prefix no max-size 1")
    assert "about 2 rows" in told and "exceeds max-size" in told, told
