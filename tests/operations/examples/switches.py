"""The procedures of migrate.md and upgrading.md, without Sentinel."""
from __future__ import annotations

import os
import re
import shlex

from tests.harness import Fixture, Server, programs, until
from tests.harness.sentinel import follows

from .procedure import MIGRATE, UPGRADING, Operator, await_rewrite, blocks_of, start_server
from .writer import Writer

# A ping between the two readings would make the offsets differ.
NO_PINGS = ["--repl-ping-replica-period", 3600, "--repl-timeout", 7200]


def test_migration(fixture: Fixture) -> None:
    """a move from Redis to Cobnut, the rollback, and a second move lose no write"""
    attach, indexes, pause, promote = blocks_of(MIGRATE, "Without downtime")
    command, wait = attach.splitlines(keepends=True)
    operator, old = Operator(fixture), start_server(fixture, programs.redis_server(), flags=NO_PINGS)
    master = old
    writer = Writer(fixture, lambda: master.port)
    writer.check(old)
    for program in (fixture.binary, programs.redis_server(), fixture.binary):
        flags = shlex.split(command.replace("6379", str(old.port)))[3:]
        new = start_server(fixture, program, flags=[*flags, *NO_PINGS])
        ports = {6379: old, 7000: new}
        operator.follow(blocks_of(MIGRATE, "Search indexes")[0], old, ports)
        # In a rollback, the page adds WAIT. Redis has neither of the two counts.
        steps = indexes + pause if new.is_cobnut else re.sub(r".*must be 0\n", "", pause).replace(
            "write\n", "write\nredis-cli WAIT 1 0\n", 1)
        operator.follow(wait + steps.replace("10000", "600000") + promote, old, ports)  # a busy machine needs longer
        master = new
        old.terminate()
        writer.check(new)
        old = new


def test_upgrade_with_replicas(fixture: Fixture) -> None:
    """two upgrades of a master and its replica lose no write"""
    operator, master = Operator(fixture), start_server(fixture, fixture.binary, flags=["--appendonly", "yes"])
    replica = start_server(fixture, fixture.binary, master, ["--appendonly", "yes"])
    writer = Writer(fixture, lambda: master.port)

    def upgrade(server: Server) -> None:
        server.terminate()
        server.start()
        until(f"{server.name} follows {master.name}", lambda: follows(server, master))

    for _ in range(2):
        operator.pass_week()
        await_rewrite(master)  # After a full sync, BACKUP fails until the AOF has all keys.
        operator.follow(blocks_of(UPGRADING, "Before you start")[0].splitlines(keepends=True)[1], master)
        upgrade(replica)
        writer.check(master)
        operator.follow(blocks_of(UPGRADING, "A master with replicas")[0], master)
        master, replica = replica, master
        until(f"{replica.name} follows {master.name}", lambda: follows(replica, master))
        for server in (master, replica):
            server.order("CONFIG", "REWRITE")
        upgrade(replica)
        writer.check(master)


def test_upgrade_of_a_cache(fixture: Fixture) -> None:
    """a server without persistence keeps its keys over each upgrade, and no old value returns at a later start"""
    operator, server = Operator(fixture), start_server(fixture, fixture.binary)
    server.flags += ["--maxmemory-policy", "allkeys-lru"]
    for price in (b"10", b"12"):
        server.order("SET", "price", price)
        operator.follow(blocks_of(UPGRADING, "Before you start")[1], server)
        assert server.ask("GET", "price") == price
        server.terminate()
        server.start()
        assert server.ask("DBSIZE") == 0 and os.listdir(server.folder) == []
