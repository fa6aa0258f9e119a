"""Django's sessions and RQ's jobs (shop.py) on a server whose page cache is flooded at maxmemory."""
import itertools
import json
import os
import subprocess
from typing import Any

from tests.harness import ROOT, within
from tests.harness.fixtures.maps import MapFixture, MapNode, Maps
from tests.harness.needs import python_with
from tests.harness.programs import die_with_parent
from tests.harness.requests import run

MAXMEMORY, PAGE_BYTES = 16 << 20, 8000
PAGES = MAXMEMORY // PAGE_BYTES  # they fill the server
SESSIONS, JOBS = ":1:django.contrib.sessions.cache*", "rq:*"


class Flood:
    """New pages, each of which is read twice: an adaptive policy would evict pages that nobody reads first."""

    def __init__(self, fixture: MapFixture, node: MapNode) -> None:
        self.node, self.client = node, fixture.connect(node)
        self.numbers = itertools.count()
        self.page = os.urandom(PAGE_BYTES)

    def write(self, pages: int) -> None:
        for _ in range(pages // 20):
            keys = [f"page:{number}" for number in itertools.islice(self.numbers, 20)]
            run(self.client, [*(("SET", key, self.page) for key in keys), *(("STRLEN", key) for key in keys * 2)])

    def beside_shop(self, *words: str) -> Any:
        """Goes on while the shop runs, and returns what that prints."""
        python = python_with("django", "django_redis", "rq")
        with subprocess.Popen([python, "-m", "tests.maps.shop", str(self.node.port), *words], cwd=ROOT,
                              stdout=subprocess.PIPE, preexec_fn=die_with_parent) as shop:
            while not within(0.01, lambda: shop.poll() is not None):
                self.write(20)
            assert shop.returncode == 0, f"the shop has ended with status {shop.returncode}"
            return json.loads(shop.communicate()[0])


def survivors(fixture: MapFixture, maps: Maps) -> dict[str, int]:
    """How many of the shop's 100 sessions and 100 jobs outlast the flood."""
    node = fixture.server(maps, "--maxmemory", MAXMEMORY, "--maxmemory-policy", "allkeys-lru")
    flood = Flood(fixture, node)
    flood.write(2 * PAGES)
    cookies = flood.beside_shop("open")
    flood.write(5 * PAGES)
    assert int(node.info("stats")["evicted_keys"]) > 5 * PAGES
    return flood.beside_shop("close", json.dumps(cookies))


def test_shop(fixture: MapFixture) -> None:
    """with a map each, Django loses no session and RQ no job while a third map is flooded at maxmemory"""
    maps = {SESSIONS: "max-size 20% max-idle 30m", JOBS: "max-size 20% eviction none", "page:*": "ttl 5m"}
    assert (found := survivors(fixture, maps)) == {"sessions": 100, "jobs": 100}, found


def test_shop_without_maps(fixture: MapFixture) -> str:
    """without maps, a flood at maxmemory evicts Django's sessions, which logs customers out"""
    assert (found := survivors(fixture, {}))["sessions"] < 100, found
    return f"{found['sessions']} of 100 sessions and {found['jobs']} of 100 jobs are left"
