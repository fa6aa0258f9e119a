"""cobnut-store with SQLite, PostgreSQL, MariaDB and HTTP, and store.h, through their sockets.

It tests the cobnut-store that lies beside --binary. COBNUT_TEST_MYSQL may name the directory of MySQL's programs.
"""
import contextlib
import functools
from collections.abc import Callable
from typing import Any

from tests.harness import Case, Runner, Suite
from tests.harness.marks import variant
from tests.harness.mysql import Mysql
from tests.harness.needs import Missing
from tests.harness.postgres import Postgres
from tests.harness.runner import tests_in

from . import (catalogs, changes, column_lists, follow_ddl, follow_races, follow_sharing, follow_sqlite, follow_tables,
               keys, many_maps, mirror_methods, mirror_postgres, mirror_rows, mysql_logic, mysql_sessions, names,
               postgres_logic, real_postgres, real_sqlite, second_session, skipped_rows, tables, transactions,
               with_header, with_http, with_mysql, with_postgres, with_sqlite)
from .fixture import MysqlFixture, PostgresFixture, ProgramFixture, SqliteFixture
from .streams import StreamFixture

GROUPS = {"postgres": tests_in(with_postgres, real_postgres, tables, changes, names, column_lists, catalogs,
                               postgres_logic, skipped_rows, keys, second_session),
          "sqlite": tests_in(with_sqlite, real_sqlite, follow_sqlite, tables, changes, names, column_lists, catalogs,
                             skipped_rows, keys),
          "mysql": tests_in(with_mysql, mysql_sessions, tables, changes, names, column_lists, catalogs, mysql_logic,
                            keys, second_session),
          "follow": tests_in(follow_races, follow_tables, follow_ddl, follow_sharing),
          "http": tests_in(with_http), "header": tests_in(with_header)}
for kind in ("postgres", "sqlite", "mysql"):
    GROUPS[kind] |= tests_in(many_maps, transactions, mirror_rows)
for kind in ("postgres", "mysql"):
    GROUPS[kind] |= {"table_lock": many_maps.table_lock, "joined_names": many_maps.joined_names,
                     "condition_waits": transactions.condition_waits, "revoked_grant": many_maps.revoked_grant}
GROUPS["postgres"] |= {"pooled_names": many_maps.pooled_names, "round_trips": transactions.round_trips}
GROUPS["postgres"] |= tests_in(mirror_postgres)
GROUPS["follow"] |= tests_in(mirror_methods)
GROUPS["sqlite"] |= {"mirror_method": mirror_methods.sqlite_method}
GROUPS["mysql"] |= {"mirror_method": mirror_methods.mysql_method}
SCENARIOS = {f"{group}_{name}": variant(test, group) for group, tests in GROUPS.items() for name, test in tests.items()}


def sharing(start: Callable[[], Any], fixture: Callable[..., ProgramFixture],
            endings: contextlib.ExitStack) -> Callable[..., ProgramFixture]:
    """The fixtures share one database server. If it is missing, each of their scenarios is skipped."""
    try:
        return functools.partial(fixture, endings.enter_context(start()))
    except Missing:
        return lambda *_: start()  # raises Missing again


SUITE = Suite(__doc__, SCENARIOS, jobs=3, seconds=90)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_old_binary("the server of an earlier release, with its cobnut-store beside it")
    binary = runner.parse(takes_test_binary=False).binary
    ProgramFixture.old_binary = runner.options.old_binary
    with contextlib.ExitStack() as endings:
        fixtures: dict[str, Callable[..., ProgramFixture]] = {"sqlite": SqliteFixture, "http": ProgramFixture,
                                                              "header": ProgramFixture, "follow": StreamFixture}
        if any(name.startswith("postgres") for name in runner.chosen()):
            fixtures["postgres"] = sharing(Postgres, PostgresFixture, endings)
        if any(name.startswith("mysql") for name in runner.chosen()):
            fixtures["mysql"] = sharing(Mysql, MysqlFixture, endings)
        status = runner.run([Case(name, scenario, functools.partial(fixtures[name.split("_")[0]], binary))
                             for name, scenario in runner.chosen().items()])
    return status
