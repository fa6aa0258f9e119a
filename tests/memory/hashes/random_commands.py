"""Random commands of several clients equal a plain model, while tables come and go."""
from tests.harness import HOST, Server, layouts
from tests.harness.marks import sanitized
from tests.harness.values import await_sync, digest

from .fixture import HashFixture, await_no_layout
from .model import COLOURS, FIELDS_MAX, TAG, WIDTHS, Model

CLIENTS, ROUNDS, KEYS_OF_ROUND, COMMANDS_OF_KEY = 4, 8, 20, 4
FLAGS = ["--hash-max-listpack-entries", FIELDS_MAX]
MANY_THREADS = ["--threads", 32, "--shards", 64]  # The default of 2,048 is too slow under the thread sanitizer.
FEW_ROWS, MANY_ROWS = 2, 16  # new ones of each client in a round


def check_index(server: Server, models: list[Model]) -> None:
    for colour in COLOURS:
        wanted = {key.encode() for model in models for key, each in model.dbs[0].items()
                  if each.fields.get(TAG) == colour}
        found = set(server.ask("FT.SEARCH", "index", b"@%s:{%s}" % (TAG, colour), "NOCONTENT", "LIMIT", 0, 9999)[1:])
        assert found == wanted, f"the index of {colour!r} differs in {found ^ wanted}"


def run_round(models: list[Model], table: int, new_rows: range) -> None:
    """The server gets the pipelines of all clients at once. They also change the previous table."""
    for model in models:
        for row in new_rows:
            model.choose(0, model.key_of(table, row))
            model.write_row()
        for _ in range(KEYS_OF_ROUND):
            model.choose_any(model.dice.choice([table, max(table - 1, 0)]), new_rows.stop)
            for _ in range(COMMANDS_OF_KEY):
                model.any_command()
    for step in Model.send, Model.receive, Model.dump_and_restore:
        for model in models:
            step(model)
    models[0].let_fields_expire()


def run_tables(fixture: HashFixture, server: Server, rows: int, *replicas: Server) -> str:
    models = [Model(fixture.connect(server), number, fixture.seed) for number in range(CLIENTS)]
    server.order("FT.CREATE", "index", "SCHEMA", TAG, "TAG")
    tables, most_layouts = len(WIDTHS) * fixture.laps, 0
    for table in range(tables):
        for first in range(0, ROUNDS * rows, rows):
            run_round(models, table, range(first, first + rows))
        most_layouts = max(most_layouts, layouts.count(server))
        check_index(server, models)
        for replica in replicas:
            models[0].exchange()
            await_sync(server, replica)
            assert digest(replica) == digest(server)
        for model in models:
            model.check_and_drop(table - 1)
    for model in models:
        model.check_and_drop(tables - 1)
    assert most_layouts > 0
    for each in server, *replicas:
        await_no_layout(each)
    return f"up to {most_layouts} layouts"


@sanitized
def test_model_learned(fixture: HashFixture) -> str:
    """32 threads learn and free layouts meanwhile"""
    return run_tables(fixture, fixture.server(*FLAGS, *MANY_THREADS), MANY_ROWS)


@sanitized
def test_model_forced(fixture: HashFixture) -> str:
    """every hash gets a layout, and a replica that learns by itself stays equal"""
    server = fixture.server(*FLAGS, *MANY_THREADS)
    layouts.force(server)
    return run_tables(fixture, server, FEW_ROWS, fixture.server(*FLAGS, "--replicaof", HOST, server.port))


@sanitized
def test_model_cold(fixture: HashFixture) -> str:
    """every hash gets a layout, and goes to the tier after each command"""
    server = fixture.server(*FLAGS, "--threads", 4, *fixture.tier_flags(), "--tier-debug", "always")
    layouts.force(server)
    summary = run_tables(fixture, server, FEW_ROWS)
    assert int(server.info("tier")["tier_reads"]) > 0
    return summary
