"""The console in Chromium, and a load that gives it something to show."""
from __future__ import annotations

import contextlib
import itertools
import json
import os
import random
import threading
import urllib.parse
from collections.abc import Iterator, Sequence

from tests.harness import Client, until
from tests.harness.background import in_background
from tests.harness.chromium import Chromium
from tests.harness.fixtures.http import HTML_KEY, HttpFixture, Observed

HTML_NAME = "<i>shop</i>"
HTML_MAP = HTML_KEY.decode() + "*"
WIDTHS = {"phone": 400, "laptop": 1366}
HEIGHT = 650  # of a laptop's browser window
# How many pixels of a canvas have a colour. Axes and labels are grey.
COLOURED = """((canvas) => {
  const {data} = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  let count = 0;
  for (let i = 0; i < data.length; i += 4) {
    const [r, g, b, alpha] = data.subarray(i, i + 4);
    count += alpha > 100 && Math.max(r, g, b) - Math.min(r, g, b) > 60;
  }
  return count;
})(document.querySelector(%s))"""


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
    with server.connect() as client, in_background(lambda stopped: shop(client, stopped)):
        yield


class Page:
    """One tab, for a `with` block. Selectors find only what is not hidden, so nothing of the other views."""

    def __init__(self, fixture: HttpFixture) -> None:
        self.screenshots = fixture.screenshots
        self.tab = Chromium(fixture.folder)
        self.tab.emulate(WIDTHS["laptop"], HEIGHT, "light")

    def __enter__(self) -> Page:
        return self

    def __exit__(self, *_: object) -> None:
        self.tab.close()

    def visit(self, server: Observed, link: str = "", login: str = "") -> None:
        """`login` is user:password."""
        self.tab.call("Page.navigate", url="about:blank")
        self.tab.events.clear()
        user = urllib.parse.quote(login, safe=":") + "@" if login else ""
        self.tab.call("Page.navigate", url=f"http://{user}127.0.0.1:{server.http_port}/#{link}")
        self.await_view()

    def go(self, link: str) -> None:
        self.tab.evaluate(f"""new Promise((done) => {{
            const before = location.href;
            addEventListener("hashchange", () => done(), {{once: true}});
            location.hash = {json.dumps(link)};
            if (location.href === before) done();
        }})""")
        self.await_view()

    def await_view(self) -> None:
        until("the view is drawn", lambda: self.count('.view[aria-busy="false"], #failure') > 0 or
              self.tab.told("Runtime.exceptionThrown"))
        self.check_scripts()

    def count(self, selector: str) -> int:
        return int(self.tab.evaluate(f"document.querySelectorAll({shown(selector)}).length"))

    def click(self, selector: str) -> None:
        self.tab.evaluate(f"document.querySelector({shown(selector)}).click()")

    def text(self, selector: str) -> str:
        return str(self.tab.evaluate(f"document.querySelector({shown(selector)})?.textContent ?? ''"))

    def rows(self, selector: str) -> list[list[str]]:
        return list(self.tab.evaluate(f"""[...document.querySelectorAll({shown(selector + " tbody tr")})]
            .map((row) => [...row.cells].map((cell) => cell.textContent.replaceAll("\\xa0", " ")))"""))

    def fits_window(self) -> bool:
        return bool(self.tab.evaluate("document.documentElement.scrollHeight <= innerHeight"))

    def look(self, name: str, canvases: Sequence[str] = ()) -> None:
        """Checks the layout for each device, dark and light. `canvases` select panels that must have drawn."""
        tab = self.tab
        for (device, width), scheme in itertools.product(WIDTHS.items(), ("dark", "light")):
            tab.emulate(width, HEIGHT, scheme)
            if self.screenshots:
                tab.emulate(width, tab.evaluate("document.body.scrollHeight"), scheme)
                tab.screenshot(os.path.join(self.screenshots, f"{name}-{device}-{scheme}.png"))
            for canvas in canvases:
                assert tab.evaluate(COLOURED % shown(f"{canvas} canvas")) > 20, f"{canvas} is empty: {device}, {scheme}"
            assert tab.evaluate("""[document.documentElement, ...document.querySelectorAll("section, .scrolls")]
                .every((each) => each.scrollWidth <= each.clientWidth)"""), f"{name} is too wide for a {device}"
            is_dark = int(tab.evaluate("getComputedStyle(document.body).backgroundColor.match(/\\d+/)[0]")) < 128
            assert is_dark == (scheme == "dark")
        tab.emulate(WIDTHS["laptop"], HEIGHT, "light")

    def requested(self) -> list[str]:
        """The URLs since the last check."""
        self.tab.evaluate("0")  # reads the events
        return [told["request"]["url"] for told in self.tab.told("Network.requestWillBeSent")]

    def check_scripts(self) -> None:
        assert not self.tab.told("Runtime.exceptionThrown"), self.tab.told("Runtime.exceptionThrown")

    def check(self, server: Observed) -> None:
        """No text has become markup, nothing has failed, and the page has asked only this server."""
        assert self.tab.evaluate("!document.querySelector(':is(main, #verdict) :is(img, i, script)')")
        assert not self.text("#failure"), self.text("#failure")
        self.check_scripts()
        errors = [told["entry"] for told in self.tab.told("Log.entryAdded") if told["entry"]["level"] == "error"]
        assert not errors, errors
        until("the page has asked", self.requested)
        asked = {url.split("/")[2].split("@")[-1] for url in self.requested()}
        assert asked == {f"127.0.0.1:{server.http_port}"}, asked
        self.tab.events.clear()


def shown(selector: str) -> str:
    """The selector as a string of JavaScript, restricted to elements that are not hidden."""
    return json.dumps(f":is({selector}):not([hidden], [hidden] *)")
