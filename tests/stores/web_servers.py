"""Debian's nginx as the store, and a slow service."""
import gzip
import time

from tests.harness import until
from tests.harness.fixtures.maps import has_map_ttl
from tests.harness.fixtures.stores import BEHIND, THROUGH, StoreFixture, map_of
from tests.harness.http_store import HttpStore, Request
from tests.harness.marks import long
from tests.harness.nginx import Nginx
from tests.harness.requests import fill, names, script


def start_nginx(fixture: StoreFixture, server: str = "", http: str = "") -> Nginx:
    return fixture.endings.enter_context(Nginx(fixture.folder, server, http))


@long
def test_nginx_paths(fixture: StoreFixture) -> None:
    """no key reads, writes or deletes anything but its own file"""
    nginx = start_nginx(fixture)
    (nginx.root / "private").write_text("outside", encoding="ascii")
    _, client = fixture.serve_maps(map_of(f"store http store-address {nginx.address}", THROUGH))
    client.ok("SET m:a 1", "SET m:dir/b 2", "SET m:..a/.b 3", "SET m:%2E%2E 4")
    for key in ("../other/y", "../private", "dir/../a", "./a", "/a", "dir//b", ".", "..", "dir/", "dir/.", "/"):
        script(client, f"""
            GET m:{key} -> None
            SET m:{key} 5 -> STORE *between slashes*
            DEL m:{key} -> STORE *between slashes*""")
    client.expect("DEL m:dir", "STORE *409*")
    assert nginx.files() == {"private": "outside", "v/a": "1", "v/dir/b": "2", "v/..a/.b": "3", "v/%2E%2E": "4"}


@long
def test_nginx_caching(fixture: StoreFixture) -> None:
    """what `expires` and Cache-Control forbid to keep is read again, and the rest gets its TTL"""
    headers = {"epoch": "expires epoch", "negative": "expires -1", "unstored": "add_header Cache-Control no-store",
               "past": "add_header Expires 'Thu, 01 Jan 2015 00:00:00 GMT'", "hour": "expires 1h",
               "shared": "add_header Cache-Control 's-maxage=3600, max-age=5'",
               "aged": "expires 3h; add_header Age 7200"}
    nginx = start_nginx(fixture, "".join(f"location = /v/{key} {{ {text}; }}" for key, text in headers.items()))
    node, client = fixture.serve_maps(map_of(f"store http store-address {nginx.address}", BEHIND))
    for key in headers:
        (nginx.values / key).write_text("1", encoding="ascii")
        client.expect(f"GET m:{key}", "1")
        (nginx.values / key).write_text("2", encoding="ascii")
    for key in ("hour", "shared", "aged"):
        assert client.call("GET", f"m:{key}") == b"1" and has_map_ttl(client, f"m:{key}"), key
    for key in ("epoch", "negative", "unstored", "past"):
        until(f"{key} is read again", lambda: client.call("GET", f"m:{key}") == b"2")
        assert [client.call("INCR", f"m:{key}") for _ in range(20)] == list(range(3, 23)), key
        node.await_sent()
        assert nginx.files()[f"v/{key}"] == "22"


@long
def test_nginx_gzip(fixture: StoreFixture) -> None:
    """the value is what a packed response unpacks to, whether or not the request has asked for gzip"""
    nginx = start_nginx(fixture, "gzip on; gzip_types *; location = /v/static { gzip_static always; }")
    text = b"Cobnut " * 1000
    (nginx.values / "static.gz").write_bytes(gzip.compress(text))
    (nginx.values / "plain").write_bytes(text)
    for more in ("", 'store-headers "Accept-Encoding: gzip"'):
        _, client = fixture.serve_maps(map_of(f"store http store-address {nginx.address}", more))
        assert client.call("MGET", "m:static", "m:plain") == [text, text]
    until("nginx has packed one of two responses",
          lambda: [" - " in line for line in nginx.requests() if line.endswith("/plain")] == [True, False])


@long
def test_nginx_forbidden_keys(fixture: StoreFixture) -> None:
    """one key in a hundred is forbidden or fails; all others are written, read and deleted"""
    nginx = start_nginx(fixture, "location = /v/0 { deny all; } location = /v/100 { return 500; }"
                               "location = /v/200 { return 415; } location = /v/gone { return 410; }")
    node, client = fixture.serve_maps(map_of(f"store http store-address {nginx.address}", BEHIND))
    keys = fill(client, "m:", 300, "v")
    good = [key for number, key in enumerate(keys) if number % 100]
    until("all other keys have arrived", lambda: nginx.files() == {f"v/{key[2:]}": "v" for key in good})
    _, reader = fixture.serve_maps(map_of(f"store http store-address {nginx.address}", THROUGH))
    replies = dict(zip(keys, reader.call_all([("GET", key) for key in keys])))
    assert [key for key in keys if replies[key] == b"v"] == good and "403 Forbidden" in str(replies["m:0"])
    script(reader, "SET m:0 v -> STORE *403* \n GET m:gone -> None \n DEL m:gone -> 0 \n SET m:1 v -> OK")
    client.call("DEL", *good)
    until("all files are deleted", lambda: not any(nginx.values.iterdir()))
    assert node.store()["rows-written"] >= 2 * len(good)


def drains_at_100_a_second(fixture: StoreFixture, directives: str, status: int) -> None:
    nginx = start_nginx(fixture, directives, "limit_req_zone $server_port zone=all:1m rate=100r/s;")
    node, client = fixture.serve_maps(map_of(f"store http store-address {nginx.address}", BEHIND))
    keys = fill(client, "m:", 1000, "v")
    node.await_sent()
    assert nginx.files() == {f"v/{key[2:]}": "v" for key in keys}
    statuses = [int(line.split()[1]) for line in nginx.requests() if line.startswith("PUT")]
    assert set(statuses) == {201, status}, "a stored key was sent again, or the limit has never applied"


@long
def test_nginx_rate_limit(fixture: StoreFixture) -> None:
    """1,000 writes drain through limit_req as it comes: 100 requests a second, no burst, and 503"""
    drains_at_100_a_second(fixture, "limit_req zone=all;", 503)


@long
def test_nginx_retry_after(fixture: StoreFixture) -> None:
    """1,000 writes drain through limit_req at 100 requests a second, with a burst, 429 and Retry-After"""
    drains_at_100_a_second(
        fixture, "limit_req zone=all burst=100 nodelay; limit_req_status 429; add_header Retry-After 1 always;", 429)


@long
def test_slow_puts(fixture: StoreFixture) -> None:
    """1,000 writes drain into a service that needs 300 ms for a PUT, and none is sent twice"""
    def delay(request: Request) -> None:
        if request.method == "PUT":
            time.sleep(0.3)

    service = fixture.endings.enter_context(HttpStore())
    service.intercept = delay
    node, client = fixture.serve_maps(map_of(f"store http store-address {service.address}", BEHIND))
    fill(client, "m:", 1000, "v")
    node.await_sent()
    sent = [request.key.decode() for request in service.requests if request.method == "PUT"]
    assert sorted(sent) == sorted(names("", 1000))
