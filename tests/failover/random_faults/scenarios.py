"""The scenarios in network namespaces. Two of them break the promise, to show that the checks can fail."""
from __future__ import annotations

import contextlib
from collections.abc import Iterator

from tests.harness import until
from tests.harness.backups import network
from tests.harness.backups.history import Loss, NotLinearizable
from tests.harness.backups.transactions import Step
from tests.harness.marks import Scenario, entry, long
from tests.harness.runner import Counts

from . import balancer, blocks, lags
from .clients import LEDGERS, Clients, OwnPortCaller
from .hosts import DROPPED, Hosts
from .rounds import Plan, Rounds
from .settings_rounds import SettingsRounds
from .store_rounds import StoreRounds


@entry("--rounds 3 --seed 0 --timeout 2000", seconds=20)
def random_faults(group: Hosts, plan: Plan) -> Counts:
    """rounds of random faults under load: the history is linearizable, and no acknowledged write is lost"""
    return Counts(Rounds(group, plan).play())


@long
def random_faults_with_store(group: Hosts, plan: Plan) -> Counts:
    """the same with maps before PostgreSQL, a search index and the tier"""
    return Counts(StoreRounds(group, plan).play())


@entry("--settings-rounds 5 --seed 0 --timeout 2000", seconds=20)
def random_settings(group: Hosts, plan: Plan) -> Counts:
    """rounds of faults while shared settings change: each later master has every acknowledged change"""
    return Counts(SettingsRounds(group, plan).play())


@contextlib.contextmanager
def raising(kind: type[AssertionError]) -> Iterator[None]:
    try:
        yield
    except kind as error:
        print(f"as expected, {error}")
    else:
        raise AssertionError(f"the check has not raised {kind.__name__}")


@long
def check_finds_lost_write(group: Hosts) -> None:
    """the check finds the writes that a TAKEOVER at a stale replica loses"""
    members = group.form()
    clients = Clients(group)
    stale = group.replicas()[0]
    with group.filtering(network.partition([stale.name], [member.name for member in members]), DROPPED):
        clients.await_writes()
        clients.check()
        clients.stop()
        for member in members:
            if member is not stale:
                member.empty()
        stale.await_state("no-majority")
        # It takes over before the dead master's last packets can arrive.
        until("the replica takes over", lambda: stale.ask("FAILOVER", "TAKEOVER") == b"OK")
    for member in members:
        if member is not stale:
            member.start()
    group.await_whole()
    with raising(Loss):
        clients.check()


@long
def check_finds_stale_read(group: Hosts) -> None:
    """the check finds a read at a replica that has no link"""
    members = group.form()
    clients = Clients(group)
    stale = group.replicas()[0]
    cut = network.partition([stale.name], [member.name for member in members], [network.DATA])
    with group.filtering(cut, DROPPED), contextlib.closing(OwnPortCaller(group, stale)) as caller:
        clients.await_writes()
        clients.check()
        until("the replica answers",
              lambda: clients.request(caller, lambda _: [Step("LINDEX", key) for key in LEDGERS]))
    with raising(NotLinearizable):
        clients.check()


SCENARIOS: list[Scenario] = [random_faults, random_faults_with_store, random_settings, check_finds_lost_write,
                             check_finds_stale_read, *lags.SCENARIOS, *blocks.SCENARIOS, balancer.haproxy]
