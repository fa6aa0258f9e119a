"""Services on loopback that a test controls: S3, AWS's sources of credentials, and a proxy with faults."""
from __future__ import annotations

import base64
import collections
import contextlib
import hashlib
import hmac
import http.client
import io
import json
import random
import re
import socketserver
import ssl
import threading
import time
from collections.abc import Mapping
from typing import NamedTuple
from urllib.parse import parse_qsl, quote, unquote
from xml.sax.saxutils import escape

from .certificates import Identity
from .fixture import Fixture
from .needs import library
from .ports import HOST
from .s3 import BUCKET, KEY_ID, SECRET
from .waiting import WAIT_SECONDS


class Request(NamedTuple):
    method: str
    target: str
    headers: dict[str, str]  # by names in lower case
    body: bytes


class Reply(NamedTuple):
    status: int = 200
    body: bytes = b""
    headers: Mapping[str, str] = {}
    share: float = 1  # the connection ends after this share of the bytes
    seconds: float = 0  # the bytes trickle for so long


def error(status: int, code: str, more: str = "") -> Reply:
    return Reply(status, f"<Error><Code>{code}</Code>{more}</Error>".encode())


class Handler(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True
    server: Service
    rfile: io.BufferedReader

    def handle(self) -> None:
        with contextlib.suppress(OSError):
            while (request := self.read()) and self.write(self.server.take(request)):
                pass

    def read(self) -> Request | None:
        words = self.rfile.readline().decode().split()
        headers = {name.lower(): value for name, value in http.client.parse_headers(self.rfile).items()}
        if headers.pop("expect", None):
            self.wfile.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        size = int(headers.get("content-length", 0))
        body = self.rfile.read(size)
        return Request(words[0], words[1], headers, body) if len(words) == 3 and len(body) == size else None

    def write(self, reply: Reply) -> bool:
        headers = {**reply.headers, "Content-Length": str(len(reply.body))}
        lines = [f"HTTP/1.1 {reply.status} -", *(f"{name}: {value}" for name, value in headers.items()), "", ""]
        data = "\r\n".join(lines).encode() + reply.body
        data = data[:int(len(data) * reply.share)]
        pieces = 10 if reply.seconds else 1
        for piece in range(pieces):
            time.sleep(reply.seconds / pieces)
            self.wfile.write(data[len(data) * piece // pieces:len(data) * (piece + 1) // pieces])
        return reply.share == 1


class Service(socketserver.ThreadingTCPServer):
    """The replies in `script` come first. Requests wait while `gate` is clear."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, fixture: Fixture, identity: Identity | None = None) -> None:
        library("s3").require()
        self.port = fixture.free_port()
        super().__init__((HOST, self.port), Handler)
        self.url = f"{'https' if identity else 'http'}://{HOST}:{self.port}"
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*identity)
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.requests: list[Request] = []
        self.script: list[Reply] = []
        self.lock, self.gate = threading.Lock(), threading.Event()
        self.gate.set()
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()
        fixture.endings.callback(self.server_close)
        fixture.endings.callback(self.shutdown)

    def take(self, request: Request) -> Reply:
        self.requests.append(request._replace(body=b""))
        self.gate.wait()
        with self.lock:
            return self.script.pop(0) if self.script else self.answer(request)

    def answer(self, request: Request) -> Reply:
        raise NotImplementedError


def signature_of(request: Request, secret: str, scope: str, signed: str) -> str:
    """Signature Version 4. Like Amazon, it decodes the URL and encodes it again."""
    path, _, query = request.target.partition("?")
    pairs = (f"{name}={quote(value, safe='')}" for name, value in sorted(parse_qsl(query, keep_blank_values=True)))
    canonical = "\n".join([request.method, quote(unquote(path)), "&".join(pairs),
                           *(f"{name}:{request.headers[name]}" for name in signed.split(";")), "", signed,
                           request.headers["x-amz-content-sha256"]])
    digest = hashlib.sha256(canonical.encode()).hexdigest()
    key = f"AWS4{secret}".encode()
    for part in [*scope.split("/"), "\n".join(["AWS4-HMAC-SHA256", request.headers["x-amz-date"], scope, digest])]:
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex()


class MockS3(Service):
    """It checks signatures, tokens, the region and Content-MD5. Its refusals repeat all secrets."""

    def __init__(self, fixture: Fixture, identity: Identity | None = None) -> None:
        super().__init__(fixture, identity)
        self.objects: dict[str, bytes] = {}
        self.accounts = {KEY_ID: (SECRET, "")}  # with the session token
        self.region, self.page_keys, self.last_key_id = "us-east-1", 7, ""

    def refusal(self, request: Request) -> Reply | None:
        key_id, scope, signed, signature = re.findall(
            r"Credential=([^/]+)/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)", request.headers["authorization"])[0]
        echo = f"<Message>{escape(str([request.headers, self.accounts]))}</Message>"
        secret, token = self.accounts.get(key_id, ("", ""))
        if scope.split("/")[1] != self.region:
            return error(400, "AuthorizationHeaderMalformed", f"{echo}<Region>{self.region}</Region>")
        if not secret:
            return error(403, "InvalidAccessKeyId", echo)
        if request.headers.get("x-amz-security-token", "") != token:
            return error(400, "InvalidToken", echo)
        unsigned = any(name not in signed for name in request.headers if name.startswith(("x-amz", "content-md5")))
        if unsigned or signature != signature_of(request, secret, scope, signed):
            return error(403, "SignatureDoesNotMatch", echo)
        self.last_key_id = key_id
        return None

    def answer(self, request: Request) -> Reply:
        if refusal := self.refusal(request):
            return refusal
        path, _, query = request.target.partition("?")
        if request.headers["host"].startswith(f"{BUCKET}."):
            path = f"/{BUCKET}{path}"
        bucket, _, key = unquote(path[1:]).partition("/")
        if bucket != BUCKET:
            return error(404, "NoSuchBucket")
        if request.method == "PUT":
            digest = hashlib.md5(request.body)
            if request.headers["content-md5"] != base64.b64encode(digest.digest()).decode():
                return error(400, "BadDigest")
            self.objects[key] = request.body
            return Reply(headers={"ETag": f'"{digest.hexdigest()}"'})
        if request.method == "DELETE":
            self.objects.pop(key, None)
            return Reply(204)
        if key:
            return Reply(body=self.objects[key]) if key in self.objects else error(404, "NoSuchKey")
        options = dict(parse_qsl(query))
        after = options.get("continuation-token", "").removeprefix("1+/=")
        keys = sorted(key for key in self.objects if key.startswith(options.get("prefix", "")) and key > after)
        page = keys[:self.page_keys]
        return listing({key: len(self.objects[key]) for key in page}, "" if page == keys else f"1+/={page[-1]}")


def listing(sizes: Mapping[str, int], token: str = "") -> Reply:
    rows = "".join(f"<Contents><Key>{escape(key)}</Key><Size>{size}</Size></Contents>" for key, size in sizes.items())
    return Reply(body=f"<ListBucketResult><IsTruncated>{'true' if token else 'false'}</IsTruncated>{rows}"
                      f"<NextContinuationToken>{escape(token)}</NextContinuationToken></ListBucketResult>".encode())


class MockIssuer(Service):
    """STS, a container's endpoint and IMDSv2. Each request that shows `proof` gets new credentials for `s3`."""

    ROLE = "arn:aws:iam::1:role/a+b"
    ROLES = "/latest/meta-data/iam/security-credentials/"

    def __init__(self, fixture: Fixture, s3: MockS3) -> None:
        super().__init__(fixture)
        self.s3, self.proof, self.life_seconds, self.issued = s3, "hush+proof&=", 3600, 0

    def answer(self, request: Request) -> Reply:
        headers, form = request.headers, dict(parse_qsl(request.body.decode()))
        if request[:2] == ("PUT", "/latest/api/token") and "x-aws-ec2-metadata-token-ttl-seconds" in headers:
            return Reply(body=self.proof.encode())
        if form.get("Action") == "AssumeRole":
            is_hashed = headers["x-amz-content-sha256"] == hashlib.sha256(request.body).hexdigest()
            is_signed = is_hashed and "/sts/aws4" in headers["authorization"] and not self.s3.refusal(request)
            form["WebIdentityToken"] = self.proof if is_signed else ""
        shown = {"/sts": form.get("RoleArn") == self.ROLE and form["WebIdentityToken"],
                 "/container": headers.get("authorization"),
                 **dict.fromkeys([self.ROLES, f"{self.ROLES}role"], headers.get("x-aws-ec2-metadata-token"))}
        if shown.get(request.target) != self.proof:
            return error(403, "AccessDenied", f"<Message>{escape(str(request))}</Message>")
        if request.target == self.ROLES:
            return Reply(body=b"role")
        self.issued += 1
        key_id, secret, token = f"TEMPORARY{self.issued}", f"hush/{self.issued}", "hush+/=" * 300
        self.s3.accounts[key_id] = secret, token
        fields = {"AccessKeyId": key_id, "SecretAccessKey": secret, "SessionToken" if form else "Token": token,
                  "Expiration": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.life_seconds))}
        if not form:
            return Reply(body=json.dumps(fields).replace("/", "\\/").encode())
        xml = "".join(f"<{name}>{value}</{name}>\n" for name, value in fields.items())
        for name in ("Credentials", "AssumeRoleWithWebIdentityResult", "AssumeRoleWithWebIdentityResponse"):
            xml = f"<{name}>\n{xml}</{name}>\n"
        return Reply(body=xml.encode())


class FaultyProxy(Service):
    """It gives the faults in turn to some requests. None fails more than twice in a row, so retries always help."""

    FAULTS = ("drop request", "drop reply", "truncate", "delay", "503", "429")

    def __init__(self, fixture: Fixture, upstream_port: int, share: float) -> None:
        super().__init__(fixture)
        self.upstream_port, self.share, self.random = upstream_port, share, random.Random(1)
        self.faults = 0
        self.streaks: collections.Counter[tuple[str, str]] = collections.Counter()

    def answer(self, request: Request) -> Reply:
        if self.random.random() >= self.share or self.streaks[request[:2]] == 2:
            del self.streaks[request[:2]]
            return self.forward(request)
        self.streaks[request[:2]] += 1
        self.faults += 1
        fault = self.FAULTS[self.faults % len(self.FAULTS)]
        refusals = {"drop request": Reply(share=0), "503": error(503, "SlowDown"), "429": Reply(429)}
        if fault in refusals:
            return refusals[fault]
        if fault == "delay":
            return self.forward(request)._replace(seconds=0.2)
        return self.forward(request)._replace(share=self.random.random() if fault == "truncate" else 0)

    def forward(self, request: Request) -> Reply:
        with contextlib.closing(http.client.HTTPConnection(HOST, self.upstream_port, timeout=WAIT_SECONDS)) as link:
            link.request(request.method, request.target, request.body or None, request.headers)
            response = link.getresponse()
            kept = {name: response.headers[name] for name in ("ETag", "Content-Type") if name in response.headers}
            return Reply(response.status, response.read(), kept)
