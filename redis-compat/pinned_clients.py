"""The programs that use the libraries of packages/: our tests in clients/pinned, and the examples of the manual."""
from __future__ import annotations

import contextlib
import pathlib
import re
import subprocess
import tempfile
from collections.abc import Iterator
from typing import NamedTuple

import clients
import langchain_js
import suite
from tests.harness import HOST, ROOT, manual, toolchains
from tests.harness.cluster import Cluster
from tests.harness.failover_group import MASTER_NAME, PATIENT_MS, Group
from tests.harness.programs import is_cobnut
from tests.harness.toolchains import GO_PROGRAM, JAVA, PYTHON, RUST_PROGRAM

SOURCES = pathlib.Path(ROOT, "redis-compat", "clients", "pinned")
PAGE = "docs/start/clients.md"
PAGE_SERVER_PORT, PAGE_CLUSTER_PORT = "6379", "7001"


class Client(NamedTuple):
    language: str
    words: list[str]


class Example(NamedTuple):
    language: str
    words: list[str]
    heading: str
    files: list[str]  # one for each listing below the heading
    prints: list[str] = ["hello", "paid"]


CLIENTS = {
    "jedis@8": Client("java", [*JAVA, "tests.JedisTests"]),
    "spring-boot@4": Client("java", [*JAVA, "tests.SpringTests"]),
    "redisson@4": Client("java", [*JAVA, "tests.RedissonTests"]),
    "go-redis@9": Client("go", [GO_PROGRAM, "go-redis"]),
    "asynq": Client("go", [GO_PROGRAM, "asynq"]),
    "redis-rs@1": Client("rust", [RUST_PROGRAM]),
}
EXAMPLES = {
    "example-python": Example("python", [PYTHON, "example.py"], "Python", ["example.py"]),
    "example-javascript": Example("node", ["node", "example.mjs"], "JavaScript", ["example.mjs"]),
    "example-jedis": Example("java", [*JAVA, "Example"], "Jedis", ["Example.java"]),
    "example-spring-boot": Example("java", [*JAVA, "shop.Example"], "Lettuce with Spring Boot",
                                   ["application.properties", "Example.java"], ["hello"]),
    "example-redisson": Example("java", [*JAVA, "Example"], "Redisson", ["Example.java"], ["hello"]),
    "example-go": Example("go", [GO_PROGRAM], "Go", ["example.go"]),
    "example-rust": Example("rust", [RUST_PROGRAM], "Rust", ["example.rs"]),
}
LANGCHAIN = "langchain-js@1"
UNITS: dict[str, Client | Example] = {**CLIENTS, LANGCHAIN: Client("node", langchain_js.WORDS), **EXAMPLES}


# Each of these starts fresh servers, and yields the environment variables that lead a program to them.

@contextlib.contextmanager
def one_server(binary: str) -> Iterator[dict[str, str]]:
    with suite.TestedServer(binary) as server:
        server.connect().close()
        yield {"ADDRESSES": server.address}


@contextlib.contextmanager
def cluster(binary: str) -> Iterator[dict[str, str]]:
    with tempfile.TemporaryDirectory(prefix="cobnut-compat-") as folder:
        fixture = Cluster([binary], folder)
        with fixture.endings:
            yield {"ADDRESSES": ",".join(node.address for node in fixture.form()), "CLUSTER": "yes"}
            fixture.finish()


@contextlib.contextmanager
def group(binary: str) -> Iterator[dict[str, str]]:
    with tempfile.TemporaryDirectory(prefix="cobnut-compat-") as folder:
        fixture = Group(binary, folder)
        with fixture.endings:
            sentinels = [f"{HOST}:{member.sentinel_port}" for member in fixture.form(timeout_ms=PATIENT_MS)]
            yield {"ADDRESSES": ",".join(sentinels), "MASTER_NAME": MASTER_NAME}
            fixture.await_whole()
            fixture.finish()


def run_tests(outcome: suite.Outcome, client: Client, binary: str) -> None:
    folder = toolchains.install(client.language, SOURCES)
    for servers in [one_server, cluster, *([group] if is_cobnut(binary) else [])]:
        with servers(binary) as variables:
            status, output = clients.run_program(outcome, client.words, str(folder), variables)
            clients.note_tests(outcome, status, output, f"{servers.__name__}/")


def listings_by_heading() -> dict[str, list[str]]:
    _, *parts = re.split(r"(?m)^#+ (.*)\n", manual.read(PAGE))
    found = {heading: listings for heading, text in zip(parts[::2], parts[1::2]) if (listings := manual.listings(text))}
    counts = {example.heading: len(example.files) for example in EXAMPLES.values()}
    assert counts == {heading: len(found[heading]) for heading in found}, f"EXAMPLES does not match {PAGE}"
    return found


def run_example(outcome: suite.Outcome, example: Example, binary: str) -> None:
    """Only the ports differ from the page."""
    with one_server(binary) as server, cluster(binary) as nodes, tempfile.TemporaryDirectory() as parent:
        ports = {PAGE_SERVER_PORT: server["ADDRESSES"].rpartition(":")[2],
                 PAGE_CLUSTER_PORT: nodes["ADDRESSES"].rpartition(":")[2]}
        sources = pathlib.Path(parent, outcome.unit)
        sources.mkdir()
        for name, listing in zip(example.files, listings_by_heading()[example.heading]):
            (sources / name).write_text(re.sub("|".join(ports), lambda port: ports[port[0]], listing), encoding="utf-8")
        status, output = clients.run_program(outcome, example.words, str(toolchains.install(example.language, sources)))
    test = f"prints {' and '.join(example.prints)}"
    if status == 0 and [line for line in output.splitlines() if line in example.prints] == example.prints:
        outcome.passed[test] += 1
    else:
        outcome.failed[test] = f"status {status}: {output[-1000:]}"


def outcome_of(name: str, binary: str) -> suite.Outcome:
    outcome = suite.Outcome(name)
    try:
        if name in CLIENTS:
            run_tests(outcome, CLIENTS[name], binary)
        elif name == LANGCHAIN:
            langchain_js.run_tests(outcome, toolchains.install("node", SOURCES), binary)
        else:
            run_example(outcome, EXAMPLES[name], binary)
    except (AssertionError, subprocess.CalledProcessError) as problem:
        outcome.ended_early = str(problem)
    return outcome
