"""Keys that are named like the options of their command."""
from tests.harness import Fixture
from tests.harness.marks import smoke

from .rights import NO_KEY, new_user

NAMES = ["by", "get", "limit", "store", "storedist", "count", "asc", "streams", "block", "group", "weights", "nx"]
# Each names the key `private`, after a key whose name is in the braces.
LINES = [
    "SORT list STORE {} STORE private", "SORT list STORE {} ALPHA STORE private", "SORT list BY {} STORE private",
    "SORT {} STORE private", "GEORADIUS geo 0 0 1 km STORE {} STORE private", "GEORADIUS {} 0 0 1 km STORE private",
    "GEORADIUS geo 0 0 1 km STOREDIST {} STOREDIST private", "GEORADIUSBYMEMBER geo {} 1 km STORE private",
    "XREAD STREAMS {} private 0 0", "XREADGROUP GROUP {0} {0} STREAMS {0} private > >", "ZUNIONSTORE list 2 {} private",
    "ZINTER 2 {} private", "SINTERCARD 2 {} private", "LMPOP 2 {} private LEFT", "BZMPOP 1 2 {} private MIN",
    "MSETEX 2 {} 1 private 1", "EVAL return 2 {} private",
]


@smoke
def test_keys_named_like_options(fixture: Fixture) -> None:
    with fixture.running() as node:
        admin = node.client()
        admin.call_all([["RPUSH", "list", 3, 1, 2], ["GEOADD", "geo", 0, 0, "here"], ["SET", "private", "keep"]])
        app = new_user(node, "app", "+@all ~list ~geo " + " ".join("~" + name for name in NAMES))
        for name in NAMES:
            for line in LINES:
                app.expect(line.format(name), NO_KEY)
            assert admin.call("COMMAND", "GETKEYS", "SORT", "list", "STORE", name, "STORE", "d") == [b"list", b"d"]
            app.expect(f"SORT list STORE {name} LIMIT 0 2", "2")
            assert admin.call("DEL", name) == 1
        assert admin.call("GET", "private") == b"keep"
