"""What further cores gain, without sockets. This row has targets only beside an earlier build."""
import os

from ... import cores_model
from ...compare.run import say
from ...kinds import cobnut
from ...report.figures import Figure, Limits, Result, Table
from .setting import Setting

MODEL_LIMITS = Limits(1, 1.5, is_ratio=False)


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
