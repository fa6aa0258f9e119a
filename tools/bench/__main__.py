"""Our server and a peer side by side: CPU per operation, memory per key, hits of a cache at its limit, data
on disk, replicas, clusters, failover groups, TLS, maps, stores, JSON, Bloom filters, search, compression, the tier
and large hosts.
The peer is Debian's redis-server 7.0.15, for TLS valkey-server 8.0.1, or the program that `--peer` names.
The tier's is memcached.

`make bench` or `python3 -m tools.bench [--rows get,set,memory] [--quick]`; `--list` names the
rows. `--compare` measures all figures of the manual instead, beside several peers at once, and
judges the targets beside the best of them. `--trace FILE` replays your own trace instead.
`--compare ... --rows commands,costs` measures every command that a peer has too.

The figure is server CPU, the on-CPU time of all threads over the operations done: throughput on
a shared machine says more about the neighbours. The server is pinned to core 0 and the load
(redis-benchmark) to core 1, except in the rows with two loops. Rounds are interleaved (ours,
peer, peer, ours ...) and each cut into short runs, so that a noisy neighbour meets both sides
alike; the median of each side is shown, and the ratio stands beside what we must reach and aim
at. 1M keys with values of 64 bytes are there before, so that every GET hits. A row whose command
we do not have yet says so.
"""
import argparse
import functools
import os
import re
import shlex
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from tests.harness import ROOT, resp

from .clients import load
from .clients.load import CLIENTS, LOAD_CORE, SERVER_CORE, R
from .clients.log_writes import Writer
from .compare import comparison, pogocache
from .compare.run import Run
from .kinds import Kind, Metered, cobnut, fetched_valkey, key
from .report import pages, judged
from .report.figures import Table
from .report.placed_rows import PlacedRows
from .rows import (backups, bloom_rows, cluster, compression, cores, crowds, exchanges, failover, failover_instructions,
                   follow, hits, json_rows, large, log_disk, log_rename, log_replies, log_rows, maps, memory, observe,
                   peaks, replicas, snapshot, stores, suggestions, tls, upkeep)
from .rows import archive, group_cost, huge_keys, latency, mirror, queues
from .rows.commands import cost_rows, rows as command_rows
from .rows.eviction import own_trace, public_traces, rows as eviction_rows
from .rows.eviction.setting import Setting as EvictionSetting
from .rows.hashes import rows as hash_rows
from .rows.hosts import rows as host_rows
from .rows.hosts.setting import Setting as HostSetting
from .rows.search import rows as search_rows
from .rows.search.setting import Setting
from .rows.tier import rows as tier_rows
from .rows.tier.setting import Setting as TierSetting

KEYS = 1_000_000
ROUNDS = 3
VALUE_BYTES = 64
VALUE = "x" * VALUE_BYTES
MSET10 = ["MSET"] + [word for _ in range(10) for word in (f"key:{R}", VALUE)]

# name, pipeline, command, data set, operations, must, aim (ratio to Redis 7.0.15)
CPU_ROWS = [
    ("get_p1", 1, ["GET", f"key:{R}"], "strings", 200_000, 0.88, 0.80),
    ("set_p1", 1, ["SET", f"key:{R}", VALUE], "strings", 200_000, 0.88, 0.80),
    ("get_p16", 16, ["GET", f"key:{R}"], "strings", 800_000, 0.50, 0.38),
    ("set_p16", 16, ["SET", f"key:{R}", VALUE], "strings", 800_000, 0.50, 0.38),
    ("get_p100", 100, ["GET", f"key:{R}"], "strings", 1_000_000, 0.33, 0.22),
    ("set_p100", 100, ["SET", f"key:{R}", VALUE], "strings", 1_000_000, 0.33, 0.22),
    ("mset10_p16", 16, MSET10, "strings", 160_000, 0.42, 0.30),
    ("incr_p16", 16, ["INCR", f"counter:{R}"], "counters", 800_000, 0.55, 0.45),
    ("lpush_p16", 16, ["LPUSH", "mylist", VALUE], "types", 800_000, 0.50, 0.40),
    ("sadd_p16", 16, ["SADD", "myset", f"element:{R}"], "types", 800_000, 0.42, 0.35),
    # The same over 1M small ones. The table that the limits belong to is headed "1M keys"; one list and
    # one set are held to them as well.
    ("many_lpush_p16", 16, ["LPUSH", f"mylist:{R}", VALUE], "types", 800_000, 0.50, 0.40),
    ("many_sadd_p16", 16, ["SADD", f"myset:{R}", f"element:{R}"], "types", 800_000, 0.42, 0.35),
    ("hset_p16", 16, ["HSET", f"myhash:{R}", "field1", VALUE, "field2", VALUE], "types", 800_000,
     0.55, 0.45),
    ("zadd_p16", 16, ["ZADD", "myzset", R, f"element:{R}"], "types", 400_000, 0.65, 0.45),
    ("xadd_p16", 16, ["XADD", "mystream", "*", "field1", "8 bytes!"], "types", 800_000, None, None),
    ("lrange100_p16", 16, ["LRANGE", "list100", "0", "99"], "types", 160_000, 0.60, 0.45),
]
# name, command: ours against ourselves
GET, SET = ["GET", f"key:{R}"], ["SET", f"key:{R}", VALUE]
TWO_LOOP_ROWS = [("two_loops_get", GET), ("two_loops_set", SET)]
ONE_LOOP_ROWS = [("16_shards_get", GET), ("16_shards_set", SET)]
SELF_MUST, SELF_AIM = 1.25, 1.10
COMMAND_ROWS = [command_rows.NAME, *cost_rows.ROWS]  # these need --compare


def row_names() -> list[str]:
    return ([row[0] for row in CPU_ROWS] + [name for name, _ in TWO_LOOP_ROWS + ONE_LOOP_ROWS] + memory.ROW_NAMES +
            [row[0] for row in hits.ROWS] + exchanges.ROW_NAMES + [row.name for row in upkeep.ROWS] +
            log_replies.ROW_NAMES +
            log_rows.ROW_NAMES + log_disk.ROW_NAMES + [log_rename.NAME, snapshot.NAME] + replicas.ROW_NAMES +
            cluster.ROW_NAMES + backups.ROW_NAMES + failover.ROW_NAMES + [failover_instructions.NAME] +
            group_cost.ROW_NAMES + tls.ROW_NAMES + observe.ROW_NAMES + maps.ROW_NAMES +
            stores.ROW_NAMES + follow.ROW_NAMES + json_rows.ROW_NAMES + bloom_rows.ROW_NAMES + large.ROW_NAMES +
            mirror.ROW_NAMES + suggestions.ROW_NAMES + huge_keys.ROW_NAMES + queues.ROW_NAMES +
            list(search_rows.ROWS) + list(tier_rows.ROWS) + compression.ROW_NAMES + cores.ROW_NAMES +
            crowds.ROW_NAMES + list(peaks.ROWS) + list(latency.ROWS) + list(hash_rows.ROWS) + list(archive.ROWS) +
            list(host_rows.ROWS) + list(eviction_rows.ROWS) + COMMAND_ROWS)


def keys_of(options: argparse.Namespace) -> int:
    return KEYS // 10 if options.quick else KEYS


def amount_of(options: argparse.Namespace, operations: int) -> int:
    """What a run does of a row's operations."""
    return options.requests or max(1, operations // (10 if options.quick else 1))


def is_wanted(options: argparse.Namespace, name: str) -> bool:
    return not options.rows or any(name == word or name.startswith(word + "_") for word in options.rows.split(","))


def has_only(options: argparse.Namespace, *prefixes: str) -> bool:
    return all(word.startswith(prefixes) for word in options.rows.split(","))


def ours_of(options: argparse.Namespace) -> Kind:
    ours = cobnut(options.binary)
    return Kind(ours.program, ours.default_shards(options.host_cores)) if options.host_cores else ours


def placed_rows(options: argparse.Namespace) -> PlacedRows:
    return PlacedRows(functools.partial(is_wanted, options), options.write_docs, functools.partial(command_of, options))


def run_of(options: argparse.Namespace, peers: Sequence[str]) -> Run:
    return Run([ours_of(options), *map(Kind, peers)], options.rounds, keys_of(options),
               functools.partial(amount_of, options), options.steady_writes)


def eviction_setting(options: argparse.Namespace, run: Run) -> EvictionSetting:
    earlier = cobnut(os.path.join(options.earlier, "cobnut")) if options.earlier else None
    return EvictionSetting(run, options.caffeine, earlier, options.replay_seconds)


def run_eviction_rows(options: argparse.Namespace, run: Run) -> None:
    rows = eviction_rows.ROWS if options.caffeine else eviction_rows.WITHOUT_TRACES
    placed_rows(options).run(eviction_rows.PAGE, rows, eviction_setting(options, run))


def replay_own_trace(options: argparse.Namespace) -> None:
    setting = eviction_setting(options, run_of(options, [options.peer] if options.peer else options.compare))
    trace = own_trace.load(options.trace, options.requests)
    print(own_trace.summary(trace), end="\n\n", flush=True)
    print(pages.markdown(own_trace.measure(setting, trace, options.maxmemory_mb), ()))


class Bench:
    def __init__(self, options: argparse.Namespace, ours: Kind, peer: Kind) -> None:
        self.options, self.ours, self.peer = options, ours, peer
        self.keys, self.amount = keys_of(options), functools.partial(amount_of, options)
        self.alone = Run([ours], options.rounds, self.keys, self.amount, options.steady_writes)
        self.beside_peer = self.alone._replace(kinds=[ours, peer])

    def wanted(self, name: str) -> bool:
        return is_wanted(self.options, name)

    def say(self, text: str) -> None:
        print(text, file=sys.stderr, flush=True)

    def row(self, figure: str, ours: str, other: str, ratio: float, must: float | None, aim: float | None,
            beside_peer: bool = True) -> None:
        """Prints one line of the table; ratio is what must and aim speak of."""
        if beside_peer and not judged.judges_ratios:
            must = aim = None
        cells = [figure, ours, other, f"{ratio:.2f}" if ratio < 10 else f"{ratio:.0f}",
                 f"{must or ''}", f"{aim or ''}", judged.verdict(ratio, must, aim)]
        print("| " + " | ".join(cells) + " |", flush=True)

    def run_load(self, server: Metered, command: Sequence[str], pipeline: int, operations: int, clients: int = CLIENTS,
                 core: int | None = LOAD_CORE, nice: int = 0) -> float:
        """µs of server CPU per operation of one run of redis-benchmark."""
        words = load.benchmark(server, command, pipeline, operations, self.keys, clients)
        return load.cpu_us(server, words, operations, core, nice)

    def operations(self, row_operations: int, pipeline: int, clients: int = CLIENTS) -> int:
        return load.whole_rounds(self.amount(row_operations), pipeline, clients)

    def fill(self, server: Metered, data: str) -> None:
        if data == "strings":
            server.load_strings(self.keys, VALUE_BYTES)
        elif data == "counters":
            server.load(("SET", key(i, "counter"), "1000000") for i in range(self.keys))
        else:
            server.load([("RPUSH", "list100", *(f"element:{i:012d}" for i in range(100)))])

    def supported(self, server: Metered, command: Sequence[str]) -> bool:
        """Whether the server knows the command; tried with a key of its own."""
        reply = server.ask(*[word.replace(R, "0") for word in command])
        return not resp.is_error(reply, "ERR unknown")

    def cpu_rows(self, data: str, rows: Sequence[Any]) -> None:
        rows = [row for row in rows if self.wanted(row[0])]
        if not rows:
            return
        with self.ours.server(core=SERVER_CORE) as ours, self.peer.server(core=SERVER_CORE) as peer:
            known = []
            for row in rows:
                if self.supported(ours, row[2]):
                    known.append(row)
                else:
                    print(f"| {row[0]} µs/op | not there yet | | | {row[5]} | {row[6]} | |")
            if not known:
                return
            for server in (ours, peer):
                self.say(f"loading {data} into {server.name}")
                self.fill(server, data)
            for name, pipeline, command, _, operations, must, aim in known:
                operations = self.operations(operations // load.SLICES, pipeline)
                mine, its = load.medians(
                    [ours, peer], load.turns_of(self.options.rounds, pipeline),
                    lambda server: self.run_load(server, command, pipeline, operations))
                self.row(f"{name} µs/op", f"{mine:.2f}", f"{its:.2f}", mine / its, must, aim)

    def self_rows(self, rows: Sequence[tuple[str, list[str]]], variants: Sequence[tuple[str, dict[str, Any]]],
                  clients: int, pinned: bool, nice: int) -> None:
        """Ours in two set-ups, side by side; the ratio is the first to the second."""
        rows = [row for row in rows if self.wanted(row[0])]
        if not rows:
            return
        core = SERVER_CORE if pinned else None
        (label_a, start_a), (label_b, start_b) = variants
        with self.ours.server(core=core, **start_a) as a, self.ours.server(core=core, **start_b) as b:
            for server in (a, b):
                self.fill(server, "strings")
            for name, command in rows:
                operations = self.operations(800_000, 16, clients)
                one, two = load.medians(
                    [a, b], self.options.rounds,
                    lambda server: self.run_load(server, command, 16, operations, clients,
                                                 LOAD_CORE if pinned else None, nice))
                self.row(f"{name} µs/op", f"{one:.2f} ({label_a})", f"ours {two:.2f} ({label_b})",
                         one / two, SELF_MUST, SELF_AIM, beside_peer=False)

    def section(self, name: str, rows: Sequence[str], measure: Callable[[Run], list[Table]]) -> None:
        """Rows that have a section of the manual to themselves."""
        if not self.ours.is_cobnut or not any(map(self.wanted, rows)):
            return
        tables = measure(self.alone)
        print(f"\n{pages.for_terminal(tables)}", flush=True)
        if self.options.write_docs:
            page = pages.write_section(name, tables, judged.machine(), command_of(self.options), Path(ROOT))
            print(f"\nwrote {page}")

    def third_kind(self) -> Kind | None:
        """Some rows show valkey-server beside redis-server, unless a peer was chosen."""
        return None if self.options.peer else fetched_valkey()

    def run(self) -> None:
        print(f"ours is {self.ours.name}, beside {self.peer.name}, on {judged.machine()}; "
              f"median of {self.options.rounds} rounds of {load.SLICES} runs (P=1: three times as many); "
              f"{self.keys} keys{' (quick)' if self.options.quick else ''}")
        print(f"ours: cobnut {shlex.join(self.ours.flags())}\n")
        print(f"| figure | ours | {judged.peer_name} | ratio | must | aim | verdict |\n" + "|---" * 7 + "|")
        for data in ("strings", "counters", "types"):
            self.cpu_rows(data, [row for row in CPU_ROWS if row[3] == data])
        if self.ours.is_cobnut:
            self.self_rows(TWO_LOOP_ROWS, [("2 loops", {"threads": 2}), ("1 loop", {"threads": 1})],
                           CLIENTS, False, 5)
            self.self_rows(ONE_LOOP_ROWS,
                           [("16 shards", {"shards": 16}), ("1 shard", {"shards": 1})], 16, True, 0)
        exchanges.run(self.wanted, self.options.exchanges, self.ours, self.peer, self.options.rounds,
                      self.keys, self.amount, self.row)
        large.run(self.wanted, self.ours, self.peer, self.options.rounds, self.amount)
        memory.run(self.wanted, self.ours, self.peer, self.keys)
        if self.ours.is_cobnut:
            hits.run(self.wanted, self.options.client, self.ours, self.peer, self.third_kind)
        upkeep.print_rows(self.ours, self.peer, self.third_kind, self.wanted, self.options.quick)
        writer = Writer.beside(self.options.steady_writes)
        log_rows.run(self.wanted, writer, self.ours, self.peer, self.options.rounds, self.keys, self.amount)
        log_replies.run(self.wanted, self.ours, lambda: self.third_kind() or self.peer, self.options.rounds,
                        self.keys, self.amount)
        log_disk.run(self.wanted, writer, self.ours, self.peer, self.options.rounds, self.keys,
                     self.options.restart_keys or self.keys)
        log_rename.run(self.wanted, writer, self.ours, self.peer, self.keys)
        snapshot.run(self.wanted, self.options.steady_writes, self.ours, self.peer,
                     self.options.restart_keys or self.keys)
        peaks.run(self.wanted, self.ours, self.peer)
        huge_keys.run(self.wanted, self.ours, self.peer, self.options.quick)
        replicas.run(self.wanted, self.options.steady_writes, self.ours, self.peer, self.options.rounds, self.keys,
                     self.options.restart_keys or 5 * self.keys, self.amount)
        cluster.run(self.wanted, self.ours, self.peer, self.options.rounds, self.keys, self.amount)
        backups.run(self.wanted, self.options.steady_writes, self.ours, self.peer, self.options.rounds, self.amount)
        if self.ours.is_cobnut:
            failover.run(self.wanted, self.options.steady_writes, self.ours, self.peer, self.options.rounds,
                         self.amount)
            group_cost.run(self.wanted, self.options.steady_writes, self.ours, self.peer, self.options.rounds,
                           self.amount)
            failover_instructions.run(self.wanted, self.ours, self.amount)
        if any(map(self.wanted, tls.ROW_NAMES)):
            tls.run(self.wanted, self.ours, self.third_kind() or self.peer, self.options.rounds, self.keys,
                    self.amount)
        observe.run(self.wanted, self.ours, self.options.rounds, self.keys, self.amount)
        maps.run(self.wanted, self.options.client, self.options.steady_writes, self.ours, self.options.rounds,
                 self.keys, self.amount)
        stores.run(self.wanted, self.options.steady_writes, self.ours, self.options.rounds, self.keys, self.amount)
        self.section(pages.FOLLOWING, follow.ROW_NAMES, lambda run: [follow.measure(self.wanted, run)])
        self.section(pages.MIRROR, mirror.ROW_NAMES, lambda run: [mirror.measure(run)])
        self.section(pages.JSON_AND_BLOOM, json_rows.ROW_NAMES + bloom_rows.ROW_NAMES,
                     lambda run: json_rows.measure(self.wanted, run, self.peer, self.options.json_module) +
                     bloom_rows.measure(self.wanted, run))
        if self.ours.is_cobnut:
            suggestions.run(self.wanted, self.alone)
            search_rows.run(self.wanted, Setting(self.alone, self.options.scale, self.options.pgvector),
                            self.options.write_docs, functools.partial(command_of, self.options))
            placed = placed_rows(self.options)
            placed.run(tier_rows.PAGE, tier_rows.ROWS,
                       TierSetting(self.alone, self.options.quick, self.options.tier_floor))
            placed.run(host_rows.PAGE, host_rows.ROWS, HostSetting(self.beside_peer, self.options.earlier))
            run_eviction_rows(self.options, self.beside_peer)
            placed.run(latency.PAGE, latency.ROWS, latency.Measurements(self.beside_peer))
            hash_rows.run(placed, self.beside_peer, self.options.earlier)
            placed.run(archive.PAGE, archive.ROWS, self.alone)
        compression.run(self.wanted, self.options.exchanges, self.ours, self.peer, self.options.rounds, self.keys,
                        self.amount)
        queues.run(self.wanted, self.ours, self.peer, self.options.rounds, self.amount)
        crowds.run(self.wanted, self.ours, self.peer, self.options.rounds, self.amount)
        cores.print_rows(self.wanted, self.beside_peer)
        if load.shown_commands:
            print("\ncommands:\n  " + "\n  ".join(load.shown_commands))


def command_of(options: argparse.Namespace, row: str = "") -> str:
    """The command that repeats a run or one row of it, without the paths of this machine."""
    words = ["--compare"] if options.compare else []
    words += [f"/path/to/{os.path.basename(program)}" for program in options.compare]
    words += [f"--rows {row or options.rows}"] if options.rows else []
    words += [f"{option} /path/to/{os.path.basename(path)}"
              for option, path in (("--peer", options.peer), ("--json-module", options.json_module)) if path]
    words += ["--pogocache /path/to/pogocache"] if options.pogocache else []
    words += ["--pgvector /path/to/bin"] if options.pgvector else []
    words += ["--tier-floor /path/to/floor"] if options.tier_floor else []
    words += ["--caffeine /path/to/caffeine"] if options.caffeine else []
    words += ["--earlier /path/to/earlier"] if options.earlier and row.startswith(("eviction", "hashes")) else []
    words += [f"--replay-seconds {options.replay_seconds}"] if options.replay_seconds is not None else []
    words += [f"--host-cores {options.host_cores}"] if options.host_cores else []
    words += [f"--scale {options.scale:g}"] if options.scale != 1 else []
    words += [f"--rounds {options.rounds}"] if options.rounds != ROUNDS else []
    words += [f"--requests {options.requests}"] if options.requests else []
    words += ["--quick"] if options.quick else []
    return f'make bench BENCH="{" ".join(words)}"'


def compare_commands(options: argparse.Namespace, run: Run) -> None:
    if is_wanted(options, command_rows.NAME):
        results = command_rows.print_rows(run, options.examples, options.quick)
        if options.write_docs:
            servers = [kind.name for kind in run.kinds]
            command_rows.write(results, servers, command_of(options, command_rows.NAME), Path(ROOT))
            print(f"\nwrote {command_rows.PAGE}")
    placed_rows(options).run(command_rows.PAGE, cost_rows.ROWS, run)


def compare(options: argparse.Namespace) -> None:
    run = run_of(options, options.compare)
    if options.pogocache:
        rows = {pages.POGOCACHE: functools.partial(pogocache.measure, options.pogocache)}
        placed_rows(options).run(pages.PAGES[0], rows, run)
        return
    if has_only(options, "commands", "costs"):
        compare_commands(options, run)
        return
    if has_only(options, "eviction"):
        run_eviction_rows(options, run)
        return
    if has_only(options, "latency"):
        placed_rows(options).run(latency.PAGE, latency.ROWS, latency.Measurements(run))
        return
    if has_only(options, "hashes"):
        hash_rows.run(placed_rows(options), run, options.earlier)
        return
    if has_only(options, "hosts"):
        placed_rows(options).run(host_rows.PAGE, host_rows.ROWS, HostSetting(run, options.earlier))
        return
    result = comparison.measure(run, command_of(options), is_whole=not options.rows)
    caption = pages.caption(result) if result.is_whole else pages.cores_caption(result)
    print(f"{caption}\n\n{pages.for_terminal(result.tables, result.servers)}")
    if options.write_docs:
        print(f"\nwrote {', '.join(pages.write(result, Path(ROOT)))}")


def add_trace_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group(f"traces ({eviction_rows.PAGE})")
    group.add_argument("--trace", default="", metavar="FILE",
                       help="in place of the rows: replays a key on each line, with an optional size;\n"
                            "also CSV, and gzip, xz, zstd or bzip2")
    group.add_argument("--maxmemory-mb", nargs="+", type=int, default=[], metavar="N",
                       help="the limits for --trace (default: 1/16 to 1/2 of its data, at most 1024)")
    group.add_argument("--replay-seconds", type=int, metavar="N",
                       help="spreads each replay of --trace or of the row eviction_peers over this time")
    group.add_argument("--caffeine", default="", metavar="FOLDER",
                       help="a clone of github.com/ben-manes/caffeine, whose traces most rows of eviction need")


def check_trace_options(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    if options.trace and (options.rows or options.write_docs or options.quick or options.caffeine):
        parser.error("--trace takes no --rows, --write-docs, --quick or --caffeine")
    if options.maxmemory_mb and not (options.trace and min(options.maxmemory_mb) > 0):
        parser.error("--maxmemory-mb needs --trace, and limits of at least 1")
    if min(options.requests, options.replay_seconds or 0) < 0:
        parser.error("--requests and --replay-seconds cannot be negative")
    if options.caffeine and not Path(options.caffeine, public_traces.DIRECTORY).is_dir():
        parser.error(f"--caffeine needs a clone of github.com/ben-manes/caffeine, with {public_traces.DIRECTORY}")
    for row in eviction_rows.ROWS:
        if options.rows and is_wanted(options, row) and not (options.caffeine or row in eviction_rows.WITHOUT_TRACES):
            parser.error(f"the row {row} needs --caffeine with a clone of github.com/ben-manes/caffeine")


def check_command_options(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    if options.rows and not options.compare and any(is_wanted(options, row) for row in COMMAND_ROWS):
        parser.error("the rows commands and costs need --compare")
    if options.pogocache and (options.rows or not options.compare or not os.path.isfile(options.pogocache)):
        parser.error("--pogocache needs the path of a program and --compare, and takes no --rows")
    if options.examples and (options.rows != command_rows.NAME or options.write_docs):
        parser.error("--examples needs `--rows commands`, and takes no --write-docs")
    try:
        re.compile(options.examples)
    except re.error as error:
        parser.error(f"--examples needs a regular expression: {error}")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m tools.bench", description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--binary", default="build/cobnut", help="our server (default %(default)s)")
    parser.add_argument("--peer", default="",
                        help="the other server, such as /path/to/valkey-server (default: Debian's redis-server)")
    parser.add_argument("--json-module", default="", metavar="FILE",
                        help="the module that --peer loads for the rows json; without it they have no peer")
    parser.add_argument("--pgvector", default="", metavar="FOLDER",
                        help="the programs of a PostgreSQL with pgvector, as a peer of the rows search")
    parser.add_argument("--pogocache", default="", metavar="PROGRAM",
                        help="with --compare: measures only GET and SET, beside this server too")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the documents of the rows search")
    parser.add_argument("--tier-floor", default="", metavar="PROGRAM",
                        help="a minimal tiered server, as a lower bound in the rows tier_get and tier_set")
    parser.add_argument("--earlier", default="", metavar="FOLDER",
                        help="has cobnut and cores of another version, to judge hosts_threads;\n"
                             "the rows eviction, hashes and --trace need only its cobnut")
    parser.add_argument("--host-cores", type=int, default=0, metavar="N",
                        help="gives our one thread the default shards of N cores, in place of 16 shards")
    parser.add_argument("--compare", nargs="+", default=[], metavar="PROGRAM",
                        help="in place of the rows: the manual's figures and the targets, beside all these servers")
    parser.add_argument("--write-docs", action="store_true",
                        help="with --compare: draw the plot, and rewrite the marked tables of the manual;\n"
                             "with `--rows cores`, commands, costs or hashes too: rewrite only their parts;\n"
                             "with `--rows json,bloom`, follow, mirror, search, tier, hosts, eviction or archive:\n"
                             "rewrite their parts")
    parser.add_argument("--client", default="build/read_through",
                        help="the client of the hits rows (default %(default)s)")
    parser.add_argument("--exchanges", default="build/exchanges",
                        help="the client of transactions, messages and compression (default %(default)s)")
    parser.add_argument("--steady-writes", default="build/steady_writes",
                        help="the client of the rows snapshot, replica, maps and stores, beside those of backup, "
                             "log, tier, maps_fcall and stores_misses (default %(default)s)")
    parser.add_argument("--rows", default="",
                        help="names or beginnings: get,set,memory,two_loops,hits,multi,log")
    parser.add_argument("--examples", default="", metavar="REGEX",
                        help="with `--rows commands`: only the examples whose request or data match, such as ^PF")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--requests", type=int, default=0, help="operations per run, all rows")
    parser.add_argument("--restart-keys", type=int, default=0,
                        help="of the rows log_restart, log_aged and snapshot (default 1M), and replica_sync (5M)")
    parser.add_argument("--quick", action="store_true", help="a tenth of keys and operations")
    parser.add_argument("--list", action="store_true", help="the names of the rows")
    add_trace_options(parser)
    options = parser.parse_args()
    check_trace_options(parser, options)
    check_command_options(parser, options)
    have_places = has_only(options, "search", "tier", "hosts", "eviction", "archive")
    have_places = have_places or options.rows in ("follow", "mirror", "json,bloom")
    if options.write_docs and not (options.compare or have_places):
        parser.error("--write-docs needs --compare, `--rows json,bloom`, or follow, mirror, search, tier, hosts, "
                     "eviction or archive")
    if options.tier_floor and not os.path.isfile(options.tier_floor):
        parser.error("--tier-floor needs the path of a program")
    if options.pgvector and not os.path.isfile(os.path.join(options.pgvector, "postgres")):
        parser.error("--pgvector needs the folder that has the program postgres")
    if options.json_module and not (options.peer and os.path.isfile(options.json_module)):
        parser.error("--json-module needs the module's file, and a --peer that loads it")
    can_compare = (options.rows in ("", "cores") or has_only(options, "hosts") or has_only(options, "eviction") or
                   has_only(options, "commands", "costs") or has_only(options, "hashes") or
                   has_only(options, "latency"))
    if options.compare and (options.peer or not can_compare):
        parser.error("--compare takes no --peer, and only the rows cores, `commands,costs`, hashes, hosts, latency "
                     "or eviction")
    needed = ["cobnut"] if options.trace or has_only(options, "eviction", "hashes") else ["cobnut", "cores"]
    if options.earlier and not all(Path(options.earlier, name).is_file() for name in needed):
        parser.error(f"--earlier needs a folder with {' and '.join(needed)}")
    return options


def main() -> int:
    options = parse_options()
    if options.list:
        print("\n".join(row_names()))
        return 0
    try:
        if options.trace:
            replay_own_trace(options)
        elif options.compare:
            compare(options)
        else:
            peer = Kind(options.peer or "redis")
            judged.peer_name, judged.judges_ratios = peer.name, not options.peer
            Bench(options, ours_of(options), peer).run()
    except (AssertionError, RuntimeError, OSError) as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
