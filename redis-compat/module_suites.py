"""The suites of other projects for JSON and Bloom filters. Each runs at one commit, from a clone that the user has."""

import functools
import json
import os
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple
from xml.etree import ElementTree

import suite
from tests.harness import ROOT, Server, resp
from tests.harness.libraries import PYTHON
from tests.harness.ports import HOST

ADAPTERS = Path(ROOT, "redis-compat", "modules")
FOLDER = Path(ROOT, "build", "compat", "modules")
REPORT = FOLDER / "report.xml"
SUITE_SECONDS_MAX = 300
PYTEST = [PYTHON, "-m", "pytest", "-p", "no:nose", "-o", "filterwarnings=", "--tb=short", f"--junitxml={REPORT}"]

Verdicts = Iterator[tuple[str, str]]  # a test's name, and what was wrong; empty if it passed


class Source(NamedTuple):
    repository: str  # on GitHub
    commit: str

    @property
    def folder(self) -> Path:
        return FOLDER / os.path.basename(self.repository)

    def is_in(self, clone: str) -> bool:
        words = ["git", "-C", clone, "cat-file", "-e", self.commit]
        return subprocess.run(words, capture_output=True, check=False).returncode == 0

    def export(self, clone: str) -> None:
        """The clone stays as it is, whatever it has checked out."""
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        archive = subprocess.check_output(["git", "-C", clone, "archive", self.commit])
        subprocess.run(["tar", "-x", "-C", self.folder], input=archive, check=True)


REDIS_PY = Source("redis/redis-py", "e013126df18e476fbb8b8215f040f39bd3242683")  # v8.1.0
NODE_REDIS = Source("redis/node-redis", "5cdad1b34d1448119673b336086f9db4c3376ddd")  # redis@5.12.1
JSONPATH = Source("jsonpath-standard/jsonpath-compliance-test-suite", "7be7c1fc28057c91e8eefaf197060fba7ed43acd")
VALKEY_JSON = Source("valkey-io/valkey-json", "5e2f9fd3161eebffeb18d4fc73bba7c1ded793cd")


def reported(words: Sequence[str], folder: Path, **environment: str) -> Verdicts:
    """Runs a program that writes REPORT in JUnit's format. A test that it skips has not passed."""
    REPORT.unlink(missing_ok=True)
    done = subprocess.run(words, cwd=folder, env={**os.environ, "PYTHONPATH": str(FOLDER), **environment},
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace", timeout=SUITE_SECONDS_MAX, check=False)
    cases = ElementTree.parse(REPORT).findall(".//testcase") if REPORT.exists() else []
    # pytest reports a file that it can't import as a case without a class.
    assert any(case.get("classname") for case in cases), f"no test has run: {done.stdout[-1000:]}"
    for case in cases:
        faults = [f"{part.tag}: {part.text}" for part in case if part.tag in ("failure", "error", "skipped")]
        yield case.attrib["name"], "\n".join(faults)


def redis_py(tests: Sequence[str], protocol: int, server: Server) -> Verdicts:
    url = f"redis://{server.address}/0"
    return reported([*PYTEST, "-p", "redis_py_plugin", *tests, f"--protocol={protocol}", f"--redis-url={url}",
                     f"--redis-mod-url={url}"], REDIS_PY.folder)


def node_redis(tests: str, server: Server) -> Verdicts:
    mocha = FOLDER / "node_modules" / ".bin" / "mocha"
    if not mocha.exists():
        subprocess.run(["npm", "install", "--no-audit", "--no-fund", "--no-package-lock", "--ignore-scripts"],
                       cwd=FOLDER, check=True)
    return reported([str(mocha), "--require=tsx/cjs", "--fgrep=with a server", "--timeout=60s", "--reporter=xunit",
                     f"--reporter-option=output={REPORT}", f"{NODE_REDIS.folder}/packages/{tests}/*.spec.ts"],
                    FOLDER, TESTED_HOST=HOST, TESTED_PORT=str(server.port))


def valkey_json(server: Server) -> Verdicts:
    return reported([*PYTEST, "-p", "valkey_json_plugin", "test_json_basic.py"], VALKEY_JSON.folder / "tst/integration",
                    VALKEY_EXTERNAL_SERVER="true", VALKEY_HOST=HOST, VALKEY_PORT=str(server.port),
                    SOURCE_DIR=str(VALKEY_JSON.folder))


def complies(case: dict[str, Any], reply: Any) -> bool:
    if case.get("invalid_selector"):
        return resp.is_error(reply)
    # Texts are compared, since Python takes true for 1.
    allowed = map(json.dumps, case.get("results") or [case["result"]])
    return isinstance(reply, bytes) and json.dumps(json.loads(reply)) in allowed


def jsonpath(are_invalid: bool, server: Server) -> Verdicts:
    with server.connect() as client:
        for case in json.loads((JSONPATH.folder / "cts.json").read_bytes())["tests"]:
            if case.get("invalid_selector", False) == are_invalid:
                client.expect("JSON.SET document $", "OK", json.dumps(case.get("document", {})))
                reply = client.call("JSON.GET", "document", case["selector"].encode(errors="surrogatepass"))
                yield case["name"], "" if complies(case, reply) else f"{reply!r} for {json.dumps(case)}"


class ModuleSuite(NamedTuple):
    source: Source
    run: Callable[[Server], Verdicts]


JSON_TESTS, BLOOM_TESTS = ["tests/test_json.py"], ["tests/test_bloom.py", "-k", "test_bf_"]
SUITES = {
    "redis-py/json/resp2": ModuleSuite(REDIS_PY, functools.partial(redis_py, JSON_TESTS, 2)),
    "redis-py/json/resp3": ModuleSuite(REDIS_PY, functools.partial(redis_py, JSON_TESTS, 3)),
    "redis-py/bloom/resp2": ModuleSuite(REDIS_PY, functools.partial(redis_py, BLOOM_TESTS, 2)),
    "redis-py/bloom/resp3": ModuleSuite(REDIS_PY, functools.partial(redis_py, BLOOM_TESTS, 3)),
    "node-redis/json": ModuleSuite(NODE_REDIS, functools.partial(node_redis, "json/lib/commands")),
    "node-redis/bloom": ModuleSuite(NODE_REDIS, functools.partial(node_redis, "bloom/lib/commands/bloom")),
    "jsonpath/valid": ModuleSuite(JSONPATH, functools.partial(jsonpath, False)),
    "jsonpath/invalid": ModuleSuite(JSONPATH, functools.partial(jsonpath, True)),
    "valkey-json": ModuleSuite(VALKEY_JSON, valkey_json),
}


def has_a_suite(clone: str) -> bool:
    return any(source.is_in(clone) for source, _ in SUITES.values())


def prepare(names: Sequence[str], clones: Sequence[str]) -> list[str]:
    """Returns the suites that can run."""
    shutil.copytree(ADAPTERS, FOLDER, dirs_exist_ok=True)
    sources = {SUITES[name].source for name in names}
    found = {source: clone for source in sources for clone in clones if source.is_in(clone)}
    for source, clone in found.items():
        source.export(clone)
    return [name for name in names if SUITES[name].source in found]


def outcome_of(name: str, binary: str) -> suite.Outcome:
    outcome = suite.Outcome(name)
    started = time.monotonic()
    try:
        with suite.TestedServer(binary) as server:
            server.ask("PING")
            for test, fault in SUITES[name].run(server):
                if fault:
                    outcome.failed[test] = fault
                else:
                    outcome.passed[test] += 1
    except (AssertionError, OSError, subprocess.SubprocessError) as problem:
        outcome.ended_early = str(problem)
    outcome.seconds = time.monotonic() - started
    return outcome
