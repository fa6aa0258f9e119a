"""Dramatiq: `dramatiq_jobs.py URL flood SECONDS` adds jobs, and `dramatiq_jobs.py URL drain JOBS` runs so many.

A flood also sends a job to a second queue after each hundred. It prints how many jobs were added and refused.
Every second job fails once, and is retried.
"""
import collections
import json
import logging
import sys
import threading
import time

import dramatiq
import redis
from dramatiq.brokers.redis import RedisBroker

url, action, amount = sys.argv[1], sys.argv[2], int(sys.argv[3])
broker = RedisBroker(url=url)
dramatiq.set_broker(broker)
done = threading.Semaphore(0)
failed: set[int] = set()
logging.disable()


@dramatiq.actor(queue_name="mail", min_backoff=100, max_backoff=200)
def send_mail(_text: str, number: int) -> None:
    if number % 2 and number not in failed:
        failed.add(number)
        raise ConnectionError("the first try fails")
    done.release()


@dramatiq.actor(queue_name="sms")
def send_sms() -> None:
    pass


if action == "flood":
    counts = collections.Counter[str]()
    end = time.monotonic() + amount
    while time.monotonic() < end or not counts["refused"] and counts["added"] < 20_000:
        try:
            send_mail.send("x" * 1000, counts["added"])
            counts["added"] += 1
        except redis.OutOfMemoryError:
            counts["refused"] += 1
        if (counts["added"] + counts["refused"]) % 100 == 0:
            try:
                send_sms.send()
            except redis.OutOfMemoryError:
                counts["refused in the second queue"] += 1
    print(json.dumps(counts))
else:
    worker = dramatiq.Worker(broker, queues={"mail"})
    worker.start()
    for _ in range(amount):
        done.acquire()
    worker.stop()
