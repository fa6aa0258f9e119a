"""Small sorted sets whose scores repeat their members, as in a rate limiter. Memory keeps such a score only once."""
import math
import random

from tests.harness import Client, Fixture, Server, programs

NOW_MS = 1_798_000_000_000
FLAGS = ["--appendonly", "no", "--save", ""]
# Each width of an integer, scores that stay texts, and members that only look like their score.
NUMBERS = ["0", "7", "128", "-4097", "70000", "2147483648", str(NOW_MS), str(NOW_MS + 1), str(2 ** 53 + 1),
           str(2 ** 62), "1.5", "1798000000.25", "inf", "-inf", "1.50", "1e3", "007", "+5"]
MEMBERS = [*NUMBERS, "", "text"]

Scores = dict[str, float]


def ordered(scores: Scores) -> list[tuple[str, float]]:
    return sorted(scores.items(), key=lambda pair: (pair[1], pair[0]))


def stored(client: Client, key: str) -> list[tuple[str, float]]:
    words = client.call("ZRANGE", key, 0, -1, "WITHSCORES")
    return [(member.decode(), float(score)) for member, score in zip(words[::2], words[1::2])]


def change(client: Client, scores: Scores, chance: random.Random) -> None:
    """Makes one random change to both the key and `scores`."""
    member, number, kind = chance.choice(MEMBERS), chance.choice(NUMBERS), chance.randrange(20)
    if kind == 0:
        removed = [each for each, score in scores.items() if score <= float(number)]
        assert client.call("ZREMRANGEBYSCORE", "window", "-inf", number) == len(removed)
        for each in removed:
            del scores[each]
    elif kind < 4:
        step = chance.choice([-1, 1])
        scores[member] = scores.get(member, 0) + step
        assert float(client.call("ZINCRBY", "window", step, member)) == scores[member]
    else:
        member = member if kind < 9 else number
        assert client.call("ZADD", "window", number, member) == (member not in scores)
        scores[member] = float(number)


def test_windows_keep_scores(fixture: Fixture) -> None:
    """a score that repeats its member survives changes, copies and the growth of its set"""
    chance = random.Random(1)
    scores: Scores = {}
    with fixture.running(FLAGS) as server:
        client = fixture.connect(server)
        for _ in range(500):
            change(client, scores, chance)
            assert stored(client, "window") == ordered(scores)
            if not scores:
                continue
            member, score = chance.choice(ordered(scores))
            assert float(client.call("ZSCORE", "window", member)) == score
            client.call("RESTORE", "restored", 0, client.call("DUMP", "window"), "REPLACE")
            client.call("ZRANGESTORE", "built", "window", 0, -1)
            client.call("COPY", "window", "grown", "REPLACE")
            client.call("ZADD", "grown", "inf", "z" * 100)
            assert stored(client, "restored") == stored(client, "built") == ordered(scores)
            assert stored(client, "grown") == ordered({**scores, "z" * 100: math.inf})


def test_windows_travel_whole(fixture: Fixture) -> None:
    """Redis restores every score from Cobnut's DUMP, and Cobnut from that of Redis"""
    redis = fixture.add(Server(programs.program_of("redis"), FLAGS, name=fixture.next_name(), parent=fixture.folder))
    with fixture.running(FLAGS) as server:
        clients = [fixture.connect(server), fixture.connect(redis)]
        for source, target in (clients, clients[::-1]):
            source.call("ZADD", "window", 3, "", *(word for number in NUMBERS for word in (number, number)))
            assert target.call("RESTORE", "restored", 0, source.call("DUMP", "window")) == b"OK"
            assert stored(target, "restored") == ordered({"": 3, **{number: float(number) for number in NUMBERS}})


def test_windows_are_small(fixture: Fixture) -> None:
    """a time that is both member and score takes its memory once, however its set was made"""
    with fixture.running(FLAGS) as server:
        client = fixture.connect(server)
        for first in (NOW_MS, NOW_MS // 1000 + 0.125):
            times = [first + i for i in range(50)]
            client.call("DEL", "added", "other", "restored")
            client.call("ZADD", "added", *(word for time in times for word in (time, time)))
            client.call("ZADD", "other", *(word for time in times for word in (time + 1, time)))
            client.call("RESTORE", "restored", 0, client.call("DUMP", "added"))
            client.call("ZRANGESTORE", "built", "added", 0, -1)
            for key in ("added", "restored", "built"):
                assert client.call("MEMORY", "USAGE", key) < 0.8 * client.call("MEMORY", "USAGE", "other"), key
