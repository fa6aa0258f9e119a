"""Workers that wait in BLMOVEM for a number of elements."""
from collections.abc import Sequence

from tests.harness import Client, Fixture, Server, until
from tests.harness.marks import unsanitized


def exactly(count: int) -> str:
    return f"BLMOVEM q done LEFT RIGHT 0 EXACTLY {count} BULK"


def start_waiters(fixture: Fixture, server: Server, requests: Sequence[str]) -> list[Client]:
    """They begin to wait in no certain order."""
    def blocked() -> int:
        return int(server.info("clients")["blocked_clients"])

    wanted = blocked() + len(requests)
    clients = [fixture.connect(server) for _ in requests]
    for client, request in zip(clients, requests):
        client.send_requests([request.split()])
    until("the clients wait", lambda: blocked() == wanted, pause=0.001)
    return clients


def test_batch_workers_in_order(fixture: Fixture) -> None:
    """of the clients for which the list is long enough, the first to arrive is served"""
    with fixture.running() as server:
        client = fixture.connect(server)
        requests = [exactly(9), exactly(3), "BLPOP q 0", exactly(2), exactly(3), "BLPOP other q 0", exactly(4)]
        nine, three, one, two, second_three, second_one, four = (
            start_waiters(fixture, server, [request])[0] for request in requests)
        client.call("RPUSH", "q", *range(7))
        assert [three.read(), one.read(), two.read(), second_one.read()] == [
            [b"0", b"1", b"2"], [b"q", b"3"], [b"4", b"5"], [b"q", b"6"]]
        second_three.close()
        until("it has left", lambda: server.info("clients")["blocked_clients"] == "2")
        for element in "abcd":
            client.call("RPUSH", "q", element)
        assert four.read() == [b"a", b"b", b"c", b"d"]
        client.call("RPUSH", "made", *range(10))
        client.ok("RENAME made q")
        assert len(nine.read()) == 9


def cpu_seconds_of_pushes(server: Server) -> float:
    """The least of some rounds. In each, the list grows to 50 elements many times."""
    def used() -> float:
        info = server.info("cpu")
        return float(info["used_cpu_user"]) + float(info["used_cpu_sys"])

    rounds = []
    with server.connect() as client:
        for _ in range(3):
            before = used()
            client.call_all([*[("RPUSH", "q", 1)] * 50, ("DEL", "q")] * 40)
            rounds.append(used() - before)
    return min(rounds)


@unsanitized
def test_unserved_workers_cost_nothing(fixture: Fixture) -> None:
    """a push costs about the same beside one client that needs more elements as beside hundreds"""
    with fixture.running(["--threads", 1]) as server:
        start_waiters(fixture, server, [exactly(1000)])
        alone = cpu_seconds_of_pushes(server)
        start_waiters(fixture, server, [exactly(1000)] * 200 + [exactly(100 + more) for more in range(200)])
        crowded = cpu_seconds_of_pushes(server)
        assert crowded < 5 * alone + 0.005, (alone, crowded)
