"""The row `commands` of a comparison, and its part of the manual."""
import statistics
from collections.abc import Sequence
from pathlib import Path

from ...compare.run import Run, say
from ...report import judged, pages, ratio_plot
from ...report.figures import Figure, Limits, Table
from . import table
from .measure import Measured, measure

NAME = "commands"
PAGE, PLOT = "docs/benchmarks/commands.md", "command_ratios.svg"
MEAN, WORST = Limits(0.52, 0.40, is_ratio=False), Limits(1.0, 0.8, is_ratio=False)


def summary(results: Sequence[Measured]) -> Table:
    ratios = [each.ratio for each in results]
    return Table("", f"{len(ratios)} examples, {sum(ratio > 1 for ratio in ratios)} behind", [
        Figure("geometric mean", [statistics.geometric_mean(ratios)], MEAN),
        Figure("median", [statistics.median(ratios)]),
        Figure("worst", [max(ratios)], WORST)], ["ratio"])


def listing(results: Sequence[Measured], servers: Sequence[str]) -> Table:
    def figure(each: Measured) -> Figure:
        example = each.example
        case = ", ".join(filter(None, [f"`{example.request}`", example.data.label]))
        return Figure(case, [each.ratio, *each.cpu_us], example.limits and example.limits._replace(is_ratio=False))

    return Table("", "µs of server CPU per operation", list(map(figure, results)), ["ratio", *servers])


def worst_first(results: Sequence[Measured]) -> list[Measured]:
    return sorted(results, key=lambda each: -each.ratio)


def write(results: Sequence[Measured], servers: Sequence[str], command: str, root: Path) -> None:
    page, title = root / PAGE, f"Server CPU of {servers[0]} against the better of {' and '.join(servers[1:])}"
    picture = ratio_plot.draw(title, "One bar for each example, sorted by its ratio. Lower is better.",
                              [(each.ratio, each.example.name) for each in results])
    page.with_name(PLOT).write_text(picture, encoding="utf-8")
    pages.write_row(page, NAME, [f"![{title}]({PLOT})", pages.markdown(summary(results), ())],
                    judged.machine(), command)
    for name, shown in (("selected", [each for each in results if each.example.limits]),
                        ("behind", [each for each in worst_first(results) if each.ratio > 1])):
        pages.write_part(page, name, pages.markdown(listing(shown, servers), ()) if shown else "None.")


def print_rows(run: Run, pattern: str, is_quick: bool) -> list[Measured]:
    results = []
    for each in measure(run, table.chosen(pattern), is_quick):
        say(f"{each.ratio:.2f} at pipeline depth {each.pipeline}: {each.example.name}")
        results.append(each)
    if not results:
        raise RuntimeError(f"no example matches `{pattern}` and has a peer")
    everything = listing(worst_first(results), [kind.name for kind in run.kinds])
    targets = pages.targets([everything._replace(heading="ratio"), summary(results)])
    print(f"{pages.markdown(everything, ())}\n\n{targets}", flush=True)
    return results
