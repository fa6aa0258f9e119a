"""Tests the modules' section of RESULTS.md: `PYTHONPATH=. python3 redis-compat/module_results_test.py`."""

import shutil
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import main
import module_results
import module_suites
import table


class Results(unittest.TestCase):
    """Works on a copy of the real file."""

    def setUp(self) -> None:
        self.file = Path(shutil.copy(module_results.RESULTS, self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(mock.patch.object(module_results, "RESULTS", self.file))
        self.enterContext(mock.patch.dict(table.RESULTS, external=str(self.file)))
        self.known = module_results.read()

    def update(self, *rows: table.Row) -> None:
        module_results.write(main.updated(rows, module_results.read(), module_suites.SUITES))
        table.write_results(table.read_results("external").values(), "external")

    def test_each_missing_test_has_a_reason(self) -> None:
        self.assertEqual(list(self.known), list(module_suites.SUITES))
        for row in self.known.values():
            self.assertEqual(len(row.missing), row.reference - row.passed)
            self.assertEqual(module_results.complaints(row, row), [])

    def test_an_update_keeps_the_reasons_and_the_suites_that_did_not_run(self) -> None:
        before, old = self.file.read_bytes(), self.known["valkey-json"]
        self.update(table.Row(old.name, old.passed, old.reference, old.missing))
        self.assertEqual(self.file.read_bytes(), before)

    def test_an_update_keeps_the_section_that_is_written_by_hand(self) -> None:
        with self.file.open("a", encoding="utf-8") as file:
            file.write("\n| another | 1 | 2 | 1 |\n")
        by_hand = self.file.read_text(encoding="utf-8").partition(table.BY_HAND_HEADING)[2]
        self.assertEqual(list(module_results.read()), list(self.known))
        self.update()
        self.assertTrue(self.file.read_text(encoding="utf-8").endswith(table.BY_HAND_HEADING + by_hand))

    def test_an_update_does_not_hide_a_new_failure(self) -> None:
        old = self.known["valkey-json"]
        row = table.Row(old.name, old.passed - 1, old.reference, [*old.missing, "new, test"])
        for _ in range(2):
            self.assertEqual(module_results.complaints(row, module_results.read()[row.name]),
                             ["valkey-json: new, test"])
            self.update(row)

    def test_a_reason_covers_only_as_many_failures_as_are_written_down(self) -> None:
        old = self.known["valkey-json"]
        row = table.Row(old.name, old.passed - 1, old.reference, [*old.missing, old.missing[0]])
        self.assertEqual(module_results.complaints(row, old), [f"valkey-json: {old.missing[0]}"])
        self.update(row)
        self.assertCountEqual(module_results.read()[row.name].missing, row.missing)

    def test_tests_that_vanish_are_missed(self) -> None:
        self.assertEqual(module_results.complaints(table.Row("a", 2, 2, []), table.Row("a", 3, 3, [])),
                         ["a: only 2 of 3 tests have run"])


if __name__ == "__main__":
    unittest.main()
