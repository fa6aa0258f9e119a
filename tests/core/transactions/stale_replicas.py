"""Scripts and transactions on a replica that has no link to its master."""
from tests.harness import Fixture, reserved_ports
from tests.harness.resp import as_text


def test_master_down(fixture: Fixture) -> None:
    library = ("#!lua name=lib\nredis.register_function{function_name = 'f', callback = function() return 1 end, "
               "flags = {'no-writes'}}")
    with fixture.running(["--replica-serve-stale-data", "no"]) as node, reserved_ports(1) as nobody:
        client, queueing = node.client(), node.client()
        client.expect("FUNCTION LOAD", "lib", library)
        sha = client.text("SCRIPT LOAD", "return 1")
        queueing.call_all([("MULTI",), ("GET", "k")])
        client.ok(f"REPLICAOF 127.0.0.1 {nobody}")
        queueing.expect("EXEC", "EXECABORT * MASTERDOWN *")
        for command, what in (("EVAL", "return 1"), ("EVAL_RO", "return 1"), ("EVALSHA", sha), ("EVALSHA_RO", sha),
                              ("EVAL", "#!lua flags=no-writes\nreturn 1"), ("FCALL", "f"), ("FCALL_RO", "f")):
            client.expect(command, "MASTERDOWN *", what, "0")
        assert as_text(client.call_all([("MULTI",), ("EVAL", "return 1", 0), ("EXEC",)])[-1]).startswith("[MASTERDOWN")
        accepts_stale = "#!lua flags=no-writes,allow-stale\n"
        client.expect("EVAL", "x", accepts_stale + "return redis.call('ECHO', 'x')", "0")
        client.expect("EVAL", "ERR Can not execute the command on a stale replica *",
                      accepts_stale + "return redis.call('GET', 'k')", "0")
        client.expect("INCR k", "READONLY *")
        client.ok("CONFIG SET replica-read-only no")
        client.expect("INCR k", "MASTERDOWN *")


def test_read_only_call_of_writer(fixture: Fixture) -> None:
    """a replica refuses a script that may write with READONLY, also if it is called as one that only reads"""
    library = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
    script = "#!lua\nreturn 1"
    with fixture.running() as node, reserved_ports(1) as nobody:
        client = node.client()
        client.expect("FUNCTION LOAD", "lib", library)
        calls = (("FCALL_RO", "f"), ("EVAL_RO", script), ("EVALSHA_RO", client.text("SCRIPT LOAD", script)))
        for change, error in ((f"REPLICAOF 127.0.0.1 {nobody}", "READONLY *"),
                              ("CONFIG SET replica-read-only no", "ERR Can not execute a script with write flag *")):
            client.ok(change)
            for command, what in calls:
                client.expect(command, error, what, "0")
            client.expect("EVAL_RO", "1", "return 1", "0")
