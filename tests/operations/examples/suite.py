"""The examples of README.md and of the tutorial, and the manual's procedures, as the pages have them.

The test replaces ports and paths, and stands in for systemd. A procedure runs again on what its first run has left.
"""
import contextlib
import os
import pathlib
import re
import shlex
import tempfile

from tests.harness import Fixture, Runner, Suite, manual
from tests.harness.failover_group import Group
from tests.harness.marks import needs
from tests.harness.needs import library, program
from tests.harness.postgres import POSTGRES
from tests.harness.runner import named, tests_in

from . import claims, deployments, gaps, migrations, restores, sentinels, slowness, switches, trials
from .terminal import Terminal


@needs(program("redis-cli"))
def readme(fixture: Fixture) -> None:
    """the front page's map works in the configuration of `make run`, and its three lines are those of the tests"""
    make, toml, *transcripts, three_lines = manual.blocks(manual.read("README.md"))
    assert shlex.split(make, comments=True) == ["make", "run", "make", "test"], make
    assert transcripts
    group = Group(fixture.binary, fixture.folder)
    group.password = "PASSWORD"
    group.write_three_lines(["a:6379", "b:6379", "c:6379"])
    tested = pathlib.Path(fixture.folder, "group.conf").read_text(encoding="ascii")
    assert shlex.split(three_lines.replace("/etc/cobnut/", f"{fixture.folder}/group.")) == shlex.split(tested), tested
    file = pathlib.Path(fixture.folder, "cobnut.toml")
    file.write_text(manual.read("conf/cobnut.toml") + toml, encoding="utf-8")
    with fixture.running(["--http-port", fixture.free_port()], file=str(file)) as server, \
            contextlib.closing(Terminal(fixture.folder)) as terminal:
        for block in transcripts:
            terminal.play(block.replace("redis-cli", f"redis-cli -p {server.port}"))


@needs(program("redis-cli"))
@needs(library("postgres"))
@needs(POSTGRES)
def tutorial(fixture: Fixture) -> None:
    """each command prints what the tutorial shows, and no job or file is left"""
    first = fixture.free_port(20)
    page = re.sub(r"\b74([01]\d)\b", lambda port: str(first + int(port[1])), manual.read("docs/start/tutorial.md"))
    for_root = manual.blocks(page.partition("Only if you are root")[2])[0]
    # The user nobody could not enter the directory of the fixture.
    with tempfile.TemporaryDirectory(prefix="cobnut-") as source, contextlib.closing(Terminal(source)) as terminal:
        os.chmod(source, 0o711)
        os.mkdir(f"{source}/build")
        os.symlink(os.path.abspath(fixture.binary), f"{source}/build/cobnut")
        for block in manual.blocks(page):
            if block != for_root or os.geteuid() == 0:
                terminal.play(block)
        assert terminal.run("jobs -r\n") == ""
        assert os.listdir(source) == ["build"]


PROCEDURES = tests_in(sentinels, restores, switches, migrations, trials, deployments, slowness)
SUITE = Suite(__doc__, named([tutorial, readme]) | PROCEDURES | tests_in(claims, gaps), jobs=4, seconds=45)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases())
