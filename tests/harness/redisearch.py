"""Redis's own search module. tests/data/indexes/README.md says how to name it, and has a dump of it for CI."""
from __future__ import annotations

import os
import pathlib

from .programs import ROOT

DUMP = pathlib.Path(ROOT, "tests/data/indexes/redisearch-2.10.rdb")


def flags() -> list[str]:
    """The flags with which redis-server loads it and RedisJSON. There are none if nobody has named the modules."""
    directory = os.environ.get("COBNUT_TEST_REDISEARCH")
    modules = [os.path.join(directory, name) for name in ("redisearch.so", "rejson.so")] if directory else []
    return [word for module in modules for word in ("--loadmodule", module)]
