"""A replica with many threads is stopped during a full sync, and must exit."""
import contextlib
import random
import time

from tests.harness import HOST, Client, until

from .fixture import Linked, LinkFixture

COUNT_KEYS = [("MULTI",), ("DBSIZE",), ("EXEC",)]
WAITS = ("redis.log(redis.LOG_WARNING, 'the script waits') "
         "while redis.call('PUBSUB', 'NUMSUB', 'go')[2] == 0 do end")


def start_replica(fixture: LinkFixture, name: str) -> Linked:
    return fixture.start(name, "--threads", "32", "--busy-reply-threshold", "1000000")


def queue_commands(clients: list[Client]) -> None:
    """Each of them needs all shards, and keeps its loop alive while it waits."""
    for client in clients:
        client.send_requests(COUNT_KEYS)


def test_stop_while_snapshot_waits(fixture: LinkFixture) -> None:
    """The snapshot arrives while the stop waits for a script, and commands queue before and behind its loader."""
    master, replica = fixture.start("master"), start_replica(fixture, "replica")
    runner = fixture.connect(replica)
    until("the replica has one client", lambda: "connected_clients:1\r" in runner.text("INFO clients"))
    # Each of the 32 connections gets a loop of its own. The first loop gets none of the clients.
    subscriber, *clients = (fixture.connect(replica) for _ in range(31))
    master.pause()
    runner.ok(f"REPLICAOF {HOST} {master.port}")
    replica.await_log("Connecting to MASTER")
    runner.send_requests([("EVAL_RO", WAITS, 1, "k")])
    replica.await_log("the script waits")
    replica.process.terminate()
    replica.await_log("the shutdown waits for a script")
    queue_commands(clients[:26])
    master.resume()
    replica.await_log("received the master's snapshot")
    for client in clients[26:]:
        for _ in range(10):  # the loader's thread gets the time to ask for the shards
            subscriber.call("PING")
        queue_commands([client])
    subscriber.send_requests([("SUBSCRIBE", "go")])
    replica.await_clean_exit()


def test_random_stops(fixture: LinkFixture, stops: int) -> str:
    """SIGTERM or SHUTDOWN comes at a random point of a full sync, while clients ask for all shards."""
    master = fixture.start("master")
    master.order("DEBUG", "POPULATE", 5000)
    replica = start_replica(fixture, "replica")
    began = time.monotonic()
    replica.follow(master)
    sync_seconds = time.monotonic() - began
    replica.terminate()
    for _ in range(stops):
        replica.start()
        with contextlib.ExitStack() as stack:
            admin, *clients = (stack.enter_context(replica.connect()) for _ in range(13))
            admin.ok(f"REPLICAOF {HOST} {master.port}")
            time.sleep(sync_seconds * 10 ** random.uniform(-2.5, 0))  # the early steps are the short ones
            queue_commands(clients[:6])
            if random.random() < 0.5:
                replica.process.terminate()
            else:
                admin.send_requests([("SHUTDOWN", random.choice(["NOSAVE", "NOW"]))])
            with contextlib.suppress(OSError):
                queue_commands(clients[6:])
            replica.await_clean_exit()
    log = replica.log()
    steps = ("Full resync from master", "received the master's snapshot", "Loading DB", "Finished with success")
    return f"{stops} stops; " + ", ".join(f"{log.count(step) - 1} after `{step}`" for step in steps)
