"""Configurations as Redis 8 ships them, arrays in TOML, and one error for each mistake."""
import pathlib
import subprocess

from tests.harness import Fixture
from tests.harness.requests import script

MODULES = [f"/usr/lib/redis/modules/{name}.so" for name in ("rejson", "redisbloom", "redistimeseries", "redisearch")]
PEERS = '"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"'
GROUP = 'master-port = 7010\nsentinel-port = 7011\nsentinel-master-name = "shop"\nsentinel-requirepass = "pw"\n'
# Each of these has one mistake. The last word of each row is a part of its error.
MISTAKES = [
    ("c.toml", f'[failover]\nfailover-peers = ["127.0.0.1:7001"]\n{GROUP}', "3 to 7 members"),
    ("c.toml", f"[failover]\nfailover-peers = [7001, 7002, 7003]\n{GROUP}", "an array of strings"),
    ("c.toml", f"[failover]\nfailover-peer = [{PEERS}]\n{GROUP}", "did you mean"),
    ("c.toml", '[cluster]\ncluster-enabled = 1\ncluster-seeds = "a:7001"\n[backups]\nbackup-count = 1\n', "or false"),
    ("c.toml", '[map."a:*"]\nstore = ["sqlite"]\nmirror = true\n', "not an array"),
    ("c.conf", 'failover-peers "a:1 b:1 c:1\nmaster-port 7010\nbackup-count 1\n', "quotes"),
    ("c.conf", "failover-peers=a:1,b:1,c:1\nmaster-port 7010\n", "a blank"),
    ("c.conf", "include absent.conf\nmaster-port 7010\ntls-port 7011\n", "cannot read"),
    ("c.conf", "maxmemory 1 gb\nmap a:* max-size 10%\n", "one value"),
    ("c.conf", "tier-dir /tmp\ntier-size 100gigs\n", "must be bytes"),
    ("c.conf", "appendonly on\narchive-url s3://bucket/prefix\n", "yes or no"),
    ("c.conf", "tls-port 7011\ntls-cert-file my cert.pem\ntls-key-file key.pem\n", "one value"),
    ("c.conf", "port 0\ntls-port 63790000\n", "65535"),
    ("c.conf", "map a:* store sqlite store-adress a.db\n", "store-adress"),
    ("c.conf", "save 3600\n", "save parameters"),
]


def written(fixture: Fixture, name: str, text: str) -> str:
    file = pathlib.Path(fixture.folder, name)
    file.write_text(text, encoding="utf-8")
    return str(file)


def checked(fixture: Fixture, *words: str) -> tuple[int, list[str]]:
    run = subprocess.run([fixture.binary, "--check-config", *words], cwd=fixture.folder, stdout=subprocess.PIPE,
                         stderr=subprocess.STDOUT, text=True, check=False)
    return run.returncode, run.stdout.splitlines()


def test_modules_of_redis_8(fixture: Fixture) -> None:
    """the lines of its packages and the flags of its image are accepted, with a notice for all that has no effect"""
    text = "".join(f"loadmodule {path} OSS_GLOBAL_PASSWORD hush\n" for path in MODULES)
    text += 'search-workers 4\nsearch-on-timeout RETURN\nsearch-ext-load ""\n'
    text += 'ts-encoding UNCOMPRESSED\ncf-bucket-size 4\n'
    status, notices = checked(fixture, written(fixture, "redis.conf", text))
    assert status == 0 and "hush" not in str(notices), notices
    for name in (*MODULES, "search-workers", "search-on-timeout", "ts-encoding", "cf-bucket-size"):
        assert any(name in line and "no effect" in line for line in notices), (name, notices)
    with fixture.running([word for path in MODULES for word in ("--loadmodule", path)]) as server:
        server.await_log("there are no time series")


def test_options_of_modules(fixture: Fixture) -> None:
    """CONFIG has the options of Redis 8's modules, and the log names those without effect"""
    with fixture.running() as server, server.connect() as client:
        script(client, """
            CONFIG GET search-on-timeout -> [search-on-timeout fail]
            CONFIG SET search-on-timeout FAIL search-max-search-results 100000 -> OK
            CONFIG GET search-max-search-results -> [search-max-search-results 100000]
            CONFIG SET search-max-aggregate-results -1 ts-retention-policy 5000 -> OK
            CONFIG GET ts-ret* -> [ts-retention-policy 5000]
            CONFIG SET search-on-timeout never -> ERR*one of*
            CONFIG SET search-ext-load scorer.so -> ERR*cannot load extensions""")
        server.await_log("without effect here: search-max-search-results\n")


def test_arrays_in_toml(fixture: Fixture) -> None:
    """an option of several words may be an array, and CONFIG REWRITE changes it"""
    member = f"[network]\nport = 7001\n[failover]\nfailover-peers = [{PEERS}]\n{GROUP}"
    status, output = checked(fixture, written(fixture, "c.toml", member))
    assert status == 0, output
    seeds = f"[cluster]\ncluster-enabled = true\ncluster-seeds = [{PEERS}]\n"
    status, output = checked(fixture, written(fixture, "c.toml", seeds))
    assert status == 0, output
    file = written(fixture, "c.toml", '[persistence]\nsave = [\n  "3600 1",  # hourly\n  "300 100",\n]\n')
    with fixture.running(file=file) as server:
        assert server.ask("CONFIG", "GET", "save") == [b"save", b"3600 1 300 100"]
        server.order("CONFIG", "SET", "save", "60 5")
        server.order("CONFIG", "REWRITE")
    assert 'save = "60 5"\n' in pathlib.Path(file).read_text(encoding="utf-8")


def test_one_error_for_each_mistake(fixture: Fixture) -> None:
    """no error or warning follows only from another error, and independent errors are still all reported"""
    wrong = []
    for name, text, error in MISTAKES:
        status, (_, *errors) = checked(fixture, written(fixture, name, text), *["--save", ""] * ("save" not in text))
        if status != 1 or len(errors) != 1 or error not in errors[0]:
            wrong.append((text, errors))
    assert not wrong, wrong
    _, (_, *errors) = checked(fixture, "--timeout", "soon", "--master-port", "7010")
    assert len(errors) == 2 and "set failover-peers" in errors[1], errors
    _, (_, *errors) = checked(fixture, "--until", "10m ago", "--restore")
    assert len(errors) == 1, errors
