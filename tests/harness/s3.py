"""Real S3 servers on loopback, which check signatures. Each has the bucket BUCKET, and ends with its fixture.

Debian 12 has neither. They come from PATH, or else micromamba gets conda-forge's into .cache.
"""
from __future__ import annotations

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import urllib.request

from . import conda
from .client import open_socket
from .fixture import Fixture
from .needs import library, require
from .ports import HOST
from .programs import spawn
from .server import read_log
from .waiting import WAIT_SECONDS, until

BUCKET = "backups"
KEY_ID, SECRET = "TESTKEYID", "test/secret+key"
KEYS = {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET}


def forget_own_account() -> None:
    """No test may use the credentials, the endpoints or the proxy of the user who runs it."""
    for name in list(os.environ):
        if name.startswith("AWS_"):
            del os.environ[name]
    os.environ["no_proxy"] = f"{HOST},localhost,{os.environ.get('no_proxy', os.environ.get('NO_PROXY', ''))}"


def installed(package: str, name: str, *probe: str) -> str:
    """A program on PATH counts if it accepts the arguments `probe`."""
    library("s3").require()
    found = shutil.which(name)
    if found and subprocess.run([found, *probe], capture_output=True, check=False).returncode == 0:
        return found
    program = conda.program_of(package, name)
    require(program, f"{package}, on PATH or from conda-forge by micromamba", in_ci=False)
    return program


def serve(fixture: Fixture, words: list[str], folder: pathlib.Path, port: int) -> None:
    process = spawn(words, f"{folder}.log", str(folder), {"HOME": fixture.folder})
    fixture.endings.callback(process.wait)
    fixture.endings.callback(process.kill)

    def listens() -> bool:
        assert process.poll() is None, read_log(f"{folder}.log")
        with contextlib.suppress(OSError), open_socket(port):
            return True
        return False

    until(f"{words[0]} listens", listens)


def start_rclone(fixture: Fixture) -> int:
    """Returns the port."""
    program = installed("rclone=1.73", "rclone", "serve", "s3", "--auth-key", "a,b", "--help")
    folder, port = pathlib.Path(fixture.folder, "rclone"), fixture.free_port()
    (folder / BUCKET).mkdir(parents=True)
    serve(fixture, [program, "serve", "s3", "--addr", f"{HOST}:{port}", "--auth-key", f"{KEY_ID},{SECRET}", "."],
          folder, port)
    return port


def start_seaweedfs(fixture: Fixture) -> int:
    """Returns the port. Each part also listens 10,000 above its own, as a cluster's node does."""
    program = installed("seaweedfs=4.18", "weed", "version")
    folder, port = pathlib.Path(fixture.folder, "seaweedfs"), fixture.free_port(4)
    folder.mkdir()
    user = {"name": "test", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}],
            "actions": ["Read", "Write", "List"]}
    (folder / "s3.json").write_text(json.dumps({"identities": [user]}), encoding="ascii")
    serve(fixture, [program, "server", "-dir=.", f"-ip={HOST}", f"-ip.bind={HOST}", "-master.telemetry=false",
                    "-master.peers=none", "-master.volumeSizeLimitMB=64", "-volume.max=32", "-s3", "-s3.config=s3.json",
                    f"-s3.port={port}", f"-filer.port={port + 1}", f"-master.port={port + 2}",
                    f"-volume.port={port + 3}", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock",
                    "-filer.localSocket=filer.sock"], folder, port)

    def makes_bucket() -> bool:
        request = urllib.request.Request(f"http://{HOST}:{port + 1}/buckets/{BUCKET}/first", b"x", method="PUT")
        with contextlib.suppress(OSError), urllib.request.urlopen(request, timeout=WAIT_SECONDS):
            return True
        return False

    until("SeaweedFS stores a file", makes_bucket)
    return port
