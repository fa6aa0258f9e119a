"""The programs of redis-compat/failover: how each is started."""
from __future__ import annotations

import functools
import os
import pathlib
from typing import NamedTuple

from tests.harness import ROOT
from tests.harness.programs import fetched
from tests.harness.toolchains import GO_PROGRAM, JAVA, PYTHON, copy_of

SOURCES = pathlib.Path(ROOT, "redis-compat", "failover")
FOLDER = copy_of(SOURCES)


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
    "go-redis": Program("go", [GO_PROGRAM], has_retry_setting=True),
    "jedis": Program("java", [*JAVA, "JedisWriter"], has_retry_setting=True),
    "lettuce": Program("java", [*JAVA, "LettuceWriter"]),
    "redisson": Program("java", [*JAVA, "RedissonWriter"]),
    "predis": Program("php", ["php", "predis.php"]),
}
LOCKS = {"redisson-locks": Program("java", [*JAVA, "RedissonContenders"], pause_ms=20)}
SESSIONS = {"spring-session": Program("java", [*JAVA, "SpringSessions"], pause_ms=250)}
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


@functools.cache
def environment_of(language: str) -> dict[str, str]:
    return {**os.environ, **({"GEM_PATH": f"{fetched('sidekiq')}:"} if language == "ruby" else {})}
