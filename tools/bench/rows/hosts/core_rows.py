"""What further cores gain, without sockets. These rows have targets only beside an earlier build."""
import os

from ... import cores_model
from ...clients import load
from ...compare.run import say
from ...kinds import cobnut
from ...report.figures import MOST, Figure, Limits, Result, Table
from .. import cores
from .setting import Setting, median_ratio

MODEL_LIMITS = Limits(1, 1.5, is_ratio=False)
GAIN_AIM = 1.3
RUN_MS = 150


def model(setting: Setting) -> Result:
    run, earlier = setting
    hosts = [cores_model.Host(run.client("cores"), count, run.ours.default_shards(count))
             for count in (1, *cores_model.CORES)]
    before = [cores_model.Host(os.path.join(earlier, "cores"), count,
                               cobnut(os.path.join(earlier, "cobnut")).default_shards(count))
              for count in cores_model.CORES if earlier]
    costs = cores_model.measure_costs(hosts + before, run.turns, run.keys)
    figures, targets = [], []
    for each in cores_model.LOADS:
        say(each.case)
        rates = {host: cores_model.play(run.client("cores_model"), each, host, costs).per_second
                 for host in hosts + before}
        figures.append(Figure(each.case, [rates[host] for host in hosts]))
        targets += [Figure(f"{each.case}: {ours.name} against the earlier build with {its.shards:,}",
                           [rates[ours] / rates[its]], MODEL_LIMITS) for ours, its in zip(hosts[1:], before)]
    return Result(Table("", "commands per second, by the model", figures, [host.name for host in hosts]), targets)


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
