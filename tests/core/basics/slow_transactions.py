"""SLOWLOG has a transaction with the time of all its commands."""
from tests.harness import Fixture


def test_slow_transaction_of_fast_commands(fixture: Fixture) -> None:
    """EXEC is logged although each of its commands stays below the threshold"""
    with fixture.running(["--slowlog-log-slower-than", 30_000, "--enable-debug-command", "yes"]) as server:
        fixture.connect(server).call_all([["MULTI"], *[["DEBUG", "SLEEP", "0.005"]] * 20, ["EXEC"]])
        assert [b"EXEC"] in [entry[3] for entry in server.ask("SLOWLOG", "GET", -1)]


def test_transaction_includes_its_commands(fixture: Fixture) -> None:
    """the time of EXEC is at least the sum of its commands, in a batch and alone, with and without replies"""
    with fixture.running(["--slowlog-log-slower-than", 0]) as server:
        client = fixture.connect(server)
        client.call("SETRANGE", "bits", 1 << 20, "x")
        for replies in "ON", "OFF":
            for count in 8, 40:
                client.ok("SLOWLOG RESET")
                client.send_requests([["CLIENT", "REPLY", replies], ["MULTI"], *[["BITCOUNT", "bits"]] * count,
                                      ["EXEC"], ["CLIENT", "REPLY", "ON"], ["PING"]])
                while client.read() != b"PONG":
                    pass
                times: dict[bytes, list[int]] = {b"EXEC": [], b"BITCOUNT": []}
                for entry in client.call("SLOWLOG", "GET", -1):
                    times.get(entry[3][0], []).append(entry[2])
                assert len(times[b"EXEC"]) == 1 and len(times[b"BITCOUNT"]) == count, times
                # The first one's time begins where the command before the transaction ended.
                assert times[b"EXEC"][0] >= sum(times[b"BITCOUNT"][:-1]), (replies, times)
