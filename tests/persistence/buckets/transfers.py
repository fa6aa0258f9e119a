"""Single requests: what they do, and how they fail."""
import codecs
import email.utils
import os
import pathlib
import re
import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness import HOST, Fixture, programs, until
from tests.harness.certificates import Authority
from tests.harness.marks import long, sanitized
from tests.harness.s3 import BUCKET, KEYS, start_rclone, start_seaweedfs
from tests.harness.s3_mocks import MockS3, Reply, error, listing

from .child import GET, LIST, PUT, REMOVE, Child, failing

ODD_URL = f"s3://{BUCKET}/a b+c=d&e/é%41~(x)?#'"
OBJECT_BYTES_MAX = 16 << 20
XML_DEPTH_MAX = 32


def nested_listing(depth: int) -> Reply:
    """An empty listing whose elements have so many levels."""
    nest = b"<a>" * (depth - 1) + b"</a>" * (depth - 1)
    return Reply(body=listing({}).body.replace(b"<IsTruncated>", nest + b"<IsTruncated>"))


def check_contract(child: Child, count: int, largest: int = OBJECT_BYTES_MAX) -> None:
    objects = {"data/empty": b"", "data/h.1/large": os.urandom(largest), "database": b"beside the folder"}
    small = {f"data/h.2/stream-{number}.zst": b"%d" % number for number in range(count)}
    for name, content in (objects | small).items():
        child.put(name, content)
    assert all(child.get(name) == content for name, content in objects.items())
    assert child.sizes("data/") == sorted((name, len(content)) for name, content in (objects | small).items())[:-1]
    for _ in range(2):
        child.remove("data/h.1/large")
    assert child.get("data/h.1/large") is None
    assert child.sizes("data/h.1/") == child.sizes("never/") == []


def test_directory(fixture: Fixture) -> None:
    """objects as files: modes, temporaries, emptied folders, and a missing root"""
    root = pathlib.Path(fixture.folder, "mount/archive")
    child = Child(fixture, "", "mount/archive/")
    for kind, name in ((PUT, "a"), (GET, "a"), (LIST, "a/"), (REMOVE, "a")):
        with failing("No such file"):
            child.call(kind, name)
    root.parent.mkdir()
    check_contract(child, 3)
    assert not (root / "data/h.1").exists()
    assert [path.stat().st_mode & 0o777 for path in (root, root / "data", root / "database")] == [0o750, 0o750, 0o640]
    for name in ("../outside", "/a", "a//b", ""):
        with failing("no such names"):
            child.put(name)
    before = child.sizes("")
    files = [root / name for name in (".cobnut-upload~fresh", ".cobnut-upload~stale", "not ours")]
    for file, age in zip(files, (0, 7200, 7200)):
        file.touch()
        os.utime(file, (0, time.time() - age))
    assert child.sizes("") == before
    Child(fixture, "", f"file://{root}").put("a")
    assert [file.exists() for file in files] == [True, False, True]


def check_real_server(fixture: Fixture, port: int) -> None:
    endpoint = f"http://{HOST}:{port}"
    check_contract(Child(fixture, endpoint, ODD_URL), 1010)
    with failing("check the secret access key"):
        Child(fixture, endpoint, environment=KEYS | {"AWS_SECRET_ACCESS_KEY": "hush"}).put("a")
    lost = Child(fixture, endpoint, "s3://absent/a")
    for kind, name in ((LIST, "a/"), (GET, "a")):
        with failing("the bucket does not exist"):
            lost.call(kind, name)


def test_rclone(fixture: Fixture) -> None:
    """a real server: an odd prefix, two pages, a wrong secret and a missing bucket"""
    check_real_server(fixture, start_rclone(fixture))


@long
def test_seaweedfs(fixture: Fixture) -> None:
    """the same with SeaweedFS"""
    check_real_server(fixture, start_seaweedfs(fixture))


@sanitized
def test_addresses(fixture: Fixture) -> None:
    """TLS, the bucket in the host's name, AWS's variables, and wrong settings"""
    authority = Authority(f"{fixture.folder}/tls")
    s3 = MockS3(fixture, authority.sign("s3", f"IP:{HOST},DNS:{BUCKET}.localhost"))
    check_contract(Child(fixture, f"https://localhost:{s3.port}/", ODD_URL, addressing="virtual",
                         ca_file=authority.own.cert), 20, 2 << 20)
    s3.region = "eu-west-1"
    variables = {"AWS_ENDPOINT_URL": s3.url, "AWS_REGION": s3.region, "AWS_CA_BUNDLE": authority.own.cert}
    assert Child(fixture, "", environment=KEYS | variables).sizes("") == []
    for cause, child in [("certificate", Child(fixture, s3.url)),
                         ("must be a PEM file", Child(fixture, s3.url, ca_file="absent")),
                         ("region eu-west-1, not in us-east-1", Child(fixture, s3.url, ca_file=authority.own.cert)),
                         ("archive-region", Child(fixture, s3.url, region="a:b")),
                         ("archive-url", Child(fixture, s3.url, "gs://a")),
                         ("archive-url", Child(fixture, s3.url, "s3://a:hush@b")),
                         ("archive-url", Child(fixture, s3.url, "s3://a/../b")),
                         ("archive-endpoint", Child(fixture, f"http://a:hush@{HOST}:{s3.port}"))]:
        with failing(cause):
            child.put("a")


def test_retries(fixture: Fixture) -> None:
    """a request outlasts throttling, and a reply that ends at any place"""
    s3 = MockS3(fixture)
    child = Child(fixture, s3.url)
    for fault in (Reply(500), Reply(429), error(503, "SlowDown"), error(400, "RequestTimeout")):
        s3.script = [fault]
        child.put("a")
    for size in range(0, 42, 2):
        s3.script = [Reply(body=b"value", share=size / 42)]
        assert child.get("a") == b"value", size


def test_wrong_replies(fixture: Fixture) -> None:
    """no bad reply counts as a success, an empty list or a missing object"""
    html = Reply(body=b"<html>Log in</html>", headers={"Content-Type": "text/html", "ETag": "1"})
    yesterday = email.utils.formatdate(time.time() - 86400, usegmt=True)
    elsewhere = MockS3(fixture)
    empty = listing({}).body
    rows = [*((kind, "not from S3", [reply]) for kind in (PUT, GET, REMOVE) for reply in (html, Reply(404))),
            (LIST, "not a complete listing", [html, Reply(), Reply(body=listing({}).body[:-1])]),
            (LIST, "listing: the XML is malformed", [Reply(body=empty.replace(b"</Is", b"</Was"))]),
            (LIST, "listing: the XML is malformed", [Reply(body=b'<!ENTITY a "hush">' + empty)]),
            (LIST, "listing: the XML has a DOCTYPE", [Reply(body=b"<!DOCTYPE ListBucketResult>" + empty)]),
            (LIST, "listing: the XML has a DOCTYPE", [Reply(body=b'<!DOCTYPE a [<!ENTITY a "hush">]>' + empty)]),
            (LIST, "listing: the XML has more than 32 levels", [nested_listing(XML_DEPTH_MAX + 1)]),
            (GET, "HTTP 404: ", [Reply(404, b"<!DOCTYPE Error>" + error(404, "NoSuchKey").body)]),
            (LIST, "no continuation token", [Reply(body=listing({}).body.replace(b"false", b"true"))]),
            (LIST, "repeats a continuation token", [listing({}, token) for token in "abc"]),
            (LIST, "outside of the prefix", [listing({"b": 1})]),
            (LIST, "too large", [Reply(body=bytes(5 << 20))]),
            (REMOVE, "the bucket does not exist", [error(404, "NoSuchBucket")]),
            (PUT, "HTTP 503 SlowDown", [error(503, "SlowDown")]),
            (GET, "redirects are not followed", [Reply(307, headers={"Location": elsewhere.url})]),
            (GET, "moved the object offline", [error(403, "InvalidObjectState")]),
            (GET, "quota is used up", [error(403, "QuotaExceeded")]),
            (GET, "region eu-north-1", [Reply(301, headers={"x-amz-bucket-region": "eu-north-1"})]),
            (GET, "s ahead of the service's", [Reply(403, headers={"Date": yesterday})])]

    def check(child: Child, kind: int, cause: str) -> None:
        with failing(cause):
            child.call(kind, "a/" if kind == LIST else "a")

    with ThreadPoolExecutor(len(rows)) as pool:  # the retries take seconds
        checks = []
        for kind, cause, replies in rows:
            s3 = MockS3(fixture)
            s3.script = replies * 20
            checks.append(pool.submit(check, Child(fixture, s3.url), kind, cause))
        for each in checks:
            each.result()
    assert not elsewhere.requests


def test_xml_of_real_servers(fixture: Fixture) -> None:
    """entities, characters that XML forbids, namespaces, a declaration, a byte order mark and leading blanks"""
    s3 = MockS3(fixture)
    child = Child(fixture, s3.url)
    declaration = b'<?xml version="1.0" encoding="UTF-8"?>\n'
    first = listing({"a/KEY": 1, "a/FOREIGN": 2}, "TOKEN").body
    first = first.replace(b"Result>", b'Result xmlns="http://s3.amazonaws.com/doc/2006-03-01/">', 1)
    first = first.replace(b"KEY", b"&#98;&#x63;<![CDATA[d]]>").replace(b"FOREIGN", b"&#x1;\x02&#xffff;")
    first = first.replace(b"TOKEN", b"&amp;&lt;&gt;&quot;&apos;&#xe9;&#x1;&#13;")
    for start in (b"", declaration, codecs.BOM_UTF8 + declaration, b" \r\n" + declaration):
        s3.script = [Reply(body=start + first), listing({})]
        assert child.sizes("a/") == [("a/bcd", 1)]
        assert "continuation-token=%26%3C%3E%22%27%C3%A9%01%0D&" in s3.requests[-1].target
        s3.script = [Reply(404, start + error(404, "NoSuchKey").body)]
        assert child.get("a") is None
    s3.script = [nested_listing(XML_DEPTH_MAX)]
    assert child.sizes("a/") == []


def test_hangup(fixture: Fixture) -> None:
    """the child ends with its parent, in the middle of a request"""
    s3 = MockS3(fixture)
    s3.gate.clear()
    child = Child(fixture, s3.url)
    child.send(GET, "a")
    until("the request has arrived", lambda: s3.requests)
    child.close()


@long
def test_stall(fixture: Fixture) -> None:
    """a service that never answers gives an error"""
    s3 = MockS3(fixture)
    s3.gate.clear()
    with failing("Timeout"):
        Child(fixture, s3.url).put("a")


@long
def test_memory(fixture: Fixture) -> str:
    """the child stays under 40 MB with the largest objects and a listing of 500,000"""
    authority = Authority(f"{fixture.folder}/tls")
    s3 = MockS3(fixture, authority.server)
    child = Child(fixture, s3.url, ca_file=authority.own.cert)
    s3.script = [listing({f"a/{page}/{key:0100}": 1 for key in range(1000)}, str(page or "")) for page in range(500)]
    s3.script.reverse()
    assert len(child.sizes("a/")) == 500_000
    for step in range(1, 33):
        check_contract(child, 1, OBJECT_BYTES_MAX * step // 32)
    status = pathlib.Path(f"/proc/{child.process.pid}/status").read_text(encoding="ascii")
    peak = int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) << 10
    assert peak < 40e6 or programs.sanitizer(fixture.binary), peak
    return f"{peak / 1e6:.1f} MB"


def test_temporary_redirect(fixture: Fixture) -> None:
    """a 307 within the service is followed once, with the body and a valid signature; one to another gets nothing"""
    s3, elsewhere = MockS3(fixture), MockS3(fixture)
    child, redirect = Child(fixture, s3.url), Reply(307, headers={"Location": f"{s3.url}/{BUCKET}/a"})
    s3.script = [redirect]
    child.put("a", b"value")
    assert s3.objects == {"a": b"value"} and len(s3.requests) == 2
    for replies in ([redirect, redirect], [Reply(307, headers={"Location": f"{elsewhere.url}/{BUCKET}/a"})]):
        s3.script = replies
        with failing("HTTP 307"):
            child.get("a")
    assert len(s3.requests) == 5 and not elsewhere.requests
