"""One huge key of each type that has elements, and steady writes to it. Scripts do the work, so that it is quick."""
from __future__ import annotations

import pathlib
import random
from collections.abc import Callable
from typing import NamedTuple

from ..client import Client
from ..requests import run
from ..server import Server

MB = 1 << 20
KEY = "huge"
ELEMENT_BYTES, ELEMENTS_PER_SCRIPT = 1000, 1000
NOISE = random.Random(1).randbytes(32 << 10).hex()  # neighbours get different parts of it, so they hardly compress
SCRIPT = """
local call, key, size = redis.call, KEYS[1], tonumber(ARGV[2])
local function text(n) local at = n * 1009 % 64000 + 1 return string.sub(ARGV[3], at, at + 989) .. (1e9 + n) end
for i = tonumber(ARGV[1]), ARGV[1] + ARGV[4] - 1 do local any = i * 7919 % size BODY end
"""


class Shape(NamedTuple):
    """Lua statements. `i` counts from 0 on through all calls, and `any` is the number of an old element."""

    add: str
    change: str = ""  # keeps the size of the key. Empty: the key stays idle
    create: str = ""  # a request, with {items} for the capacity of a filter
    is_in_redis: bool = True  # without modules


SHAPES = {
    "list": Shape("call('RPUSH', key, text(i))"),
    "queue": Shape("call('RPUSH', key, text(i))", "call('RPUSH', key, text(i)) call('LPOP', key)"),
    "leftward_queue": Shape("call('LPUSH', key, text(i))", "call('LPUSH', key, text(i)) call('RPOP', key)"),
    "stream": Shape("call('XADD', key, '*', 'f', text(i))",
                    "call('XADD', key, 'MAXLEN', '~', size, '*', 'f', text(i))"),
    "hash": Shape("call('HSET', key, i, text(i))", "call('HSET', key, any, text(i))"),
    "set": Shape("call('SADD', key, text(i))", "call('SADD', key, text(i)) call('SREM', key, text(i - size))"),
    "zset": Shape("call('ZADD', key, i, text(i))", "call('ZINCRBY', key, 1, text(any))"),
    "bloom": Shape("call('BF.ADD', key, i)", "call('BF.ADD', key, i)", "BF.RESERVE {key} 0.01 {items}", False),
    "suggestions": Shape("call('FT.SUGADD', key, 's' .. i, 1, 'PAYLOAD', text(i))",
                         "call('FT.SUGADD', key, 's' .. any, 1, 'INCR')", is_in_redis=False),
    "json": Shape("call('JSON.ARRAPPEND', key, '$', '\"' .. text(i) .. '\"')",
                  "call('JSON.SET', key, '$[' .. any .. ']', '\"' .. text(i) .. '\"')", "JSON.SET {key} $ []", False),
}


def added_bytes_max(key_bytes: int) -> int:
    """What a save, a compaction or a full sync may add to the resident memory."""
    return 32 * MB + key_bytes // 10


class HugeKey:
    def __init__(self, client: Client, shape: Shape, key_bytes: int) -> None:
        self.client, self.shape = client, shape
        self.size, self.count = key_bytes // ELEMENT_BYTES, 0
        if shape.create:
            bloom_bits_per_item = 11
            run(client, [shape.create.format(key=KEY, items=key_bytes * 8 // bloom_bits_per_item).split()])
        while self.count < self.size:
            self._run(shape.add, min(ELEMENTS_PER_SCRIPT, self.size - self.count))

    def _run(self, body: str, elements: int) -> None:
        run(self.client, [("EVAL", SCRIPT.replace("BODY", body), 1, KEY, self.count, self.size, NOISE, elements)])
        self.count += elements

    def change(self) -> None:
        if self.shape.change:
            self._run(self.shape.change, ELEMENTS_PER_SCRIPT)


def added_peak_bytes(server: Server, work: Callable[[], object]) -> int:
    """By how much the resident memory of the server's process has risen at most, while `work` ran."""
    pathlib.Path(f"/proc/{server.pid}/clear_refs").write_text("5", encoding="ascii")  # resets VmHWM
    before = server.memory_bytes("VmRSS")
    work()
    return server.memory_bytes("VmHWM") - before
