"""What all measurements of a comparison share."""
import contextlib
import os
import sys
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from ..clients import load
from ..kinds import Kind, Metered

VALUE_BYTES = 64
TURNS_OF_ROUND = 3


class Run(NamedTuple):
    kinds: Sequence[Kind]  # Cobnut is the first
    rounds: int
    keys: int
    amount: Callable[[int], int]
    steady_writes: str  # the other clients are beside it

    @property
    def ours(self) -> Kind:
        return self.kinds[0]

    @property
    def turns(self) -> int:
        """How many short runs each server gets for a figure of CPU time."""
        return self.rounds * TURNS_OF_ROUND

    def client(self, name: str) -> str:
        return os.path.join(os.path.dirname(self.steady_writes), name)

    def at_most(self, amount: int) -> int:
        """Shrinks with `--quick`, but does not grow with `--requests`."""
        return min(self.amount(amount), amount)

    @contextlib.contextmanager
    def filled_servers(self) -> Iterator[list[Metered]]:
        """One of each kind, pinned to the same core, with the default keys."""
        with contextlib.ExitStack() as stack:
            servers = [stack.enter_context(kind.server(core=load.SERVER_CORE)) for kind in self.kinds]
            for server in servers:
                server.load_strings(self.keys, VALUE_BYTES)
            yield servers


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)
