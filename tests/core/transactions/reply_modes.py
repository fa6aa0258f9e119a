"""CLIENT REPLY inside a transaction. The expected bytes are those that Redis 8.8 sends."""
from tests.harness import Fixture
from tests.harness.requests import lines

SUBSCRIBED, UNSUBSCRIBED = "*3 $9 subscribe $1 c :1", "*3 $11 unsubscribe $1 c :0"
# The queue, and the lines of the replies to EXEC, to two further INCR and to CLIENT REPLY ON.
AFTER_ON = {
    "OFF": "*1 +OK",
    "INCR n; OFF": "*2 :1 +OK",
    "OFF; INCR n": "*2 +OK",
    "INCR n; OFF; INCR n": "*3 :1 +OK",
    "INCR n; OFF; INCR n; ON; INCR n": "*5 :1 +OK :3 :4 :5 +OK",
    "OFF; INCRBY n x; ON": "*3 +OK :1 :2 +OK",
    "OFF; GET long; ON; OFF; ON": "*5 +OK +OK :1 :2 +OK",
    "OFF; SKIP; ON": "*3 +OK :1 :2 +OK",
    "ON; INCR n": "*2 +OK :1 :2 :3 +OK",
    "INCR n; SKIP": "*2 :1 :3 +OK",
    "SKIP; INCR n; INCR n": "*3 :1 :2 :4 +OK",
    "SKIP; SKIP; INCR n": "*3 :1 :3 +OK",
    "SKIP; ON; INCR n": "*3 +OK :1 :3 +OK",
    "SKIP; INCR n; OFF; INCR n": "*4 :1 +OK",
    "SKIP; OFF; ON": "*3 +OK :2 +OK",
    "EVAL return(7) 0; OFF; EVAL return(8) 0": "*3 :7 +OK",
    "DBSIZE; KEYS n; SKIP": "*3 :1 *0 :2 +OK",
    "OFF; SUBSCRIBE c; UNSUBSCRIBE c; ON": f"*4 {SUBSCRIBED} {UNSUBSCRIBED} +OK :1 :2 +OK",
    "SKIP; SUBSCRIBE c; UNSUBSCRIBE c": f"*3 {SUBSCRIBED} {UNSUBSCRIBED} :2 +OK",
}
AFTER_OFF = {
    "INCR n": "+OK",
    "INCR n; SKIP; INCR n": "+OK",
    "INCR n; ON; INCR n": "+OK :2 :3 :4 +OK",
    "ON; INCR n; OFF; INCR n": "+OK :1 +OK",
    "SUBSCRIBE c; UNSUBSCRIBE c": f"{SUBSCRIBED} {UNSUBSCRIBED} +OK",
}


def test_reply_modes(fixture: Fixture) -> None:
    """OFF and ON apply from their place in the queue, and SKIP to the request after EXEC"""
    with fixture.running() as server:
        server.order("SET", "long", "x" * 200_000)
        for before, cases in (("ON", AFTER_ON), ("OFF", AFTER_OFF)):
            for queue, wanted in cases.items():
                requests = lines(f"DEL n; {before}; MULTI; {queue}; EXEC; INCR n; INCR n; ON; QUIT")
                client = fixture.connect(server)
                client.send_requests(["CLIENT", "REPLY", *words] if words[0] in ("ON", "OFF", "SKIP") else words
                                     for words in requests)
                _, *replies, _ = client.file.read().decode().split()
                queued = "+OK +OK " + "+QUEUED " * len(lines(queue)) if before == "ON" else ""
                assert " ".join(replies) == queued + wanted, (before, queue, replies)
