"""Programs that Debian 12 lacks. If micromamba is there, it gets conda-forge's builds into .cache."""
from __future__ import annotations

import fcntl
import pathlib
import shutil
import subprocess

from .programs import ROOT


def program_of(package: str, name: str) -> str:
    """The path of the program `name`, or an empty text if the package cannot be had. It may name a version."""
    prefix = pathlib.Path(ROOT, ".cache/conda", name)
    program = prefix / "bin" / name
    prefix.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{prefix}.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not program.exists() and shutil.which("micromamba"):
            subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge",
                            package], stdin=subprocess.DEVNULL, check=False)
    return str(program) if program.exists() else ""
