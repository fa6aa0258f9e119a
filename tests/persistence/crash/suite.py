"""Ends the server again and again under load, and checks what comes back: `make crash`.

There are three forms: `kill` ends it by SIGKILL, in so many rounds. `stop`, in half as many, ends it by SIGTERM or
SHUTDOWN. `refuse`, in a quarter of them, damages its data, so that the next start must be refused.

Each client numbers its steps, and writes the number with each of them. After a kill, the number that is there says up
to which step its writes came back. A second server without a log, which nobody kills, runs the same steps up to there:
both must have the same values and functions then. So no older value returned, and no transaction or script is half
there.

After a kill every step that was answered is there, whatever appendfsync says. So it is after a stop, by the log or by
the last save. A start that is refused leaves all files as they were, byte for byte, whatever clients ask for meanwhile.
Clients also move amounts between accounts that all of them share.

Half of the rounds have maps, and the steps mix keys of several maps and of none. A key must come back with the same
absolute TTL. A key of a map with a limit is absent or right. A map without persistence is empty after a start from the
log, and its old values do not return in a later round without maps.

Two thirds of the rounds with a log have small files, and one compaction after the other.

All of that is the scenario `keys`. The scenario `stores` has a load of its own, and a quarter as many rounds.
The others check that the kernel has each kind of write before its reply leaves.
"""
from __future__ import annotations

import argparse
import functools
import os
import random
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from tests.harness import WAIT_SECONDS, Case, Client, Fixture, Runner, Server, Suite, maps, modules, resp
from tests.harness.compactions import DEBUG, SEEN, Compactor
from tests.harness.marks import entry, sanitized
from tests.harness.runner import tests_in

from . import acknowledged, with_stores

Words = list[str]
REPLY_SECONDS = 30.0
PIPELINE_MAX = 500  # requests
USUAL_SIZE = "64mb"  # of auto-aof-rewrite-min-size
FILE_SIZES = [16 << 10, 64 << 10, 256 << 10]  # of the log, in rounds with a smaller one
CLIENTS = 4
ACCOUNTS = [f"{prefix}account:{i}" for prefix in ("", maps.LEASE, maps.SESSION, maps.LAZY) for i in range(2)]
PREFIXES = ["", "", "", maps.LEASE, maps.SESSION, maps.LAZY, maps.SCRATCH]  # of a client's keys of one kind
FORMS = {"kill": 1, "stop": 2, "refuse": 4}  # and how many of the rounds are one of it
KINDS = ["string", "number", "bits", "list", "hash", "set", "zset", "stream", "hll"]
# Notes the step, and changes a list and two accounts.
SCRIPT = """
redis.call('SET', KEYS[1], ARGV[1])
redis.call('RPUSH', KEYS[2], ARGV[1])
redis.call('DECRBY', KEYS[3], ARGV[2])
redis.call('INCRBY', KEYS[4], ARGV[2])
"""
REFUSALS = ("MISCONF", "OOM", "LOADING", "BUSY", "NOAUTH", "ERR unknown")


def call_in_parts(client: Client, requests: list[Words]) -> list[Any]:
    return [reply for begin in range(0, len(requests), PIPELINE_MAX)
            for reply in client.call_all(requests[begin:begin + PIPELINE_MAX])]


@dataclass
class Step:
    """What a client does at once; one that is not whole may be there without its number."""
    number: int
    requests: list[Words]
    is_whole: bool  # a transaction or a script
    deadlines: dict[str, int | None] = field(default_factory=dict)  # of its keys afterwards; None: not answered


class Steps:
    """The random steps of one client, which alone writes its keys."""

    def __init__(self, name: str, chance: random.Random, has_maps: bool, kinds: list[str]) -> None:
        self.name = name
        self.has_maps = has_maps
        self.library = name.replace(":", "_")  # of functions; it has one, of the same name
        self.chance = chance
        self.keys_of = {kind: [f"{prefix}{name}:{kind}:{i}" for i, prefix in enumerate(PREFIXES)] for kind in kinds}
        self.keys = [key for keys in self.keys_of.values() for key in keys]
        # They may be evicted, so no step reads them.
        self.cached = [f"{maps.CACHE}{name}:{i}" for i in range(maps.CACHE_KEYS)]

    def short(self) -> str:
        """A key that only lives for a millisecond."""
        return f"{self.name}:short"

    def key(self, kind: str) -> str:
        return self.chance.choice(self.keys_of[kind])

    def step(self, number: int) -> Step:
        noted = ["SET", self.name, str(number)]
        if self.chance.random() < 0.1:
            keys = [self.name, self.key("list"), *self.chance.choices(ACCOUNTS, k=2)]
            amount = str(self.chance.randint(1, 1000))
            return Step(number, [["EVAL", SCRIPT, str(len(keys)), *keys, str(number), amount]], True)
        if self.chance.random() < 0.5:
            return Step(number, [self.request(number), noted], False)
        requests = [self.request(number) for _ in range(self.chance.randint(1, 4))] + [noted]
        if self.has_maps:
            requests.insert(self.chance.randrange(len(requests)), ["SET", self.chance.choice(self.cached), str(number)])
        if self.chance.random() < 0.5:
            amount = str(self.chance.randint(1, 1000))
            requests += [["DECRBY", self.chance.choice(ACCOUNTS), amount],
                         ["INCRBY", self.chance.choice(ACCOUNTS), amount]]
        return Step(number, [["MULTI"], *requests, ["EXEC"]], True)

    def request(self, number: int) -> Words:
        chance = self.chance
        kind = chance.choice(list(self.keys_of))
        key, other = self.key(kind), self.key(kind)
        text, member, few = f"{number}", f"m{chance.randrange(50)}", str(chance.randint(0, 5))
        if chance.random() < 0.03:
            return ["FUNCTION", "LOAD", "REPLACE", f"#!lua name={self.library}\n"
                    f"redis.register_function('{self.library}', function() return {number} end)"]
        if chance.random() < 0.15:
            return chance.choice([["DEL", key], ["UNLINK", key, other], ["EXPIRE", key, "100000"], ["PERSIST", key],
                                  ["PEXPIRE", key, "0"], ["SET", self.short(), text, "PX", "1"],
                                  ["COPY", key, other, "REPLACE"], ["RENAME", key, other]])
        if kind in modules.WRITES:
            return modules.write(chance, kind, key, other)
        if kind == "string" and chance.random() < 0.02:
            return ["SET", key, text * chance.randint(1, 200_000)]
        return chance.choice({
            "string": [["SET", key, text], ["APPEND", key, text], ["SETRANGE", key, few, text], ["GETDEL", key],
                       ["SET", key, text, "EX", "100000"], ["MSET", key, text, other, member]],
            "number": [["INCRBY", key, few], ["SET", key, few], ["INCRBYFLOAT", key, "0.5"]],
            "bits": [["SETBIT", key, text, "1"], ["BITOP", "NOT", key, other], ["SETBIT", key, few, "0"]],
            "list": [["RPUSH", key, text, member], ["LPUSH", key, text], ["LPOP", key, few], ["RPOP", key],
                     ["LMOVE", key, other, "LEFT", "RIGHT"], ["LREM", key, "1", member], ["LTRIM", key, "0", "99"]],
            "hash": [["HSET", key, member, text], ["HDEL", key, member], ["HINCRBY", key, "count", few]],
            "set": [["SADD", key, member, text], ["SREM", key, member], ["SMOVE", key, other, member],
                    ["SUNIONSTORE", key, key, other], ["SINTERSTORE", key, key, other]],
            "zset": [["ZADD", key, few, member], ["ZINCRBY", key, few, member], ["ZREM", key, member],
                     ["ZPOPMIN", key, few], ["ZUNIONSTORE", key, "2", key, other],
                     ["ZREMRANGEBYRANK", key, "50", "-1"]],
            "stream": [["XADD", key, f"{number}-1", "field", text], ["XTRIM", key, "MAXLEN", "20"],
                       ["XDEL", key, f"{number - 1}-1"]],
            "hll": [["PFADD", key, text, member], ["PFMERGE", key, other]],
        }[kind])


@dataclass(eq=False)
class Writer(threading.Thread):
    """Runs steps until the server is gone."""
    steps: Steps
    port: int
    base: int  # the last step that is there already
    done: list[Step] = field(default_factory=list)
    answered: int = 0  # the first steps
    problem: str = ""

    def __post_init__(self) -> None:
        super().__init__(daemon=True)

    def run(self) -> None:
        try:
            connection = Client(self.port, timeout=REPLY_SECONDS)
            while not self.problem:
                self.run_some(connection)
        except OSError:
            pass  # killed

    def run_some(self, connection: Client) -> None:
        next_number = self.base + len(self.done) + 1
        batch = [self.steps.step(next_number + i) for i in range(self.steps.chance.choice([1, 1, 4, 16]))]
        self.done += batch
        own = set(self.steps.keys)
        for step in batch:
            step.deadlines = {word: None for words in step.requests for word in words if word in own}
        connection.send_requests([words for step in batch for words in step.requests + self.questions(step)])
        for step in batch:
            replies = [connection.read() for _ in step.requests]
            self.answered += 1
            for reply in flat(replies):
                if resp.is_error(reply, *REFUSALS):
                    self.problem = str(reply)
            for _, key in self.questions(step):
                step.deadlines[key] = connection.read()

    def questions(self, step: Step) -> list[Words]:
        """Only the server knows which deadline a map has given to a key."""
        return [["PEXPIRETIME", key] for key in step.deadlines] if self.steps.has_maps else []


def flat(replies: object) -> Iterator[object]:
    if isinstance(replies, list):
        for reply in replies:
            yield from flat(reply)
    else:
        yield replies


def read_file(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def all_files(folder: str) -> dict[str, bytes]:
    paths = [os.path.join(place, name) for place, _, names in os.walk(folder) for name in names]
    return {os.path.relpath(path, folder): read_file(path) for path in paths}


class Intruder(threading.Thread):
    """Asks for what would change keys or files, until the server is gone. All of it has to be refused."""

    def __init__(self, port: int) -> None:
        super().__init__(daemon=True)
        self.port = port
        self.problem = ""

    def run(self) -> None:
        requests = [["SAVE"], ["SET", "account:0", "1"], ["GET", "account:0"], ["BGSAVE"], ["FLUSHALL"],
                    ["DEBUG", "RELOAD"], ["BGREWRITEAOF"], ["CONFIG", "SET", "appendonly", "yes", "dir", "/"]]
        end = time.monotonic() + WAIT_SECONDS
        connection = None
        while not self.problem and time.monotonic() < end:
            try:
                connection = connection or Client(self.port, timeout=REPLY_SECONDS)
                for words in requests:
                    reply = connection.call(*words)
                    if not resp.is_error(reply, "LOADING", "ERR CONFIG SET failed"):
                        self.problem = f"{' '.join(words)} got {reply!r}"
            except OSError:
                if connection is not None:
                    return
                time.sleep(0.001)  # it does not listen yet, or not any more
                end = min(end, time.monotonic() + 5)


def values(server: Client, keys: list[str], library: str) -> dict[str, object]:
    """What there is of each key, its digest and whether it expires, and what the function returns."""
    times = call_in_parts(server, [["EXPIRETIME", key] for key in keys])
    digests = server.call("DEBUG", "DIGEST-VALUE", *keys)
    assert isinstance(digests, list), digests
    found = {key: (digest, expires > 0) for key, digest, expires in zip(keys, digests, times, strict=True)}
    return {**found, f"function {library}": server.call("FCALL", library, "0")}


class Test:
    """Rounds of one folder. The keys are in the data log, or else in the last save."""

    def __init__(self, fixture: Fixture, seed: int, has_log: bool) -> None:
        self.seed = seed
        self.chance = random.Random(seed)
        self.has_log = has_log
        self.kinds = [*KINDS, *modules.WRITES] if modules.are_known_to(fixture.binary) else KINDS
        name = "logged" if has_log else "saved"
        self.server = fixture.adopt(Server(fixture.binary, name=name, parent=fixture.folder))
        self.folder = self.server.folder
        spared = fixture.add(Server(fixture.binary, [*DEBUG, "--appendonly", "no", "--save", ""], name=f"{name}-spared",
                                    parent=fixture.folder))
        self.reference = spared.connect(REPLY_SECONDS)
        self.compactor = Compactor(lambda: [] if USUAL_SIZE in self.server.flags else [self.server], FILE_SIZES)
        self.base = [0] * CLIENTS
        self.rounds = 0
        self.answered = 0
        self.has_maps = False
        self.rounds_with_maps = 0
        self.deadlines: dict[str, int | None] = {}  # as the last check has found them
        self.ended_ms = 0.0  # Unix time by which the server of the last load was gone

    def use_maps(self, has_maps: bool) -> None:
        """The reference gets only the maps with a TTL. It evicts nothing."""
        for prefix in (maps.LEASE, maps.SESSION) if has_maps != self.has_maps else ():
            self.reference.expect(*((f"MAP.SET {prefix}* {maps.FIELDS[prefix]}", "OK") if has_maps else
                                    (f"MAP.DEL {prefix}*", "1")))
        self.has_maps = has_maps
        self.rounds_with_maps += has_maps
        self.forget_scratch()

    def is_forgotten(self, key: str) -> bool:
        """Whether a start loses the key. A save has all keys."""
        return self.has_maps and self.has_log and key.startswith(maps.SCRATCH)

    def forget_scratch(self) -> None:
        if self.is_forgotten(maps.SCRATCH):
            self.reference.call_all([["DEL", key] for key in self.reference.call("KEYS", f"{maps.SCRATCH}*")])

    def options(self, policy: str) -> list[str]:
        common = [*DEBUG, "--threads", str(self.chance.randint(1, 3)), *(maps.flags() if self.has_maps else [])]
        if not self.has_log:
            return [*common, "--save", self.chance.choice(["1 1", "1000 1"])]
        return [*common, "--appendonly", "yes", "--appendfsync", policy, "--save", "",
                "--auto-aof-rewrite-min-size", self.chance.choice([USUAL_SIZE, "1mb", "100kb"])]

    def start(self, flags: list[str]) -> Server:
        self.server.flags = flags
        self.server.start()
        return self.server

    def round(self, stops: bool, has_maps: bool) -> None:
        self.rounds += 1
        self.use_maps(has_maps)
        policy = self.chance.choice(["always", "everysec", "no"])
        server = self.start(self.options(policy))
        if self.chance.random() < 0.2:  # a start is killed, too
            time.sleep(self.chance.random() * 0.1)
            server.kill()
            server.start()
        control = server.connect(REPLY_SECONDS)
        clients = [Writer(Steps(f"client:{i}", random.Random(f"{self.seed}/{self.rounds}/{i}"), has_maps, self.kinds),
                          server.port, self.base[i]) for i in range(CLIENTS)]
        for client in clients:
            client.start()
        lasts = self.chance.choice([0.05, 0.3, 1.5]) * self.chance.random()
        with self.compactor:
            if self.chance.random() < 0.5:
                time.sleep(lasts / 2)
                control.call("BGREWRITEAOF" if self.has_log else "BGSAVE")
            time.sleep(lasts)
            if not stops:
                server.kill()
            elif self.chance.random() < 0.5:
                server.terminate()
            else:
                control.send_requests([["SHUTDOWN"]])
                server.await_clean_exit()
        self.ended_ms = time.time() * 1000
        for client in clients:
            client.join()
            assert not client.problem, f"a command was refused: {client.problem}"
        server.start()
        found = server.connect(REPLY_SECONDS)
        for i, client in enumerate(clients):
            self.check_client(i, client, found)
        self.check_accounts(found)
        if has_maps:
            self.check_maps()
        if self.chance.random() < 0.3:
            server.terminate()
        else:
            server.kill()

    def refuse(self) -> None:
        """A start with damaged data. The data are sound again afterwards."""
        server = self.start(self.options("always"))
        server.connect().close()
        server.terminate()
        folder = os.path.join(self.folder, "log") if self.has_log else self.folder
        suffixes = (".log", ".kept") if self.has_log else (".rdb",)
        path = max((os.path.join(folder, name) for name in os.listdir(folder) if name.endswith(suffixes)),
                   key=os.path.getsize)
        sound = read_file(path)
        place = self.chance.randrange(len(sound) // 2)
        with open(path, "r+b") as file:
            file.seek(place)
            file.write(bytes([sound[place] ^ 0x55]))
        before = all_files(self.folder)
        server = self.start([*self.options("always"), "--key-load-delay", "100"])
        intruders = [Intruder(server.port) for _ in range(CLIENTS)]
        for intruder in intruders:
            intruder.start()
        status = server.await_exit()
        for intruder in intruders:
            intruder.join()
            assert not intruder.problem, f"while the start was refused: {intruder.problem}"
        assert status == 1, f"a start with damage at byte {place} of {path}: exit status {status}"
        after = all_files(self.folder)
        differ = [name for name in {**before, **after} if before.get(name) != after.get(name)]
        assert not differ, f"a start that was refused has changed {differ}"
        with open(path, "wb") as file:
            file.write(sound)

    def check_client(self, index: int, client: Writer, found: Client) -> None:
        name = client.steps.name
        there = int(found.call("GET", name) or 0) - client.base
        assert there >= 0, f"{name}: an older value has returned: step {there + client.base} after {client.base}"
        assert there >= client.answered, f"{name}: {there} steps came back, and {client.answered} were answered"
        assert there <= len(client.done), f"{name}: more steps came back than there were"
        call_in_parts(self.reference, [words for step in client.done[:there] for words in step.requests])
        self.answered += client.answered
        self.base[index] = client.base + there
        keys, library = [key for key in client.steps.keys if not self.is_forgotten(key)], client.steps.library
        time.sleep(0.002)  # what lives for a millisecond is gone
        assert found.call("GET", client.steps.short()) is None, f"{client.steps.short()} had expired, and is back"
        wanted, got = values(self.reference, keys, library), values(found, keys, library)
        following = client.done[there:there + 1]
        if wanted != got and following and not following[0].is_whole:
            self.reference.call(*following[0].requests[0])
            time.sleep(0.002)
            wanted = values(self.reference, keys, library)
        cached = zip(client.steps.cached, *(one.call("MGET", *client.steps.cached) for one in (self.reference, found)))
        differ = [key for key in wanted if wanted[key] != got[key]]
        differ += [key for key, right, value in cached if value not in (None, right)]
        assert not differ, f"after step {self.base[index]} of {name} these keys are not as they were: {differ}"
        self.check_deadlines(keys, client.done[:there], following, found)

    def check_deadlines(self, keys: list[str], done: list[Step], following: list[Step], found: Client) -> None:
        """Each is the one that the server has told. If it has told none, the TTL began before the restart."""
        for step in done:
            self.deadlines.update(step.deadlines)
        self.deadlines.update((key, None) for step in following if not step.is_whole for key in step.deadlines)
        for key, deadline in zip(keys, found.call_all([["PEXPIRETIME", key] for key in keys]), strict=True):
            told, self.deadlines[key] = self.deadlines.get(key), deadline
            assert deadline < 0 or told in (None, deadline), f"{key} expires at {deadline} instead of {told}"
            assert deadline <= self.ended_ms + 1000 * maps.TTL_SECONDS, f"the restart has renewed the TTL of {key}"

    def check_maps(self) -> None:
        maps.await_limits(self.server)
        written, kept = len(self.reference.call("KEYS", f"{maps.CACHE}*")), maps.count_keys(self.server, maps.CACHE)
        assert kept >= min(written, maps.CACHE_KEYS) // 2, f"{maps.CACHE}* has kept only {kept} of {written} keys"
        if self.is_forgotten(maps.SCRATCH):
            back = self.server.ask("KEYS", f"{maps.SCRATCH}*")
            assert not back, f"these keys have no persistence, and are back: {back}"
        self.forget_scratch()

    def check_accounts(self, found: Client) -> None:
        wanted, got = self.reference.call("MGET", *ACCOUNTS), found.call("MGET", *ACCOUNTS)
        assert isinstance(got, list) and sum(int(amount or 0) for amount in got) == 0, f"half a transaction: {got}"
        assert wanted == got, f"accounts: {got} instead of {wanted}"


@sanitized
@entry("--rounds 10", seconds=20)
def rounds(fixture: Fixture, options: argparse.Namespace) -> str:
    """keys of all types, transactions, scripts and functions"""
    tests = [Test(fixture, options.seed, has_log) for has_log in (True, False)]
    for form in options.forms:
        for done in range(-(-options.rounds // FORMS[form])):
            test = tests[0 if form == "kill" else done % 2]
            try:
                if form == "refuse":
                    test.refuse()
                else:  # two rounds with maps follow two without
                    test.round(form == "stop", maps.are_in_turn(options, (options.seed + test.rounds) // 2))
            except Exception as error:
                error.add_note(f"in round {done} of form {form}")
                raise
    return (f"{sum(test.answered for test in tests)} steps were answered; "
            f"{sum(test.rounds_with_maps for test in tests)} rounds had maps; "
            f"{tests[0].compactor.seen} {SEEN}")


SUITE = Suite(__doc__, {"keys": rounds, "stores": with_stores.rounds} | tests_in(acknowledged))


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--rounds", type=int, default=200)
    runner.add_argument("--forms", nargs="+", choices=FORMS, default=FORMS)
    runner.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    maps.add_option(runner)
    options = runner.parse()
    return runner.run([Case(f"{name} with {options.rounds} rounds of seed {options.seed}", scenario,
                            functools.partial(Fixture, options.binary), [options])
                       for name, scenario in runner.chosen().items()])
