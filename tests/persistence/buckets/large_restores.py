"""Restores of a base that has large pieces."""
import contextlib
import os
import pathlib
import subprocess
import tempfile
import threading

from tests.harness import WAIT_SECONDS, Fixture, programs, until
from tests.harness.archive import await_archived
from tests.harness.marks import long
from tests.harness.s3 import KEYS
from tests.harness.s3_mocks import Request

from .archiving import URL, children_of, contents, flags_for
from .bad_days import RuledS3, is_read_of

REQUESTS_AT_ONCE = 4
PIECE_BYTES = 8 << 20
MEMORY_BYTES_MAX = 300 * 10**6


def peak_memory(pid: int) -> int:
    """It counts shared libraries for each process anew. One that has ended counts as 0."""
    with contextlib.suppress(OSError):
        for line in pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii").splitlines():
            if line.startswith("VmHWM:"):
                return int(line.split()[1]) << 10
    return 0


def check_large_base(fixture: Fixture, pieces: int) -> str:
    """The mock holds the first requests for the base until enough are open. It holds the last one to measure."""
    def hold(request: Request) -> None:
        if not is_read_of(request, "/base-"):
            return
        with lock:
            reads.add(request.target)
            is_last = len(reads) == len(names)
        (may_finish if is_last else may_begin).wait(WAIT_SECONDS)

    s3 = RuledS3(fixture)
    with fixture.running(["--appendonly", "yes", "--dir", fixture.folder]) as server:
        for number in range(pieces):
            server.order("SET", number, os.urandom(PIECE_BYTES))
    with fixture.running([*flags_for(s3.url), "--dir", fixture.folder], environment=KEYS) as server:
        await_archived(server)
        wanted = contents(server)
    names = [name for name in s3.objects if "/base-" in name]
    reads: set[str] = set()
    lock, may_begin, may_finish, s3.rule = threading.Lock(), threading.Event(), threading.Event(), hold
    folder = tempfile.mkdtemp(dir=fixture.folder)
    words = [fixture.binary, "--restore", URL, "--dir", folder, "--archive-endpoint", s3.url, "--as", "copy"]
    with subprocess.Popen(words, env=os.environ | KEYS, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as tool:
        try:
            until(f"{REQUESTS_AT_ONCE} requests are open", lambda: len(reads) >= REQUESTS_AT_ONCE)
            may_begin.set()
            until("the last piece is requested", lambda: len(reads) == len(names))
            memory = sum(map(peak_memory, [tool.pid, *children_of(tool.pid)]))
        finally:
            may_begin.set()
            may_finish.set()
    assert tool.returncode == 0
    assert memory < MEMORY_BYTES_MAX or programs.sanitizer(fixture.binary), memory
    with fixture.running(["--appendonly", "yes", "--dir", folder]) as restored:
        assert contents(restored) == wanted
    return f"{len(names)} pieces, {memory / 10**6:.0f} MB"


def test_large_pieces_overlap(fixture: Fixture) -> str:
    """a restore fetches four pieces of a base at once, although it has only a few"""
    return check_large_base(fixture, 5)


@long
def test_memory_of_large_base(fixture: Fixture) -> str:
    """the same for a base that is larger than the 300 MB within which the restore stays"""
    return check_large_base(fixture, 48)
