"""What the manual promises about backups, one case at a time."""
import contextlib
import select
import time

from tests.harness import programs, resp, until
from tests.harness.backups import history, network
from tests.harness.backups.grid import Grid, Shape
from tests.harness.cluster import Node
from tests.harness.marks import long, smoke
from tests.harness.slots import tag_of

from .writers import Writers, ledger

WITNESSED_PAIR = Shape(3, [0], 1)
LONE_PAIR = Shape(1, [0], 1)
SLOT = 0
KEY, OTHER_KEY = tag_of(SLOT) + "key", tag_of(SLOT) + "other"
QUIET_SECONDS = 0.3  # for which a test listens for a reply that must not come


def fact(node: Node, name: str) -> str:
    return node.info("cluster")["cluster_" + name]


def reply_of(node: Node, *words: object) -> object:
    """A master may close the connection of a reply that waits."""
    with contextlib.suppress(ConnectionError):
        return node.ask(*words)
    return resp.Error("the connection was closed")


def write(node: Node, value: str) -> None:
    until(f"{node.name} takes a write", lambda: reply_of(node, "SET", KEY, value) == b"OK")


def read(node: Node, key: str = KEY) -> object:
    replies: list[object] = []

    def is_answered() -> bool:
        replies.append(reply_of(node, "GET", key))
        return not isinstance(replies[-1], resp.Error)

    until(f"{node.name} serves {key}", is_answered)
    return replies[-1]


def is_error(reply: object, code: str) -> bool:
    return isinstance(reply, resp.Error) and reply.startswith(code + " ")


def replication_of(master: Node, replica: Node) -> set[network.Way]:
    return network.both(network.ways([master.name], [replica.name], [network.DATA]))


def kill_with_unsent_writes(grid: Grid, master: Node, replica: Node) -> None:
    """The master hears the other masters until the end, but it can no longer tell them that it drops its replica."""
    cut = replication_of(master, replica) | network.ways([master.name], grid.others(master))
    with grid.network.holding(cut), master.connect() as client:
        client.send_requests([("SET", OTHER_KEY, "unsent")])
        time.sleep(QUIET_SECONDS)
        grid.kill(master)
        grid.network.reset(network.both(cut))
    until(f"{replica.name} has taken over", replica.is_master)


def no_backups(grid: Grid) -> str:
    """without backups a failover loses acknowledged writes, and the writers notice it"""
    master, _, _, replica = grid.build(WITNESSED_PAIR._replace(backups=0))
    writers = Writers(grid, [SLOT])
    master.await_replica(SLOT)
    with grid.network.holding(replication_of(master, replica)):
        writers.await_writes()
        grid.kill(master)
        grid.network.reset(replication_of(master, replica))
    writers.await_writes()
    try:
        writers.check()
    except history.Loss as loss:
        return str(loss).partition(": ")[0]
    raise AssertionError("the writers have noticed no loss")


@smoke
def replica_dies(grid: Grid) -> str:
    """a master goes on without its only replica, which comes back, syncs, and can take over"""
    master, _, _, replica = grid.build(WITNESSED_PAIR)
    writers = Writers(grid, [SLOT])
    assert fact(master, "backups_missing") == "0" and replica.id + "=" in fact(master, "copies_behind")
    grid.kill(replica)
    killed = time.monotonic()
    write(master, "alone")
    seconds = time.monotonic() - killed
    until("INFO tells of the missing backup",
          lambda: (fact(master, "backups_missing"), fact(master, "roster")) == ("1", master.id))
    assert master.info("replication")["cobnut_without_backup"] == "1"
    writers.await_writes()
    grid.revive(replica)
    grid.await_whole()
    assert fact(master, "backups_missing") == "0"
    kill_with_unsent_writes(grid, master, replica)
    assert read(replica) == b"alone"
    writers.check()
    return f"the master answered a write {seconds:.2f} s after the kill, at a node timeout of {grid.timeout:g} s"


def spare_is_awaited(grid: Grid) -> None:
    """a master with two replicas goes on without one, but acknowledges nothing without both"""
    master, _, _, first, second = grid.build(Shape(3, [0, 0], 1))
    grid.kill(first)
    until(f"{first.name} is dropped", lambda: first.id not in fact(master, "roster"))
    write(master, "with one backup")
    grid.kill(second)
    assert reply_of(master, "SET", KEY, "alone") != b"OK"
    assert master.info("replication")["cobnut_min_backups"] == "1"
    grid.revive(first)
    write(master, "with the spare")


def strand(grid: Grid) -> tuple[Node, Node]:
    """The master writes on without its replica, and dies. The replica comes back, and must not take over."""
    master, _, _, replica = grid.build(WITNESSED_PAIR)
    write(master, "old")
    grid.kill(replica)
    write(master, "new")
    grid.kill(master)
    grid.revive(replica)
    until(f"INFO says that {replica.name} waits for {master.name}",
          lambda: replica.is_master() or master.id in fact(replica, "election_waits_for"))
    time.sleep(grid.timeout)  # for further attempts
    assert not replica.is_master(), "a replica has taken over that lacks an acknowledged write"
    assert isinstance(replica.ask("GET", KEY), resp.Error)
    return master, replica


@long
def stale_replica(grid: Grid) -> None:
    """a replica that was dropped waits for its dead master, which brings all writes back"""
    master, _ = strand(grid)
    grid.revive(master)
    grid.await_whole()
    assert read(grid.groups[0][0]) == b"new"


def check_goes_on(grid: Grid, replica: Node) -> None:
    until(f"{replica.name} has taken over", replica.is_master)
    assert read(replica) == b"old"
    write(replica, "newest")
    assert fact(replica, "election_waits_for") == ""


def forced(grid: Grid) -> None:
    """CLUSTER FAILOVER FORCE lets a dropped replica replace its dead master, which follows it later"""
    master, replica = strand(grid)
    replica.order("CLUSTER", "FAILOVER", "FORCE")
    check_goes_on(grid, replica)
    grid.revive(master)
    grid.await_whole()
    assert read(replica) == b"newest" and not master.is_master()


@long
def impatient(grid: Grid) -> None:
    """`failover-after` lets a dropped replica replace its dead master"""
    _, replica = strand(grid)
    replica.order("CONFIG", "SET", "failover-after", 100)
    check_goes_on(grid, replica)


@long
def forgotten(grid: Grid) -> None:
    """with one backup, the last of three copies waits for the other replica, until CLUSTER FORGET names that"""
    master, _, _, dead, replica = grid.build(Shape(3, [0, 0], 1))
    write(master, "old")
    until("all copies have the write", lambda: fact(master, "copies_behind").count("=0") == 2)
    with grid.network.holding(network.ways([master.name], grid.others(master))):  # so it cannot drop the other
        grid.kill(dead)
        grid.kill(master)
    until(f"INFO says that {replica.name} waits for {dead.name}",
          lambda: replica.is_master() or dead.id in fact(replica, "election_waits_for"))
    assert not replica.is_master(), "one of three copies has taken over, with one backup"
    for node in grid.present():
        node.order("CLUSTER", "FORGET", dead.id)
    check_goes_on(grid, replica)


@long
def empty_master(grid: Grid) -> None:
    """a master that has come back empty gives no slot away while its replica has the keys"""
    master, other, _, replica = grid.build(WITNESSED_PAIR, "none")
    write(master, "old")
    with grid.network.holding(network.both(network.ways([replica.name], grid.others(replica)))):
        grid.kill(master)
        grid.revive(master)
        for words in (("MIGRATESLOTS", "SLOTSRANGE", SLOT, SLOT, "NODE"), ("SETSLOT", SLOT, "MIGRATING")):
            assert "may lack keys" in str(reply := master.ask("CLUSTER", *words, other.id)), reply
    grid.await_whole()
    assert read(grid.groups[0][0]) == b"old"


def no_witnesses(grid: Grid) -> None:
    """a pair without other masters cannot drop a copy: writes get -INDETERMINATE, then -NOREPLICAS"""
    master, replica = grid.build(LONE_PAIR)
    write(master, "backed")
    grid.kill(replica)
    assert is_error(reply := master.ask("SET", KEY, "uncertain"), "INDETERMINATE"), reply
    assert master.info("default")["cluster_replies_without_backup"] == "0"
    assert is_error(reply := master.ask("SET", OTHER_KEY, "refused"), "NOREPLICAS"), reply
    grid.revive(replica)
    write(master, "backed again")
    assert read(master, OTHER_KEY) is None, "a write that got -NOREPLICAS has happened"


@long
def answers_anyway(grid: Grid) -> None:
    """with `fail-on-indeterminate no`, writes that no backup has acknowledged are answered and counted"""
    grid.own_flags += ["--fail-on-indeterminate", "no"]
    master, replica = grid.build(LONE_PAIR)
    write(master, "backed")
    grid.kill(replica)
    for count in (1, 2):
        master.order("SET", KEY, count)
        until("INFO counts the reply", lambda: int(fact(master, "replies_without_backup")) >= count)
    assert read(master) == b"2"


@smoke
def waiting_read(grid: Grid) -> None:
    """a write waits for its backup, and so does a read that has seen it"""
    master, replica = grid.build(LONE_PAIR)
    write(master, "old")
    with master.connect() as writer, master.connect() as reader:
        with grid.network.holding(replication_of(master, replica)):
            writer.send_requests([("SET", KEY, "new")])
            reply: object = b"old"
            while reply == b"old":  # the write has not run yet
                reader.send_requests([("GET", KEY)])
                reply = reader.read() if select.select([reader.socket], [], [], QUIET_SECONDS)[0] else None
            assert reply is None or is_error(reply, "INDETERMINATE"), f"a read got {reply!r}, which no backup has"
            is_written = bool(select.select([writer.socket], [], [], 0)[0])
            assert not is_written or is_error(writer.read(), "INDETERMINATE"), "the write has not waited"
        if reply is None and not is_written:  # else this machine was so busy that the master gave up
            for client, wanted in ((writer, [b"OK"]), (reader, [b"new", b"old"])):
                assert (reply := client.read()) in wanted or is_error(reply, "INDETERMINATE"), reply
    assert read(master) == b"new"


@long
def config_set(grid: Grid) -> None:
    """CONFIG SET backup-count turns backups on and off under load"""
    master, _, _, replica = nodes = grid.build(WITNESSED_PAIR._replace(backups=0))
    writers = Writers(grid, [SLOT])

    def set_backups(count: int) -> None:
        for node in nodes:
            node.order("CONFIG", "SET", "backup-count", count)
        grid.backups = count
        grid.await_whole()
        writers.await_writes()

    set_backups(1)
    kill_with_unsent_writes(grid, master, replica)
    writers.check()
    grid.revive(master)
    set_backups(2)
    until("INFO tells of the missing backup", lambda: fact(replica, "backups_missing") == "1")
    set_backups(0)
    until("the group has no roster", lambda: (fact(replica, "backups_missing"), fact(replica, "roster")) == ("0", ""))
    with grid.network.holding(replication_of(replica, master)):
        writers.await_writes()
    writers.check()


def restart(grid: Grid, disk: str, is_orderly: bool) -> None:
    nodes = grid.build(Shape(3, [0, 0], 1), disk)
    writers = Writers(grid, [SLOT])
    for node in nodes:
        (node.stop if is_orderly else node.kill)()
    for node in reversed(nodes):
        grid.revive(node)
    grid.await_whole()
    writers.await_writes()
    writers.check()


@long
def all_stop(grid: Grid) -> None:
    """all nodes stop in good order and start again, with `appendfsync everysec`: no write is missing"""
    restart(grid, "everysec", is_orderly=True)


@long
def all_die(grid: Grid) -> None:
    """all nodes are killed under load and start again, with `appendfsync always`: no write is missing"""
    restart(grid, "always", is_orderly=False)


@long
def all_lose_data(grid: Grid) -> None:
    """all nodes are killed and start again with `appendfsync everysec`: none is sure of its data, but they go on"""
    nodes = grid.build(Shape(3, [0, 0], 1), "everysec")
    write(nodes[0], "before")
    for node in nodes:
        node.kill()
    for node in nodes:
        grid.revive(node)
    grid.await_whole()
    write(grid.groups[0][0], "after")


@long
def redis_replica(grid: Grid) -> None:
    """a replica of Redis follows the group through a failover, and never counts as a backup"""
    master, _, _, replica = grid.build(WITNESSED_PAIR)
    grid.flags += ["--cluster-replica-no-failover", "yes"]
    redis = grid.start_node(programs.program_of("redis"))
    for node in grid.nodes[:-1]:
        redis.order("CLUSTER", "MEET", "127.0.0.1", node.port)
    until("Redis follows the master", lambda: redis.ask("CLUSTER", "REPLICATE", master.id) == b"OK")
    writers = Writers(grid, [SLOT])
    grid.await_whole()
    kill_with_unsent_writes(grid, master, replica)
    writers.await_writes()
    grid.settle()
    until("INFO tells of the missing backup",
          lambda: (fact(replica, "backups_missing"), fact(replica, "roster")) == ("1", replica.id))
    writers.check()
    writers.stop()
    whole_ledger = ("LRANGE", ledger(SLOT), 0, -1)
    with redis.connect() as client:
        until("Redis has all writes",
              lambda: client.call_all([["READONLY"], whole_ledger])[1] == replica.ask(*whole_ledger))
    grid.kill(redis)
