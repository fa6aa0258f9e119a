"""What runs during an event: the application, and clients that judge each answer by the steady rows."""
import contextlib
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from tests.harness import until
from tests.harness.runner import Counts

from .fixture import MirrorFixture, Reader, Refused, answer
from .table import ROWS, STEADY

PAUSE_SECONDS = 0.01  # between two steps of a thread


def check_steady(what: str, found: dict[int, int], earlier: dict[int, int]) -> None:
    wrong = [(row, found.get(row), price) for row, price in earlier.items() if found.get(row, -1) < price]
    assert not wrong, f"{what}: {len(wrong)} rows are missing or stale, as (row, Cobnut, SQL): {wrong[:10]}"


class Traffic:
    def __init__(self, fixture: MirrorFixture) -> None:
        self.fixture, self.items = fixture, fixture.items
        self.counts, self.end = Counts(), threading.Event()
        self.last_refusals: dict[str, str] = {}
        self.steps = [self.commits, self.reads]
        if self.items.shape.schema:
            self.steps += [self.searches, self.aggregations]
        if not fixture.nodes:  # In a cluster, a slot could move between the calls at two masters.
            self.steps.append(self.processors)
        if fixture.writes:
            self.steps.append(self.writes)

    def synced_prices(self, reader: Reader) -> dict[int, int]:
        prices = self.items.prices(f"id <= {STEADY}")
        reader.sync()
        return prices

    def commits(self, _: Reader) -> None:
        self.items.change()

    def writes(self, reader: Reader) -> None:
        """The application deletes none of these rows, or a write could be dead-lettered."""
        items = self.items
        key, steady = f"m:{2 * ROWS + items.random.randrange(20)}", f"m:{items.random.randint(1, STEADY)}"
        answer(reader.router.call(*items.random.choice([
            ["HSET", steady, "title", items.any_title()], ["HSET", key, "title", items.any_title(), "color", "blue"],
            ["HINCRBY", key, "price", "1"], ["HDEL", key, "title"], ["DEL", key]])))

    def reads(self, reader: Reader) -> None:
        earlier = dict(self.items.random.sample(sorted(self.synced_prices(reader).items()), 9))
        check_steady("reads", reader.read(list(earlier)), earlier)

    def searches(self, reader: Reader) -> None:
        earlier = self.synced_prices(reader)
        for _ in range(3):  # Some queries must meet an event that no MAP.SYNC has waited for.
            check_steady("FT.SEARCH", reader.search("@color:{steady}"), earlier)

    def aggregations(self, reader: Reader) -> None:
        earlier = sum(self.synced_prices(reader).values())
        rows, total = reader.totals().get("steady", (0, 0))
        assert rows == STEADY and total >= earlier, f"FT.AGGREGATE: {rows} rows cost {total}; SQL had {earlier}"

    def processors(self, reader: Reader) -> None:
        earlier = self.synced_prices(reader)
        check_steady("MAP.FCALL", reader.process(), earlier)

    def repeat(self, step: Callable[[Reader], None]) -> None:
        with self.fixture.reader() as reader:
            while not self.end.wait(PAUSE_SECONDS):
                try:
                    step(reader)
                    self.counts[step.__name__] += 1
                except Refused as refusal:
                    self.counts["errors"] += 1
                    self.last_refusals[step.__name__] = str(refusal)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Each thread must get an answer before the block, and another after it."""
        def await_answers() -> None:
            before = {step.__name__: self.counts[step.__name__] for step in self.steps}
            try:
                until("each client gets answers", lambda: any(thread.done() for thread in threads) or
                      all(self.counts[name] > count for name, count in before.items()))
            except AssertionError as error:
                raise AssertionError(f"{error}: {self.last_refusals}") from None

        self.end.clear()
        with ThreadPoolExecutor(len(self.steps)) as pool:
            threads = [pool.submit(self.repeat, step) for step in self.steps]
            try:
                await_answers()
                yield
                await_answers()
            finally:
                self.end.set()
        for thread in threads:
            thread.result()
