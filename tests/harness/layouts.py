"""The layouts in which hashes share their field names, for suites and tools."""
from .server import Server


def count(server: Server) -> int:
    return int(server.info("memory")["cobnut_hash_layouts"])


def memory_bytes(server: Server) -> int:
    return int(server.info("memory")["cobnut_hash_layouts_bytes"])


def force(server: Server) -> None:
    """From now on a single hash is enough for a layout. The server must be empty, and allow DEBUG."""
    server.order("DEBUG", "SHARE-ALL-FIELD-NAMES", 1)
    server.ask("HSET", "hash", "first", 1, "second", 2)
    assert count(server) > 0, "the server does not give every hash a layout"
    server.order("FLUSHALL")
    server.order("CONFIG", "RESETSTAT")
