"""Builds programs in several languages, against the pinned libraries of redis-compat/packages.

FOLDER gets the libraries. Each directory of sources gets a copy below it, in which its programs are built and run.
"""
from __future__ import annotations

import hashlib
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable
from typing import NamedTuple

from .programs import ROOT

PACKAGES = pathlib.Path(ROOT, "redis-compat", "packages")
FOLDER = pathlib.Path(ROOT, "build", "compat", "applications")
SMALL_JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
# These start a program, in the directory that `install` returns.
PYTHON = str(FOLDER / "venv" / "bin" / "python")
JAVA = ["java", *SMALL_JVM, "-cp", ".:../jars/*"]
GO_PROGRAM, RUST_PROGRAM = "./go_program", "./rust_program"


class Tool(NamedTuple):
    name: str
    asks_version: list[str]
    oldest: str

    def is_present(self) -> bool:
        if not shutil.which(self.asks_version[0]):
            return False
        run = subprocess.run(self.asks_version, capture_output=True, text=True, check=False)
        found = re.search(r"(?<!\[)\d+(\.\d+)*", run.stdout)  # Maven begins with an escape sequence.
        return bool(run.returncode == 0 and found and numbers_of(found[0]) >= numbers_of(self.oldest))


class Toolchain(NamedTuple):
    tools: list[Tool]
    pins: list[str] = []  # files of PACKAGES
    fetch: list[list[str]] = []  # commands that get the libraries
    suffix: str = ""  # The names of the files that `compile` takes end with it.
    compile: list[str] = []


TOOLCHAINS = {
    "python": Toolchain(
        [Tool("Python with venv", [sys.executable, "-c", "import ensurepip, sys; print(sys.version)"], "3.15")],
        ["requirements.txt"],
        [[sys.executable, "-m", "venv", "--clear", "venv"],
         [PYTHON, "-m", "pip", "install", "--quiet", "--requirement", "requirements.txt"]]),
    "node": Toolchain(
        [Tool("Node.js", ["node", "--version"], "26"), Tool("npm", ["npm", "--version"], "11")],
        ["package.json"],
        [["npm", "install", "--no-audit", "--no-fund", "--no-package-lock", "--ignore-scripts"]]),
    "ruby": Toolchain([Tool("Ruby", ["ruby", "--version"], "2.7")]),
    "php": Toolchain([Tool("PHP", ["php", "--version"], "7.4")]),
    "java": Toolchain(
        [Tool("a JDK", ["javac", "-version"], "25"), Tool("Maven", ["mvn", "--batch-mode", "--version"], "3.10")],
        ["pom.xml"],
        [["rm", "-rf", "jars"],
         ["mvn", "--quiet", "--batch-mode", "validate", "dependency:copy-dependencies", "-DoutputDirectory=jars"]],
        ".java", ["javac", *(f"-J{flag}" for flag in SMALL_JVM), "--release", "25", "-parameters",
                  "-cp", "../jars/*", "-d", "."]),
    "go": Toolchain(
        [Tool("Go", ["go", "version"], "1.27")],
        ["go.mod", "go.sum"],
        [],  # The compiler gets them.
        ".go", ["go", "build", "-o", GO_PROGRAM]),
    "rust": Toolchain(
        [Tool("Rust", ["cargo", "--version"], "1.100")],
        ["Cargo.toml", "Cargo.lock"],
        [],  # Cargo gets them. Each program in turn is the main.rs of one package, so they are built only once.
        ".rs", ["sh", "-ec", 'cp "$1" ../main.rs; cargo build --quiet --locked --target-dir ../crates; '
                f"cp ../crates/debug/cobnut-clients {RUST_PROGRAM}", "sh"]),
}


def numbers_of(version: str) -> list[int]:
    return [int(number) for number in version.split(".")]


def lacking(language: str) -> str:
    """Names the tools that this machine lacks for the language. It is empty if all are there."""
    return " and ".join(f"{tool.name} ({tool.oldest} or later)" for tool in TOOLCHAINS[language].tools
                        if not tool.is_present())


def build(language: str, folder: pathlib.Path, inputs: Iterable[pathlib.Path], commands: list[list[str]]) -> None:
    """Runs the commands in the folder, unless they have succeeded there with the same inputs."""
    stamp = folder / f"{language}.built"
    digest = hashlib.sha256(repr([commands, *(path.read_bytes() for path in inputs)]).encode()).hexdigest()
    if not commands or (stamp.exists() and stamp.read_text(encoding="ascii") == digest):
        return
    print(f"building for {language} in {folder}", flush=True)
    stamp.unlink(missing_ok=True)
    for command in commands:
        subprocess.run(["nice", *command], cwd=folder, check=True)
    stamp.write_text(digest, encoding="ascii")


def copy_of(sources: pathlib.Path) -> pathlib.Path:
    return FOLDER / sources.name


def install(language: str, sources: pathlib.Path) -> pathlib.Path:
    """Gets the language's libraries, and compiles its files among `sources`. Returns the directory of the result."""
    toolchain, folder = TOOLCHAINS[language], copy_of(sources)
    shutil.copytree(PACKAGES, FOLDER, dirs_exist_ok=True)
    shutil.copytree(sources, folder, dirs_exist_ok=True)
    pins = [PACKAGES / name for name in toolchain.pins]
    build(language, FOLDER, pins, toolchain.fetch)
    if toolchain.compile:
        files = sorted(sources.glob(f"*{toolchain.suffix}"))
        build(language, folder, [*pins, *files], [[*toolchain.compile, *(file.name for file in files)]])
    return folder
