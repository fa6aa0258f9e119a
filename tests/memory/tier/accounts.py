"""What a long snapshot remembers, and how a compaction counts cold values."""
import json

from tests.harness.marks import unsanitized
from tests.harness.values import digest, send

from .fixture import TierFixture
from .on_disk import LOGGED, await_bgsave, compact, persistence


@unsanitized
def test_snapshot_forgets_names(fixture: TierFixture) -> None:
    """a snapshot keeps no name of a key that is deleted, is evicted, or has never existed"""
    node = fixture.server("--rdb-key-save-delay", 2_000_000_000, maps=["cache:* max-size 64kb eviction lru"])
    node.order("DEBUG", "POPULATE", 2000)
    before = digest(node)
    send(node, [("BGSAVE",)])

    def name_bytes() -> int:
        return int(node.info("memory")["cobnut_save_names_bytes"])

    send(node, (words for n in range(500) for words in (
        ("DEL", f"key:{n}"), ("SET", f"brief:{n}", 1), ("DEL", f"brief:{n}"), ("LPOP", f"absent:{n}"))))
    assert name_bytes() == 0
    send(node, (("SET", f"cache:{n}", bytes(500)) for n in range(2000)))
    cached = len(node.ask("KEYS", "cache:*"))
    assert cached < 1000 and 0 < name_bytes() <= 80 * cached

    send(node, (("HSET", f"key:{n}", "is", "back") for n in range(500)))
    node.order("CONFIG", "SET", "rdb-key-save-delay", 0)
    assert await_bgsave(node) == "ok"
    node.order("DEBUG", "RELOAD", "NOSAVE")
    assert digest(node) == before


def test_living_cold_documents(fixture: TierFixture) -> None:
    """a log of inserts counts as alive, though cold documents are shorter than their text"""
    documents: list[object] = [[False] * 1000, [{"id": 10 ** 15 + n, "owner": None} for n in range(100)]]
    for document in documents:
        node = fixture.server(*LOGGED)
        node.order("DEBUG", "LOG-FILE-SIZE", 128 << 10)
        text, keys = json.dumps(document, separators=(",", ":")), [f"document:{n}" for n in range(200)]
        send(node, (("JSON.SET", key, "$", text) for key in keys))
        node.make_cold(*keys)
        node.order("CONFIG", "SET", "auto-aof-rewrite-percentage", 100)
        compact(node, "DEBUG", "LOG-COMPACT")
        share = int(persistence(node, "cobnut_log_living_bytes")) / (len(keys) * len(text))
        assert 0.8 < share < 1.2, share  # It is an estimate from a sample.
        assert node.figure("reads") < len(keys) / 2, "the compaction has copied files without garbage"
        assert node.figure("reads_in_place") == 0
