"""/metrics beside redis_exporter, under the eyes of promtool, and scraped by Prometheus."""
import functools
import json
import math
import os
import re
import subprocess
import urllib.parse

from tests.harness import programs, until
from tests.harness.fixtures.http import HttpFixture, Observed, Readings, answers, parse_metrics, request
from tests.harness.marks import long
from tests.harness.needs import require
from tests.harness.slots import tag_of

# These tell of the exporter, and not of the server. Old versions take `subexpiry` for KeyDB's count of cached keys.
OF_THE_EXPORTER = re.compile(r"redis_(exporter_|target_scrape_|last_key_groups_scrape_|db_keys_cached)")
# These may go up and down between two readings. Of all others the exporter's value lies between ours.
MOVING = re.compile(r"redis_(allocator_|mem_fragmentation_|mem_clients_|memory_used_rss_|client_recent_max_|"
                    r"connected_clients|latency_percentiles_usec$|start_time_|master_last_io_|connected_slave_lag_)")
ATTEMPTS = 5  # a value may also change and change back, as the number of links in a cluster that has just formed


@functools.cache
def program(name: str) -> str:
    """Other versions have other metrics, so one on PATH does not count."""
    require(folder := programs.try_fetch("prometheus"), f"{name} from Debian's archive")
    return os.path.join(folder, name)


def types_of(text: str) -> dict[str, str]:
    return dict(re.findall(r"^# TYPE (\S+) (\S+)$", text, re.MULTILINE))


def differences(before: Readings, theirs: Readings, after: Readings) -> list[str]:
    found = []
    for series, value in theirs.items():
        if OF_THE_EXPORTER.match(series[0]):
            continue
        if series not in after:
            found.append(f"missing: {series}")
            continue
        low, high = sorted((before.get(series, 0), after[series]))
        if not (low <= value <= high or math.isclose(value, high) or MOVING.match(series[0])):
            found.append(f"{series}: {value} is not between {low} and {high}")
    return found


def check_form(text: str, exported: str) -> None:
    """promtool may only complain about the names that redis_exporter has too."""
    run = subprocess.run([program("promtool"), "check", "metrics"], input=text, stdout=subprocess.PIPE,
                         stderr=subprocess.STDOUT, text=True, check=False)
    complaints = [line for line in run.stdout.splitlines() if line and line.split()[0] not in types_of(exported)]
    assert not complaints and run.returncode in (0, 3), "\n".join(complaints)  # 3: only complaints about names


def compare(fixture: HttpFixture, server: Observed) -> int:
    """Returns how many series were compared."""
    port = fixture.free_port()
    fixture.run([program("prometheus-redis-exporter"), "-redis-only-metrics", "-redis.addr", server.address,
                 "-web.listen-address", f"127.0.0.1:{port}"])
    until("the exporter answers", lambda: answers(port, "/metrics"))  # its commands have run once then
    for _ in range(ATTEMPTS):
        before, theirs, after = (request(each, "/metrics").body.decode()
                                 for each in (server.http_port, port, server.http_port))
        if not (found := differences(parse_metrics(before), parse_metrics(theirs), parse_metrics(after))):
            break
    assert not found, "\n".join(found)
    assert "\nredis_up 1\n" in theirs
    ours = types_of(after)
    of_other_type = [(name, kind) for name, kind in types_of(theirs).items() if ours.get(name, kind) != kind]
    assert not of_other_type, of_other_type
    check_form(after, theirs)
    return sum(not OF_THE_EXPORTER.match(name) for name, _ in parse_metrics(theirs))


def use(server: Observed, tag: str = "") -> None:
    with server.connect() as client:
        client.call_all([("SET", tag + "a", 1), ("SET", tag + "b", 2, "EX", 1000), ("LPUSH", tag + "a", 1), ("GET",),
                         *[("GET", tag + "a")] * 3, ("GET", tag + "missing"), ("DEBUG", "SLEEP", 0.03)])


def exporter(fixture: HttpFixture) -> str:
    """the names and values of redis_exporter, for a master, a replica and the nodes of a cluster; promtool"""
    flags = ["--enable-debug-command", "yes", "--latency-monitor-threshold", "20"]
    master = fixture.server(*flags, "--appendonly", "yes", "--maxmemory", "100mb")
    replica = fixture.server("--replicaof", f"127.0.0.1 {master.port}")
    master.order("MAP.SET", 'a,b="c"\r\nused_memory:1*', "max-size", "1mb")
    use(master)
    node, its_replica = fixture.cluster(1, *flags)
    use(node, tag_of(1))
    counts = [compare(fixture, server) for server in (master, replica, node, its_replica)]
    return f"{counts} series"


def newer_series(fixture: HttpFixture) -> None:
    """/metrics has the series that Debian's redis_exporter lacks, or gives only on request"""
    server = fixture.server()
    server.ask("HSETEX", "stays", "EX", 9000, "FIELDS", 1, "field", 1)
    server.ask("HSETEX", "goes", "PXAT", 1, "FIELDS", 2, "one", 1, "other", 2)
    server.ask("EVAL", "return 1", 0)
    values = {name: value for (name, _), value in parse_metrics(server.get("/metrics").body.decode()).items()}
    assert values["redis_db_keys_with_expiring_items"] == 1
    assert values["redis_expired_subkeys_total"] == values["redis_expired_fields_total"] == 2
    assert values["redis_total_system_memory_bytes"] == int(server.info("memory")["total_system_memory"])
    assert values["redis_memory_used_lua_bytes"] > 0 and values["redis_eventloop_cycles_total"] > 0


@long
def prometheus(fixture: HttpFixture) -> None:
    """a real Prometheus scrapes the port, and a query returns the hit ratio"""
    server = fixture.server("--enable-debug-command", "yes")
    use(server)
    server.ask("EVAL", r"""return redis.error_reply('A"\\\255{x} text')""", 0)
    port = fixture.free_port()
    configuration = os.path.join(fixture.folder, "prometheus.yml")
    with open(configuration, "w", encoding="utf-8") as file:
        json.dump({"scrape_configs": [{"job_name": "cobnut", "scrape_interval": "1s",
                                       "static_configs": [{"targets": [f"127.0.0.1:{server.http_port}"]}]}]}, file)
    fixture.run([program("prometheus"), f"--config.file={configuration}", f"--web.listen-address=127.0.0.1:{port}",
                 f"--storage.tsdb.path={fixture.folder}/series"])

    def query(text: str) -> list[float]:
        answer = json.loads(request(port, "/api/v1/query?" + urllib.parse.urlencode({"query": text})).body)
        return [float(result["value"][1]) for result in answer["data"]["result"]]

    until("Prometheus is ready", lambda: answers(port, "/-/ready"))
    until("it has scraped", lambda: query("up") == [1])
    assert query("redis_keyspace_hits_total / (redis_keyspace_hits_total + redis_keyspace_misses_total)") == [0.75]
    assert query("scrape_samples_scraped") == [len(parse_metrics(server.get("/metrics").body.decode()))]
    assert query('histogram_quantile(0.5, cobnut_command_seconds_bucket{cmd="debug"})')[0] > 0.025
    assert query('count(redis_errors_total{err=~"A.*"})') == [1]
