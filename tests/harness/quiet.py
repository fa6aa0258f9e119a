"""Checks that a server log has no warning. src/WARNINGS.md says why ordinary use must cause none."""
import re

WARNING = re.compile(r"(?m)^\d[-\d :.]* warning (.*)$")
# These tell of the machine that runs the test: its cores, its disk, its memory and its load.
OF_THE_MACHINE = re.compile(r"CPUs available|min-free-disk|The process uses|"
                            r"still wait to be saved|hangs in a save|have not acknowledged changes for")


def warnings_in(log: str) -> list[str]:
    return [text for text in WARNING.findall(log) if not OF_THE_MACHINE.search(text)]


def check_quiet(*logs: str) -> None:
    assert all(" notice " in log for log in logs), "this is no server log in the default format"
    warnings = [text for log in logs for text in warnings_in(log)]
    assert not warnings, "\n".join(["ordinary use has caused these warnings:", *warnings])
