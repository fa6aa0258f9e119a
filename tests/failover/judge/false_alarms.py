"""Heavy load on a busy machine, and no fault. The master must stay, and every command must get its normal reply."""
from __future__ import annotations

import collections
import contextlib
import os
import random
import sys
import threading
import time
from collections.abc import Callable, Sequence

from tests.harness import WAIT_SECONDS, Client, programs, resp
from tests.harness.backups.history import now
from tests.harness.failover_group import Group, Member
from tests.harness.runner import Counts

from ..one_failure import await_spare
from .machines import TIMEOUT_MS

KEYS, PIPELINE, ELEMENTS = 500_000, 500, 500_000
LARGE_MEGABYTES = [1, 4, 16, 64]
SCRIPT_SECONDS_MAX = 4  # This is above the node timeout, and below busy-reply-threshold.
SLOW_SCRIPT = """
local function now() local time = redis.call('TIME') return time[1] + time[2] / 1e6 end
local ends = now() + ARGV[1]
redis.call('INCR', KEYS[1])
while now() < ends do end
"""
FILL_SCRIPT = "for number = 1, ARGV[1] do redis.call('SADD', KEYS[1], 'element:' .. number) end"
SAVES = ["BGSAVE", "BGREWRITEAOF"]
PATIENCE_SECONDS = 10 * WAIT_SECONDS  # SAVE holds up all clients, and a busy disk is slow.

Requests = Sequence[Sequence[object]]


def small_writes() -> Requests:
    value = os.urandom(100)
    return [*(["SET", f"key:{random.randrange(KEYS)}", value] for _ in range(PIPELINE)),
            ["LPUSH", "list", value], ["LTRIM", "list", 0, 1000], ["INCR", "pipelines"]]


def large_value() -> Requests:
    key = f"large:{random.randrange(3)}"
    return random.choice([[["SET", key, os.urandom(1 << 20) * random.choice(LARGE_MEGABYTES)]]] * 3 + [[["GET", key]]])


def long_command() -> Requests:
    choices: list[Requests] = [
        [["EVAL", SLOW_SCRIPT, 1, "scripts", random.uniform(0.5, SCRIPT_SECONDS_MAX)]],
        [["DEL", "set"], ["EVAL", FILL_SCRIPT, 1, "set", ELEMENTS]],
        [["SORT", "set", "ALPHA", "STORE", "sorted"]],
        [["SUNIONSTORE", "union", "set", "set"], ["DEL", "union"]],
        [["KEYS", "*none*"]]]
    return random.choice(choices)


class Load:
    def __init__(self, group: Group) -> None:
        self.stopped = threading.Event()
        group.endings.callback(self.stopped.set)
        self.lock = threading.Lock()  # guards all that follows
        self.counts: collections.Counter[str] = collections.Counter()
        self.alarms: list[str] = []
        self.longest_seconds = 0.0
        self.threads: list[threading.Thread] = []

    def add(self, what: str, connect: Callable[[], Client], make: Callable[[], Requests], pause: float) -> None:
        """The client has one connection, and pauses for so many seconds on average."""
        def work() -> None:
            try:
                with connect() as client:
                    while not self.stopped.wait(random.uniform(0, 2 * pause)):
                        self.request(what, client, make())
            except OSError as error:
                self.alarms.append(f"the client of {what} has lost its connection: {error!r}")

        self.threads.append(threading.Thread(target=work, daemon=True))
        self.threads[-1].start()

    def request(self, what: str, client: Client, requests: Requests) -> None:
        began = now()
        errors = [reply for reply in client.call_all(requests) if resp.is_error(reply)]
        with self.lock:
            self.counts[what] += 1
            self.longest_seconds = max(self.longest_seconds, now() - began)
            # A save is refused while another one runs. A slow machine can stretch a script until others get BUSY.
            self.counts["BUSY replies"] += sum(resp.is_error(error, "BUSY") for error in errors)
            if requests[-1] == ["INCR", "pipelines"] and not errors:
                self.counts["whole pipelines"] += 1
            self.alarms += [f"the client of {what} got {error}" for error in errors
                            if not resp.is_error(error, "BUSY", *["ERR"] * (what == "saves"))]

    def stop(self) -> None:
        self.stopped.set()
        for thread in self.threads:
            thread.join()


def occupy_processors(group: Group) -> None:
    for _ in os.sched_getaffinity(0):
        process = programs.spawn([sys.executable, "-c", "while True: pass"], os.devnull, group.folder)
        group.endings.callback(process.wait)
        group.endings.callback(process.kill)


def start_load(group: Group, master: Member) -> Load:
    def through(member: Member) -> Callable[[], Client]:
        return lambda: member.connect_master_port(PATIENCE_SECONDS)

    def at(member: Member) -> Callable[[], Client]:
        return lambda: member.connect(PATIENCE_SECONDS)

    load = Load(group)
    for member in group.members:
        load.add("pipelines", through(member), small_writes, 0)
        load.add("saves", at(member), lambda: [[random.choice(SAVES)]], 20)
    load.add("saves", at(master), lambda: [["SAVE"]], 90)  # At both replicas at once it would be a fault.
    load.add("large values", through(group.replicas()[0]), large_value, 2)
    load.add("long commands", at(master), long_command, 5)
    return load


def endure(group: Group, minutes: int) -> Counts:
    """Only the ports, the password and `appendonly yes` differ from the defaults."""
    group.flags = ["--appendonly", "yes"]
    group.form(password="secret", timeout_ms=TIMEOUT_MS)
    master = await_spare(group)
    epoch = master.info("failover")["failover_epoch"]
    occupy_processors(group)
    load, ends = start_load(group, master), now() + 60 * minutes
    gauges: collections.Counter[str] = collections.Counter()
    with contextlib.ExitStack() as stack:
        stack.callback(lambda: print(f"the longest request took {load.longest_seconds:.1f} s"))
        while now() < ends and not load.alarms:
            time.sleep(1)
            for member in group.members:
                member.check_running()
                view = member.glance()
                assert view.get("failover_epoch", epoch) == epoch, f"{member.name} has seen a needless failover"
                gauges["samples"] += bool(view)
                gauges["samples that are not ready"] += view.get("failover_ready") == "0"
                gauges["samples that cannot lose a member"] += view.get("failover_can_lose_one") == "0"
        load.stop()
    assert not load.alarms, load.alarms[:5]
    assert await_spare(group) is master and master.info("failover")["failover_epoch"] == epoch, "a needless failover"
    assert int(group.ask("GET", "pipelines")) >= load.counts.pop("whole pipelines"), "acknowledged writes are lost"
    return Counts({**load.counts, **gauges})
