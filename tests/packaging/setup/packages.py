"""tools/setup on several systems. Stand-ins take the place of their package managers, and there is no bash."""
import pathlib
import shutil
import subprocess

from tests.harness import ROOT, Fixture

REAL_PROGRAMS = ("cat", "grep", "ls", "mktemp", "rm", "sed", "sort", "tee", "tr")
# The file `update` or `install` has a line for each call that is to fail. Nothing is installed before an update, nor
# together with nginx, which this system does not offer.
DEBIAN = {
    "id": "echo 0",
    "sleep": "echo $1 >>slept",
    "dpkg-query": "[ ! -e installed ] || printf 'installed=ccache '",
    "apt-cache": r"printf '%s:\n  Installed: (none)\n  Candidate: %s\n' nginx '(none)' ccache 4.8",
    "apt-get": """if [ -s $1 ]; then
  sed 1q $1 >&2
  sed -i 1d $1
  exit 100
fi
case $* in
  update*) : >updated ;;
  *nginx*) exit 100 ;;
  install*) [ -e updated ] && : >installed ;;
esac"""}
LISTS_LOCKED = "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7 (apt-get)\n"
DPKG_LOCKED = "E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 7 (unattended-upgr)\n"
LACKS_LUA = "case $* in *lua*) exit 1 ;; esac"


class System:
    def __init__(self, fixture: Fixture, stand_ins: dict[str, str], **files: str) -> None:
        self.folder = pathlib.Path(fixture.folder)
        self.programs = self.folder / "bin"
        self.programs.mkdir()
        for name in REAL_PROGRAMS:
            (self.programs / name).symlink_to(str(shutil.which(name)))
        for name, text in stand_ins.items():
            (self.programs / name).write_text(f"#!/bin/sh\n{text}\n")
            (self.programs / name).chmod(0o755)
        for name, text in {"slept": "", **files}.items():
            (self.folder / name).write_text(text)

    def setup(self, *purposes: str, status: int = 0, **environment: str) -> str:
        """Returns what it has told the user."""
        run = subprocess.run([f"{ROOT}/tools/setup", *purposes], env={"PATH": str(self.programs), **environment},
                             cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, text=True, check=False)
        assert run.returncode == status, run
        return run.stdout

    def has_installed(self) -> bool:
        return (self.folder / "installed").exists()

    def waited_seconds(self) -> int:
        return sum(map(int, (self.folder / "slept").read_text().split()))


def test_waits_for_both_locks(fixture: Fixture) -> None:
    system = System(fixture, DEBIAN, update=LISTS_LOCKED * 2, install=DPKG_LOCKED * 3)
    assert system.setup("dev").count("another apt run holds the lock") == 1
    assert system.has_installed() and system.waited_seconds() == 25
    assert system.setup("dev") == ""


def test_gives_up_after_ten_minutes(fixture: Fixture) -> None:
    system = System(fixture, DEBIAN, update=LISTS_LOCKED * 70, install=DPKG_LOCKED * 70)
    assert "It is held by process 7" in system.setup("dev", status=1)
    assert not system.has_installed() and system.waited_seconds() == 600


def test_no_wait_after_another_error(fixture: Fixture) -> None:
    system = System(fixture, DEBIAN, update="E: Failed to fetch\n")
    assert "E: Failed to fetch" in system.setup("dev", status=1)
    assert not system.has_installed() and system.waited_seconds() == 0


def test_installs_beside_an_unknown_package(fixture: Fixture) -> None:
    system = System(fixture, DEBIAN)
    assert "offers no package nginx" in system.setup("dev", "stores")
    assert system.has_installed()


def test_goes_on_without_root(fixture: Fixture) -> None:
    system = System(fixture, {**DEBIAN, "id": "echo 1000"})
    assert "--no-install-recommends doctest-dev openssl python3 redis-tools\n" in system.setup("test")
    assert {"doctest-dev", "libhiredis-dev", "postgresql"} <= set(system.setup("check").split())
    assert not system.has_installed()
    assert "no purpose called 'tset'" in system.setup("run", "tset", status=2)


def test_quiet_in_conda(fixture: Fixture) -> None:
    """in a conda environment, setup is silent and installs nothing only if there is a compiler"""
    system = System(fixture, {**DEBIAN, "g++": ""})
    assert system.setup("dev", CONDA_PREFIX=fixture.folder) == "" and not system.has_installed()
    (system.programs / "g++").unlink()
    system.setup("dev", CONDA_PREFIX=fixture.folder)
    assert system.has_installed()


def test_names_packages_for_dnf(fixture: Fixture) -> None:
    system = System(fixture, {"dnf": "", "rpm": LACKS_LUA})
    assert "dnf install compat-lua-devel\n" in system.setup("run", "build")
    assert system.setup("test") == ""
    assert system.setup("stores").endswith("Debian calls them: nginx\n")


def test_names_packages_for_apk(fixture: Fixture) -> None:
    assert "apk add lua5.1-dev\n" in System(fixture, {"apk": LACKS_LUA}).setup("run")


def test_names_libraries_elsewhere(fixture: Fixture) -> None:
    told = System(fixture, {}).setup("run")
    lines = [line.split(maxsplit=1) for line in told.splitlines()]
    assert ["libuv1-dev", "libuv"] in lines and ["libssl-dev", "OpenSSL 3"] in lines and ["cmake"] in lines, told
    assert "doctest" not in told, told
