"""What a second thread gains, without sockets. This row has targets only beside an earlier build."""
import os

from ...clients import load
from ...compare.run import say
from ...report.figures import MOST, Figure, Limits, Result, Table
from .. import cores
from .setting import Setting, median_ratio

GAIN_AIM = 1.3
RUN_MS = 150


def second_thread(setting: Setting) -> Result:
    """The loads of the rows `cores`, with fewer keys and shorter runs."""
    run, earlier = setting
    programs = [run.client("cores"), *[os.path.join(earlier, "cores")] * bool(earlier)]
    setups = [(program, threads) for program in programs for threads in (1, 2)]
    figures, targets = [], []
    for row in cores.ROWS:
        say(row.case)
        one, two, *before = load.side_by_side(setups, run.rounds, lambda setup: cores.per_second(
            setup[0], row, run.keys // 10, run.at_most(RUN_MS), False, setup[1]))
        gain = median_ratio(two, one)
        figures.append(Figure(row.case, [gain]))
        if before:
            must = round(median_ratio(before[1], before[0]), 2)
            targets.append(Figure(f"{row.case} (2 threads do {median_ratio(two, before[1]):.2f} of the earlier build)",
                                  [gain], Limits(must, GAIN_AIM if must < GAIN_AIM else MOST, is_ratio=False)))
    return Result(Table("", "commands per second, without sockets", figures, ["2 threads against 1"]), targets)
