"""The rows `costs` of a comparison: what a pipeline on one thread does not show."""
import contextlib
import itertools
import tempfile
from collections.abc import Callable

from tests.harness import certificates

from ... import callgrind
from ...clients import load
from ...compare.run import VALUE_BYTES, Run
from ...kinds import Kind
from ...report.figures import LEAST, Figure, Limits, Result, Table
from .. import log_rows, tls
from . import prefix_rows, saves, second_thread

INSTRUCTIONS = {"get": Limits(1100, 900, is_ratio=False), "set": Limits(1300, 1100, is_ratio=False)}
FSYNC_LIMITS, HANDSHAKE_LIMITS = Limits(1.5, 1.0), Limits(1.0, LEAST)
SYNCED_SETS, HANDSHAKES = 6000, 15  # in a run


def beside(kinds: list[Kind], heading: str, figures: list[Figure]) -> Result:
    return Result(Table("", heading, figures, [kind.name for kind in kinds]), figures)


def instructions(run: Run) -> Result:
    options = callgrind.parse_options([])
    return beside([run.ours], "user instructions per operation, pipeline depth 16", [
        Figure(row.upper(), [callgrind.per_operation(run.ours, options, row)], limits)
        for row, limits in INSTRUCTIONS.items()])


def fsync(run: Run) -> Result:
    keys = run.keys // 10
    with contextlib.ExitStack() as stack:
        sides = [(stack.enter_context(log_rows.server_of(kind, policy)), log_rows.Setup(policy, 1))
                 for kind, policy in itertools.product(run.kinds, ("off", "always"))]
        for server, _ in sides:
            server.load_strings(keys, VALUE_BYTES)
        cpu_us = load.medians(sides, run.turns,
                              lambda side: log_rows.measure(side[0], side[1], keys, run.amount(SYNCED_SETS)).cpu_us)
    without, synced = cpu_us[::2], cpu_us[1::2]
    added = [more - less for less, more in zip(without, synced)]
    # Noise can hide what a peer adds. Then there is no ratio to judge.
    limits = FSYNC_LIMITS if min(added[1:]) > 0 else None
    return beside(list(run.kinds), f"µs of server CPU per SET, {load.CLIENTS} clients, no pipeline", [
        Figure("added by `appendfsync always`", added, limits)])


def handshakes(run: Run) -> Result:
    """The peer is Debian's Redis, because it has the same OpenSSL."""
    kinds = [run.ours, Kind("redis")]
    with tempfile.TemporaryDirectory(prefix="cobnut_bench_") as folder, contextlib.ExitStack() as stack:
        authority = certificates.Authority(folder, certificates.RSA)
        sides = [stack.enter_context(tls.started(kind, authority)) for kind in kinds]
        figures = [Figure(case, load.medians(
            sides, run.turns, lambda side: 1e6 / tls.connections_a_second(side, run.at_most(HANDSHAKES), resumes)),
            HANDSHAKE_LIMITS) for case, resumes in (("full", False), ("resumed", True))]
    return beside(kinds, "µs of server CPU per TLS handshake", figures)


ROWS: dict[str, Callable[[Run], Result]] = {
    "costs_instructions": instructions,
    "costs_scan": prefix_rows.scans,
    "costs_keys": prefix_rows.keys,
    "costs_threads": second_thread.measure,
    "costs_scripts": second_thread.short_scripts,
    "costs_fsync": fsync,
    "costs_handshakes": handshakes,
    "costs_long_stream": saves.long_stream,
    "costs_save": saves.save,
}
