"""What the scenarios of hashes share."""
from __future__ import annotations

from tests.harness import Server, layouts, until
from tests.harness.cluster import Cluster
from tests.harness.needs import DIRECT_IO
from tests.harness.values import send

BASE = ["--enable-debug-command", "yes", "--save", "", "--repl-diskless-sync-delay", 0, "--shutdown-timeout", 0]
ROWS = 1000  # A table gets its layout after about 130 keys, but the server samples them at random.
COLUMNS = 12
SMALL_BYTES = 128  # A row takes less if it has a layout. Its names alone take three times as much.

Rows = dict[str, list[bytes]]  # the reply of HGETALL for each key


class HashFixture(Cluster):
    """Single servers and clusters. Each must exit cleanly in the end, unless it was killed."""

    def __init__(self, binary: str, folder: str, laps: int, seed: int) -> None:
        super().__init__([binary], folder)
        self.laps, self.seed = laps, seed

    def server(self, *flags: object) -> Server:
        return self.other_server(self.binary, "--threads", 2, *flags)

    def other_server(self, program: str, *flags: object) -> Server:
        return self.add(Server(program, [*BASE, *flags], name=self.next_name(), parent=self.folder))

    def tier_flags(self) -> list[object]:
        DIRECT_IO.require()
        return ["--tier-dir", self.folder, "--tier-size", "128mb", "--tier-segment-size", "1mb", "--maxmemory", "256mb",
                "--map", "* tier yes"]

    def finish(self) -> None:
        for server in reversed(self.servers):
            if not server.is_killed:
                server.stop()
            server.check_log()


def rows_of(table: str, count: int = ROWS, columns: int = COLUMNS) -> Rows:
    """Different tables have no field name in common."""
    names = [f"{table}_column_{column}".ljust(32, "_").encode() for column in range(columns)]
    return {f"{table}:{row}": [word for column, name in enumerate(names) for word in (name, b"%d" % (row + column))]
            for row in range(count)}


def write_rows(server: Server, rows: Rows) -> None:
    send(server, (("HSET", key, *pairs) for key, pairs in rows.items()))


def check_rows(server: Server, rows: Rows) -> None:
    for key, found in zip(rows, send(server, (("HGETALL", key) for key in rows))):
        assert found == rows[key], f"{key} at {server.name}: {found}, and not {rows[key]}"


def sizes(server: Server, rows: Rows) -> list[int]:
    return send(server, (("MEMORY", "USAGE", key) for key in rows))


def await_small(server: Server, rows: Rows, bytes_max: int = SMALL_BYTES) -> None:
    until(f"no row of {server.name} takes more than {bytes_max} bytes", lambda: max(sizes(server, rows)) <= bytes_max)


def await_layouts(server: Server, count: int) -> None:
    until(f"{server.name} has {count} layouts", lambda: layouts.count(server) == count)


def await_no_layout(server: Server) -> None:
    await_layouts(server, 0)
    until(f"the layouts of {server.name} take no memory", lambda: layouts.memory_bytes(server) == 0)


def await_idle(server: Server) -> None:
    fields = ("rdb_bgsave_in_progress", "aof_rewrite_in_progress", "aof_rewrite_scheduled")
    until("no save or compaction runs", lambda: server.info("persistence").items() >= {(name, "0") for name in fields})
