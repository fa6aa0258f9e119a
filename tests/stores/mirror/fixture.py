"""Servers that mirror the table `items`, and the comparison of their answers with those of SQL."""
from __future__ import annotations

import contextlib
import functools
from collections.abc import Callable, Sequence
from typing import Any

from tests.harness import Router, until
from tests.harness.fixtures.follow import FOLLOW, FollowFixture
from tests.harness.fixtures.stores import MAP, StoreNode, map_of
from tests.harness.requests import fields_of
from tests.harness.resp import is_error
from tests.harness.router import Unanswered, Unsent

from .table import HASHES, LIVE, ROWS, Items, Shape

MIRROR = f"{FOLLOW} mirror yes"
NOT_WHOLE = f"STORE map '{MAP}' is not whole: "
COUNT = "FT.SEARCH items * LIMIT 0 0"
FUNCTION = """#!lua name=items
redis.register_function{{function_name = 'price', flags = {{'no-writes'}}, callback = function(KEYS) {} end}}"""
SEARCHES = {"*": "true", "@title:oak": "title LIKE '%oak%'", "@color:{red|steady}": "color IN ('red', 'steady')",
            "@price:[20 (60]": "price >= 20 AND price < 60",
            "elm -@color:{blue} @price:[10 +inf]": "title LIKE '%elm%' AND color <> 'blue' AND price >= 10"}
REFUSALS = ("STORE", "LOADING", "MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "EXECABORT", "ERR MAP.FCALL stopped",
            "items: no such index")


class Refused(Exception):
    """The promise allows an error in place of any answer."""


def answer(reply: Any) -> Any:
    if isinstance(reply, (Unsent, Unanswered)) or is_error(reply, *REFUSALS):
        raise Refused(reply)
    assert not is_error(reply), reply
    return reply


def answered(ask: Callable[[], Any]) -> Any:
    """The first answer that is not an error. Errors must end."""
    last: Any = None

    def is_answered() -> bool:
        nonlocal last
        try:
            last = ask()
        except Refused as refusal:
            last = refusal
        return not isinstance(last, Refused)

    try:
        until("the errors end", is_answered)
    except AssertionError as error:
        raise AssertionError(f"{error}; the last refusal: {last}") from error
    return last


def check_equal(what: str, found: dict[Any, Any], wanted: dict[Any, Any]) -> None:
    wrong = [(key, found.get(key), wanted.get(key)) for key in sorted({*found, *wanted})
             if found.get(key) != wanted.get(key)]
    assert not wrong, f"{what}: {len(wrong)} differences, as (row, Cobnut, SQL): {wrong[:10]}"


def by_row(keys: Sequence[bytes], prices: Sequence[Any]) -> dict[int, int]:
    assert len(set(keys)) == len(keys), f"a key comes twice: {sorted(keys)}"
    return {int(key[2:]): int(price) for key, price in zip(keys, prices)}


class Reader:
    """A client of all nodes, for one thread. Its methods raise Refused."""

    def __init__(self, nodes: Sequence[StoreNode], shape: Shape) -> None:
        self.shape, self.router, self.turn = shape, Router([node.port for node in nodes]), 0
        self.masters: list[int] = []

    def close(self) -> None:
        self.router.close()

    def sync(self) -> None:
        """A node that is down or a replica needs no MAP.SYNC, since it resets before it serves."""
        replies = {port: self.router.exchange(port, [("MAP.SYNC", MAP)]) for port in self.router.seeds}
        self.masters = [port for port, reply in replies.items() if not isinstance(reply, Unsent)
                        and not is_error(reply, "STORE only the master") and answer(reply)]
        if not self.masters:
            raise Refused(replies)

    def ask(self, *words: object) -> Any:
        self.turn += 1
        return answer(self.router.exchange(self.masters[self.turn % len(self.masters)], [words]))

    def search(self, query: str) -> dict[int, int]:
        count, *found = self.ask("FT.SEARCH", "items", query, "RETURN", 1, "price", "LIMIT", 0, 10_000)
        assert len(found) == 2 * count and all(found), f"{query}: {count} matches, but {found}"
        return by_row(found[::2], [fields[1] for fields in found[1::2]])

    def totals(self) -> dict[str, tuple[int, int]]:
        """The number of rows and the sum of their prices, by color."""
        _, *groups = self.ask(*"FT.AGGREGATE items * LOAD 2 @color @price GROUPBY 1 @color "
                               "REDUCE COUNT 0 AS rows REDUCE SUM 1 @price AS sum".split())
        return {group["color"]: (int(group["rows"]), int(group["sum"])) for group in map(fields_of, groups)}

    def process(self, where: str = "") -> dict[int, int]:
        request = f"MAP.FCALL price MATCH {MAP} {where}".split()
        found = [each for port in self.masters for each in answer(self.router.exchange(port, [request]))]
        return by_row(found[::2], found[1::2])

    def read(self, rows: Sequence[int]) -> dict[int, int]:
        """Reads with plain commands, scripts and transactions in turn."""
        prices = {}
        for row in rows:
            self.turn += 1
            request = self.shape.read(row)
            requests = [[request], [["EVAL_RO", self.shape.lua(), "1", request[1]]], [["MULTI"], request, ["EXEC"]]]
            for port in self.masters:
                reply = self.router.exchange(port, requests[self.turn % 3])
                if is_error(reply, "ASK"):
                    reply = self.router.exchange(self.router.named_in(reply), [["ASKING"], request])
                if not is_error(reply, "MOVED", "EXECABORT"):
                    break
            if (price := answer(reply[0] if isinstance(reply, list) else reply)) is not None:
                prices[row] = int(price)
        return prices


class MirrorFixture(FollowFixture):
    items: Items
    mirrors: list[StoreNode]

    def __init__(self, binary: str, folder: str, seed: int, seconds: int) -> None:
        super().__init__(binary, folder)
        self.seed, self.seconds = seed, seconds
        self.writes = False  # whether the map writes to the table

    def create(self, shape: Shape = HASHES, rows: int = ROWS) -> Items:
        self.items = Items(self.database("postgres"), shape, rows, self.seed)
        self.endings.callback(self.items.session.close)
        return self.items

    def mirror(self, fields: str = "", *flags: object) -> StoreNode:
        self.writes = "write" in fields.split()
        node, _ = self.serve_maps(map_of(self.items.fields, f"{MIRROR} {fields}"), *flags)
        self.mirrors = [node]
        self.prepare(node)
        return node

    def mirror_in_cluster(self) -> None:
        """Two masters, and a replica of the first. A MAP.SYNC at a demoted master may last for store-timeout."""
        self.flags += ["--cluster-manual-failover-timeout", "60000", "--cluster-allow-replica-migration", "no",
                       "--map", f"{MAP} {map_of(self.items.fields, MIRROR)[MAP]} store-timeout 2s"]
        self.mirrors = [node for node in self.cluster([{}] * 3, [0]) if isinstance(node, StoreNode)]
        self.prepare(*self.masters())

    def prepare(self, *masters: StoreNode) -> None:
        shape = self.items.shape
        for node in masters:
            assert node.ask("FUNCTION", "LOAD", "REPLACE", FUNCTION.format(shape.lua())) == b"items"
        if shape.schema and not masters[0].ask("FT._LIST"):
            masters[0].order("FT.CREATE", "items", *shape.schema.split())

    def masters(self) -> list[StoreNode]:
        return [node for node in self.mirrors if node.is_running() and not node.link_status()]

    def reader(self) -> contextlib.closing[Reader]:
        return contextlib.closing(Reader(self.mirrors, self.items.shape))

    def judge(self) -> None:
        """Compares each kind of query with SQL. Point reads come last, since they may load what a query has missed."""
        items = self.items
        for node in self.masters():
            node.await_sent()
        with self.reader() as reader:
            answered(reader.sync)
            if items.shape.schema:
                for query, where in SEARCHES.items():
                    check_equal(query, answered(functools.partial(reader.search, query)), items.prices(where))
                self.judge_totals(reader)
            check_equal("MAP.FCALL", answered(reader.process), items.prices())
            if items.shape is HASHES:
                check_equal("MAP.FCALL WHERE", answered(lambda: reader.process("WHERE color = red AND price < 50")),
                            items.prices("color = 'red' AND price < 50"))
            rows = [items.any_row() for _ in range(20)]
            check_equal("reads", answered(lambda: reader.read(rows)), items.prices(f"id = ANY(ARRAY{rows})"))

    def judge_totals(self, reader: Reader) -> None:
        groups = self.items.sql(f"SELECT concat_ws(' ', color, count(*), sum(price)) FROM {LIVE} GROUP BY color")
        check_equal("FT.AGGREGATE", answered(reader.totals),
                    {color: (int(rows), int(total)) for color, rows, total in map(str.split, groups)})

    def describe(self) -> str:
        states = [f"--- MAP.STORE of {node.name}: {node.glance('MAP.STORE', MAP)}"
                  for node in self.servers if isinstance(node, StoreNode)]
        return "\n".join([super().describe(), *states, f"--seed {self.seed}"])
