"""Puts a delay between servers that all run on this host. It needs network namespaces and /dev/net/tun."""
from __future__ import annotations

import contextlib
import multiprocessing
import os
import subprocess
from collections.abc import Callable, Iterator

from tests.harness import namespaces

DEVICE, NEAR_HOST = "distant", "10.78.0.1"
FAR_HOST = "10.78.0.2"  # A connection to this address reaches this host, with the delay.


@contextlib.contextmanager
def delaying(program: str, round_trip_us: int) -> Iterator[None]:
    with subprocess.Popen([program, DEVICE, str(round_trip_us // 2)], stdout=subprocess.PIPE) as line:
        try:
            if not line.stdout or not line.stdout.readline():
                raise RuntimeError("the delay line did not start")
            namespaces.feed([namespaces.program("ip"), "-batch", "-"],
                            [f"address add {NEAR_HOST}/24 dev {DEVICE}", f"link set {DEVICE} mtu 9000 up"])
            yield
        finally:
            line.kill()


def run_with_delay(program: str, round_trip_us: int, work: Callable[[], None]) -> None:
    """`work` runs in a child process, because a process cannot return to its network."""
    def in_own_network() -> None:
        namespaces.enter_own_network()
        if os.geteuid():
            namespaces.pass_on_capabilities(namespaces.CAP_NET_ADMIN)
        with delaying(program, round_trip_us):
            work()

    child = multiprocessing.get_context("fork").Process(target=in_own_network)
    child.start()
    child.join()
    if child.exitcode:
        raise RuntimeError("the rows with a delay have failed")
