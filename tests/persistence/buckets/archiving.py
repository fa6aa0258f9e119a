"""Through the server, --list-archive, --restore and --check-config."""
from __future__ import annotations

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import time
from collections.abc import Mapping

from tests.harness import WAIT_SECONDS, Fixture, Server, until
from tests.harness.archive import Listing, await_archived
from tests.harness.marks import long, sanitized
from tests.harness.s3 import BUCKET, KEY_ID, KEYS, SECRET, start_rclone, start_seaweedfs
from tests.harness.s3_mocks import FaultyProxy, MockIssuer, MockS3, Reply

from .child import check_no_secret

URL = f"s3://{BUCKET}/my shop"


def flags_for(endpoint: str) -> list[str]:
    return ["--appendonly", "yes", "--archive-url", URL, "--archive-endpoint", endpoint, "--archive-interval", "100ms"]


def command(fixture: Fixture, *words: str, environment: Mapping[str, str] = KEYS, fails: bool = False) -> str:
    run = subprocess.run([fixture.binary, *words], env={**os.environ, **environment}, cwd=fixture.folder, text=True,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=WAIT_SECONDS, check=False)
    assert run.returncode in ((1, 2) if fails else (0,)), run
    check_no_secret(run.stdout)
    return run.stdout


def write_some(server: Server) -> None:
    with server.connect() as client:
        assert set(client.call_all([("SET", os.urandom(8), os.urandom(500)) for _ in range(200)])) == {b"OK"}


def contents(server: Server) -> dict[bytes, bytes]:
    keys = server.ask("KEYS", "*")
    return dict(zip(keys, server.ask("MGET", *keys)))


def await_error(server: Server, cause: str) -> None:
    until(f"INFO says `{cause}`", lambda: cause in server.info("persistence")["archive_error"])


def children_of(parent: int) -> list[int]:
    children = []
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            is_child = b"\nPPid:\t%d\n" % parent in (path / "status").read_bytes()
            if is_child and b"\0bucket\0" in (path / "cmdline").read_bytes():
                children.append(int(path.name))
    return children


def signal_children(parent: int, number: int) -> None:
    children = children_of(parent)
    assert children
    for child in children:
        with contextlib.suppress(ProcessLookupError):
            os.kill(child, number)


def check_behind_proxy(fixture: Fixture, port: int, starts: int) -> str:
    proxy = FaultyProxy(fixture, port, share=0.3)
    endpoint, expected = ["--archive-endpoint", proxy.url], {}
    command(fixture, "--check-config", *flags_for(proxy.url))
    for _ in range(starts):
        with fixture.running([*flags_for(proxy.url), "--dir", fixture.folder], environment=KEYS) as server:
            await_archived(server)
            proxy.gate.clear()
            proxy.requests.clear()
            write_some(server)
            until("the proxy holds a request", lambda: proxy.requests)
            for _ in range(12):
                write_some(server)
            assert server.info("persistence")["archive_age_seconds"] != "0"
            proxy.gate.set()
            expected[await_archived(server)] = contents(server)
    spans = [span.history for span in Listing(command(fixture, "--list-archive", URL, *endpoint)).spans]
    assert sorted(spans) == sorted(expected)
    for history in spans:
        folder = tempfile.mkdtemp(dir=fixture.folder)
        command(fixture, "--restore", URL, "--history", history, "--dir", folder, *endpoint)
        with fixture.running(["--appendonly", "yes", "--dir", folder]) as restored:
            assert contents(restored) == expected[history]
    assert proxy.faults >= len(proxy.FAULTS)
    return f"{proxy.faults} faults"


def test_rclone_behind_proxy(fixture: Fixture) -> str:
    """writes succeed while the proxy holds all requests, and each span restores through its faults"""
    return check_behind_proxy(fixture, start_rclone(fixture), 2)


@long
def test_seaweedfs_behind_proxy(fixture: Fixture) -> str:
    """the same with SeaweedFS"""
    return check_behind_proxy(fixture, start_seaweedfs(fixture), 5)


def check_restarts_during_outage(fixture: Fixture, port: int) -> None:
    proxy = FaultyProxy(fixture, port, share=0)
    endpoint, expected = ["--archive-endpoint", proxy.url], {}
    server = fixture.add(Server(fixture.binary, [*flags_for(proxy.url), "--dir", fixture.folder], environment=KEYS))
    server.connect().close()
    await_archived(server)
    proxy.gate.clear()
    for end in (server.kill, server.terminate, server.kill):
        write_some(server)
        time_ms = time.time_ns() // 1_000_000 + 1
        expected[time_ms] = contents(server)
        until("the clock has advanced", lambda: time.time_ns() // 1_000_000 > time_ms)
        write_some(server)
        server.ask("BGREWRITEAOF")
        until("the AOF is rewritten", lambda: server.info("persistence")["aof_rewrites"] != "0")
        end()
        server.start()
        server.connect().close()
    proxy.gate.set()
    await_archived(server)
    assert not Listing(command(fixture, "--list-archive", URL, *endpoint)).gaps
    for time_ms, wanted in expected.items():
        folder = tempfile.mkdtemp(dir=fixture.folder)
        command(fixture, "--restore", URL, "--until", str(time_ms), "--dir", folder, *endpoint)
        with fixture.running(["--appendonly", "yes", "--dir", folder]) as restored:
            assert contents(restored) == wanted


@long
def test_outage_of_rclone(fixture: Fixture) -> None:
    """kills and a stop while the proxy holds all requests leave no gap"""
    check_restarts_during_outage(fixture, start_rclone(fixture))


@long
def test_outage_of_seaweedfs(fixture: Fixture) -> None:
    """the same with SeaweedFS"""
    check_restarts_during_outage(fixture, start_seaweedfs(fixture))


def test_command_of_restored_data(fixture: Fixture) -> None:
    """a server and a restore run credential_process; restored data alone cannot make a server run it"""
    s3, file = MockS3(fixture), pathlib.Path(fixture.folder, "credentials")
    keys, ran = json.dumps({"Version": 1, "AccessKeyId": KEY_ID, "SecretAccessKey": SECRET}), file.with_name("ran")
    file.write_text(f"[default]\ncredential_process = touch '{ran}'; echo '{keys}'\n", encoding="utf-8")
    with_file, folder = ["--archive-credentials-file", str(file)], tempfile.mkdtemp(dir=fixture.folder)
    with fixture.running([*flags_for(s3.url), *with_file]) as server:
        await_archived(server)
    command(fixture, "--restore", URL, "--dir", folder, "--archive-endpoint", s3.url, *with_file, environment={})
    ran.unlink()
    with fixture.running(["--appendonly", "yes", "--dir", folder]) as restored:
        restored.await_log("credential_process runs only if archive-credentials-file names this file")
    assert not ran.exists()
    with fixture.running(["--appendonly", "yes", "--dir", folder, *with_file]) as restored:
        restored.await_log("so this is its successor")


def test_secrets(fixture: Fixture) -> None:
    """a refusal that repeats the secrets is reported without them, and a corrected file ends it"""
    s3, file = MockS3(fixture), pathlib.Path(fixture.folder, "credentials")
    text = f"[default]\naws_access_key_id={KEY_ID}\naws_secret_access_key={SECRET}\n"
    file.write_text(text + "aws_session_token=hush", encoding="ascii")
    flags = [*flags_for(s3.url), "--archive-credentials-file", str(file)]
    for words in (["--check-config"], ["--list-archive", URL], ["--restore", URL, "--dir", "restored"]):
        assert "InvalidToken" in command(fixture, *words, *flags, fails=True)
    with fixture.running(flags, environment=KEYS) as server:
        write_some(server)
        await_error(server, "InvalidToken")
        server.await_log("InvalidToken")
        check_no_secret(server.text("INFO", "everything") + str(server.ask("CONFIG", "GET", "*")))
        file.write_text(text, encoding="ascii")
        await_archived(server)
        for pid in (server.pid, *children_of(server.pid)):
            with contextlib.suppress(OSError):
                check_no_secret(pathlib.Path(f"/proc/{pid}/cmdline").read_text(encoding="utf-8"))
    check_no_secret(server.log())


def test_refused_xml(fixture: Fixture) -> None:
    """the error for XML that is refused names the request and the bucket"""
    s3 = MockS3(fixture)
    s3.script = [Reply(body=b"<!DOCTYPE a><a/>")] * 20
    told = command(fixture, "--list-archive", URL, "--archive-endpoint", s3.url, fails=True)
    assert all(text in told for text in ("cannot list ", f"{s3.url}/{BUCKET}: ", "the XML has a DOCTYPE")), told


def test_check_config(fixture: Fixture) -> None:
    """it names a wrong region, tries each kind of request, and leaves nothing"""
    s3 = MockS3(fixture)
    s3.region = "eu-west-1"
    words = ["--check-config", *flags_for(s3.url), "--archive-instance-role", "yes"]
    variables = {"AWS_EC2_METADATA_SERVICE_ENDPOINT": MockIssuer(fixture, s3).url}
    assert "region eu-west-1" in command(fixture, *words, environment=variables, fails=True)
    command(fixture, *words, "--archive-region", s3.region, environment=variables)
    assert len({(request.method, "?" in request.target) for request in s3.requests}) == 4 and not s3.objects


@sanitized
def test_killed_child(fixture: Fixture) -> None:
    """the server starts another child, and a command reports the loss"""
    s3 = MockS3(fixture)
    with fixture.running(flags_for(s3.url), environment=KEYS) as server:
        await_archived(server)
        signal_children(server.pid, signal.SIGKILL)
        write_some(server)
        await_archived(server)
    silent = MockS3(fixture)
    silent.gate.clear()
    with subprocess.Popen([fixture.binary, "--list-archive", URL, "--archive-endpoint", silent.url], text=True,
                          env=os.environ | KEYS, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as lister:
        until("the request has arrived", lambda: silent.requests)
        signal_children(lister.pid, signal.SIGKILL)
        assert "has ended by signal 9" in lister.communicate()[0] and lister.returncode == 1


@long
def test_stopped_child(fixture: Fixture) -> None:
    """a child that hangs is replaced after a minute, and does not prevent a shutdown"""
    with fixture.running(flags_for(MockS3(fixture).url), environment=KEYS) as server:
        await_archived(server)
        signal_children(server.pid, signal.SIGSTOP)
        write_some(server)
        server.await_log("has not answered")
        await_archived(server)
        children = children_of(server.pid)
        signal_children(server.pid, signal.SIGSTOP)
        write_some(server)
    until("no child is left", lambda: not any(os.path.exists(f"/proc/{pid}/exe") for pid in children))
