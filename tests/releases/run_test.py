"""The verdict on a release's scenarios: `python3 -m tests.releases.run_test`."""
import contextlib
import io
import pathlib
import unittest

from .run import commit_of, judge, read_list, read_report

LISTED = read_list("# a comment\n\nmaps ttl  wording: the error names the map\n")


def status_of(*entries: tuple[str, str, str]) -> int:
    cases = "".join(f'<testcase name="{name}" status="{status}"><system-out>{output}</system-out></testcase>'
                    for name, status, output in entries)
    with contextlib.redirect_stdout(io.StringIO()):
        return judge(read_report(f"<testsuite>{cases}</testsuite>"), LISTED)


class Verdict(unittest.TestCase):
    def test_a_listed_scenario_may_fail(self) -> None:
        self.assertEqual(status_of(("maps.1", "fail", "ok room, 1 s\nFAILED ttl\n1 passed, 1 failed")), 0)

    def test_its_name_in_another_suite_may_not(self) -> None:
        self.assertEqual(status_of(("tier.1", "fail", "ok room, 1 s\nFAILED ttl\n1 passed, 1 failed")), 1)

    def test_a_listed_failure_hides_no_timeout(self) -> None:
        self.assertEqual(status_of(("maps.1", "fail", "ok room, 1 s\nFAILED ttl\n")), 1)

    def test_one_failed_seed_fails_its_scenario(self) -> None:
        output = "ok room, 1 s\nok walk --seed 1, 1 s\nFAILED walk --seed 2\n2 passed, 1 failed"
        self.assertEqual(status_of(("maps.1", "fail", output)), 1)

    def test_a_run_without_scenarios_fails(self) -> None:
        self.assertEqual(status_of(), 1)

    def test_a_reason_must_be_an_accepted_one(self) -> None:
        for line in ("maps ttl", "maps ttl  flaky: it fails at times", "maps ttl  wording:"):
            self.assertRaises(ValueError, read_list, line)

    def test_a_changed_default_is_a_reason(self) -> None:
        self.assertIn("maps ttl", read_list("maps ttl  default: the log hides keys"))

    def test_each_list_is_well_formed_and_of_a_release(self) -> None:
        lists = list(pathlib.Path(__file__).parent.glob("*.txt"))
        self.assertTrue(lists)
        for path in lists:
            read_list(path.read_text(encoding="utf-8"))
            self.assertEqual(len(commit_of(path.stem)), 40)


if __name__ == "__main__":
    unittest.main()
