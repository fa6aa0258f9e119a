"""Setting up a mirror: the manual's page, and the estimate of --check-config."""
import os
import pathlib
import re
import shlex
import struct
import subprocess

from tests.harness import HOST, manual, until
from tests.harness.fixtures.follow import FOLLOW, FollowFixture
from tests.harness.fixtures.stores import map_of
from tests.harness.needs import allows_direct_io
from tests.harness.postgres import Postgres
from tests.harness.requests import script


def test_mirror_manual(fixture: FollowFixture) -> None:
    """the shop of docs/databases/mirror.md finds its rows, also after a brand is renamed and an offer has ended"""
    page = manual.read("docs/databases/mirror.md")
    schema, toml, commands = manual.blocks(page)[:3]
    postgres = fixture.endings.enter_context(Postgres())
    postgres.sql("CREATE DATABASE app; CREATE ROLE cobnut LOGIN PASSWORD 'secret'")
    postgres.sql(schema, "app")
    file = pathlib.Path(fixture.folder, "mirror.toml")
    file.write_text(toml.replace("localhost", f"{HOST} port={postgres.port}") + 'store-timeout = "30s"\n', "utf-8")
    postgres.sql(subprocess.run([fixture.binary, "--check-config", file], cwd=fixture.folder, capture_output=True,
                                text=True, check=False).stdout, "app")
    node = fixture.server({}, "--save", "", file=str(file))
    until("the mirror is whole", lambda: "mirror_whole=1" in node.text("INFO", "maps"))
    create, *searches = map(shlex.split, commands.splitlines())

    def found() -> list[str]:
        return [key.decode() for search in searches for key in node.ask(*search)[1::2]]

    node.order(*create)
    assert found() == re.findall(r"`(product:\d)`", page), found()
    postgres.sql("UPDATE brands SET name = 'Essex'; UPDATE products SET offer_ends = now() + '100 ms'", "app")
    postgres.sql("SELECT pg_sleep_until(max(offer_ends)) FROM products", "app")
    node.order("MAP.SYNC", "product:*")
    assert found() == ["product:1"], found()


def test_mirror_vectors(fixture: FollowFixture) -> None:
    """a column of pgvector is searched; PGVECTOR may name the programs of a PostgreSQL that has it"""
    postgres = fixture.endings.enter_context(Postgres(programs=os.environ.get("PGVECTOR", "")))
    kind = "vector(2)" if postgres.programs else "text"  # Debian 12 lacks pgvector, whose columns load as this text.
    postgres.sql(f"""{"CREATE EXTENSION vector;" if postgres.programs else ""}
        CREATE TABLE products (id int PRIMARY KEY, embedding {kind}); CREATE PUBLICATION cobnut FOR TABLE products;
        INSERT INTO products VALUES (1, '[1,0]'), (2, '[0,1]')""")
    node, client = fixture.serve_maps(map_of(
        f'store postgres store-address "{postgres.address()} password={postgres.password}" table products',
        f"strip-prefix yes {FOLLOW} mirror yes"))
    client.ok("FT.CREATE products PREFIX 1 m: SCHEMA embedding VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2")
    nearest = ("FT.SEARCH", "products", "*=>[KNN 1 @embedding $v]", "NOCONTENT", "PARAMS", 2, "v",
               struct.pack("<2f", 1, 0), "DIALECT", 2)
    node.await_store(mirror="whole")
    assert node.ask(*nearest) == [1, b"m:1"]
    postgres.sql("UPDATE products SET embedding = '[-1,0]'; INSERT INTO products VALUES (3, '[0.75,1e-07]')")
    script(client, "MAP.SYNC m:* -> OK \n HGET m:3 embedding -> [0.75,1e-07]")
    assert node.ask(*nearest) == [1, b"m:3"]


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
