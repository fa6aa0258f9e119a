"""Clients that use all features at once and get in each other's way, and what the server holds afterwards."""
import random
import threading
import time
from collections.abc import Callable

from tests.differ import generators
from tests.harness import Client, Server, maps, modules, resp, until
from tests.harness.loads.bystanders import Bystanders

Words = list[bytes]
WORKERS = 4
LIBRARY = b"#!lua name=lib%d\nredis.register_function('f%d', function() return %d end)"
SCRIPT = b"return redis.pcall(unpack(ARGV))"
# They end the connection or the server, or set options that `operate` sets itself.
LEFT_OUT = (b"QUIT", b"SHUTDOWN", b"CONFIG", b"DEBUG")


def words_of(line: str) -> Words:
    return line.encode().split(b" ")


# What clients that wait ask for, at the keys K; T is their time-out.
WAITS = [words_of(line) for line in [
    "BLPOP K K T", "BRPOP K T", "BLMOVE K K LEFT RIGHT T", "BRPOPLPUSH K K T", "BLMPOP T 2 K K LEFT COUNT 3",
    "BZPOPMIN K K T", "BZPOPMAX K T", "BZMPOP T 2 K K MIN", "XREAD BLOCK 20 STREAMS K K $ $",
    "XREADGROUP GROUP g me BLOCK 20 STREAMS K >", "WAITAOF 1 0 20", "WAIT 0 10"]]
# What clients do who want to hear of changes.
FOLLOWS = [words_of(line) for line in [
    "HELLO 3", "HELLO 3", "HELLO 2", "CLIENT TRACKING ON", "CLIENT TRACKING ON BCAST",
    "CLIENT TRACKING ON BCAST PREFIX s PREFIX l NOLOOP", "CLIENT TRACKING ON OPTIN", "CLIENT TRACKING ON OPTOUT NOLOOP",
    "CLIENT TRACKING OFF", "CLIENT CACHING YES", "PSUBSCRIBE *", "PUNSUBSCRIBE", "SUBSCRIBE news", "SSUBSCRIBE news",
    "SUNSUBSCRIBE", "PUBLISH news x", "SPUBLISH news x", "GET K", "MGET K K K", "HGETALL K", "TYPE K", "SUNION K K",
    "WATCH K K", "UNWATCH", "MONITOR", "RESET", "CLIENT REPLY OFF", "CLIENT REPLY SKIP", "CLIENT REPLY ON",
    "CLIENT NO-TOUCH ON", "SELECT 1"]]
OPERATES = [words_of(line) for line in [
    "SAVE", "BGSAVE", "BGSAVE SCHEDULE", "BGSAVE CANCEL", "BGREWRITEAOF", "LASTSAVE", "BACKUP N", "DEBUG RELOAD",
    "DEBUG RELOAD NOSAVE", "DEBUG LOADAOF", "DEBUG SLEEP 0.01", "DEBUG SET-ACTIVE-EXPIRE 0",
    "DEBUG SET-ACTIVE-EXPIRE 1", "CLIENT PAUSE 20", "CLIENT PAUSE 20 WRITE", "CLIENT UNPAUSE",
    "CLIENT KILL TYPE normal SKIPME yes", "CLIENT KILL TYPE pubsub", "CLIENT LIST", "CLIENT NO-EVICT ON",
    "INFO everything", "MEMORY STATS", "MEMORY PURGE", "FLUSHALL ASYNC", "FLUSHDB SYNC", "SWAPDB 0 1", "SCRIPT FLUSH",
    "SCRIPT KILL", "FUNCTION FLUSH", "FUNCTION KILL", "FUNCTION LOAD REPLACE F", "FUNCTION STATS", "LATENCY LATEST",
    "SLOWLOG GET", "SLOWLOG RESET", "CONFIG RESETSTAT", "KEYS *", "DBSIZE", "CONFIG SET appendonly no",
    "CONFIG SET appendonly yes", "CONFIG SET appendonly yes", "CONFIG SET appendfsync always",
    "CONFIG SET appendfsync everysec", "CONFIG SET appendfsync no", "CONFIG SET notify-keyspace-events KEA",
    "CONFIG SET notify-keyspace-events K$n", "CONFIG SET notify-keyspace-events none", "CONFIG SET maxmemory 3mb",
    "CONFIG SET maxmemory 0", "CONFIG SET maxmemory-policy allkeys-lru", "CONFIG SET maxmemory-policy volatile-ttl",
    "CONFIG SET maxmemory-policy noeviction", "CONFIG SET latency-monitor-threshold 1",
    "CONFIG SET latency-monitor-threshold 0", "CONFIG SET tracking-table-max-keys 5",
    "CONFIG SET tracking-table-max-keys 0", "CONFIG SET busy-reply-threshold 1", "CONFIG SET busy-reply-threshold 5000",
    "CONFIG SET slowlog-log-slower-than 0", "CONFIG SET slowlog-log-slower-than 10000",
    "CONFIG SET maxmemory-clients 1mb", "CONFIG SET maxmemory-clients 0", "CONFIG SET script-keys declared",
    "CONFIG SET script-keys all"]]
Contents = dict[tuple[int, bytes], tuple[object, int]]


class Player:
    """Connects again when it was killed, which may happen to every one."""

    def __init__(self, port: int, chance: random.Random) -> None:
        self.port = port
        self.chance = chance
        self.connection = Client(port)
        self.asked = 0

    def send(self, requests: list[Words]) -> bytes:
        """Returns the reply that comes after theirs."""
        self.asked += 1
        last = b"in step %d" % self.asked
        self.connection.send_requests([*requests, [b"RESET"], [b"ECHO", last]])
        return last

    def ask(self, requests: list[Words]) -> None:
        """Waits for all replies, in whatever state the requests leave the connection."""
        try:
            last = self.send(requests)
            while (reply := self.connection.read()) != last:
                if isinstance(reply, resp.Error) and reply.startswith("BUSY "):  # perhaps in place of the echo
                    last = self.send([])
        except TimeoutError:
            raise AssertionError(f"no answer to {requests!r}") from None
        except ConnectionError:
            self.connection.close()
            self.connection = Client(self.port)

    def close(self) -> None:
        self.connection.close()


class Round:
    def __init__(self, port: int, seed: str, requests: int, has_maps: bool) -> None:
        self.port = port
        self.seed = seed
        self.requests = requests
        client = Client(port)
        self.documents = generators.grammar.documents(client)
        client.close()
        keys = self.generator(random.Random(0)).arguments.all_keys + modules.all_keys()
        self.renamed = maps.spread(keys, random.Random(seed)) if has_maps else {}
        self.keys = [self.renamed.get(key, key) for key in keys]
        self.has_tags = random.Random(f"{seed}/tags").random() < 0.5
        self.working = WORKERS
        self.problems: list[str] = []

    def generator(self, chance: random.Random) -> generators.Generator:
        return generators.Generator(chance, list(generators.TYPES), self.documents)

    def run(self) -> None:
        parts = [self.work] * WORKERS + [self.wait, self.wait, self.follow, self.operate, self.write_modules]
        parts += [self.stand_by]
        parts += [self.operate_maps] if self.renamed else []
        parts += [self.write_tagged] if self.has_tags else []
        threads = [threading.Thread(target=self.play, args=(i, part), daemon=True) for i, part in enumerate(parts)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        assert not self.problems, "\n".join(self.problems)

    def play(self, number: int, part: Callable[[Player], None]) -> None:
        try:
            client = Player(self.port, random.Random(f"{self.seed}/{number}"))
            part(client)
            client.close()
        except (AssertionError, OSError, ValueError) as error:
            self.problems.append(f"{part.__name__}: {type(error).__name__}: {error}")
        finally:
            self.working -= part == self.work

    def work(self, client: Player) -> None:
        chance, generator = client.chance, self.generator(client.chance)
        left = self.requests
        while left > 0 and not self.problems:
            batch = [generator.next() for _ in range(chance.choice([1, 1, 5, 30]))]
            left -= len(batch)
            batch = [type(words)(self.renamed.get(word, word) for word in words)
                     for words in batch if words[0].upper() not in LEFT_OUT]
            arrays = [words for words in batch if type(words) is list]
            if arrays and chance.random() < 0.2:
                batch = [[b"MULTI"], *arrays, [b"EXEC"]]
            elif arrays and chance.random() < 0.2:
                batch = [[b"EVAL", SCRIPT, b"1", words[1], *words] if len(words) > 1 else words for words in arrays]
            client.ask(batch)

    def others(self, client: Player, rows: list[Words], most: int) -> None:
        """Random rows until the workers are done."""
        while self.working > 0 and not self.problems:
            client.ask([self.filled(client.chance, client.chance.choice(rows))
                        for _ in range(client.chance.randint(1, most))])

    def filled(self, chance: random.Random, words: Words) -> Words:
        values = {b"K": lambda: chance.choice(self.keys), b"T": lambda: b"0.02",
                  b"N": lambda: b"%x" % chance.getrandbits(60),
                  b"F": lambda: LIBRARY % (chance.randrange(3), chance.randrange(9), chance.getrandbits(20))}
        return [values[word]() if word in values else word for word in words]

    def wait(self, client: Player) -> None:
        self.others(client, WAITS, 2)

    def stand_by(self, client: Player) -> None:
        with Bystanders(self.port, client.chance, self.keys) as bystanders:
            while self.working > 0 and not self.problems:
                bystanders.add()
                client.ask([words_of("BLPOP bystanders:pace 0.01")])

    def follow(self, client: Player) -> None:
        self.others(client, FOLLOWS, 20)

    def operate(self, client: Player) -> None:
        self.others(client, OPERATES, 2)

    def write_modules(self, client: Player) -> None:
        while self.working > 0 and not self.problems:
            requests = [map(str.encode, modules.any_write(client.chance)) for _ in range(10)]
            client.ask([[self.renamed.get(word, word) for word in words] for words in requests])

    def write_tagged(self, client: Player) -> None:
        """Keys under a few hash tags crowd some shards. They take more than the operator's maxmemory."""
        prefixes = ["", maps.CACHE] if self.renamed else [""]
        while self.working > 0 and not self.problems:
            keys = [f"{client.chance.choice(prefixes)}{{tag{number % 3}}}:{number}".encode()
                    for number in client.chance.sample(range(200), 4)]
            client.ask([[b"SET", keys[0], b"v" * 20_000], [b"MGET", *keys]])

    def operate_maps(self, client: Player) -> None:
        while self.working > 0 and not self.problems:
            requests = [*(maps.fill(client.chance) for _ in range(50)), *client.chance.choice(maps.OPERATIONS)]
            client.ask([[word.encode() for word in words] for words in requests])


def contents(client: Client) -> Contents:
    """Digest and deadline of each key, by database and name; and all functions."""
    found: Contents = {}
    for database in range(16):
        client.call(b"SELECT", b"%d" % database)
        for key in client.call(b"KEYS", b"*"):
            found[database, key] = (client.call(b"DEBUG", b"DIGEST-VALUE", key)[0], client.call(b"PEXPIRETIME", key))
    found[-1, b"libraries"] = (repr(client.call(b"FUNCTION", b"LIST", b"WITHCODE")), -1)
    return found


def member_deadlines(client: Client, key: bytes) -> list[int]:
    """When its members expire; negative numbers stand for those that do not."""
    kind = client.call(b"TYPE", key)
    requests = {b"hash": [b"HKEYS", key], b"set": [b"SMEMBERS", key], b"zset": [b"ZRANGE", key, b"0", b"-1"]}
    if kind not in requests:
        return []
    members = client.call(*requests[kind])
    if not members:
        return [0]  # all have expired
    what = b"FIELDS" if kind == b"hash" else b"MEMBERS"
    return client.call(kind[:1] + b"PEXPIRETIME", key, what, b"%d" % len(members), *members)


def settle(server: Server, has_maps: bool) -> Contents:
    """Waits until all keys are in the data log, and deletes what expires soon, wholly or in part.

    Returns what a restart must bring back.
    """
    client = server.client()
    for line in ["CLIENT UNPAUSE", "CONFIG SET maxmemory 0", "CONFIG SET appendonly yes", "DEBUG SET-ACTIVE-EXPIRE 1"]:
        assert client.call(*words_of(line)) == b"OK", line
    if has_maps:
        assert isinstance(client.call("MAP.CLEAR", f"{maps.IDLE}*"), int)
        maps.await_limits(server)
    until("the log is rewritten", lambda: b"aof_rewrite_in_progress:1" not in client.call(b"INFO", b"persistence"))
    soon = (time.time() + 60) * 1000
    for (database, key), (_, deadline) in contents(client).items():
        if database < 0:
            continue  # the functions
        client.call(b"SELECT", b"%d" % database)
        if any(0 <= due < soon for due in [deadline, *member_deadlines(client, key)]):
            client.call(b"DEL", key)
    return {place: value for place, value in contents(client).items()
            if not (has_maps and place[1].startswith(maps.SCRATCH.encode()))}
