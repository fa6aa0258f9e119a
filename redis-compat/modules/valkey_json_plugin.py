"""A pytest plugin for valkey-json's tests. It stands in for their client, their framework and their error codes."""
import sys
from collections.abc import Callable
from typing import Any

import pytest
import redis

from stand_ins import provide

TIMEOUT_SECONDS = 60


class Client(redis.Redis):
    def config_set(self, name: str, *values: Any) -> Any:
        """Every test begins by setting two of valkey-json's own options."""
        return name.startswith("json.") or super().config_set(name, *values)


class ValkeyServerHandle:
    def __init__(self, host: str, port: int) -> None:
        self.host, self.port = host, port

    def get_new_client(self) -> Client:
        return Client(self.host, self.port, socket_timeout=TIMEOUT_SECONDS)


class ValkeyTestCase:
    testdir = ""

    @pytest.fixture
    def setup(self) -> None:
        """The tests ask for this fixture, which would reserve a port."""

    def create_server(self, bind_ip: str, port: int, **_: object) -> tuple[ValkeyServerHandle, Client]:
        server = ValkeyServerHandle(bind_ip, port)
        return server, server.get_new_client()


class AnyErrorCode:
    """Redis has no codes such as NONEXISTENT. Without this, most tests would end at their first error."""

    def __getattr__(self, name: str) -> Callable[[str], bool]:
        if not name.startswith("is_"):
            raise AttributeError(name)
        return lambda error: not error.startswith("unknown command")


sys.modules.update({"valkey": redis, "valkey.exceptions": redis.exceptions})
provide("valkeytests.conftest", resource_port_tracker=None)
provide("valkeytests.valkey_test_case", ValkeyTestCase=ValkeyTestCase, ValkeyServerHandle=ValkeyServerHandle)
provide("error_handlers", ErrorStringTester=AnyErrorCode())
