"""The console's first line during outages, in Chromium."""
import os
import time

from tests.harness import until
from tests.harness.fixtures.http import HttpFixture
from tests.harness.marks import long

from .health import HEALTHY, await_line
from .outages import OUTAGES, SLOW_OUTAGES, Steps
from .page import HEIGHT, WIDTHS, Page


def watch_outage(page: Page, steps: Steps, name: str) -> None:
    def line() -> str:
        return str(page.tab.evaluate("`${verdict.className}: ${finding.textContent} ${advice.textContent}`"))

    outage = next(steps)
    assert outage
    page.visit(outage.server, "clients")
    await_line(line, HEALTHY)
    next(steps)
    began = time.monotonic()
    await_line(line, "[bw]*", outage.retry)
    turned = time.monotonic()
    await_line(line, outage.line, outage.retry)
    named = time.monotonic()
    assert page.tab.evaluate("document.documentElement.scrollWidth <= innerWidth"), f"{name} is too wide"
    if page.screenshots:
        page.tab.screenshot(os.path.join(page.screenshots, f"{name}.png"))
    next(steps, None)
    ended = time.monotonic()
    await_line(line, HEALTHY)
    print(f"{name}: turns after {turned - began:.1f} s, has its final text after {named - began:.1f} s, "
          f"turns back after {time.monotonic() - ended:.1f} s", flush=True)
    page.check(outage.server)


def watch_outages(fixture: HttpFixture, device: str) -> None:
    with Page(fixture) as page:
        page.tab.emulate(WIDTHS[device], HEIGHT, "light")
        for begin in OUTAGES + SLOW_OUTAGES:
            watch_outage(page, begin(fixture), f"{begin.__name__}-{device}")


@long
def browser_health(fixture: HttpFixture) -> None:
    """each outage turns the first line; prints the seconds until it turns, and until it turns back"""
    watch_outages(fixture, "laptop")


@long
def browser_health_phone(fixture: HttpFixture) -> None:
    """at the width of a phone, each outage turns the first line, which turns back afterwards"""
    watch_outages(fixture, "phone")


# It stands in for the browser's login dialog, which holds back each answer to a request with credentials.
LOGIN_DIALOG = """{
  const real = window.fetch;
  window.fetch = (url, options) => options.credentials === "omit" ? real(url, options) :
      new Promise((_, fail) => options.signal.addEventListener("abort", () => fail(options.signal.reason)));
}"""


@long
def browser_refusals(fixture: HttpFixture) -> None:
    """the first line tells a refusal from an outage"""
    server = fixture.server()
    with Page(fixture) as page, server.connect() as admin:
        def await_finding(text: str) -> None:
            until(f"the page says {text}", lambda: page.text("#finding") == text)

        page.visit(server)
        assert admin.call("CONFIG", "SET", "requirepass", "new") == b"OK"
        await_finding("The server asks for a login.")
        server.pause()
        await_finding("The server does not answer.")
        page.tab.evaluate(LOGIN_DIALOG + "0")
        server.resume()
        await_finding("The server asks for a login.")
        assert admin.call("CONFIG", "SET", "requirepass", "") == b"OK"
        page.visit(server)
        assert admin.call("CONFIG", "SET", "http-console", "no") == b"OK"
        await_finding("The server refuses this page.")
        page.check_scripts()
