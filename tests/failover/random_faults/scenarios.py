"""The scenarios in network namespaces. Three of them break the promise, to show that the checks can fail."""
from __future__ import annotations

import contextlib
import shutil
from collections.abc import Iterator

from tests.harness import until
from tests.harness.backups import network
from tests.harness.backups.history import Loss, NotLinearizable
from tests.harness.backups.transactions import Step
from tests.harness.marks import Scenario, entry, long, needs
from tests.harness.needs import Need
from tests.harness.runner import Counts

from . import balancer, blocks, lags
from .clients import LEDGERS, Clients, OwnPortCaller
from .hosts import DROPPED, Hosts
from .rounds import Plan, Rounds
from .sidekiq import PARTITIONS, Outcome, Sidekiq
from .store_rounds import StoreRounds

SIDEKIQ = Need("Debian's ruby-sidekiq", lambda: shutil.which("sidekiq"), in_ci=False)


@entry("--rounds 3 --seed 0 --timeout 2000", seconds=20)
def random_faults(group: Hosts, plan: Plan) -> Counts:
    """rounds of random faults under load: the history is linearizable, and no acknowledged write is lost"""
    return Counts(Rounds(group, plan).play())


@long
def random_faults_with_store(group: Hosts, plan: Plan) -> Counts:
    """the same with maps before PostgreSQL, a search index and the tier"""
    return Counts(StoreRounds(group, plan).play())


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


@long
@needs(SIDEKIQ)
def sidekiq_backlog(group: Hosts) -> Outcome:
    """with pops-wait-for-backups no, partitions repeat Sidekiq's jobs instead of losing them"""
    outcome = Sidekiq(group, "no").run()
    # A reply is still dropped if the lease ends in the very turn of its pop.
    assert outcome.lost <= PARTITIONS // 10, outcome
    return outcome


@long
@needs(SIDEKIQ)
def check_finds_lost_job(group: Hosts) -> Outcome:
    """the check finds the jobs that the same partitions lose while pops wait for the replicas"""
    outcome = Sidekiq(group, "yes").run()
    assert outcome.lost > PARTITIONS // 10, outcome
    return outcome


SCENARIOS: list[Scenario] = [random_faults, random_faults_with_store, check_finds_lost_write, check_finds_stale_read,
                             *lags.SCENARIOS, *blocks.SCENARIOS, balancer.haproxy, sidekiq_backlog,
                             check_finds_lost_job]
