"""A firewall blocks one port of a member, or all connections that it opens. Its other ways still work."""
from __future__ import annotations

import contextlib
import time
from collections.abc import Callable

from tests.harness import resp, until
from tests.harness.backups import network
from tests.harness.failover_group import PATIENT_MS, Member
from tests.harness.marks import Scenario

from ..one_failure import TIMEOUT_MS, await_risk, await_spare, judge, make_master
from .hosts import DROPPED, Hosts
from .lags import form

UNSTEADY_TIMEOUT_MS = 6000
OUTAGE_SECONDS = 3.6  # An outage counts from half the node timeout on.


def blocking(group: Hosts, member: Member, port: int, sender: Member | None = None,
             fate: str = "DROP") -> contextlib.AbstractContextManager[None]:
    source = f"-s {sender.host} " if sender else ""
    return group.hub.filtering([f"{source}-d {member.host} -p tcp --dport {port} -j {fate}"])


def await_unready(member: Member) -> None:
    until(f"{member.name} is not ready", lambda: member.glance().get("failover_ready") == "0")


def master_cannot_dial(group: Hosts) -> None:
    """a master that answers, but cannot connect to the others, is replaced"""
    master, replicas = form(group)
    with blocking(group, replicas[0], master.bus_port, master), blocking(group, replicas[1], master.bus_port, master):
        judge(group, master, b"acknowledged")
        await_unready(master)
    await_spare(group)


def master_cannot_be_dialed(group: Hosts) -> None:
    """a master whose bus port is blocked gives way"""
    master, _ = form(group)
    check_blocked_master(group, master, master.bus_port, "DROP")


def restarted_master_cannot_be_dialed(group: Hosts) -> None:
    """a master that restarts behind a firewall leaves the election to the others"""
    master, _ = form(group)
    master.kill()
    with group.hub.filtering([f"-d {master.host} -p tcp --syn -j DROP"]):
        master.start()
        judge(group, master, b"acknowledged")
    await_spare(group)


def large_packets_miss_master(group: Hosts) -> None:
    """a master gives way if the path to it drops large packets, although all its own arrive"""
    master, _ = form(group)
    with group.hub.filtering([f"-d {master.host} -m length --length 1400:65535 -j DROP"]):
        judge(group, master, b"acknowledged")
    await_spare(group)


def flap(group: Hosts, rules: list[str]) -> None:
    """The links fail twice. They return before anybody has missed a member for the node timeout."""
    for _ in range(2):
        await_spare(group)
        with group.hub.filtering(rules):
            time.sleep(OUTAGE_SECONDS)


def check_unsteady_master(group: Hosts, rules_for: Callable[[Member], list[str]]) -> None:
    master, _ = form(group, timeout_ms=UNSTEADY_TIMEOUT_MS)
    flap(group, rules_for(master))
    master.await_log("again and again")
    judge(group, master, b"acknowledged")


def master_link_flaps(group: Hosts) -> None:
    """a master whose link fails again and again gives way"""
    check_unsteady_master(group, lambda master: [f"{end} {master.host} -j DROP" for end in ("-s", "-d")])


def master_link_flaps_inwards(group: Hosts) -> None:
    """the same if all its own packets arrive"""
    check_unsteady_master(group, lambda master: [f"-d {master.host} -j DROP"])


def only_voter_hears_master_resign(group: Hosts) -> None:
    """the replica takes over from a master with a failing link, even if only the voter hears it give way"""
    group.form(own_flags={2: ["--failover-vote-only", "yes"]}, timeout_ms=UNSTEADY_TIMEOUT_MS)
    group.order("SET", "key", "acknowledged")
    master = await_spare(group)
    replica = next(member for member in group.members[:2] if member is not master)
    all_links = [f"{end} {master.host} -j DROP" for end in ("-s", "-d")]
    with group.hub.filtering(all_links):
        time.sleep(OUTAGE_SECONDS)
    await_spare(group)
    with group.filtering(network.partition([master.name], [replica.name]), DROPPED):
        with group.hub.filtering(all_links):
            until("the master gives way", lambda: "again and again" in master.log())
        until("the voter knows a master", lambda: group.members[2].glance().get("failover_master") == replica.address)
        assert replica.ask("GET", "key") == b"acknowledged"
        assert "stands for election again" not in master.log()


def replica_link_flaps(group: Hosts) -> None:
    """a replica whose link fails again and again is not ready, and the master stays"""
    master, (replica, _) = form(group, timeout_ms=UNSTEADY_TIMEOUT_MS)
    flap(group, [f"-d {replica.host} -j DROP"])
    await_risk(master, f"{replica.address} is not in sync")
    await_unready(replica)
    assert judge(group, replica, b"acknowledged") is master


def all_links_flap(group: Hosts) -> None:
    """the master stays if the links between the replicas fail too"""
    master, _ = form(group, timeout_ms=UNSTEADY_TIMEOUT_MS)
    flap(group, [f"-d {member.host} -j DROP" for member in group.members])
    await_spare(group)
    assert "again and again" not in master.log()


def cut_between_replicas_is_a_risk(group: Hosts) -> None:
    """replicas that cannot reach each other could not elect, and every member says so"""
    master, (one, other) = form(group)
    with group.filtering(network.partition([one.name], [other.name]), DROPPED):
        for member in group.members:
            await_risk(member, "cannot reach" if member is master else "does not answer")
        assert master.ask("SET", "key", "served") == b"OK"
    await_spare(group)


def replica_bus_port_is_blocked(group: Hosts) -> None:
    """a replica that nobody can dial is not ready, and the master stays"""
    master, (replica, _) = form(group)
    with blocking(group, replica, replica.bus_port):
        await_unready(replica)
        assert judge(group, replica, b"acknowledged") is master
    await_spare(group)


def check_blocked_master(group: Hosts, master: Member, port: int, fate: str) -> None:
    with blocking(group, master, port, fate=fate):
        judge(group, master, b"acknowledged")
        await_unready(master)
    await_spare(group)


def master_port_is_blocked(group: Hosts) -> None:
    """a master whose master-port is blocked gives way, and is not ready afterwards"""
    master, _ = form(group)
    check_blocked_master(group, master, master.master_port, "DROP")


def master_port_refuses(group: Hosts) -> None:
    """the same if the firewall answers with a reset"""
    master, _ = form(group)
    check_blocked_master(group, master, master.master_port, "REJECT --reject-with tcp-reset")


def port_is_blocked_beside_voter(group: Hosts) -> None:
    """a master with one replica and a voter gives way if its port is blocked"""
    group.form(own_flags={2: ["--failover-vote-only", "yes"]}, timeout_ms=TIMEOUT_MS)
    group.order("SET", "key", "acknowledged")
    master = await_spare(group)
    # The replica is late after two seconds of silence. A write makes it speak just before the block.
    group.order("SET", "key", "acknowledged")
    check_blocked_master(group, master, master.port, "DROP")


def replica_port_is_blocked(group: Hosts) -> None:
    """a replica whose port is blocked is not ready, is named as a risk, and is passed over by a handover"""
    master, (replica, other) = form(group)
    replica.order("CONFIG", "SET", "replica-priority", 1)
    with blocking(group, replica, replica.port):
        await_unready(replica)
        await_risk(master, f"{replica.address} has a port")
        group.order_failover(master)
        assert group.master([replica, other]) is other
    await_spare(group)


def one_forwarder_is_blocked(group: Hosts) -> None:
    """a replica that alone cannot reach the master's master-port is not ready, and the master stays"""
    master, (replica, _) = form(group)
    with blocking(group, master, master.master_port, replica):
        await_unready(replica)
        assert judge(group, replica, b"acknowledged") is master
    await_spare(group)


def all_master_ports_are_blocked(group: Hosts) -> None:
    """if no member can reach a master-port, the master stays ready, and FAILOVER still works"""
    master, replicas = form(group, timeout_ms=TIMEOUT_MS)
    with group.hub.filtering([f"-p tcp --dport {master.master_port} -j DROP"]):
        for replica in replicas:
            await_unready(replica)
        assert master.glance()["failover_ready"] == "1" and "gives way" not in master.log()
        group.order_failover(master)
        assert group.master(replicas).ask("GET", "key") == b"acknowledged"
    make_master(group, master)


def implied_master_port_is_blocked(group: Hosts) -> None:
    """machines with only the three lines form a group, which stays ready although no master-port can be reached"""
    members = group.prepare_three_lines(timeout_ms=TIMEOUT_MS)
    with group.hub.filtering([f"-p tcp --dport {members[0].master_port} -j DROP"]):
        for member in members:
            member.start()
        group.await_whole()
        assert group.ask("CONFIG", "GET", "bind")[1].decode() in [f"{each.host} 127.0.0.1 -::1" for each in members]
        group.ask("WAIT", 3, 5000)  # There is no third replica, so this outlasts the time in which probes would count.
        group.await_safety()
        group.kill_master()
        group.order("SET", "key", "value")


def implied_bind_needs_password(group: Hosts) -> None:
    """a member without a password does not listen on a network unless bind says so"""
    member = group.prepare_three_lines(password="")[0]
    for mode in "yes", "no":
        member.set_flag("protected-mode", mode)
        member.start()
        assert member.await_exit() == 1
    assert member.log().count("Set requirepass, or name the addresses in bind") == 2
    member.set_flag("bind", member.host)
    member.start()
    assert member.ask("CONFIG", "GET", "master-port")[1] == b"0"


def probes_are_no_connections(group: Hosts) -> None:
    """the probes of the ports do not count as connections"""
    group.share_no_settings()  # The connections that fetch them do count.
    master, _ = form(group, timeout_ms=PATIENT_MS)
    with master.connect() as client:
        def connections() -> bytes:
            return bytes(client.call("INFO", "stats").partition(b"total_connections_received:")[2].split()[0])

        before = connections()
        client.call("WAIT", 3, 1000)  # There is no third replica, so this lets some probes come.
        assert connections() == before


def cut_off_master_closes_again(group: Hosts) -> None:
    """a master that is cut off also closes a client that has returned before the election"""
    master, replicas = form(group)
    with group.filtering(network.partition([master.name], [each.name for each in replicas]), DROPPED):
        master.await_state("no-majority")
        with contextlib.suppress(ConnectionError), master.connect() as client:
            until("the connection ends", lambda: not resp.is_error(client.call("SET", "key", 1), "MASTERDOWN"))
            raise AssertionError("the master has taken a write")


SCENARIOS: list[Scenario] = [
    master_cannot_dial, master_cannot_be_dialed, restarted_master_cannot_be_dialed, large_packets_miss_master,
    master_link_flaps, master_link_flaps_inwards, only_voter_hears_master_resign, replica_link_flaps, all_links_flap,
    cut_between_replicas_is_a_risk, replica_bus_port_is_blocked, master_port_is_blocked, master_port_refuses,
    port_is_blocked_beside_voter, replica_port_is_blocked, one_forwarder_is_blocked, all_master_ports_are_blocked,
    implied_master_port_is_blocked, implied_bind_needs_password, probes_are_no_connections, cut_off_master_closes_again]
