"""The scenario of `cobnut --try-failover`."""
import contextlib
import glob
import os
import re
import signal

from tests.harness import Client, until
from tests.harness.failover_group import MASTER_NAME, Group
from tests.harness.server import check_log
from tests.harness.trial import check_refused, started

LAST_WORDS = "for the master named"
PASSWORD = 'a "long" text'


def answers(port: int, expected: bytes, *words: str) -> bool:
    with contextlib.suppress(OSError), Client(port) as client:
        return client.call_all([("AUTH", PASSWORD), words])[1] == expected
    return False


def test_try_failover(group: Group) -> None:
    """the steps that `cobnut --try-failover` prints lose no write, and --dir keeps the group"""
    port, folder = group.free_port(9), os.path.join(group.folder, "kept")
    words = [group.binary, "--try-failover", "--port", str(port), "--dir", folder, "--requirepass", PASSWORD,
             "--cluster-node-timeout", "1000"]
    with started(words, group.folder, LAST_WORDS) as said:
        steps = re.search(r"redis-cli -p (\d+) --askpass SET cart:1 paid\n  kill -9 (\d+)\n  redis-cli -p \1 ", said)
        assert steps and len(re.findall(r"master-port \d+  sentinel-port \d+  pid", said)) == 3, said
        for sentinel_port in range(port + 6, port + 9):
            with Client(sentinel_port) as sentinel:
                sentinel.expect("ROLE", f"[sentinel [{MASTER_NAME}]]")
        check_refused(words, "--port moves the group")
        master_port, master_pid = int(steps[1]), int(steps[2])
        until("the key is written", lambda: answers(master_port, b"OK", "SET", "cart:1", "paid"))
        os.kill(master_pid, signal.SIGKILL)
        until("the successor has the key", lambda: answers(master_port, b"paid", "GET", "cart:1"))
    check_refused([group.binary, "--try-cluster", "1", "--port", str(port), "--dir", folder], "with --try-failover")
    with started(words, group.folder, LAST_WORDS):
        until("the group has kept the key", lambda: answers(port + 3, b"paid", "GET", "cart:1"))
    for log in glob.glob(os.path.join(folder, "*", "cobnut.log")):
        check_log(log)


def test_try_failover_keeps_settings(group: Group) -> None:
    """with --keep-settings the members of a trial share a new user"""
    port = group.free_port(9)
    words = [group.binary, "--try-failover", "--port", str(port), "--requirepass", PASSWORD, "--keep-settings", "yes"]
    with started(words, group.folder, LAST_WORDS):
        until("the user is made", lambda: answers(port + 3, b"OK", "ACL", "SETUSER", "app", "on", ">pw"))
        until("each member admits it", lambda: all(answers(port + i, b"OK", "AUTH", "app", "pw") for i in range(3)))
