"""Flushes give Lua's memory back."""
from tests.harness import Client, Fixture, Server, until

THREADS = 2
INTERPRETER_BYTES_MAX = 60_000
STRINGS = "for i = 1, 30000 do strings[i] = 'text' .. i end"
LIBRARY = f"""#!lua name=library
local calls, strings = 0, {{}}
redis.register_function('count', function() calls = calls + 1 return calls end)
redis.register_function('fill', function() {STRINGS} end)"""


def lua_bytes(server: Server) -> int:
    return int(server.info("memory")["used_memory_lua"])


def clients_of_all_threads(fixture: Fixture, server: Server) -> list[Client]:
    return [fixture.connect(server) for _ in range(2 * THREADS)]


def fill_interpreters(server: Server, clients: list[Client]) -> None:
    for client in clients:
        assert client.call("EVAL", f"local strings = {{}} {STRINGS}", 0, "x" * 1_000_000) is None
    assert lua_bytes(server) > 1_000_000


def test_script_flush_frees_memory(fixture: Fixture) -> None:
    """SCRIPT FLUSH frees the interpreters of all threads, and small scripts then keep them small"""
    with fixture.running(["--threads", THREADS]) as server:
        clients = clients_of_all_threads(fixture, server)
        fill_interpreters(server, clients)
        clients[0].ok("SCRIPT FLUSH")
        until("the memory is free", lambda: lua_bytes(server) == 0)
        assert clients[1].call_all([("EVAL", "return redis.call('INCR', KEYS[1])", 1, "x")] * 2000)[-1] == 2000
        assert lua_bytes(server) < INTERPRETER_BYTES_MAX


def test_flushes_beside_functions(fixture: Fixture) -> None:
    """SCRIPT FLUSH leaves the variables of functions, and FUNCTION FLUSH frees them"""
    with fixture.running(["--threads", THREADS]) as server:
        clients = clients_of_all_threads(fixture, server)
        clients[0].expect("FUNCTION LOAD", "library", LIBRARY)
        assert clients[0].call("FCALL", "count", 0) == 1
        fill_interpreters(server, clients)
        clients[0].ok("SCRIPT FLUSH")
        until("the garbage is free", lambda: lua_bytes(server) < THREADS * INTERPRETER_BYTES_MAX)
        assert clients[0].call("FCALL", "count", 0) == 2
        for client in clients:
            assert client.call("FCALL", "fill", 0) is None
        clients[0].ok("FUNCTION FLUSH")
        until("the variables are free", lambda: lua_bytes(server) == 0)
