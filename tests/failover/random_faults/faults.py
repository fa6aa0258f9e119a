"""What the rounds do to members and to their links. Each fault lasts for a `with` block."""
from __future__ import annotations

import contextlib
import random
import time
from collections.abc import Iterator, Sequence

from tests.harness import resp
from tests.harness.backups import network
from tests.harness.backups.faults import PORTS
from tests.harness.failover_group import MASTER_NAME, Member

from .hosts import DROPPED, RESET, RULES, Hosts

FAILOVER, SENTINEL_FAILOVER = "FAILOVER", "SENTINEL FAILOVER"
UNHEARD_SECONDS = 0.15  # at most, before a kill; much less than a master waits for a replica


class Faults:
    def __init__(self, group: Hosts, chance: random.Random) -> None:
        self.group, self.chance = group, chance

    def others(self, member: Member) -> list[str]:
        return [other.name for other in self.group.members if other is not member]

    def start(self, member: Member) -> None:
        self.group.note(f"{member.name} starts")
        member.start()

    @contextlib.contextmanager
    def killed(self, member: Member, loses_directory: bool = False) -> Iterator[None]:
        """Some members may miss its last bytes. They may also miss its end, as if its machine had lost power."""
        deaf = [name for name in self.others(member) if self.chance.random() < 0.5]
        is_silent = self.chance.random() < 0.4
        with contextlib.ExitStack() as cut:
            cut.enter_context(self.group.filtering(network.ways([member.name], deaf), DROPPED))
            time.sleep(self.chance.choice([0, self.chance.uniform(0, UNHEARD_SECONDS)]))
            member.kill()
            self.group.note(f"kill -9 of {member.name}{', which loses its directory' * loses_directory}; "
                            f"its packets do not reach [{' '.join(deaf)}]{' until it starts' * is_silent}")
            if loses_directory:
                member.empty()
            if not is_silent:
                cut.close()
            yield
        self.start(member)
        if self.chance.random() < 0.2:
            time.sleep(self.chance.uniform(0, 0.6))
            member.check_running()
            self.group.note(f"kill -9 of {member.name} while it catches up")
            member.kill()
            self.start(member)

    def emptied(self, member: Member) -> contextlib.AbstractContextManager[None]:
        return self.killed(member, loses_directory=True)

    @contextlib.contextmanager
    def restarted(self, member: Member, loses_directory: bool = False) -> Iterator[None]:
        """The member is back before the others can miss it."""
        with self.killed(member, loses_directory):
            pass
        yield

    def replaced(self, member: Member) -> contextlib.AbstractContextManager[None]:
        return self.restarted(member, loses_directory=True)

    @contextlib.contextmanager
    def stopped(self, member: Member) -> Iterator[None]:
        self.group.note(f"SIGTERM to {member.name}")
        member.terminate()
        self.group.note(f"{member.name} has stopped")
        yield
        self.start(member)

    @contextlib.contextmanager
    def paused(self, member: Member) -> Iterator[None]:
        self.group.note(f"SIGSTOP to {member.name}")
        member.pause()
        yield
        self.group.note(f"SIGCONT to {member.name}")
        member.resume()

    def isolated(self, member: Member) -> contextlib.AbstractContextManager[None]:
        cut = network.both(network.ways([member.name], self.others(member)))
        return self.severed(cut, self.chance.choice([DROPPED, DROPPED, RESET]), f"all of {member.name}")

    def cut(self, member: Member) -> contextlib.AbstractContextManager[None]:
        """Some of its links fail, on one kind of port or on both, and in one direction or in both."""
        chance, others = self.chance, self.others(member)
        out = network.ways([member.name], chance.sample(others, chance.randint(1, len(others))), chance.choice(PORTS))
        cut = chance.choice([out, {way.back() for way in out}, network.both(out)])
        return self.severed(cut, chance.choice(list(RULES)), ", ".join("%s>%s %s" % way for way in sorted(cut)))

    def partitioned(self) -> contextlib.AbstractContextManager[None]:
        """Splits the group in two, on one kind of port or on both."""
        names = [member.name for member in self.group.members]
        side, kinds = self.chance.sample(names, self.chance.randint(1, len(names) // 2)), self.chance.choice(PORTS)
        return self.severed(network.partition(side, names, kinds), self.chance.choice([DROPPED, DROPPED, RESET]),
                            f"{' and '.join(kinds)} between {' '.join(side)} and the others")

    @contextlib.contextmanager
    def severed(self, cut: set[network.Way], fate: str, which: str) -> Iterator[None]:
        with self.group.filtering(cut, fate):
            self.group.note(f"packets are {fate}: {which}")
            yield
        self.group.note(f"packets pass again: {which}")

    def hand_over(self, command: str, master: Member, members: Sequence[Member]) -> bool:
        """Whether the group has accepted the command. It may refuse while a busy machine holds up a member."""
        asked = master if command == FAILOVER else self.chance.choice(members)
        reply: object
        try:
            with asked.open() if command == FAILOVER else asked.connect_sentinel() as client:
                reply = client.call(*command.split(), *[MASTER_NAME] * (command == SENTINEL_FAILOVER))
        except ConnectionError as error:
            reply = error
        self.group.note(f"{command} at {asked.name}: {reply!r}")
        assert not resp.is_error(reply, "NOPERM", "NOAUTH", "ERR unknown", "ERR syntax"), reply
        return reply == b"OK"
