"""The tools of tools/pack themselves."""
from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

from tests.harness import ROOT, needs

from .chroot import Chroot

TOOLS = ("tarball", "image")


def run_tool(tool: str, program: str | Path, folder: str | Path, **variables: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, Path(ROOT, "tools/pack", tool), program, folder], capture_output=True,
                          env={**os.environ, "SOURCE_DATE_EPOCH": "1700000000", **variables}, text=True, check=False)


def pack(tool: str, program: str | Path, folder: str | Path) -> Path:
    run = run_tool(tool, program, folder)
    needs.require(not re.search("no dpkg|no Debian package", run.stderr), "a build with Debian's libraries")
    assert run.returncode == 0, run.stderr
    return Path(run.stdout.removesuffix("\n"))


def files_by_name(archive: tarfile.TarFile) -> dict[str, bytes]:
    """The programs in lib/ replace their launchers, which come earlier. The completion has their name too."""
    return {os.path.basename(member.name): file.read() for member in archive
            if member.isfile() and "completions" not in member.name and (file := archive.extractfile(member))}


def test_contents(chroot: Chroot) -> None:
    """Both archives have the unchanged programs, the same libraries, and the licences."""
    with tarfile.open(chroot.archives["tarball"]) as archive:
        tarball = files_by_name(archive)
    with tarfile.open(chroot.archives["image"]) as layout:
        layer = json.loads(files_by_name(layout)["manifest.json"])[0]["Layers"][0]
        with tarfile.open(fileobj=layout.extractfile(layer)) as archive:
            image = files_by_name(archive)
    for name in "cobnut", "cobnut-store":
        program = Path(chroot.binary).with_name(name).read_bytes()
        assert tarball[name] == image[name] == program, name
    assert {name for name in tarball if tarball[name] != image.get(name)} == {
        "cobnut-loader", "cobnut-preload.so", "launcher.c", "PACKAGES"}
    assert {"libgcc_s.so.1", "LGPL-2.1", "cobnut.copyright", "libc6.copyright", "libpq5.copyright",
            "libexpat.so.1", "libexpat1.copyright"} <= set(tarball)
    assert b"libc6 glibc=" in tarball["PACKAGES"] and "redis-tools.copyright" in image


def test_relinking(chroot: Chroot) -> None:
    """The command in the packed source of the launchers makes the packed launcher."""
    with tarfile.open(chroot.archives["tarball"]) as archive:
        source = files_by_name(archive)["launcher.c"]
        (launcher,) = (file.read() for member in archive
                       if member.name.endswith("bin/cobnut") and (file := archive.extractfile(member)))
    Path(chroot.folder, "launcher.c").write_bytes(source)
    subprocess.run(re.findall(r"//   (gcc .*)", source.decode())[0], shell=True, cwd=chroot.folder, check=True)
    assert Path(chroot.folder, "cobnut").read_bytes() == launcher


def test_reproducible(chroot: Chroot) -> None:
    """Copies of the programs give the same archives, whatever their path and the umask."""
    folder = Path(chroot.folder, "it's $(a) \"copy\"")
    folder.mkdir()
    os.umask(0o077)
    for name in "cobnut", "cobnut-store":
        shutil.copy(Path(chroot.binary).with_name(name), folder)
    for tool in TOOLS:
        assert pack(tool, folder / "cobnut", folder / "new").read_bytes() == chroot.archives[tool].read_bytes(), tool


def test_refusals(chroot: Chroot) -> None:
    """Without dpkg, without cobnut-store, or with a library of unknown licence, the tools say so and write nothing."""
    def check_refused(why: str, **variables: str) -> None:
        for tool in TOOLS:
            run = run_tool(tool, folder / "cobnut", folder / "new", **variables)
            assert run.returncode == 1 and why in run.stderr and "Traceback" not in run.stderr, run.stderr
        assert not (folder / "new").exists()

    folder = Path(chroot.folder).resolve()
    shutil.copy(chroot.binary, folder / "cobnut")
    check_refused("there is no dpkg", PATH=chroot.folder)
    check_refused("cobnut-store is missing")
    (folder / "own.c").write_text("int main(void) { return 0; }\n", encoding="ascii")
    subprocess.run(["gcc", "-shared", "-fPIC", "own.c", "-o", "libown.so"], cwd=folder, check=True)
    subprocess.run(["gcc", "-L.", "-lown", "-Wl,-rpath,$ORIGIN", "-o", "cobnut-store"], cwd=folder, check=True)
    check_refused(f"the licence of {folder}/libown.so is unknown")
    (folder / "libown.so").unlink()
    check_refused("missing: libown.so")
