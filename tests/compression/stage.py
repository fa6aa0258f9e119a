"""What the scenarios of compression share."""
import itertools
from collections.abc import Iterable, Mapping, Sequence

from tests.harness import Scene, Server, until
from tests.harness.compression import figure, record
from tests.harness.resp import is_error

SAMPLE = 100  # values
BASE = ["--threads", 2, "--enable-debug-command", "yes", "--save", "", "--compression-sample", SAMPLE]
ON = ["--compression", "yes"]


def start(scene: Scene, *flags: object, file: str = "") -> Server:
    return scene.add(Server(scene.binary, [*BASE, *flags], name=scene.next_name(), parent=scene.folder, file=file))


def records(count: int, prefix: str = "key:", shape: int = 0) -> dict[str, bytes]:
    return {f"{prefix}{number}": record(number, shape) for number in range(count)}


def send(server: Server, requests: Iterable[Sequence[object]], db: int = 0) -> list[object]:
    """The replies, of which none may be an error."""
    remaining, replies = iter(requests), []
    with server.connect() as client:
        if db:
            client.ok(f"SELECT {db}")
        while batch := list(itertools.islice(remaining, 100)):
            replies += client.call_all(batch)
    assert not any(map(is_error, replies)), next(filter(is_error, replies))
    return replies


def write(server: Server, values: Mapping[str, bytes], db: int = 0) -> None:
    send(server, (("SET", key, value) for key, value in values.items()), db)


def check_values(server: Server, values: Mapping[str, bytes], db: int = 0) -> None:
    found = send(server, (("GET", key) for key in values), db)
    wrong = [key for key, value in zip(values, found) if value != values[key]]
    assert not wrong, f"{len(wrong)} values of {server.name} differ, first {wrong[0]}"


def await_compressed(server: Server, count: int) -> None:
    until(f"{server.name} has {count} compressed values, and no walk",
          lambda: figure(server, "compressed_values") == count and figure(server, "compression_walks") == 0)


def await_all_plain(server: Server) -> None:
    names = ("compressed_values", "compressed_bytes", "compression_saved_bytes", "compression_dictionaries",
             "compression_overhead_bytes")
    until("no value, dictionary or context is left", lambda: not any(figure(server, name) for name in names))


def fields_of(server: Server, *words: object) -> dict[str, int]:
    reply = server.ask(*words)
    return {name.decode(): value for name, value in zip(reply[::2], reply[1::2])}


def is_compressed(server: Server, key: str) -> bool:
    return "compressed-bytes" in fields_of(server, "MAP.ENTRY", key)


def used_memory(server: Server) -> int:
    return int(server.info("memory")["used_memory"])


def digest(server: Server) -> bytes:
    value = server.ask("DEBUG", "DIGEST")
    assert isinstance(value, bytes), value
    return value


def await_sync(master: Server, replica: Server) -> None:
    offset = int(master.info("replication")["master_repl_offset"])

    def has_all() -> bool:
        info = replica.info("replication")
        return info["master_link_status"] == "up" and int(info["slave_repl_offset"]) >= offset

    until(f"{replica.name} has all", has_all)
