"""Clusters. Whatever happens to nodes and slots, a reply is whole or an error."""
import concurrent.futures
import contextlib
import threading
from collections.abc import Iterator, Sequence
from typing import Any

from tests.harness import HOST, Client, Router, resp, until
from tests.harness.cluster import QUICK_FAILOVER, Node
from tests.harness.fixtures.maps import NO_MAPS, MapNode
from tests.harness.marks import smoke
from tests.harness.migrations import moves
from tests.harness.migrations.gate import Gate
from tests.harness.programs import redis_server
from tests.harness.requests import Request, lines, names, run, script
from tests.harness.slots import SLOTS, tag_of

from .fixture import CREATE, SearchFixture, begin_query, found, index_info, total
from .queries import CREATIONS, any_write, check

MOVING = [f"d:{tag_of(slot)}{n}" for slot in moves.SLOTS for n in range(4)]
KEYS = sorted(MOVING + names("d:", 60))
ALL_KEYS = ("FT.SEARCH", "i", "*", "NOCONTENT", "LIMIT", 0, 1000)
PASSING = ("TRYAGAIN", "CLUSTERDOWN", "LOADING")


def write(node: Node, requests: Sequence[Request]) -> None:
    with contextlib.closing(Router([node.port])) as router:
        for command, key, *rest in requests:
            assert not resp.is_error(reply := router.call(str(command), str(key), *rest)), reply


def with_index(fixture: SearchFixture, masters: int, followed: Sequence[int] = (), line: str = CREATE) -> list[MapNode]:
    nodes = fixture.cluster([NO_MAPS] * (masters + len(followed)), followed)
    nodes[0].order(*line.split())
    write(nodes[0], [("HSET", key, "n", n, "tag", f"all,t{n}") for n, key in enumerate(KEYS)])
    return nodes


def join(fixture: SearchFixture) -> Node:
    """A master without slots."""
    node = fixture.start_node()
    for other in fixture.present()[:-1]:
        node.order("CLUSTER", "MEET", HOST, other.port)
    fixture.settle()
    return node


def is_whole(reply: Any) -> bool:
    """False for an error that may pass. Any other reply fails the test."""
    if resp.is_error(reply, *PASSING):
        return False
    assert reply[0] == len(KEYS) and sorted(map(bytes.decode, reply[1:])) == KEYS, reply
    return True


def await_whole(*nodes: Node) -> None:
    for node in nodes:
        until(f"{node.name} answers", lambda: is_whole(node.ask(*ALL_KEYS)))


@contextlib.contextmanager
def searching(*nodes: Node) -> Iterator[None]:
    """A client of each node searches all the time."""
    def search(node: Node) -> None:
        with node.client() as client:
            while not ends.wait(0.005):
                is_whole(client.call(*ALL_KEYS, "TIMEOUT", 0))

    ends = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        tasks = [pool.submit(search, node) for node in nodes]
        try:
            yield
        finally:
            ends.set()
        for task in tasks:
            task.result()
    await_whole(*nodes)


@smoke
def test_cluster_model(fixture: SearchFixture) -> None:
    """each node answers random queries for the keys of all masters, on links that it keeps"""
    nodes = fixture.cluster([NO_MAPS] * 4, followed=[0])
    clients = [fixture.connect(node) for node in nodes]
    clients[1].ok(*CREATIONS)
    nodes[0].await_replica(0)
    for client in clients * fixture.options.laps:
        write(nodes[0], [any_write(fixture.chance, index, f"{index}:{fixture.chance.randrange(40)}")
                         for index in "hj" * 20])
        check(fixture.chance, client, *clients[:3], count=20)
    assert clients[2].text("CLIENT LIST").count("cmd=ft._node") == 3


@smoke
def test_cluster_commands(fixture: SearchFixture) -> None:
    """definitions spread, counts and tags are those of all masters, DD reaches all, and transactions are refused"""
    one, other = map(fixture.connect, with_index(fixture, 2))
    assert int(index_info(other)["num_docs"]) == len(KEYS)
    assert other.call("FT.TAGVALS", "i", "tag") == sorted(map(str.encode, ["all", *names("t", len(KEYS))]))
    script(other, f"""
        {CREATE} -> Index already exists
        FT.ALTER i SCHEMA ADD n AS rank NUMERIC -> OK
        FT.ALIASADD live i -> OK""")
    script(one, f"""
        FT.SEARCH live * FILTER rank 10 59 SORTBY rank LIMIT 5 2 NOCONTENT -> [50 {KEYS[15]} {KEYS[16]}]
        FT.SEARCH live ( -> Syntax error*
        FT.SEARCH none * -> none: no such index
        EVAL return(redis.call('FT.SEARCH','i','*')) 0 -> *not supported*
        FT._NODE READ \x01garbage -> ERR*malformed""")
    replies = one.call_all(lines("MULTI; FT.SEARCH i *; FT.DROPINDEX i; EXEC"))[-1]
    assert all("not supported" in reply for reply in replies), replies
    large = b"x" * (5 << 20)  # no socket takes it at once
    run(one, [("HSET", MOVING[0], "large", large)])
    assert other.call("FT.SEARCH", "i", "*", "INKEYS", 2, MOVING[0], large, "RETURN", 1, "large")[2][1] == large
    one.ok("FT.DROPINDEX i DD")
    script(other, f"DBSIZE -> 0 \n FT._LIST -> [] \n {CREATE} -> OK \n FLUSHALL -> OK")
    script(one, f"DBSIZE -> 0 \n FLUSHALL -> OK \n FT._LIST -> [] \n {CREATE} -> OK")


def test_cluster_definitions_at_once(fixture: SearchFixture) -> None:
    """all masters change indexes at once beside queries, and end with the same definitions"""
    def define(node: Node) -> None:
        with node.client() as client:
            for n in range(4 * fixture.options.laps):
                client.call_all(lines(f"FT.CREATE k{n % 3} PREFIX 1 {node.name} SCHEMA n NUMERIC; FT.ALIASUPDATE k i;"
                                      f"FT.DROPINDEX k{(n + 1) % 3}; FT.ALTER i SCHEMA ADD {node.name}{n} TAG"))

    def definitions(client: Client) -> str:
        infos = [index_info(client, name.decode()) for name in client.call("FT._LIST")]
        return str([(info["index_definition"], info["attributes"]) for info in infos])

    nodes = with_index(fixture, 3)
    with searching(nodes[0]), concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(define, nodes))
    assert len({definitions(fixture.connect(node)) for node in nodes}) == 1


def test_atomic_migration(fixture: SearchFixture) -> None:
    """slots migrate to a new master, which pulls the index, and back; keys that are on both nodes count once"""
    fixture.flags += ["--cluster-allow-replica-migration", "no"]
    source, other = with_index(fixture, 2, line=CREATE.replace("SCHEMA", "SKIPINITIALSCAN SCHEMA"))
    target = join(fixture)
    with searching(source, other):
        moves.move(fixture, source, target)
    gate = Gate(fixture, other)
    with searching(source, other, target):
        gate.close_at("SNAPSHOT-EOF")
        moves.begin(target, other)
        gate.wait()
        until("the keys are on both nodes", lambda: moves.keys_in_slots(other) == len(MOVING))
        await_whole(source)
        gate.open()
        moves.await_end(fixture, target, b"success")
        for _ in range(fixture.options.laps - 1):
            moves.move(fixture, other, source)
            moves.move(fixture, source, other)
    fixture.connect(source).ok("FT.ALTER i SCHEMA ADD n AS rank NUMERIC")
    fixture.connect(target).expect("FT.SEARCH i * SORTBY rank LIMIT 0 1 NOCONTENT", f"[{len(KEYS)} {KEYS[0]}]")


def test_migration_by_keys(fixture: SearchFixture) -> None:
    """between any two steps of a migration by MIGRATE all keys are found, also at a master without slots"""
    source, other = with_index(fixture, 2)
    target = join(fixture)
    for slot in moves.SLOTS[:2]:
        with searching(other):
            target.order("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
            source.order("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
        for key in source.ask("CLUSTER", "GETKEYSINSLOT", slot, 100):
            for option in ("COPY", "REPLACE"):
                source.order("MIGRATE", HOST, target.port, key, 0, 60_000, option)
                await_whole(source, other, target)
        with searching(source, other, target):
            for node in (target, source):
                node.order("CLUSTER", "SETSLOT", slot, "NODE", target.id)
            fixture.settle()


def test_failovers(fixture: SearchFixture) -> None:
    """replies stay whole through a failover by command, the death of a master, and its return with old definitions"""
    first, other, second = with_index(fixture, 2, followed=[0])
    with searching(first, other, second):
        fixture.fail_over(second)
    second.order("SAVE")
    with searching(first, other):
        fixture.kill(second)
        assert resp.is_error(reply := other.ask(*ALL_KEYS, "TIMEOUT", 100), "Timeout", *PASSING), reply
        first.order("CLUSTER", "FAILOVER", "TAKEOVER")
        await_whole(other)
    other.order("FT.DROPINDEX", "i")
    fixture.revive(second)
    until("the old master knows of the drop", lambda: second.ask("FT._LIST") == [])
    assert other.ask("FT._LIST") == []


def test_paused_master(fixture: SearchFixture) -> None:
    """a query waits for a paused master until its timeout, a failover, or the stop of its own server"""
    master, other, replica = with_index(fixture, 2, followed=[0])
    master.await_replica(0)
    waiting, *crowd = (fixture.connect(other) for _ in range(41))
    with fixture.paused(master):
        for client in crowd:
            client.send_requests([ALL_KEYS])
        until("all have asked", lambda: other.text("CLIENT", "LIST").count("cmd=ft.search") == len(crowd))
    for client in crowd:
        with client:
            is_whole(client.read())
    until("only 32 links stay", lambda: master.text("CLIENT", "LIST").count("cmd=ft._node") <= 32)
    with fixture.paused(master):
        assert resp.is_error(reply := other.ask(*ALL_KEYS, "TIMEOUT", 20), "Timeout", *PASSING), reply
        waiting.send_requests([ALL_KEYS])
        replica.order("CLUSTER", "FAILOVER", "TAKEOVER")
        is_whole(waiting.read())
        await_whole(other)
    fixture.settle()
    with fixture.paused(replica):
        fixture.endings.enter_context(begin_query(other, ALL_KEYS))
        other.terminate()
        fixture.kill(other)


def test_replaced_master(fixture: SearchFixture) -> None:
    """a master that was voted out during a pause answers no query from its old keys"""
    fixture.flags += QUICK_FAILOVER
    master, other, _, replica = with_index(fixture, 3, followed=[0])
    master.await_replica(0)
    stale = fixture.connect(master)
    with fixture.paused(master):
        with searching(other):
            until("the replica has taken over", replica.is_master)
        until("it takes a write", lambda: replica.ask("HSET", MOVING[0], "tag", "new") == 0)
        stale.send_requests(lines("FT.SEARCH i @tag:{new} LIMIT 0 0"))
    assert (reply := stale.read()) == [1] or resp.is_error(reply, *PASSING), reply


def test_uncovered_slot(fixture: SearchFixture) -> None:
    """a cluster that serves without all slots answers no query"""
    fixture.flags += ["--cluster-require-full-coverage", "no"]
    one, other = with_index(fixture, 2)
    other.order("CLUSTER", "DELSLOTS", SLOTS - 1)
    assert (reply := one.ask(*ALL_KEYS)) == f"TRYAGAIN no master has answered for slot {SLOTS - 1}", reply


def test_cluster_users(fixture: SearchFixture) -> None:
    """nodes log in as masteruser, which needs FT._NODE and all keys; the client's user is checked where it asks"""
    node, peer = with_index(fixture, 2)
    one, other = fixture.connect(node), fixture.connect(peer)
    one.ok("CONFIG SET masteruser node masterauth pw", "ACL SETUSER app on >pw +@search ~d:*")
    app = node.client("app")
    for rules, refusal in (("off", "WRONGPASS"), ("on >pw ~*", "NOPERM"), ("+ft._node resetkeys ~d:*", "NOPERM")):
        other.ok(f"ACL SETUSER node {rules}")
        app.expect("FT.SEARCH i *", f"ERR the master {peer.address} has replied {refusal}*")
    other.ok("ACL SETUSER node ~*")
    assert found(app) == KEYS
    other.expect("CLIENT KILL USER node", "?")
    assert total(app) == len(KEYS)
    script(app, "FT._NODE READ x -> NOPERM* \n FT._NODE WRITE x -> NOPERM* \n FT.DROPINDEX i DD -> OK")


def test_redis_master(fixture: SearchFixture) -> None:
    """beside a master of another make no index is made, and the error names that master"""
    fixture.programs = [fixture.binary, redis_server()]
    node, other = fixture.form_groups([range(100), range(100, SLOTS)], [])
    for line in (CREATE, "FT.SEARCH i *"):
        fixture.connect(node).expect(line, f"ERR the master {other.address} cannot search*")
    assert "name=i" not in node.text("INFO", "search")
