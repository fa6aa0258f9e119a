"""Waiting for a condition."""
import time
from collections.abc import Callable

WAIT_SECONDS = 90.0  # for anything that must happen; enough for a sanitized server on a busy machine
FIRST_PAUSE_SECONDS = 0.002
PAUSE_SECONDS = 0.05


def within(seconds: float, holds: Callable[[], object], pause: float = PAUSE_SECONDS) -> bool:
    """Tells whether the condition comes true in time. The pause between two polls doubles up to `pause`."""
    end, next_pause = time.monotonic() + seconds, FIRST_PAUSE_SECONDS
    while not holds():
        if time.monotonic() > end:
            return False
        time.sleep(min(next_pause, pause))
        next_pause = min(2 * next_pause, pause)
    return True


def until(what: str, holds: Callable[[], object], seconds: float = WAIT_SECONDS, pause: float = PAUSE_SECONDS) -> None:
    """Waits for a condition that must come true. `what` states it, for the report of a failure."""
    if not within(seconds, holds, pause):
        raise AssertionError(f"waited {seconds:.0f} s in vain until {what}")
