"""Where kept passwords may appear, and where not."""
import hashlib
import pathlib

from tests.harness import Client
from tests.harness.archive import await_archived
from tests.harness.fixtures.http import request
from tests.harness.requests import lines, run

from .fixture import KEEPS, Settings

PASSWORDS = "first-hunter2", "second-hunter2"
SECRETS = [*(word.encode() for word in PASSWORDS), *(hashlib.sha256(word.encode()).hexdigest().encode()
                                                     for word in PASSWORDS), b"secret-user"]


def test_no_secret_leaves(fixture: Settings) -> None:
    """no password, hash or user is in a dump, the AOF, the archive, the log or a Redis replica's stream"""
    http_port = fixture.free_port()
    server = fixture.serve(f"{KEEPS}appendonly yes\nrdbcompression no\nloglevel debug\nhttp-port {http_port}\n"
                           f"archive-url {fixture.folder}/archive\narchive-interval 100ms\n"
                           "repl-diskless-sync-delay 0\n")
    client = fixture.connect(server)
    changes = lines(f"ACL SETUSER secret-user on >{PASSWORDS[0]}; CONFIG SET masterauth {PASSWORDS[1]}; SET key 1")
    run(client, changes)
    with Client(server.port) as replica:
        replica.send_requests([["SYNC"]])
        stream = b""
        while b"last" not in stream:
            run(client, [*changes, ["ACL", "DELUSER", "secret-user"], *changes, ["SET", "key", "last"]])
            stream += replica.socket.recv(1 << 20)
    client.ok("SAVE")
    await_archived(server)
    shown = repr(client.call("CONFIG", "ORIGINS")).encode() + request(http_port, "/console/settings.json").body
    assert [secret for secret in SECRETS if shown.count(secret) > 0] == [b"secret-user"]
    server.stop()  # A running archive renames and deletes files.
    files = {path: path.read_bytes() for path in pathlib.Path(fixture.folder).rglob("*") if path.is_file()}
    assert PASSWORDS[1].encode() in files.pop(server.path("settings.kept"))
    assert server.path("dump.rdb") in files
    for place, content in (files | {"the stream": stream}).items():
        assert not [secret for secret in SECRETS if secret in content], place


def test_commands_need_all_rights(fixture: Settings) -> None:
    """a user who may run only CONFIG can neither see nor bring back users"""
    server = fixture.serve(f"{KEEPS}user tuner on >pw +config\nuser gone on >pw\ntimeout 5\n")
    server.ask("ACL", "DELUSER", "gone")
    with server.client("tuner") as tuner:
        tuner.expect("CONFIG EXPORT", "NOPERM*")
        tuner.expect("CONFIG FORGET USER gone", "NOPERM*")
        assert {each[0] for each in tuner.call("CONFIG", "ORIGINS")} == {b"option"}
    fixture.connect(server).expect("REPLCONF cobnut-settings-get ?", "NOPERM*")
