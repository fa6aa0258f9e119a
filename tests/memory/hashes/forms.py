"""A hash is packed or not by its content, whichever way it has come."""
from tests.harness import Client, until
from tests.harness.values import send

from .fixture import HashFixture, await_idle

LIMIT_BYTES = 4096  # of the names, and of the values, of a packed "hashtable"


def is_packed(client: Client, key: str) -> bool:
    """HSCAN returns a packed hash at once. REQUIRES: it has more than a few fields."""
    return client.call("HSCAN", key, 0, "COUNT", 1)[0] == b"0"


def pairs_of(name_bytes: int, value_bytes: int, filler: bytes) -> list[bytes]:
    """64 fields, of which the last takes the rest of both sizes."""
    names, values = [b"name%05d" % number for number in range(63)], [filler] * 63
    names.append(b"n" * (name_bytes - sum(map(len, names))))
    values.append(b"v" * (value_bytes - sum(map(len, values))))
    return [word for pair in zip(names, values) for word in pair]


def test_form_at_the_limits(fixture: HashFixture) -> None:
    """one HSET, many of them in both orders, and RESTORE agree, with and without a layout"""
    server = fixture.server()
    client = fixture.connect(server)
    sizes = [(600, LIMIT_BYTES, True), (600, LIMIT_BYTES + 1, False), (LIMIT_BYTES, LIMIT_BYTES, True),
             (LIMIT_BYTES + 1, 2000, False)]
    for shares in (0, 1):
        client.ok(f"DEBUG SHARE-ALL-FIELD-NAMES {shares}")
        for name_bytes, value_bytes, fits in sizes:
            for filler in (b"text", b"-9223372036854775808"):
                pairs = pairs_of(name_bytes, value_bytes, filler)
                fields = list(zip(pairs[::2], pairs[1::2]))
                keys = ["whole", "rising", "falling", "replaced", "with TTL", "restored"]
                client.call("DEL", *keys)
                client.call_all([("HSET", "whole", *pairs), *(("HSET", "rising", *field) for field in fields),
                                 *(("HSET", "falling", *field) for field in reversed(fields)),
                                 ("HSET", "replaced", *pairs[:-1], 1), ("HSET", "replaced", *fields[-1]),
                                 ("HSET", "with TTL", *pairs), ("HEXPIRE", "with TTL", 1000, "FIELDS", 1, pairs[0])])
                assert client.call("RESTORE", "restored", 0, client.call("DUMP", "whole")) == b"OK"
                packed = [key for key in keys if is_packed(client, key)]
                assert packed == (keys if fits else []), (shares, name_bytes, value_bytes, filler, packed)


def test_restart_keeps_cold_hashes(fixture: HashFixture) -> None:
    """hashes just below the limit fit again after a start from a dump or from a compacted AOF"""
    count = 2500  # They take more than twice maxmemory.
    page, row = [b"body", b"x" * 4080], pairs_of(2000, 4000, b"text")
    for pairs, appendonly, save in ((page, "no", "SAVE"), (row, "yes", "BGREWRITEAOF")):
        server = fixture.server(*fixture.tier_flags(), "--maxmemory", "4mb", "--maxmemory-policy", "allkeys-lru",
                                "--appendonly", appendonly)
        send(server, (("HSET", f"hash:{number}", *pairs) for number in range(count)))
        assert server.ask("DBSIZE") == count
        server.ask(save)
        await_idle(server)
        server.terminate()
        server.start()
        server.order("SET", "new", "key")
        until("the data fit", lambda: int(server.info("memory")["used_memory"]) <= 5 << 20)
        assert (keys := server.ask("DBSIZE")) == count + 1, (save, keys)
