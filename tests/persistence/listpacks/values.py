"""Keys that have a text of a critical size, and the reads that walk over it in both directions."""
import hashlib
from collections.abc import Sequence
from typing import Any

from tests.harness import Client, Server, resp

# With its head of 5 bytes, such a text gives a backlen whose width depends on the server.
SMALL_SIZES, HUGE_SIZE = (16_378, 2_097_146), 268_435_450
TIMEOUT_SECONDS = 300
LATER = 33_000_000_000_000  # Unix time in ms

# K stands for the key, and T for the text.
WRITES = {
    "list": ["RPUSH K a T b T"],
    "list-of-large-nodes": ["CONFIG SET list-max-listpack-size -5", "RPUSH K a b c d e", "LSET K 1 T",
                            "LINSERT K AFTER c T", "CONFIG SET list-max-listpack-size -2"],
    "hash": ["HSET K a 1 b T c 3"],
    "hash-of-long-name": ["HSET K a 1 T 2 c 3"],
    "hash-with-ttl": ["HSET K a 1 b T c 3", f"HPEXPIREAT K {LATER} FIELDS 1 b"],
    "set": ["SADD K a T b"],
    "zset": ["ZADD K 1 a 2 T 2 z 3.5 b"],
    "stream": ["XADD K 1 f 1", "XADD K 2 f T", "XADD K 3 f -70000 g v", "XADD K 4 f 4", "XGROUP CREATE K g 0",
               "XREADGROUP GROUP g c STREAMS K >", "XACK K g 1", "XDEL K 4", "XSETID K 9", f"PEXPIREAT K {LATER}"],
    "stream-of-long-name": ["XADD K 1 T v", "XADD K 2 f v"],
    "stream-with-deleted-text": ["CONFIG SET stream-node-max-bytes 0", "XADD K 1 f v", "XADD K 2 f T", "XADD K 3 f v",
                                 "XDEL K 2", "CONFIG SET stream-node-max-bytes 4096"],
}
KINDS = tuple(WRITES)
STREAMS = tuple(kind for kind in KINDS if kind.startswith("stream"))
WITHOUT_FIELD_TTLS = tuple(kind for kind in KINDS if kind != "hash-with-ttl")

READS = {
    "list": ["LRANGE K 0 -1", "LPOS K a RANK -1 COUNT 0", "LINDEX K -2"],
    "hash": ["HGETALL K", "HGET K c"],
    "set": ["SMEMBERS K"],
    "zset": ["ZRANGE K 0 -1 WITHSCORES", "ZREVRANGE K 0 -1"],
    "stream": ["XRANGE K - +", "XREVRANGE K + -", "XINFO STREAM K", "XINFO GROUPS K", "XPENDING K g"],
}
EDITS = {
    "list": ["LINSERT K BEFORE T x", "LSET K -1 y", "LREM K -1 T", "RPOP K", "LPUSH K z"],
    "hash": ["HDEL K a", "HSET K d 4"],
    "set": ["SREM K a"],
    "zset": ["ZPOPMAX K 2"],
    "stream": ["XADD K 10 f v", "XDEL K 1"],
}
STREAM_FACTS = (b"length", b"last-generated-id", b"max-deleted-entry-id", b"entries-added", b"recorded-first-entry-id")
GROUP_FACTS = (b"name", b"consumers", b"pending", b"last-delivered-id", b"entries-read")


class Keys:
    """One key for each of these kinds and sizes. All have the same slot."""

    def __init__(self, kinds: Sequence[str], sizes: Sequence[int]) -> None:
        self.by_name = {f"{{k}}{kind}:{size}": (kind, size) for kind in kinds for size in sizes}

    def send(self, client: Client, name: str, line: str) -> Any:
        size = self.by_name[name][1]
        return client.call(*(name if word == "K" else b"t" * size if word == "T" else word for word in line.split()))

    def change(self, server: Server, lines_by_kind: dict[str, list[str]]) -> None:
        with server.connect(TIMEOUT_SECONDS) as client:
            for name, (kind, _) in self.by_name.items():
                for line in lines_by_kind.get(kind) or lines_by_kind[kind.split("-")[0]]:
                    reply = self.send(client, name, line)
                    assert not resp.is_error(reply), f"{line} for {name} at {server.name}: {reply}"

    def write(self, server: Server) -> None:
        self.change(server, WRITES)

    def edit(self, server: Server) -> None:
        self.change(server, EDITS)

    def read(self, server: Server) -> dict[tuple[str, str], object]:
        found: dict[tuple[str, str], object] = {}
        with server.connect(TIMEOUT_SECONDS) as client:
            for name, (kind, _) in self.by_name.items():
                assert client.call("EXISTS", name) == 1, f"{server.name} lacks {name}"
                lines = [*READS[kind.split("-")[0]], "PEXPIRETIME K"]
                lines += ["HPEXPIRETIME K FIELDS 2 a b"] if kind == "hash-with-ttl" else []
                found |= {(name, line): comparable(line, self.send(client, name, line)) for line in lines}
        return found

    def assert_equal(self, source: Server, *targets: Server) -> None:
        wanted = self.read(source)
        for target in targets:
            differing = {read: (wanted[read], got) for read, got in self.read(target).items() if got != wanted[read]}
            assert not differing, f"{source.name} and {target.name} differ: {differing}"


def shortened(reply: Any) -> Any:
    if isinstance(reply, list):
        return [shortened(part) for part in reply]
    is_long = isinstance(reply, bytes) and len(reply) > 100
    return b"%d bytes: %s" % (len(reply), hashlib.sha1(reply).hexdigest().encode()) if is_long else reply


def as_map(pairs: list) -> dict:
    return dict(zip(pairs[::2], pairs[1::2], strict=True))


def comparable(line: str, reply: Any) -> object:
    """Leaves out what servers may answer differently."""
    reply = shortened(reply)
    if line.startswith("XINFO STREAM"):
        return [as_map(reply)[name] for name in STREAM_FACTS]
    if line.startswith("XINFO GROUPS"):
        return [[as_map(group)[name] for name in GROUP_FACTS] for group in reply]
    if line.startswith("XPENDING") and resp.is_error(reply, "NOGROUP"):
        return None
    assert not resp.is_error(reply), f"{line}: {reply}"
    return as_map(reply) if line.startswith("HGETALL") else sorted(reply) if line.startswith("SMEMBERS") else reply
