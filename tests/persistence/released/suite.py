"""The files that each release has written open whole in this server. They are in tests/data/releases."""
import pathlib
import re
import shutil
import sys

from tests.harness import Fixture, Runner, Server, Suite, until
from tests.harness.archive import list_archive, restore, run_tool
from tests.harness.cluster import Node
from tests.harness.marks import needs
from tests.harness.needs import library
from tests.harness.ports import BUS_PORT_ABOVE
from tests.harness.requests import fields_of
from tests.harness.runner import tests_in

from .samples import (CONFIGURATION, DATABASE, FIRST_PORT, KEPT, asking, await_group, await_tried, check_answers,
                      outbox_figure, querying, retry_dead_letters, versions)

SERVERS_MAX = 4  # in one sample


def copies(fixture: Fixture, sample: str) -> list[pathlib.Path]:
    """A copy of this sample of each release that has it. The last release has all samples."""
    assert (KEPT / versions()[-1] / sample).is_dir(), f"the last release lacks {sample}: see {KEPT / 'README.md'}"
    return [pathlib.Path(shutil.copytree(found, pathlib.Path(fixture.folder, f"{found.parent.name}-{sample}")))
            for found in sorted(KEPT.glob(f"*/{sample}"))]


def start(fixture: Fixture, folder: pathlib.Path, *flags: object, port: int = 0) -> Node:
    file = CONFIGURATION if (folder / CONFIGURATION).exists() else ""
    return fixture.add(Node(fixture.binary, ["--threads", 2, *flags], name=folder.name, parent=str(folder.parent),
                            port=port, file=file))


def check(server: Server, file: pathlib.Path) -> None:
    with server.connect() as client:
        check_answers(file, asking(client))


def move_to_own_ports(fixture: Fixture, sample: pathlib.Path) -> dict[pathlib.Path, int]:
    """Puts reserved ports into the copy, so that no server connects to a stranger. Returns each directory's port."""
    first = fixture.free_port(SERVERS_MAX)
    ports = {str(FIRST_PORT + number + above): str(first + number + above)
             for number in range(SERVERS_MAX) for above in (0, BUS_PORT_ABOVE)}
    for file in [*sample.glob("*/*.conf"), *sample.glob("*.txt")]:
        text = re.sub(r"\w+", lambda word: ports.get(word[0], word[0]), file.read_text(encoding="ascii"))
        file.write_text(text, encoding="ascii")
    folders = sorted(filter(pathlib.Path.is_dir, sample.iterdir()))
    assert len(folders) <= SERVERS_MAX
    return {folder: first + number for number, folder in enumerate(folders)}


def kill(servers: list[Node]) -> None:
    for server in servers:
        server.check_running()
        server.kill()


def test_logs(fixture: Fixture) -> None:
    """an AOF has each key with its value and its TTLs, and its functions and indexes"""
    for sample in copies(fixture, "keys"):
        (sample / "dump.rdb").unlink()
        check(server := start(fixture, sample), sample / "keys.txt")
        server.terminate()


def test_dumps(fixture: Fixture) -> None:
    """so has a dump.rdb"""
    for sample in copies(fixture, "keys"):
        shutil.rmtree(sample / "log")
        check(server := start(fixture, sample, "--appendonly", "no"), sample / "keys.txt")
        server.terminate()


def check_rows(server: Server, sample: pathlib.Path) -> None:
    await_tried(server)
    check_answers(sample / "rows.txt", querying(sample / DATABASE))
    check(server, sample / "keys.txt")
    server.terminate()


@needs(library("sqlite"))
def test_outboxes(fixture: Fixture) -> None:
    """the pending writes in the AOF of a killed server reach their table, and a dead letter stays one"""
    for sample in copies(fixture, "outbox"):
        check_rows(start(fixture, sample), sample)


@needs(library("sqlite"))
def test_outdated_outboxes(fixture: Fixture) -> None:
    """those in a dump.rdb, and those that newer writes have displaced, reach it only after RETRY"""
    for sample in copies(fixture, "outbox_dump") + copies(fixture, "outbox_displaced"):
        server = start(fixture, sample)
        await_tried(server)
        assert outbox_figure(server, "set-aside") == 9, sample
        retry_dead_letters(server)
        check_rows(server, sample)


@needs(library("sqlite"))
def test_committed_batches(fixture: Fixture) -> None:
    """a batch that the AOF has as pending, and cobnut_writers as committed, is not sent again"""
    for sample in copies(fixture, "outbox_committed"):
        server = start(fixture, sample)
        await_tried(server)
        assert outbox_figure(server, "set-aside") == 0 and "sends them again" not in server.log(), sample
        check_rows(server, sample)


@needs(library("sqlite"))
def test_stores_conf(fixture: Fixture) -> None:
    """each release's stores.conf is read: if it says that the AOF is outdated, no pending write is sent"""
    for sample in copies(fixture, "outbox"):
        if (file := sample / "stores.conf").exists():
            file.write_bytes(file.read_bytes().replace(b"current yes", b"current no"))
            server = start(fixture, sample)
            await_tried(server)
            assert outbox_figure(server, "set-aside") == 9 and "cannot be read" not in server.log(), sample
            server.terminate()


def test_clusters(fixture: Fixture) -> None:
    """each node knows its id, its peers and all slots before it hears anybody, and the cluster then serves its keys"""
    for sample in copies(fixture, "cluster"):
        nodes = []
        for folder, port in move_to_own_ports(fixture, sample).items():
            nodes.append(node := start(fixture, folder, port=port))
            check(node, sample / f"{node.name}.txt")
            node.pause()
        for node in nodes:
            node.resume()
        until("all nodes serve", lambda: all(map(Node.is_ready, nodes)))
        first, second, third, replica = nodes
        for name, node in ("a", first if first.is_master() else replica), ("b", second), ("c", third):
            check(node, sample / f"{name}.keys.txt")
        kill(nodes)


def group_in(folder: pathlib.Path) -> list[str]:
    return re.findall(r" failover \d:(\w+):", (folder / "nodes.conf").read_text(encoding="ascii"))


def test_groups(fixture: Fixture) -> None:
    """the members form the same group with the same ids, and have its keys and its shared settings"""
    for sample in copies(fixture, "group"):
        ports = move_to_own_ports(fixture, sample)
        (group,) = group_in(sample / "a")
        members = [start(fixture, folder, port=port) for folder, port in ports.items()]
        check(master := await_group(members), sample / "keys.txt")
        for member in members:
            check(member, sample / f"{member.name}.txt")
            assert group_in(sample / member.name) == [group], sample
        if (sample / "settings.txt").exists():
            check_settings(master, sample)
        kill(members)


def check_settings(server: Server, sample: pathlib.Path) -> None:
    check(server, sample / "settings.txt")
    job = fields_of(server.ask("MAP.GET", "job:*"))
    assert (str(job["max-size"]), job["eviction"]) == ("1000", "none"), job


def test_settings(fixture: Fixture) -> None:
    """kept options, users and maps outrank the unchanged configuration file"""
    for sample in copies(fixture, "settings"):
        check_settings(server := start(fixture, sample), sample)
        server.terminate()


def check_sound(fixture: Fixture, archive: pathlib.Path) -> None:
    assert not list_archive(fixture.binary, archive).problems, archive
    assert (run := run_tool(fixture.binary, "--verify-archive", archive)).returncode == 0, run


def test_archives(fixture: Fixture) -> None:
    """an archive is sound, and its newest point has each key"""
    for sample in copies(fixture, "archive"):
        check_sound(fixture, sample / "archive")
        restore(fixture.binary, sample / "archive", sample / "restored", "--as", "copy")
        check(server := start(fixture, sample / "restored", "--appendonly", "yes"), sample / "keys.txt")
        server.terminate()


def test_cluster_archives(fixture: Fixture) -> None:
    """each shard is restored with its slots and its keys"""
    for sample in copies(fixture, "cluster_archive"):
        check_sound(fixture, sample / "archive")
        for shard, slots in enumerate(("0-5460", "5461-10922", "10923-16383")):
            restore(fixture.binary, sample / "archive", sample / str(shard), "--shard", shard, "--as", "copy")
            node = start(fixture, sample / str(shard), "--appendonly", "yes", "--cluster-enabled", "yes",
                         "--cluster-require-full-coverage", "no")
            until(f"shard {shard} serves", node.is_ready)
            assert node.entry().slots == [slots], sample
            check(node, sample / f"{shard}.keys.txt")
            node.terminate()


SUITE = Suite(__doc__, tests_in(sys.modules[__name__]), seconds=50)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse()
    return runner.run(runner.cases())
