"""Servers whose map m:* has a store, and what the scenarios ask them."""
import functools
import pathlib
import time
from collections.abc import Callable, Sequence
from typing import Any, cast

from tests.harness import Client, until
from tests.harness.runner import Scenario
from tests.maps import stage as maps
from tests.maps.stage import HOUR_MS, Maps, fields_of

from .databases import KINDS, Database, OwnStore

MAP = "m:*"
THROUGH, BEHIND = "write through", "write behind write-delay 1ms"
MAY_HAPPEN = "STORE timeout: the write may still happen"


def map_of(store: str, more: str = "") -> Maps:
    """The key m:1 is the row 1. No client of a busy machine runs into the timeout."""
    return {MAP: f"{store} strip-prefix yes store-timeout 15s {more}"}


def in_hours(hours: int) -> int:
    return int(time.time() * 1000) + hours * HOUR_MS


def script(client: Client, text: str) -> None:
    """Runs lines like `GET m:1 -> one`. A star in a reply stands for any text."""
    for line in filter(str.strip, text.splitlines()):
        request, _, reply = line.strip().partition(" -> ")
        client.expect(request, reply)


class StoreNode(maps.MapNode):
    def store(self) -> dict[str, Any]:
        return fields_of(self.ask("MAP.STORE", MAP))

    def await_store(self, **figures: object) -> None:
        """Waits until MAP.STORE shows these figures. Their names have _ for -."""
        wanted = {name.replace("_", "-"): figure for name, figure in figures.items()}
        try:
            until(f"{self.name} shows {wanted}", lambda: wanted.items() <= self.store().items())
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.store()}") from None

    def await_sent(self) -> None:
        self.await_store(outbox_keys=0)

    def tune(self, fields: str) -> None:
        self.order("MAP.SET", MAP, *fields.split())

    def delay_writes(self, absent_key: str = "m:none") -> None:
        """Write-behind sends nothing for an hour. A first batch goes ahead, since a new writer may not wait."""
        assert self.ask("DEL", absent_key) == 0
        self.await_sent()
        self.tune("write-delay 1h")

    def in_memory(self) -> list[str]:
        return sorted(key.decode() for key in self.ask("KEYS", MAP))

    def children(self) -> list[int]:
        return [int(pid) for path in pathlib.Path(f"/proc/{self.pid}/task").glob("*/children")
                for pid in path.read_text(encoding="ascii").split()]


class Stage(maps.Stage):
    node_type = StoreNode

    def __init__(self, binary: str, folder: str, libraries: str, old: str, released: str) -> None:
        super().__init__(binary, folder, libraries)
        self.old = old  # a server that knows only the log formats before 3
        self.released = released  # version 0.1.0 with stores

    def database(self, kind: str) -> Any:
        return KINDS[kind](self.folder, self.endings)

    def own_store(self) -> OwnStore:
        return self.database("own")

    def serve(self, database: Database, fields: str = "", *flags: object) -> tuple[StoreNode, Client]:
        return self.serve_maps(map_of(database.fields(), fields), *flags)

    def serve_maps(self, definitions: Maps, *flags: object) -> tuple[StoreNode, Client]:
        node = cast(StoreNode, self.server(definitions, "--save", "", *flags))
        return node, self.connect(node)

    def store_cluster(self, database: Database, fields: str, nodes: int,
                      followed: Sequence[int] = ()) -> list[StoreNode]:
        """All nodes have the map. The last ones follow the masters so numbered."""
        self.flags += ["--map", f"{MAP} {map_of(database.fields(), fields)[MAP]}"]
        return cast(list[StoreNode], self.cluster([{}] * nodes, followed))

    def begin(self, node: StoreNode, line: str) -> Client:
        """Sends the requests of `GET a; GET b` on a new connection, and reads no reply."""
        client = self.connect(node)
        client.send_requests(maps.lines(line))
        return client


def with_each(*kinds: str) -> Callable[[Scenario], Scenario]:
    """The scenario gets a database, and runs once for each of these kinds. Default: all."""
    def mark(scenario: Scenario) -> Scenario:
        vars(scenario)["kinds"] = kinds or tuple(KINDS)
        return scenario
    return mark


def by_kind(scenarios: dict[str, Scenario]) -> dict[str, Scenario]:
    """Turns `loads` into `loads_own`, `loads_sqlite` and so on."""
    def bind(scenario: Scenario, kind: str) -> Scenario:
        return functools.wraps(scenario)(lambda scene: scenario(scene, scene.database(kind)))

    return {f"{name}_{kind}" if kind else name: bind(scenario, kind) if kind else scenario
            for name, scenario in scenarios.items() for kind in vars(scenario).get("kinds", [""])}
