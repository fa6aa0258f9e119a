"""A server under a limit on its memory, at which the kernel kills it."""
from __future__ import annotations

import contextlib
import os
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

from .capped import MB
from .fixture import Fixture
from .server import Server

MOUNT = Path("/sys/fs/cgroup")
# `prlimit` counts addresses. The server maps about twice its data, and also stacks and a margin of 64 MB.
UNUSED_ADDRESSES_MB = 200


def own_cgroups() -> Iterator[tuple[Path, str, str]]:
    """The memory cgroups of this process, each with its files for the limit and for swap."""
    for line in Path("/proc/self/cgroup").read_text(encoding="utf-8").splitlines():
        _, controllers, path = line.split(":", 2)
        if "memory" in controllers.split(","):
            yield MOUNT / controllers / path.lstrip("/"), "memory.limit_in_bytes", "memory.swappiness"
        elif not controllers:
            yield MOUNT / path.lstrip("/"), "memory.max", "memory.swap.max"


def new_cgroup(fixture: Fixture, limit_mb: int) -> Path | None:
    """A cgroup without swap below that of this process, which ends with the fixture. None: it cannot be made."""
    for parent, limit_file, swap_file in own_cgroups():
        if not (parent / "cgroup.procs").exists():
            continue
        with contextlib.suppress(OSError):
            cgroup = Path(tempfile.mkdtemp(prefix="cobnut-test-", dir=parent))
            fixture.endings.callback(os.rmdir, cgroup)
            # With version 2, the file is missing unless the parent passes the controller on.
            if (cgroup / limit_file).exists():
                (cgroup / limit_file).write_text(str(limit_mb * MB), encoding="ascii")
                if (cgroup / swap_file).exists():
                    (cgroup / swap_file).write_text("0", encoding="ascii")
                return cgroup
    return None


def start_in_container(fixture: Fixture, limit_mb: int, flags: Sequence[object] = ()) -> Server:
    """Starts a server in a cgroup with this limit. Where none can be made, `prlimit` stands in."""
    if cgroup := new_cgroup(fixture, limit_mb):
        wrapper = ["/bin/sh", "-c", 'echo $$ > "$0" && exec "$@"', str(cgroup / "cgroup.procs")]
    else:
        wrapper = ["prlimit", f"--data={(2 * limit_mb + UNUSED_ADDRESSES_MB) * MB}"]
    return fixture.add(Server(fixture.binary, flags, name=fixture.next_name(), parent=fixture.folder, wrapper=wrapper))
