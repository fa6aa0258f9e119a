"""A failover group of real processes.

    def test_example(group: Group) -> None:
        group.form(3, password="secret")
        group.kill_master()
        assert group.ask("SET", "key", "value") == b"OK"
"""
from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from . import resp
from .client import TIMEOUT_SECONDS, Client
from .fixture import Fixture
from .ports import BUS_PORT_ABOVE, HOST
from .server import Server
from .waiting import until

MASTER_NAME = "mymaster"  # the default of sentinel-master-name
# With the first, no member counts as dead only because the machine is busy. A killed master is then replaced only if it
# restarts. With the second, the master may change at any time.
PATIENT_MS, BRISK_MS = 600_000, 1000
GLANCE_SECONDS = 2.0
CLUSTER_SECRET = "0123456789abcdef0123456789abcdef"
# A command that gets one of these errors has not run, and may succeed later or elsewhere.
REFUSALS = ("MASTERDOWN", "READONLY", "LOADING", "REDIRECT", "NOREPLICAS", "TRYAGAIN", "CLUSTERDOWN")


def fields_of(info: bytes) -> dict[str, str]:
    return dict(line.split(":", 1) for line in info.decode().splitlines() if ":" in line)


class Member(Server):
    """It has four ports in a row. So the port above `port`, which a group implies as master-port, is always its own."""

    host = HOST
    password = ""
    is_paused = False
    has_three_lines = False  # It chooses its addresses and ports by itself, and opens no sentinel-port.

    @property
    def bus_port(self) -> int:
        return self.port + (BUS_PORT_ABOVE if self.has_three_lines else 1)

    @property
    def master_port(self) -> int:
        return self.port + (1 if self.has_three_lines else 2)

    @property
    def sentinel_port(self) -> int:
        return self.port + 3

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def entry(self) -> str:
        """Its entry of failover-peers."""
        return self.address if self.has_three_lines else f"{self.address}@{self.bus_port}"

    def has_address(self, address: str) -> bool:
        """Only the port counts, so that an entry may spell the host in any way."""
        return address.endswith(f":{self.port}")

    def set_flag(self, option: str, value: object) -> None:
        """The value holds from the next start, and replaces an earlier one."""
        if (flag := f"--{option}") in self.flags:
            del self.flags[self.flags.index(flag):self.flags.index(flag) + 2]
        self.flags += [flag, str(value)]

    def configure(self, option: str, value: object) -> None:
        """The value holds at once, and after a restart. It asks again if the member closes its clients meanwhile."""
        def is_set() -> bool:
            with contextlib.suppress(ConnectionError):
                self.order("CONFIG", "SET", option, value)
                return True
            return False

        until(f"{self.name} takes {option}", is_set)
        self.set_flag(option, value)

    # -- the process

    def words(self) -> list[str]:
        """With the three lines, --port only tells apart the members that share an address."""
        words = super().words()
        if self.has_three_lines:
            for flag in ["--bind", "--port"] if self.host != HOST else ["--bind"]:
                del words[words.index(flag):words.index(flag) + 2]
        return words

    def start(self) -> None:
        self.is_paused = False
        super().start()

    def pause(self) -> None:
        super().pause()
        self.is_paused = True

    def resume(self) -> None:
        self.is_paused = False
        super().resume()

    def restart(self) -> None:
        """Kills the process if it runs, starts it again, and waits until it listens."""
        self.kill()
        self.start()
        self.await_listening()

    def empty(self) -> None:
        """Kills the process if it runs, and deletes all files of its directory."""
        self.kill()
        shutil.rmtree(self.folder)
        os.mkdir(self.folder)

    # -- its clients

    def open(self, port: int = 0, timeout: float = TIMEOUT_SECONDS) -> Client:
        """A new connection to `port`, or else to its own port. It has sent nothing but AUTH, if there is a password."""
        with contextlib.ExitStack() as unless_served:
            client = unless_served.enter_context(Client(port or self.port, self.host, timeout))
            if self.password and (reply := client.call("AUTH", self.password)) != b"OK":
                raise ConnectionError(f"AUTH at {self.name}: {reply!r}")
            unless_served.pop_all()
        return client

    def connect(self, timeout: float = TIMEOUT_SECONDS) -> Client:
        """A new connection, as soon as the member has loaded its data. It need not have a master."""
        clients = []

        def has_loaded() -> bool:
            self.check_running()
            with contextlib.suppress(OSError), contextlib.ExitStack() as unless_served:
                client = unless_served.enter_context(self.open(timeout=timeout))
                if not resp.is_error(client.call("PING"), "LOADING"):
                    clients.append(client)
                    unless_served.pop_all()
            return bool(clients)

        until(f"{self.name} serves clients", has_loaded)
        return clients[0]

    def connect_master_port(self, timeout: float = TIMEOUT_SECONDS) -> Client:
        return self.open(self.master_port, timeout)

    def connect_sentinel(self, timeout: float = TIMEOUT_SECONDS) -> Client:
        """It sends no AUTH, because sentinel-port has a password of its own."""
        return Client(self.sentinel_port, self.host, timeout)

    def glance(self, section: str = "failover") -> dict[str, str]:
        """A section of INFO. It is empty if the member does not answer now."""
        with contextlib.suppress(OSError):
            if self.is_running() and not self.is_paused:
                with self.open(timeout=GLANCE_SECONDS) as client:
                    return fields_of(reply) if isinstance(reply := client.call("INFO", section), bytes) else {}
        return {}

    def info(self, section: str) -> dict[str, str]:
        """It asks again if the member closes its clients meanwhile."""
        def answers() -> bool:
            with contextlib.suppress(ConnectionError):
                fields.update(Server.info(self, section))
                return True
            return False

        fields: dict[str, str] = {}
        until(f"{self.name} answers INFO", answers)
        return fields

    def state(self) -> str:
        """`ok` or `no-majority`, for example. It is empty if the member does not answer now."""
        return self.glance().get("failover_state", "")

    def await_state(self, state: str) -> None:
        until(f"{self.name} is in the state {state}", lambda: self.state() == state)

    def is_master(self) -> bool:
        """Whether it takes itself for the master that may serve."""
        info = self.glance()
        return info.get("failover_state") == "ok" and self.has_address(info["failover_master"])


class Group(Fixture):
    """The members share `flags` and `password`. Change these before the first member is created."""

    member_type: type[Member] = Member

    def __init__(self, binary: str, folder: str, old_binary: str = "") -> None:
        super().__init__(binary, folder)
        self.old_binary = old_binary  # an earlier release; empty: there is none
        self.members: list[Member] = []  # those that failover-peers lists
        self.flags: list[object] = ["--threads", 2, "--appendonly", "yes"]
        self.password = ""
        self.timeout_ms = BRISK_MS
        self.front_ports = ["master-port", "sentinel-port"]  # which of them the members open

    # -- members

    def share_no_settings(self) -> None:
        """Call it first. A scenario can then change any setting at one member, also while there is no master."""
        self.flags += ["--keep-settings", "no"]

    def form(self, count: int = 3, flags: Sequence[object] = (),
             own_flags: Mapping[int, Sequence[object]] | None = None, *, password: str = "",
             timeout_ms: int = 0) -> list[Member]:
        """Starts a group, and waits until it is whole. `own_flags` has further flags by the number of a member."""
        members = self.prepare(count, flags, own_flags, password=password, timeout_ms=timeout_ms)
        for member in members:
            member.start()
        self.await_whole()
        return members

    def prepare(self, count: int = 3, flags: Sequence[object] = (),
                own_flags: Mapping[int, Sequence[object]] | None = None, *, password: str = "",
                timeout_ms: int = 0) -> list[Member]:
        """Like `form`, but starts nothing."""
        self.flags += flags
        self.password = password or self.password
        self.timeout_ms = timeout_ms or self.timeout_ms
        self.list_peers([self.create((own_flags or {}).get(number, ())) for number in range(count)])
        return list(self.members)

    def form_from_three_lines(self, count: int = 3, flags: Sequence[object] = (), *, password: str = "hazel",
                              timeout_ms: int = 0) -> list[Member]:
        """Like `form`, with the three lines of the manual in one file for all, and without `self.flags`."""
        members = self.prepare_three_lines(count, flags, password=password, timeout_ms=timeout_ms)
        for member in members:
            member.start()
        self.await_whole()
        return members

    def prepare_three_lines(self, count: int = 3, flags: Sequence[object] = (), *, password: str = "hazel",
                            timeout_ms: int = 0) -> list[Member]:
        """Starts nothing. Without `timeout_ms`, the members have a group's own node timeout."""
        self.password = password
        self.members = [self.create() for _ in range(count)]
        timeout = ["--cluster-node-timeout", timeout_ms] if timeout_ms else []
        for member in self.members:
            member.has_three_lines = True
            member.flags = [str(word) for word in ("--threads", 2, *timeout, *flags)]
        self.write_three_lines(member.entry for member in self.members)
        return list(self.members)

    def write_three_lines(self, entries: Iterable[str]) -> None:
        """The file holds from the next start of each member."""
        secret, file = pathlib.Path(self.folder, "group.secret"), pathlib.Path(self.folder, "group.conf")
        secret.touch(0o600)
        secret.write_text(f"{CLUSTER_SECRET}\n", encoding="ascii")
        file.write_text(f'failover-peers "{" ".join(entries)}"\ncluster-secret-file {secret}\n'
                        f'requirepass "{self.password}"\n', encoding="ascii")
        for member in self.members:
            member.file = str(file)

    def create(self, flags: Sequence[object] = ()) -> Member:
        """A server that is not started, and has no failover-peers yet."""
        member = self.adopt(self.member_type(self.binary, name=self.next_name(), parent=self.folder,
                                             port=self.free_port(4)))
        ports = {"master-port": member.master_port, "sentinel-port": member.sentinel_port}
        member.password = self.password
        member.flags = [str(word) for word in (
            "--cluster-port", member.bus_port, "--cluster-node-timeout", self.timeout_ms,
            *(word for name in self.front_ports for word in (f"--{name}", ports[name])),
            *(["--requirepass", self.password] if self.password else []), *self.flags, *flags)]
        return member

    def list_peers(self, members: Iterable[Member]) -> None:
        """Sets failover-peers at these members, and at once at those that run."""
        self.members = list(members)
        peers = " ".join(member.entry for member in self.members)
        for member in self.members:
            (member.configure if member.is_running() else member.set_flag)("failover-peers", peers)

    def add_member(self, flags: Sequence[object] = ()) -> Member:
        """Starts a new member, and does not wait for it."""
        member = self.create(flags)
        self.list_peers([*self.members, member])
        member.start()
        return member

    def remove_member(self, member: Member) -> None:
        """The others take it off their lists. It keeps running."""
        self.list_peers(other for other in self.members if other is not member)

    def present(self) -> list[Member]:
        """The members that run and are not paused."""
        return [member for member in self.members if member.is_running() and not member.is_paused]

    def member_at(self, port: int) -> Member:
        return next(member for member in self.members if member.port == port)

    # -- waiting

    def agreed_master(self, among: Sequence[Member] = ()) -> Member | None:
        """The master that all of `among` name, if it is one of them. The default is all present members."""
        among = among or self.present()
        named = {member.glance().get("failover_master", "") for member in among}
        return next((member for member in among if all(map(member.has_address, named))), None)

    def await_master(self, find: Callable[[], Member | None], what: str) -> Member:
        def is_found() -> bool:
            found[:] = filter(None, [find()])
            return bool(found)

        found: list[Member] = []
        until(what, is_found)
        return found[0]

    def master(self, among: Sequence[Member] = ()) -> Member:
        """Waits for `agreed_master`."""
        return self.await_master(lambda: self.agreed_master(among), "the members agree on a master that runs")

    def replicas(self) -> list[Member]:
        """The present members other than the master."""
        master = self.master()
        return [member for member in self.present() if member is not master]

    def whole_master(self) -> Member | None:
        """The master, if all members name it, are ready, and reach each other."""
        for member in self.members:
            member.check_running()
        count = str(len(self.members))
        wanted = {"failover_state": "ok", "failover_ready": "1", "failover_members": count,
                  "failover_members_reachable": count}
        infos = [member.glance() for member in self.members]
        master = self.agreed_master(self.members) if all(wanted.items() <= info.items() for info in infos) else None
        # The members may have been ready under its predecessor.
        return master if master and all(master.has_address(info["failover_master"]) for info in infos) else None

    def await_whole(self) -> Member:
        """Returns the master. All members must run."""
        return self.await_master(self.whole_master, "all members are ready, and name one master")

    # -- changes of the master

    def kill_master(self) -> Member:
        """Kills the master at a time when the group can lose it, and returns it. A slow replica can delay that."""
        def dispensable() -> Member | None:
            master = self.agreed_master()
            return master if master and master.glance().get("failover_can_lose_one") == "1" else None

        master = self.await_master(dispensable, "the group can lose its master")
        master.kill()
        return master

    def order_failover(self, member: Member, *words: object) -> None:
        """Sends FAILOVER. The member may not have heard yet that the successor is in sync."""
        def is_accepted() -> bool:
            reply = member.ask("FAILOVER", *words)
            assert reply == b"OK" or "in sync" in resp.as_text(reply), reply
            return bool(reply == b"OK")

        until(f"{member.name} accepts FAILOVER", is_accepted)

    # -- clients

    def connect_by_sentinel(self, member: Member, timeout: float = TIMEOUT_SECONDS) -> Client:
        """Connects to the master that this member's sentinel-port names. Raises OSError if it names none."""
        with member.connect_sentinel(timeout) as sentinel:
            address = sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER_NAME)
        if not isinstance(address, list):
            raise ConnectionError(f"{member.name} names no master: {address!r}")
        return self.reached_at(b":".join(address).decode()).open(timeout=timeout)

    def reached_at(self, address: str) -> Member:
        return next(member for member in self.members if member.has_address(address))

    def ask(self, *words: object) -> Any:
        """The master's reply. The command is sent again if the master changes, so it may run more than once."""
        def is_answered() -> bool:
            with contextlib.suppress(OSError), self.master().open() as client:
                replies.append(client.call(*words))
                return not resp.is_error(replies[-1], *REFUSALS)
            return False

        replies: list[Any] = []
        until(f"a master answers {words[0]}", is_answered)
        return replies[-1]

    def order(self, *words: object) -> None:
        """Like `ask`, for a command that must reply OK."""
        reply = self.ask(*words)
        assert reply == b"OK", f"{words}: {reply!r}"

    def share(self, *words: object) -> None:
        """Changes a shared setting, and repeats that while members stall. One replica may apply it only later."""
        def is_saved() -> bool:
            reply = self.ask(*words)
            is_unsure = resp.is_error(reply, "INDETERMINATE", "ERR settings are shared only once")
            assert is_unsure or not resp.is_error(reply), f"{words}: {reply!r}"
            return not is_unsure

        until(f"most members have saved {words}", is_saved)

    def describe(self) -> str:
        infos = [f"--- INFO of {member.name}: {member.glance()}" for member in self.present()]
        return "\n".join([super().describe(), *infos])
