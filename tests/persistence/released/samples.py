"""What the writer of tests/data/releases and its tests share: the layout of a sample, and its files of answers."""
import contextlib
import pathlib
import re
import sqlite3
from collections.abc import Callable, Sequence

from tests.harness import ROOT, Client, Server, until
from tests.harness.requests import fields_of
from tests.harness.resp import as_text

KEPT = pathlib.Path(ROOT, "tests", "data", "releases")
CONFIGURATION = "cobnut.conf"
DATABASE = "app.db"
FIRST_PORT = 21001  # the other servers of a sample follow; no slot has such a number
ARROW = " -> "

Ask = Callable[[str], str]


def versions() -> list[str]:
    """All releases, oldest first."""
    rows = pathlib.Path(ROOT, "tools", "releases.txt").read_text(encoding="ascii").splitlines()
    return [row.split()[0] for row in rows if row[:1].isdigit()]


def lasting_part_of(nodes: str) -> str:
    """The lines of CLUSTER NODES without their times, link states and suspicions."""
    lines = sorted(line.replace(",fail?", "").split() for line in nodes.splitlines())
    return "; ".join(" ".join([words[0], words[1].partition(",")[0], *words[2:4], words[6], *words[8:]])
                     for words in lines)


def members_in(info: str) -> str:
    """The address, the id and the membership of each peer in INFO failover."""
    return "; ".join(sorted(map(" ".join, re.findall(r"host=(.*),port=(\d+),id=(\w*),.*,(member=\d)", info))))


def asking(client: Client) -> Ask:
    def ask(request: str) -> str:
        shorten = {"CLUSTER NODES": lasting_part_of, "INFO failover": members_in}.get(request, str)
        return shorten(client.text(request)).encode("unicode_escape").decode()

    return ask


def querying(database: pathlib.Path) -> Ask:
    def ask(statement: str) -> str:
        with contextlib.closing(sqlite3.connect(database, timeout=60, isolation_level=None)) as connection:
            return as_text([list(row) for row in connection.execute(statement)])

    return ask


def check_answers(file: pathlib.Path, ask: Ask) -> None:
    """Each line of the file has a question and the answer that it must get."""
    lines = [line.partition(ARROW) for line in file.read_text(encoding="ascii").splitlines()]
    wrong = [f"{question}: {answer}, and not {wanted}" for question, _, wanted in lines
             if (answer := ask(question)) != wanted]
    assert lines and not wrong, "\n".join([f"{file} has other answers", *wrong])


def outbox_figure(server: Server, figure: str) -> int:
    """The sum of a figure of MAP.STORE over all maps."""
    with server.connect() as client:
        return sum(fields_of(client.call("MAP.STORE", name))[figure] for name in client.call("MAP.LIST"))


def set_write_delay(server: Server, delay: str) -> None:
    for name in server.ask("MAP.LIST"):
        server.order("MAP.SET", name, "write-delay", delay)


def await_tried(server: Server) -> None:
    until("each pending write is stored or dead-lettered",
          lambda: outbox_figure(server, "outbox-keys") == outbox_figure(server, "set-aside"))


def retry_dead_letters(server: Server) -> None:
    for name in server.ask("MAP.LIST"):
        server.ask("MAP.STORE", name, "RETRY")


def await_group(members: Sequence[Server]) -> Server:
    """Returns the master, once all members are ready and reach each other."""
    wanted = {"failover_state": "ok", "failover_ready": "1", "failover_members_reachable": str(len(members))}

    def is_whole() -> bool:
        with contextlib.suppress(ConnectionError):  # a member closes its clients when its role changes
            infos[:] = [member.info("failover") for member in members]
            return (all(wanted.items() <= info.items() for info in infos) and
                    len({info["failover_master"] for info in infos}) == 1)
        return False

    infos: list[dict[str, str]] = []
    until("all members are ready, and name one master", is_whole)
    return next(member for member in members if member.address == infos[0]["failover_master"])
