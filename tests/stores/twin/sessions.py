"""Sessions of an ordinary SQL client. They keep the settings of their server, and outlast a refused statement."""
from __future__ import annotations

import ctypes
import functools
import sqlite3
from typing import Optional

from tests.harness.mysql import Mysql
from tests.harness.postgres import Postgres
from tests.harness.sql_session import COMMAND_OK, TUPLES_OK, libpq

Rows = tuple[tuple[Optional[str], ...], ...]
REFUSING_STATES = (b"22", b"23")
REFUSING_MYSQL_ERRORS = (1364, 3819)  # a column without a default, and a check. Their SQLSTATE is the general one


class Refused(Exception):
    """A write breaks a rule of its table."""


class PostgresSession:
    def __init__(self, server: Postgres, database: str) -> None:
        self.library = libpq()
        self.library.PQresultErrorField.restype = ctypes.c_char_p
        options = "-c default_transaction_read_only=off -c client_min_messages=error"
        self.connection = self.library.PQconnectdb(
            f"{server.address(database)} password={server.password} options='{options}'".encode())

    def run(self, statement: str) -> Rows:
        pq = self.library
        result = pq.PQexec(self.connection, statement.encode())
        status, state = pq.PQresultStatus(result), pq.PQresultErrorField(result, ord("C")) or b""
        rows = tuple(tuple(None if pq.PQgetisnull(result, row, column) else pq.PQgetvalue(result, row, column).decode()
                           for column in range(pq.PQnfields(result))) for row in range(pq.PQntuples(result)))
        pq.PQclear(result)
        if state.startswith(REFUSING_STATES):
            raise Refused(pq.PQerrorMessage(self.connection))
        assert status in (COMMAND_OK, TUPLES_OK), (statement, pq.PQerrorMessage(self.connection))
        return rows

    def close(self) -> None:
        self.library.PQfinish(self.connection)


@functools.cache
def libmariadb() -> ctypes.CDLL:
    library = ctypes.CDLL("libmariadb.so.3")
    for function in (library.mysql_init, library.mysql_real_connect, library.mysql_store_result):
        function.restype = ctypes.POINTER(ctypes.c_byte)
    library.mysql_error.restype = library.mysql_sqlstate.restype = ctypes.c_char_p
    library.mysql_fetch_row.restype = ctypes.POINTER(ctypes.c_char_p)
    return library


class MysqlSession:
    def __init__(self, server: Mysql, database: str) -> None:
        self.library = my = libmariadb()
        self.connection = my.mysql_init(None)
        assert my.mysql_real_connect(self.connection, None, b"root", b"", database.encode(), 0, bytes(server.socket),
                                     ctypes.c_ulong(0)), my.mysql_error(self.connection)

    def run(self, statement: str) -> Rows:
        my = self.library
        if my.mysql_query(self.connection, statement.encode()):
            error = my.mysql_error(self.connection)
            assert (my.mysql_sqlstate(self.connection).startswith(REFUSING_STATES) or
                    my.mysql_errno(self.connection) in REFUSING_MYSQL_ERRORS), (statement, error)
            raise Refused(error)
        result, rows = my.mysql_store_result(self.connection), []
        while result and (row := my.mysql_fetch_row(result)):
            rows.append(tuple(None if cell is None else cell.decode() for cell in row[:my.mysql_num_fields(result)]))
        my.mysql_free_result(result)
        return tuple(rows)

    def close(self) -> None:
        self.library.mysql_close(self.connection)


class SqliteSession:
    def __init__(self, path: str) -> None:
        self.connection = sqlite3.connect(path, timeout=60, isolation_level=None, check_same_thread=False)
        self.connection.executescript("PRAGMA synchronous = OFF; PRAGMA foreign_keys = ON")

    def run(self, statement: str) -> Rows:
        return tuple(tuple(None if cell is None else str(cell) for cell in row)
                     for row in self.connection.execute(statement))

    def close(self) -> None:
        self.connection.close()
