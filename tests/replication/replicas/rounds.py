"""Rounds of replication under random load and faults.

In each round clients change a master in all ways that they have, while others read and write at its replica. Meanwhile
links are cut and held up, and servers are killed, stopped and frozen; they save, flush, evict and change their roles.
Then the load ends, and both must hold the same: every value, deadline and function. What the master has sent is kept,
and the last commands about a key that differs are shown. The first round of each pair also changes keys at the replica
on purpose, to see that this is found.

In a round with maps, each Cobnut has them, and most keys of the load are in one. So the comparison also covers the
deadlines that maps give, and their evictions.

While a Cobnut has a log, that has small files and one compaction after the other.
"""
import os
import random
import time
from collections.abc import Callable

from tests.differ import generators
from tests.harness import Fixture, contents, maps, modules, programs, resp, until
from tests.harness.compactions import SEEN, Compactor
from tests.harness.loads import master_load
from tests.harness.marks import entry
from tests.harness.runner import Counts

from . import load, stream
from .peers import Peer

SETTLE_SECONDS = 60.0
DUE_SECONDS = 15.0  # until the master has removed all keys that are due
WRITERS = 3
CHAINS = 0.3  # how often a replica has one of its own
FILE_SIZES = [2 << 10, 16 << 10, 128 << 10]  # of the logs
BACKLOGS = ["16kb", "1mb", "50mb"]
# Options that may change at any time, at both sides.
SETTINGS = [("maxmemory", ["0", "0", "3mb"]), ("maxmemory-policy", ["allkeys-lru", "volatile-ttl", "noeviction"]),
            ("repl-backlog-size", BACKLOGS), ("appendonly", ["yes", "no"]), ("repl-timeout", ["2", "60"]),
            ("repl-diskless-sync", ["yes", "no"]), ("replica-serve-stale-data", ["yes", "no"])]
RELOAD = "DEBUG RELOAD"  # Redis does not tell its replicas which keys have expired meanwhile
# What operators do; refusals are answers, too.
COMMANDS = ["FLUSHALL", "FLUSHALL ASYNC", "SWAPDB 0 2", "BGSAVE", "SAVE", "BGREWRITEAOF", "SCRIPT FLUSH", "ROLE",
            "CLIENT KILL TYPE replica", "CLIENT KILL TYPE master", "CLIENT KILL TYPE normal", "INFO everything",
            "CLIENT PAUSE 100 WRITE", "CLIENT PAUSE 50", "FUNCTION FLUSH", RELOAD]
# What a probe holds at the master, and a small change of it that the comparison must find.
PROBES = [("SET @ value PXAT 33000000000000", "PEXPIREAT @ 33000000000001"), ("RPUSH @ a b", "LSET @ 1 c"),
          ("SADD @ a b", "SREM @ a"), ("HSET @ a 1", "HSET @ a 2"), ("ZADD @ 0.1 a", "ZINCRBY @ 1e-16 a"),
          ("XADD @ 5-1 a b", "XSETID @ 5-2"), ("XGROUP CREATE @ g 0 MKSTREAM", "XGROUP SETID @ g 5-1"),
          ("PFADD @ a b c", "PFADD @ d"), ("SET @ 1", "DEL @"),
          ("HSET @ a 1 b 2", "HPEXPIREAT @ 33000000000001 FIELDS 1 a"),
          ("JSON.SET @ $ [1,2]", "JSON.SET @ $[1] 2.0"), ("BF.ADD @ a", "BF.ADD @ b")]


class Round(Fixture):
    """A master with a replica, which may have one of its own, and what happens to them."""

    def __init__(self, pair: tuple[str, str], seed: str, has_maps: bool, folder: str) -> None:
        super().__init__(pair[0], folder)
        self.pair = pair
        self.has_maps = has_maps
        self.has_modules = all(map(modules.are_known_to, pair))
        self.chance = random.Random(seed)
        self.peers: list[Peer] = []

    def start_peer(self, program: str) -> Peer:
        self.peers.append(self.add(Peer(program, self.flags(program), self.next_name(), self.folder)))
        return self.peers[-1]

    def flags(self, program: str) -> list[str]:
        chance = self.chance
        flags = ["--enable-debug-command", "yes", "--repl-diskless-sync-delay", "0", "--repl-ping-replica-period", "1",
                 "--proto-max-bulk-len", "1mb", "--save", chance.choice(["", "1 1"]),
                 "--appendonly", chance.choice(["yes", "no"]), "--repl-backlog-size", chance.choice(BACKLOGS)]
        flags += maps.flags() if self.has_maps and maps.are_known_to(program) else []
        if programs.is_cobnut(program) and not all(map(programs.is_cobnut, self.pair)):
            flags += ["--repl-field-ttl-replicas", "lossy:*", "--repl-xnack-replicas", "lossy:*"]
        if self.has_modules:
            flags += ["--bf-kind", chance.choice(["redis", "valkey"]), "--bf-initial-size", chance.choice(["2", "100"])]
            # With other shared names, the same documents would take a replica beyond the limit of a map.
            flags += ["--json-shared-names", "no" if self.has_maps else "yes"]
        if programs.is_cobnut(program):  # A master may come back empty, and its replicas are to follow it.
            flags += ["--threads", str(chance.randint(1, 3)), "--replica-refuses-empty-master", "no"]
        return flags

    def peers_with_maps(self) -> list[Peer]:
        return [peer for peer in self.peers if "--map" in peer.flags]

    def start(self) -> None:
        self.master, self.replica = map(self.start_peer, self.pair)
        client = self.master.connect()
        documents = generators.grammar.documents(client)
        lists = [set(peer.ask("COMMAND", "LIST")) for peer in self.peers]
        commands = {name.upper() for name in lists[0]}
        self.shared = commands & {name.upper() for name in lists[1]}
        # A real server that takes over does not know all deadlines of members, and does not send every change. So
        # Cobnut stays the master in some rounds, and only these have such requests.
        self.swaps = self.replica.is_cobnut or self.chance.random() < 0.5
        all_sent = self.master.is_cobnut and (self.replica.is_cobnut or not self.swaps)
        self.evicts = self.chance.random() < 0.5
        client.close()
        seeds = [self.chance.random() for _ in range(WRITERS + 2)]
        if self.master.is_cobnut and not all_sent:
            commands = self.shared
        self.requests = [master_load.Requests(random.Random(seed), documents, commands, all_sent) for seed in seeds]
        if any(programs.version(peer.program).startswith("Redis 8") for peer in self.peers[1:]):
            for requests in self.requests:
                requests.not_taken = {b"HPERSIST", b"HGETEX"}  # it drops a field whose deadline is taken back late
        for requests in self.requests if self.has_modules else ():
            requests.add_modules()
        if self.has_maps:
            renamed = maps.spread(self.requests[0].generator.arguments.all_keys, self.chance)
            for requests in self.requests:
                requests.renamed = renamed

    def play(self, seconds: float) -> None:
        """Load, and a random event from time to time."""
        def lead() -> Peer:
            return self.master

        def follow() -> Peer:
            return self.replica

        clients = [load.Sender(lead, requests.batch) for requests in self.requests[:WRITERS]]
        clients += [load.Sender(lead, self.requests[WRITERS].waiting),
                    load.Sender(follow, self.requests[WRITERS + 1].batch),
                    load.Sender(follow, self.requests[WRITERS + 1].waiting)]
        if not self.evicts:
            clients += [load.Sender(lead, lambda: load.transfer(self.chance)),
                        load.Auditor(follow, lambda: load.AUDIT)]
        if self.has_maps:
            clients.append(load.Sender(lead, lambda: load.fill(self.chance)))
        self.wait(0.3)
        self.replica.follow(self.master)
        if self.chance.random() < CHAINS:
            self.start_peer(self.replica.program).follow(self.replica)
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.wait(0.4)
            event = self.chance.choice(EVENTS + [Round.operate_maps] * (3 if self.has_maps else 0))
            self.note(event.__name__)
            event(self)
        for client in clients:
            client.stopped = True
        for client in clients:
            client.join(30)
            assert not client.problem and not client.is_alive(), client.problem or "a client does not end"
        self.answered = sum(client.requests for client in clients)

    def wait(self, most: float) -> None:
        time.sleep(self.chance.random() * most)

    def note(self, text: str) -> None:
        with open(os.path.join(self.folder, "events"), "a", encoding="utf-8") as file:
            file.write(f"{time.time():.3f} {text}\n")

    # -- what happens meanwhile

    def cut_link(self) -> None:
        self.master.relay.cut()

    def hold_link(self) -> None:
        with self.master.relay.holding():
            self.wait(1)

    def refuse_links(self) -> None:
        with self.master.relay.refusing():
            self.wait(1)

    def freeze(self) -> None:
        peer = self.chance.choice(self.peers)
        peer.pause()
        self.wait(1)
        peer.resume()

    def kill(self) -> None:
        peer = self.chance.choice(self.peers)
        peer.kill()
        self.wait(0.2)
        peer.start()

    def restart(self) -> None:
        peer = self.chance.choice(self.peers)
        peer.await_listening()  # SIGTERM kills any program that is still being loaded
        peer.stop()
        peer.start()

    def command(self) -> None:
        line, peer = self.chance.choice(COMMANDS), self.chance.choice(self.peers)
        if line != RELOAD or peer.is_cobnut:
            self.note(f"{peer.name}: {line}")
            peer.ask(*line.split())

    def configure(self) -> None:
        name, values = self.chance.choice(SETTINGS)
        if name == "maxmemory" and not self.evicts:
            return
        self.chance.choice(self.peers).ask("CONFIG", "SET", name, self.chance.choice(values))

    def operate_maps(self) -> None:
        peer, requests = self.chance.choice(self.peers_with_maps()), self.chance.choice(maps.OPERATIONS)
        self.note(f"{peer.name}: {requests[-1]}")
        with peer.connect() as client:
            client.call_all(requests)

    def leave_and_return(self) -> None:
        """The replica gets a history of its own for a while."""
        self.replica.follow(None)
        self.wait(0.3)
        self.replica.follow(self.master)

    def swap_roles(self) -> None:
        if not self.swaps:
            return self.leave_and_return()
        old, new = self.master, self.replica
        new.follow(None)
        self.master, self.replica = new, old
        self.wait(0.1)
        old.follow(new)

    def fail_over(self) -> None:
        """The servers swap their roles themselves, if the replica is there in time."""
        if not self.swaps or isinstance(self.master.ask(
                "FAILOVER", "TO", "127.0.0.1", self.replica.relay_port, "TIMEOUT", 500), resp.Error):
            return
        until("FAILOVER has ended", lambda: self.master.info("replication")["master_failover_state"] == "no-failover")
        if self.master.info("replication")["role"] == "slave":
            self.master, self.replica = self.replica, self.master
            self.master.master, self.replica.master = None, self.master

    # -- the end

    def lift_limits(self) -> None:
        for peer in self.peers:
            for name, value in (("maxmemory", "0"), ("repl-timeout", "60"), ("replica-serve-stale-data", "yes")):
                peer.ask("CONFIG", "SET", name, value)
            peer.ask("CLIENT", "UNPAUSE")

    def settle(self) -> str:
        """Nothing disturbs them any more. Waits until the replicas have all that the master has. Returns what is wrong
        even if all values are the same."""
        if self.master in self.peers_with_maps():
            self.master.order("MAP.SET", f"{maps.IDLE}*", "max-idle", "none")
            maps.await_limits(self.master)
        end = time.monotonic() + SETTLE_SECONDS
        sizes: list[dict[str, str]] = []
        while time.monotonic() < end:
            about = {peer.name: peer.info("replication") for peer in self.peers}
            offset = about[self.master.name]["master_repl_offset"]
            if all(one.get("master_link_status") == "up" and one["slave_repl_offset"] == offset
                   for name, one in about.items() if name != self.master.name):
                sizes = [self.sizes(peer) for peer in self.peers]
                if sizes.count(sizes[0]) == len(sizes):
                    return ""  # what is due has left all of them or none
                if time.monotonic() > end - SETTLE_SECONDS + DUE_SECONDS:
                    return f"keys that are due stay at some of them: {sizes}"
            time.sleep(0.02)  # between two looks
        raise AssertionError(f"no replica of {self.master.name} may lag: {about}")

    @staticmethod
    def sizes(peer: Peer) -> dict[str, str]:
        """How many keys each database holds, with those that are due."""
        return {name: about.split(",")[0] for name, about in peer.info("keyspace").items()}

    def differences(self, replica: Peer) -> dict[contents.Key, str]:
        both = []
        for peer in (self.master, replica):
            client = peer.connect()
            commands = {name.upper() for name in client.call("COMMAND", "LIST")}
            both.append(contents.Reader(client, commands, all(peer.is_cobnut for peer in self.peers)).read())
            client.close()
        return contents.differences(*both)

    def compare(self) -> None:
        problem = self.settle()
        for replica in self.peers:
            found = self.differences(replica) if replica is not self.master else {}
            if not found:
                continue
            text = [f"{len(found)} keys differ between master {self.master.name} and replica {replica.name}"]
            sent = f"{replica.master.name if replica.master else ''}.sent"
            for (database, key), what in list(found.items())[:5]:
                text.append(f"database {database}, key {key!r}: {what}")
                text += [f"    {line}" for line in stream.about(self.folder, sent, database, key)]
            raise AssertionError("\n".join(text))
        assert not problem, problem
        for peer in self.peers_with_maps() if self.master in self.peers_with_maps() else ():
            maps.await_limits(peer)

    def compare_probes(self) -> None:
        """Changes keys at the replica, each a little, and checks that just these are found."""
        probes = [pair for pair in PROBES if all(line.split()[0].encode() in self.shared for line in pair)]
        for at, (make, _) in enumerate(probes):
            reply = self.master.ask(*make.replace("@", f"probe:{at}").split())
            assert not isinstance(reply, resp.Error), f"{make}: {reply}"
        self.compare()
        for prefix in maps.FIELDS if self.replica in self.peers_with_maps() else ():
            self.replica.ask("MAP.DEL", f"{prefix}*")  # as a master it would evict
        self.replica.follow(None)
        for at, (_, change) in enumerate(probes):
            reply = self.replica.ask(*change.replace("@", f"probe:{at}").split())
            assert not isinstance(reply, resp.Error), f"{change}: {reply}"
        found = self.differences(self.replica)
        wanted = {(0, b"probe:%d" % at) for at in range(len(probes))}
        if not self.replica.is_cobnut:  # it lacks the deadlines of members, which go on expiring at its old master
            found = {key: what for key, what in found.items() if key in wanted}
        assert found.keys() == wanted, f"changed at the replica: {sorted(wanted)}; found: {found}"


EVENTS: list[Callable[[Round], None]] = [
    Round.cut_link, Round.cut_link, Round.hold_link, Round.refuse_links, Round.freeze, Round.kill, Round.restart,
    Round.command, Round.command, Round.command, Round.configure, Round.configure, Round.leave_and_return,
    Round.swap_roles, Round.fail_over]


@entry("--master redis --rounds 4 --seconds 2 --seed 1", seconds=20)
@entry("--replica cobnut redis --maps all --rounds 2 --seconds 2 --seed 1", seconds=10, suffix="_with_maps")
def rounds(game: Round, seconds: float, has_probes: bool) -> Counts:
    """a master and its replica under load and faults; then both must hold the same"""
    game.start()
    with Compactor(lambda: [peer for peer in game.peers if peer.is_cobnut], FILE_SIZES) as compactor:
        game.play(seconds)
    game.lift_limits()
    if has_probes:
        game.compare_probes()
    else:
        game.compare()
    stats = game.master.info("stats")
    return Counts({"requests": game.answered, "full syncs": int(stats["sync_full"]),
                   "partial syncs": int(stats["sync_partial_ok"]), SEEN: compactor.seen})
