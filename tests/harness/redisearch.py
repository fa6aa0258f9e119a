"""Redis with its own search module. tests/data/indexes/README.md says how to name it, and has a dump of it for CI."""
from __future__ import annotations

import os
import pathlib
import shlex

from .programs import ROOT, redis_server

DUMP = pathlib.Path(ROOT, "tests/data/indexes/redisearch-2.10.rdb")
COMMAND = shlex.split(os.environ.get("COBNUT_TEST_REDISEARCH", ""))


def program() -> str:
    """Without the module, it is Debian's redis-server."""
    return COMMAND[0] if COMMAND else redis_server()


def flags() -> list[str]:
    """The flags that load the module. There are none if nobody has named it."""
    return COMMAND[1:]
