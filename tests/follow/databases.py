"""The server with real stores. The suite store_program has the details of each stream."""
import pathlib

from tests.harness.programs import program_of
from tests.stores.stage import MAP, script

from .stage import FOLLOW, SYNC, Stage


def check_server_as_store(scene: Stage, program: str) -> None:
    path, secret = f"{scene.folder}/rows.sock", pathlib.Path(scene.folder, "secret")
    secret.write_text("sesame\n", encoding="ascii")
    rows = scene.connect(scene.server({}, "--save", "", "--unixsocket", path, program=program))
    rows.ok("MSET m:a 1 m:b 1", "CONFIG SET requirepass sesame")
    node, client = scene.serve_maps({MAP: f"store unix:{path} store-password-file {secret} store-timeout 15s {FOLLOW}"})
    script(client, f"{SYNC} \n MGET m:a m:b m:c -> [1 1 None]")
    rows.ok("MSET m:a 2 m:c 2 other 2")
    script(client, f"{SYNC} \n DBSIZE -> 1 \n MGET m:a m:b m:c -> [2 1 2]")
    rows.ok("FLUSHALL")
    script(client, f"{SYNC} \n GET m:b -> None")
    assert node.store()["invalidations"] == 2


def test_redis(scene: Stage) -> None:
    """Redis with a password is followed as it is"""
    check_server_as_store(scene, program_of("redis"))


def test_valkey(scene: Stage) -> None:
    """so is Valkey"""
    check_server_as_store(scene, program_of("valkey"))
