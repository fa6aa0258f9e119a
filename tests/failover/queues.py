"""Which replies wait for the replicas, by default and with `pops-wait-for-backups`.

Both replicas are paused meanwhile. All keys have one hash tag, so they share a shard.
"""
import contextlib
import re
from collections.abc import Iterator
from typing import Any

from tests.harness import Client, until, within
from tests.harness.failover_group import PATIENT_MS, Group, Member
from tests.harness.fixtures.held_replies import QUIET_SECONDS
from tests.harness.marks import sanitized
from tests.harness.requests import Request, lines, run
from tests.harness.resp import as_text, is_error

OPTION = "pops-wait-for-backups"
POPS = {"LPOP @list": "a", "RPOP @list 2": "[h g]", "BLPOP @none @list 0": "[{q}list b]",
        "BRPOP @list 0": "[{q}list f]", "LMPOP 2 @none @list LEFT": "[{q}list [c]]",
        "BLMPOP 0 1 @list RIGHT": "[{q}list [e]]", "RPOP @list": "d",
        "ZPOPMIN @zset": "[a 1]", "ZPOPMAX @zset": "[f 6]", "BZPOPMIN @zset 0": "[{q}zset b 2]",
        "BZPOPMAX @zset 0": "[{q}zset e 5]", "ZMPOP 1 @zset MIN": "[{q}zset [[c 3]]]",
        "BZMPOP 0 1 @zset MAX": "[{q}zset [[d 4]]]", "SPOP @set": "a",
        "LPOP @timed": "a", "RPOP @timed": "c"}


def requests_of(text: str) -> list[Request]:
    return lines(text.replace("@", "{q}"))


class Queues:
    """A group whose master neither loses its lease nor gives up on a reply, however long the replicas are paused."""

    def __init__(self, group: Group, *flags: object) -> None:
        group.form(flags=["--fail-on-indeterminate", "no", *flags], timeout_ms=PATIENT_MS)
        self.group, self.master = group, group.master()
        self.waiting: dict[str, Client] = {}

    def write(self, text: str) -> list[Any]:
        with self.master.open() as client:
            return run(client, requests_of(text))

    def calls(self, command: str) -> int:
        stats = self.master.text("INFO", "commandstats")
        return sum(map(int, re.findall(rf"cmdstat_{command.lower()}:calls=(\d+)", stats)))

    def send(self, text: str) -> Client:
        """Returns a new connection, on which only the last reply is outstanding."""
        client = self.group.endings.enter_context(self.master.open())
        *first, last = requests_of(text)
        run(client, first)
        client.send_requests([last])
        return client

    def answer(self, text: str) -> str:
        client = self.send(text)
        until(f"{text} is answered", client.has_input)
        return as_text(client.read())

    def start(self, *texts: str) -> None:
        """Returns when these have run. Their replies must wait until the replicas go on."""
        for text in texts:
            command = str(requests_of(text)[-1][0])
            before = self.calls(command)
            self.waiting[text] = self.send(text)
            until(f"{text} has run", lambda: self.calls(command) > before)

    def start_blocked(self, text: str) -> None:
        self.waiting[text] = self.send(text)
        until(f"{text} is blocked", lambda: self.master.info("clients")["blocked_clients"] == "1")

    def try_pause(self, replicas: list[Member]) -> bool:
        """False: the master had dropped a slow replica, so it may not wait for anybody."""
        for replica in replicas:
            replica.pause()
        if self.master.glance().get("failover_can_lose_one") == "1":
            return True
        for replica in replicas:
            replica.resume()
        until("the group can lose a member", lambda: self.master.glance().get("failover_can_lose_one") == "1")
        return False

    @contextlib.contextmanager
    def unacknowledged(self) -> Iterator[dict[str, str]]:
        """After the block, the dictionary has the replies that have waited."""
        replicas = self.group.replicas()
        until("the replicas are paused", lambda: self.try_pause(replicas))
        replies: dict[str, str] = {}
        try:
            yield replies
            within(QUIET_SECONDS, lambda: any(map(Client.has_input, self.waiting.values())))
            early = [text for text, client in self.waiting.items() if client.has_input()]
            assert not early, f"have not waited: {early}"
        finally:
            for replica in replicas:
                replica.resume()
        for text, client in self.waiting.items():
            assert not is_error(reply := client.read()), f"{text}: {reply}"
            replies[text] = as_text(reply)
        self.waiting.clear()


def test_only_blocking_pops_leave_early(group: Group) -> None:
    """without an option, a worker gets its job while the replicas are paused, and a one-time code waits for them"""
    queues = Queues(group)
    queues.write("RPUSH @list a b c; ZADD @zset 1 a 2 b; SADD @set a")
    with queues.unacknowledged():
        assert queues.answer("BRPOP @list 0") == "[{q}list c]"
        assert queues.answer("BZPOPMIN @zset 0") == "[{q}zset a 1]"
        queues.start("LPOP @list", "ZPOPMIN @zset", "SPOP @set")


def test_pops_do_not_wait(group: Group) -> None:
    """plain pops are answered while the replicas are paused, and whatever else shows or makes a change waits"""
    queues = Queues(group, f"--{OPTION}", "no", "--map", "{q}timed* ttl 1h ttl-on write")
    queues.write("RPUSH @list a b c d e f g h; ZADD @zset 1 a 2 b 3 c 4 d 5 e 6 f; SADD @set a; RPUSH @timed a b c;"
                 "RPUSH @other a b c d e")
    with queues.unacknowledged() as replies:
        for text, reply in POPS.items():
            assert queues.answer(text) == reply, text
        queues.start("LLEN @timed", "EXISTS @list", "RPOP @list")
    assert list(replies.values()) == ["1", "0", "None"]
    for text in ("MULTI; RPOP @other; EXEC", "EVAL return(redis.call('RPOP',KEYS[1])) 1 @other",
                 "LMOVE @other @list LEFT LEFT", "BRPOPLPUSH @other @list 0", "LPUSH @other job"):
        with queues.unacknowledged():  # one at a time, so that none waits for the write of another
            queues.start(text)


@sanitized
def test_pops_wait_for_writes(group: Group) -> None:
    """a pop waits for the earlier writes to its key, also if a push serves it, and not for those to other keys"""
    queues = Queues(group, f"--{OPTION}", "no")
    queues.write("RPUSH @stack a b; RPUSH @edited a b; RPUSH @old a; ZADD @zset 2 b; LPOP @stack")
    with queues.unacknowledged() as replies:
        queues.start("LPUSH @empty new", "RPOP @empty", "RPUSH @stack new", "RPOP @stack", "LSET @edited 0 new",
                     "BLPOP @edited 0", "RENAME @old @renamed", "LPOP @renamed", "ZADD @zset 1 new", "ZPOPMIN @zset")
        pushes = "LPUSH @served job", "EVAL return(redis.call('LPUSH',KEYS[1],'job')) 1 @served"
        for number, push in enumerate(pushes):
            queues.start_blocked(f"BRPOP @served @none{number} 0")
            queues.start(push)
    assert replies["RPOP @stack"] == "new"
    assert replies["BRPOP @served @none1 0"] == "[{q}served job]"

    # Keys share buckets by a random hash, so one of these pops may wait for the other key.
    keys = [f"@queue{number}" for number in range(8)]
    queues.write(";".join(f"RPUSH {key} a b" for key in keys))
    with queues.unacknowledged():
        queues.start("SET @other 1")
        workers = [queues.send(f"LPOP {key}") for key in keys]
        until("a pop is answered", lambda: any(map(Client.has_input, workers)))
    assert [worker.read() for worker in workers] == [b"a"] * len(keys)

    queues.write("SELECT 1; RPUSH @swapped job")
    with queues.unacknowledged():
        queues.start("MULTI; SWAPDB 0 1; SET @other 2; EXEC", "LPOP @swapped")


def test_pops_follow_option(group: Group) -> None:
    """CONFIG SET decides for all pops at once, and the master reports a member that differs"""
    queues = Queues(group, "--keep-settings", "no")
    queues.write("RPUSH @list a b c d e")
    with queues.unacknowledged():
        queues.start("LPOP @list")
    queues.master.order("CONFIG", "SET", OPTION, "no")
    until("the difference is reported", lambda: OPTION in queues.master.text("INFO", "failover"))
    with queues.unacknowledged():
        assert queues.answer("LPOP @list") == "b"
        queues.master.order("CONFIG", "SET", OPTION, "yes")
        queues.start("LPOP @list", "BLPOP @list 0")


def test_pops_after_failovers(group: Group) -> None:
    """each job is popped once and in order, while the master's role goes to another member and back"""
    queues = Queues(group, f"--{OPTION}", "no")
    queues.write("RPUSH @list a b c")
    for job, successor in (("a", group.replicas()[0]), ("b", queues.master)):
        assert queues.answer("BLPOP @list 0") == f"[{{q}}list {job}]"
        group.order_failover(queues.master, "TO", successor.host, successor.port)
        until("the successor is the master", lambda: group.whole_master() is successor)
        queues.master = successor
    assert queues.answer("LRANGE @list 0 -1") == "[c]"
    with queues.unacknowledged():
        assert queues.answer("LPOP @list") == "c"


@sanitized
def test_pops_pass_pushes(group: Group) -> None:
    """a pop takes from the backlog without waiting for pushes at the other end, until it reaches their elements"""
    queues = Queues(group, f"--{OPTION}", "no")
    for push, pop in ("LPUSH", "RPOP"), ("RPUSH", "LPOP"):
        queues.write(f"DEL @list; {push} @list first a b c; {pop} @list")
        with queues.unacknowledged() as replies:
            queues.start(f"{push} @list x y", f"MULTI; {push}X @list z; EXEC")
            assert queues.answer(f"B{pop} @list 0") == "[{q}list a]"
            assert queues.answer(f"{pop} @list 2") == "[b c]"
            queues.start(f"{pop} @list")
        assert replies[f"{pop} @list"] == "x"
