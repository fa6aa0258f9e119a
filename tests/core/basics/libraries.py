"""A change of one library of functions leaves the others alone."""
from tests.harness import Fixture, resp, until

COUNT = 40


def library(name: str, *functions: str, top: str = "") -> str:
    registered = (f"redis.register_function('{each}', function() calls = calls + 1 return {{'{name}', calls}} end)"
                  for each in functions)
    return f"#!lua name={name}\nlocal calls = 0 {top} {' '.join(registered)}"


def test_libraries_load_once(fixture: Fixture) -> None:
    """a library runs once for its check and once for the thread, whatever is loaded, replaced or deleted later"""
    with fixture.running(["--threads", 1]) as server:
        client = fixture.connect(server)
        for options in [], ["REPLACE"]:
            for number in range(COUNT):
                code = library(f"l{number}", f"f{number}", top="redis.log(redis.LOG_WARNING, 'a library runs')")
                client.call("FUNCTION", "LOAD", *options, code)
                assert client.call("FCALL", f"f{number}", 0)[1] == 1
        for number in range(1, COUNT):
            client.ok(f"FUNCTION DELETE l{number}")
            assert client.call("FCALL", "f0", 0)[1] == 1 + number
        client.call("EVAL", "redis.log(redis.LOG_WARNING, 'all have run')", 0)
        server.await_log("all have run")
        assert server.log().count("a library runs") == 2 * 2 * COUNT


def test_functions_move_between_libraries(fixture: Fixture) -> None:
    """calls reach the library that has the function now, also after refused changes and very many changes"""
    with fixture.running(["--threads", 1]) as server:
        def load(name: str, *functions: str, top: str = "") -> list[str]:
            return ["FUNCTION", "LOAD", "REPLACE", library(name, *functions, top=top)]

        def owners() -> list[bytes]:
            return [client.call("FCALL", function, 0)[0] for function in "xyz"]

        client = fixture.connect(server)
        client.call_all([load("a", "w"), load("b", "x"), load("c", "Z")])
        conflicting = client.call("FUNCTION", "DUMP")
        client.ok("FUNCTION FLUSH")
        client.call_all([load("a", "x"), load("b", "y"), load("d", "z")])
        assert owners() == [b"a", b"b", b"d"]
        for refused in (load("e", "X"), load("a", "x", top="redis.register_function('y', error) error()"),
                        ["FUNCTION", "RESTORE", conflicting, "REPLACE"]):
            assert resp.is_error(client.call(*refused))
            assert owners() == [b"a", b"b", b"d"] and len(client.call("FUNCTION", "LIST")) == 3
        for changes in 0, 501:
            client.call_all([["MULTI"], load("b", "u"), load("a", "y"), load("b", "x"), *[load("e", "v")] * changes,
                             ["EXEC"]])
            assert owners() == [b"b", b"a", b"d"]
            client.call_all([load("b", "u"), load("a", "x"), load("b", "y")])
            assert owners() == [b"a", b"b", b"d"]


def test_deleted_library_frees_memory(fixture: Fixture) -> None:
    """FUNCTION DELETE frees the variables of its library, while another library stays"""
    with fixture.running(["--threads", 1]) as server:
        client = fixture.connect(server)
        client.call("FUNCTION", "LOAD", library("small", "f"))
        client.call("FUNCTION", "LOAD", "#!lua name=large\nlocal kept\n"
                    "redis.register_function('keep', function(_, args) kept = args[1] end)")
        client.call("FCALL", "keep", 0, "x" * 2_000_000)
        client.ok("FUNCTION DELETE large")
        until("the memory is free", lambda: int(server.info("memory")["used_memory_lua"]) < 1_000_000)
