"""The memory limits of cgroups. In the server's own mount namespace, plain files stand in for the kernel's."""
from __future__ import annotations

import functools
import pathlib
import subprocess
from collections.abc import Mapping

from tests.harness import until
from tests.harness.fixtures.http import HttpFixture, Observed
from tests.harness.marks import needs, unsanitized
from tests.harness.needs import Need

from .health import line_of

MB = 1 << 20
NAMESPACE = ["unshare", "--map-root-user", "--mount", "sh", "-c"]
GOOD = "the configuration is good\n"


@functools.cache
def can_mount() -> bool:
    trial = "mount --bind /dev/null /proc/$$/cgroup && mount -t tmpfs none /sys/fs/cgroup"
    return subprocess.run(["env", *NAMESPACE, trial], capture_output=True, check=False).returncode == 0


MOUNTS = Need("the right to mount in a user namespace", can_mount, in_ci=False)


class Container:
    def __init__(self, fixture: HttpFixture, files: Mapping[str, object]) -> None:
        """`files` has paths below /sys/fs/cgroup. The process is in the cgroup /task/server of both versions."""
        self.fixture = fixture
        self.root = pathlib.Path(fixture.folder, f"cgroups-{fixture.next_name()}")
        self.write({"self": "4:memory:/task/server\n0::/task/server", **files})
        mounts = 'mount --bind "$0/self" /proc/$$/cgroup && mount --bind "$0" /sys/fs/cgroup && exec "$@"'
        self.wrapper = [*NAMESPACE, mounts, str(self.root)]

    def write(self, files: Mapping[str, object]) -> None:
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(f"{text}\n")

    def server(self, maxmemory: str) -> Observed:
        server = self.fixture.launch("--maxmemory", maxmemory, wrapper=self.wrapper)
        server.await_ready()
        return server

    def check(self, maxmemory: str) -> str:
        words = [*self.wrapper, self.fixture.binary, "--check-config", "--bind", "127.0.0.1", "--maxmemory", maxmemory]
        said = subprocess.run(words, cwd=self.fixture.folder, capture_output=True, text=True, check=True).stdout
        return "".join(line for line in said.splitlines(True) if not line.startswith("implied: "))


@needs(MOUNTS)
@unsanitized
def cgroup_limits(fixture: HttpFixture) -> None:
    """a percentage and --check-config follow each kind of limit"""
    limit = 128 * MB
    for files in ({"task/server/memory.max": 8 * limit, "task/server/memory.high": "max", "task/memory.high": limit},
                  {"memory/memory.limit_in_bytes": 9223372036854771712,
                   "memory/memory.stat": f"cache 0\nhierarchical_memory_limit {limit}\ntotal_cache 0"}):
        container = Container(fixture, files)
        server = container.server("75%")
        assert int(server.info("memory")["maxmemory"]) == limit // 100 * 75
        assert "container" not in server.log() + server.text("MEMORY", "DOCTOR") + line_of(server)
        assert container.check("75%") == GOOD
        assert "A maxmemory of 120 MB does not fit into the container's limit of 128 MB" in container.check("120mb")
        assert "No maxmemory is set under the container's limit of 128 MB" in container.check("0")
    machine = Container(fixture, {"task/server/memory.max": "max"})
    assert machine.check("0") == machine.check("75%") == GOOD
    assert "does not fit into the machine's memory" in machine.check("1000000gb")


@needs(MOUNTS)
@unsanitized
def implied_maxmemory(fixture: HttpFixture) -> None:
    """maxmemory is 75 % of a cgroup's limit of either version, and there is none without such a limit"""
    for files, limit in (({"task/memory.max": 128 * MB}, 128 * MB),
                         ({"memory/task/server/memory.limit_in_bytes": 256 * MB}, 256 * MB),
                         ({"task/server/memory.max": "max"}, 0)):
        server = fixture.launch(wrapper=Container(fixture, files).wrapper)
        server.await_ready()
        assert int(server.info("memory")["maxmemory"]) == limit // 100 * 75
        assert "No maxmemory" not in server.log()


@needs(MOUNTS)
@unsanitized
def memory_warnings(fixture: HttpFixture) -> None:
    """the server log, MEMORY DOCTOR and the console warn of maxmemory, and of a process that nears the limit"""
    container = Container(fixture, {"task/memory.max": 64 * MB})
    server = container.server("1gb")

    def await_warning(text: str) -> None:
        server.await_log(text)
        assert text in server.text("MEMORY", "DOCTOR")
        until(f"the console says {text}", lambda: (line := line_of(server)).startswith("warning") and text in line)

    await_warning("A maxmemory of 1024 MB does not fit into the container's limit of 64 MB")
    assert "close to" not in server.log()
    server.order("CONFIG", "SET", "maxmemory", 0)
    server.await_log("CONFIG SET: No maxmemory is set")
    assert "No maxmemory is set" in server.text("MEMORY", "DOCTOR")
    with server.connect() as client:
        for number in range(8000):  # The server refuses a long value that the container cannot hold.
            assert client.call("SET", number, b"x" * 10_000) == b"OK"
    await_warning("close to the container's limit of 64 MB")

    container.write({"task/memory.max": 1024 * MB})
    server.order("CONFIG", "SET", "maxmemory", "75%")
    until("the server sees the new limit", lambda: "container" not in server.text("MEMORY", "DOCTOR") + line_of(server))
    assert server.log().count("container's limit") == 3


SCENARIOS = [cgroup_limits, implied_maxmemory, memory_warnings]
