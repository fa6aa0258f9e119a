"""Tests the plot and the rewriting of the manual: `python3 -m tools.bench.pages_test`."""
import shutil
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

from tests.harness import ROOT

from . import cores, pages, plot
from .figures import Comparison, Figure, Limits, Metric, Scaling, rounded

SVG = "{http://www.w3.org/2000/svg}"
COMPARISON = Comparison(["Cobnut 1.0", "A & <B> 2.0"], [
    Metric("Server CPU", "µs", "lower", [Figure("GET", [2.0, 8.0], in_readme=True), Figure("SET", [0.3, 0.1]),
                                         Figure("large", [300, 200], in_plot=False)]),
    Metric("Utilization", "%", "", [Figure("GET", [90, 100], in_plot=False)]),
], "On some machine.", "make bench", Scaling([1, 2, 4], [Figure("SET", [100, 185, 300], limits=Limits(1.8, 1.9))],
                                             [280, 40, 60]), "some machine")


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
        for wanted in ("A & <B> 2.0", "8.00", "lower is better", "On some machine."):
            self.assertIn(wanted, words)
        self.assertNotIn("Utilization", words)

    def test_rounding(self) -> None:
        self.assertEqual([rounded(value) for value in (0.704, 9.996, 27.54, 99.96, 1043.2, 123_456, 1_234_567)],
                         ["0.70", "10.0", "27.5", "100", "1,043", "123,000", "1,230,000"])


class Targets(unittest.TestCase):
    def test_a_ratio_is_to_the_best_peer(self) -> None:
        metrics = [Metric("CPU", "µs", "lower", [Figure("GET", [2, 8, 4], limits=Limits(0.45, 0.3)),
                                                 Figure("SET", [1, 1, 1])]),
                   Metric("Rate", "1/s", "higher", [Figure("GET", [8, 2, 4], limits=Limits(1.5, 2.5))]),
                   Metric("Hits", "%", "higher", [Figure("Zipf", [84, 1, 1], limits=Limits(82.5, 83.6, False))])]
        self.assertEqual(pages.targets(COMPARISON._replace(metrics=metrics)).splitlines()[2:], [
            "| GET | CPU, as a ratio to the best peer | 0.50 | 0.45 | 0.3 | MISSED |",
            "| GET | Rate, as a ratio to the best peer | 2.00 | 1.5 | 2.5 | must |",
            "| Zipf | % | 84.0 | 82.5 | 83.6 | aim |"])

    def test_two_threads_are_judged_against_one(self) -> None:
        self.assertIn("| SET | 100 | 185 | 300 | 1.85 | 1.8 | 1.9 | must |", pages.cores(COMPARISON))
        self.assertIn("took 60.0 ns from one core to another (40.0 to 280 during", pages.cores(COMPARISON))
        alone = Scaling([1], [Figure("SET", [100], limits=Limits(1.8, 1.9))])
        self.assertIn("| SET | 100 |  |  |  |  |", pages.scaling_table(alone))

    def test_thread_counts_end_with_the_cores(self) -> None:
        self.assertEqual([cores.thread_counts(count) for count in (1, 2, 6, 8)],
                         [[1], [1, 2], [1, 2, 4, 6], [1, 2, 4, 8]])


class Pages(unittest.TestCase):
    """Works on copies of the real pages, so it also fails if one of them loses its marks."""

    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "docs").mkdir()
        for name in pages.TABLES:
            shutil.copy(Path(ROOT, name), self.root / name)

    def files(self) -> dict[str, str]:
        return {path.name: path.read_text(encoding="utf-8") for path in self.root.rglob("*.*")}

    def test_only_the_marked_parts_change(self) -> None:
        pages.write(COMPARISON, self.root)
        for name in pages.TABLES:
            self.assertEqual(pages.around_marks(self.root / name), pages.around_marks(Path(ROOT, name)))
        written = self.files()
        self.assertIn("| GET: µs | 2.00 | 8.00 |\n\nOn some machine.\n\n    make bench\n", written["README.md"])
        self.assertIn("| large | 300 | 200 |", written["BENCHMARKS.md"])
        self.assertEqual(written["comparison.svg"], plot.draw(COMPARISON))
        pages.write(COMPARISON, self.root)
        self.assertEqual(self.files(), written)

    def test_wrong_marks_change_no_file(self) -> None:
        for text in ("", pages.BEGIN, pages.END + pages.BEGIN, (pages.BEGIN + pages.END) * 2):
            (self.root / "docs/BENCHMARKS.md").write_text(text, encoding="utf-8")
            before = self.files()
            self.assertRaises(RuntimeError, pages.write, COMPARISON, self.root)
            self.assertEqual(self.files(), before)


if __name__ == "__main__":
    unittest.main()
