"""All that the server can do at once, by clients that get in each other's way: `make mixed`.

In each round a server gets random options. Some clients send the random requests of tests/differ: one by one, in
transactions and in scripts. Others wait for the same keys, follow their changes, or subscribe. One more does what
operators do: it saves, reloads, pauses, kills clients, changes options. Every client has to get an answer, and the
server may not end. Then the server is stopped, and the next one has to bring back the same keys from the data log.
Dozens of further clients only wait: they are idle, blocked, watching, tracking or subscribed.
In half of the rounds most keys are in maps, and the operator changes, clears and walks those. Independently of
that, in half of them the log has small files, and one compaction after the other. In half, keys under a few hash
tags fill some shards.
"""
import functools
import random

from tests.harness import Case, Fixture, Runner, Server, Suite, maps, programs
from tests.harness.compactions import SEEN, Compactor
from tests.harness.loads.mixed import WORKERS, Round, contents, settle
from tests.harness.runner import Counts
from tests.harness.suites import SANITIZERS

REQUESTS = {"": 4000, "asan": 700, "tsan": 400}  # of each worker in a round, by the sanitizer
FILE_SIZES = [2 << 10, 16 << 10, 128 << 10]  # of the log, in rounds with many compactions


def play_round(fixture: Fixture, seed: str, requests: int, has_maps: bool) -> Counts:
    """random requests of all kinds, then a restart"""
    chance = random.Random(seed)
    server = fixture.add(Server(fixture.binary, [
        "--enable-debug-command", "yes", "--proto-max-bulk-len", "1mb", "--threads", chance.randint(1, 3),
        "--appendonly", chance.choice(["yes", "no"]), "--auto-aof-rewrite-min-size", chance.choice(["64mb", "100kb"]),
        *(maps.flags() if has_maps else []),
    ], parent=fixture.folder))
    server.connect().close()
    with Compactor(lambda: [server] if "100kb" in server.flags else [], FILE_SIZES) as compactor:
        Round(server.port, seed, requests, has_maps).run()
    before = settle(server, has_maps)
    server.terminate()
    # The comparison goes by the maps of the flags. The operator may have given SCRATCH persistence.
    server.flags += ["--appendonly", "yes", "--keep-settings", "no"]
    server.start()
    after = contents(fixture.connect(server))
    # A value may weigh more once it is loaded, so a full map may have had to evict.
    gone = {place for place in before.keys() - after.keys() if place[1].startswith(maps.PAGE.encode())}
    if has_maps and len(gone) <= maps.stats(server, maps.PAGE)["evicted"]:
        before = {place: value for place, value in before.items() if place not in gone}
    differ = [f"{key}: {before.get(key)} before, {after.get(key)} after"
              for key in sorted(before.keys() | after.keys()) if before.get(key) != after.get(key)]
    assert not differ, "the data log did not bring back all keys as they were:\n" + "\n".join(differ)
    server.terminate()
    return Counts({SEEN: compactor.seen})


SUITE = Suite(__doc__, {"rounds": play_round}, options="--rounds 3", seconds=20, sanitizers=SANITIZERS, packages="")


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--rounds", type=int, default=50)
    runner.add_argument("--requests", type=int, help=f"of each of {WORKERS} clients in a round; "
                        f"default: {REQUESTS['']}, and fewer under a sanitizer")
    runner.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    maps.add_option(runner)
    options = runner.parse()
    requests = options.requests or REQUESTS[programs.sanitizer(options.binary)]
    cases = []
    for number in range(options.rounds):
        has_maps = maps.are_in_turn(options, options.seed + number)
        cases.append(Case(f"round {number} of seed {options.seed}{', with maps' * has_maps}", play_round,
                          functools.partial(Fixture, options.binary),
                          [f"{options.seed}/{number}", requests, has_maps]))
    return runner.run(cases if runner.chosen() else [], stops_at_failure=True)
