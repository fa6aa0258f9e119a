"""Server CPU of hashes. The limits are ratios to a Cobnut without layouts, so only `--earlier` judges them."""
import math
import statistics
from collections.abc import Sequence

from tests.harness import HOST, until

from ...clients import load
from ...compare.run import say
from ...kinds import Kind, Metered
from ...report import pages
from ...report.figures import Figure, Result, Table, at_most
from ..commands.collection_examples import HASH_EXAMPLES
from ..commands.data import SMALL
from ..commands.example import Data, on
from ..commands.measure import measure
from . import shapes
from .setting import Setting, load_all

COMMAND_LIMITS, WIDE_ROW_LIMITS, COPY_LIMITS = at_most(1.05), at_most(0.8), at_most(1.2)
LAYOUT_KEYS = 1000  # The 100 keys of the other examples are usually too few to learn a layout from.

WIDE_FIELDS = " ".join(map(str, next(shapes.requests(shapes.wide_row, 1))[2:]))
WIDE_ROWS = Data("wide row", f"HSET k# {WIDE_FIELDS}", LAYOUT_KEYS)
WIDE_EXAMPLES = on(WIDE_ROWS, f"HGET k# {shapes.COUNTERS[len(shapes.COUNTERS) // 2]}", "HGETALL k#",
                   limits=WIDE_ROW_LIMITS)
LAYOUT_EXAMPLES = [each._replace(data=each.data._replace(label=f"{each.data.label}, in a layout", keys=LAYOUT_KEYS))
                   for each in HASH_EXAMPLES if each.data.elements == SMALL]


def against_earlier(setting: Setting, figures: Sequence[Figure]) -> list[Figure]:
    return [each._replace(case=f"{each.case}, as a ratio to {setting.names[1]}",
                          values=[each.values[0] / each.values[1]]) for each in figures if setting.earlier]


def mean_of(case: str, figures: Sequence[Figure]) -> Figure:
    """It leaves out the examples that any of the servers lacks."""
    common = [figure.values for figure in figures if not any(map(math.isnan, figure.values))]
    return Figure(f"geometric mean of {len(common)} {case}", list(map(statistics.geometric_mean, zip(*common))))


def commands(setting: Setting) -> Result:
    run, heading = setting.run._replace(kinds=setting.kinds), "µs of server CPU per operation"
    is_quick = run.at_most(LAYOUT_KEYS) < LAYOUT_KEYS
    wide, plain, shared = ([Figure(", ".join(filter(None, [f"`{example.request}`", example.data.label])), cpu_us,
                                   example.limits or COMMAND_LIMITS)
                            for example, _, cpu_us in measure(run, examples, is_quick)]
                           for examples in (WIDE_EXAMPLES, HASH_EXAMPLES, LAYOUT_EXAMPLES))
    say(pages.markdown(Table("", heading, plain + shared), setting.names))
    shown = [*wide, mean_of("examples of hash commands", plain), mean_of("of them, in a layout", shared)]
    return Result(Table("", heading, shown, setting.names), against_earlier(setting, wide + plain + shared))


def cpu_seconds(server: Metered) -> float:
    """Includes the child process by which a peer has sent its snapshot."""
    until("the snapshot has ended", lambda: not server.number("persistence", "rdb_bgsave_in_progress"))
    info = server.info("cpu")
    return server.cpu_ns() / 1e9 + sum(float(info.get(f"used_cpu_{mode}_children", 0)) for mode in ("sys", "user"))


def save_start_and_sync(kind: Kind, server: Metered) -> list[float]:
    before = cpu_seconds(server)
    server.order("SAVE")
    save = cpu_seconds(server) - before
    server.kill()
    server.start()
    start = cpu_seconds(server)
    with kind.server(core=load.LOAD_CORE, options=["--save", "", "--replicaof", HOST, str(server.port)]) as replica:
        replica.await_link()
        return [save, start, cpu_seconds(server) - start + cpu_seconds(replica)]


def copies(setting: Setting) -> Result:
    with setting.servers("--repl-diskless-sync-delay", "0", "--shutdown-timeout", "0") as servers:
        load_all(servers, shapes.requests(shapes.row, setting.run.keys))
        seconds = load.medians_of_each(list(zip(setting.kinds, servers)), setting.run.rounds,
                                       lambda side: save_start_and_sync(*side))
    figures = [Figure(case, values, COPY_LIMITS) for case, values in
               zip(("`SAVE`", "a start from the dump", "a full sync, master and replica"), zip(*seconds))]
    return Result(Table("", f"seconds of server CPU, {setting.run.keys:,} rows", figures, setting.names),
                  against_earlier(setting, figures))
