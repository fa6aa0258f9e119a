"""What a running server tells of itself."""
import re
import time
from typing import Any

import servers


def info(server: Any, section: str) -> str:
    return text(server, "INFO", section)


def text(server: Any, *words: str) -> str:
    """The reply to a command that answers with one string."""
    with server.connect() as connection, connection.makefile("rb") as stream:
        connection.sendall(servers.encode(*words))
        return str(stream.read(int(stream.readline()[1:])), "ascii", "replace")


def number_in(text: str, name: str) -> int:
    found = re.search(rf"^{name}:(\d+)", text, re.MULTILINE)
    return int(found.group(1)) if found else 0


def slowest(server: Any) -> dict[str, int]:
    """ms of the slowest event of each kind that took at least 1 ms: LATENCY LATEST."""
    with server.connect() as connection:
        connection.sendall(servers.encode("LATENCY", "LATEST"))
        time.sleep(0.1)
        text = connection.recv(1 << 16).decode()
    return {name: int(most) for name, most in re.findall(r"\$\d+\r\n([a-z-]+)\r\n:\d+\r\n:\d+\r\n:(\d+)", text)}
