"""The console's data for its plots, for one map, and for one search index."""
import base64
import json
import urllib.parse
from typing import Any

from tests.harness import until
from tests.harness.fixtures.http import HttpFixture, Observed

CONSOLE_RULES = ["on", ">word", "+info", "+slowlog|get", "+client|list", "+scan"]


def samples(server: Observed, query: str = "") -> list[dict[str, Any]]:
    history = server.json(f"/console/seconds.json?{query}")
    return [sample | dict(zip(history["series"], sample["values"])) for sample in history["samples"]]


def total(taken: list[dict[str, Any]], series: str) -> float:
    return float(sum(sample[series] * sample["seconds"] for sample in taken))


def details(server: Observed, kind: str, name: str, user: str = "default") -> Any:
    login = {"Authorization": "Basic " + base64.b64encode(f"{user}:word".encode()).decode()}
    return json.loads(server.get(f"/console/{kind}.json?name={urllib.parse.quote(name)}", headers=login).body)


def slow_commands(fixture: HttpFixture) -> None:
    """slow commands show their names and keys, and their other arguments only with http-console-values"""
    def shown() -> list[str]:
        return [" ".join(command["words"]) for command in server.json("/console/now.json?view=clients")["slow"]]

    server = fixture.server("--slowlog-log-slower-than", "0")
    for line in ("SET a hush EX 100", "MSET b hush c hush", "EVAL return'hush' 1 d hush", "OBJECT ENCODING a",
                 "RPUSH e" + " hush" * 100, "CONFIG SET slowlog-log-slower-than -1"):
        server.ask(*line.split())
    assert {"SET a (hidden)", "MSET b (hidden) c (hidden)", "EVAL (hidden) d (hidden)", "OBJECT ENCODING a",
            "RPUSH e (hidden)"} <= set(shown()), shown()
    server.order("CONFIG", "SET", "http-console-values", "yes")
    assert "SET a hush EX 100" in shown()


def plotted_series(fixture: HttpFixture) -> None:
    """the samples have errors by kind, CPU, network, and the rates of maps that come and go"""
    server = fixture.server("--map", "a:*", "--map", "b:*")
    until("the console has the maps", lambda: details(server, "map", "b:*"))
    first, second = (details(server, "map", name)["id"] for name in ("a:*", "b:*"))
    with server.connect() as client:
        client.call_all([("SET", "b:1", "x"), ("INCR", "b:1"), *[("GET", "b:2")] * 7, ("MAP.DEL", "a:*")])
    until("one map is left", lambda: len(server.json("/console/now.json")["maps"]) == 1)
    assert details(server, "map", "a:*") is None and details(server, "map", "b:*")["id"] == second
    server.order("MAP.SET", "a:*")
    until("the map is back", lambda: details(server, "map", "a:*"))
    assert details(server, "map", "a:*")["id"] not in (first, second)

    of_map, of_server = samples(server, f"map={second}"), samples(server)
    assert round(total(of_map, "misses")) == 7 and of_map[-1]["keys"] == 1, of_map
    assert samples(server, "map=nonsense") == []
    assert {kind for sample in of_server for kind, _ in sample["errors"]} == {"client errors"}, of_server
    # Some kernels count CPU time in ticks, and an idle server may have had none yet.
    until("a sample has CPU time",
          lambda: total(samples(server), "used_cpu_user") + total(samples(server), "used_cpu_sys") > 0)
    assert total(of_server, "total_net_input_bytes") > 0 and total(of_server, "total_net_output_bytes") > 0


def settings_and_schemas(fixture: HttpFixture) -> None:
    """a user sees what MAP.GET and FT.INFO would tell that user, and nobody sees a secret or a value"""
    server = fixture.server("--enable-protected-configs", "yes")
    server.order("MAP.SET", "a\n*", "ttl", "5m", "store", "http", "store-headers", "X-Token: secret",
                 "store-address", f"http://127.0.0.1:{server.http_port}/secret/{{key}}")
    server.order("FT.CREATE", b"shop\xff", "PREFIX", 1, "doc:", "SCHEMA", "price", "AS", "cost", "NUMERIC", "NOINDEX")
    server.ask("HSET", "doc:1", "price", "secret")
    server.order("ACL", "SETUSER", "no-commands", *CONSOLE_RULES, "~*")
    server.order("ACL", "SETUSER", "other-keys", *CONSOLE_RULES, "~other:*", "%W~doc:*", "+ft.info")
    server.order("ACL", "SETUSER", "reader", *CONSOLE_RULES, "%R~doc:*", "+ft.info", "+map.get")
    server.order("CONFIG", "SET", "requirepass", "word")
    until("the console knows both", lambda: details(server, "map", r"a\n*") and
          (details(server, "index", r"shop\xff") or {}).get("error"))

    settings = details(server, "map", r"a\n*", "reader")["settings"]
    assert {each["name"]: each["value"] for each in settings if not each["isDefault"]} == {
        "ttl": "5m", "store": "http", "store-address": "(hidden)", "store-headers": "(hidden)"}, settings
    index = details(server, "index", r"shop\xff", "reader")
    assert index["schema"]["fields"] == [
        {"name": "cost", "identifier": "price", "type": "NUMERIC", "options": "NOINDEX"}], index
    assert index["error"] == {"text": "Invalid numeric value in field `cost`", "key": "doc:1"}, index
    for user in ("no-commands", "other-keys"):
        assert details(server, "map", r"a\n*", user)["settings"] is None
        assert details(server, "index", r"shop\xff", user) == {"schema": None, "error": None}
    assert details(server, "index", "") is None
    assert {server.get(f"/console/{kind}.json").status for kind in ("map", "index")} == {401}
