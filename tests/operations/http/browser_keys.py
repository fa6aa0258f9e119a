"""The views of keys and streams in a real browser."""
import json

from tests.harness import until
from tests.harness.fixtures.http import HTML_KEY, ODD_KEYS, HttpFixture
from tests.harness.marks import long

from .keys import CONSOLE_RULES, run
from .page import HTML_MAP, HTML_NAME, Page

MARKUP = HTML_KEY.decode()


def names_in(page: Page, selector: str) -> set[str]:
    return {row[0] for row in page.rows(selector)}


def find(page: Page, text: str) -> None:
    page.tab.evaluate(f"document.querySelector('.key-list input').value = {json.dumps(text)}")
    page.click(".key-list button")


def keys_view(fixture: HttpFixture, page: Page) -> None:
    server = fixture.server()
    server.order("MAP.SET", HTML_MAP, "ttl", "1h")
    run(server, *(f"SET product:{i}:page x EX 900" for i in range(150)))
    for i, key in enumerate(ODD_KEYS):
        server.order("SET", key, MARKUP * 200 * (i + 1))
    server.order("JSON.SET", "order", "$", json.dumps({HTML_NAME: MARKUP * 20, "items": [{"id": 7}] * 60}))
    page.visit(server, "keys")
    assert "No key stands out" in page.text(".hottest")
    until("the page is full", lambda: len(page.rows(".key-list")) >= 50)
    first = names_in(page, ".key-list")
    page.click(".pager :last-child")
    until("the next page is shown", lambda: (names := names_in(page, ".key-list")) and not names & first)
    page.click(".biggest button")
    with server.connect() as client:
        for i in range(2000):
            client.call("EXISTS", HTML_KEY, *(f"product:{n}:page" for n in range(i % 20)))
    until("ten keys are hot", lambda: len(names := names_in(page, ".hottest")) == 10 and MARKUP in names)
    until("the scan is done", lambda: page.text(".biggest small").startswith("of "))
    assert {*ODD_KEYS.values(), "product:*:"} < names_in(page, ".biggest")
    page.look("keys")

    find(page, "zero*")
    until("one key matches", lambda: names_in(page, ".key-list") == {"zero\\x00and\\xff"})
    page.click(".key-list td a")
    until("its value is hidden", lambda: "http-console-values" in page.text(".key-details"))
    server.order("CONFIG", "SET", "http-console-values", "yes")
    find(page, MARKUP)
    until("a string is shown", lambda: MARKUP in page.text(".string-value") and HTML_MAP in page.text(".facts"))
    page.look("key-string")
    page.check(server)
    page.go("keys?key=order")
    until("a document is shown", lambda: f"$.{HTML_NAME}" in names_in(page, ".key-details"))
    page.look("key-json")
    page.check(server)
    server.order("ACL", "SETUSER", "default", "resetkeys", "~product:1:*")
    until("forbidden keys leave", lambda: names_in(page, "#view-keys") == {"product:1:page"})


def streams_view(fixture: HttpFixture, page: Page) -> None:
    server = fixture.server()
    run(server, *["XADD orders * f v"] * 30, "XADD clicks * f v", "XGROUP CREATE orders billing 0",
        f"XGROUP CREATE orders {HTML_NAME} 0", f"XREADGROUP GROUP {HTML_NAME} {HTML_NAME} COUNT 4 STREAMS orders >")
    server.order("XGROUP", "CREATE", HTML_KEY, HTML_KEY, 0, "MKSTREAM")
    page.visit(server, "streams")
    until("the groups are shown", lambda: [row[:6] for row in page.rows(".stream-groups")] == [
        ["orders", "30", HTML_NAME, "26", "4", "1"], ["", "", "billing", "30", "0", "0"],
        [MARKUP, "0", MARKUP, "0", "0", "0"], ["clicks", "1", "none", "", "", ""]])
    page.look("streams")
    page.check(server)
    page.click(".stream-groups a")
    until("the consumer is shown", lambda: [row[1:3] for row in page.rows(".stream-consumers")] == [[HTML_NAME, "4"]])
    page.look("stream")
    page.check(server)


def key_of_another_node(fixture: HttpFixture, page: Page) -> None:
    first, second, _ = fixture.cluster(2)
    first.order("ACL", "SETUSER", "ann", *CONSOLE_RULES, "~foo")
    first.order("CONFIG", "SET", "requirepass", "other")
    page.visit(first, "keys?key=foo", login="ann:pw")
    assert page.text(".key-details .facts") == f"slot12182owner{second.address}"
    page.go("keys?key=bar")
    assert "may not read" in page.text(".key-details")
    page.check(first)


@long
def browser_keys(fixture: HttpFixture) -> None:
    """the views of keys and streams in Chromium"""
    with Page(fixture) as page:
        keys_view(fixture, page)
        streams_view(fixture, page)
        key_of_another_node(fixture, page)
