"""Takes from the data log of a killed server what a power cut could have taken (src/persist/aof/files/log_format.h).

Each frame tells how much of its file was on disk when it was written. The rest may be lost, unless a sync ended after
the last frame and the server has acted on that. So cut only the log of a server that was under a steady load with
`appendfsync everysec`: nothing waits for its syncs. Only the end of a compaction does, and the record of an attempt to
send a batch to a store. So these are never cut.
"""
import os
import random
import re
import struct

FILE_HEADER_BYTES = 128
FRAME_HEADER = struct.Struct("<8xQ8xI4x")  # bytes of the records; units of the file that were on disk
UNIT = 8
KIND_AT, CYCLE = 4, 4  # the byte of a record that has its kind; the kind that ends a compaction
OPEN_ATTEMPT = re.compile(rb"attempts:.* [0-9a-f]{16}-\d+ [01] \d", re.DOTALL)  # src/store/attempts/attempt_record.h


def synced_bytes(content: bytes) -> int:
    synced = at = FILE_HEADER_BYTES
    while at + FRAME_HEADER.size <= len(content):
        size, durable = FRAME_HEADER.unpack_from(content, at)
        synced = max(synced, durable * UNIT)
        records = at + FRAME_HEADER.size
        at = records + size + -size % UNIT
        if size and content[records + KIND_AT:records + KIND_AT + 1] == bytes([CYCLE]) or (
                OPEN_ATTEMPT.search(content, records, at)):
            synced = at
    return min(synced, len(content))


def cut_log(folder: str, chance: random.Random) -> int:
    """`folder` is the server's `dir`. Returns how many bytes are lost. The last frame may be torn."""
    log = os.path.join(folder, "log")
    number = max(int(name.removesuffix(".log")) for name in os.listdir(log) if re.fullmatch(r"\d+\.log", name))
    with open(os.path.join(log, "newest"), encoding="ascii") as file:
        named = re.match(rf"file={number} bytes=(\d+)", file.read())
    with open(os.path.join(log, f"{number}.log"), "r+b") as newest:
        content = newest.read()
        synced = max(synced_bytes(content), int(named[1]) if named else 0)
        kept = synced + int(chance.choice([0, chance.random()]) * (len(content) - synced))
        newest.truncate(kept)
    return len(content) - kept
