"""What the banner, the log, --help and --check-config tell an operator."""
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile

from tests.harness import WAIT_SECONDS, Fixture, Server
from tests.harness.marks import needs
from tests.harness.needs import program
from tests.harness.server import READY

NOBODY = 65534


def test_last_step_of_a_stop(fixture: Fixture) -> None:
    """the log names a final save exactly if the stop writes dump.rdb"""
    save, sync, neither = "starting the final save", "syncing the AOF", "stopping without saving"
    cache = "--maxmemory-policy allkeys-lru"
    for flags, words, step in ((cache, "", neither), ("", "", save), (cache, "SAVE", save),
                               ("", "NOSAVE", neither), ("--appendonly yes", "", sync)):
        with fixture.running(flags.split()) as server:
            fixture.connect(server).send_requests([("SHUTDOWN", *words.split())])
            server.await_clean_exit()
            assert [text for text in (save, sync, neither) if text in server.log()] == [step]
            assert os.path.exists(f"{server.folder}/dump.rdb") == (step == save)


@needs(program("redis-cli"))
def test_advice_to_stop(fixture: Fixture) -> None:
    """the banner's command stops this server, at any address"""
    for flags, address in (("", "-p {port}"), ("--bind 127.0.0.2", "-h 127.0.0.2 -p {port}"),
                           ("--port 0 --unixsocket 'a b.sock'", '-s "{folder}/a b.sock"')):
        name = fixture.next_name()
        server = fixture.add(Server(fixture.binary, shlex.split(flags), name=name, parent=fixture.folder))
        server.await_log(READY)
        command = re.findall(r"to stop +Ctrl-C, or (.*)", server.log())[0]
        address = address.format(port=server.port, folder=os.path.realpath(server.folder))
        assert command == f"redis-cli {address} shutdown", command  # any other command might reach another server
        subprocess.run(command, shell=True, check=True, timeout=WAIT_SECONDS)
        server.await_clean_exit()


def test_check_of_dump_directory(fixture: Fixture) -> None:
    """--check-config refuses a directory without rights if the server would save there"""
    user = NOBODY if os.geteuid() == 0 else None
    with tempfile.TemporaryDirectory(prefix="cobnut-") as folder:  # the user nobody cannot enter the fixture's
        binary = shutil.copy(fixture.binary, folder)
        pathlib.Path(folder, "redis.conf").touch()
        os.chmod(folder, 0o555)
        for flags, is_good in (("", True), ("--save 1 1", False), ("redis.conf", False),
                               ("--shutdown-on-sigterm save", False), ("redis.conf --save ''", True)):
            run = subprocess.run([binary, *shlex.split(flags), "--check-config"], cwd=folder, user=user,
                                 capture_output=True, text=True, check=False)
            assert (run.returncode == 0) == is_good and ("save: cannot write to" in run.stderr) != is_good, run


def test_help(fixture: Fixture) -> None:
    """--help names the flags for the console and for a replica"""
    text = subprocess.check_output([fixture.binary, "--help"], text=True)
    assert "\n  --http-port " in text and "\n  --replicaof " in text
