"""The database is down, hangs or lags."""
import itertools
import pathlib
import threading
import time

from tests.harness import until
from tests.harness.fixtures.follow import SHORT, pass_bound
from tests.harness.fixtures.host_pairs import MIRRORS, Pair, await_refusal, await_rows
from tests.harness.fixtures.maps import DURABLE
from tests.harness.fixtures.stores import MAP, StoreNode, follow as replica_of, map_of
from tests.harness.marks import long
from tests.harness.preload import set_passed_seconds
from tests.harness.relay import Link, Pipe, Relay
from tests.harness.resp import is_error
from tests.harness.values import await_sync

from .ages import KEEPS_AGE, STEADY_SEARCH, await_logged_age, deliver_sync, steady_prices
from .clusters import two_mirrors
from .fixture import COUNT, MIRROR, MirrorFixture
from .rules import await_whole

HOUR = 3600  # seconds


def check_serves(node: StoreNode, down_since: float) -> None:
    """No commit after the outage began can be known."""
    node.await_store(mirror_serving=1)
    steady_prices(node.ask(*STEADY_SEARCH))
    least_ms = int(1000 * (time.monotonic() - down_since))
    assert node.store()["mirror-age-ms"] >= least_ms, node.store()


def stop_database(fixture: MirrorFixture) -> float:
    fixture.items.server.kill()
    return time.monotonic()


def test_restart_without_database(fixture: MirrorFixture) -> None:
    """after a stop or a kill, queries work while the database is down, unless the machine has rebooted"""
    fixture.create()
    clock = fixture.clock()
    node = fixture.mirror("", *DURABLE)
    await_whole(node)
    await_logged_age(node)
    down_since = stop_database(fixture)
    for end, step_seconds in ((node.terminate, 0), (node.kill, -HOUR)):
        clock.set(step_seconds)  # A clock that is set back must not make the rows younger.
        node.restart(end).close()
        check_serves(node, down_since)
    node.kill()
    set_passed_seconds(clock, -HOUR)
    node.restart(node.kill).close()
    assert is_error(reply := node.ask(*COUNT.split(), "TIMEOUT", 1000), "STORE"), reply


def test_old_without_database(fixture: MirrorFixture) -> None:
    """the time in which the server was down counts towards max-stale"""
    fixture.create()
    node = fixture.mirror(SHORT, *DURABLE)
    await_whole(node)
    await_logged_age(node)
    node.kill()
    stop_database(fixture)
    pass_bound()
    node.restart(node.kill).close()
    assert is_error(reply := node.ask(*COUNT.split(), "TIMEOUT", 1000), "STORE"), reply
    assert node.store()["mirror-age-ms"] is not None, node.store()


def test_failover_without_database(fixture: MirrorFixture) -> None:
    """a replica serves after its promotion while the database is down, by its machine's clock or by its own reading"""
    def note(pipe: Pipe, data: bytes) -> None:
        if b"clock_timestamp" in data:
            asking.add(pipe.link)
        elif pipe.link in asking and not pipe.is_from_caller and b"COMMIT" in data:
            is_answered.set()

    asking: set[Link] = set()
    items, relay, is_answered = fixture.create(), Relay(), threading.Event()
    fixture.endings.callback(relay.close)
    items.fields = items.fields.replace(f"port={items.server.port}", f"port={relay.listen(items.server.port)}")
    node = fixture.mirror("", *DURABLE)
    await_whole(node)
    await_logged_age(node)
    set_passed_seconds(fixture.clock(), -HOUR)  # Its clocks are behind, as those of another machine may be.
    with relay.watching(note):
        far = replica_of(fixture, node, *KEEPS_AGE)
        until("the far replica has read the database's clock", is_answered.is_set)
    fixture.environment = {}
    near = replica_of(fixture, node, *KEEPS_AGE)
    down_since = stop_database(fixture)
    node.kill()
    for replica in (near, far):
        replica.order("REPLICAOF", "NO", "ONE")
        check_serves(replica, down_since)


def test_cluster_without_database(fixture: MirrorFixture) -> None:
    """in a cluster, queries work after a failover and after a restart while the database is down"""
    fixture.create()
    fixture.flags += DURABLE
    fixture.mirror_in_cluster()
    first, second, replica = fixture.mirrors
    for node in (first, second):
        await_whole(node)
        await_logged_age(node)
    for node in (first, second):
        deliver_sync(node)
    await_sync(first, replica)
    down_since = stop_database(fixture)
    fixture.fail_over(replica)
    check_serves(replica, down_since)
    second.restart(second.kill).close()
    fixture.settle()
    check_serves(second, down_since)


def test_age_after_lost_slot(fixture: MirrorFixture) -> None:
    """a master logs its age anew once a slot has left, so it serves after a restart while the database is down"""
    def logged_ages() -> int:
        return sum(path.read_bytes().count(b"mirror:m:") for path in pathlib.Path(source.folder).glob("log/*.log*"))

    fixture.flags += DURABLE
    source, target = two_mirrors(fixture, "max-stale 1h")
    await_logged_age(source)
    before = logged_ages()
    slot = next(slot for slot in itertools.count() if source.ask("CLUSTER", "COUNTKEYSINSLOT", slot) == 0)
    target.order("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
    source.order("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
    for node in (target, source):
        node.order("CLUSTER", "SETSLOT", slot, "NODE", target.id)
    until("the AOF has the removal of the age, and a new one", lambda: logged_ages() >= before + 2)
    down_since = stop_database(fixture)
    source.restart(source.kill).close()
    fixture.settle()
    check_serves(source, down_since)


@long
def test_hanging_primary(fixture: MirrorFixture) -> None:
    """after one connection to a primary has timed out, no idle one is asked any more"""
    def note(pipe: Pipe, data: bytes) -> None:
        if b"replication\0database" in data or b"SHOW transaction_read_only" in data:
            of_stream.add(pipe.link)
        if not hangs.is_set():
            opened.add(pipe.link)
        elif pipe.is_from_caller and not data.startswith(b"X"):  # X ends a session.
            asked.add(pipe.link)

    opened: set[Link] = set()
    of_stream: set[Link] = set()
    asked: set[Link] = set()
    pair, relay, hangs = Pair(fixture, fixture.database("postgres")), Relay(), threading.Event()
    fixture.endings.callback(relay.close)
    pair.publish()
    port = pair.first.server.port
    source = pair.texts.replace(f"port={port},", f"port={relay.listen(port)},")
    with relay.watching(note):
        node, _ = fixture.serve_maps(map_of(source, f"{MIRRORS} max-stale 1h"))
        await_whole(node)
        with relay.holding():
            hangs.set()
            pair.set_read_only(pair.second, False)
            until("it has the rows of the new primary", lambda: node.ask("GET", "m:1") == b"200", 120)
    assert opened - of_stream and not asked & (opened - of_stream), (opened, of_stream, asked)


def test_read_only_mysql(fixture: MirrorFixture) -> None:
    """a read-only MariaDB may lag, so its mirror grows old and loads fail, unless the address allows a replica"""
    database = fixture.database("mysql")
    database.put({"1": 100})
    source = f"{database.source} table texts columns id,body"
    maps = map_of(source, f"{MIRRORS} max-stale 3s store-absent-ttl 0")
    running, _ = fixture.serve_maps(maps)
    await_rows(running, b"100")
    database.sql("SET GLOBAL read_only = on")
    nodes = [running, fixture.serve_maps(maps)[0]]
    for node in nodes:
        await_refusal(node, "may be a replica with old rows")
        node.await_store(mirror_serving=0)
    await_rows(fixture.serve_maps(map_of(source.replace("tls=no", "tls=no&replica=yes"), MIRROR))[0], b"100")
    database.sql("SET GLOBAL read_only = off")
    for node in nodes:
        await_rows(node, b"100")
