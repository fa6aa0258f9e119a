"""The library `limits`: `rate_limits.py URL flood SECONDS` counts requests of ever new users, and of one busy user.

It uses the scripts of all three strategies, and prints how many requests were counted and refused.
"""
import collections
import itertools
import json
import sys
import time

import limits
import redis

storage = limits.storage.RedisStorage(sys.argv[1])
limiters = itertools.cycle(strategy(storage) for strategy in limits.strategies.STRATEGIES.values())
quota = limits.RateLimitItemPerHour(10**9)
counts = collections.Counter[str]()
end = time.monotonic() + int(sys.argv[3])
for number, limiter in enumerate(limiters):
    if time.monotonic() > end and (counts["refused"] or counts["added"] >= 20_000):
        break
    try:
        limiter.hit(quota, type(limiter).__name__, str(number % 2 and number))
        counts["added"] += 1
    except redis.OutOfMemoryError:
        counts["refused"] += 1
print(json.dumps(counts))
