"""What INFO, /metrics and the console's data tell of the data log."""
import math

from tests.harness import until
from tests.harness.fixtures.http import HttpFixture, parse_metrics
from tests.harness.marks import smoke

FIGURES = ["cobnut_log_living_bytes", "cobnut_log_dead_bytes", "cobnut_log_write_amplification"]


@smoke
def log_figures(fixture: HttpFixture) -> None:
    """INFO, /metrics and the console agree on live data, garbage, and the bytes written for each byte changed"""
    server = fixture.server("--appendonly", "yes", "--appendfsync", "always", "--min-free-disk", "0")
    with server.connect() as client:
        writes = [("SET", f"key:{number}", "x" * 1000) for number in range(100)]
        client.call_all([*writes, ("BGREWRITEAOF",)])
        until("the log is rewritten", lambda: server.info("persistence")["aof_rewrites"] == "1")
        client.call_all(writes * 2)
    info = server.info("persistence")
    living, dead, amplification = figures = [float(info[name]) for name in FIGURES]
    assert 100_000 <= living < 120_000 and dead > 0 and 1.2 < amplification < 1.5, figures

    def agree(values: list[float]) -> bool:
        return all(math.isclose(value, figure, rel_tol=0.01) for value, figure in zip(values, figures, strict=True))

    def last_sample_agrees() -> bool:
        history = server.json("/console/seconds.json")
        return any(agree([sample["values"][history["series"].index(name)] for name in FIGURES])
                   for sample in history["samples"][-1:])

    metrics = parse_metrics(server.get("/metrics").body.decode())
    assert agree([metrics[name, frozenset()] for name in FIGURES]), metrics
    until(f"the console's last sample has {figures}", last_sample_agrees)


def unlogged_map(fixture: HttpFixture) -> None:
    """a map without persistence adds nothing to the live data of the AOF, before and after a rewrite"""
    server = fixture.server("--appendonly", "yes", "--appendfsync", "always", "--min-free-disk", "0",
                            "--map", "cache:* persistence no")
    client = fixture.connect(server)
    for rewrites in range(2):
        client.call_all([("SET", f"cache:{rewrites}:{number}", "x" * 10 * number) for number in range(400)])
        client.call_all([("SET", f"key:{number % 100}", "x" * 1000) for number in range(300)])
        info = server.info("persistence")
        living, dead = (int(info[name]) for name in FIGURES[:2])
        assert 100_000 <= living < 130_000 and dead > 150_000, info
        if rewrites == 0:
            client.call("BGREWRITEAOF")
            until("the AOF is rewritten", lambda: server.info("persistence")["aof_rewrites"] == "1")
