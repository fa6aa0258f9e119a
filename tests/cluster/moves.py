"""Scenarios in which whole slots move, by CLUSTER MIGRATESLOTS."""
import itertools
import threading
import time

from tests.harness import resp, until
from tests.harness.cluster import QUICK_FAILOVER, Cluster, Node, router_of
from tests.harness.marks import long, smoke
from tests.harness.migrations.gate import Gate
from tests.harness.migrations.moves import SLOTS, await_end, begin, is_idle, keys_in_slots, move, owns
from tests.harness.slots import tag_of

from . import traffic

FILLERS = 2000  # keys in one slot, so that the walk takes many slices
STEPS = ["SNAPSHOT-EOF", "PAUSED", "REQUEST-FAILOVER", "FAILOVER-GRANTED", "RELEASED"]
# Values with more than their members: each command, and one that reads what it has made.
FIELD_DEADLINES = [("HSETEX @h PXAT 33000000000000 FIELDS 1 a 1", "HPEXPIRETIME @h FIELDS 1 a"),
                   ("XGROUP CREATE @x readers 0 MKSTREAM", "XPENDING @x readers")]
ONLY_COBNUT = [("SADD @s a", "SCARD @s"), ("SPEXPIREAT @s 33000000000000 MEMBERS 1 a", "SPEXPIRETIME @s MEMBERS 1 a"),
               ("STICK @s", "BLESS GET @s")]


class Counter(threading.Thread):
    """INCR and RPUSH without a pause. A change that came twice or never shows in the next reply."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(daemon=True)
        self.router = router_of(cluster)
        self.stopped = False
        self.wrong = ""
        cluster.endings.callback(setattr, self, "stopped", True)
        self.start()

    def run(self) -> None:
        for count in itertools.count(1):
            for slot in SLOTS:
                for words in (("INCR", f"{tag_of(slot)}count"), ("RPUSH", f"{tag_of(slot)}list", "x")):
                    if (reply := self.router.call(*words)) != count:
                        self.wrong = f"{words} gave {reply!r}, and not {count}"
                    if self.stopped or self.wrong:
                        return

    def check(self) -> None:
        self.stopped = True
        self.join()
        assert not self.wrong, self.wrong


def there_and_back(cluster: Cluster, first: Node, second: Node, values: list[tuple[str, str]]) -> None:
    stock = traffic.Stock(cluster)
    with first.connect() as client:
        client.call_all([("SET", f"{tag_of(5)}filler:{n}", n) for n in range(FILLERS)])
    lines = [[line.replace("@", tag_of(1)).split() for line in pair] for pair in values]
    replies = [[first.ask(*words) for words in pair][1] for pair in lines]
    assert not any(isinstance(reply, resp.Error) for reply in replies), replies
    counter = Counter(cluster)
    for source, target in [(first, second), (second, first)] * 2:
        move(cluster, source, target)
        assert [target.ask(*pair[1]) for pair in lines] == replies
        assert len(target.ask("KEYS", "*filler:*")) == FILLERS
        stock.check()
    counter.check()


def check_errors(source: Node, target: Node) -> None:
    for node, line, error in [
            (source, "MIGRATESLOTS SLOTSRANGE 0 1", "syntax error"),
            (source, "MIGRATESLOTS SLOTSRANGE 0 1 2", "No end slot"),
            (source, f"MIGRATESLOTS SLOTSRANGE 0 16384 NODE {target.id}", "out of range slot"),
            (source, f"MIGRATESLOTS SLOTSRANGE 2 1 NODE {target.id}", "is greater than end slot"),
            (source, f"MIGRATESLOTS SLOTSRANGE 0 5 5 6 NODE {target.id}", "overlap"),
            (source, f"MIGRATESLOTS SLOTSRANGE 9000 9001 NODE {target.id}", "not served by this node"),
            (source, f"MIGRATESLOTS SLOTSRANGE 0 1 NODE {source.id}", "can not be this node"),
            (source, f"MIGRATESLOTS SLOTSRANGE 0 1 NODE {'f' * 40}", "Unknown node name"),
            (source, "CANCELSLOTMIGRATIONS", "No migrations ongoing"),
            (target, "SYNCSLOTS PAUSED", "slot migration clients"),
            (target, f"SYNCSLOTS ESTABLISH SOURCE {source.id} NAME x SLOTSRANGE 0 1", "40 hex digits"),
            (target, f"SYNCSLOTS ESTABLISH SOURCE {source.id} NAME {'a' * 40} SLOTSRANGE 9000 9000", "ownership")]:
        reply = node.ask("CLUSTER", *line.split())
        assert isinstance(reply, resp.Error) and error in reply, f"CLUSTER {line}: {reply!r}"


def check_hidden(cluster: Cluster, gate: Gate, source: Node, target: Node, replica: Node) -> None:
    """The target and its replica show no key of a move, and drop all when it ends early."""
    keys = target.ask("DBSIZE")
    assert keys == 1
    for state, node, words in [(b"cancelled", source, ["CLUSTER", "CANCELSLOTMIGRATIONS"]),
                               (b"failed", target, ["FLUSHALL"])]:
        gate.close_at("SNAPSHOT-EOF")
        begin(source, target)
        gate.wait()
        for copy in (target, replica):
            until(f"{copy.name} has the keys", lambda: keys_in_slots(copy) == keys_in_slots(source))
            assert copy.ask("DBSIZE") == len(copy.ask("KEYS", "*")) == keys
            assert copy.ask("SCAN", 0, "MATCH", "*filler*", "COUNT", 100_000)[1] == []
            assert copy.ask("RANDOMKEY") == copy.ask("KEYS", "*")[0]
        assert source.info("cluster")["cluster_moves_active"] == target.info("cluster")["cluster_moves_active"] == "1"
        node.order(*words)
        until("the source or the target has given up", lambda: is_idle(node))
        gate.open()
        await_end(cluster, source, state)
        until("the keys are dropped", lambda: keys_in_slots(target) + keys_in_slots(replica) == 0)


def check_expiry(cluster: Cluster, gate: Gate, source: Node, target: Node) -> None:
    """A key expires at the target while the change that saves it is on its way."""
    key = tag_of(2) + "saved"
    source.order("SET", key, "value", "PX", 500)
    gate.close_at("SNAPSHOT-EOF")
    begin(source, target)
    gate.wait()
    until("the key has expired at the target, or is on no node",
          lambda: source.ask("PERSIST", key) == 0 and keys_in_slots(target) == keys_in_slots(source) - source.ask(
              "EXISTS", key))
    value = source.ask("GET", key)
    gate.open()
    await_end(cluster, source, b"success")
    assert target.ask("GET", key) == value


@smoke
def move_slots(cluster: Cluster) -> None:
    """CLUSTER MIGRATESLOTS there and back under load; errors, hidden keys, replicas, a cancel and a flush"""
    cluster.flags += ["--enable-debug-command", "yes"]
    target, source, _, replica = cluster.form(replicas=1)
    check_errors(target, source)
    there_and_back(cluster, target, source, FIELD_DEADLINES + ONLY_COBNUT)
    until("the replica has the keys", lambda: replica.ask("DEBUG", "DIGEST") == target.ask("DEBUG", "DIGEST"))
    move(cluster, target, source)
    target.order("SET", tag_of(100) + "own", 1)
    until("the replica has dropped the keys", lambda: replica.ask("DBSIZE") == 1 and keys_in_slots(replica) == 0)
    gate = Gate(cluster, target)
    check_hidden(cluster, gate, source, target, replica)
    check_expiry(cluster, gate, source, target)


@long
def move_valkey(cluster: Cluster) -> None:
    """CLUSTER MIGRATESLOTS there and back between Cobnut and Valkey 9, each with a replica of the other program"""
    first, second, _, *replicas = cluster.form(replicas=2)
    assert first.is_cobnut != second.is_cobnut, "name Cobnut and Valkey 9 with --servers"
    there_and_back(cluster, first, second, FIELD_DEADLINES)
    for master, replica in zip((first, second), replicas):
        until(f"{replica.name} has the keys of its master", lambda: replica.ask("DBSIZE") == master.ask("DBSIZE"))


def kill_amid_moves(cluster: Cluster, steps: list[str], fails_over: bool) -> str:
    """At each step the source dies, and in another move the target. No answered write may be lost."""
    nodes = cluster.form(replicas=2 if fails_over else 0)
    groups = [nodes[0::3], nodes[1::3]]
    gates = {node: Gate(cluster, node) for group in groups for node in group}
    stock = traffic.Stock(cluster)
    outages, moved = [], 0
    with traffic.running(router_of(cluster)) as (load,):
        for step, kills_source in itertools.product(steps, (True, False)):
            masters = [next(filter(Node.is_master, group)) for group in groups]
            source, target = masters if owns(masters[0]) else masters[::-1]
            victim = source if kills_source else target
            group = groups[masters.index(victim)]
            gates[target].close_at(step)
            begin(source, target)
            gates[target].wait()
            killed = time.monotonic()
            cluster.kill(victim)
            gates[target].open(passes=kills_source)
            if fails_over:
                until("a replica has taken over", next(node for node in group if node != victim).is_master)
            cluster.revive(victim)
            cluster.settle()
            until("the move has ended", lambda: all(map(is_idle, cluster.present())))
            until("the slots are served", lambda: not isinstance(router_of(cluster).call("GET", tag_of(0)),
                                                                 resp.Error))
            cluster.settle()
            load.await_round()
            outages.append(traffic.Outage(range(0), killed, killed, killed, time.monotonic()))
            owner = next(group for group in groups if any(map(owns, group)))
            moved += target in owner
            until("only one group has the keys",
                  lambda: not any(keys_in_slots(node) for group in groups if group != owner for node in group))
            stock.check()
    return f"{moved} of {len(outages)} moves were completed; {load.check(outages)}"


def move_granted(cluster: Cluster) -> str:
    """the source is killed when it has granted the slots, then the target; both start again from their logs"""
    cluster.flags += ["--appendonly", "yes", "--appendfsync", "always"]
    return kill_amid_moves(cluster, ["FAILOVER-GRANTED"], fails_over=False)


@long
def move_restarts(cluster: Cluster) -> str:
    """the source or the target is killed at each step of a move, and starts again from its log"""
    cluster.flags += ["--appendonly", "yes", "--appendfsync", "always"]
    return kill_amid_moves(cluster, STEPS, fails_over=False)


@long
def move_failovers(cluster: Cluster) -> str:
    """with backup-count 1, the source or the target is killed at each step of a move, and a replica takes over"""
    cluster.flags += QUICK_FAILOVER + ["--backup-count", "1"]
    return kill_amid_moves(cluster, STEPS, fails_over=True)
