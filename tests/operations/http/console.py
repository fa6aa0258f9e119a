"""The console in a real browser, while clients use the server."""
import contextlib
import os
import re
import sqlite3

from tests.harness import compression, until
from tests.harness.fixtures.http import HTML_KEY, HttpFixture
from tests.harness.marks import long

from .page import HTML_MAP, HTML_NAME, Page, under_load

# The panels of each view that have something to draw.
PLOTS = {"traffic": [".operations", ".latency", ".latencyParts", ".execution", ".cpu", ".network"],
         "memory": [".memory", ".hits", ".removals", ".curves"],
         "disk": [".aof"], "clients": [".clients"], "overview": [".operations", ".latency", ".hits", ".memory", ".cpu"]}
SECONDS_SHOWN = 12  # at least


def one_server(fixture: HttpFixture, page: Page) -> None:
    server = fixture.server("--maxmemory", "8mb", "--maxmemory-policy", "volatile-lru", "--appendonly", "yes",
                            "--slowlog-log-slower-than", "20000")
    fixture.server("--replicaof", f"127.0.0.1 {server.port}")
    with under_load(server):
        page.visit(server)
        until("the page has its first line", lambda: "operations a second" in page.text("h1"))
        until("keys are evicted", lambda: int(server.info("stats")["evicted_keys"]) > 1000)
        server.ask("BGREWRITEAOF")
        server.order("CONFIG", "SET", "slowlog-log-slower-than", 1000)
        server.ask("EVAL", "for i = 1, 1e6 do end", 1, HTML_KEY)
        server.order("CONFIG", "SET", "slowlog-log-slower-than", 500000)
        until("there is some history", lambda: len(server.json("/console/seconds.json")["samples"]) >= SECONDS_SHOWN)
        for view, plots in PLOTS.items():
            page.go(view)
            page.look(view, plots)
        assert page.fits_window() and page.count(".map-summary") == 0
        page.go("clients")
        assert HTML_KEY.decode() in page.text(".slow") and HTML_NAME in page.text(".clients")
        page.go("traffic")
        assert "to replicas" in page.text(".network")
        page.go("disk")
        legend = r"live data\D*[1-9].*garbage\D*\d.*written per byte changed\D*[1-9]\d*\.\d\d"
        assert re.search(legend, page.text(".aof")), page.text(".aof")

        page.go("overview")
        x, y = page.tab.evaluate("(({right, top}) => [right - 20, top + 40])"
                                 "(document.querySelector('.hits canvas').getBoundingClientRect())")
        page.tab.call("Input.dispatchMouseEvent", type="mouseMoved", x=x, y=y)
        until("all plots show one moment", lambda: page.tab.evaluate("""((times) => times.size === 1 && !times.has(""))
            (new Set([...document.querySelectorAll("#view-overview time")].map((time) => time.textContent)))"""))
        page.click('[data-minutes="1440"]')
        until("the page asks for minutes", lambda: any("minutes.json" in url for url in page.requested()))
    page.check(server)
    server.stop()
    until("the page misses the server", lambda: "does not answer" in page.text("h1"))
    server.start()
    until("the page has it again", lambda: "does not answer" not in page.text("h1"))


def outage(fixture: HttpFixture, page: Page) -> None:
    server = fixture.server("--map", "queue:* max-size 1 eviction none")
    for number in range(30):
        server.order("MAP.SET", f"a:map:with:a:rather:long:name:{number}:*")
    page.visit(server, "traffic")
    with under_load(server), server.connect() as client:
        server.order("CLIENT", "PAUSE", 600_000, "WRITE")
        until("a request waits", lambda: page.count(".waiting li") > 0)
        server.order("CLIENT", "UNPAUSE")
        writes = [("SET", f"queue:{number}", "x") for number in range(50)]
        until("errors of two kinds", lambda: client.call_all([*writes, ("INCR", "queue:0")]) and
              page.count(".errors .swatch") >= 2 and page.count("#verdict.good") == 0)
        page.look("traffic-outage", [".errors", ".waiting"])
        page.go("overview")
        client.call_all(writes)
        page.look("overview-outage", [".errors"])
    assert len(page.rows(".map-summary")) == 31
    assert page.tab.evaluate("""document.querySelector("#finding").textContent = "A long finding. ".repeat(7);
                                document.querySelector("#advice").textContent = "Some long advice. ".repeat(18);
                                document.documentElement.scrollHeight <= innerHeight""")
    page.check(server)


def links(fixture: HttpFixture, page: Page) -> None:
    name = "a&name=b #?%41+\n" + HTML_MAP
    server = fixture.server()
    page.visit(server, "no-such-view")
    assert page.text('[aria-current="page"]') == "Overview"
    server.order("MAP.SET", name, "ttl", "5m")
    until("the overview has the map", lambda: page.rows(".map-summary"))
    page.click(".map-summary td a")
    until("the map has its settings", lambda: "ttl5m" in page.text(".settings"))
    page.tab.events.clear()
    page.tab.call("Page.reload")
    until("a reload keeps them", lambda: "ttl5m" in page.text(".settings") and page.tab.told("Page.loadEventFired"))
    assert page.text(".trail code") == name.replace("\n", "\\n")
    page.tab.evaluate("history.back()")
    until("the overview is back", lambda: page.rows(".map-summary"))
    assert server.ask("MAP.DEL", name) == 1
    page.tab.evaluate("history.forward()")
    until("the map is gone", lambda: "no such map" in page.text(".trail") and not page.text(".settings"))
    page.check(server)


def maps_panel(fixture: HttpFixture, page: Page) -> None:
    maps = [("product:*", "max-size", "2mb", "eviction", "lru"), ("session:*", "max-idle", "10m"),
            ("user:*", "max-size", 100, "eviction", "none"), (HTML_MAP, "max-size", 4)]
    server = fixture.server()
    for words in maps:
        server.order("MAP.SET", *words)
    server.order("SET", HTML_KEY, "x")
    server.ask("MGET", HTML_KEY, HTML_KEY + b"missing")

    def rows() -> list[list[str]]:
        return page.rows(".maps")

    with under_load(server):
        page.visit(server, "maps")
        until("products are evicted", lambda: rows() and rows()[0][5] != "0")
        page.look("maps")
        page.go("maps?name=product:*")
        until("the map has its plots", lambda: "evicted" in page.text(".removals .legend"))
        page.look("map", [".mapSize", ".hits", ".removals"])
        page.go("memory")
        page.look("memory-of-maps", [".curves"])
        page.go("maps")
    assert [row[0] for row in rows()] == [words[0] for words in maps] and rows()[0][1].endswith(" of 2 MB"), rows()
    assert rows()[3] == [HTML_MAP, "1 of 4 keys", "", "1", "50 %", "0", "0", "0"], rows()
    assert page.count(".maps .notice, .stores") == 0
    page.check(server)

    replica = fixture.server("--replicaof", f"127.0.0.1 {server.port}")
    page.visit(replica, "maps")
    until("a replica without maps warns", lambda: "differ" in page.text(".maps .notice"))
    page.look("maps-differ")
    for words in maps:
        replica.order("MAP.SET", *words)
    until("the notice is gone", lambda: len(rows()) == len(maps) and not page.text(".maps .notice"))
    page.check(replica)


def stores_panel(fixture: HttpFixture, page: Page) -> None:
    file = os.path.join(fixture.folder, "app.db")
    with contextlib.closing(sqlite3.connect(file)) as database:
        database.execute("CREATE TABLE t (id TEXT PRIMARY KEY, body TEXT CHECK (body != 'bad'))")
        database.execute("CREATE TABLE cobnut_writers (name text NOT NULL, session smallint NOT NULL, "
                         "owner text NOT NULL, attempt text NOT NULL, PRIMARY KEY (name, session))")
    store = ("store", "sqlite", "store-address", file, "table", "t", "columns", "id, body", "store-timeout", "1m")
    server = fixture.server("--enable-protected-configs", "yes", "--map", "page:* ttl 5m")
    server.order("MAP.SET", "user:*", *store, "write", "behind")
    server.order("MAP.SET", HTML_MAP, "store", f"unix:{fixture.folder}/nobody.sock")
    assert server.ask("GET", "user:1") is None
    server.order("MSET", "user:2", "good", "user:3", "bad")

    def rows() -> list[list[str]]:
        return page.rows(".stores")

    page.visit(server, "maps")
    until("a write is dead-lettered",
          lambda: [(row[1], row[6]) for row in rows()] == [("up", "1"), ("unreachable", "0")])
    assert rows()[0][:5] == ["user:*", "up", "1", "1", "1"] and rows()[0][5].startswith("1 key, "), rows()
    assert rows()[1] == [HTML_MAP, "unreachable", "0", "0", "0", "empty", "0"], rows()
    assert "MAP.STORE" in page.text(".stores .note")
    page.look("stores")
    assert server.ask("MAP.STORE", "user:*", "DROP", "user:3") == 1
    assert server.ask("MAP.DEL", HTML_MAP) == 1
    until("all is well", lambda: [row[5:] for row in rows()] == [["empty", "0"]] and not page.text(".stores .note"))

    server.order("MAP.SET", "user:*", "follow", "yes")
    server.order("MAP.SET", "item:*", "store", f"unix:{fixture.folder}/nobody.sock", "follow", "yes")
    until("one map follows", lambda: [row[1] for row in page.rows(".followers")] == ["up", "none"])
    assert "no change stream" in page.text(".followers .notice")
    server.order("MAP.SET", "item:*", "mirror", "yes")
    until("the mirror waits", lambda: page.rows(".mirrors") == [["item:*", "waiting", "0", "0", "0"]])
    page.look("followers")
    page.go("maps?name=user:*")
    assert "store-address(hidden)" in page.text(".settings")
    page.look("map-with-store", [".mapStore"])
    page.check(server)


def compression_panel(fixture: HttpFixture, page: Page) -> None:
    server = fixture.server()
    compression.turn_on(server)

    def rows() -> list[list[str]]:
        return page.rows(".compression")

    page.visit(server, "maps")
    until("the server has a row", lambda: [row[0] for row in rows()] == ["all keys"])
    server.order("MAP.SET", HTML_MAP, "compression", "yes")
    for number in range(20):
        server.order("SET", HTML_KEY + b"%d" % number, compression.record(number))
    until("the map has one", lambda: [row[:2] for row in rows()] == [[HTML_MAP, "20"], ["all keys", "20"]])
    assert float(rows()[0][3]) > 1 and rows()[0][4].endswith("KB"), rows()
    page.look("compression")
    page.check(server)


def tier_panel(fixture: HttpFixture, page: Page) -> None:
    server = fixture.server("--tier-dir", ".", "--tier-size", "64mb", "--tier-segment-size", "256kb",
                            "--map", "product:* tier yes max-size 2mb eviction lru", "--map", "user:*")
    server.order("MAP.SET", HTML_MAP, "tier", "yes")
    with under_load(server):
        page.visit(server, "disk")
        until("reads have a latency", lambda: any(row[3].endswith("s") for row in page.rows(".tier")))
        page.look("tier")
    assert [row[0] for row in page.rows(".tier")] == ["ok", "product:*", HTML_MAP]
    page.check(server)


def indexes(fixture: HttpFixture, page: Page) -> None:
    server = fixture.server()
    page.visit(server, "search")
    assert "no index" in page.text(".indexes")
    server.order("FT.CREATE", HTML_NAME, "PREFIX", 2, "doc:", HTML_KEY, "SCHEMA", "price", "AS", HTML_NAME, "NUMERIC",
                 "title", "TEXT", "SORTABLE", "look", "VECTOR", "HNSW", 6, "TYPE", "FLOAT32", "DIM", 4,
                 "DISTANCE_METRIC", "L2")
    with server.connect() as client:
        client.call_all([*(("HSET", f"doc:{price}", "price", price) for price in (1, 2, 3)),
                         ("HSET", HTML_KEY, "price", "no number")])
    until("the index has its row", lambda: [(row[0], row[1], row[3]) for row in page.rows(".indexes")] ==
          [(HTML_NAME, "3", "1")])
    assert page.text(".indexes .bad") == "1"
    page.click(".indexes a")
    until("the index has its error", lambda: HTML_KEY.decode() in page.text(".last-error"))
    assert page.rows(".schema")[1] == ["title", "TEXT", "SORTABLE"], page.rows(".schema")
    page.look("index")
    page.check(server)


@long
def browser(fixture: HttpFixture) -> None:
    """the console in Chromium, light and dark, for a phone and a laptop"""
    with Page(fixture) as page:
        for part in (one_server, outage, links, maps_panel, stores_panel, compression_panel, tier_panel, indexes):
            part(fixture, page)
