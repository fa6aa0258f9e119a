"""tools/setup beside another run of apt. Stand-ins take the place of apt and dpkg."""
import pathlib
import shutil
import subprocess

from tests.harness import ROOT, Runner, Scene
from tests.harness.runner import named

SETUP = pathlib.Path(ROOT, "tools/setup")
REAL_PROGRAMS = ("bash", "cat", "grep", "ls", "mktemp", "rm", "sort", "tee", "tr")  # PATH has no others
# The file `update` or `install` has a line for each call that is to fail. Nothing is installed before an update.
STAND_INS = {
    "id": "echo 0",
    "sleep": "echo $1 >>slept",
    "dpkg-query": "[ ! -e installed ] || printf 'installed=ccache '",
    "apt-get": """mapfile -t errors <"$1"
if [ ${#errors[@]} -gt 0 ]; then
  echo "${errors[0]}" >&2
  for error in "${errors[@]:1}"; do echo "$error"; done >"$1"
  exit 100
fi
case $1 in
  update) : >updated ;;
  install) [ -e updated ] && : >installed ;;
esac"""}
LISTS_LOCKED = "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7 (apt-get)\n"
DPKG_LOCKED = "E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 7 (unattended-upgr)\n"


def run_setup(scene: Scene, update: str = "", install: str = "") -> tuple[int, str, int]:
    """The exit status, what it has told the user, and the seconds for which it has waited."""
    folder = pathlib.Path(scene.folder)
    programs = folder / "bin"
    programs.mkdir()
    for name in REAL_PROGRAMS:
        (programs / name).symlink_to(str(shutil.which(name)))
    for name, text in STAND_INS.items():
        (programs / name).write_text(f"#!{programs}/bash\n{text}\n")
        (programs / name).chmod(0o755)
    for name, text in (("update", update), ("install", install), ("slept", "")):
        (folder / name).write_text(text)
    run = subprocess.run([SETUP, "dev"], cwd=folder, env={"PATH": str(programs)}, stdin=subprocess.DEVNULL,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    assert (folder / "installed").exists() == (run.returncode == 0), run
    return run.returncode, run.stdout, sum(map(int, (folder / "slept").read_text().split()))


def waits_for_both_locks(scene: Scene) -> None:
    status, told, seconds = result = run_setup(scene, update=LISTS_LOCKED * 2, install=DPKG_LOCKED * 3)
    assert (status, seconds) == (0, 25) and told.count("another apt run holds the lock") == 1, result


def gives_up_after_ten_minutes(scene: Scene) -> None:
    status, told, seconds = result = run_setup(scene, update=LISTS_LOCKED * 70, install=DPKG_LOCKED * 70)
    assert (status, seconds) == (1, 600) and "It is held by process 7" in told, result


def no_wait_after_another_error(scene: Scene) -> None:
    status, told, seconds = result = run_setup(scene, update="E: Failed to fetch\n")
    assert (status, seconds) == (1, 0) and "E: Failed to fetch" in told, result


def main() -> int:
    runner = Runner(__doc__, named([waits_for_both_locks, gives_up_after_ten_minutes, no_wait_after_another_error]))
    runner.parse()
    return runner.run(runner.plays())
