"""A script that stands still in its middle while other clients act."""
import contextlib
from collections.abc import Iterator

from tests.harness import Client, Server, until

NEVER_BUSY = ["--busy-reply-threshold", "1000000"]
MARK = "the script pauses"
PAUSE = f" redis.log(redis.LOG_WARNING, '{MARK}') while redis.call('PUBSUB', 'NUMSUB', 'go')[2] == 0 do end "


@contextlib.contextmanager
def paused(node: Server, runner: Client, before: str, after: str, *keys: str) -> Iterator[None]:
    """The script runs `after` when the block has ended. The caller then reads its reply from `runner`."""
    until("nobody has subscribed", lambda: runner.call("PUBSUB", "NUMSUB", "go")[1] == 0)
    pauses = node.log().count(MARK)
    runner.send_requests([("EVAL", before + PAUSE + after, len(keys), *keys)])
    until(MARK, lambda: node.log().count(MARK) > pauses)
    with node.client() as subscriber:
        try:
            yield
            for _ in range(8):  # each loop has some turns, so it has seen what the block has sent
                node.ask("PING")
        finally:
            subscriber.call("SUBSCRIBE", "go")
        until("the script has ended", runner.has_input)
