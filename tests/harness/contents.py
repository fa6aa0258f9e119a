"""All that two servers hold, by its meaning: values, deadlines, functions. How a server stores them does not count."""
from __future__ import annotations

import struct
import time
from dataclasses import dataclass

from .client import Client

DATABASES = 16
# {type: how its elements are read, the command for the deadlines of its members, the word before their number}
READERS: dict[bytes, list[bytes]] = {
    b"string": [b"GET"],
    b"list": [b"LRANGE", b"0", b"-1"],
    b"set": [b"SMEMBERS"],
    b"hash": [b"HGETALL"],
    b"zset": [b"ZRANGE", b"0", b"-1", b"WITHSCORES"],
}
DEADLINES = {b"hash": (b"HPEXPIRETIME", b"FIELDS"), b"set": (b"SPEXPIRETIME", b"MEMBERS"),
             b"zset": (b"ZPEXPIRETIME", b"MEMBERS")}
# Of a stream: how it is stored, and when a consumer was seen, which each server notes for itself.
NOT_COMPARED = {b"radix-tree-keys", b"radix-tree-nodes", b"seen-time", b"active-time"}
NOT_COMPARED |= {b"iids-duplicates"}  # Cobnut does not send this counter
# Real servers do not send all that changes these, and do not take all that is sent. Nor do they send a consumer that
# has got nothing.
NOT_SENT = {b"entries-read", b"lag"}
GONE = -2  # the deadline of a member that is not there any more
REGISTERS = 16384  # of a HyperLogLog

Key = tuple[int, bytes]


class Facts(dict[bytes, object]):
    """What XINFO tells. A newer server may tell more, which does not count."""


@dataclass
class Value:
    kind: bytes
    deadline: int  # in ms; negative without one
    content: object
    members: dict[bytes, int] | None = None  # their deadlines; None: this server has no such thing

    def due(self, now: int) -> set[bytes]:
        return {member for member, deadline in (self.members or {}).items() if 0 <= deadline <= now}

    def without(self, gone: set[bytes]) -> "Value | None":
        if not gone or not isinstance(self.content, dict):
            return self
        content = {member: value for member, value in self.content.items() if member not in gone}
        known = self.members
        members = {member: known[member] for member in content} if known is not None else None
        return Value(self.kind, self.deadline, content, members) if content else None


Contents = dict[Key, Value]


class Reader:
    """Reads one server, which has those commands. `exact`: whether master and replica are Cobnut."""

    def __init__(self, client: Client, commands: set[bytes], exact: bool) -> None:
        self.client = client
        self.commands = commands
        self.exact = exact

    def read(self) -> Contents:
        found: Contents = {}
        for database in range(DATABASES):
            self.client.call(b"SELECT", database)
            for key in self.client.call(b"KEYS", b"*"):
                value = self.value(key)
                if value:
                    found[database, key] = value
        libraries = self.client.call(b"FUNCTION", b"LIST", b"WITHCODE")
        found[-1, b"functions"] = Value(b"functions", -1, sorted(map(repr, libraries)))
        return found

    def value(self, key: bytes) -> Value | None:
        kind, deadline = self.client.call_all([(b"TYPE", key), (b"PEXPIRETIME", key)])
        if kind == b"stream":
            about = self.client.call(b"XINFO", b"STREAM", key, b"FULL", b"COUNT", 0)
            left_out = NOT_COMPARED if self.exact else NOT_COMPARED | NOT_SENT
            return Value(kind, deadline, parts_of_stream(about, left_out))
        if kind not in READERS:
            return None if kind == b"none" else Value(kind, deadline, self.client.call(b"DUMP", key))
        words = READERS[kind]
        reply = self.client.call(words[0], key, *words[1:])
        if not reply and kind != b"string":
            return None  # all of its members are due
        content = meaning(kind, reply)
        return Value(kind, deadline, content, self.deadlines(kind, key, content))

    def deadlines(self, kind: bytes, key: bytes, content: object) -> dict[bytes, int] | None:
        command, word = DEADLINES.get(kind, (b"", b""))
        if command not in self.commands or not isinstance(content, dict):
            return None
        members = list(content)
        times = self.client.call(command, key, word, len(members), *members)
        if not isinstance(times, list) or len(times) != len(members):
            times = [GONE] * len(members)
        return {member: 0 if time == GONE else time for member, time in zip(members, times, strict=True)}


def meaning(kind: bytes, reply: object) -> object:
    if isinstance(reply, bytes):
        return registers(reply) if reply.startswith(b"HYLL") else reply
    if not isinstance(reply, list) or kind == b"list":
        return reply
    if kind == b"set":
        return dict.fromkeys(reply, True)
    pairs = dict(zip(reply[::2], reply[1::2], strict=True))
    return pairs if kind == b"hash" else {member: float(score) for member, score in pairs.items()}


def parts_of_stream(reply: object, left_out: set[bytes]) -> object:
    """XINFO's maps as Facts without those fields, and its lists as they are."""
    if not isinstance(reply, list):
        return reply
    if reply and len(reply) % 2 == 0 and all(isinstance(name, bytes) for name in reply[::2]):
        pairs = dict(zip(reply[::2], reply[1::2], strict=True))
        if b"consumers" in pairs and NOT_SENT <= left_out:
            pairs[b"consumers"] = [consumer for consumer in pairs[b"consumers"] if consumer[-1]]
        return Facts({name: value if name == b"entries" else parts_of_stream(value, left_out)
                      for name, value in pairs.items() if name not in left_out})
    return [parts_of_stream(part, left_out) for part in reply]


def registers(data: bytes) -> object:
    """Those of a HyperLogLog, which has a dense form and many sparse ones. If it is none, the value itself without the
    count that is kept in it."""
    found, other = bytearray(), data[:8] + data[16:]
    if len(data) > 16 and data[4] == 0:
        bits = int.from_bytes(data[16:], "little")
        return [bits >> 6 * i & 63 for i in range(REGISTERS)] if len(data) == 16 + REGISTERS * 6 // 8 else other
    codes = iter(data[16:])
    for code in codes:
        if code & 0x80:
            found += bytes([(code >> 2 & 31) + 1]) * ((code & 3) + 1)
        else:
            found += bytes(((code & 63) << 8 | next(codes, 0)) + 1 if code & 0x40 else code + 1)
    return list(found) if len(found) == REGISTERS else other


def same(one: object, other: object) -> bool:
    """Equality in which -0 is 0, and any NaN is NaN."""
    if isinstance(one, float) and isinstance(other, float):
        return one == other or struct.pack("d", one) == struct.pack("d", other)
    if isinstance(one, Facts) and isinstance(other, Facts):
        return all(same(one[name], other[name]) for name in one.keys() & other.keys())
    if isinstance(one, dict) and isinstance(other, dict):
        return one.keys() == other.keys() and all(same(value, other[name]) for name, value in one.items())
    if isinstance(one, list) and isinstance(other, list):
        return len(one) == len(other) and all(map(same, one, other))
    return one == other


def differences(one: Contents, other: Contents) -> dict[Key, str]:
    """What differs, without all that is due by now."""
    now = int(time.time() * 1000) + 1
    found = {}
    for key in sorted(one.keys() | other.keys()):
        both = [contents[key] for contents in (one, other) if key in contents]
        if any(0 <= value.deadline <= now for value in both):
            continue
        due = set().union(*(value.due(now) for value in both))
        values = [contents[key].without(due) if key in contents else None for contents in (one, other)]
        if values[0] is None or values[1] is None:
            if values[0] is not values[1]:
                found[key] = f"{shown(values[0])} and {shown(values[1])}"
            continue
        for what in ("kind", "deadline", "members", "content"):
            mine, theirs = getattr(values[0], what), getattr(values[1], what)
            if not same(mine, theirs) and not (what == "members" and None in (mine, theirs)):
                found[key] = f"{what}: " + differing_parts(mine, theirs)
                break
    return found


def differing_parts(one: object, other: object) -> str:
    if isinstance(one, dict) and isinstance(other, dict):
        names = [name for name in one if name in other] if isinstance(one, Facts) else [*{**one, **other}]
        parts = {name: (one.get(name), other.get(name)) for name in names}
        return "; ".join([f"{name!r}: {differing_parts(*both)}" for name, both in parts.items() if not same(*both)][:5])
    if isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
        at = next(at for at, parts in enumerate(zip(one, other, strict=True)) if not same(*parts))
        return f"at {at}: {differing_parts(one[at], other[at])}"
    return f"{shown(one)} and {shown(other)}"


def shown(value: object) -> str:
    text = repr(value)
    return text if len(text) < 300 else f"{text[:200]}... ({len(text)} characters)"
