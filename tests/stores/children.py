"""How the server starts cobnut-store: its settings, its lines in the log, and its end."""
from __future__ import annotations

import os
import pathlib
import re
import signal
import subprocess
import time
from typing import cast

from tests.harness import until
from tests.harness.fixtures.stores import MAP, THROUGH, StoreFixture, StoreNode, map_of
from tests.harness.http_store import HttpStore, Request, Response
from tests.harness.marks import long, needs, smoke
from tests.harness.needs import library

TOKEN = "sesame-0123456789"


def serve_http(fixture: StoreFixture) -> tuple[HttpStore, str]:
    service = fixture.endings.enter_context(HttpStore())
    return service, f"store http store-address {service.address}"


def check_config(fixture: StoreFixture, fields: str, sigchld: signal.Handlers = signal.SIG_DFL) -> tuple[int, str]:
    done = subprocess.run([fixture.binary, "--check-config", "--map", f"{MAP} {fields}"],
                          cwd=fixture.folder, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                          preexec_fn=lambda: signal.signal(signal.SIGCHLD, sigchld))
    return done.returncode, "".join(line for line in done.stdout.splitlines(True) if not line.startswith("implied: "))


@smoke
def test_store_headers(fixture: StoreFixture) -> None:
    """store-headers reach the service, also after CONFIG REWRITE, and no reply, log line or command line shows them"""
    def demand_json(request: Request) -> Response | None:
        if request.method == "PUT" and request.headers["Content-Type"] != "application/json":
            return Response(415, b"only JSON")
        return Response(422, f"{TOKEN} may not write that".encode()) if request.key == b"bad" else None

    service, store = serve_http(fixture)
    service.intercept = demand_json
    _, plain = fixture.serve_maps(map_of(store, THROUGH))
    plain.expect("SET m:a {}", "STORE *415*only JSON*")
    plain.expect(f"MAP.SET {MAP} store-headers", "ERR *enable-protected-configs*", "A: b")

    (file := pathlib.Path(fixture.folder, "cobnut.toml")).touch()
    flags = ["--enable-protected-configs", "yes", "--slowlog-log-slower-than", "0"]
    node = cast(StoreNode, fixture.server({}, *flags, file=str(file)))
    client = fixture.connect(node)
    client.expect(f"MAP.SET {MAP} {map_of(store, THROUGH)[MAP]} store-headers", "OK",
                  f"Content-Type: application/json\nX-Api-Key: {TOKEN}")
    client.ok("SET m:a {}", "CONFIG REWRITE")
    client.expect("SET m:bad {}", "STORE *422*(hidden) may not write that*")
    shown = []
    for wrong in (f"A: {TOKEN}\r\nB: c", f"{TOKEN}", f"Content-Length: 0\nA: {TOKEN}", f"A B: {TOKEN}"):
        shown.append(client.text(f"MAP.SET {MAP} store-headers", wrong))
        assert "store-headers must be" in shown[-1], shown[-1]
    for line in (f"MAP.GET {MAP}", f"MAP.STORE {MAP}", "SLOWLOG GET -1", "CONFIG GET *", "INFO everything"):
        shown.append(client.text(line))
    shown += [pathlib.Path(f"/proc/{pid}/cmdline").read_text(encoding="utf-8") for pid in node.children()]
    assert "cobnut-store" in shown[-1] and not [text for text in [*shown, node.log()] if TOKEN in text]
    with node.restart(node.terminate) as restarted:
        restarted.ok("SET m:b []")
    assert [request.headers.get("X-Api-Key") for request in service.requests if request.key == b"b"] == [TOKEN]

    assert "only for http" in check_config(fixture, 'store unix:/none store-headers "A: b"')[1]
    both = f'{store} store-password-file p store-headers "A: b\\nauthorization: b"'
    assert "must not have it" in check_config(fixture, both)[1]


def test_program_log(fixture: StoreFixture) -> None:
    """the lines of cobnut-store are in the logfile, with a time and the map; a load ends no outage of writes"""
    def told() -> list[tuple[str, str]]:
        return re.findall(r"^\d{4}-\d\d-\d\d [\d:.]{12} (\w+) store: cobnut-store of map 'm:\*': (.*)$",
                          file.read_text(encoding="utf-8"), re.MULTILINE)

    def refuse(method: str) -> None:
        service.intercept = lambda asked: Response(401, asked.key + asked.body) if asked.method == method else None

    service, store = serve_http(fixture)
    file = pathlib.Path(fixture.folder, "own.log")
    node, client = fixture.serve_maps(map_of(store, "write behind write-delay 1ms"), "--logfile", file)
    for number, (method, write) in enumerate((("PUT", "SET m:private confidential"), ("DELETE", "DEL m:private"))):
        refuse(method)
        client.expect(write, "*")
        until("the failure is in the log", lambda: len(told()) > 2 * number)
        client.expect(f"GET m:{number}", "None")
        until("the write has failed again", lambda: sum(request.method == method for request in service.requests) > 2)
        assert told()[2 * number:] == [
            ("warning", f"HTTP 401 for {method}: check the credentials in store-password-file or store-headers")]
        refuse("")
        until("the end is in the log", lambda: told()[2 * number + 1:] == [("notice", "the store works again")])
        node.await_sent()
    assert "HTTP 401" not in pathlib.Path(node.log_path).read_text(encoding="utf-8")
    assert not re.search("private|confidential", file.read_text(encoding="utf-8"))
    (child,) = node.children()
    flags = re.findall(r"flags:\s*(\d+)", pathlib.Path(f"/proc/{child}/fdinfo/2").read_text(encoding="ascii"))
    assert int(flags[0], 8) & os.O_NONBLOCK, "a full pipe would block cobnut-store"


@needs(library("sqlite"))
def test_sigchld_ignored(fixture: StoreFixture) -> None:
    """a server whose parent ignores SIGCHLD still learns how cobnut-store has ended"""
    service, store = serve_http(fixture)
    assert check_config(fixture, store, signal.SIG_IGN) == (0, "the configuration is good\n")
    status, said = check_config(fixture, "store sqlite store-address none.db table t columns id,body", signal.SIG_IGN)
    assert status == 1 and "none.db" in said, said
    service.intercept = lambda _: Response(503)
    assert "is unreachable" in check_config(fixture, store, signal.SIG_IGN)[1]
    service.intercept = lambda _: None

    before = signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    try:
        node, client = fixture.serve_maps(map_of(store))
    finally:
        signal.signal(signal.SIGCHLD, before)
    client.expect("GET m:a", "None")
    (child,) = node.children()
    os.kill(child, signal.SIGKILL)
    until("it is started again", lambda: not client.call("GET", f"m:{time.time()}") and "started again" in node.log())
    assert "map 'm:*': cobnut-store has ended by signal 9" in node.log()


@long
def test_long_timeout(fixture: StoreFixture) -> None:
    """with store-timeout 1m, a load and --check-config may take more than 10 seconds"""
    def answer_late(_: Request) -> Response:
        time.sleep(11)
        return Response(200, b"late")

    service, store = serve_http(fixture)
    service.intercept = answer_late
    node, _ = fixture.serve_maps(map_of(store, "store-timeout 1m"))
    waiting = fixture.begin(node, "GET m:a")
    assert check_config(fixture, f"{store} store-timeout 1m") == (0, "the configuration is good\n")
    assert waiting.read() == b"late"
