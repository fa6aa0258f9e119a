"""The hash slots of a cluster."""
import binascii
import functools
import itertools
import re

SLOTS = 16384
THIRDS = [range(0, 5461), range(5461, 10923), range(10923, SLOTS)]  # as `redis-cli --cluster create` assigns them


def slot_of(key: str) -> int:
    tag = re.search(r"{(.+?)}", key)
    return binascii.crc_hqx((tag[1] if tag else key).encode(), 0) % SLOTS


@functools.cache
def tag_of(slot: int) -> str:
    """Keys that begin with this hash tag lie in the slot."""
    return "{%d}" % next(n for n in itertools.count() if binascii.crc_hqx(b"%d" % n, 0) % SLOTS == slot)
