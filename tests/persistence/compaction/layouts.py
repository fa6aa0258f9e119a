"""The extreme numbers of threads and shards."""
from tests.harness.fixtures.log import LogFixture
from tests.harness.marks import unsanitized
from tests.harness.twins import Twins


@unsanitized
def test_any_shards(fixture: LogFixture) -> None:
    """The marks of 1 shard open with 4,096, and theirs with 1, and with fewer shards than threads."""
    twins = Twins(fixture, fixture.logged())
    twins.fill()
    for threads, shards, compacts in (1, 1, True), (2, 4096, True), (5, 2, False), (1, 1, False):
        twins.node.layouts = [(threads, shards)]
        twins.restart(twins.node.kill)
        assert twins.node.ask("CONFIG", "GET", "shards") == [b"shards", b"%d" % shards]
        if compacts:
            twins.ripen()
        twins.write(10)
