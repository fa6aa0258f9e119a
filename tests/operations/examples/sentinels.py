"""The manual's procedures beside three real Sentinels."""
from __future__ import annotations

import shutil

from tests.harness import Client, Fixture, Server, needs, programs, until
from tests.harness.marks import long
from tests.harness.sentinel import (GROUP, PATIENT_MS, QUORUM, SENTINELS, follows, hasten, master_known_to,
                                    priorities_known_to, supervise)

from .procedure import BACKUP, REPLICAS, SETUPS, Operator, blocks_of, start_server
from .restores import WITH_AOF, back_up, restore
from .writer import Writer

DOWN_AFTER_MS = 3000  # after a failover, a Sentinel may need a second to connect to the new master
PLANNED_FAILOVER = "A planned failover under Sentinel"


def calm_master_of(sentinel: Server) -> int:
    """The master's port. It is 0 while the server is down or a failover is in progress."""
    reply = sentinel.ask("SENTINEL", "MASTER", GROUP)
    fields = dict(zip(reply[::2], reply[1::2]))
    return int(fields[b"port"]) if fields[b"flags"] == b"master" else 0


class Site:
    """A master, its replicas, and their Sentinels, which replace the master whenever it is stopped."""

    def __init__(self, fixture: Fixture, program: str, sentinel_program: str = "") -> None:
        self.fixture = fixture
        self.master = start_server(fixture, program, flags=WITH_AOF)
        self.replicas = self.start_replicas(program)
        self.operator = Operator(fixture)
        self.sentinels = self.operator.sentinels = supervise(
            fixture, sentinel_program or programs.redis_server(), self.master, dict.fromkeys(self.replicas, 100),
            is_hasty=True)
        self.operator.after_stop = self.await_successor

    def start_replicas(self, program: str) -> list[Server]:
        replicas = [start_server(self.fixture, program, self.master, WITH_AOF) for _ in range(2)]
        until("the replicas have synced", lambda: all(follows(replica, self.master) for replica in replicas))
        return replicas

    def start_writer(self) -> Writer:
        def locate() -> int:
            with Client(self.sentinels[0].port) as client:
                return int(client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", GROUP)[1])

        writer = Writer(self.fixture, locate)
        writer.check(self.master)
        return writer

    def await_successor(self) -> None:
        """Only one Sentinel loses its patience, so the vote cannot split."""
        first = self.sentinels[0]
        if self.master.is_running() or not first.is_running():
            return
        first.order("SENTINEL", "SET", GROUP, "quorum", 1, "down-after-milliseconds", DOWN_AFTER_MS)
        until("a replica is promoted", lambda: master_known_to(first) != self.master.port)
        first.order("SENTINEL", "SET", GROUP, "quorum", QUORUM)  # so it cannot replace the new master alone
        until("the failover has ended", lambda: calm_master_of(first) not in (0, self.master.port))
        first.order("SENTINEL", "SET", GROUP, "down-after-milliseconds", PATIENT_MS)

    def follow(self, block: str, server: Server, sentinel: int = 0) -> None:
        self.operator.follow(block.replace("mymaster", GROUP), server, {26379: self.sentinels[sentinel], 7000: server},
                             {"wait for another address": lambda printed: str(self.master.port) not in printed})

    def note_successor(self) -> Server:
        """Waits until every Sentinel names one of the replicas. Returns the old master."""
        old = self.master
        until("all Sentinels name another master", lambda: old.port not in map(master_known_to, self.sentinels))
        (self.master,) = (each for each in self.replicas if each.port == master_known_to(self.sentinels[0]))
        self.replicas.remove(self.master)
        return old

    def settle(self) -> None:
        """Every replica follows the master, and every Sentinel knows that and the other Sentinels."""
        def knows_all(sentinel: Server) -> bool:
            return ({replica.port for replica in self.replicas} <= set(priorities_known_to(sentinel)) and
                    len(sentinel.ask("SENTINEL", "SENTINELS", GROUP)) == SENTINELS - 1 and
                    calm_master_of(sentinel) == self.master.port)

        until("the replicas follow the master", lambda: all(follows(each, self.master) for each in self.replicas))
        until("the Sentinels know all servers", lambda: all(map(knows_all, self.sentinels)))


def test_migration_under_sentinel(fixture: Fixture, moves: int = 1) -> None:
    """a move from Redis to Cobnut loses no write"""
    check, stop, forget = blocks_of(SETUPS, "Under Sentinel")
    site = Site(fixture, programs.redis_server())
    writer = site.start_writer()
    for _ in range(moves):
        old_servers = [*site.replicas, site.master]
        site.replicas = site.start_replicas(fixture.binary)
        for replica in site.replicas:
            for sentinel in range(SENTINELS):
                site.follow(check, replica, sentinel)
        for server in old_servers:
            site.follow(stop.replace("redis-server", "cobnut") if server.is_cobnut else stop, server)
        site.note_successor()
        for sentinel in range(SENTINELS):
            site.settle()
            site.follow(forget, site.master, sentinel)
        site.settle()
        writer.check(site.master)


@long
def test_two_migrations_under_sentinel(fixture: Fixture) -> None:
    """two moves from Redis to Cobnut with the same steps lose no write"""
    test_migration_under_sentinel(fixture, moves=2)


def check_failovers(site: Site, block: str) -> None:
    writer = site.start_writer()
    for _ in range(2):
        site.follow(block, site.master)
        old = site.note_successor()
        if not old.is_running():
            old.start()
        site.replicas.append(old)
        site.settle()
        writer.check(site.master)


def test_upgrade_under_sentinel(fixture: Fixture) -> None:
    """two planned failovers lose no write, and each old master returns as a replica"""
    check_failovers(Site(fixture, fixture.binary), blocks_of(REPLICAS, PLANNED_FAILOVER)[0])


@long
def test_coordinated_failover(fixture: Fixture) -> None:
    """two failovers by SENTINEL FAILOVER COORDINATED lose no write, if PATH has Valkey 9"""
    program = shutil.which("valkey-server") or ""
    needs.require(program and programs.version(program).startswith("Valkey 9"), "Valkey 9 on PATH", in_ci=False)
    check_failovers(Site(fixture, fixture.binary, program), blocks_of(REPLICAS, PLANNED_FAILOVER)[1])


def test_restore_under_sentinel(fixture: Fixture) -> None:
    """twice, the restored keys stay on the master and reach its replicas"""
    stop, start = blocks_of(BACKUP, "Under Sentinel")
    site = Site(fixture, fixture.binary)
    master = site.master
    for week in (b"1", b"2"):
        master.order("SET", "week", week)
        name = back_up(site.operator, master)
        master.order("FLUSHALL")
        site.follow(stop, master)
        restore(site.operator, master, name)
        until("the replicas have synced", lambda: all(follows(replica, master) for replica in site.replicas))
        site.follow(start, master)
        for sentinel in site.sentinels:
            hasten(sentinel)
        site.settle()
        for server in (master, *site.replicas):
            until(f"{server.name} has the restored key", lambda: server.ask("GET", "week") == week)
