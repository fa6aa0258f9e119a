"""Runs the scenarios of a release, unchanged, against this server: `python3 -m tests.releases.run VERSION`.

These are the scenarios in Python that the release's own CI ran, with its own harness and its own preloaded libraries.
VERSION.txt in this folder lists those that may fail. Any other failure means that a released behaviour has changed.
Further options go to ctest, such as `-R maps`. The last line is `N passed, N failed`.
"""
import argparse
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import xml.etree.ElementTree
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
REASONS = ("corrected", "wording", "internals", "default")
LISTED = re.compile(rf"(\w+ \w+) +({'|'.join(REASONS)}): \S.*")
VERDICT = re.compile(r"^(ok|FAILED) (\w+)", re.MULTILINE)
PRELOADS = ("clock_shift", "disk_faults", "tier_faults")
OWN_FILES = ("note_server", "missing-libraries")  # these belong to the server under test


class Verdicts(NamedTuple):
    """Each scenario is named `SUITE SCENARIO`."""

    passed: set[str]
    failed: set[str]


def read_list(text: str) -> dict[str, str]:
    """The line of each scenario that may fail. Raises ValueError for a line without an accepted reason."""
    listed = {}
    for line in text.splitlines():
        if not line or line.startswith("#"):
            continue
        found = LISTED.fullmatch(line)
        if not found:
            raise ValueError(f"`{line}` is not `SUITE SCENARIO  REASON: text`, with one of the reasons {REASONS}")
        listed[found[1]] = line
    return listed


def read_report(report: str) -> Verdicts:
    """An entry of ctest that fails without naming a scenario, as after a timeout, counts under its own name."""
    passed, failed = set(), set()
    for entry in xml.etree.ElementTree.fromstring(report).iter("testcase"):
        name, output = entry.attrib["name"], entry.findtext("system-out") or ""
        suite = name.partition(".")[0]
        verdicts = VERDICT.findall(output)
        own_failures = {f"{suite} {scenario}" for verdict, scenario in verdicts if verdict == "FAILED"}
        passed |= {f"{suite} {scenario}" for verdict, scenario in verdicts if verdict == "ok"}
        failed |= own_failures
        has_ended = re.search(r"^\d+ passed, \d+ failed$", output, re.MULTILINE)
        if entry.get("status") != "run" and not (own_failures and has_ended):
            failed.add(name)
    return Verdicts(passed - failed, failed)


def judge(verdicts: Verdicts, listed: dict[str, str]) -> int:
    """Prints the outcome, and returns the exit status."""
    for scenario in sorted(verdicts.failed & listed.keys()):
        print(f"explained: {listed[scenario]}")
    for scenario in sorted(verdicts.passed & listed.keys()):
        print(f"listed, but it passed: {scenario}")
    unexplained = sorted(verdicts.failed - listed.keys())
    for scenario in unexplained:
        print(f"failure: {scenario} passes with the release, and fails with this server")
    print(f"{len(verdicts.passed)} passed, {len(unexplained)} failed")
    return 1 if unexplained or not verdicts.passed else 0


def commit_of(version: str) -> str:
    rows = map(str.split, (ROOT / "tools/releases.txt").read_text(encoding="utf-8").splitlines())
    return next(row[1] for row in rows if row[:1] == [version])


def check_out(version: str, tree: pathlib.Path) -> None:
    """Some scenarios read the history, so the tree is a clone."""
    subprocess.run(["git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, tree], check=True)
    subprocess.run(["git", "-C", tree, "checkout", "--quiet", "--detach", commit_of(version)], check=True)


def prepare_build(tree: pathlib.Path, binary: pathlib.Path, own_build: pathlib.Path) -> pathlib.Path:
    """Makes the directory in which ctest finds the release's entries, and those find their libraries."""
    build = tree / "build"
    build.mkdir()
    for name in PRELOADS:
        subprocess.run(["c++", "-std=c++20", "-O1", "-shared", "-fPIC", "-pthread", "-U_FORTIFY_SOURCE", "-I.", "-Isrc",
                        f"tests/support/preload/{name}.cc", "-o", build / f"lib{name}.so", "-ldl"],
                       cwd=tree, check=True)
    for name in OWN_FILES:
        (build / name).symlink_to(own_build / name)
    with open(build / "CTestTestfile.cmake", "wb") as entries:
        subprocess.run([tree / "tests/run", "--ctest", "--binary", binary, "--libraries", build], stdout=entries,
                       check=True)
    return build


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("version", choices=[path.stem for path in pathlib.Path(__file__).parent.glob("*.txt")])
    parser.add_argument("--binary", type=pathlib.Path, default=ROOT / "build/cobnut", help="default: build/cobnut")
    parser.add_argument("--build", type=pathlib.Path, default=ROOT / "build", help="has note_server; default: build")
    options, of_ctest = parser.parse_known_args()
    listed = read_list(pathlib.Path(__file__).with_name(f"{options.version}.txt").read_text(encoding="utf-8"))
    with tempfile.TemporaryDirectory(prefix="cobnut-release-") as folder:
        os.chmod(folder, 0o755)  # some scenarios start their programs as another user
        tree = pathlib.Path(folder, options.version)
        check_out(options.version, tree)
        build = prepare_build(tree, options.binary.absolute(), options.build.absolute())
        # The label `install` tests how the release's tree is packed, and not what a server does.
        subprocess.run([sys.executable, ROOT / "tools/run_tests", build, "-LE", "install", *of_ctest], check=False)
        print(f"=== the scenarios of {options.version}, without those that its list explains")
        return judge(read_report((build / "tests.xml").read_text(encoding="utf-8")), listed)


if __name__ == "__main__":
    sys.exit(main())
