"""Tests the plot and the rewriting of the manual: `python3 -m tools.bench.pages_test`."""
import math
import re
import shutil
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

from tests.harness import ROOT

from .report import pages, percentile_plot, plot
from .report.figures import LEAST, NONE, Comparison, Figure, Limits, Table, rounded
from .rows import archive, cores, latency
from .rows.hashes import rows as hash_rows
from .rows.hosts import rows as host_rows, shard_rows
from .rows.search import curves, rows
from .rows.search.setting import Result
from .rows.tier import cost_rows, rows as tier_rows

SVG = "{http://www.w3.org/2000/svg}"
COMPARISON = Comparison(["Cobnut 1.0", "A & <B> 2.0"], [
    Table("cpu", "µs", [Figure("GET", [2.0, 8.0], Limits(0.9, 0.8), in_plot=True),
                        Figure("SET", [0.3, 0.1], in_plot=True), Figure("large", [300, NONE])], title="Server CPU"),
    Table("flood", "% of hits", [Figure("alone", [90, 100, 80])], ["a", "b", "c"]),
], "Some load.", "some machine", "make bench")


class Plot(unittest.TestCase):
    def test_each_chart_has_its_own_scale_from_zero(self) -> None:
        shapes = ElementTree.fromstring(plot.draw(COMPARISON)).iter(f"{SVG}rect")
        bars = [shape for shape in shapes if shape.get("class") != "card"]
        self.assertEqual([bar.get("class") for bar in bars], ["ours", "peer"] * 2)
        our_get, its_get, our_set, its_set = (float(bar.attrib["width"]) for bar in bars)
        self.assertAlmostEqual(its_get / our_get, 4, places=2)
        self.assertAlmostEqual(our_set / its_set, 3, places=2)
        self.assertEqual(its_get, our_set)

    def test_it_names_servers_values_and_conditions(self) -> None:
        words = "".join(ElementTree.fromstring(plot.draw(COMPARISON)).itertext())
        for wanted in ("A & <B> 2.0", "8.00", "Server CPU", "Some load. Measured on some machine."):
            self.assertIn(wanted, words)
        self.assertNotIn("large", words)

    def test_rounding(self) -> None:
        self.assertEqual([rounded(value) for value in (0.704, 9.996, 27.54, 99.96, 1043.2, 123_456, 1_234_567)],
                         ["0.70", "10.0", "27.5", "100", "1,043", "123,000", "1,230,000"])


class Targets(unittest.TestCase):
    def test_a_ratio_is_to_the_best_peer(self) -> None:
        tables = [Table("cpu", "µs", [Figure("GET", [2, 8, 4], Limits(0.45, 0.3)), Figure("SET", [1, 1, 1])]),
                  Table("rate", "1/s", [Figure("GET", [8, 2, 4], Limits(1.5, 2.5))]),
                  Table("hits", "%", [Figure("Zipf", [84, 1, 1], Limits(82.5, 83.6, is_ratio=False))])]
        self.assertEqual(pages.targets(tables).splitlines()[2:], [
            "| GET | µs, as a ratio to the best peer | 0.50 | 0.45 | 0.3 | MISSED |",
            "| GET | 1/s, as a ratio to the best peer | 2.00 | 1.5 | 2.5 | must |",
            "| Zipf | % | 84.0 | 82.5 | 83.6 | aim |"])

    def test_two_threads_are_judged_against_one(self) -> None:
        row = cores.Row("set", "SET", "set", "uniform", cores.Gains(1.3, 1.8, 1.7))
        figures = [cores.scaling_figure(row, has_sockets, rates) for has_sockets in (False, True)
                   for rates in ([100, 125], [100, 175, 300], [100, 190], [100])]
        self.assertEqual(pages.targets([Table("threads", "1/s", figures)]).splitlines()[2:], [
            "| SET | 1/s | 1.25 | 1.3 | 1.7 | MISSED |", "| SET | 1/s | 1.75 | 1.3 | 1.7 | aim |",
            "| SET | 1/s | 1.90 | 1.3 | 1.7 | aim |", "| SET | 1/s | 1.25 | 1.8 |  | MISSED |",
            "| SET | 1/s | 1.75 | 1.8 |  | MISSED |", "| SET | 1/s | 1.90 | 1.8 |  | must |"])

    def test_a_cost_may_have_only_a_must(self) -> None:
        figures = [Figure("EVAL", [ours, 4, 5], Limits(0.75, LEAST)) for ours in (1, 3.2)]
        self.assertEqual([line.split(" | ", 2)[2] for line in pages.targets([Table("", "", figures)]).splitlines()[2:]],
                         ["0.25 | 0.75 |  | must |", "0.80 | 0.75 |  | MISSED |"])

    def test_thread_counts_end_with_the_cores(self) -> None:
        self.assertEqual([cores.thread_counts(count) for count in (1, 2, 6, 8)],
                         [[1], [1, 2], [1, 2, 4, 6], [1, 2, 4, 8]])


def marked(name: str, text: str = "old\n") -> str:
    return f"{pages.BEGIN.format(name)}\n{text}{pages.END}\n"


class Pages(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "docs/benchmarks").mkdir(parents=True)
        self.first, self.second = (self.root / name for name in pages.PAGES)
        self.first.write_text(f"before\n{marked('run')}between\n{marked('cpu')}{marked('cores run')}after\n",
                              encoding="utf-8")
        self.second.write_text(marked("flood"), encoding="utf-8")

    def files(self) -> dict[Path, str]:
        return {path: path.read_text(encoding="utf-8") for path in self.root.rglob("*.*")}

    def test_only_the_marked_parts_change(self) -> None:
        pages.write(COMPARISON, self.root)
        run = marked("run", f"{pages.caption(COMPARISON)}\n\n")
        cpu = marked("cpu", "| µs | Cobnut 1.0 | A & <B> 2.0 |\n|---|--:|--:|\n| GET | 2.00 | 8.00 |\n"
                            "| SET | 0.30 | 0.10 |\n| large | 300 |  |\n\n")
        flood = marked("flood", "| % of hits | a | b | c |\n|---|--:|--:|--:|\n| alone | 90.0 | 100 | 80.0 |\n\n")
        cores_run = marked("cores run", f"{pages.cores_caption(COMPARISON)}\n\n")
        written = {self.first: f"before\n{run}between\n{cpu}{cores_run}after\n", self.second: flood,
                   self.root / pages.PLOT: plot.draw(COMPARISON)}
        self.assertEqual(self.files(), written)
        pages.write(COMPARISON, self.root)
        self.assertEqual(self.files(), written)

    def test_a_table_without_a_name_is_left_out(self) -> None:
        pages.write(COMPARISON, self.root)
        written = self.files()
        pages.write(COMPARISON._replace(tables=[*COMPARISON.tables, Table("", "ns", [Figure("a", [1, 2])])]), self.root)
        self.assertEqual(self.files(), written)

    def test_a_table_brings_its_own_plot(self) -> None:
        pages.write(COMPARISON._replace(tables=[Table("cpu", "µs", [], picture="<svg/>")], is_whole=False), self.root)
        self.assertEqual(self.files()[self.root / "docs/benchmarks/cpu.svg"], "<svg/>")

    def test_the_section_on_cores_is_written_alone(self) -> None:
        section = COMPARISON._replace(tables=[Table("cpu", "µs", [Figure("GET", [1, 2])])], is_whole=False)
        pages.write(section, self.root)
        cpu = marked("cpu", f"{pages.markdown(section.tables[0], section.servers)}\n\n")
        cores_run = marked("cores run", f"{pages.cores_caption(section)}\n\n")
        self.assertEqual(self.files(), {self.first: f"before\n{marked('run')}between\n{cpu}{cores_run}after\n",
                                        self.second: marked("flood")})
        self.assertRaises(RuntimeError, pages.write, section._replace(tables=[Table("unknown", "", [])]), self.root)

    def test_a_section_with_its_own_run_is_written_alone(self) -> None:
        tables = [Table("", "ms", [Figure("MAP.SYNC", [1])], ["a"]), Table("", "bytes", [Figure("key", [2])], ["b"])]
        arguments = (pages.FOLLOWING, tables, "a machine", "make it", self.root)
        self.assertRaises(RuntimeError, pages.write_section, *arguments)
        other = marked(pages.JSON_AND_BLOOM)
        self.second.write_text(marked("flood") + marked(pages.FOLLOWING) + other, encoding="utf-8")
        pages.write_section(*arguments)
        section = marked(pages.FOLLOWING, "The figures of this section are from one run of this command on a machine:"
                                          "\n\n    make it\n\n| ms | a |\n|---|--:|\n| MAP.SYNC | 1.00 |\n\n"
                                          "| bytes | b |\n|---|--:|\n| key | 2.00 |\n\n")
        self.assertEqual(self.files()[self.second], marked("flood") + section + other)
        pages.write(COMPARISON, self.root)
        self.assertIn(section + other, self.files()[self.second])

    def test_wrong_marks_change_no_file(self) -> None:
        begin = pages.BEGIN.format("flood")
        for text in ("", begin, pages.END + begin, marked("flood") * 2, marked("flood") + marked("cpu"),
                     marked("flood") + marked("unknown")):
            self.second.write_text(text, encoding="utf-8")
            before = self.files()
            self.assertRaises(RuntimeError, pages.write, COMPARISON, self.root)
            self.assertEqual(self.files(), before)


class Search(unittest.TestCase):
    CURVE = [curves.Point(100, 80), curves.Point(400, 90), curves.Point(900, 98)]

    def test_the_cost_at_a_recall_is_never_extrapolated(self) -> None:
        self.assertEqual([curves.cost_at(self.CURVE, recall) for recall in (50, 85, 94, 98)], [100, 200, 600, 900])
        self.assertTrue(math.isnan(curves.cost_at(self.CURVE, 99)))

    def test_each_row_is_written_alone_into_the_real_page(self) -> None:
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "docs/benchmarks").mkdir(parents=True)
        shutil.copy(Path(ROOT, rows.PAGE), root / rows.PAGE)
        result = Result(COMPARISON.tables[1:], curves.draw("Recall", COMPARISON.servers, [self.CURVE] * 2))
        for written, row in enumerate(sorted(rows.ROWS.keys() - pages.UNLISTED_ROWS), 1):
            rows.write(row, result, "a machine", "make it", root)
            self.assertEqual((root / rows.PAGE).read_text(encoding="utf-8").count("`make it`"), written)
            self.assertEqual(len(ElementTree.parse(root / f"docs/benchmarks/{row}.svg").findall(f"{SVG}polyline")), 2)


class Hashes(unittest.TestCase):
    def test_each_row_has_one_place_in_the_real_page(self) -> None:
        self.assertEqual(pages.MARKED.findall(Path(ROOT, hash_rows.PAGE).read_text(encoding="utf-8")),
                         pages.marks_of(hash_rows.ROWS))


class Tier(unittest.TestCase):
    def test_each_row_has_one_place_in_the_real_page(self) -> None:
        self.assertEqual(pages.MARKED.findall(Path(ROOT, tier_rows.PAGE).read_text(encoding="utf-8")),
                         pages.marks_of(tier_rows.ROWS))

    def test_the_floor_is_judged_only_if_it_has_run(self) -> None:
        verdicts = ["| GET, as a ratio to memcached | µs | 0.50 | 0.6 |  | must |",
                    "| GET, as a ratio to the floor | µs | 2.00 | 1.7 |  | MISSED |"]
        for values in ([30, 60], [30, 60, 15]):
            targets = cost_rows.ratios(Figure("GET", values), memcached=0.6, floor=1.7)
            self.assertEqual(pages.targets([Table("", "µs", targets)]).splitlines()[2:], verdicts[:len(values) - 1])


class Hosts(unittest.TestCase):
    def test_each_row_has_one_place_in_the_real_page(self) -> None:
        self.assertEqual(pages.MARKED.findall(Path(ROOT, host_rows.PAGE).read_text(encoding="utf-8")),
                         pages.marks_of(host_rows.ROWS))

    def test_each_target_is_judged_at_its_shards_turn_by_turn(self) -> None:
        table, targets = shard_rows.against_few(
            {"GET": [[1, 2, 4], [1.3, 9, 5.2], [1.1, 2.2, 4.4]]},
            {"a": (4096, (1.7, 1.3)), "b": (1024, (1.25, 1.1)), "c": (1024, (1.35, 1.15))})
        self.assertEqual(table.figures, [Figure("GET", [2, 1.3, 1.1])])
        self.assertEqual([line.split()[-2] for line in pages.targets([Table("", "", targets)]).splitlines()[2:]],
                         ["aim", "MISSED", "must"])


class Archive(unittest.TestCase):
    def test_each_row_has_one_place_in_the_real_page(self) -> None:
        self.assertEqual(pages.MARKED.findall(Path(ROOT, archive.PAGE).read_text(encoding="utf-8")),
                         pages.marks_of(archive.ROWS))


class Latency(unittest.TestCase):
    def test_each_row_has_one_place_in_the_real_page(self) -> None:
        self.assertEqual(pages.MARKED.findall(Path(ROOT, latency.PAGE).read_text(encoding="utf-8")),
                         pages.marks_of(latency.ROWS))

    def test_the_charts_share_a_logarithmic_scale(self) -> None:
        cases = {f"{ms} ms": [[ms] * len(percentile_plot.PERCENTILES)] for ms in (0.1, 1, 10)}
        lines = ElementTree.fromstring(percentile_plot.draw("", ["A & <B>"], cases)).iter(f"{SVG}polyline")
        low, middle, high = (float(line.attrib["points"].rpartition(",")[2]) for line in lines)
        self.assertGreater(low, middle)
        self.assertAlmostEqual(low - middle, middle - high)


class Manual(unittest.TestCase):
    """Reads the real pages."""

    def setUp(self) -> None:
        self.text = "".join(Path(ROOT, name).read_text(encoding="utf-8") for name in pages.PAGES)

    def test_each_table_has_one_place(self) -> None:
        """Otherwise `--write-docs` would fail only after the whole run."""
        sources = "".join(path.read_text(encoding="utf-8")
                          for path in [Path(cores.__file__), *Path(ROOT, "tools/bench/compare").glob("*.py")])
        self.assertCountEqual(pages.MARKED.findall(self.text),
                              ["run", "cores run", *pages.SECTIONS, *re.findall(r'Table\("([a-z ]+)"', sources)])

    def test_only_another_machine_is_named_in_a_caption(self) -> None:
        overview = " ".join(Path(ROOT, pages.OVERVIEW).read_text(encoding="utf-8").split())
        usual = re.findall(r"all results are from (.*?\))\.", overview)[0]
        self.assertEqual([pages.on_other_machine(name) for name in (usual, "a laptop")], ["", " on a laptop"])

    def test_the_front_page_quotes_the_tables(self) -> None:
        """`--write-docs` leaves its sentences alone, so this tells which of their figures a new run has changed."""
        front = Path(ROOT, "README.md").read_text(encoding="utf-8")
        quoted = re.findall(r"(?<!Python )\b(?:\d\.\d\d|\d\d\.\d|\d\d,\d{3})\b", front)  # as `rounded` writes them
        self.assertTrue(quoted)
        self.assertEqual([number for number in quoted if f"| {number} |" not in self.text], [])

    def test_the_front_page_quotes_the_right_rows(self) -> None:
        front = " ".join(Path(ROOT, "README.md").read_text(encoding="utf-8").split())
        claims = {"GET, pipeline depth 16": "On one thread it takes {} µs, against {} for Valkey 9.1 and {} for Redis",
                  "bytes of resident memory per key": "{} bytes per key instead of {}."}
        for row, claim in claims.items():
            cells = re.findall(rf"\| {row} \| (\d.*) \|", self.text)[0].split(" | ")
            self.assertIn(claim.format(*cells), front)


if __name__ == "__main__":
    unittest.main()
