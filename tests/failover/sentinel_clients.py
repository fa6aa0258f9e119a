"""What client libraries need of a group beyond Sentinel's replies."""
from __future__ import annotations

from tests.harness import WAIT_SECONDS, Client, resp, until
from tests.harness.failover_group import BRISK_MS, MASTER_NAME, PATIENT_MS, Group, Member

from .planned import LONG_WAITS, hand_over
from .sentinel import named_port, port_named_by, rows_of, sentinel_of
from .upgrades import make_master

ADDRESS_QUESTION = ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER_NAME)
# Libraries begin with one of these. Some move on to the next Sentinel only if the connection ends then.
FIRST_REQUESTS = [("HELLO", "3"), ("CLIENT", "SETINFO", "LIB-NAME", "test"), ADDRESS_QUESTION]


def client_of(group: Group, member: Member) -> Client:
    return group.endings.enter_context(member.connect(WAIT_SECONDS))


def role_at(client: Client) -> bytes:
    return bytes(client.call("ROLE")[0])


def test_new_role_closes(group: Group) -> None:
    """the successor and the other replica close their clients, except for the one that has asked for the change"""
    group.form(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    successor, other = group.replicas()
    readers = [client_of(group, replica) for replica in (successor, other)]
    assert [role_at(reader) for reader in readers] == [b"slave", b"slave"]
    subscriber, operator = client_of(group, successor), client_of(group, successor)
    subscriber.call("SUBSCRIBE", "news")

    until("the replica accepts FAILOVER",
          lambda: operator.call("FAILOVER", "TO", successor.host, successor.port) == b"OK")
    until("the replica is promoted", lambda: role_at(operator) == b"master")
    for client in *readers, subscriber:
        assert client.is_closed()
    assert group.await_whole() is successor
    assert operator.in_step()


def test_stopped_master_closes(group: Group) -> None:
    """when the master stops, both replicas close their clients, even if only the master has a sentinel-port"""
    group.front_ports = []
    first, *others = group.prepare(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    first.set_flag("sentinel-port", first.sentinel_port)
    for member in group.members:
        member.start()
    make_master(group, first)
    group.await_whole()
    for member in others:
        until(f"{member.name} follows the master", member.is_linked)
    readers = [client_of(group, member) for member in others]
    until("the group can lose its master", lambda: first.glance().get("failover_can_lose_one") == "1")
    first.terminate()
    for reader in readers:
        assert reader.is_closed()


def check_turns_away(member: Member) -> None:
    for request in FIRST_REQUESTS:
        with member.connect_sentinel(WAIT_SECONDS) as library:
            library.send_requests([request])
            assert library.is_closed(), request
    with member.connect_sentinel(WAIT_SECONDS) as probe:
        probe.expect("PING", "PONG")
        probe.expect(f"SENTINEL CKQUORUM {MASTER_NAME}", "NOQUORUM *")
        for question in "GET-MASTER-ADDR-BY-NAME", "SENTINELS", "SLAVES":  # as Redisson asks, after its PING
            probe.expect(f"SENTINEL {question} {MASTER_NAME}", "IDONTKNOW *")


def test_outsider_turns_away(group: Group) -> None:
    """a member that has no group yet, or was removed, closes the connections of libraries instead of answering nil"""
    first, *others = group.prepare(4, LONG_WAITS, timeout_ms=PATIENT_MS)
    first.start()
    first.await_state("forming")
    check_turns_away(first)
    for member in others:
        member.start()
    old, removed = group.await_whole(), group.replicas()[0]
    until("the member names the master", lambda: port_named_by(removed) == old.port)

    group.remove_member(removed)
    removed.await_state("removed")
    hand_over(group)
    check_turns_away(removed)
    (last_master,) = sentinel_of(group, removed).call("SENTINEL", "MASTERS")
    assert b"s_down,master,disconnected" in last_master


def test_cut_off_turns_away(group: Group) -> None:
    """so does a member without a majority, until it knows a master again"""
    group.share_no_settings()
    survivor, *others = group.form(timeout_ms=PATIENT_MS)
    for member in others:
        member.kill()
    survivor.configure("cluster-node-timeout", BRISK_MS)
    survivor.await_state("no-majority")
    check_turns_away(survivor)
    survivor.configure("cluster-node-timeout", PATIENT_MS)
    for member in others:
        member.start()
    until("the member names a master", lambda: port_named_by(survivor) != 0)


def test_sentinel_users(group: Group) -> None:
    """the member's own users may ask sentinel-port, but may not order a failover, even with the port's password"""
    member = group.form(flags=["--sentinel-requirepass", "word"], password="secret", timeout_ms=PATIENT_MS)[0]
    group.share("ACL", "SETUSER", "shop", "on", ">word", "~*", "&*", "+@all")
    group.share("ACL", "SETUSER", "reader", "on", ">other", "+get")
    until("the member has the users", lambda: b"reader" in member.ask("ACL", "USERS"))
    for login in ("AUTH", "shop", "word"), ("HELLO", "2", "AUTH", "reader", "other"):
        client = sentinel_of(group, member)
        assert not resp.is_error(client.call(*login))
        assert named_port(client) == group.master().port
        client.expect(f"SENTINEL FAILOVER {MASTER_NAME}", "NOPERM *")
        assert client.call("SUBSCRIBE", "+switch-master")[0] == b"subscribe"

    group.share("ACL", "SETUSER", "reader", "off")
    until("the user is off at the member", lambda: "user reader off" in resp.as_text(member.ask("ACL", "LIST")))
    stranger = sentinel_of(group, member)
    for words in "shop other", "reader other", "nobody word":
        stranger.expect(f"AUTH {words}", "WRONGPASS *")
    stranger.expect("SENTINEL MASTERS", "NOAUTH *")
    assert "sentinel-port" in resp.as_text(member.ask("ACL", "LOG"))


def test_announced_addresses(group: Group) -> None:
    """sentinel-port gives clients the addresses that the members announce, and leaves out a hidden replica"""
    group.form(flags=LONG_WAITS, timeout_ms=PATIENT_MS)
    master, (shown, hidden) = group.master(), group.replicas()
    master.order("CONFIG", "SET", "replica-announce-ip", "127.0.0.4", "replica-announce-port", 7001)
    shown.order("CONFIG", "SET", "replica-announce-port", 7002)
    hidden.order("CONFIG", "SET", "replica-announced", "no")

    def replicas_at(client: Client) -> list[tuple[str, ...]]:
        return [(row["ip"], row["port"], row["master-host"]) for row in rows_of(client, "REPLICAS")]

    for member in group.members:
        client = sentinel_of(group, member)
        until(f"{member.name} lists one replica", lambda: replicas_at(client) == [(shown.host, "7002", "127.0.0.4")])
        assert client.call(*ADDRESS_QUESTION) == [b"127.0.0.4", b"7001"]

    make_master(group, hidden)
    until("a hidden replica is named as the master", lambda: port_named_by(shown) == hidden.port)
    group.await_whole()
