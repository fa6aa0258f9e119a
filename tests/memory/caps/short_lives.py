"""Without maxmemory, the background work keeps up with writers that never leave the loop idle."""
from tests.harness import Fixture, resp
from tests.harness.capped import Capped

CLIENTS, CALLS, KEYS_OF_CALL = 8, 400, 200  # with 500 bytes each, they write 320 MB
ALLOWED_MB = 160
WRITE = """local value = string.rep('v', 500)
for i = 1, ARGV[2] do redis.call('SET', ARGV[1] .. ':' .. i, value, 'PX', ARGV[3]) end"""


def flood(fixture: Fixture, ttl_ms: int, after_call: list[object]) -> None:
    """Each key is written once, and never read. Each client has a call waiting at all times."""
    with Capped(fixture, ["--threads", "1"]) as server:
        clients = [server.client() for _ in range(CLIENTS)]
        for call in range(CALLS + 1):
            for number, client in enumerate(clients):
                if call > 0:
                    assert not any(resp.is_error(client.read()) for _ in range(2))
                if call < CALLS:
                    client.send_requests([["EVAL", WRITE, 0, f"{number}:{call}", KEYS_OF_CALL, ttl_ms], after_call])
        assert server.peak_mb() <= ALLOWED_MB, f"{server.peak_mb():.0f} MB were resident"


def test_expiry_keeps_up_with_writers(fixture: Fixture) -> None:
    flood(fixture, 1, ["PING"])


def test_freeing_keeps_up_with_flushes(fixture: Fixture) -> None:
    flood(fixture, 3_600_000, ["FLUSHALL", "ASYNC"])
