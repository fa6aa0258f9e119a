"""Appends numbers to a list with redis-py."""
import os

import redis
from environment import ADDRESSES, MASTER_NAME, PASSWORD, RETRIES, keep_writing
from redis.backoff import ConstantBackoff
from redis.retry import Retry


def connect() -> redis.Redis:
    options: dict = {"retry": Retry(ConstantBackoff(0.25), 40)} if RETRIES else {}
    if MASTER_NAME:
        return redis.Sentinel(ADDRESSES).master_for(MASTER_NAME, password=PASSWORD, **options)
    return redis.Redis(*ADDRESSES[0], password=PASSWORD, **options)


if __name__ == "__main__":
    client = connect()
    keep_writing(lambda number: client.rpush(os.environ["KEY"], number))
