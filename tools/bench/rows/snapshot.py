"""What clients and the machine notice of BGSAVE: a row of `make bench`.

snapshot    20,000 SETs a second go on while all keys are saved: how much more memory is used meanwhile, and how long
            the slowest of 1,000 writes and the slowest of all took; these two also without BGSAVE, for the noise
"""
import subprocess
import time
from collections.abc import Callable
from typing import NamedTuple

from tests.harness import resp

from ..clients import load
from ..kinds import Kind, Metered
from ..report import judged

NAME = "snapshot"
WRITES_A_SECOND = 20_000
SECONDS_ALONE = 3
MB = 1 << 20


class Times(NamedTuple):
    writes: int
    median_us: int
    p999_us: int
    most_us: int


class Figures(NamedTuple):
    alone: Times
    saving: Times
    took_s: float
    extra_mb: float


def times_while(server: Metered, client: str, keys: int, wait: Callable[[], None],
                rate: int = WRITES_A_SECOND, reads: bool = False, adds: bool = False) -> Times:
    words = ["taskset", "-c", str(load.LOAD_CORE), client, str(server.port), str(rate), str(keys)]
    words += ["get"] if reads else ["xadd"] if adds else []
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as writing:
        wait()
        output, _ = writing.communicate()  # closes its input, which ends it
    if writing.returncode != 0:
        raise RuntimeError(f"{server.name}: the client of {NAME} failed")
    return Times(*map(int, output.split()))


def measure(kind: Kind, client: str, keys: int) -> Figures:
    # The child of redis-server and the threads of ours need a second core.
    with kind.server() as server:
        server.load_strings(keys, 200)
        alone = times_while(server, client, keys, lambda: time.sleep(SECONDS_ALONE))
        before = most = server.rss_bytes()
        began = time.monotonic()

        def save() -> None:
            nonlocal most
            if resp.is_error(server.ask("BGSAVE")):
                raise RuntimeError(f"{server.name} does not begin BGSAVE")
            while server.number("persistence", "rdb_bgsave_in_progress"):
                most = max(most, server.rss_bytes())
                time.sleep(0.02)

        saving = times_while(server, client, keys, save)
        took_s = time.monotonic() - began
        # What redis-server's child had to copy is not in the memory of its parent.
        copied = server.number("persistence", "rdb_last_cow_size")
        return Figures(alone, saving, took_s, (most - before + copied) / MB)


def ms(us: int) -> str:
    return judged.shown(us / 1000)


def run(wanted: Callable[[str], bool], client: str, ours: Kind, peer: Kind, keys: int) -> None:
    if not wanted(NAME):
        return
    mine, its = measure(ours, client, keys), measure(peer, client, keys)
    judged.header(f"{WRITES_A_SECOND} writes a second during BGSAVE of {keys} keys")
    judged.line(f"{NAME}: MB of memory added", mine.extra_mb, its.extra_mb, None, None)
    judged.line(f"{NAME}: seconds", mine.took_s, its.took_s, None, None)
    for when, one, other in (("without BGSAVE", mine.alone, its.alone), ("during BGSAVE", mine.saving, its.saving)):
        judged.row(f"{NAME}, {when}: ms of the 99.9th percentile, of the slowest",
                   f"{ms(one.p999_us)}, {ms(one.most_us)}", f"{ms(other.p999_us)}, {ms(other.most_us)}", "", "", "")
