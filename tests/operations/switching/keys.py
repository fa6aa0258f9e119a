"""What the check says about the types of keys, what it admits not to know, and how it reads."""
import os
import re
import resource
import subprocess
import sys
import time
from collections.abc import Mapping

from tests.harness import until
from tests.harness.marks import long, unsanitized

from .estimates import expect_import, fill, rows_of, save
from .fixture import REDIS_7, REDIS_8, Report, SwitchingFixture
from .unsupported import DUMP, SKIP, dump_bytes, master_with_unsupported_keys, without_checksum

DEBUG = ["--enable-debug-command", "yes"]


def expect_unsupported_keys(report: Report) -> None:
    assert report.status == 1
    report.expect("Keys", "obstacle", "vectorset of 2 keys", "vectors:a", "vectors:b")
    report.expect("Keys", "obstacle", "array of 3 keys", "array:ring", "in database 3")
    report.expect("Keys", "note", "skip-unsupported-keys")
    assert rows_of(report)["(total)"]["keys"] == 3


def test_keys_unsupported(fixture: SwitchingFixture) -> None:
    """the check names the unsupported types of all databases"""
    expect_unsupported_keys(fixture.check(master_with_unsupported_keys(fixture)))


def test_dump_unsupported(fixture: SwitchingFixture) -> None:
    """the check names the unsupported types of a dump, and tries its functions"""
    report = fixture.check(DUMP)
    expect_unsupported_keys(report)
    report.expect("Commands", "fine", "each library of functions")
    assert fixture.run_check(DUMP, "--sample", 10).returncode == 2


def test_dump_damaged(fixture: SwitchingFixture) -> None:
    """a damaged or foreign file ends the check with the cause"""
    dump = dump_bytes()
    for content, cause in ((b"", "not an RDB file"), (b"port 6379\n" * 10, "not an RDB file"),
                           (b"REDIS0099" + dump[9:], "version 99"), (dump[:300], "checksum is wrong"),
                           (dump.replace(b"kept", b"lost"), "checksum is wrong"),
                           (without_checksum(dump).replace(b"array:ring\x03\x01", b"array:ring\x03\x07"),
                            "can't be read")):
        path = os.path.join(fixture.folder, "damaged.rdb")
        with open(path, "wb") as file:
            file.write(content)
        run = fixture.run_check(path)
        assert run.returncode == 2 and cause in run.stderr and not run.stdout, run


@unsanitized
def test_dump_bounded_memory(fixture: SwitchingFixture) -> None:
    """the check of a dump needs less memory than its largest key"""
    source = fixture.source(REDIS_7, ["--rdbcompression", "no"])
    source.ask("EVAL", "for i = 1, 120000 do redis.call('rpush', 'queue', string.rep('x', 1000)) end", 0)
    measure = ("import resource, subprocess, sys; subprocess.run(sys.argv[1:], check=True, capture_output=True); "
               "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)")
    command = [fixture.binary, "--check-redis", save(source)]
    peak_kib = int(subprocess.check_output([sys.executable, "-c", measure, *command]))
    assert peak_kib < 60_000, peak_kib


def test_keys_sample_admits_limits(fixture: SwitchingFixture) -> None:
    """a sample never calls the types fine, and notices that it has missed a huge key"""
    for kind in fixture.kinds():
        source = fixture.source(kind, DEBUG)
        source.order("DEBUG", "POPULATE", 30_000, "small", 200)
        even = fixture.check(source, "--sample", 200)
        assert len(even.findings("Keys", "not checked")) == 1 and not even.findings("Keys", "fine")
        even.expect("Keys", "not checked", "200 keys among 30,000", "--full-scan")

        source.ask("SETRANGE", "huge", 20 << 20, "x")
        skewed = fixture.check(source, "--sample", 200)
        if "huge" not in rows_of(skewed):
            skewed.expect("Keys", "not checked", "huge keys", "too low")
        assert rows_of(skewed)["(total)"]["cobnut"] < 40 << 20

        scan = fixture.check(source, "--full-scan", "--rate", 1_000_000)
        assert not scan.findings("Keys", "not checked") and rows_of(scan)["huge"]["cobnut"] > 20 << 20
        scan.expect("Keys", "fine", "30,001 keys")


def test_keys_hidden(fixture: SwitchingFixture) -> None:
    """keys that the user may not see are not checked"""
    source = fixture.source()
    fill(source, [("SET", "open:1", 1), ("SET", "closed:1", 1), ("SELECT", 1), ("SET", "open:2", 1)])
    for rules, parts in ((["~open:*", "+@all"], ["hides 1 key "]), (["~*", "+@all", "-type"], ["refuses TYPE"]),
                         (["~*", "+@all", "-select"], ["database 1"]),
                         (["~*", "+@all", "-scan", "-randomkey"], ["does not list"]),
                         (["~*", "+@all", "-info", "-dbsize"], ["refuses DBSIZE"])):
        source.order("ACL", "SETUSER", "reader", "reset", "on", ">pw", *rules)
        report = fixture.check(f"redis://reader:pw@{source.address}")
        report.expect("Keys", "not checked", *parts)
        assert not report.findings("Keys", "fine"), rules


def replies_about_keys(sizes: Mapping[str, int]) -> dict[str, bytes]:
    """The replies of a server that lists strings of these sizes."""
    info = f"redis_version:7.0.0\r\ndb0:keys={len(sizes)},expires=0\r\n"
    names = "".join(f"+{name}\r\n" for name in sizes)
    replies = {"INFO": f"${len(info)}\r\n{info}\r\n", "SCAN 0 COUNT 500": f"*2\r\n+0\r\n*{len(sizes)}\r\n{names}"}
    for name, size in sizes.items():
        replies |= {f"TYPE {name}": "+string\r\n", f"MEMORY USAGE {name}": f":{size}\r\n"}
    return {request: reply.encode() for request, reply in replies.items()}


def test_keys_gone(fixture: SwitchingFixture) -> None:
    """keys that expire before their values are read count with their size in the source"""
    for names in (["lock"], [f"lock:{i}" for i in range(20)]):
        replies = replies_about_keys({"blob": 2 << 20, **dict.fromkeys(names, 500_000)})
        replies |= {"STRLEN blob": b":2097152\r\n", "PTTL blob": b":-1\r\n"}
        for name in names:
            replies |= {f"DUMP {name}": b"$-1\r\n", f"STRLEN {name}": b":0\r\n", f"PTTL {name}": b":-2\r\n"}
        with fixture.scripted(replies) as url:
            report = fixture.check(url)
        report.expect("Keys", "note", "lock", "were gone")
        assert rows_of(report)["(total)"]["cobnut"] > (2 << 20) + 500_000 * len(names)


def test_keys_of_busy_server(fixture: SwitchingFixture) -> None:
    """a server that stops serving clients during the scan ends the check with its error"""
    for request, error in (("TYPE key", "BUSY Redis is busy running a script."), ("DUMP key", "BUSY with a function"),
                           ("SCAN 0 COUNT 500", "LOADING Redis is loading the dataset in memory")):
        with fixture.scripted({**replies_about_keys({"key": 100}), request: f"-{error}\r\n".encode()}) as url:
            run = fixture.run_check(url)
        assert run.returncode == 2 and error in run.stderr and not run.stdout, run


def test_keys_only_read(fixture: SwitchingFixture) -> None:
    """the check changes nothing, prints no value, and leaves the idle times alone or says so"""
    for kind in fixture.kinds():
        source = fixture.source(kind)
        source.order("SET", "model", "secret-value" * 10)
        payload = source.ask("DUMP", "model")
        fill(source, [("RESTORE", f"idle:{i}", 0, payload, "IDLETIME", 5000) for i in range(100)])
        changes = source.info("persistence")["rdb_changes_since_last_save"]
        report = fixture.check(source)
        assert "secret-value" not in report.output
        assert source.info("persistence")["rdb_changes_since_last_save"] == changes
        if kind == REDIS_7:
            report.expect("Keys", "note", "NO-TOUCH", "101 keys")
        else:
            assert source.ask("OBJECT", "IDLETIME", "idle:7") >= 4990


def test_keys_hostile_names(fixture: SwitchingFixture) -> None:
    """names of keys stay text in both forms of the report"""
    names = [b"\x1b[2J\x1b]0;title\x07:", b'"},{"a":\n', b"\xff\xfe\x00\r:", "\u202egnp.".encode(), b"$(id)`id` %s%n:"]
    source = fixture.source()
    fill(source, [("SET", name + b"%d" % i, "x" * 100) for name in names for i in range(100)])
    fill(source, [("SET", "", "x" * 5000), ("SET", "long" * 100_000, 1)])
    assert rows_of(fixture.check(source))["(total)"]["keys"] == 502

    fill(source, [("DEL", "long" * 100_000)])
    for where in (f"redis://{source.address}", save(source)):
        run = fixture.run_check(where)
        assert r"\x1b[2J" in run.stdout and not re.search("[\x00-\x09\x0b-\x1f\u202e]", run.stdout), run
        assert sum(row["keys"] == 100 for row in rows_of(fixture.check(where)).values()) == len(names)


def test_keys_of_cluster(fixture: SwitchingFixture) -> None:
    """the check sees the keys of all masters, also if one hash tag has most of them"""
    nodes = [fixture.source(fixture.kinds()[-1], ["--cluster-enabled", "yes", "--cluster-port", fixture.free_port()])
             for _ in range(2)]
    for node, slots in zip(nodes, ((0, 8191), (8192, 16383))):
        node.order("CLUSTER", "ADDSLOTSRANGE", *slots)
    bus_port = nodes[1].ask("CONFIG", "GET", "cluster-port")[1]
    nodes[0].order("CLUSTER", "MEET", "127.0.0.1", nodes[1].port, bus_port)
    until("the cluster is up", lambda: all("cluster_state:ok" in node.text("CLUSTER", "INFO") for node in nodes))
    for node, tag in ((nodes[0], "b"), (nodes[0], "c"), (nodes[1], "a")):  # slots 3300, 7365 and 15495
        fill(node, (("SET", f"{{{tag}}}:{i}", "x" * 100) for i in range(3000)))
    for flags, margin in ((["--full-scan"], 0), (["--sample", "3000"], 600)):
        rows = rows_of(fixture.check(nodes[0], *flags))
        assert all(abs(rows[f"{{{tag}}}:*"]["keys"] - 3000) <= margin for tag in "abc"), rows


@long
def test_keys_one_among_a_million(fixture: SwitchingFixture) -> None:
    """a full scan at the default rate finds one vector set among a million keys"""
    source = fixture.source(REDIS_8, DEBUG)
    source.order("DEBUG", "POPULATE", 1_000_000, "key", 50)
    source.ask("VADD", "needle", "VALUES", 2, 1, 2, "element")
    began = time.monotonic()
    report = fixture.check(source, "--full-scan")
    print(f"{time.monotonic() - began:.0f} s, {resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss} KiB")
    assert report.status == 1
    report.expect("Keys", "obstacle", "vectorset of 1 key: needle")
    expect_import(fixture, save(source), {"scan": rows_of(report)["(total)"]["cobnut"]}, SKIP)
