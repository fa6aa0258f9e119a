"""Tests the examples of the row `commands`: `python3 -m tools.bench.commands_test build/cobnut`."""
import collections
import fnmatch
import shutil
import sys
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

from tests.harness import ROOT

from .kinds import Kind, cobnut
from .report import pages
from .report.figures import NONE
from .rows.commands import cost_rows, rows, second_thread
from .rows.commands.data import NOTHING, STRING
from .rows.commands.example import Example, split
from .rows.commands.measure import Measured
from .rows.commands.session import Session, Subject
from .rows.commands.table import EXAMPLES, REASONS
from .rows.commands.words import SCRIPTS

# INFO counts no change for these: the first three write only with STORE, and the others change no key.
UNCOUNTED = {"SORT", "GEORADIUS", "GEORADIUSBYMEMBER", "SWAPDB", "FUNCTION"}


class Examples(unittest.TestCase):
    ours: Kind

    def test_each_command_has_either_an_example_or_a_reason(self) -> None:
        with self.ours.server() as server:
            known = Subject(server, ()).commands
        measured = {name for example in EXAMPLES for name in example.commands(known)}
        patterns = " ".join(REASONS.values()).split()
        excused = {name for pattern in patterns for name in fnmatch.filter(known, pattern)}
        containers = {name.partition("|")[0] for name in known if "|" in name}
        self.assertFalse(known - containers - measured - excused, "add them in tools/bench/rows/commands/")
        self.assertFalse(measured - known, "these examples have no command")
        self.assertFalse(measured & excused, "these have an example, and need no reason")
        self.assertFalse([each for each in patterns if not fnmatch.filter(known, each)], "these reasons are stale")

    def test_names_are_unique(self) -> None:
        counts = collections.Counter(example.name for example in EXAMPLES)
        self.assertFalse([name for name, count in counts.items() if count > 1])

    def test_each_example_runs_and_keeps_its_work(self) -> None:
        idle = set()
        for options in dict.fromkeys(example.data.options for example in EXAMPLES):
            with self.ours.server(options=options) as server:
                subject = Subject(server, options)
                writes = {name.decode().lower() for name in server.ask("ACL", "CAT", "write")}
                for example in (each for each in EXAMPLES if each.data.options == options):
                    few_keys = example.data._replace(keys=min(2, example.data.keys))
                    with Session(subject, example._replace(data=few_keys)) as session:
                        session.set_pipeline(min(2, few_keys.pipeline_max))
                        session.warm_up()
                        is_write = example.commands(subject.commands) & writes
                        if is_write and not self.changes(session):
                            idle.add(example.request.split()[0])
        self.assertFalse(idle - UNCOUNTED, "a second pipeline changes nothing, so these need an `undo`")

    def changes(self, session: Session) -> int:
        """How many changes of data a pipeline makes."""
        def count() -> int:
            return int(session.client.call("INFO", "persistence").partition(b"since_last_save:")[2].split()[0])

        before = count()
        session.replies(session.requests)
        return count() - before

    def test_an_error_reply_fails_an_example(self) -> None:
        with self.ours.server() as server, self.assertRaisesRegex(RuntimeError, "LLEN.*WRONGTYPE"):
            with Session(Subject(server, ()), Example("LLEN k#", STRING)) as session:
                session.set_pipeline(2)
                session.cpu_us(0)

    def test_the_loads_of_two_threads_run(self) -> None:
        with self.ours.server() as server:
            server.load(("SCRIPT", "LOAD", text) for text in SCRIPTS.values())
            for each in second_thread.LOADS:
                with Session(Subject(server, ()), Example(each.request, NOTHING)) as session:
                    session.set_pipeline(2)
                    session.warm_up()

    def test_notation(self) -> None:
        self.assertEqual(split("HSET k# [f:@ <2>]*2; ZLEXCOUNT z [m:% +", 7, 42),
                         [["HSET", "k7", "f:0000", "xx", "f:0001", "xx"], ["ZLEXCOUNT", "z", "[m:0042", "+"]])

    def test_the_page_lists_what_is_behind_the_better_peer(self) -> None:
        results = [Measured(Example("SLOW <1>", NOTHING), 1, [4, 8, 2]),
                   Measured(Example("FAST", STRING), 1, [1, NONE, 8])]
        with tempfile.TemporaryDirectory() as folder:
            page = Path(folder, rows.PAGE)
            page.parent.mkdir(parents=True)
            shutil.copy(Path(ROOT, rows.PAGE), page)
            rows.write(results, ["A", "B", "C"], "make bench", Path(folder))
            text = page.read_text(encoding="utf-8")
            bars = ElementTree.parse(page.with_name(rows.PLOT)).findall(".//{*}rect/{*}title")
        self.assertEqual([bar.text for bar in bars], ["0.12: FAST (100 B)", "2.00: SLOW <1>"])
        self.assertIn("| geometric mean | 0.50 |", text)
        self.assertIn("| `SLOW <1>` | 2.00 |", text)
        self.assertNotIn("FAST", text)
        self.assertLessEqual(set(pages.marks_of(cost_rows.ROWS)), set(pages.MARKED.findall(text)))


if __name__ == "__main__":
    program, binary, *rest = sys.argv
    Examples.ours = cobnut(binary)
    unittest.main(argv=[program, *rest])
