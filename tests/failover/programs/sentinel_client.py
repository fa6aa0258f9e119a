"""Uses a failover group through redis-py's class Sentinel: it writes, has the master changed, and reads.

    python3 sentinel_client.py PASSWORD SENTINEL_PASSWORD SENTINEL_PORT...
"""
import contextlib
import sys
import time

from redis.exceptions import RedisError
from redis.sentinel import Sentinel

NAME = "mymaster"
PAUSE_SECONDS = 0.05


def main(password: str, sentinel_password: str, *ports: str) -> None:
    sentinel = Sentinel([("127.0.0.1", int(port)) for port in ports], min_other_sentinels=2,
                        sentinel_kwargs={"password": sentinel_password}, password=password)
    master = sentinel.master_for(NAME)
    master.set("before", "1")
    old = sentinel.discover_master(NAME)
    assert len(sentinel.discover_slaves(NAME)) == 2
    is_ordered = False
    while True:  # The caller limits the time.
        with contextlib.suppress(RedisError):
            if not is_ordered:
                sentinel.sentinels[0].execute_command("SENTINEL", "FAILOVER", NAME)
                is_ordered = True
            elif sentinel.discover_master(NAME) != old and master.set("after", "2"):
                if sentinel.slave_for(NAME).mget("before", "after") == [b"1", b"2"]:
                    return
        time.sleep(PAUSE_SECONDS)


if __name__ == "__main__":
    main(*sys.argv[1:])
