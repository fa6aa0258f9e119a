"""Subscribers share a large message."""
from __future__ import annotations

import itertools

from tests.harness import Client, until
from tests.harness.fixtures.tls import Secured, TlsFixture
from tests.harness.marks import unsanitized

from .slow_readers import KB, MB, SIZES, noise, reuse_freed_blocks

# The request of a subscriber, and the words in front of its messages.
CHANNEL = (("SUBSCRIBE", "news"), [b"message", b"news"])
PATTERN = (("PSUBSCRIBE", "n*"), [b"pmessage", b"n*", b"news"])
SHARD_CHANNEL = (("SSUBSCRIBE", "news"), [b"smessage", b"news"])


def subscribe(fixture: TlsFixture, server: Secured, request: tuple[str, str], protocol: int, has_tls: bool) -> Client:
    client = fixture.endings.enter_context(server.secure()) if has_tls else fixture.connect(server)
    client.call_all([("HELLO", protocol), request])
    return client


@unsanitized
def test_one_copy_of_a_message(fixture: TlsFixture) -> None:
    """memory does not grow with the subscribers of a message, whatever they have subscribed to"""
    server = fixture.start("--threads", "2")
    message, admin = noise(MB + KB, "message"), fixture.connect(server)
    kinds = {"PUBLISH": [CHANNEL[0]] * 20 + [("PSUBSCRIBE", f"[n{i}]*") for i in range(20)],
             "SPUBLISH": [SHARD_CHANNEL[0]] * 40}
    for command, requests in kinds.items():
        clients = [subscribe(fixture, server, request, 2 + i % 2, i % 5 == 0) for i, request in enumerate(requests)]
        before = server.memory_bytes("VmHWM")
        assert admin.call(command, "news", message) == len(clients)
        assert all(client.read()[-1] == message for client in clients)
        assert server.memory_bytes("VmHWM") - before < 16 * MB, command


def test_messages_arrive_whole(fixture: TlsFixture) -> None:
    """short and long messages arrive in order at subscribers that read late, also if others leave"""
    server = fixture.start("--threads", "2")
    admin = fixture.connect(server)
    clients = [(subscribe(fixture, server, request, protocol, has_tls), head)
               for (request, head), protocol, has_tls
               in itertools.product((CHANNEL, PATTERN, SHARD_CHANNEL), (2, 3), (False, True))]
    leaving = subscribe(fixture, server, CHANNEL[0], 2, False)
    messages = [noise(size, size) for size in (16 * KB - 1, 16 * KB, 5, *SIZES, 0)]
    admin.call_all([(command, "news", message) for message in messages for command in ("PUBLISH", "SPUBLISH")])
    leaving.close()
    reuse_freed_blocks(admin)
    for client, head in clients:
        assert all(client.read() == [*head, message] for message in messages), head


def test_own_message(fixture: TlsFixture) -> None:
    """a subscriber whose script publishes gets both the reply and the message"""
    client = subscribe(fixture, fixture.start(), CHANNEL[0], 3, False)
    for size in SIZES[:2]:
        message = noise(size, size)
        # The loop lasts until the script has yielded, so that the message comes before its reply.
        client.send_requests([("EVAL", "redis.call('PUBLISH', 'news', ARGV[1]) for i = 1, 1e6 do end return 7", 0,
                               message)])
        received = [client.read(), client.read()]
        assert 7 in received and [*CHANNEL[1], message] in received


def test_shared_messages_count(fixture: TlsFixture) -> None:
    """a shared message counts for the output limit of each subscriber"""
    server = fixture.start("--client-output-buffer-limit", "pubsub 1mb 0 0")
    admin, message = fixture.connect(server), noise(300 * KB, "message")
    for has_tls in (False, True):
        subscribe(fixture, server, CHANNEL[0], 2, has_tls)
    until("the subscribers are closed", lambda: admin.call("PUBLISH", "news", message) == 0, pause=0.001)
    assert server.info("stats")["client_output_buffer_limit_disconnections"] == "2"
