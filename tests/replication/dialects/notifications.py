"""The notification classes of Redis 8.8: subkeys, overwritten values and changed types."""
import random
from collections.abc import Sequence
from itertools import zip_longest
from unittest import SkipTest

from tests.harness import Client, Server, resp, until

from .fixture import PeerFixture, catch_up, do

OPTION = "notify-keyspace-events"
KEYS = [b"a", b"b", b"", b"line\nbreak", b"1:x|y,\x00\xff"]
FIELDS = [b"f", b"7", b"", b"fields", b"nx", b"2:g,\n|\x00\xfe", b"long" * 20]
TIMES = [1, 33_000_000_000_000, 33_000_000_001_000]  # Unix times in ms: one in the past, and two far ahead
ON_FIELDS = """HSET K F 1|HSET K F 1 F 2 F 3|HMSET K F 1 F x|HSETNX K F 1|HINCRBY K F 1|HINCRBYFLOAT K F 1|HDEL K F F F
HGETDEL K FIELDS 2 F F|HPERSIST K FIELDS 3 F F F|HPEXPIREAT K T FIELDS 3 F F F|HPEXPIREAT K T C FIELDS 3 F F F
HPEXPIREAT K T FIELDS 2 F F C|HGETEX K PXAT T FIELDS 2 F F|HGETEX K FIELDS 2 F F PERSIST|HGETEX K FIELDS 1 F
HSETEX K PXAT T FIELDS 2 F 1 F 2|HSETEX K FIELDS 2 F 1 F 2 PXAT T|HSETEX K FXX KEEPTTL FIELDS 1 F 1
HSETEX K FIELDS 9 F 1|HPEXPIREAT K T FIELDS -1 F|DEL K"""
ON_KEYS = """SET K 1|SET K 2 XX GET|SET K 1 PXAT T|GETSET K 1|MSET K 1 K 2 K 3|APPEND K 1|INCR K|RPUSH K 1|SADD K 1
ZADD K 1 1|HSET K F 1|DEL K|RENAME K K|COPY K K REPLACE|COPY K K DB 1 REPLACE|RESTORE K 0 P REPLACE|SUNIONSTORE K K
SINTERSTORE K K|SDIFFSTORE K K|ZUNIONSTORE K 1 K|ZINTERSTORE K 1 K|ZDIFFSTORE K 1 K|ZRANGESTORE K K 0 -1
SORT K ALPHA STORE K|BITOP NOT K K"""


class Listener:
    def __init__(self, fixture: PeerFixture, server: Server) -> None:
        self.subscriber, self.client = fixture.connect(server), fixture.connect(server)
        self.subscriber.call("PSUBSCRIBE", "*")
        self.mark = server.address.encode()  # a replica gets the marks of its master too

    def heard(self) -> list[tuple[bytes, bytes]]:
        """The channels and messages since the last call."""
        self.client.call("PUBLISH", "mark", self.mark)
        messages = iter(lambda: tuple(self.subscriber.read()[2:]), (b"mark", self.mark))
        return [(channel, message) for channel, message in messages if channel != b"mark"]

    def after(self, *requests: str) -> list[str]:
        for line in requests:
            self.client.call(*line.split())
        return [(channel + b" " + message).decode() for channel, message in self.heard()]


def random_request(rng: random.Random, forms: str, payload: bytes) -> list[object]:
    choices: dict[str, Sequence[object]] = {"K": KEYS, "F": FIELDS, "T": TIMES, "C": ["NX", "XX", "GT", "LT"],
                                            "P": [payload]}
    return [rng.choice(choices.get(word, [word])) for word in rng.choice(forms.replace("\n", "|").split("|")).split()]


def run_in_some_way(client: Client, request: list[object], way: int) -> None:
    if way == 0:
        client.call_all([["MULTI"], request, ["EXEC"]])
    elif way == 1:
        client.call("EVAL", "return redis.pcall(unpack(ARGV))", 0, *request)
    else:
        client.call(*request)


def start_redis_88(fixture: PeerFixture, program: str, name: str, master: int = 0) -> Server:
    server = fixture.start(name, program, master=master)
    if isinstance(server.ask("CONFIG", "SET", OPTION, "T"), resp.Error):
        raise SkipTest("it lacks the class T")
    return server


def subkey_events(fixture: PeerFixture) -> None:
    """Each channel names the fields that have changed or expired, also at a replica."""
    master = fixture.start("master", flags=f"--{OPTION} hSTIV")
    replica = fixture.start("replica", flags=f"--{OPTION} hT", master=master.port)
    catch_up(master, replica)
    here, there = Listener(fixture, master), Listener(fixture, replica)
    assert here.after("HSET h a 1 bc 2") == [
        "__subkeyspace@0__:h hset|1:a,2:bc", "__subkeyevent@0__:hset 1:h|1:a,2:bc", "__subkeyspaceitem@0__:h\na hset",
        "__subkeyspaceitem@0__:h\nbc hset", "__subkeyspaceevent@0__:hset|h 1:a,2:bc"]
    assert here.after(f"CONFIG SET {OPTION} hT", "HDEL h a absent a", "HPEXPIRE h 100000 FIELDS 2 a bc",
                      "HPEXPIRE h 5 NX FIELDS 1 bc", "HPERSIST h FIELDS 2 bc bc") == [
        f"__subkeyevent@0__:{rest}" for rest in ("hdel 1:h|1:a", "hexpire 1:h|2:bc", "hpersist 1:h|2:bc")]
    master.ask("HSETEX", "h", "PX", 1, "FIELDS", 1, "d", 1)
    until("the field has expired", lambda: master.ask("HLEN", "h") == 1)
    assert here.after()[-1] == "__subkeyevent@0__:hexpired 1:h|1:d"
    catch_up(master, replica)
    heard = there.after()
    assert heard[:2] + heard[-1:] == [
        f"__subkeyevent@0__:{rest}" for rest in ("hset 1:h|1:a,2:bc", "hdel 1:h|1:a", "hdel 1:h|1:d")], heard
    assert here.after(f"CONFIG SET {OPTION} T", "HSET h a 1") == []


def overwrite_events(fixture: PeerFixture) -> None:
    """A replaced value is announced. CONFIG REWRITE keeps the classes that A does not include."""
    path = f"{fixture.folder}/redis.conf"
    with open(path, "w"):
        pass
    server = fixture.add(Server(fixture.binary, ["--save", ""], name="server", parent=fixture.folder, file=path))
    do(server, f"CONFIG SET {OPTION} TcoEA", "CONFIG REWRITE")
    server.stop()
    server.start()
    assert server.ask("CONFIG", "GET", OPTION)[1] == b"AocET"
    heard = Listener(fixture, server).after("RPUSH a 1", "MSET a 1 a 2", "APPEND a 1", "SADD b 1", "RENAME a b")
    assert [line.removeprefix("__keyevent@0__:") for line in heard] == [
        "rpush a", "overwritten a", "type_changed a", "set a", "overwritten a", "set a", "append a", "sadd b",
        "rename_from a", "rename_to b", "overwritten b", "type_changed b"]


def events_like_redis_88(fixture: PeerFixture, program: str) -> None:
    """Random requests publish the same bytes in the same order, and so do the replicas of that Redis."""
    real = start_redis_88(fixture, program, "real")
    replicas = [start_redis_88(fixture, program, "real-replica", real.port), fixture.start("replica", master=real.port)]
    servers = [real, fixture.start("ours"), *replicas]
    do(real, "RPUSH a 1")
    payload = servers[1].ask("EVAL", "redis.call('RPUSH', 'a', 1) return redis.call('DUMP', 'a')", 0)
    catch_up(real, *replicas)
    listeners = [Listener(fixture, server) for server in servers]
    rng = random.Random(88)
    for _ in range(40):
        letters = "".join(rng.sample("Ag$lshzxetdanocKEmSTIV", rng.randrange(20)))
        shown = [[server.ask("CONFIG", "SET", OPTION, letters), server.ask("CONFIG", "GET", OPTION)]
                 for server in servers[:2]]
        if shown[0][1][1].startswith(b"A"):  # Redis then hides these classes
            hidden = "".join(letter for letter in "noc" if letter in letters)
            shown[0][1][1] = b"A" + hidden.encode() + shown[0][1][1][1:]
        assert shown[0] == shown[1], letters
    for forms, classes in ((ON_FIELDS, "AnKESTIV"), (ON_KEYS, "AnocET")):
        for server in servers:
            do(server, f"CONFIG SET {OPTION} {classes}")
        for _ in range(600):
            request, way = random_request(rng, forms, payload), rng.randrange(6)
            for listener in listeners[:2]:
                run_in_some_way(listener.client, request, way)
            heard = [listener.heard() for listener in listeners[:2]]
            assert heard[0] == heard[1], (request, heard)
        catch_up(real, *replicas)
        heard = [listener.heard() for listener in listeners]
        for at, (theirs, ours) in enumerate(zip_longest(*heard[2:])):
            assert theirs == ours, [each[max(at - 4, 0):at + 4] for each in heard[2:]]


ONCE = [subkey_events, overwrite_events]
FOR_EACH_PEER = [events_like_redis_88]
