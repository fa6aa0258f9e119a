"""The console in a real browser, while clients use the server."""
import contextlib
import itertools
import os
import random
import re
import sqlite3
import threading
from collections.abc import Iterator

from tests.harness import Client, compression, until
from tests.harness.chromium import Chromium
from tests.harness.fixtures.http import HTML_KEY, ODD_KEYS, HttpFixture, Observed
from tests.harness.marks import long
from tests.harness.slots import tag_of

PASSWORD = "a long random text"
HTML_NAME = "<i>shop</i>"
HTML_MAP = HTML_KEY.decode() + "*"
PLOTS = ["operations", "latency", "memory", "hits", "removals", "log", "curves", "clients"]
WIDTHS = {"phone": 390, "desk": 1360}
SECONDS_SHOWN = 12  # at least
# How many pixels of a canvas have a colour. Axes and labels are grey.
COLOURED = """((canvas) => {
  const {data} = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  let count = 0;
  for (let i = 0; i < data.length; i += 4) {
    const [r, g, b, alpha] = data.subarray(i, i + 4);
    count += alpha > 100 && Math.max(r, g, b) - Math.min(r, g, b) > 60;
  }
  return count;
})(document.querySelector("#%s canvas"))"""


def shop(client: Client, stopped: threading.Event) -> None:
    """Reads products through a cache that is too small for them, and keeps carts and short sessions."""
    choose = random.Random(1)
    client.call("CLIENT", "SETNAME", HTML_NAME)
    while not stopped.wait(0.01):
        keys = [f"product:{int(20000 * choose.random() ** 3)}:page" for _ in range(choose.randrange(50, 150))]
        values = client.call_all([("GET", key) for key in keys])
        client.call_all([("SET", key, "x" * 1500, "EX", 3600) for key, value in zip(keys, values) if value is None] +
                        [("SET", f"session:{choose.getrandbits(64):x}", "x", "PX", 500) for _ in range(8)] +
                        [("HINCRBY", f"user:{choose.randrange(300)}:cart", key, 1) for key in keys[:12]] +
                        [("ZINCRBY", "shop:ranking", 1, key) for key in keys[:6]])


@contextlib.contextmanager
def under_load(server: Observed) -> Iterator[None]:
    stopped = threading.Event()
    with server.connect() as client:
        thread = threading.Thread(target=shop, args=(client, stopped))
        thread.start()
        try:
            yield
        finally:
            stopped.set()
            thread.join()


def text_of(tab: Chromium, selector: str) -> str:
    return str(tab.evaluate(f"document.querySelector('{selector}')?.textContent ?? ''"))


def rows_of(tab: Chromium, selector: str) -> list[list[str]]:
    return list(tab.evaluate(f"""[...document.querySelectorAll("{selector} tbody tr")]
        .map((row) => [...row.cells].map((cell) => cell.textContent.replaceAll("\\xa0", " ")))"""))


def shows_maps(tab: Chromium) -> bool:
    return bool(tab.evaluate("document.querySelector('#maps').offsetHeight > 0"))


def visit(tab: Chromium, url: str) -> None:
    tab.call("Page.navigate", url="about:blank")
    tab.events.clear()
    tab.call("Page.navigate", url=url)


def look_at(fixture: HttpFixture, tab: Chromium, name: str, canvases: list[str]) -> None:
    for (device, width), scheme in itertools.product(WIDTHS.items(), ("light", "dark")):
        tab.emulate(width, 800, scheme)
        tab.emulate(width, tab.evaluate("document.body.scrollHeight"), scheme)
        if fixture.screenshots:
            tab.screenshot(os.path.join(fixture.screenshots, f"{name}-{device}-{scheme}.png"))
        for canvas in canvases:
            assert tab.evaluate(COLOURED % canvas) > 20, f"{canvas} is empty: {device}, {scheme}"
        assert tab.evaluate("""[document.documentElement, ...document.querySelectorAll("section, .scrolls")]
                               .every((each) => each.scrollWidth <= each.clientWidth)"""), f"too wide for a {device}"
        is_dark = int(tab.evaluate("getComputedStyle(document.body).backgroundColor.match(/\\d+/)[0]")) < 128
        assert is_dark == (scheme == "dark")


def check_events(tab: Chromium, server: Observed) -> None:
    assert not tab.told("Runtime.exceptionThrown"), tab.told("Runtime.exceptionThrown")
    errors = [told["entry"] for told in tab.told("Log.entryAdded") if told["entry"]["level"] == "error"]
    assert not errors, errors
    asked = {told["request"]["url"].split("/")[2].split("@")[-1] for told in tab.told("Network.requestWillBeSent")}
    assert asked == {f"127.0.0.1:{server.http_port}"}, asked
    tab.events.clear()


def one_server(fixture: HttpFixture, tab: Chromium) -> None:
    server = fixture.server("--maxmemory", "8mb", "--maxmemory-policy", "volatile-lru", "--appendonly", "yes",
                            "--slowlog-log-slower-than", "20000")
    replica = fixture.server("--replicaof", f"127.0.0.1 {server.port}")
    for i, key in enumerate(ODD_KEYS):
        server.order("SET", key, "x" * 30000 * (i + 1))
    with under_load(server):
        tab.call("Page.navigate", url=f"http://127.0.0.1:{server.http_port}/")
        until("the page has its first line", lambda: "operations a second" in text_of(tab, "h1"))
        until("keys are evicted", lambda: int(server.info("stats")["evicted_keys"]) > 1000)
        server.ask("BGREWRITEAOF")
        server.order("CONFIG", "SET", "slowlog-log-slower-than", 1000)
        server.ask("EVAL", "for i = 1, 1e6 do end", 1, HTML_KEY)
        server.order("CONFIG", "SET", "slowlog-log-slower-than", 500000)
        tab.evaluate("document.querySelector('#keys button').click()")
        until("the search is done", lambda: text_of(tab, "#keys small").startswith("of "))
        until("there is some history", lambda: len(server.json("/console/seconds.json")["samples"]) >= SECONDS_SHOWN)
        look_at(fixture, tab, "server", PLOTS)
        shown = tab.evaluate("[...document.querySelectorAll('#keys td.text')].map((cell) => cell.textContent)")
        assert set(ODD_KEYS.values()) < set(shown) and "product:*:" in shown, shown
        assert HTML_KEY.decode() in text_of(tab, "#slow") and HTML_NAME in text_of(tab, "#clients")
        assert tab.evaluate("document.querySelectorAll('main img, main i, main script').length") == 0
        assert replica.address in text_of(tab, "#nodes")
        assert not shows_maps(tab)
        legend = r"live data\D*[1-9].*garbage\D*\d.*written per byte changed\D*[1-9]\d*\.\d\d"
        assert re.search(legend, text_of(tab, "#log")), text_of(tab, "#log")

        x, y = tab.evaluate("(({right, top}) => [right - 20, top + 40])"
                            "(document.querySelector('#hits canvas').getBoundingClientRect())")
        tab.call("Input.dispatchMouseEvent", type="mouseMoved", x=x, y=y)
        until("all plots show one moment", lambda: tab.evaluate("""((times) => times.size === 1 && !times.has(""))
            (new Set([...document.querySelectorAll("h2 time")].map((time) => time.textContent)))"""))
        tab.evaluate("document.querySelector('[data-minutes=\"1440\"]').click()")
        until("the page asks for minutes", lambda: text_of(tab, "h1") and
              any("minutes.json" in told["request"]["url"] for told in tab.told("Network.requestWillBeSent")))
    check_events(tab, server)
    server.stop()
    until("the page misses the server", lambda: "does not answer" in text_of(tab, "h1"))
    server.start()
    until("the page has it again", lambda: "does not answer" not in text_of(tab, "h1"))


def cluster_node(fixture: HttpFixture, tab: Chromium) -> None:
    first, second, *_, replica = fixture.cluster(3)
    first.order("SET", tag_of(100), "x")
    first.order("CLUSTER", "SETSLOT", 2000, "MIGRATING", second.id)
    first.order("CONFIG", "SET", "backup-count", 1, "async-backup-count", 1, "requirepass", PASSWORD)
    visit(tab, f"http://default:{PASSWORD.replace(' ', '%20')}@127.0.0.1:{first.http_port}/")
    until("the page has the nodes", lambda: "4 nodes, 1 slot on the move" in text_of(tab, "#nodes"))
    assert second.address in text_of(tab, "#nodes") and replica.address in text_of(tab, "#nodes")
    assert "backups that a write waits for1" in text_of(tab, "#nodes")
    look_at(fixture, tab, "cluster", ["nodes"])
    check_events(tab, first)


def maps_panel(fixture: HttpFixture, tab: Chromium) -> None:
    maps = [("product:*", "max-size", "2mb", "eviction", "lru"), ("session:*", "max-idle", "10m"),
            ("user:*", "max-size", 100, "eviction", "none"), (HTML_MAP, "max-size", 4)]
    server = fixture.server()
    for words in maps:
        server.order("MAP.SET", *words)
    server.order("SET", HTML_KEY, "x")
    server.ask("MGET", HTML_KEY, HTML_KEY + b"missing")

    def rows() -> list[list[str]]:
        return rows_of(tab, "#maps")

    with under_load(server):
        visit(tab, f"http://127.0.0.1:{server.http_port}/")
        until("products are evicted", lambda: rows() and rows()[0][5] != "0")
        look_at(fixture, tab, "maps", ["curves"])
    assert [row[0] for row in rows()] == [words[0] for words in maps] and rows()[0][1].endswith(" of 2 MB"), rows()
    assert rows()[3] == [HTML_MAP, "1 of 4 keys", "", "1", "50 %", "0", "0", "0"], rows()
    assert tab.evaluate("document.querySelectorAll('main img, #maps .notice, #maps .stores').length") == 0
    check_events(tab, server)

    replica = fixture.server("--replicaof", f"127.0.0.1 {server.port}")
    visit(tab, f"http://127.0.0.1:{replica.http_port}/")
    until("a replica without maps warns", lambda: "differ" in text_of(tab, "#maps .notice") and shows_maps(tab))
    look_at(fixture, tab, "maps-differ", [])
    for words in maps:
        replica.order("MAP.SET", *words)
    until("the notice is gone", lambda: len(rows()) == len(maps) and not text_of(tab, "#maps .notice"))
    check_events(tab, replica)


def stores_panel(fixture: HttpFixture, tab: Chromium) -> None:
    file = os.path.join(fixture.folder, "app.db")
    with contextlib.closing(sqlite3.connect(file)) as database:
        database.execute("CREATE TABLE t (id TEXT PRIMARY KEY, body TEXT CHECK (body != 'bad'))")
    store = ("store", "sqlite", "store-address", file, "table", "t", "columns", "id, body", "store-timeout", "1m")
    server = fixture.server("--enable-protected-configs", "yes", "--map", "page:* ttl 5m")
    server.order("MAP.SET", "user:*", *store, "write", "behind")
    server.order("MAP.SET", HTML_MAP, "store", f"unix:{fixture.folder}/nobody.sock")
    assert server.ask("GET", "user:1") is None
    server.order("MSET", "user:2", "good", "user:3", "bad")

    def rows() -> list[list[str]]:
        return rows_of(tab, "#maps .stores")

    visit(tab, f"http://127.0.0.1:{server.http_port}/")
    until("a write is set aside", lambda: [(row[1], row[6]) for row in rows()] == [("up", "1"), ("away", "0")])
    assert rows()[0][:5] == ["user:*", "up", "1", "1", "1"] and rows()[0][5].startswith("1 key, "), rows()
    assert rows()[1] == [HTML_MAP, "away", "0", "0", "0", "empty", "0"], rows()
    assert "MAP.STORE" in text_of(tab, "#maps .note") and tab.evaluate("!document.querySelector('main img')")
    look_at(fixture, tab, "stores", [])
    assert server.ask("MAP.STORE", "user:*", "DROP", "user:3") == 1
    assert server.ask("MAP.DEL", HTML_MAP) == 1
    until("all is well", lambda: [row[5:] for row in rows()] == [["empty", "0"]] and not text_of(tab, "#maps .note"))

    server.order("MAP.SET", "user:*", "follow", "yes")
    server.order("MAP.SET", "item:*", "store", f"unix:{fixture.folder}/nobody.sock", "follow", "yes")
    until("one map follows", lambda: [row[1] for row in rows_of(tab, "#maps .followers")] == ["up", "none"])
    assert "no stream" in text_of(tab, "#maps .followers .notice")
    look_at(fixture, tab, "followers", [])
    check_events(tab, server)


def compression_panel(fixture: HttpFixture, tab: Chromium) -> None:
    server = fixture.server()
    compression.turn_on(server)

    def rows() -> list[list[str]]:
        return rows_of(tab, "#maps .compression")

    visit(tab, f"http://127.0.0.1:{server.http_port}/")
    until("the server has a row", lambda: [row[0] for row in rows()] == ["all keys"] and shows_maps(tab))
    server.order("MAP.SET", HTML_MAP, "compression", "yes")
    for number in range(20):
        server.order("SET", HTML_KEY + b"%d" % number, compression.record(number))
    until("the map has one", lambda: [row[:2] for row in rows()] == [[HTML_MAP, "20"], ["all keys", "20"]])
    assert float(rows()[0][3]) > 1 and rows()[0][4].endswith("KB"), rows()
    assert tab.evaluate("!document.querySelector('main img')")
    look_at(fixture, tab, "compression", [])
    check_events(tab, server)


def tier_panel(fixture: HttpFixture, tab: Chromium) -> None:
    server = fixture.server("--tier-dir", ".", "--tier-size", "64mb", "--tier-segment-size", "256kb",
                            "--map", "product:* tier yes max-size 2mb eviction lru", "--map", "user:*")
    server.order("MAP.SET", HTML_MAP, "tier", "yes")
    with under_load(server):
        visit(tab, f"http://127.0.0.1:{server.http_port}/")
        until("reads have a latency", lambda: any(row[3].endswith("s") for row in rows_of(tab, "#tier")))
        look_at(fixture, tab, "tier", [])
    assert [row[0] for row in rows_of(tab, "#tier")] == ["ok", "product:*", HTML_MAP]
    assert tab.evaluate("!document.querySelector('main img')")
    check_events(tab, server)


def indexes_and_hottest_keys(fixture: HttpFixture, tab: Chromium) -> None:
    server = fixture.server()
    visit(tab, f"http://127.0.0.1:{server.http_port}/")
    until("no key is hot", lambda: "No key stands out" in text_of(tab, "#hottest"))
    assert tab.evaluate("document.querySelector('#indexes').offsetHeight") == 0
    server.order("FT.CREATE", HTML_NAME, "PREFIX", 1, "doc:", "SCHEMA", "price", "NUMERIC")
    with under_load(server), server.connect() as client:
        client.call_all([("HSET", f"doc:{price}", "price", price) for price in (1, 2, 3, "no number")])
        for _ in range(2000):
            client.call("GET", HTML_KEY)
        until("the index has its row", lambda: [(row[0], row[1], row[3]) for row in rows_of(tab, "#indexes")] ==
              [(HTML_NAME, "3", "1")])
        until("ten keys are hot", lambda: len(rows_of(tab, "#hottest")) == 10)
        look_at(fixture, tab, "indexes", [])
    assert {HTML_KEY.decode(), "shop:ranking", "product:0:page"} < {row[0] for row in rows_of(tab, "#hottest")}
    assert tab.evaluate("!document.querySelector('main img, main i')")
    check_events(tab, server)


@long
def browser(fixture: HttpFixture) -> None:
    """the console in Chromium, light and dark, for a phone and a desk"""
    with contextlib.closing(Chromium(fixture.folder)) as tab:
        one_server(fixture, tab)
        cluster_node(fixture, tab)
        maps_panel(fixture, tab)
        stores_panel(fixture, tab)
        compression_panel(fixture, tab)
        tier_panel(fixture, tab)
        indexes_and_hottest_keys(fixture, tab)
