"""What the Python scripts for programs share: `ok NAME` or `not ok NAME: why` for each test.

The server is fresh, and each test uses keys of its own.
"""

import sys
import traceback
from typing import Any, Callable, Sequence, Type

import redis

WITHIN_SECONDS = 60  # whatever takes longer hangs


def connect() -> redis.Redis:
    """To the server under test: the scripts are called with its port."""
    return redis.Redis(port=int(sys.argv[1]), socket_timeout=WITHIN_SECONDS)


def equal(found: Any, expected: Any) -> None:
    assert found == expected, f"{found!r} is not {expected!r}"


def raises(kind: Type[BaseException], call: Callable[..., Any], *arguments: Any, **options: Any) -> None:
    try:
        call(*arguments, **options)
    except kind:
        return
    raise AssertionError(f"no {kind.__name__}")


def run(tests: Sequence[Callable[[redis.Redis], None]], new_client: Callable[[], redis.Redis] = connect) -> int:
    """The exit status: 1 when a test failed."""
    failed = 0
    for test in tests:
        client = new_client()
        try:
            test(client)
            print(f"ok {test.__name__}", flush=True)
        except Exception:  # whatever it was, the other tests still count
            failed += 1
            print(f"not ok {test.__name__}: {traceback.format_exc().strip().splitlines()[-1]}", flush=True)
        finally:
            client.close()
    return 1 if failed else 0
