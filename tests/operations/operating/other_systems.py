"""The server with another kernel or another libuv, which small preloaded libraries imitate."""
import os
import pathlib
import subprocess

from tests.harness import Fixture, Server
from tests.harness.marks import needs, unsanitized
from tests.harness.needs import program
from tests.harness.server import READY

from .cpus import CPUS, cpus_of_threads

PROLOGUE = "#define _GNU_SOURCE\n#include <dlfcn.h>\n#include <errno.h>\n#include <unistd.h>\n"
# The kernel's mask has MASK_BYTES, and it refuses a smaller one.
LARGE_MASK = """
int sched_getaffinity(pid_t pid, size_t size, void* mask) {
  if (size < MASK_BYTES) return errno = EINVAL, -1;
  return ((int (*)(pid_t, size_t, void*))dlsym(RTLD_NEXT, "sched_getaffinity"))(pid, size, mask);
}
"""
# A loop of libuv 1.48 has six descriptors. The real libuv opens four, or five from 1.45 on.
TWO_RINGS = """
unsigned uv_version(void) { return 0x13000; }
int uv_loop_init(void* loop) {
  unsigned real = ((unsigned (*)(void))dlsym(RTLD_NEXT, "uv_version"))();
  for (int rings = real < 0x12d00 ? 0 : real < 0x13100 ? 2 : 1; rings < 2; rings++) dup(2);
  return ((int (*)(void*))dlsym(RTLD_NEXT, "uv_loop_init"))(loop);
}
"""


def preloading(fixture: Fixture, source: str) -> dict[str, str]:
    name = f"lib{fixture.next_name()}.so"
    subprocess.run(["gcc", "-shared", "-fPIC", "-x", "c", "-", "-o", pathlib.Path(fixture.folder, name), "-ldl"],
                   input=PROLOGUE + source, text=True, check=True)
    places = filter(None, [fixture.folder, os.environ.get("LD_LIBRARY_PATH")])
    return {"LD_PRELOAD": name, "LD_LIBRARY_PATH": ":".join(places)}


@unsanitized
@needs(program("gcc"))
def test_kernel_for_many_cpus(fixture: Fixture) -> None:
    """with a mask of 4,096 CPUs, the default of `threads` is the same, and bio-cpulist pins no loop"""
    flags = ["--threads", 0, "--bio-cpulist", min(CPUS)]
    with fixture.running(flags) as usual, \
            fixture.running(flags, environment=preloading(fixture, LARGE_MASK.replace("MASK_BYTES", "512"))) as server:
        assert server.info("server")["cobnut_loops"] == usual.info("server")["cobnut_loops"]
        assert cpus_of_threads(server)["loop-0"] == CPUS


@unsanitized
@needs(program("gcc"))
def test_libuv_with_two_rings(fixture: Fixture) -> None:
    """with many threads and a low limit of open files, `maxclients` clients get in"""
    server = fixture.add(Server(fixture.binary, ["--threads", 128, "--shards", 16, "--maxclients", 100],
                                parent=fixture.folder, environment=preloading(fixture, TWO_RINGS),
                                wrapper=["sh", "-c", 'ulimit -Sn 256 && exec "$@"', "sh"]))
    server.await_log(READY)
    for _ in range(100):
        fixture.endings.enter_context(server.client()).expect("PING", "PONG")
