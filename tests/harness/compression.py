"""Compression for other suites and tools: values that resemble each other, and a server that has learned from them."""
import functools
import json
import random
import string

from .server import Server
from .waiting import until

TINY_SAMPLE = 8  # values


@functools.cache
def vocabulary(shape: int) -> list[str]:
    dice = random.Random(shape)
    return ["".join(dice.choices(string.ascii_lowercase, k=dice.randint(6, 14))) for _ in range(90)]


def record(number: int, shape: int = 0) -> bytes:
    """About 800 bytes of JSON. Records of one shape share their words, and those of different shapes share none."""
    dice, words = random.Random(number), vocabulary(shape)
    fields = dict(zip(words[:26], dice.choices(words[26:], k=26)))
    return json.dumps({"id": number, **fields, "sum": dice.randbytes(16).hex()}).encode()


def job(number: int) -> bytes:
    """About 420 bytes of JSON, as Sidekiq writes it for a job of Rails."""
    dice, moment = random.Random(number), 1798000000 + number / 97
    name = dice.choice(["OrderMailer", "SearchIndexJob", "WebhookDeliveryJob"])
    details = {"job_class": name, "job_id": dice.randbytes(16).hex(), "queue_name": "default", "priority": None,
               "arguments": [dice.randint(1, 10 ** 7)], "executions": 0, "locale": "en", "timezone": "UTC"}
    wrapper = "ActiveJob::QueueAdapters::SidekiqAdapter::JobWrapper"
    return json.dumps({"retry": True, "queue": "default", "class": wrapper, "wrapped": name,
                       "jid": dice.randbytes(12).hex(), "created_at": moment, "args": [details],
                       "enqueued_at": moment}, separators=(",", ":")).encode()


def figure(server: Server, name: str) -> int:
    """A field of INFO memory, without `cobnut_`."""
    return int(server.info("memory")[f"cobnut_{name}"])


def turn_on(server: Server) -> None:
    """For an empty server. It gets a tiny sample and a first dictionary, so it compresses the very next values."""
    server.order("CONFIG", "SET", "compression", "yes", "compression-sample", TINY_SAMPLE)
    server.order("MSET", *(word for number in range(TINY_SAMPLE) for word in (f"{{sample}}{number}", record(number))))
    until("the sample is compressed", lambda: figure(server, "compressed_values") > 0)
    server.order("FLUSHALL")
    server.order("CONFIG", "RESETSTAT")


def turn_on_for_all(server: Server) -> None:
    """The same, but it also compresses strings and inner blocks that are short or do not shrink. It needs DEBUG."""
    turn_on(server)
    server.order("DEBUG", "COMPRESS-ALL-STRINGS", 1)
    server.order("SET", "short", "x")
    assert b"compressed-bytes" in server.ask("MAP.ENTRY", "short"), "the server does not compress every string"
    server.order("FLUSHALL")
    server.order("CONFIG", "RESETSTAT")
