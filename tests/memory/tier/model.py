"""Concurrent clients against a model, at ten times maxmemory and while the collector copies."""
import random
from concurrent.futures import ThreadPoolExecutor

from tests.harness.marks import long, sanitized, smoke
from tests.harness.runner import Counts
from tests.harness.values import check_values, used_memory, write

from .fixture import MAXMEMORY, VALUE_BYTES, TierFixture, TierNode, value_of, values

PIPELINES = [1, 4, 16, 32]  # steps; one client for each
STEPS = 512  # of each client, between two looks at the collector
COPIED_BYTES = 2 << 20  # in one lap
PART_BYTES = 8
SWAP = "local a, b = unpack(redis.call('MGET', KEYS[1], KEYS[2])) return redis.call('MSET', KEYS[1], b, KEYS[2], a)"

Step = list[tuple[tuple[object, ...], object]]  # requests with their replies


class ModelClient:
    """It has keys of its own, and a part of each shared value. So it knows each reply, and sees a lost update."""

    def __init__(self, number: int, seed: int, own: dict[str, bytes], shared: dict[str, bytes]) -> None:
        self.dice = random.Random(f"{seed} {number}")
        self.pipeline, self.offset = PIPELINES[number], number * PART_BYTES
        self.own, self.own_keys, self.shared_keys = own, list(own), list(shared)
        self.parts = {key: value[self.offset:self.offset + PART_BYTES] for key, value in shared.items()}

    def overwrite(self, key: str) -> Step:
        self.own[key] = value_of(key, self.dice.getrandbits(32), VALUE_BYTES - self.dice.randrange(200))
        return [(("SET", key, self.own[key]), b"OK")]

    def get(self, key: str) -> Step:
        return [(("GET", key), self.own[key])] * self.dice.randint(1, 3)

    def get_many(self, key: str) -> Step:
        keys = [key, *self.dice.choices(self.own_keys, k=2), key]
        return [(("MGET", *keys), [self.own[each] for each in keys])]

    def append(self, key: str) -> Step:
        self.own[key] += b"+"
        return [(("APPEND", key, "+"), len(self.own[key]))]

    def delete(self, key: str) -> Step:
        return [(("GETDEL", key), self.own[key]), (("GET", key), None), *self.overwrite(key)]

    def rename(self, key: str) -> Step:
        target = self.dice.choice(self.own_keys)
        self.own[target] = self.own[key]
        return [(("RENAME", key, target), b"OK"), *self.overwrite(key)]

    def script(self, key: str) -> Step:
        other = self.dice.choice(self.own_keys)
        self.own[key], self.own[other] = self.own[other], self.own[key]
        return [(("EVAL", SWAP, 2, key, other), b"OK")]

    def transaction(self, key: str) -> Step:
        inner = self.get_many(key) + self.append(key) + self.change_shared(key) + self.get(key)
        return [(("MULTI",), b"OK"), *((request, b"QUEUED") for request, _ in inner),
                (("EXEC",), [reply for _, reply in inner])]

    def change_shared(self, _: str) -> Step:
        key = self.dice.choice(self.shared_keys)
        old, self.parts[key] = self.parts[key], self.dice.randbytes(PART_BYTES)
        return [(("GETRANGE", key, self.offset, self.offset + PART_BYTES - 1), old),
                (("SETRANGE", key, self.offset, self.parts[key]), VALUE_BYTES)]

    def run(self, node: TierNode) -> None:
        kinds = [*[self.overwrite] * 8, self.get, self.get_many, self.append, self.delete, self.rename, self.script,
                 self.transaction, self.change_shared]
        with node.connect() as client:
            for _ in range(STEPS // self.pipeline):
                batch = [pair for kind in self.dice.choices(kinds, k=self.pipeline)
                         for pair in kind(self.dice.choice(self.own_keys))]
                for (request, wanted), reply in zip(batch, client.call_all([request for request, _ in batch])):
                    assert reply == wanted, f"{request!r:.80}: {reply!r:.200}, and not {wanted!r:.80}"


def check_model(fixture: TierFixture, node: TierNode, times: float) -> Counts:
    write(node, shared := values(100, "shared:"))
    clients = [ModelClient(number, fixture.seed, node.fill(times / len(PIPELINES), f"own:{number}:"), shared)
               for number in range(len(PIPELINES))]
    assert used_memory(node) < 1.1 * MAXMEMORY and node.figure("cold_bytes") > (times - 1) * MAXMEMORY
    with ThreadPoolExecutor(len(clients)) as pool:
        while node.figure("copied_bytes") < fixture.laps * COPIED_BYTES:
            list(pool.map(lambda client: client.run(node), clients))
            assert node.figure("written_bytes") < 4 * fixture.laps * node.figure("size_bytes"), "nothing is copied"

    model = {key: b"".join(client.parts[key] for client in clients) + value[len(clients) * PART_BYTES:]
             for key, value in shared.items()}
    model.update(pair for client in clients for pair in client.own.items())
    check_values(node, model)
    assert node.ask("DBSIZE") == len(model) and node.evicted() == 0
    assert node.figure("read_errors") == node.figure("write_errors") == 0
    node.order("FLUSHALL", "ASYNC")
    node.await_empty_tier()
    return Counts({name: node.figure(name) for name in ("reads", "reads_in_place", "written_bytes", "copied_bytes")})


@long
def test_tenfold_one_loop(fixture: TierFixture) -> Counts:
    """under noeviction, every reply and every value is that of the model"""
    return check_model(fixture, fixture.server("--threads", 1, "--tier-size", "56mb"), 10)


@smoke
def test_tenfold_two_loops(fixture: TierFixture) -> Counts:
    """with two loops and ten times maxmemory, every reply and every value is that of the model"""
    return check_model(fixture, fixture.server("--tier-size", "56mb"), 10)


@sanitized
def test_model_always_cold(fixture: TierFixture) -> Counts:
    """replies and values are those of the model when each command demotes its keys, so that clients share stubs"""
    return check_model(fixture, fixture.server("--tier-size", "32mb", "--tier-debug", "always"), 4)
