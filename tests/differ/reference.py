"""The real server that Cobnut is compared with."""
import os
from collections.abc import Sequence

from tests.harness import Server, programs


def reference_server(program: str = "valkey", flags: Sequence[str] = ()) -> Server:
    """`program` is `valkey` for valkey-server 8.0.1, which answers as Redis 7.2, `redis` for Debian's redis-server
    7.0.15, or the path of another server."""
    return Server(programs.program_of(program), ["--save", "", "--appendonly", "no", *flags],
                  name=os.path.basename(program))
