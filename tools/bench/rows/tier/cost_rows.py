"""What a request and a key cost, beside memcached and the floor."""
import contextlib
import functools
import statistics
from collections.abc import Callable, Sequence

from tests.harness import until

from ...clients import load
from ...compare.run import TURNS_OF_ROUND
from ...report.figures import NONE, Figure, Result, Table, at_most
from .servers import Cobnut, Floor, Memcached, Tiered, tier_flags
from .setting import MIB, PIPELINE, Setting

Make = Callable[[Setting], Tiered]

KEYS_PER_GET = 60  # a turn reads so few of the keys that memcached rarely finds one in the page cache
PROGRAM_MIB, BUFFERS_MIB = 32, 48
KEYS_PER_STEP, UNWRITTEN_BYTES_MAX = 8000, 8 * MIB  # together these fit into the write buffers


def makers(setting: Setting) -> list[Make]:
    return [Cobnut, Memcached, Floor] if setting.floor else [Cobnut, Memcached]


def ratios(figure: Figure, memcached: float = 0, floor: float = 0) -> list[Figure]:
    """Judges Cobnut against each other server that has run and has a limit."""
    ours, *others = figure.values
    return [Figure(f"{figure.case}, as a ratio to {name}", [ours / other], at_most(must))
            for name, must, other in zip(("memcached", "the floor"), (memcached, floor), others) if must]


def gets(setting: Setting) -> Result:
    keys = setting.work.keys
    requests = load.whole_rounds(keys // KEYS_PER_GET, PIPELINE)
    cold_shares: dict[Tiered, float] = {}

    def turn(pipeline: int, server: Tiered) -> Sequence[float]:
        server.drop_page_cache()
        cpu_ns, read = server.cpu_ns(), server.disk_bytes("read")
        server.send("get", "uniform", requests, pipeline)
        return ((server.cpu_ns() - cpu_ns) / requests / 1000,
                (server.disk_bytes("read") - read) / (requests * cold_shares[server]))

    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(make(setting)) for make in makers(setting)]
        for server in servers:
            server.fill()
            cold_shares[server] = server.values_demoted() / keys
            server.send("get", "uniform", keys // 10)  # only second reads promote, so the first ones cost less
        (single_us, read_bytes), (pipelined_us, _) = (
            zip(*load.medians_of_each(servers, setting.rounds * TURNS_OF_ROUND, functools.partial(turn, pipeline)))
            for pipeline in (1, PIPELINE))
    single = Figure("no pipeline: µs of CPU", single_us)
    pipelined = Figure(f"pipeline depth {PIPELINE}: µs of CPU", pipelined_us)
    read = Figure("bytes read for a cold value", read_bytes)
    cold = Figure("% of the values are cold", [100 * share for share in cold_shares.values()])
    return Result(Table("", "GET", [single, pipelined, read, cold], [server.title for server in servers]),
                  [*ratios(single, memcached=0.6, floor=1.7), *ratios(pipelined, memcached=0.3, floor=2.0),
                   *ratios(read, floor=1.1)])


def sets(setting: Setting) -> Result:
    keys = setting.work.keys
    titles: dict[Make, str] = {}

    def turn(make: Make) -> Sequence[float]:
        with make(setting) as server:
            titles[make] = server.title
            cpu_ns, written = server.cpu_ns(), server.disk_bytes("write")
            server.add_keys(keys)
            server.settle()
            return ((server.cpu_ns() - cpu_ns) / keys / 1000, keys - server.keys_kept(),
                    (server.disk_bytes("write") - written) / (server.values_demoted() or NONE))

    runs = load.side_by_side(makers(setting), setting.rounds, turn)
    cpu_us, lost_keys, written_bytes = zip(*(zip(*turns) for turns in runs))
    cpu = Figure("µs of CPU", [statistics.median(turns) for turns in cpu_us])
    lost = Figure("keys lost in the worst round", [max(turns) for turns in lost_keys], at_most(0))
    written = Figure("bytes written for a cold value", [statistics.median(turns) for turns in written_bytes])
    return Result(Table("", f"SET of {keys:,} new keys", [cpu, lost, written], list(titles.values())),
                  [*ratios(cpu, memcached=0.9), lost, *ratios(written, floor=1.05)])


def cold_key_bytes(setting: Setting) -> float:
    """`tier-debug` does not wait for a write buffer, so the load does."""
    with Cobnut(setting, [*tier_flags(setting.work), "--tier-debug", "always"]) as server:
        empty = server.number("memory", "used_memory")
        while left := setting.work.keys - server.keys_set:
            server.add_keys(min(left, KEYS_PER_STEP))
            until("the disk has caught up",
                  lambda: server.tier("live_bytes") - server.tier("written_bytes") < UNWRITTEN_BYTES_MAX)
        assert server.values_demoted() == server.keys_set, "some values have stayed in memory"
        return (server.number("memory", "used_memory") - empty) / server.keys_set


def promised_mib(limit_mib: int) -> float:
    """What docs/operating/sizing.md allows for the program and for late eviction, plus the tier's buffers and loads."""
    return limit_mib + max(0.05 * limit_mib, PROGRAM_MIB) + 0.01 * limit_mib + BUFFERS_MIB + 0.1 * limit_mib


def memory(setting: Setting) -> Result:
    work = setting.work
    with Memcached(setting) as peer:
        peer.fill()
        its_key, its_loaded = peer.item_bytes() / work.keys, peer.rss_bytes()
    with Cobnut(setting) as ours:
        ours.fill()
        loaded = ours.rss_bytes()
        ours.send("set", "uniform", work.keys)  # fills the rest of the file, so that the collector runs
        ours.send("get", "uniform", work.keys // 10)
        peak = ours.memory_bytes("VmHWM")
    figures = [Figure("bytes for a cold key", [cold_key_bytes(setting), its_key], at_most(60)),
               Figure("MiB resident after the load", [loaded / MIB, its_loaded / MIB]),
               Figure("MiB resident at the peak, with overwrites and reads", [peak / MIB, NONE],
                      at_most(promised_mib(work.memory_mib)))]
    return Result(Table("", f"with a limit of {work.memory_mib} MiB", figures, [ours.title, peer.title]), figures)
