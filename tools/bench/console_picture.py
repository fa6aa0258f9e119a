"""Takes the front page's picture of the console: `python3 -m tools.bench.console_picture`.

A real server works for a minute as the cache of a web shop. Meanwhile Debian's Chromium shows its console.
"""
import argparse
import contextlib
import math
import os
import random
import sys
import tempfile
import time

from tests.harness import HOST, ROOT, Client, free_port, until
from tests.harness.chromium import Chromium

from .kinds import cobnut

SECONDS = 62  # the console's shortest span is a minute
WIDTH, HEIGHT = 1366, 650  # pixels of a laptop's browser window
MAPS = ["product:* max-size 96mb eviction lfu", "session:* max-size 5000 eviction lru",
        "user:* max-size 8mb eviction lru", "requests:* ttl 1m"]
PRODUCTS, USERS = 40_000, 3000
VISITS_A_SECOND = 400  # on average
PAGE = b"x" * 2000


def visit(client: Client, choose: random.Random) -> None:
    """A visitor looks at products, mostly popular ones. The shop stores the pages that the cache lacks."""
    user = choose.randrange(USERS)
    products = [f"product:{int(PRODUCTS ** choose.random())}:page" for _ in range(24)]
    pages = client.call_all([("GET", product) for product in products])
    client.call_all([*(("SET", product, PAGE, "EX", 3600) for product, page in zip(products, pages) if page is None),
                     ("GET", f"session:{user}"),
                     ("SET", f"session:{user}", "x" * 200, "EX", 30),
                     ("INCR", f"requests:{user}"),
                     *(("HINCRBY", f"user:{user}:cart", product, 1) for product in products[:2]),
                     *(("ZINCRBY", "bestsellers", 1, product) for product in products[:3])])


def shop(client: Client) -> None:
    """The traffic rises and falls."""
    choose = random.Random(1)
    began = due = time.monotonic()
    while (elapsed := time.monotonic() - began) < SECONDS:
        visit(client, choose)
        due += 1 / (VISITS_A_SECOND * (1 + 0.25 * math.sin(elapsed / 6) + 0.1 * math.sin(elapsed / 1.7)))
        time.sleep(max(0.0, due - time.monotonic()))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", default=os.path.join(ROOT, "build", "cobnut"))
    parser.add_argument("--output", default=os.path.join(ROOT, "docs", "console.png"))
    options = parser.parse_args()
    http_port = free_port()
    flags = ["--http-port", str(http_port), "--maxmemory", "128mb", "--maxmemory-policy", "allkeys-lru",
             *(word for definition in MAPS for word in ("--map", definition))]
    with cobnut(options.binary).server(threads=2, options=flags) as server, server.connect() as client, \
            tempfile.TemporaryDirectory() as folder, contextlib.closing(Chromium(folder)) as tab:
        tab.emulate(WIDTH, HEIGHT, "light")
        tab.call("Page.navigate", url=f"http://{HOST}:{http_port}/")
        until("the console shows figures", lambda: tab.evaluate("document.querySelector('#figures')?.textContent"))
        tab.evaluate("document.querySelector('[data-minutes=\"1\"]').click()")
        shop(client)
        tab.screenshot(options.output)
    return 0


if __name__ == "__main__":
    sys.exit(main())
