"""Uses the server on the given port through redis-py, RQ and django-redis, as an application does."""
import sys

import django
import redis
import rq
from django.conf import settings
from django.core.cache import caches


def main(port: int) -> None:
    client = redis.Redis("127.0.0.1", port)
    for number in range(50):
        client.hset(f"user:{number}", mapping={"name": f"name {number}", "visits": number})
    with client.lock("nightly", timeout=60):
        client.xadd("events", {"kind": "login"})
        client.xread({"events": 0})

    queue = rq.Queue(connection=client)
    jobs = [queue.enqueue("math.sqrt", number) for number in range(10)]
    rq.SimpleWorker([queue], connection=client).work(burst=True, logging_level="WARNING")
    assert all(job.get_status() == "finished" for job in jobs)

    settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache",
                                           "LOCATION": f"redis://127.0.0.1:{port}/1"}})
    django.setup()
    cache = caches["default"]
    cache.set_many({f"page:{number}": "text " * number for number in range(50)}, timeout=3600)
    cache.set("hits", 0)
    cache.incr("hits")
    cache.delete_pattern("page:1*")


if __name__ == "__main__":
    main(int(sys.argv[1]))
