"""The catalogue, and the structure of tests/: `python3 -m tests.harness.suites_test`."""
import ast
import collections
import importlib.util
import pathlib
import unittest
from collections.abc import Iterator

from . import marks, suites
from .marks import Mark, Scenario
from .suites import Suite

ROOT = suites.TESTS.parent


def marked(*own: Mark, file: str = "") -> Scenario:
    def scenario() -> None:
        pass

    scenario.__module__ = file
    for mark in own:
        mark(scenario)
    return scenario


def entries_of(suite: Suite) -> dict[str, tuple[str, str]]:
    return {entry.name: (" ".join(entry.arguments), " ".join(entry.labels)) for entry in suites.entries_of("s", suite)}


def imports_of(file: pathlib.Path) -> Iterator[str]:
    package = ".".join(file.parent.relative_to(ROOT).parts)
    for node in ast.walk(ast.parse(file.read_bytes())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            module = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            yield from (f"{module}.{alias.name}" for alias in node.names)


class SuitesTest(unittest.TestCase):
    def test_marks_choose_the_entry(self) -> None:
        scenarios = {"a": marked(), "b": marked(marks.long), "c": marked(marks.smoke, marks.not_under_tsan, file="c"),
                     "d": marked(marks.unsanitized, marks.entry("--rounds 2", seconds=1)), "e": marked(file="e")}
        self.assertEqual(entries_of(Suite(None, scenarios, options="--seed 1", sanitizers=suites.SANITIZERS)), {
            "s.1": ("s a e --seed 1", "integration quick_asan quick_tsan"),
            "s.smoke1": ("s c --seed 1", "integration smoke quick_asan"),
            "s.d": ("s d --rounds 2", "integration")})

    def test_each_sanitizer_gets_the_first_scenario_of_a_file_that_allows_it(self) -> None:
        scenarios = {"a": marked(marks.long), "b": marked(marks.unsanitized), "c": marked(marks.not_under_tsan),
                     "d": marked(), "e": marked(), "f": marked(marks.sanitized)}
        self.assertEqual(entries_of(Suite(None, scenarios, sanitizers=suites.SANITIZERS)), {
            "s.1": ("s b e", "integration"),
            "s.2": ("s c", "integration quick_asan"),
            "s.3": ("s d", "integration quick_tsan"),
            "s.4": ("s f", "integration quick_asan quick_tsan")})

    def test_a_checked_scenario_runs_under_asan(self) -> None:
        self.assertEqual(entries_of(Suite(None, {"a": marked(marks.checked), "b": marked()})), {
            "s.1": ("s a", "integration checked quick_asan"), "s.2": ("s b", "integration")})

    def test_a_mark_may_hold_for_some_kinds(self) -> None:
        scenario = marked(marks.long.on("mysql"))
        suite = Suite(None, {kind: marks.variant(scenario, kind) for kind in ("sqlite", "mysql")})
        self.assertEqual(entries_of(suite), {"s.1": ("s sqlite", "integration")})

    def test_each_short_scenario_runs_once(self) -> None:
        for name, path in suites.paths().items():
            suite = suites.load(path).SUITE
            runs = collections.Counter(title for entry in suites.entries_of(name, suite)
                                       for title in " ".join(entry.arguments[1:]).partition(" --")[0].split())
            for title, scenario in suite.scenarios.items():
                wanted = 0 if marks.long in marks.marks_of(scenario) else len(marks.own_entries_of(scenario)) or 1
                self.assertEqual(runs[title], wanted, f"{name} {title}")

    def test_only_a_suite_imports_its_modules(self) -> None:
        names = {path: name for name, path in suites.paths().items()}

        def suite_of(path: pathlib.Path) -> str:
            return next((names[each] for each in (path, *path.parents) if each in names), "")

        wrong = [f"{file.relative_to(ROOT)} imports {module}"
                 for top in ("tests", "tools", "redis-compat") for file in (ROOT / top).rglob("*.py")
                 for module in imports_of(file)
                 if suite_of(ROOT.joinpath(*module.split("."))) not in ("", suite_of(file))]
        self.assertEqual(wrong, [], "what two suites share belongs in tests/harness")


if __name__ == "__main__":
    unittest.main()
