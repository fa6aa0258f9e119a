"""Buckets that refuse some requests, throttle or answer slowly, under a server and under a restore."""
from __future__ import annotations

import os
import random
import tempfile
import threading
from collections.abc import Callable

from tests.harness import HOST, Fixture, Server, until
from tests.harness.archive import Listing, archive_info, await_archived
from tests.harness.marks import long
from tests.harness.s3 import KEYS, start_rclone, start_seaweedfs
from tests.harness.s3_mocks import MockS3, Reply, Request, error

from .archiving import URL, command, contents, flags_for, write_some
from .child import Child

Rule = Callable[[Request], "Reply | None"]


class RuledS3(MockS3):
    """`rule` sees each request first, outside of the lock, and may answer it."""

    def __init__(self, fixture: Fixture) -> None:
        super().__init__(fixture)
        self.rule: Rule = lambda _: None
        self.page_keys = 1000

    def take(self, request: Request) -> Reply:
        return self.rule(request) or super().take(request)


def is_read_of(request: Request, part: str) -> bool:
    return request.method == "GET" and part in request.target and "?" not in request.target


def check_restore(fixture: Fixture, s3: MockS3, wanted: dict[bytes, bytes]) -> str:
    folder = tempfile.mkdtemp(dir=fixture.folder)
    told = command(fixture, "--restore", URL, "--dir", folder, "--archive-endpoint", s3.url, "--as", "copy")
    with fixture.running(["--appendonly", "yes", "--dir", folder]) as restored:
        assert contents(restored) == wanted
    return told


def make_pieces(server: Server, count: int) -> dict[bytes, bytes]:
    for number in range(count):
        server.order("SET", number, number)
        await_archived(server)
    return contents(server)


def check_flipped_bits(fixture: Fixture, port: int) -> str:
    endpoint, dice = f"http://{HOST}:{port}", random.Random(1)
    for _ in range(2):
        with fixture.running([*flags_for(endpoint), "--dir", fixture.folder], environment=KEYS) as server:
            write_some(server)
            make_pieces(server, 3)
    verify, bucket = ["--verify-archive", URL, "--archive-endpoint", endpoint], Child(fixture, endpoint, URL)
    names = [name for name, _ in bucket.sizes("")]
    for name in names:
        sound = bucket.get(name) or b""
        flipped = bytearray(sound)
        flipped[dice.choice([20, len(sound) - 2])] ^= 1 << dice.randrange(8)
        bucket.put(name, bytes(flipped))
        assert name in command(fixture, *verify, fails=True)
        bucket.put(name, sound)
    assert "all are sound" in command(fixture, *verify)
    return f"{len(names)} objects"


@long
def test_flipped_bits_in_rclone(fixture: Fixture) -> str:
    """--verify-archive names each object that has a flipped bit"""
    return check_flipped_bits(fixture, start_rclone(fixture))


@long
def test_flipped_bits_in_seaweedfs(fixture: Fixture) -> str:
    """the same with SeaweedFS"""
    return check_flipped_bits(fixture, start_seaweedfs(fixture))


def test_unreadable_history(fixture: Fixture) -> None:
    """manifests that a retired key has made unreadable stop neither the archive nor the restore of later points"""
    s3 = RuledS3(fixture)
    for start in range(3):
        with fixture.running([*flags_for(s3.url), "--dir", fixture.folder], environment=KEYS) as server:
            write_some(server)
            history, wanted = await_archived(server), contents(server)
        if start == 0:
            first = f"histories/{history}"
            s3.rule = lambda request: error(403, "AccessDenied") if is_read_of(request, first) else None
    assert first in check_restore(fixture, s3, wanted)
    listing = Listing(command(fixture, "--list-archive", URL, "--archive-endpoint", s3.url, fails=True))
    assert len(listing.spans) == 2 and len(listing.problems) == 1, listing


def test_retention_lock(fixture: Fixture) -> None:
    """a bucket that refuses to delete the newest manifests is pruned all the same"""
    def is_pruned() -> bool:
        server.order("SET", "hot", os.urandom(100))
        server.ask("BGREWRITEAOF")
        assert archive_info(server)["state"] == "ok"
        return not first & set(s3.objects)

    s3 = RuledS3(fixture)
    s3.rule = lambda request: (
        error(403, "RetentionPolicyNotMet") if request.method == "DELETE" and "histories/" in request.target else None)
    with fixture.running([*flags_for(s3.url), "--archive-keep", "1s"], environment=KEYS) as server:
        await_archived(server)
        first = {name for name in list(s3.objects) if "/data/" in name}
        until("the first pieces are pruned", is_pruned)


def test_throttled_restore(fixture: Fixture) -> None:
    """a restore has several requests open, outlasts more refusals than a server's request, and repeats no piece"""
    def throttle(request: Request) -> Reply | None:
        if not is_read_of(request, "/data/"):
            return None
        with lock:
            reads.append(request.target)
            is_early = len(reads) <= together.parties
            reply = refusals.pop() if refusals and request.target == reads[0] and not is_early else None
        if is_early:
            together.wait()
            return Reply(503)
        return reply

    s3 = RuledS3(fixture)
    with fixture.running(flags_for(s3.url), environment=KEYS) as server:
        wanted = make_pieces(server, 32)
    lock, together = threading.Lock(), threading.Barrier(4)
    reads: list[str] = []
    refusals = [Reply(503, headers={"Retry-After": "1"}), error(400, "ThrottlingException"),
                error(200, "InternalError"), *[error(503, "SlowDown")] * 4]
    attempts = together.parties + len(refusals)
    s3.rule = throttle
    check_restore(fixture, s3, wanted)
    assert not refusals and len(reads) - len(set(reads)) == attempts, reads


def test_encryption_headers(fixture: Fixture) -> None:
    """a bucket whose policy demands a KMS key takes the uploads with archive-encryption"""
    def demand_key(request: Request) -> Reply | None:
        asked = [request.headers.get(f"x-amz-server-side-encryption{more}", "") for more in ("", "-aws-kms-key-id")]
        return None if asked == (["aws:kms", key] if request.method == "PUT" else ["", ""]) else Reply(403)

    s3, key = RuledS3(fixture), "arn:aws:kms:eu-west-1:1:key/a-b"
    s3.rule = demand_key
    assert "HTTP 403" in command(fixture, "--check-config", *flags_for(s3.url), fails=True)
    flags = [*flags_for(s3.url), "--archive-kms-key", key]
    assert "archive-encryption kms" in command(fixture, "--check-config", *flags, fails=True)
    with fixture.running([*flags, "--archive-encryption", "kms"], environment=KEYS) as server:
        wanted = make_pieces(server, 2)
    check_restore(fixture, s3, wanted)


def test_first_base_resumes(fixture: Fixture) -> None:
    """after a kill during the first base, the next start does not send its finished pieces again"""
    def hold_third_piece(request: Request) -> Reply | None:
        if request.method == "PUT" and "/base-" in request.target:
            pieces.append(request.target)
            if len(pieces) == 2:
                return MockS3.take(s3, request)._replace(seconds=1.5)  # the progress is saved once a second
            return Reply(503) if len(pieces) > 2 else None
        return None

    s3 = RuledS3(fixture)
    pieces: list[str] = []
    with fixture.running(["--appendonly", "yes", "--dir", fixture.folder]) as server:
        for number in range(4):
            server.order("SET", number, os.urandom(8 << 20))
    s3.rule = hold_third_piece
    server = fixture.add(Server(fixture.binary, [*flags_for(s3.url), "--dir", fixture.folder], environment=KEYS))
    until("the third piece is refused", lambda: len(pieces) > 2)
    server.kill()
    s3.rule = lambda _: None
    server.start()
    server.connect().close()
    await_archived(server)
    assert int(archive_info(server)["sent_bytes"]) < 25 << 20, archive_info(server)
