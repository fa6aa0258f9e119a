"""GET and SET beside Pogocache too. It has too few commands for the other parts of a comparison."""
import subprocess

from tests.harness import HOST

from ..clients import load
from ..kinds import Metered
from ..report.figures import Result, Table
from . import commands
from .run import VALUE_BYTES, Run


class Server(Metered):
    def words(self) -> list[str]:
        return ["taskset", "-c", str(load.SERVER_CORE), self.program, "-h", HOST, "-p", str(self.port),
                "--threads", "1"]

    def terminate(self) -> None:
        self.kill()


def measure(program: str, run: Run) -> Result:
    with Server(program) as pogocache, run.filled_servers() as servers:
        name = subprocess.check_output([pogocache.program, "--version"], text=True).strip().capitalize()
        pogocache.load_strings(run.keys, VALUE_BYTES)
        figures = [commands.cpu_figure(run, [*servers, pogocache], command)
                   for command in commands.PLOTTED + commands.DEEP_PIPELINES]
    return Result(Table("", commands.CPU, figures, [*(kind.name for kind in run.kinds), name]), [])
