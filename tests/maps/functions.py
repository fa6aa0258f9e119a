"""The functions that scenarios give to MAP.FCALL, and a walk that lasts until the scenario lets it end."""
import collections
import re
from collections.abc import Sequence
from typing import Any

from tests.harness import Client, until

from .stage import MapNode, run

CRAWL_KEYS = 10_000
# Until the channel `go` has a subscriber, a call of `dawdle` takes milliseconds, and CRAWL_KEYS take many seconds.
LIBRARY = """#!lua name=maps
local function dawdle()
  redis.call('ECHO', '')
  for i = 1, 2000 do
    if redis.call('PUBSUB', 'NUMSUB', 'go')[2] > 0 then return end
  end
end
local function reader(name, callback)
  redis.register_function{function_name = name, callback = callback, flags = {'no-writes'}}
end
redis.register_function('add', function(keys) return redis.call('INCR', keys[1]) end)
redis.register_function('crawl', function(keys) dawdle() return redis.call('INCR', keys[1]) end)
redis.register_function('on_key', function(keys, args) return redis.call(args[1], keys[1], unpack(args, 2)) end)
redis.register_function('command', function(keys, args) return redis.call(unpack(args)) end)
redis.register_function('renew', function(keys)
  local value = redis.call('GETDEL', keys[1])
  redis.call('SET', keys[1], value + 1)
end)
reader('get', function(keys) return redis.call('GET', keys[1]) end)
reader('peek', function(keys) dawdle() return redis.call('GET', keys[1]) end)
reader('spin', function() while true do end end)
"""


def load_functions(node: MapNode) -> None:
    assert node.ask("FUNCTION", "LOAD", "REPLACE", LIBRARY) == b"maps"


def begin_crawl(node: MapNode, client: Client, pattern: str, function: str = "crawl") -> None:
    """Sends MAP.FCALL, and returns when it has done some keys."""
    before = node.calls("echo")
    client.send_requests([("MAP.FCALL", function, "MATCH", pattern, "NORESULT")])
    until("the walk is under way", lambda: node.calls("echo") >= before + 3 or client.has_input())
    assert not client.has_input(), f"the walk has ended at once: {client.read()!r}"


def keys_done(reply: Any, cause: str = "") -> int:
    """The number in the error of a walk that has ended early. `cause` is a regular expression."""
    found = re.match(rf"ERR MAP\.(?:FCALL|CLEAR) stopped after (\d+) keys?: .*(?:{cause})", str(reply))
    assert found, f"{reply!r} is no early end by {cause or 'any cause'}"
    return int(found[1])


def visited(client: Client, keys: Sequence[str]) -> int:
    """How many of these counters have gone from 0 to 1. None may have another value."""
    values = collections.Counter(run(client, [("GET", key) for key in keys]))
    assert values.keys() <= {b"0", b"1"}, f"the counters have the values {values}"
    return values[b"1"]
