"""Random writes to JSON documents and Bloom filters. Servers with the same options execute them alike."""
import functools
import json
import random
from collections.abc import Callable

from . import programs, resp
from .server import Server

LARGE_ITEMS = 150  # so many take more than the 16 KiB from which a container has another form in memory
SEED = "0123456789abcdef" * 2  # a filter with a seed is of Valkey's kind
# K and O are keys of the kind, D is a document, I one of its items, V any value, S a string, N a small number, and U a
# unique word.
WRITES = {
    "json": [
        *["JSON.SET K $ D NX"] * 8, "JSON.SET K . D", "JSON.MSET K $.meta.last V O $.count N",
        # plain paths
        "JSON.SET K $.meta.last V", "JSON.SET K .items[1].qty N XX", "JSON.SET K $.items[-1] I", "JSON.TOGGLE K $.paid",
        "JSON.SET K $.meta['a\"b'] V", "JSON.SET K $.meta.vector [0.1,0.7] FPHA FP16", "JSON.STRAPPEND K $.name S",
        "JSON.NUMINCRBY K $.count N", "JSON.NUMINCRBY K .ratio 0.25", "JSON.NUMMULTBY K $.ratio -1",
        "JSON.ARRAPPEND K $.items I I", "JSON.ARRAPPEND K .tags V V", "JSON.ARRINSERT K $.items -1 I",
        "JSON.ARRPOP K $.items N", "JSON.ARRTRIM K $.items 1 120", "JSON.ARRTRIM K $.tags -3 -1",
        "JSON.DEL K $.items[0]", "JSON.FORGET K .meta.last", "JSON.CLEAR K $.tags", "JSON.MERGE K $.items[0] I",
        'JSON.MERGE K $ {"meta":{"last":null,"merged":{"a":[1]}},"paid":false}',
        # wildcards, descendants, slices, unions and filters
        "JSON.SET K $.items[?(@.qty>3)].qty N", "JSON.SET K $.meta.* V", "JSON.SET K $.items[*].extra N",
        "JSON.NUMINCRBY K $.items[*].qty 1", "JSON.NUMPOWBY K $.items[?(@.qty<3)].qty 2", "JSON.TOGGLE K $..paid",
        "JSON.STRAPPEND K $.items[0:3].note S", "JSON.ARRAPPEND K $.items[?(@.paid==true)].sizes N",
        "JSON.ARRINSERT K $.items[0,2].sizes 0 N", "JSON.ARRPOP K $..sizes", "JSON.ARRTRIM K $.items[*].sizes 0 1",
        "JSON.DEL K $.items[?(@.qty==2)]", "JSON.DEL K $..sizes[0]", "JSON.DEL K $.meta.*", "JSON.CLEAR K $.items[1].*",
        'JSON.MERGE K $.items[?(@.qty<2)] {"extra":null,"qty":4}'],
    "bloom": [
        "BF.RESERVE K 0.01 2 EXPANSION 3", "BF.RESERVE K 0.1 20 NONSCALING", "BF.ADD K U", "BF.MADD K U N U U",
        "BF.INSERT K CAPACITY 2 ERROR 0.001 ITEMS U U U", "BF.INSERT K NOCREATE ITEMS N U",
        f"BF.INSERT K CAPACITY 2 SEED {SEED} ITEMS U U U",
        f"BF.INSERT K CAPACITY 3 TIGHTENING 0.8 SEED {SEED} ITEMS U"],
}
KEYS = {kind: [f"{kind}{number}" for number in range(4)] for kind in WRITES}
VALUES: list[object] = [
    None, True, 0, -129, 1 << 40, 0.1, 1e300, "", 'größe "\n', "x" * 70, [], {}, [1, [2.5, {"a": None}]]]


@functools.cache
def are_known_to(program: str) -> bool:
    """Early releases lack the types, and no other server has both kinds of filters."""
    if not programs.is_cobnut(program):
        return False
    with Server(program) as server:
        return not resp.is_error(server.ask("JSON.GET", "key"))


def text_of(value: object) -> str:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def item(number: int) -> dict[str, object]:
    return {"id": number, "qty": number % 6, "paid": number % 5 == 0, "sizes": [1, 2], "note": f"{number:.<120}"}


@functools.cache
def document(items: int) -> str:
    return text_of({"count": 0, "ratio": 0.5, "paid": True, "name": "order", "tags": ["new"], "meta": {"by": "Ada"},
                    "items": [item(number) for number in range(items)]})


def write(chance: random.Random, kind: str, key: str, other: str) -> list[str]:
    makers: dict[str, Callable[[], object]] = {
        "K": lambda: key, "O": lambda: other, "D": lambda: document(chance.choice([0, 3, 8, LARGE_ITEMS])),
        "I": lambda: text_of(item(chance.randrange(1000))), "V": lambda: text_of(chance.choice(VALUES)),
        "S": lambda: f'"{chance.randrange(100)}"', "N": lambda: chance.randrange(6),
        "U": lambda: chance.getrandbits(48)}
    return [str(makers[word]()) if word in makers else word for word in chance.choice(WRITES[kind]).split()]


def any_write(chance: random.Random, prefix: str = "") -> list[str]:
    """To one of KEYS, behind the prefix. Now and then the key goes, so that another form of its type follows."""
    kind = chance.choice(["json", "json", "bloom"])
    key, other = (prefix + name for name in chance.choices(KEYS[kind], k=2))
    if chance.random() < 0.05:
        return chance.choice([["DEL", key], ["RENAME", key, other], ["COPY", key, other, "REPLACE"]])
    return write(chance, kind, key, other)


def all_keys() -> list[bytes]:
    return [key.encode() for keys in KEYS.values() for key in keys]
