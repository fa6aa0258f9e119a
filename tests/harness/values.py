"""Writes many values to a server, and checks what it holds."""
import itertools
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from .resp import is_error
from .server import Server
from .waiting import until


def send(server: Server, requests: Iterable[Sequence[object]], db: int = 0) -> list[Any]:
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


def fields_of(server: Server, *words: object) -> dict[str, int]:
    reply = server.ask(*words)
    return {name.decode(): value for name, value in zip(reply[::2], reply[1::2])}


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
