"""How well Cobnut uses the disk: its rates beside the disk's own, and its write amplification."""
import tempfile
import time
from collections.abc import Sequence

from tests.harness import until

from ...clients import load
from ...report.figures import NONE, Figure, Result, Table, at_least, at_most
from .servers import Cobnut, tier_flags
from .setting import MIB, PIPELINE, VALUE_BYTES, Setting, Work

DEPTH = 64
KEYS_PER_READ = 4
HALF_WORK = Work(keys=300_000, memory_mib=60)

# The bytes written for each demoted byte, by the order of the overwrites and the live percentage of the file. They
# are from a simulation that collects the emptiest segment, and has 5 % of the values in memory.
MODEL = {("uniform", 70): 1.9, ("uniform", 80): 2.7, ("zipf", 70): 2.0, ("zipf", 80): 2.9}
# Overwrites per key that are measured. Twice as many come first. Under Zipf, memory absorbs two thirds of them.
PASSES = {"uniform": 1, "zipf": 3}
# A small file reaches its steady state soon. It needs many segments, or the few free ones would distort the result.
SMALL_WORK = Work(keys=0, memory_mib=16, segment_kib=512, segments=512)
QUICK_WORK = Work(keys=0, memory_mib=4, segment_kib=256)


def disk_rates(setting: Setting) -> Sequence[float]:
    keys = setting.work.keys
    arguments = [tempfile.gettempdir(), keys * VALUE_BYTES // MIB, keys // KEYS_PER_READ, VALUE_BYTES, DEPTH]
    written_bytes, reads = setting.call("tier_disk", arguments)
    return written_bytes / VALUE_BYTES, reads


def untiered_rates(setting: Setting) -> Sequence[float]:
    with Cobnut(setting, [], is_pinned=False) as server:
        return [server.add_keys(setting.work.keys)]


def tiered_rates(setting: Setting) -> Sequence[float]:
    keys = setting.work.keys
    with Cobnut(setting, is_pinned=False) as server:
        sets = server.add_keys(keys)
        server.settle()
        cold_share = server.values_demoted() / keys
        return sets, cold_share * server.send("get", "uniform", keys // KEYS_PER_READ)


def save_rate(setting: Setting) -> float:
    with Cobnut(setting, is_pinned=False) as server:
        server.order("CONFIG", "SET", "rdbcompression", "no")
        server.fill()
        cold, began = server.values_demoted(), time.monotonic()
        server.text("BGSAVE")
        until("BGSAVE has ended", lambda: not server.number("persistence", "rdb_bgsave_in_progress"))
        assert server.info("persistence")["rdb_last_bgsave_status"] == "ok", server.failure("could not save")
        return cold / (time.monotonic() - began)


def rates(setting: Setting) -> Result:
    setting = setting._replace(full_work=HALF_WORK)
    (sets, gets), (untiered_sets,), (writes, reads) = load.medians_of_each(
        [tiered_rates, untiered_rates, disk_rates], setting.rounds, lambda measure: measure(setting))
    readers = {f"cold GET, pipeline depth {PIPELINE}": gets, "BGSAVE of cold values": save_rate(setting)}
    figures = [Figure(case, [rate, reads, NONE]) for case, rate in readers.items()]
    figures.append(Figure("SET of new keys", [sets, writes, untiered_sets]))
    targets = [Figure(f"{case}, as a ratio to the disk", [rate / reads], at_least(0.7))
               for case, rate in readers.items()]
    targets.append(Figure("SET, as a ratio to the lesser of 0.5 of the disk and 0.7 of no tier",
                          [sets / min(0.5 * writes, 0.7 * untiered_sets)], at_least(1)))
    return Result(Table("", "values a second", figures, [setting.run.ours.name, "the disk alone", "without a tier"]),
                  targets)


def fill_to(server: Cobnut, live_bytes: int) -> None:
    """Halves the distance in each step, and stops just below."""
    while (missing := live_bytes - server.tier("live_bytes")) > live_bytes // 200:
        server.add_keys(missing // VALUE_BYTES // 2)


def amplification(setting: Setting, order: str, live_percent: int) -> Figure:
    work = QUICK_WORK if setting.is_quick else SMALL_WORK
    with Cobnut(setting, tier_flags(work, "noeviction"), is_pinned=False) as server:
        def overwrite(passes: int) -> tuple[int, int]:
            server.send("set", order, passes * server.keys_set // (4 if setting.is_quick else 1))
            server.settle()
            return server.tier("written_bytes"), server.tier("copied_bytes")

        fill_to(server, work.file_mib * MIB * live_percent // 100)
        before, after = overwrite(2 * PASSES[order]), overwrite(PASSES[order])
        written, copied = (end - start for start, end in zip(before, after))
        live = 100 * server.tier("live_bytes") / (work.file_mib * MIB)
    return Figure(f"{order.capitalize()}, {live_percent} % live",
                  [written / (written - copied), MODEL[order, live_percent], live])


def overwrites(setting: Setting) -> Result:
    cases = list(MODEL)[:1] if setting.is_quick else list(MODEL)
    figures = [amplification(setting, order, live_percent) for order, live_percent in cases]
    columns = [setting.run.ours.name, "the model", "% live at the end"]
    return Result(Table("", "bytes written for each byte that becomes cold", figures, columns),
                  [Figure(f"{each.case}, as a ratio to the model", [each.values[0] / each.values[1]], at_most(1.15))
                   for each in figures])
