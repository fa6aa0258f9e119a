"""RESET ends every mode of a connection."""
from tests.harness import Fixture, until

MODES = ("CLIENT IMPORT-SOURCE ON", "CLIENT NO-TOUCH ON", "CLIENT NO-EVICT ON", "READONLY", "SELECT 3", "HELLO 3",
         "CLIENT SETNAME name", "CLIENT TRACKING ON BCAST PREFIX a", "CLIENT TRACKING ON OPTIN", "WATCH key", "MULTI",
         "SUBSCRIBE channel", "PSUBSCRIBE pattern", "SSUBSCRIBE channel", "MONITOR")
FIELDS = ("name", "flags", "db", "sub", "psub", "ssub", "multi", "watch", "user", "redir", "resp")


def test_reset_ends_modes(fixture: Fixture) -> None:
    """after each mode and RESET, CLIENT LIST shows a new connection"""
    with fixture.running(["--import-mode", "yes"]) as server:
        def shown() -> list[str]:
            fields = dict(word.split("=") for word in server.ask("CLIENT", "LIST", "ID", number).decode().split())
            return [fields[name] for name in FIELDS]

        client = fixture.connect(server)
        number = client.call("CLIENT", "ID")
        new = shown()
        for mode in MODES:
            client.call(*mode.split())
            assert shown() != new, mode
            client.send_requests([["RESET"]])
            while client.read() != b"RESET":  # MONITOR has shown CLIENT LIST
                pass
            assert shown() == new, mode


def test_reset_hides_expired_keys(fixture: Fixture) -> None:
    """an import source reads expired keys only until RESET"""
    with fixture.running(["--import-mode", "yes"]) as server:
        client = fixture.connect(server)
        client.ok("CLIENT IMPORT-SOURCE ON", "SET key value PX 1")
        until("the key has expired", lambda: server.ask("GET", "key") is None)
        assert client.call("GET", "key") == b"value"
        assert client.call_all([["RESET"], ["GET", "key"]]) == [b"RESET", None]
