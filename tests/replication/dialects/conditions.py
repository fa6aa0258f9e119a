"""Digests, NX and XX of HSETEX, and CL.THROTTLE through the log and replicas."""
from concurrent.futures import ThreadPoolExecutor

from tests.harness import Server, resp

from .fixture import LOSSY, PeerFixture, assert_equal, assert_failures, catch_up, do, flags_of, version_of

OF_V, OF_123 = "f7042be43fb80714", "404a763b3f4c8c9a"
# Requests with their replies. Each condition holds once and fails once.
DIGESTS: list[tuple[str, object]] = [
    ("MSET a v b v c v d v e v f v g v h v", b"OK"),
    (f"SET a new IFDEQ {OF_V} EX 5000", b"OK"), (f"SET b new IFDEQ {OF_123}", None),
    (f"SET c new IFDNE {OF_123} GET", b"v"), (f"SET d new IFDNE {OF_V}", None),
    (f"DELEX e IFDEQ {OF_V}", 1), (f"DELEX f IFDEQ {OF_123}", 0),
    (f"DELEX g IFDNE {OF_123}", 1), (f"DELEX h IFDNE {OF_V}", 0),
]
HASHES: list[tuple[str, object]] = [
    ("HSETEX hash NX EX 5000 FIELDS 1 a 1", 1), ("HSETEX hash NX FIELDS 1 b 2", 0),
    ("HSETEX hash XX KEEPTTL FIELDS 2 a 3 c 4", 1), ("HSETEX absent XX FIELDS 1 a 1", 0),
]
THROTTLE = "CL.THROTTLE limiter 99 1 3600"


def expect(server: Server, steps: list[tuple[str, object]]) -> None:
    for line, wanted in steps:
        reply = server.ask(*line.split())
        assert reply == wanted, f"{line} at {server.name}: {reply!r}"


def comparisons_of_a_master(fixture: PeerFixture) -> None:
    """A replica does not compare again, and takes no operand for an option."""
    replica, send = fixture.replica_of_script()
    send([[*line.split()] for line in ("MSET a 0 b 0 c 0", "SET a 1 IFEQ 0 XX", "SET b 2 IFNE ifdeq KEEPTTL",
                                       f"SET c 3 IFDEQ {OF_V} IFDEQ {OF_123}")])
    assert replica.ask("MGET", "a", "b", "c") == [b"1", b"2", b"3"]
    assert_failures(replica, 0)


def one_limit_for_all(fixture: PeerFixture) -> None:
    """Clients of several threads, transactions and scripts get each token once. @throttle allows the command."""
    server = fixture.start("server")
    do(server, "ACL SETUSER app on >pw +@throttle +@transaction +eval ~limiter %W~blind")
    words = THROTTLE.split()

    def take(_: int) -> list[list[int]]:
        with server.connect() as client:
            assert client.call("AUTH", "app", "pw") == b"OK"
            assert client.call("CL.THROTTLE", "blind", 1, 1, 1).startswith("NOPERM")
            return [reply for _ in range(15) for reply in (
                client.call(*words), client.call_all([["MULTI"], words, ["EXEC"]])[2][0],
                client.call("EVAL", "return redis.call(unpack(ARGV))", 0, *words))]

    with ThreadPoolExecutor(4) as pool:
        replies = [reply for taken in pool.map(take, range(4)) for reply in taken]
    assert sorted(left for is_limited, _, left, *_ in replies if not is_limited) == list(range(100))


def conditions_to_peer(fixture: PeerFixture, program: str) -> None:
    """Replicas get the outcome, whether or not they have the command. So does the log."""
    if version_of(program) < (7,):
        return
    master = fixture.start("master", flags=f"--appendonly yes --appendfsync always {LOSSY}")
    own, real = fixture.start("own", master=master.port), fixture.start("real", program, master=master.port)
    catch_up(master, own, real)
    expect(master, [*DIGESTS, *HASHES, (f"{THROTTLE} 100", [0, 100, 0, -1, 360_000])])
    catch_up(master, own, real)
    assert_equal(master, real, "the requests")
    assert "CRITICAL" not in real.log()
    assert_failures(own, 0)
    do(own, "REPLICAOF NO ONE")
    master.kill()
    master.start()
    assert_equal(master, own, "a restart")
    for server in (master, own):
        assert server.ask(*THROTTLE.split())[:3] == [1, 100, 0]


def conditions_from_peer(fixture: PeerFixture, program: str) -> None:
    """A real master gives the same replies to what it knows, and its replica logs the outcome."""
    master = fixture.start("master", program)
    has_xx = not isinstance(master.ask(*HASHES[-1][0].split()), resp.Error)
    steps = (DIGESTS if "digest" in flags_of(master) else []) + (HASHES if has_xx else [])
    if not steps:
        return
    replica = fixture.start("replica", flags="--appendonly yes")
    do(replica, f"REPLICAOF 127.0.0.1 {master.port}")
    catch_up(master, replica)
    expect(master, steps)
    catch_up(master, replica)
    assert_failures(replica, 0)
    do(replica, "REPLICAOF NO ONE")
    replica.stop()
    replica.start()
    assert_equal(master, replica, "a restart")


ONCE = [comparisons_of_a_master, one_limit_for_all]
FOR_EACH_PEER = [conditions_to_peer, conditions_from_peer]
