"""Settings in the console: their origins, and the nodes that differ."""
from tests.harness import until
from tests.harness.fixtures.http import HTML_KEY, HttpFixture
from tests.harness.marks import long

from .health import HEALTHY, await_line, line_of
from .page import Page

CHANGES = {"users": ("ACL SETUSER app on", "ACL DELUSER app"), "maps": ("MAP.SET page:* ttl 5m", "MAP.DEL page:*"),
           "maxmemory": ("CONFIG SET maxmemory 2gb", "CONFIG SET maxmemory 1gb")}


def unlike_nodes(fixture: HttpFixture) -> None:
    """the first line of a cluster's node names another node that has other users, maps or another maxmemory"""
    first, second, _ = fixture.cluster(2, "--maxmemory", "1gb")
    for topic, (change, undoing) in CHANGES.items():
        second.ask(*change.split())
        await_line(lambda: line_of(first), f"warning: *:{second.port} differs*{topic}*CONFIG RELOAD*")
        second.ask(*undoing.split())
    await_line(lambda: line_of(first), HEALTHY)


@long
def browser_settings(fixture: HttpFixture) -> None:
    """the view shows each changed setting with its origin, the node that differs, and no secret"""
    server, other, _ = fixture.cluster(2, "--keep-settings", "yes", "--tls-key-file-pass", "hunter2")
    server.order("CONFIG", "SET", "timeout", 300)
    server.order("ACL", "SETUSER", "app", "on", ">hunter2", "~app:*")
    server.order("MAP.SET", HTML_KEY + b"*", "ttl", "5m")
    with Page(fixture) as page:
        page.visit(server, "settings")
        rows = {name: (value, origin) for _, name, value, origin in page.rows(".settings")}
        assert rows["timeout"] == ("300", "a command; kept") and rows["tls-key-file-pass"] == ("(hidden)", "a flag")
        assert "#(hidden)" in rows["app"][0] and HTML_KEY.decode() + "*" in rows, rows
        until("the other node is named", lambda: [other.address, "users, maps, options"] in page.rows(".differing"))
        page.look("settings")
        page.check(server)
