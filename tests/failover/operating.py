"""What an operator sees of a group: INFO, the metrics, the probes and the console."""
from __future__ import annotations

import base64
import json
from typing import Any

from tests.harness import HOST, until
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.fixtures.http import Readings, answers, parse_metrics, request
from tests.harness.marks import sanitized

PASSWORD = "secret"


class Watched:
    """The members of a group, each with an HTTP port. They are not started yet."""

    def __init__(self, group: Group, timeout_ms: int, voters: int = 0) -> None:
        own_flags = {2 - number: ["--failover-vote-only", "yes"] for number in range(voters)}
        self.members = group.prepare(3, ["--http-bind", HOST], own_flags, password=PASSWORD, timeout_ms=timeout_ms)
        self.ports = {member: group.free_port() for member in self.members}
        for member, port in self.ports.items():
            member.set_flag("http-port", port)

    def start(self, *members: Member) -> None:
        for member in members:
            member.start()
        for member in members:
            until(f"{member.name} is live", lambda: answers(self.ports[member], "/health/live"))

    def await_status(self, member: Member, status: str, query: str = "") -> None:
        def holds() -> bool:
            answer = request(self.ports[member], f"/health/ready{query}")
            return (answer.status, json.loads(answer.body)["status"]) == (200 if status == "ready" else 503, status)

        until(f"the probe of {member.name} says {status}", holds)

    def metrics(self, member: Member) -> Readings:
        return parse_metrics(request(self.ports[member], "/metrics").body.decode())

    def console(self, member: Member, name: str) -> Any:
        login = {"Authorization": "Basic " + base64.b64encode(f"default:{PASSWORD}".encode()).decode()}
        return json.loads(request(self.ports[member], f"/console/{name}.json", headers=login).body)

    def await_finding(self, member: Member, words: str) -> None:
        until(f"the console of {member.name} says: {words}",
              lambda: words in self.console(member, "now")["verdict"]["finding"])


def peers_of(member: Member) -> dict[int, dict[str, str]]:
    """The lines of INFO failover about peers, by their ports."""
    lines = [line for name, line in member.info("failover").items() if name.removeprefix("failover_peer").isdigit()]
    peers = [dict(pair.split("=") for pair in line.split(",")) for line in lines]
    return {int(peer["port"]): peer for peer in peers}


def reading(readings: Readings, name: str, **labels: str) -> float | None:
    return readings.get((f"redis_failover_{name}", frozenset(labels.items())))


def await_differences(member: Member, peer: Member, *settings: str) -> None:
    until(f"{member.name} says that {peer.name} differs in {settings}",
          lambda: sorted(filter(None, peers_of(member)[peer.port]["differs"].split("|"))) == sorted(settings))


def test_info_without_group(group: Group) -> None:
    """A single server has no section Failover."""
    with group.running() as server:
        assert b"# Failover" not in server.ask("INFO", "everything")
        assert server.ask("INFO", "failover") == b""


@sanitized
def test_info_and_differences(group: Group) -> None:
    """INFO, the metrics and the console show the members, their lag, and the settings in which they differ."""
    group.share_no_settings()
    watched = Watched(group, PATIENT_MS)
    watched.start(watched.members[0])
    watched.await_status(watched.members[0], "joining")
    watched.await_finding(watched.members[0], "has not formed")
    until("it says for whom it waits", lambda: watched.members[0].info("failover")["failover_waits_for"])
    watched.start(*watched.members[1:])
    master = group.await_whole()
    first, second = group.replicas()
    wanted = {"failover_master": master.address, "failover_members_in_sync": "3", "failover_can_lose_one": "1",
              "failover_waits_for": "", "redis_mode": "standalone", "cluster_enabled": "0", "cluster_copy_whole": "1",
              "master_failover_state": "no-failover"}
    for member in watched.members:
        until(f"{member.name} shows a whole group", lambda: wanted.items() <= member.info("default").items())
        assert {port: peer["role"] for port, peer in peers_of(member).items()} == {
            master.port: "master", first.port: "replica", second.port: "replica"}
        watched.await_status(member, "ready", "?reads")
    readings = watched.metrics(first)
    assert reading(readings, "info", state="ok", master=master.address) == 1 == reading(readings, "has_master")
    assert reading(readings, "members") == 3 and reading(readings, "peer_member", peer=second.address) == 1

    first.order("CONFIG", "SET", "maxmemory", "1gb")
    first.order("ACL", "SETUSER", "alice", "on", ">password")
    first.order("MAP.SET", "page:*", "ttl", "5m")
    await_differences(master, first, "maps", "maxmemory", "users")
    await_differences(master, second)
    assert reading(watched.metrics(master), "peer_differs", peer=first.address, setting="users") == 1
    master.order("ACL", "SETUSER", "alice", "on", ">password")
    await_differences(master, first, "maps", "maxmemory")

    second.pause()
    with master.open() as client:
        client.send_requests([("SET", "key", "x" * 10_000)])  # Its reply may wait for the paused replica.
        until("the lag shows", lambda: int(peers_of(master)[second.port]["lag_bytes"]) > 10_000)
        assert (reading(watched.metrics(master), "peer_lag_bytes", peer=second.address) or 0) > 10_000
        second.resume()
        until("the lag has gone", lambda: peers_of(master)[second.port]["lag_bytes"] == "0")


def test_master_says_it_is_alone(group: Group) -> None:
    """Beside a member that only votes, a master has no spare. INFO and the probe tell when it goes on alone."""
    watched = Watched(group, PATIENT_MS, voters=1)
    watched.start(*watched.members)
    master = group.await_whole()

    def risk() -> tuple[object, object]:
        probe = json.loads(request(watched.ports[master], "/health/ready").body)
        return probe.get("risk"), master.info("replication").get("cobnut_without_backup")

    until("the master has a backup", lambda: risk() == (None, "0"))
    next(member for member in watched.members[:2] if member is not master).kill()
    group.ask("SET", "key", "alone")  # The master drops a replica that holds up a write.
    until("the master says that it is alone", lambda: risk() == ("no-backup", "1"))
    watched.await_status(master, "ready")


def test_probes(group: Group) -> None:
    """A member that only votes gets no reads, and one without a majority is not ready."""
    watched = Watched(group, group.timeout_ms, voters=1)
    first, second, voter = watched.members
    voter.set_flag("maxmemory", "100mb")
    voter.set_flag("sentinel-master-name", "other")
    watched.start(first, second, voter)
    group.await_whole()
    watched.await_status(voter, "ready")
    watched.await_status(voter, "vote-only", "?reads")
    await_differences(first, voter, "sentinel-master-name")
    assert peers_of(first)[voter.port]["role"] == "voter"

    voter.kill()
    until("the group can lose no other", lambda: reading(watched.metrics(first), "can_lose_one") == 0)
    second.kill()
    watched.await_status(first, "no-majority")
    watched.await_finding(first, "reaches no majority")
    shown = watched.console(first, "cluster")["group"]
    assert shown["waitsFor"] and not shown["master"] and not shown["isReady"], shown
    assert first.info("failover")["failover_ready"] == "0"
    watched.start(second, voter)
    watched.await_status(first, "ready")
