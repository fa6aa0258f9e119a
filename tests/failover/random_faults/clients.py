"""A light load of commands, transactions and scripts over several slots and databases, and the checks of it."""
from __future__ import annotations

import collections
import contextlib
import itertools
import json
import random
import threading
from collections.abc import Callable, Sequence
from typing import Any

from tests.harness import WAIT_SECONDS, Client, Router, resp, until
from tests.harness.backups import history
from tests.harness.backups.history import now
from tests.harness.backups.transactions import Step, Transaction, check_transactions, requests_by_key
from tests.harness.failover_group import REFUSALS, Group, Member
from tests.harness.router import Unsent

MASTER_PORT, SENTINEL = "master-port", "sentinel-port"
PAUSE_SECONDS = 0.06  # between two requests of a client, on average
DATABASES = [0, 1, 9]
LEDGERS = [f"{database}/{name}" for database in DATABASES for name in ("ledger", "journal")]  # of two slots
WRITES, READS = ["RPUSH", "RPUSH", "RPUSH", "SET", "INCR"], ["LINDEX", "LINDEX", "GET"]
STEPS_MAX = 4
# The way of each client, its commands, and the seconds for which it waits for a reply. Patient clients get what an old
# master still answers, while the others have found the new one. No write holds up a client that only reads.
CLIENTS = [(way, commands, patience) for way in (MASTER_PORT, SENTINEL)
           for commands, patience in ((WRITES + READS, 0.3), (WRITES + READS, 12.0), (READS, 12.0))]
SCRIPT = """
local replies = {}
for at, words in ipairs(cjson.decode(ARGV[1])) do replies[at] = redis.call(unpack(words)) end
return replies
"""


class Caller(Router):
    """Its nodes are the members whose master-port or sentinel-port it uses. A refusal is an `Unsent`."""

    def __init__(self, group: Group, way: str, patience: float, database: int = 0) -> None:
        super().__init__(group.members, patience)
        self.group, self.way, self.database = group, way, database

    def connect(self, node: Member) -> Client:
        """Sentinel's protocol asks a client to check the role once. master-port must get by without that."""
        with contextlib.ExitStack() as unless_served:
            client = unless_served.enter_context(self.open(node))
            replies = client.call_all([["SELECT", self.database], *[["ROLE"]] * (self.way == SENTINEL)])
            if replies[0] != b"OK" or any(role[0] != b"master" for role in replies[1:]):
                raise ConnectionError(f"this is no master: {replies!r}")
            unless_served.pop_all()
        client.socket.settimeout(self.timeout)
        return client

    def open(self, node: Member) -> Client:
        """A paused member holds up even a patient client only briefly."""
        timeout = min(self.timeout, 2 * self.group.timeout_ms / 1000)
        if self.way == SENTINEL:
            return self.group.connect_by_sentinel(node, timeout)
        return node.connect_master_port(timeout)

    def node(self) -> Member:
        return self.owner(0)

    def call_at(self, slot: int, *words: object) -> Any:
        return self.send([words])

    def send(self, requests: Sequence[Sequence[object]]) -> Any:
        """The reply to the last request. After an error the client begins anew, at any member."""
        reply = self.exchange(self.node(), requests)
        if resp.is_error(reply):
            self.close()
        return Unsent(reply) if resp.is_error(reply, "EXECABORT", *REFUSALS) else reply

    def transact(self, commands: Sequence[tuple[int, Sequence[object]]], as_script: bool = False) -> Any:
        """Runs each command in its database, and all as one. Returns their replies, or an error."""
        if len(commands) == 1 and commands[0][0] == self.database:
            reply = self.send([commands[0][1]])
            return reply if resp.is_error(reply) else [reply]
        requests = [request for database, words in commands for request in (["SELECT", database], words)]
        if as_script:
            reply = self.send([["EVAL", SCRIPT, 0, json.dumps([list(map(str, words)) for words in requests])]])
        else:
            reply = self.send([["MULTI"], *requests, ["SELECT", self.database], ["EXEC"]])
        return reply if resp.is_error(reply) else reply[1::2]


def command_of(step: Step) -> tuple[int, list[object]]:
    database, key = step.key.split("/")
    return int(database), [step.command, key, *([-1] if step.command == "LINDEX" else filter(None, [step.argument]))]


def read_ledgers(caller: Caller) -> tuple[dict[str, list[int]], float]:
    """All ledgers at one moment, and when the request was sent."""
    commands = [(int(key.split("/")[0]), ["LRANGE", key.split("/")[1], 0, -1]) for key in LEDGERS]
    attempts = []

    def is_answered() -> bool:
        attempts.append((now(), caller.transact(commands)))
        return not resp.is_error(attempts[-1][1])

    until("the ledgers can be read", is_answered)
    sent, lists = attempts[-1]
    return {key: list(map(int, items)) for key, items in zip(LEDGERS, lists)}, sent


class Clients:
    """Each database has two ledgers, and a register that each check replaces. The load runs until the group ends."""

    def __init__(self, group: Group) -> None:
        self.group = group
        self.stopped = threading.Event()
        self.threads: list[threading.Thread] = []
        self.lock = threading.Lock()  # guards all that follows
        self.numbers = itertools.count(1)
        self.checks = 0
        self.history: dict[int, Transaction] = {}  # by number
        self.written = {MASTER_PORT: 0.0, SENTINEL: 0.0}  # when the newest acknowledged push was sent
        self.counts: collections.Counter[str] = collections.Counter()
        self.surprises: list[str] = []
        group.endings.callback(self.stopped.set)
        for (way, commands, patience), database in zip(CLIENTS, itertools.cycle(DATABASES[::-1] + [0])):
            self.add(Caller(group, way, patience, database), commands)
        self.await_writes()

    def add(self, caller: Caller, commands: Sequence[str]) -> None:
        self.keep_calling(caller, lambda: self.request(caller, lambda number: self.choose(caller, commands, number)))

    def add_way(self, caller: Caller) -> None:
        """The caller has a way of its own, so `await_writes` waits for this very client too."""
        with self.lock:
            self.written[caller.way] = 0.0
        self.add(caller, WRITES + READS)

    def keep_calling(self, caller: Caller, call: Callable[[], object]) -> None:
        def work() -> None:
            with contextlib.closing(caller):
                while not self.stopped.wait(random.uniform(0, 2 * PAUSE_SECONDS)):
                    call()

        self.threads.append(threading.Thread(target=work, daemon=True))
        self.threads[-1].start()

    def registers(self) -> list[str]:
        return [f"{database}/register:{self.checks}" for database in DATABASES]

    def choose(self, caller: Caller, commands: Sequence[str], number: int) -> list[Step]:
        """Half of all requests are single commands in the client's own database."""
        is_single = random.random() < 0.5
        steps = {}
        for command in random.choices(commands, k=1 if is_single else random.randint(2, STEPS_MAX)):
            keys = LEDGERS if command in ("RPUSH", "LINDEX") else self.registers()
            key = random.choice([key for key in keys if not is_single or key.startswith(f"{caller.database}/")])
            steps[key] = Step(command, key, {"RPUSH": number, "SET": number * history.STRIDE}.get(command, 0))
        return list(steps.values())

    def request(self, caller: Caller, steps_of: Callable[[int], Sequence[Step]],
                more_of: Callable[[int], Sequence[tuple[int, Sequence[object]]]] = lambda _: ()) -> bool:
        """Whether it was answered. It enters the history before it is sent, since others may see it at once.

        Both functions get its number. The second returns further commands, which the history leaves out.
        """
        with self.lock:
            number = next(self.numbers)
            one = self.history[number] = Transaction(number, steps_of(number), now(),
                                                     node=f"{caller.way} of {caller.node().name}")
        more = more_of(number)
        reply = caller.transact([*map(command_of, one.steps), *more], as_script=not more and random.random() < 0.3)
        with self.lock:
            if isinstance(reply, Unsent):
                del self.history[number]
            elif resp.is_error(reply, "INDETERMINATE"):
                self.counts["requests without a reply"] += 1
            elif resp.is_error(reply) or any(map(resp.is_error, reply)):
                self.surprises.append(f"{one} got {reply}")
            else:
                self.note_reply(one, reply, caller.way)
                return True
        return False

    def note_reply(self, one: Transaction, replies: Sequence[Any], way: str) -> None:
        steps = [step._replace(result=0 if step.command == "SET" else int(reply or 0))
                 for step, reply in zip(one.steps, replies)]
        self.history[one.number] = one._replace(steps=steps, answered=now())
        self.counts["acknowledged writes" if any(step.command in WRITES for step in steps) else "reads"] += 1
        self.counts["transactions and scripts"] += len(steps) > 1
        if one.keys("RPUSH"):
            self.written[way] = max(self.written[way], one.sent)

    def have_written(self, since: float) -> bool:
        self.check_threads()
        with self.lock:
            return min(self.written.values()) > since

    def await_writes(self) -> None:
        began = now()
        until(f"clients can write through {', '.join(self.written)}", lambda: self.have_written(began))

    def check_threads(self) -> None:
        assert not self.surprises, self.surprises[0]
        assert self.stopped.is_set() or all(thread.is_alive() for thread in self.threads), "a client has ended"

    def check(self) -> None:
        """No acknowledged write is missing, and the history is linearizable."""
        with self.lock:
            registers = self.registers()
            self.checks += 1
        with contextlib.closing(Caller(self.group, SENTINEL, WAIT_SECONDS)) as caller:
            until("the registers can be read",
                  lambda: self.request(caller, lambda _: [Step("GET", key) for key in registers]))
            ledgers, read_at = read_ledgers(caller)
        with self.lock:
            transactions = list(self.history.values())
        self.check_threads()
        check_transactions(transactions, ledgers, read_at)
        requests = requests_by_key(transactions, "GET", "SET", "INCR")
        for key in registers:
            history.check_register(key, requests[key])

    def stop(self) -> None:
        self.stopped.set()
        for thread in self.threads:
            thread.join()


class OwnPortCaller(Caller):
    """It stays with one member, whatever its role."""

    def __init__(self, group: Group, member: Member) -> None:
        super().__init__(group, "port", WAIT_SECONDS)
        self.seeds = [member]

    def open(self, node: Member) -> Client:
        return node.open()


def await_equal_copies(group: Group, members: Sequence[Member]) -> None:
    def ledgers_at(member: Member) -> object:
        with contextlib.closing(OwnPortCaller(group, member)) as caller:
            return read_ledgers(caller)[0]

    for member in members[1:]:
        until(f"{member.name} has the ledgers of {members[0].name}",
              lambda: ledgers_at(member) == ledgers_at(members[0]))
