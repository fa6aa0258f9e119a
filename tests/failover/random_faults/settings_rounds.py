"""Random changes of shared settings, while members die, lose their disks, are cut off, and are replaced."""
from __future__ import annotations

import collections
import contextlib
import hashlib
import itertools
import pathlib
import random
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from tests.harness import Client, resp, until, within
from tests.harness.backups import network
from tests.harness.backups.grid import DISKS
from tests.harness.failover_group import CLUSTER_SECRET, Member
from tests.harness.requests import fields_of

from ..shared_settings import await_equal
from .hosts import DROPPED, Hosts
from .rounds import Plan

USERS, MAPS, OPTIONS = ("u0", "u1", "u2"), ("m0:*", "m1:*"), ("slowlog-max-len", "acllog-max-len")
FILE = "".join([*(f"user {name} on >1\n" for name in USERS), *(f'map "{name}" max-size 1\n' for name in MAPS),
                *(f"{name} 1\n" for name in OPTIONS)])
CLIENT_SECONDS = 3.0
PAUSE_SECONDS = 0.005


def give_file(member: Member, text: str) -> None:
    """With the flags failover-peers and requirepass, the member then has the three lines of the manual."""
    secret = pathlib.Path(f"{member.folder}.secret")
    secret.touch(0o600)
    secret.write_text(CLUSTER_SECRET, encoding="ascii")
    member.file = f"{member.folder}.conf"
    pathlib.Path(member.file).write_text(f"cluster-secret-file {secret}\n{text}", encoding="utf-8")


def request_for(name: str, value: int) -> list[object]:
    """A value is a user's password, a map's size or an option's number. 0 deletes."""
    if name in USERS:
        return ["ACL", "SETUSER", name, "resetpass", "on", f">{value}"] if value else ["ACL", "DELUSER", name]
    if name in MAPS:
        return ["MAP.SET", name, "max-size", value] if value else ["MAP.DEL", name]
    return ["CONFIG", "SET", name, value]


def shown_as(name: str, value: int) -> str:
    return hashlib.sha256(b"%d" % value).hexdigest() if name in USERS and value else str(value)


def read(client: Client, name: str) -> str:
    """Returns what `shown_as` gives for the value in force."""
    if name in USERS:
        user = client.call("ACL", "GETUSER", name)
        return b" ".join(fields_of(user)["passwords"]).decode() if user else "0"
    if name in MAPS:
        fields = client.call("MAP.GET", name)
        return "0" if resp.is_error(fields) else str(fields_of(fields)["max-size"])
    return resp.as_text(client.call("CONFIG", "GET", name)[1])


class SettingsRounds:
    """A setting may have its last acknowledged value, or one that was sent later."""

    def __init__(self, group: Hosts, plan: Plan) -> None:
        self.group, self.plan = group, plan
        self.choose = random.Random(plan.seed)
        members, voters = plan.shape
        self.voters = group.prepare(members, DISKS[plan.disk])[members - voters:]
        self.sent = {name: [1] for name in (*USERS, *MAPS, *OPTIONS)}
        self.acknowledged = dict.fromkeys(self.sent, 0)  # an index into `sent`
        self.numbers = itertools.count(2)
        self.counts: collections.Counter[str] = collections.Counter()
        self.stops = threading.Event()

    # -- the clients

    def repeat(self, step: Callable[[Client, random.Random], bool]) -> None:
        """It tries all members, and stays with one while the step succeeds."""
        choose = random.Random(self.plan.seed)
        while not self.stops.wait(PAUSE_SECONDS):
            with contextlib.suppress(OSError), choose.choice(self.group.members).open(timeout=CLIENT_SECONDS) as client:
                while step(client, choose) and not self.stops.wait(PAUSE_SECONDS):
                    pass

    def change(self, client: Client, choose: random.Random) -> bool:
        name = choose.choice(list(self.sent))
        value = 0 if name not in OPTIONS and choose.random() < 0.2 else next(self.numbers)
        if client.call("SET", "probe", 1) != b"OK":
            return False
        self.sent[name].append(value)
        if resp.is_error(reply := client.call(*request_for(name, value))):
            self.counts[f"refused with {reply.split()[0]}"] += 1
            return False
        self.acknowledged[name] = len(self.sent[name]) - 1
        self.counts["changes"] += 1
        return True

    def check(self, client: Client, _: random.Random) -> bool:
        """The two writes show that the member was the master in between."""
        oldest = dict(self.acknowledged)
        if client.call("SET", "probe", 1) != b"OK":
            return False
        found = {name: read(client, name) for name in oldest}
        if client.call("SET", "probe", 1) != b"OK":
            return False
        for name, value in found.items():
            allowed = self.sent[name][oldest[name]:]
            assert value in [shown_as(name, each) for each in allowed], f"{name} is {value}, and not one of {allowed}"
        self.counts["checks"] += 1
        return True

    def await_changes(self) -> None:
        wanted = {kind: self.counts[kind] + 5 for kind in ("changes", "checks")}
        until("settings change", lambda: self.stops.is_set() or all(self.counts[k] >= n for k, n in wanted.items()))

    # -- the faults

    def isolating(self, member: Member) -> contextlib.AbstractContextManager[None]:
        everybody = [each.name for each in self.group.members]
        return self.group.filtering(network.partition([member.name], everybody), DROPPED)

    def kill(self, member: Member) -> None:
        member.kill()
        self.await_changes()
        member.start()

    def lose_disk(self, member: Member) -> None:
        member.empty()
        if self.choose.random() < 0.5:
            self.await_changes()
        member.start()

    def isolate(self, member: Member) -> None:
        with self.isolating(member):
            self.await_changes()

    def promote_after_isolation(self, member: Member) -> None:
        """The member ignores FAILOVER until it has heard from the others again."""
        def is_promoted() -> bool:
            with contextlib.suppress(OSError):
                self.group.master().ask("FAILOVER", "TO", member.host, member.port)
            return within(1, member.is_master)

        self.isolate(member)
        self.group.await_whole()
        until(f"{member.name} is the master", lambda: member.is_master() or is_promoted())

    def kill_master_after_isolation(self, member: Member) -> None:
        with self.isolating(member):
            self.await_changes()
            master = self.group.master([each for each in self.group.members if each is not member])
            master.kill()
        if self.choose.random() < 0.5:
            master.start()
        self.await_changes()
        if not master.is_running():
            master.start()

    def replace(self, member: Member) -> None:
        member.kill()
        self.await_changes()
        newcomer = self.group.create()
        give_file(newcomer, FILE)
        self.group.list_peers(newcomer if each is member else each for each in self.group.members)
        newcomer.start()

    def kill_all(self, _: Member) -> None:
        for member in self.group.members:
            member.kill()
        for member in self.group.members:
            member.start()

    # -- the rounds

    def play_round(self) -> None:
        master = self.group.await_safety()
        faults = [self.kill, self.lose_disk, self.isolate, self.kill_all]
        if not self.voters:  # These need a third copy of the keys.
            faults += [self.promote_after_isolation, self.kill_master_after_isolation, self.replace]
        fault = self.choose.choice(faults)
        member = self.choose.choice([master, *self.group.members])
        self.group.note(f"{fault.__name__} {member.name}; the master is {master.name}")
        self.counts[fault.__name__] += 1
        fault(member)
        self.group.await_whole()
        self.await_changes()

    def check_end(self) -> None:
        def have_equal_values() -> bool:
            """A voter has no use for maps."""
            return all(len({read(client, name) for member, client in clients.items()
                            if name not in MAPS or member not in self.voters}) == 1 for name in self.sent)

        master = await_equal(self.group)
        clients = {member: self.group.connect(member) for member in self.group.members}
        until("all members have the same settings", have_equal_values)
        until("the master is checked", lambda: self.check(self.group.connect(master), self.choose))
        for client, name in itertools.product(clients.values(), USERS):
            kept = self.sent[name][self.acknowledged[name]:]
            for revoked in {1, *self.sent[name][-5:]} - set(kept):
                client.expect(f"AUTH {name} {revoked}", "WRONGPASS*")

    def play(self) -> collections.Counter[str]:
        group = self.group
        for member in group.members:
            give_file(member, "failover-vote-only yes\n" * (member in self.voters) + FILE)
            member.start()
        await_equal(group)
        with ThreadPoolExecutor(2) as pool:
            clients = [pool.submit(self.repeat, step) for step in (self.change, self.check)]
            for client in clients:
                client.add_done_callback(lambda _: self.stops.set())
            try:
                for _ in range(self.plan.rounds):
                    self.play_round()
            finally:
                self.stops.set()
                for client in clients:
                    client.result()
        self.check_end()
        return self.counts
