"""What an operator sets and sees: options, warnings, INFO, /metrics and the console's data."""
import json
import pathlib
import subprocess
from typing import Any

from tests.harness import HOST, until
from tests.harness.fixtures.http import parse_metrics, request
from tests.harness.preload import clock_switch
from tests.harness.values import fields_of, send, write

from .disk import SEGMENT_BYTES, Fault
from .fixture import TIER_BYTES, VALUE_BYTES, TierFixture, values


def console(port: int) -> Any:
    """What the console shows. It is up to a second old."""
    return json.loads(request(port, "/console/now.json").body)


def test_configuration_check(fixture: TierFixture) -> None:
    """--check-config and a start both look for a relative tier-dir in dir; the check leaves no file"""
    def run(*flags: object) -> tuple[int, str]:
        words = [fixture.binary, "--bind", HOST, "--port", fixture.free_port(), "--dir", fixture.folder,
                 *fixture.tier_flags(), "--tier-dir", "ssd", "--save", "", *flags]
        ended = subprocess.run(list(map(str, words)), capture_output=True, text=True, check=False, timeout=60)
        return ended.returncode, ended.stdout + ended.stderr

    for status, said in run("--check-config"), run():
        assert status == 1 and "tier-dir" in said and "No such file or directory" in said, said
    (directory := pathlib.Path(fixture.folder, "ssd")).mkdir()
    status, said = run("--check-config")
    ignored = ("tier-dir is on ", "implied: ")  # TMPDIR may be a tmpfs
    notes = [line for line in said.splitlines() if not line.startswith(ignored)]
    assert (status, notes) == (0, ["the configuration is good"]), said
    status, said = run("--check-config", "--tier-size", "16384gb")
    assert status == 0 and "repl-backlog-disk-limit is below" in said, said
    assert not any(directory.iterdir())
    assert fixture.server("--dir", fixture.folder, "--tier-dir", "ssd").state() == "ok"


def test_options_at_run_time(fixture: TierFixture) -> None:
    """the size is fixed, each doubt is logged once, and CONFIG REWRITE keeps the field of a map"""
    file = pathlib.Path(fixture.folder, "cobnut.toml")
    file.write_text(f'[memory]\ntier-dir = "."\ntier-size = {TIER_BYTES}\ntier-segment-size = {SEGMENT_BYTES}\n')
    node = fixture.server(tier=False, file=str(file))
    assert node.ask("CONFIG", "GET", "tier-*") == [b"tier-dir", b".", b"tier-size", b"%d" % TIER_BYTES]
    assert "immutable" in node.ask("CONFIG", "SET", "tier-size", 2 * TIER_BYTES)
    for _ in range(2):
        node.order("MAP.SET", "key:*", "tier", "yes")
        node.order("CONFIG", "SET", "save", "3600 1", "repl-backlog-disk-limit", "1mb")
    node.order("CONFIG", "REWRITE")
    node.stop()
    for doubt in "tier has no effect without a memory limit", "each save point", "below a tenth of tier-size":
        assert node.log().count(doubt) == 1, doubt
    again = fixture.server(tier=False, file=str(file))
    assert "cold-keys" in fields_of(again, "MAP.STATS", "key:*")


def test_maps_differ_by_tier(fixture: TierFixture) -> None:
    """a replica without a tier refuses the field, and says that its maps differ"""
    master = fixture.server()
    replica = fixture.replica(master, "--map", "*", tier=False)
    assert replica.state() == "off" and "has no tier" in replica.ask("MAP.SET", "*", "tier", "yes")
    for field, differ in ("no", "0"), ("yes", "1"):
        master.order("MAP.SET", "*", "tier", field)
        until("the replica has compared", lambda: replica.info("maps")["maps_differ_from_master"] == differ)


def test_figures(fixture: TierFixture) -> None:
    """INFO, MAP.STATS, MAP.ENTRY, /metrics and the console agree, and CONFIG RESETSTAT resets only the counters"""
    port = fixture.free_port()
    node = fixture.server("--http-bind", HOST, "--http-port", port, maps=["key:* tier yes", "plain:*"])
    write(node, values(10) | values(1, "plain:"))
    node.make_cold(*values(7))
    with node.reading(1):
        send(node, [("GET", "key:0")])  # memory is free, so it stays there
    assert [fields_of(node, "MAP.ENTRY", key).get("cold") for key in ("key:0", "key:1", "plain:0")] == [0, 1, None]
    assert "cold-keys" not in fields_of(node, "MAP.STATS", "plain:*")
    stats = fields_of(node, "MAP.STATS", "key:*")
    assert stats["tierable-bytes"] // VALUE_BYTES == 4, stats
    metrics = parse_metrics(request(port, "/metrics").body.decode())
    shown = {"state": "ok", "size": TIER_BYTES, "live": node.figure("live_bytes"), "keys": 6, "errors": 0}
    until("the console has the figures", lambda: console(port)["tier"] == shown)
    for name, wanted in ("cold_keys", 6), ("cold_bytes", 6 * VALUE_BYTES):
        until("the console has those of the map", lambda: console(port)["maps"][0][name] == wanted)
        found = (node.figure(name), stats[name.replace("_", "-")], metrics[f"redis_tier_{name}", frozenset()],
                 metrics[f"cobnut_map_{name}", frozenset({("map", "key:*")})])
        assert set(found) == {wanted}, (name, found)
    assert node.figure("written_bytes") > 7 * VALUE_BYTES and node.figure("read_bytes") >= VALUE_BYTES
    assert node.figure("read_usec") > 0 and node.figure("memory_bytes") > 0

    node.order("CONFIG", "RESETSTAT")
    assert [node.figure(name) for name in ("reads", "read_bytes", "read_usec", "cold_keys")] == [0, 0, 0, 6]
    node.order("MAP.SET", "key:*", "tier", "no")
    assert fields_of(node, "MAP.STATS", "key:*")["cold-keys"] == 6
    send(node, [("MGET", *values(10))])
    assert "cold-keys" not in fields_of(node, "MAP.STATS", "key:*") and node.figure("cold_keys") == 0


def test_state_is_shown(fixture: TierFixture) -> None:
    """a full memory is no problem while values can go down; failing writes show in /metrics and in the console"""
    port = fixture.free_port()
    node = fixture.server("--http-bind", HOST, "--http-port", port, faulty=True)

    def shows(state: str, finding: str) -> bool:
        metrics = parse_metrics(request(port, "/metrics").body.decode())
        states = [dict(labels)["state"] for (name, labels), on in metrics.items() if name == "redis_tier_state" and on]
        now = console(port)
        return states == [state] and now["tier"]["keys"] > 0 and now["verdict"]["finding"] == finding

    node.fill(1.2)
    until("all is well", lambda: shows("ok", "Healthy."))
    node.order("CONFIG", "SET", "maxmemory", "100mb")
    with node.disk.having(Fault.WRITES_FAIL):
        node.push_buffer()
        until("the fault is shown", lambda: shows("write-error", "Writes to the tier fail."))


def test_timeouts_ignore_system_clock(fixture: TierFixture) -> None:
    """a stop waits for the timeout of the idle collector, which does not depend on the system clock"""
    node = fixture.server()
    node.terminate()
    # The kernel does not see the shift. So a deadline on the system clock comes an hour late, as if that clock had
    # been set back during the wait.
    clock = clock_switch(f"{node.folder}.clock")
    clock.set(3600)
    node.environment.update(clock.environment)
    node.start()
    node.connect().close()
    node.terminate()
