"""A pytest plugin for the libraries' tests. It stands in for containers, and lets them reach only the tested server."""
import asyncio
import os
import sys
from collections.abc import Iterator
from typing import Any
from unittest import mock
from urllib.parse import urlsplit

import pytest
import redis

from stand_ins import provide

URL = urlsplit(os.environ["REDIS_URL"])
ADDRESS = (URL.hostname, URL.port)
NEEDS_MORE = {"requires_api_keys", "requires_cluster", "sentinel", "redis_cluster_container", "sentinel_container"}
VERSION = "8.8.0"

refused: list[str] = []


class Container:
    def __init__(self, *_: object, **__: object) -> None:
        """The image and its options have no meaning here."""

    def start(self) -> "Container":
        with redis.Redis.from_url(URL.geturl()) as client:
            client.flushall()
        return self

    def stop(self, *_: object) -> None:
        """The server outlives its containers."""

    __enter__, __exit__ = start, stop

    def get_container_host_ip(self) -> str | None:
        return URL.hostname

    def get_exposed_port(self, _: int) -> int | None:
        return URL.port

    def get_service_host_and_port(self, *_: object) -> tuple[str | None, int | None]:
        return ADDRESS


def refuse_other_addresses(event: str, arguments: tuple[Any, ...]) -> None:
    if event in ("socket.connect", "socket.getaddrinfo"):
        host, port = (arguments[1] if event == "socket.connect" else arguments)[:2]
        if f"{host}:{port}" != URL.netloc:
            refused.append(f"{host}:{port}")
            raise ConnectionRefusedError(f"{host}:{port} is not the tested server")


@pytest.fixture(autouse=True)
def fails_if_it_tried_another_address() -> Iterator[None]:
    """Such a test belongs in `left_out` of library_suites.py, even if it expects the error."""
    refused.clear()
    yield
    assert not refused


def pytest_collection_modifyitems(items: list[pytest.Function]) -> None:
    items[:] = [item for item in items
                if NEEDS_MORE.isdisjoint([*item.fixturenames, *(mark.name for mark in item.iter_markers())])]


def pytest_plugin_registered(plugin: object) -> None:
    """RedisVL's conftest.py skips tests by the server's version. The library itself still sees the true one."""
    if hasattr(plugin, "get_redis_version"):
        vars(plugin).update(get_redis_version=mock.Mock(return_value=VERSION),
                            get_redis_version_async=mock.AsyncMock(return_value=VERSION))


def pytest_configure(config: pytest.Config) -> None:
    """langgraph-redis tests each value for a type of langgraph-checkpoint 4.1. environment.yml has 4.0."""
    if config.rootpath.name == "langgraph-redis":
        from langgraph.checkpoint.serde import types
        types._DeltaSnapshot = type("_DeltaSnapshot", (), {})


def redis_om_check(name: str) -> bool:
    """Redis OM generates its blocking half when it is built. Its tests take only two checks from that half."""
    import aredis_om
    return asyncio.run(getattr(aredis_om, name).__wrapped__())


sys.addaudithook(refuse_other_addresses)
provide("testcontainers.compose", DockerCompose=Container)
provide("testcontainers.redis", RedisContainer=Container)
provide("redis_om", has_redis_json=lambda: redis_om_check("has_redis_json"),
        has_redisearch=lambda: redis_om_check("has_redisearch"))
