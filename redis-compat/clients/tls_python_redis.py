"""Debian's python3-redis over TLS: tls_python_redis.py PORT FOLDER_OF_CERTIFICATES"""

import os
import sys

import redis

import testing
from testing import equal, raises


def connect(with_certificate: bool = True) -> redis.Redis:
    files = {"ssl_ca_certs": "ca.crt"}
    files |= {"ssl_certfile": "client.crt", "ssl_keyfile": "client.key"} if with_certificate else {}
    return redis.Redis(port=int(sys.argv[1]), socket_timeout=testing.WITHIN_SECONDS, ssl=True, ssl_check_hostname=True,
                       **{option: os.path.join(sys.argv[2], name) for option, name in files.items()})


def large_value(client: redis.Redis) -> None:
    value = os.urandom(1_000_000)
    client.set("large", value)
    assert client.get("large") == value, "another value came back"


def pipeline(client: redis.Redis) -> None:
    requests = client.pipeline(transaction=False)
    for _ in range(1000):
        requests.incr("n")
    equal(requests.execute(), list(range(1, 1001)))


def messages(client: redis.Redis) -> None:
    with client.pubsub() as subscriber:
        subscriber.subscribe("news")
        incoming = subscriber.listen()
        next(incoming)
        client.publish("news", "hello")
        equal(next(incoming)["data"], b"hello")


def refused_without_certificate(_: redis.Redis) -> None:
    raises(redis.ConnectionError, connect(with_certificate=False).ping)


sys.exit(testing.run([large_value, pipeline, messages, refused_without_certificate], connect))
