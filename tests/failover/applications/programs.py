"""The programs of redis-compat/failover: how each is installed and started."""
from __future__ import annotations

import filecmp
import functools
import os
import pathlib
import shutil
import subprocess
import sys
from typing import NamedTuple

from tests.harness import ROOT
from tests.harness.programs import fetched

SOURCES = pathlib.Path(ROOT, "redis-compat", "failover")
FOLDER = pathlib.Path(ROOT, "build", "compat", "applications")
PYTHON = str(FOLDER / "venv" / "bin" / "python")
SMALL_JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
JAVA = ["java", *SMALL_JVM, "-cp", "classes:jars/*"]


class Program(NamedTuple):
    language: str
    writer: list[str]
    worker: list[str] = []  # only a job queue has one
    has_retry_setting: bool = False
    pause_ms: int = 100  # between two writes


LIBRARIES = {
    "redis-py": Program("python", [PYTHON, "redis_py.py"], has_retry_setting=True),
    "ioredis": Program("node", ["node", "ioredis.mjs"]),
    "node-redis": Program("node", ["node", "node_redis.mjs"]),
    "go-redis": Program("go", ["./go_redis"], has_retry_setting=True),
    "jedis": Program("java", [*JAVA, "JedisWriter"], has_retry_setting=True),
    "lettuce": Program("java", [*JAVA, "LettuceWriter"]),
    "redisson": Program("java", [*JAVA, "RedissonWriter"]),
}
QUEUES = {
    "sidekiq": Program("ruby", ["ruby", "sidekiq_jobs.rb"],
                       ["ruby", "-e", "load Gem.bin_path('sidekiq', 'sidekiq')", "--", "-r", "./sidekiq_jobs.rb",
                        "-q", "{key}"], has_retry_setting=True, pause_ms=250),
    "rq": Program("python", [PYTHON, "rq_jobs.py", "produce"], [PYTHON, "rq_jobs.py", "work"],
                  has_retry_setting=True, pause_ms=1500),  # its worker forks for each job
    "celery": Program("python", [PYTHON, "celery_jobs.py"],
                      [PYTHON, "-m", "celery", "-A", "celery_jobs", "worker", "--concurrency", "2"],
                      has_retry_setting=True, pause_ms=500),
    "celery-noack": Program("python", [PYTHON, "celery_noack_jobs.py"],
                            [PYTHON, "-m", "celery", "-A", "celery_noack_jobs", "worker", "--concurrency", "2"],
                            pause_ms=500),
    "bullmq": Program("node", ["node", "bullmq_jobs.mjs", "produce"], ["node", "bullmq_jobs.mjs", "work"],
                      pause_ms=250),
}


def build(name: str, sources: list[str], *commands: list[str]) -> None:
    """Runs the commands in FOLDER, unless they have succeeded with the same sources."""
    stamps = FOLDER / "built" / name
    if filecmp.cmpfiles(SOURCES, stamps, sources, shallow=False)[0] == sources:
        return
    print(f"building {FOLDER / name}", flush=True)
    shutil.rmtree(FOLDER / name, ignore_errors=True)
    for command in commands:
        subprocess.run(["nice", *command], cwd=FOLDER, check=True)
    stamps.mkdir(parents=True, exist_ok=True)
    for source in sources:
        shutil.copy(SOURCES / source, stamps)


def install(languages: set[str]) -> None:
    """Copies the programs to FOLDER, and gets their packages."""
    shutil.copytree(SOURCES, FOLDER, dirs_exist_ok=True)
    if "python" in languages:
        build("venv", ["requirements.txt"], [sys.executable, "-m", "venv", "venv"],
              [PYTHON, "-m", "pip", "install", "--quiet", "--requirement", "requirements.txt"])
    if "node" in languages:
        build("node_modules", ["package.json"],
              ["npm", "install", "--no-audit", "--no-fund", "--no-package-lock", "--ignore-scripts"])
    if "go" in languages:
        build("go_redis", ["go.mod", "go.sum", "go_redis.go"], ["go", "build", "go_redis.go"])
    if "java" in languages:
        classes = [path.name for path in SOURCES.glob("*.java")]
        build("jars", ["pom.xml"],
              ["mvn", "--quiet", "--batch-mode", "dependency:copy-dependencies", "-DoutputDirectory=jars"])
        build("classes", ["pom.xml", *classes],
              ["javac", *(f"-J{flag}" for flag in SMALL_JVM), "-cp", "jars/*", "-d", "classes", *classes])


@functools.cache
def environment_of(language: str) -> dict[str, str]:
    return {**os.environ, **({"GEM_PATH": f"{fetched('sidekiq')}:"} if language == "ruby" else {})}
