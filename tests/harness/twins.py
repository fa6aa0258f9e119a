"""A server with a log, and a twin without one that gets the same writes and never ends. The twin is the model."""
from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Sequence

from tests.harness import Client, Server, until
from tests.harness.fixtures.log import Files, LogFixture, LogNode
from tests.harness.loads.all_types import DATABASES, MEMBERS, Load
from tests.harness.preload import KEPT_HANGS, Disk
from tests.harness.requests import Request, run

Contents = dict[str, object]  # by database and key, as in "2 list:1:key"

AGING_STEPS = 40
ROUNDS_MAX = 40  # of aging and a compaction, for what must happen after a few
# What a digest leaves out, for each key: the deadlines, the protection from eviction, and the consumer groups.
DETAILS = """
local details = {}
for i, key in ipairs(KEYS) do
  local kind = redis.call('TYPE', key).ok
  local more = {}
  if kind == 'hash' or kind == 'set' or kind == 'zset' then
    local what = kind == 'hash' and 'FIELDS' or 'MEMBERS'
    more = redis.call(kind:sub(1, 1) .. 'PEXPIRETIME', key, what, #ARGV, unpack(ARGV))
  elseif kind == 'stream' then
    more = redis.call('XINFO', 'GROUPS', key)
  end
  details[i] = cjson.encode({kind, redis.call('PEXPIRETIME', key), redis.call('BLESS', 'GET', key), more})
end
return details
"""


def contents(server: Server) -> Contents:
    """Databases beyond those of the load count only by the digest of all."""
    with server.connect() as client:
        found: Contents = {"digest": client.call("DEBUG", "DIGEST"),
                           "libraries": client.call("FUNCTION", "LIST", "WITHCODE")}
        for database in DATABASES:
            if keys := run(client, [("SELECT", database), ("KEYS", "*")])[1]:
                digests, details = run(client, [("DEBUG", "DIGEST-VALUE", *keys),
                                                ("EVAL_RO", DETAILS, len(keys), *keys, *MEMBERS)])
                found |= {f"{database} {key.decode()}": pair for key, pair in zip(keys, zip(digests, details))}
    return found


def differences(found: Contents, wanted: Contents) -> str:
    names = sorted(name for name in found.keys() | wanted.keys() if found.get(name) != wanted.get(name))
    return "".join(f"\n  {name}: {found.get(name)} instead of {wanted.get(name)}" for name in names[:8])


def assert_holds(server: Server, wanted: Contents, when: str = "") -> None:
    found = contents(server)
    assert found == wanted, f"{server.name} has other keys {when}:{differences(found, wanted)}"


def start_from(spare: LogNode, files: Files) -> LogNode:
    spare.replace_log(files)
    spare.restart(spare.kill).close()
    return spare


class Twins:
    def __init__(self, fixture: LogFixture, node: LogNode, seed: int = 1, twin: LogNode | None = None) -> None:
        self.fixture, self.node, self.twin = fixture, node, twin or fixture.unlogged()
        self.load = Load(seed)
        self.client: Client = fixture.connect(node)
        self.twins_client = fixture.connect(self.twin)

    def send(self, requests: Sequence[Request]) -> None:
        """Both must give the same replies. The twin goes first, so that a kill can follow the last reply at once."""
        wanted = self.twins_client.call_all(requests)
        for request, reply, twins_reply in zip(requests, self.client.call_all(requests), wanted):
            assert reply == twins_reply, f"{request[:6]}: {reply!r} instead of {twins_reply!r}"

    def write(self, steps: int) -> None:
        for _ in range(steps):
            self.send(self.load.step())

    def fill(self) -> None:
        steps = self.load.all_keys()
        for first in range(0, len(steps), 16):
            self.send([request for step in steps[first:first + 16] for request in step])

    def age(self) -> None:
        """Writes up to as much garbage as there is live data, with a few lasting changes in each file."""
        size = self.load.dice.choice([0, 0.3, 1]) * self.node.figure("cobnut_log_living_bytes")
        garbage = "g" * int(size / AGING_STEPS)
        for _ in range(AGING_STEPS):
            self.send([*self.load.step(), ("SET", "garbage", garbage), ("DEL", "garbage")])

    def has_generations(self) -> bool:
        files = self.node.generations()
        return bool(files.kept and files.older)

    def ripen(self) -> None:
        """Goes on until the log has both kept files and older files with marks."""
        self.client.ok("CONFIG SET auto-aof-rewrite-percentage 100")  # with 0, hardly any file stays
        for _ in range(ROUNDS_MAX):
            self.age()
            self.node.compact_generations()
            if self.has_generations():
                return
        raise AssertionError(f"{ROUNDS_MAX} compactions have not left kept and older files: {self.node.generations()}")

    def compact_until(self, is_hit: Callable[[], bool], before_each: Callable[[], None] = lambda: None) -> None:
        """Goes on until a compaction meets a fault of kept files. It does not wait for the end of that one."""
        for _ in range(ROUNDS_MAX):
            self.age()
            before_each()
            ended = self.node.begin_compaction()
            until("the compaction has met the fault, or has succeeded",
                  lambda: is_hit() or self.node.figure("aof_rewrites") > ended)
            if is_hit():
                return
        raise AssertionError(f"none of {ROUNDS_MAX} compactions has written a kept file")

    @contextlib.contextmanager
    def amid_compaction(self, disk: Disk) -> Iterator[None]:
        """A compaction hangs at a kept file until the block ends."""
        with disk.failing(KEPT_HANGS) as is_hit:
            self.compact_until(is_hit)
            yield

    def check(self, when: str = "") -> None:
        assert_holds(self.node, contents(self.twin), when)

    def check_copy(self, spare: LogNode, files: Files) -> None:
        assert_holds(start_from(spare, files), contents(self.twin), "from a copy of the log")
        spare.verify()

    def restart(self, end: Callable[[], None]) -> None:
        with self.client:
            self.client = self.fixture.endings.enter_context(self.node.restart(end))
        self.check(f"after {end.__name__} and a start")
        self.node.verify()

    def go_on(self) -> None:
        """The log holds all keys now, and does so after further compactions too."""
        self.node.verify()
        self.restart(self.node.kill)
        self.ripen()
        self.restart(self.node.kill)


def ripe_twins(fixture: LogFixture, *flags: object, seed: int = 1) -> Twins:
    twins = Twins(fixture, fixture.logged(*flags), seed)
    twins.fill()
    twins.ripen()
    return twins
