"""The server on other systems: with small default stacks, without AVX, and with or without each optional library."""
import pathlib
import platform
import subprocess

from tests.harness import Fixture, Server, build, until
from tests.harness.marks import long, needs, smoke, unsanitized
from tests.harness.needs import Need, program

SMALL_STACKS = ["sh", "-c", 'ulimit -s 128 && exec "$@"', "sh"]  # KiB, as musl gives to a thread


@smoke
@unsanitized
def test_small_default_stack(fixture: Fixture) -> None:
    """LZF needs 256 KiB of stack: in DUMP, in SAVE, and in the save at a shutdown"""
    server = fixture.add(Server(fixture.binary, ["--save", "3600 1"], parent=fixture.folder, wrapper=SMALL_STACKS))
    server.order("SET", "a", "x" * 1000)
    assert len(server.ask("DUMP", "a")) < 100
    server.order("SAVE")
    server.order("SET", "b", "y" * 1000)
    server.stop()
    server.start()
    assert server.ask("STRLEN", "b") == 1000


@long
@unsanitized
@needs(Need("an x86-64 machine", lambda: platform.machine() == "x86_64", in_ci=False))
@needs(program("qemu-x86_64")._replace(in_ci=False))
def test_json_without_avx(fixture: Fixture) -> None:
    """JSON is parsed where the processor has AVX2, but the system has turned AVX off"""
    for cpu in ("Haswell,-xsave", "Haswell,-avx"):
        server = fixture.add(Server(fixture.binary, ["--threads", 1], name=fixture.next_name(), parent=fixture.folder,
                                    wrapper=["qemu-x86_64", "-cpu", cpu]))
        server.order("JSON.SET", "j", "$", '[1, {"a": "b"}]')
        assert server.ask("JSON.GET", "j") == b'[1,{"a":"b"}]'


def check_stems(server: Server) -> None:
    until("the index is built", lambda: server.ask("FT.SEARCH", "i", "rides", "VERBATIM", "NOCONTENT") == [1, b"a"])
    assert "NOSTEM" not in str(server.ask("FT.INFO", "i"))
    reply = server.ask("FT.SEARCH", "i", "riding", "NOCONTENT")
    if "stemmer" in build.missing_libraries():
        assert "built without libstemmer" in str(reply), reply
        server.await_log("the index 'i' needs VERBATIM")
    else:
        assert reply == [1, b"a"] and "libstemmer" not in server.log(), reply


@smoke
def test_stems_or_an_error(fixture: Fixture) -> None:
    """every build keeps an index with stems, also from the AOF and from a master"""
    with fixture.running(["--appendonly", "yes", "--repl-diskless-sync-delay", 0]) as master:
        master.order("FT.CREATE", "i", "SCHEMA", "t", "TEXT")
        master.ask("HSET", "a", "t", "rides")
        check_stems(master)
        master.stop()
        master.start()
        check_stems(master)
        with fixture.running(["--replicaof", master.address.replace(":", " ")]) as replica:
            replica.await_link()
            check_stems(replica)


@smoke
def test_names_missing_drivers(fixture: Fixture) -> None:
    """the check of a store blames the build exactly if that lacks the driver"""
    port = fixture.free_port()
    addresses = {"postgres": f"host=127.0.0.1 port={port}", "mysql": f"mysql://user@127.0.0.1:{port}/app",
                 "sqlite": "absent.db", "http": f"http://127.0.0.1:{port}/{{key}}"}
    for kind, address in addresses.items():
        table = "" if kind == "http" else 'table = "t"\ncolumns = "k, v"'
        pathlib.Path(fixture.folder, "cobnut.toml").write_text(
            f'[map."m:*"]\nstore = "{kind}"\nstore-address = "{address}"\n{table}\n')
        run = subprocess.run([fixture.binary, "cobnut.toml", "--port", str(port), "--check-config"],
                             cwd=fixture.folder, capture_output=True, text=True, check=False)
        is_blamed = run.returncode == 1 and "cobnut-store was built without lib" in run.stderr
        assert "the store of map" in run.stdout + run.stderr and is_blamed == (kind in build.missing_libraries()), run
