"""A service behind HTTP."""
from __future__ import annotations

import base64
import email.utils
import gzip
import threading
import time
import zlib

from tests.harness import HOST, WAIT_SECONDS, until
from tests.harness.certificates import Authority, Identity
from tests.harness.http_store import HttpStore, Request, Response
from tests.harness.marks import smoke

from .fixture import ALL_BYTES, FUTURE_MS, ODD_KEYS, ProgramFixture, fails

PARALLEL = 16
ESCAPING_KEYS = [b"../../x", b"/", b".", b"..", b"a/../b", b"a/./b", b"a//b", b"/a", b"a/", b"a/.."]
DATE = "Tue, 01 Jan 2030 00:00:00 GMT"


def serve(fixture: ProgramFixture, identity: Identity | None = None) -> HttpStore:
    service = fixture.endings.enter_context(HttpStore(identity))
    fixture.settings["address"] = service.address
    return service


def sets(*keys: object) -> list[list[object]]:
    return [["SET", key, "v"] for key in keys]


def codes(replies: list[object]) -> list[str]:
    """The first word of each reply."""
    return [(reply.decode() if isinstance(reply, bytes) else str(reply)).split()[0] for reply in replies]


@smoke
def test_strings(fixture: ProgramFixture) -> None:
    """GET, PUT and DELETE, with odd keys"""
    service = serve(fixture)
    client = fixture.start()
    keys = [key for key in ODD_KEYS if key not in ESCAPING_KEYS] + [b"a/b", b"...", b".a/b.."]
    pairs = {key: key for key in keys} | {ALL_BYTES: ALL_BYTES * 8000, b"empty": b""}
    assert client.batch(*(["SET", *pair] for pair in pairs.items())) == [b"OK"] * len(pairs)
    assert service.values == pairs
    assert {"/keys/a%2Fb", "/keys/%252F"} <= {request.path for request in service.requests}
    service.requests.clear()
    answers = client.question(*pairs, "none", "", "k" * 2000)
    assert answers == [(value, -1) for value in pairs.values()] + [(None, -2)] * 3
    assert len(service.requests) == len(pairs) + 1
    assert client.batch(*(["DEL", key] for key in pairs), ["DEL", "none"]) == [1] * len(pairs) + [0]
    client.batch(["SET", "a", 1], ["DEL", "a"], ["SET", "a", 2], ["SET", "b", 1], ["DEL", "b"], ["PEXPIREAT", "a", 1])
    assert service.values == {b"a": b"2"}
    fails(client.call("DEL", ""), "ERR", "1 to 1024 bytes")
    for request in (["FENCE", "users"], ["CLAIM", "users", "me"], ["SCAN", "0"], ["PUT", "a", "PATCH", "KEEP", "0"]):
        fails(client.call(*request), "ERR", "unknown command")
    fails(client.call("HGETALL", "a"), "ERR", "holds strings")


def test_paths(fixture: ProgramFixture) -> None:
    """a key that would leave its place in a path is absent and refused; in a query it fits"""
    service = serve(fixture)
    for address in (service.address, service.address + "/body?id={key}"):
        client = fixture.start(address=address)
        assert client.question(*ESCAPING_KEYS) == [(None, -2)] * len(ESCAPING_KEYS)
        *refusals, last = client.batch(*sets(*ESCAPING_KEYS), *(["DEL", key] for key in ESCAPING_KEYS), *sets("k"))
        for reply in refusals:
            fails(reply, "ERR", "between slashes")
        assert last == b"OK"
    assert [request.path for request in service.requests] == ["/keys/k", "/keys/k/body?id=k"]
    client = fixture.start(address=service.address.replace("{key}", "?id={key}"))
    assert client.batch(*sets(*ESCAPING_KEYS)) == [b"OK"] * len(ESCAPING_KEYS)
    assert client.question(*ESCAPING_KEYS) == [(b"v", -1)] * len(ESCAPING_KEYS)


def test_statuses(fixture: ProgramFixture) -> None:
    """what each status means for a key, for PING and for --check; no redirect is followed"""
    service = serve(fixture)
    client = fixture.start()
    for statuses, code, checked in (((400, 409, 413, 422), "ERR", 0), ((301, 307, 403, 415), "FAILED", 1),
                                    ((408, 500, 502, 504), "FAILED", 2), ((429, 503), "SLOWDOWN 0", 2),
                                    ((401,), "TRYAGAIN", 1)):
        for status in statuses:
            service.intercept = lambda _: Response(status, b"a page", {"Location": "/keys/elsewhere"})
            for request in (["GET", "k"], ["SET", "k", "v"], ["DEL", "k"]):
                fails(client.call(*request), code, f"HTTP {status}")
            client.expect("PING", f"TRYAGAIN HTTP {status} *" if status in (401, 502, 503, 504) else "PONG")
            fixture.check(checked)
    assert b"elsewhere" not in {request.key for request in service.requests}
    for status in (404, 410):
        service.intercept = lambda _: Response(status)
        fails(client.call("SET", "k", "v"), "FAILED", f"HTTP {status}")
        assert client.call_all([["GET", "k"], ["DEL", "k"], ["PING"]]) == [None, 0, b"PONG"]
        fixture.check(0)


def test_no_whole_value(fixture: ProgramFixture) -> None:
    """the body of a 202 or 206 is no value, but a 202 confirms a write"""
    service = serve(fixture)
    client = fixture.start()
    for status in (206, 202):
        service.intercept = lambda _: Response(status, b"a part")
        fails(client.call("GET", "k"), "FAILED", f"HTTP {status}")
        fixture.check(0)
    client.ok("SET k v")


def test_single_keys(fixture: ProgramFixture) -> None:
    """a key that fails gets its own error with the beginning of the body, and stops no other"""
    service = serve(fixture)
    client = fixture.start(timeout_ms=900_000)
    answers = {b"0": Response(403, b"not\r\nyours"), b"20": Response(500, b"x" * 100_000), b"39": Response(422)}
    service.intercept = lambda request: answers.get(request.key)
    wanted = [{0: "FAILED", 20: "FAILED", 39: "ERR"}.get(key, "OK") for key in range(40)]
    replies = client.batch(*sets(*range(40)))
    assert codes(replies) == wanted and len(service.values) == 37
    assert str(replies[0]).endswith("HTTP 403 for PUT of '0': not yours")
    assert str(replies[20]).endswith(": " + "x" * 160 + "...")
    values, expiries = zip(*client.question(*range(40)))
    assert codes(list(values)) == [code.replace("OK", "v") for code in wanted]
    assert codes(list(expiries)) == [code.replace("OK", "-1") for code in wanted]
    assert codes(client.batch(["DEL", 0], ["DEL", 1], ["SET", 0, "v"], ["PEXPIREAT", 0, FUTURE_MS])) == [
        "FAILED", "1", "FAILED", "FAILED"]
    assert not fixture.describe()


def test_retry_after(fixture: ProgramFixture) -> None:
    """Retry-After as seconds, and as a date by the service's clock"""
    service = serve(fixture)
    client = fixture.start()
    for text, wait_ms in {"7": 7000, "Tue, 01 Jan 2030 00:02:00 GMT": 120_000, "Tue Jan  1 00:00:03 2030": 3000,
                          "Mon, 31 Dec 2029 23:00:00 GMT": 0, "soon": 0, "-1": 0, "9" * 30: 3_600_000}.items():
        for status in (429, 503):
            service.intercept = lambda _: Response(status, b"", {"Retry-After": text, "Date": DATE})
            fails(client.call("SET", "k", "v"), f"SLOWDOWN {wait_ms}", f"HTTP {status}")


def test_cache_control(fixture: ProgramFixture) -> None:
    """a response lives as long as in a shared cache, and a client's TTL becomes max-age"""
    service = serve(fixture)
    client = fixture.start()
    cases: list[tuple[dict[str, str], int | None]] = [({"cache-control": header}, seconds) for header, seconds in {
        "max-age=60": 60, 'private, MAX-AGE="70"': 70, "s-maxage=100, max-age=0": 100, "max-age=60, s-maxage=0": 0,
        "no-cache": 0, "max-age=60, No-Store": 0, 'no-cache="Set-Cookie, no-store", max-age=60': 60, "public": None,
        "max-age=" + "9" * 30: 2**31, 'x-max-age=5, x="a\\", max-age=5"': None, "max-age=-1": 0, "max-age=6o": 0,
        "max-age=60, max-age=600": 60}.items()]
    later = "Tuesday, 01-Jan-30 00:10:00 GMT"
    cases += [({"Cache-Control": "max-age=60", "cache-control": "no-store"}, 0), ({"Age": "5"}, None),
              ({"Cache-Control": "max-age=600", "Age": "100"}, 500), ({"Cache-Control": "max-age=60", "Age": "99"}, 0),
              ({"Cache-Control": "max-age=60", "Age": "old"}, 60), ({"Vary": "*"}, 0), ({"Vary": "Accept"}, None),
              ({"Cache-Control": "max-age=60", "Vary": "Accept", "vary": "Cookie, *"}, 0),
              ({"Cache-Control": "max-age=60", "Expires": "0"}, 60),
              ({"Expires": later, "Date": DATE}, 600), ({"Expires": later, "Date": DATE, "Age": "100"}, 500),
              ({"Expires": DATE, "Date": later}, 0), ({"Expires": "0"}, 0), ({"Expires": "-1"}, 0),
              ({"Expires": email.utils.formatdate(time.time() - 60, usegmt=True)}, 0)]
    for headers, seconds in cases:
        service.intercept = lambda _: Response(200, b"v", headers)
        before = time.time()
        [(value, expiry)] = client.question("k")
        assert value == b"v"
        assert expiry == -1 if seconds is None else before - 1 < expiry / 1000 - seconds < time.time() + 1, headers
    before = time.time()
    client.ok(f"SET k v PXAT {FUTURE_MS}", "SET k v PXAT 1", "SET k v")
    future, past, none = (request.headers.get("Cache-Control", "") for request in service.requests[-3:])
    assert before - 2 < FUTURE_MS / 1000 - int(future.removeprefix("max-age=")) < time.time() + 1
    assert (past, none) == ("max-age=0", "")


def test_kept_expiry(fixture: ProgramFixture) -> None:
    """a write that keeps the expiry sends the service's max-age back, and not the limit for caches"""
    service = serve(fixture)
    client = fixture.start()
    for header, hours in {"no-store, max-age=0": None, "s-maxage=5": None, "s-maxage=5, max-age=36000": 10}.items():
        service.intercept = lambda _: Response(200, b"v", {"Cache-Control": header})
        client.ok(f"SET k v PXAT {client.call('PEXPIRETIME', 'k')}")
        sent = service.requests[-1].headers.get("Cache-Control")
        assert (sent and round(int(sent.removeprefix("max-age=")) / 3600)) == hours, (header, sent)


def test_content_encoding(fixture: ProgramFixture) -> None:
    """a packed body is unpacked, and one that cannot be is no value"""
    service = serve(fixture)
    client = fixture.start()
    text = ALL_BYTES * 1000
    bodies = {b"gzip": gzip.compress(text), b"deflate": zlib.compress(text), b"identity": text,
              b"deflate, gzip": gzip.compress(zlib.compress(text)), b"unknown": text, b"x-gzip": b"not packed at all"}
    service.intercept = lambda request: Response(200, bodies[request.key], {"Content-Encoding": request.key.decode()})
    *values, unknown, damaged = client.call("MGET", *bodies)
    assert values == [text] * 4
    for reply in (unknown, damaged):
        fails(reply, "FAILED", "Content-Encoding")
    client.ok("SET unknown v")
    service.intercept = lambda _: Response(500, gzip.compress(b"packed cause"), {"Content-Encoding": "gzip"})
    fails(client.call("SET", "k", "v"), "FAILED", "packed cause")


def test_headers(fixture: ProgramFixture) -> None:
    """the operator's headers go with each request, can add no other line, and stay out of errors"""
    service = serve(fixture)
    client = fixture.start(headers="""
        content-type: application/json; charset=utf-8
        Authorization: Token a-long-secret
        Cache-Control:no-cache""")
    client.call_all([["SET", "k", "{}"], ["SET", "k", "{}", "PXAT", 1], ["GET", "k"], ["DEL", "k"]])
    json, token = "application/json; charset=utf-8", "Token a-long-secret"
    assert [[request.headers.get(name) for name in ("Content-Type", "Authorization", "Cache-Control")]
            for request in service.requests] == [[json, token, "no-cache"], [json, token, "max-age=0"],
                                                 [None, token, "no-cache"], [None, token, "no-cache"]]
    (password := fixture.path("password")).write_text("pw123\n")
    service.intercept = lambda request: Response(400, request.headers["Authorization"].encode() + b" is wrong")
    fails(client.call("GET", "k"), "ERR", ": Token (hidden) is wrong")
    fails(fixture.start(password_file=password).call("GET", "k"), "ERR", ": Bearer (hidden) is wrong")
    for wrong in ("A: secret\r\nB: c", "A: secret\rB: c", "secret", ": secret", "A : secret", "A:", "A: secret\x7f",
                  "GET /secret HTTP/1.1", "content-length: 0", "A: secret\nTransfer-Encoding: chunked"):
        assert "secret" not in fixture.check(1, "headers must be", headers=wrong)
    fixture.check(1, "Authorization", headers="authorization: a", password_file=password)


def test_parallel(fixture: ProgramFixture) -> None:
    """16 requests run at once, in the order of the writes. None begins after a sign that all would fail"""
    service = serve(fixture)
    client = fixture.start(timeout_ms=900_000)
    for status, code in {429: "SLOWDOWN", 401: "TRYAGAIN", 0: "TRYAGAIN"}.items():
        go = threading.Event()
        service.intercept = lambda _: Response(status) if go.wait(WAIT_SECONDS) else None
        service.requests.clear()
        client.send_batch(*sets(7, *reversed(range(100))))
        until("the first requests have arrived", lambda: len(service.requests) >= PARALLEL)
        go.set()
        reply = client.read()
        if code == "TRYAGAIN":
            fails(reply, code)
        else:
            assert codes(reply) == ["LATER"] + [code] * PARALLEL + ["LATER"] * (100 - PARALLEL)
        assert {int(request.key) for request in service.requests} == set(range(100 - PARALLEL, 100))
    service.intercept = lambda _: None
    assert client.batch(*sets(*range(100))) == [b"OK"] * 100 and len(service.values) == 100


def test_progress(fixture: ProgramFixture) -> None:
    """what was stored before a rate limit or a lost connection is reported as stored"""
    service = serve(fixture)
    client = fixture.start(timeout_ms=900_000)
    for status, code in {503: "SLOWDOWN", 0: "TRYAGAIN"}.items():
        service.values.clear()
        service.intercept = lambda request: Response(status) if int(request.key) >= 30 else None
        replies = codes(client.batch(*sets(*range(100))))
        assert replies[:31] == ["OK"] * 30 + [code] and set(replies[31:30 + PARALLEL]) <= {code, "LATER"}
        assert set(replies[30 + PARALLEL:]) == {"LATER"} and len(service.values) == 30


def test_timeout(fixture: ProgramFixture) -> None:
    """TIMEOUT holds for its client alone; no request begins when 40 % of it have passed"""
    def delay(request: Request) -> None:
        go.wait(WAIT_SECONDS if request.key == b"held" else 0.1)

    service = serve(fixture)
    go = threading.Event()
    service.intercept = delay
    patient, client = fixture.start(timeout_ms=900_000), fixture.client()
    client.ok("TIMEOUT 50")
    patient.send_requests([["GET", "held"]])
    fails(client.call("GET", "held"), "TRYAGAIN", "Timeout")
    for wrong in ("0", "soon", "3600001"):
        fails(client.call("TIMEOUT", wrong), "ERR", "between 1 and 3600000")
    client.ok("TIMEOUT 3000")
    replies = client.batch(*sets(*range(1000)))
    begun = codes(replies).index("LATER")
    assert codes(replies) == ["OK"] * begun + ["LATER"] * (1000 - begun) and len(service.values) == begun > 0
    fails(replies[-1], "LATER", "time has run out")
    go.set()
    assert patient.read() is None


def test_works_again(fixture: ProgramFixture) -> None:
    """the store works again only when the kind of request that has failed passes, for any client"""
    service = serve(fixture)
    client, other = fixture.start(), fixture.client()
    requests = {"PUT": "SET k v", "DELETE": "DEL k", "GET": "GET k"}
    for method, failing in requests.items():
        fixture.log.write_text("")
        service.intercept = lambda request: Response(401) if (request.method, request.key) == (method, b"k") else None
        for line in (failing, *requests.values(), "PING", "GET ..", "PEXPIREAT k 1", failing):
            assert client.text(line).startswith("TRYAGAIN") == (line == failing)
            other.text(line)
        service.intercept = lambda _: Response(500)
        assert [other.text(line).split()[0] for line in (failing, "PING")] == ["FAILED", "PONG"]
        assert [line.partition(":")[0] for line in fixture.describe().splitlines()] == [f"HTTP 401 for {method}"]
        service.intercept = lambda _: None
        other.text(failing)
        assert fixture.describe().splitlines()[1:] == ["the store works again"]


def test_credentials(fixture: ProgramFixture) -> None:
    """a token, a password, and addresses that are wrong"""
    service = serve(fixture)
    password = fixture.path("password")
    token = fixture.start(password_file=password)
    basic = fixture.start(password_file=password, address=service.address.replace("//", "//ann@"))
    fails(token.call("PING"), "TRYAGAIN", "cannot open the password file")
    for secret in ("first secret", "second secret"):
        password.write_text(secret + "\n")
        assert token.call("PING") == basic.call("PING") == b"PONG"
        assert [request.headers["Authorization"] for request in service.requests[-2:]] == [
            f"Bearer {secret}", "Basic " + base64.b64encode(f"ann:{secret}".encode()).decode()]
    password.write_text("secret\r\nX-Other: header")
    fails(token.call("PING"), "TRYAGAIN", "one line")
    place = f"ann:secret@{HOST}:{fixture.free_port()}"
    assert "secret" not in fixture.check(2, "connect", address=f"http://{place}/{{key}}") + fixture.describe()
    for address in (f"http://{place}/", f"http://{place}{{key}}/", f"ftp://{place}/{{key}}", f"http://{place}x/{{key}}",
                    f"http://{place}/#{{key}}"):
        assert "secret" not in fixture.check(1, "the address must be", address=address)
    fixture.check(1, "http has no setting columns", columns="id, *")
    fixture.check(1, "ca-file requires", ca_file="ca.crt")


@smoke
def test_certificates(fixture: ProgramFixture) -> None:
    """the authority and the name of the server are verified"""
    authority = Authority(str(fixture.path("authority")))
    service = serve(fixture, authority.server)
    fixture.check(1, "set store-ca-file to the authority")
    fixture.check(1, "must be a PEM file", ca_file="none.crt")
    fails(fixture.start().call("SET", "k", "v"), "TRYAGAIN", "certificate")
    assert not service.requests
    fixture.start(ca_file=authority.own.cert).ok("SET k v")
    assert service.values == {b"k": b"v"}
    serve(fixture, authority.sign("other", "DNS:other.invalid"))
    fixture.check(1, "name the host", ca_file=authority.own.cert)
