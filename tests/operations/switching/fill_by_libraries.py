"""Fills the server on the port argv[1] through django-redis, RQ and redis-py."""
import random
import sys

import django
import redis
import rq
from django.conf import settings

WORDS = "order price stock title colour shipping customer review basket invoice discount warehouse".split()


def sentence(chance: random.Random, words: int) -> str:
    return " ".join(f"{chance.choice(WORDS)}{chance.randrange(50)}" for _ in range(words))


def fill_django_cache(port: int, chance: random.Random) -> None:
    settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache",
                                           "LOCATION": f"redis://127.0.0.1:{port}/1"}})
    django.setup()
    from django.core.cache import cache

    def page() -> str:
        items = "".join(f'<li class="item">{sentence(chance, 6)}</li>' for _ in range(chance.randrange(5, 40)))
        return f"<html><body><ul>{items}</ul></body></html>"

    cache.set_many({f"page.{number}": page() for number in range(6000)}, timeout=3600)
    cache.set_many({f"session.{chance.getrandbits(128):032x}": {"user": number, "basket": sentence(chance, 8)}
                    for number in range(8000)}, timeout=7200)


def fill_queue(connection: redis.Redis, chance: random.Random) -> None:
    queue = rq.Queue("mail", connection=connection)
    queue.enqueue_many([queue.prepare_data("mail.send", args=(sentence(chance, 10),)) for _ in range(3000)])


def fill_rows(connection: redis.Redis, chance: random.Random) -> None:
    pipeline = connection.pipeline(transaction=False)
    for number in range(12000):
        pipeline.hset(f"user:{number}", mapping={
            "name": sentence(chance, 2), "email_address": f"user{number}@example.com",
            "created_at": 1700000000 + number,
            "preferred_language": chance.choice(["en", "de", "fr"]), "loyalty_points": chance.randrange(10000)})
    for number in range(300):
        pipeline.sadd(f"tags:{number}", *sentence(chance, chance.randrange(1, 300)).split())
        pipeline.zadd(f"scores:{number}", {str(user): chance.random() for user in range(chance.randrange(1, 300))})
        pipeline.xadd(f"events:{number % 10}", {"text": sentence(chance, 10)})
    pipeline.execute()


def main(port: int) -> None:
    chance = random.Random(1)
    connection = redis.Redis(host="127.0.0.1", port=port)
    fill_django_cache(port, chance)
    fill_queue(connection, chance)
    fill_rows(connection, chance)


if __name__ == "__main__":
    main(int(sys.argv[1]))
