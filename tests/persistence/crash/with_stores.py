"""The scenario `stores`: one server before PostgreSQL, which ends and starts under the load of harness/stores.py."""
import argparse
import collections
import contextlib
import functools
import random
import time
from unittest import SkipTest

from tests.harness import Fixture, Router, Server, stores
from tests.harness.compactions import DEBUG, SEEN, Compactor
from tests.harness.marks import entry

ROUNDS_OF_STORES = 4  # --rounds counts so many for each round here
USUAL_SIZE = "64mb"  # of auto-aof-rewrite-min-size
UNLOGGED = ["--appendonly", "no", "--save", "1000 1"]
FILE_SIZES = [1 << 10, 8 << 10]  # of the log, in rounds with a smaller one


class Rounds:
    def __init__(self, fixture: Fixture, seed: int) -> None:
        self.chance = random.Random(seed)
        self.database = stores.Database(fixture)
        self.server = fixture.adopt(Server(fixture.binary, name="server", parent=fixture.folder))
        self.compactor = Compactor(lambda: [] if USUAL_SIZE in self.server.flags else [self.server], FILE_SIZES)
        self.load = stores.Load(self.database, functools.partial(Router, [self.server.port]))
        fixture.endings.callback(self.load.stopped.set)
        self.counts: collections.Counter[str] = collections.Counter()

    def start(self, has_log: bool) -> None:
        """Write-through keeps its promise with any durability. The other two maps need `always`."""
        chance = self.chance
        through = chance.choice(["", "appendfsync everysec", "appendfsync no", "persistence no"]) if has_log else ""
        logged = ["--appendonly", "yes", "--appendfsync", "always", "--save", "", *DEBUG,
                  "--auto-aof-rewrite-min-size", chance.choice([USUAL_SIZE, "20kb"])]
        self.server.flags = ["--threads", str(chance.randint(1, 3)), *(logged if has_log else UNLOGGED),
                             *self.database.flags(chance.choice(stores.TTLS), through=through)]
        self.server.start()
        self.server.connect().close()

    def round(self, stops: bool, has_log: bool) -> None:
        chance, server, load = self.chance, self.server, self.load
        load.start()
        load.await_writes()
        with self.compactor, contextlib.ExitStack() as fault:
            if chance.random() < 0.6:
                self.counts[fault.enter_context(self.database.disturbed([server], chance))] += 1
            time.sleep(chance.uniform(0, 0.6))
            if chance.random() < 0.5:
                server.ask("BGREWRITEAOF" if has_log else "BGSAVE")
                time.sleep(chance.choice([0.01, 0.2]) * chance.random())
            (server.terminate if stops else server.kill)()
            self.counts["stops" if stops else "kills"] += 1
            if chance.random() < 0.5:  # no later write hides a loss then
                load.stop()
            if chance.random() < 0.5:  # else the server may start while its store is away
                fault.close()
                load.check_rows(stores.THROUGH)
                if not has_log:  # the stop has drained the outbox
                    load.check_rows(stores.BEHIND)
            self.start(has_log)
        if not load.stopped.is_set():
            load.await_writes()
        load.check([server])


@entry("--rounds 8", seconds=15)
def rounds(fixture: Fixture, options: argparse.Namespace) -> str:
    """maps with stores before PostgreSQL; it and cobnut-store are killed too"""
    forms = [form for form in options.forms if form != "refuse"]
    if not forms:
        raise SkipTest("it has only the forms kill and stop")
    test = Rounds(fixture, options.seed)
    count = -(-options.rounds // ROUNDS_OF_STORES)
    # Without a log, only a graceful stop keeps the promise of write-behind.
    for has_log, stops in ((True, [forms[done % len(forms)] == "stop" for done in range(count)]),
                           (False, [True] * -(-count // 4) * ("stop" in forms))):
        test.start(has_log)
        for is_stop in stops:
            test.round(is_stop, has_log)
        test.server.terminate()
    test.counts[SEEN] = test.compactor.seen
    return ", ".join(f"{count} {what}" for what, count in sorted((test.counts + test.load.counts).items()))
