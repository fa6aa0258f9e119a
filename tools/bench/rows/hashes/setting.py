"""What the rows of hashes share."""
import contextlib
import itertools
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from tests.harness import resp

from ...clients import load
from ...compare.run import Run
from ...kinds import Kind, Metered

PIPELINE = 200


class Setting(NamedTuple):
    run: Run
    earlier: Kind | None

    @property
    def kinds(self) -> list[Kind]:
        """Cobnut, the earlier one if there is one, and the peers."""
        return [self.run.ours, *filter(None, [self.earlier]), *self.run.kinds[1:]]

    @property
    def names(self) -> list[str]:
        return ["an earlier build" if kind is self.earlier and kind.name == self.run.ours.name else kind.name
                for kind in self.kinds]

    @contextlib.contextmanager
    def servers(self, *options: str, of_cobnut: Sequence[str] = ()) -> Iterator[list[Metered]]:
        with contextlib.ExitStack() as stack:
            yield [stack.enter_context(kind.server(
                core=load.SERVER_CORE, options=["--save", "", *options, *(of_cobnut if kind.is_cobnut else ())]))
                for kind in self.kinds]


def load_all(servers: Sequence[Metered], requests: Iterable[Sequence[object]]) -> None:
    """Encodes each request once for all servers, because that takes longer than they need to run it."""
    remaining = iter(requests)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(server.connect()) for server in servers]
        while batch := list(map(resp.encode, itertools.islice(remaining, PIPELINE))):
            for client in clients:
                client.socket.sendall(b"".join(batch))
            for server, client in zip(servers, clients):
                if error := next(filter(resp.is_error, (client.read() for _ in batch)), None):
                    raise RuntimeError(f"{server.name} refused to be loaded: {error}")
