"""Tests the reading and the replay of traces: `python3 -m tools.bench.traces_test build/cobnut build`."""
import bz2
import csv
import gzip
import io
import lzma
import math
import os
import random
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable, Sequence
from compression import zstd
from pathlib import Path

from tests.harness import ROOT

from .compare.run import Run
from .kinds import cobnut, key
from .report import pages
from .rows.eviction import peer_rows, rows, trace_file
from .rows.eviction.setting import Replay, Setting, cache
from .rows.eviction.trace import VALUE_BYTES, Trace

PACKERS: list[Callable[[bytes], bytes]] = [gzip.compress, lzma.compress, bz2.compress, zstd.compress]


class WithFile(unittest.TestCase):
    def setUp(self) -> None:
        self.path = Path(self.enterContext(tempfile.TemporaryDirectory()), "trace")
        self.random = random.Random(1)


class Reading(WithFile):
    def read(self, content: bytes) -> list[tuple[str, int]]:
        self.path.write_bytes(content)
        return list(trace_file.read(self.path))

    def test_all_forms_give_the_same_requests(self) -> None:
        for text in ("ä\nb 5", "ä\r\n\r\nb,5\r\n,\r\n", "ä;\rb ; 5.0\r", " ä \n b   5 \n", '"ä"\t\n"b"\t"5"\n',
                     "key,size\nä,\nb,5\n", "id,Value Size,KEY\n1,,ä\n2,0.5E+01,b\n"):
            for encoding in ("utf-8", "utf-8-sig", "utf-16"):
                self.assertEqual(self.read(text.encode(encoding)), [("ä", VALUE_BYTES), ("b", 5)], text)

    def test_a_header_of_one_column_makes_each_line_a_key(self) -> None:
        self.assertEqual(self.read(b'key\na, b 5\n"c"\n'), [("a, b 5", VALUE_BYTES), ("c", VALUE_BYTES)])

    def test_a_first_line_with_a_size_is_no_header(self) -> None:
        self.assertEqual(self.read(b"key,5\n"), [("key", 5)])

    def test_compressed_files_must_be_complete(self) -> None:
        for pack in PACKERS:
            packed = pack(b"a,1\nb,2\n")
            self.assertEqual(self.read(packed), [("a", 1), ("b", 2)])
            self.assertRaisesRegex(RuntimeError, "cannot read", self.read, packed[:-3])

    def test_a_bad_line_is_named(self) -> None:
        faults = {b"b,-1": "whole number", b"b,1.000": "whole number", b"b,1kb": "whole number", b"b,1,2": "3 fields",
                  b",1": "no key", b'"b,1': "quote", b"b\0": "zero byte", b"b,67108865": "limit",
                  b"b" * 65_537: "longer"}
        for line, error in faults.items():
            self.assertRaisesRegex(RuntimeError, f"line 3: .*{error}", self.read, b"a,1\n\n" + line + b"\nc,1\n")
        self.assertRaisesRegex(RuntimeError, "no requests", self.read, b"key,size\n")

    def test_random_keys_survive_csv(self) -> None:
        for separator in trace_file.SEPARATORS:
            requests = [("<" + "".join(self.random.choices('a1é\t,; "', k=4)) + ">", size) for size in range(200)]
            text = io.StringIO()
            csv.writer(text, delimiter=separator).writerows([("key", "size"), *requests])
            self.assertEqual(self.read(text.getvalue().encode()), requests)

    def test_random_bytes_give_requests_or_an_error(self) -> None:
        pieces = [*(bytes([byte]) for byte in b'a19.\t,; "\n\n\r\0\xff'), b"key", b"size", b"\xff\xfe", b"\x1f\x8b"]
        accepted = 0
        for _ in range(1000):
            try:
                requests = self.read(b"".join(self.random.choices(pieces, k=self.random.randrange(12))))
            except RuntimeError as error:
                self.assertRegex(str(error), r"line \d+: |cannot read|no requests")
            else:
                self.assertTrue(all(name and 0 <= size <= trace_file.VALUE_BYTES_MAX for name, size in requests))
                accepted += 1
        self.assertGreater(accepted, 100)


def plain_misses(keys: list[int], capacity: int, knows_future: bool) -> int:
    held: list[int] = []
    misses = 0
    for at, number in enumerate(keys):
        misses += number not in held
        held = [*(other for other in held if other != number), number]
        if len(held) > capacity:
            held.remove(max(held, key=(keys[at + 1:] + held).index) if knows_future else held[0])
    return misses


class Playing(WithFile):
    setting: Setting

    def model_misses(self, keys: Sequence[int], capacity: int) -> list[int]:
        percents = self.setting.model_misses(Trace((number, 1) for number in keys), capacity)
        return [round(percent * len(keys) / 100) for percent in percents]

    def test_the_models_agree_with_plain_ones(self) -> None:
        keys = self.random.choices(range(40), range(40), k=500)
        for capacity in (1, 7, 25, 40):
            lru, s3_fifo, belady = self.model_misses(keys, capacity)
            self.assertEqual([lru, belady], [plain_misses(keys, capacity, knows) for knows in (False, True)])
            self.assertGreaterEqual(s3_fifo, belady)

    def test_s3_fifo_keeps_a_key_through_a_scan_after_two_hits_or_a_return(self) -> None:
        for before, misses in (([0, 0], 1), ([0, 0, 0], 0), ([*range(25), 0], 0), ([*range(50), 0], 1)):
            keys = [*before, *range(100, 200)]
            self.assertEqual(self.model_misses([*keys, 0], 20)[1] - self.model_misses(keys, 20)[1], misses, before)

    def test_a_pipeline_adds_no_miss_and_no_read(self) -> None:
        trace = Trace([("large", 300_000)] * 2 + [(size, size) for size in self.random.choices(range(90), k=1000)])
        with cache(self.setting.run.ours, []) as server:
            misses = self.setting.misses(trace, [server], Replay(connections=3, ttl_seconds=9000))
            self.assertEqual(misses, [100 * trace.keys / trace.requests])
            self.assertEqual(server.number("stats", "keyspace_misses"), trace.keys)
            self.assertEqual(server.number("stats", "keyspace_hits"), trace.requests - trace.keys)
            self.assertEqual(server.ask("STRLEN", key(0)), 300_000)
            self.assertGreater(server.ask("TTL", key(0)), 0)

    def test_the_command_replays_a_file_under_each_limit(self) -> None:
        self.path.write_bytes(gzip.compress(b"".join(b"page:%d,10000\n" % (i % 500) for i in range(2500))))
        run = self.setting.run
        output = subprocess.check_output(
            [sys.executable, "-m", "tools.bench", "--binary", run.ours.program, "--steady-writes", run.steady_writes,
             "--trace", str(self.path), "--requests", "2000", "--maxmemory-mb", "2", "50"], text=True)
        *_, small, large = output.splitlines()
        self.assertGreater(float(small.split("|")[2]), 50)
        self.assertEqual(large, "| 50 MB, 500 keys | 25.0 | 25.0 | 25.0 | 25.0 |")


class Page(unittest.TestCase):
    def test_each_row_has_one_place(self) -> None:
        self.assertEqual(pages.MARKED.findall(Path(ROOT, rows.PAGE).read_text(encoding="utf-8")),
                         pages.marks_of(rows.ROWS))

    def test_misses_at_equal_memory_are_never_extrapolated(self) -> None:
        line = [(2, 50), (8, 30), (32, 20)]
        self.assertEqual([round(peer_rows.misses_at(line, mib), 6) for mib in (2, 4, 16)], [50, 40, 25])
        self.assertTrue(all(math.isnan(peer_rows.misses_at(line, mib)) for mib in (1, 33)))


if __name__ == "__main__":
    name, binary, clients, *rest = sys.argv
    Playing.setting = Setting(Run([cobnut(binary)], 1, 0, int, os.path.join(clients, "steady_writes")))
    unittest.main(argv=[name, *rest])
