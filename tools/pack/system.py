"""Asks the machine that packs: which libraries a program needs, and which licences they have."""
from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Collection, Iterable
from pathlib import Path

from archive import Entry, Tree, below, copy_of, files_in

# A newer compiler may put its own runtime first. Debian's is enough for programs that contain their C++ runtime.
RUNTIME = {"libstdc++.so.6": "libstdc++6", "libgcc_s.so.1": "libgcc-s1", "libatomic.so.1": "libatomic1"}
# The directories from which libraries load plugins, relative to the libraries.
PLUGINS = {"libcrypto.so.3": "ossl-modules", "libmariadb.so.3": "libmariadb3/plugin"}


class CannotPack(Exception):
    pass


def output_of(*words: str | Path, may_fail: bool = False) -> str:
    """The command gets no environment, so neither LD_PRELOAD nor the variables of a calling make reach it."""
    run = subprocess.run(words, env={"PATH": os.environ.get("PATH", os.defpath)}, stdin=subprocess.DEVNULL,
                         capture_output=True, text=True, check=False)
    if run.returncode != 0 and not may_fail:
        raise CannotPack(f"`{' '.join(map(str, words))}` failed: {(run.stderr or run.stdout).strip()}")
    return run.stdout


def loader_of(program: Path) -> Path:
    return Path(re.findall(r"^\t(/\S+) ", output_of("ldd", program), re.MULTILINE)[0])


def libraries_of(programs: Collection[Path]) -> dict[str, Path]:
    """The shared libraries and their plugins, by their paths below a directory of libraries."""
    listed = output_of("ldd", *programs)
    if missing := re.findall(r"(\S+) => not found", listed):
        raise CannotPack(f"these libraries are missing: {', '.join(sorted(set(missing)))}")
    libraries = {name: Path(path) for name, path in re.findall(r"^\t([^/\s]+) => (.+) \(0x", listed, re.MULTILINE)}
    plugins = {f"{folder}/{path.name}": path for name, folder in PLUGINS.items() if name in libraries
               for path in (libraries[name].parent / folder).glob("*.so")}
    has_own_runtime = not re.search(r"NEEDED +libstdc\+\+", output_of("objdump", "--private-headers", *programs))
    runtime = {name: packaged_file(RUNTIME[name], name) for name in libraries if has_own_runtime and name in RUNTIME}
    return libraries | runtime | plugins


def packaged_file(package: str, name: str) -> Path:
    return next(path for path in files_of(package) if path.name.startswith(name) and not path.is_symlink())


def without_usr(path: str | Path) -> str:
    """/bin and /lib are links into /usr, and dpkg knows a file by only one of its two paths."""
    return str(path).removeprefix("/usr")


def packages_of(files: Iterable[Path]) -> set[str]:
    paths = {without_usr(file.resolve()): file for file in files}
    patterns = [re.sub(r"[\[*?\\]", r"\\\g<0>", prefix + path) for path in paths for prefix in ("", "/usr")]
    listed = output_of("dpkg-query", "--search", *patterns, may_fail=True)
    owners = {without_usr(path): package
              for package, path in re.findall(r"^([^\s,]+)(?:, \S+)*: (/.*)", listed, re.MULTILINE)}
    if strangers := sorted(str(file) for path, file in paths.items() if path not in owners):
        raise CannotPack(f"the licence of {strangers[0]} is unknown, because no Debian package has that file. "
                         "Build with the packages that tools/setup installs")
    return set(owners.values())


def files_of(*packages: str) -> list[Path]:
    return [Path(line) for line in output_of("dpkg-query", "--listfiles", *packages).splitlines() if line[:1] == "/"]


def licences_of(files: Iterable[Path]) -> Tree:
    """The copyright file of each package, the texts to which these refer, and a list that names the sources."""
    listed = output_of("dpkg-query", "--show", "--showformat=${Package} ${source:Package}=${source:Version}\n",
                       *sorted(packages_of(files)))
    tree = {f"{name}.copyright": copy_of(Path("/usr/share/doc", name, "copyright")) for name in listed.split()[::2]}
    tree["PACKAGES"] = Entry(listed.encode())
    return tree | below("common-licenses", files_in(Path("/usr/share/common-licenses")))
