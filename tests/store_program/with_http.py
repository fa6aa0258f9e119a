"""A service behind HTTP."""
import base64
import threading
import time

from tests.harness import HOST, WAIT_SECONDS, until
from tests.harness.certificates import Authority, Identity
from tests.harness.http_store import HttpStore, Request, Response

from .stage import ALL_BYTES, FUTURE_MS, ODD_KEYS, Stage, fails

PARALLEL = 16


def serve(stage: Stage, identity: Identity | None = None) -> HttpStore:
    service = stage.endings.enter_context(HttpStore(identity))
    stage.settings["address"] = service.address
    return service


def test_strings(stage: Stage) -> None:
    """GET, PUT and DELETE, with keys that look like paths"""
    service = serve(stage)
    client = stage.start()
    pairs = {key: key for key in ODD_KEYS} | {ALL_BYTES: ALL_BYTES * 8000, b"empty": b""}
    assert client.batch(*(["SET", *pair] for pair in pairs.items())) == [b"OK"] * len(pairs)
    assert service.values == pairs
    assert {"/keys/%2E", "/keys/%2E%2E", "/keys/..%2F..%2Fx"} <= {request.path for request in service.requests}
    service.requests.clear()
    answers = client.question(*pairs, "none", "", "k" * 2000)
    assert answers == [(value, -1) for value in pairs.values()] + [(None, -2)] * 3
    assert len(service.requests) == len(pairs) + 1
    assert client.batch(*(["DEL", key] for key in pairs), ["DEL", "none"]) == [1] * len(pairs) + [0]
    client.batch(["SET", "a", 1], ["DEL", "a"], ["SET", "a", 2], ["SET", "b", 1], ["DEL", "b"], ["PEXPIREAT", "a", 1])
    assert service.values == {b"a": b"2"}
    fails(client.call("DEL", ""), "ERR", "1 to 1024 bytes")
    for request in (["FENCE", "users"], ["SCAN", "0"]):
        fails(client.call(*request), "ERR", "unknown command")
    fails(client.call("HGETALL", "a"), "ERR", "holds strings")


def test_statuses(stage: Stage) -> None:
    """four statuses refuse, the others are away, and no redirect is followed"""
    service = serve(stage)
    client = stage.start()
    for status, checked in {400: 0, 409: 0, 413: 0, 422: 0, 301: 1, 307: 1, 401: 1, 403: 1, 429: 2, 503: 2}.items():
        service.intercept = lambda _: Response(status, b"a page", {"Location": "/keys/elsewhere"})
        for request in (["GET", "k"], ["SET", "k", "v"], ["DEL", "k"]):
            fails(client.call(*request), "TRYAGAIN" if checked else "ERR", f"HTTP {status}")
        stage.check(checked)
    assert b"elsewhere" not in {request.key for request in service.requests}
    service.intercept = lambda _: Response(404)
    fails(client.call("SET", "k", "v"), "TRYAGAIN", "HTTP 404")
    client.expect("PING", "PONG")


def test_cache_control(stage: Stage) -> None:
    """max-age gives the expiry, in both directions"""
    service = serve(stage)
    client = stage.start()
    service.intercept = lambda request: Response(200, b"v", {"cache-control": request.key.decode()})
    for header, seconds in {"max-age=60": 60, 'private, MAX-AGE="7"': 7, "s-maxage=1, max-age=0": 0, "no-cache": None,
                            "max-age=" + "9" * 30: 2**31, "x-max-age=5": None, "max-age=-1": None}.items():
        before = time.time()
        [(value, expiry)] = client.question(header)
        assert value == b"v"
        assert expiry == -1 if seconds is None else before - 1 < expiry / 1000 - seconds < time.time() + 1, header
    before = time.time()
    client.ok(f"SET k v PXAT {FUTURE_MS}", "SET k v PXAT 1", "SET k v")
    future, past, none = (request.headers.get("Cache-Control", "") for request in service.requests[-3:])
    assert before - 2 < FUTURE_MS / 1000 - int(future.removeprefix("max-age=")) < time.time() + 1
    assert (past, none) == ("max-age=0", "")


def test_parallel(stage: Stage) -> None:
    """16 requests run at once, and a batch stops at its first error"""
    service = serve(stage)
    client = stage.start(timeout_ms=90_000)
    go = threading.Event()

    def hold(_: Request) -> Response:
        go.wait(WAIT_SECONDS)
        return Response(500)

    service.intercept = hold
    batch = [["SET", key, "v"] for key in range(100)]
    client.send_batch(*batch)
    until("the first requests have arrived", lambda: len(service.requests) >= PARALLEL)
    fails(stage.start(timeout_ms=100).call("GET", "k"), "TRYAGAIN", "Timeout")
    go.set()
    fails(client.read(), "TRYAGAIN", "HTTP 500")
    assert sum(request.method == "PUT" for request in service.requests) == PARALLEL
    service.intercept = lambda _: None
    assert client.batch(*batch) == [b"OK"] * 100 and len(service.values) == 100


def test_credentials(stage: Stage) -> None:
    """a token, a password, and addresses that are wrong"""
    service = serve(stage)
    password = stage.path("password")
    token = stage.start(password_file=password)
    basic = stage.start(password_file=password, address=service.address.replace("//", "//ann@"))
    fails(token.call("PING"), "TRYAGAIN", "cannot open the password file")
    for secret in ("first secret", "second secret"):
        password.write_text(secret + "\n")
        assert token.call("PING") == basic.call("PING") == b"PONG"
        assert [request.headers["Authorization"] for request in service.requests[-2:]] == [
            f"Bearer {secret}", "Basic " + base64.b64encode(f"ann:{secret}".encode()).decode()]
    password.write_text("secret\r\nX-Other: header")
    fails(token.call("PING"), "TRYAGAIN", "one line")
    place = f"ann:secret@{HOST}:{stage.free_port()}"
    assert "secret" not in stage.check(2, "connect", address=f"http://{place}/{{key}}") + stage.describe()
    for address in (f"http://{place}/", f"http://{place}{{key}}/", f"ftp://{place}/{{key}}", f"http://{place}x/{{key}}",
                    f"http://{place}/#{{key}}"):
        assert "secret" not in stage.check(1, "the address must be", address=address)
    stage.check(1, "http has no setting columns", columns="id, *")
    stage.check(1, "ca-file needs", ca_file="ca.crt")


def test_certificates(stage: Stage) -> None:
    """the authority and the name of the server are verified"""
    authority = Authority(str(stage.path("authority")))
    service = serve(stage, authority.server)
    stage.check(1, "certificate")
    fails(stage.start().call("SET", "k", "v"), "TRYAGAIN", "certificate")
    assert not service.requests
    stage.start(ca_file=authority.own.cert).ok("SET k v")
    assert service.values == {b"k": b"v"}
    serve(stage, authority.sign("other", "DNS:other.invalid"))
    stage.check(1, "certificate", ca_file=authority.own.cert)
