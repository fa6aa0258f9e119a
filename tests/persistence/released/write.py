"""Lets a release write its folder of tests/data/releases: `python3 -m tests.persistence.released.write 0.7.0`."""
import argparse
import contextlib
import os
import pathlib
import shutil
import socket
import sqlite3
import subprocess
import tempfile
from collections.abc import Iterable, Sequence
from compression import zstd

from tests.harness import HOST, ROOT, Server, until
from tests.harness.archive import await_archived
from tests.harness.cluster import Cluster, Node
from tests.harness.namespaces import enter_own_network
from tests.harness.requests import lines, run
from tests.harness.slots import THIRDS, tag_of

from .keys import FEATURES, LATE, LIBRARY, questions_about_keys
from .samples import (ARROW, CONFIGURATION, DATABASE, FIRST_PORT, KEPT, Ask, asking, await_group, await_tried,
                      outbox_figure, querying, retry_dead_letters, set_write_delay, versions)

DURABLE = 'save ""\nappendonly yes\nappendfsync always\n'
CLUSTER = "cluster-enabled yes\nshutdown-timeout 0\nrepl-diskless-sync-delay 0\n"
# The URL must be absolute, and the AOF records it. This one names no directory of the machine.
ARCHIVING = "archive-url /proc/self/cwd/archive\narchive-interval 100ms\n"

# The table `journal` shows a write that is stored twice.
SCHEMA = """
PRAGMA page_size = 512;
CREATE TABLE texts (id text PRIMARY KEY, body text CHECK (body <> 'bad'), expires bigint) WITHOUT ROWID;
CREATE TABLE items (id integer PRIMARY KEY, name text, shelf text, stock integer);
CREATE TABLE journal (item integer, stock integer);
CREATE TRIGGER note AFTER UPDATE OF stock ON items BEGIN INSERT INTO journal VALUES (new.id, new.stock); END;
INSERT INTO texts VALUES ('changed', 'old', NULL), ('deleted', 'old', NULL), ('expiring', 'old', NULL);
INSERT INTO items VALUES (1, 'nut', 'a', 40), (2, 'bolt', 'b', 50), (3, 'nail', 'c', 60);
"""
MAPS = "".join(f'map {name}:* store sqlite store-address {DATABASE} table {name}s columns "{columns}" strip-prefix yes '
               "write behind write-delay 1ms store-timeout 15s\n"
               for name, columns in (("text", "id, body, expires"), ("item", "id, *")))
ROWS = [f"SELECT * FROM {table} ORDER BY 1, 2" for table in ("texts", "items", "journal")]

USERS = "keep-settings yes\ntimeout 100\nuser gone on >pw +@all\nuser app on >old ~* +@all\n"
SETTINGS = ("ACL DELUSER gone; ACL SETUSER app <old >new -flushall; ACL SETUSER reader on >pw ~page:* +get;"
            "MAP.SET job:* max-size 1000 eviction none; CONFIG SET timeout 200 notify-keyspace-events Egx")
SETTINGS_QUESTIONS = ["ACL LIST", "CONFIG GET timeout", "CONFIG GET notify-keyspace-events", "MAP.LIST", "AUTH gone pw",
                      "AUTH app old", "AUTH app new", "AUTH reader pw", "GET page:1", "GET other"]


def record(file: pathlib.Path, ask: Ask, questions: Iterable[str]) -> None:
    file.write_text("".join(f"{question}{ARROW}{ask(question)}\n" for question in questions), encoding="ascii")


def send(server: Server, text: str) -> None:
    with server.connect() as client:
        run(client, lines(text))


def compact(server: Server) -> None:
    def is_idle() -> bool:
        info = server.info("persistence")
        return info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0"

    until("no compaction runs", is_idle)
    send(server, "BGREWRITEAOF")
    until("the compaction has ended", is_idle)


def kill_at_once(servers: Sequence[Server]) -> None:
    """No server sees another one fail."""
    for server in servers:
        server.pause()
    for server in servers:
        server.kill()


class Writer(Cluster):
    """It makes one sample. The servers run in `folder`, and what is worth keeping is copied to `sample`."""

    def __init__(self, version: str, binary: str, folder: str, sample: pathlib.Path) -> None:
        super().__init__([binary], folder)
        self.version, self.sample = version, sample
        self.configuration = ""  # of the servers that start from now on
        sample.mkdir(parents=True)

    def has(self, version: str) -> bool:
        return versions().index(self.version) >= versions().index(version)

    def start_node(self, program: str = "", port: int = 0) -> Node:
        node = self.adopt(Node(self.binary, ["--threads", 2], name=self.next_name(), parent=self.folder,
                               port=FIRST_PORT + len(self.nodes), file=CONFIGURATION))
        self.nodes.append(node)
        pathlib.Path(node.folder, CONFIGURATION).write_text(self.configuration, encoding="ascii")
        if ARCHIVING in self.configuration:
            pathlib.Path(self.folder, "archive").mkdir(exist_ok=True)
            pathlib.Path(node.folder, "archive").symlink_to("../archive")
        if "cluster-secret-file" in self.configuration:
            pathlib.Path(node.folder, "secret").write_text("the-secret-of-this-sample\n", encoding="ascii")
        node.start()
        node.connect().close()
        return node

    def keep(self, server: Server, name: str = "") -> None:
        """Copies the directory of a server. It leaves out nodes.conf.lock, which only reserves room on the disk."""
        shutil.copytree(server.folder, self.sample / name, ignore=shutil.ignore_patterns("*.lock"), dirs_exist_ok=True)

    # -- keys

    def fill(self, server: Server) -> None:
        with server.connect() as client:
            run(client, [("FUNCTION", "LOAD", LIBRARY)])
        send(server, ";".join(feature.writes for feature in FEATURES if self.has(feature.since)))

    def change(self, server: Server) -> None:
        send(server, ";".join(feature.changes for feature in FEATURES if self.has(feature.since)))

    def record_keys(self, server: Server) -> None:
        with server.connect() as client:
            questions = questions_about_keys(client)
            questions += [question.strip() for feature in FEATURES if self.has(feature.since)
                          for question in feature.questions.split(";")]
            client.ok("SELECT 3")
            questions += ["SELECT 3", *questions_about_keys(client)]
        with server.connect() as client:
            record(self.sample / "keys.txt", asking(client), questions)

    def write_keys(self) -> None:
        self.configuration = DURABLE
        server = self.start_node()
        self.fill(server)
        compact(server)
        self.change(server)
        self.record_keys(server)
        server.order("SAVE")
        server.terminate()
        self.keep(server)

    def write_archive(self) -> None:
        """The restart begins a second history, whose base uses objects of the first."""
        self.configuration = DURABLE + ARCHIVING
        server = self.start_node()
        await_archived(server)
        self.fill(server)
        server.terminate()
        server.start()
        await_archived(server)
        self.change(server)
        self.record_keys(server)
        await_archived(server)
        server.terminate()
        shutil.copytree(pathlib.Path(self.folder, "archive"), self.sample / "archive")

    # -- pending writes

    def start_with_table(self) -> tuple[Server, pathlib.Path]:
        """The maps have sent their first batches, since a new writer may not wait with those."""
        database = pathlib.Path(self.folder, self.next_name(), DATABASE)
        database.parent.mkdir(parents=True)
        self.configuration = DURABLE + MAPS
        with contextlib.closing(sqlite3.connect(database)) as connection:
            connection.executescript(SCHEMA)
            if self.has("0.7.0"):
                (database.parent / CONFIGURATION).write_text(self.configuration, encoding="ascii")
                connection.executescript(subprocess.check_output([self.binary, CONFIGURATION, "--print-sql"],
                                                                 cwd=database.parent, text=True))
        server = self.start_node()
        send(server, "SET text:sent first; HSET item:4 name screw shelf d stock 70")
        await_tried(server)
        return server, database

    def record_rows(self, server: Server, database: pathlib.Path, retries: bool = False) -> None:
        """Keeps the files of the killed server. It then starts again, and shows what must become of them."""
        self.keep(server)
        server.start()
        if retries:
            retry_dead_letters(server)
        await_tried(server)
        record(self.sample / "rows.txt", querying(database), ROWS)
        with server.connect() as client:
            record(self.sample / "keys.txt", asking(client),
                   ["GET text:refused", "GET text:deleted", "PEXPIRETIME text:new", "HMGET item:1 name stock"])

    def fill_outbox(self, server: Server, database: pathlib.Path) -> None:
        """Another writer then changes one of the rows, and deletes another."""
        send(server, "SET text:refused bad")
        await_tried(server)
        assert outbox_figure(server, "set-aside") == 1
        set_write_delay(server, "1h")
        send(server, f"SET text:new one PXAT {LATE}; APPEND text:changed er; HINCRBY item:1 stock -5")
        compact(server)
        send(server, f"DEL text:deleted; PEXPIREAT text:expiring {LATE + 1}; HINCRBY item:1 stock -2;"
                     "HSET item:2 name pin; HSET item:3 shelf z; HSET item:5 name rivet stock 80")
        assert outbox_figure(server, "outbox-keys") == 9
        querying(database)("UPDATE items SET shelf = 'moved' WHERE id = 2")
        querying(database)("DELETE FROM items WHERE id = 3")

    def write_outbox(self) -> None:
        server, database = self.start_with_table()
        self.fill_outbox(server, database)
        server.kill()
        self.record_rows(server, database)

    def write_outbox_dump(self) -> None:
        server, database = self.start_with_table()
        self.fill_outbox(server, database)
        server.order("SAVE")
        server.kill()
        shutil.rmtree(database.parent / "log")
        (database.parent / CONFIGURATION).write_text('save ""\n' + MAPS, encoding="ascii")
        self.record_rows(server, database, retries=True)

    def write_outbox_displaced(self) -> None:
        """A start from dump.rdb dead-letters all pending writes. New writes then change the same keys."""
        server, database = self.start_with_table()
        self.fill_outbox(server, database)
        server.order("SAVE")
        server.kill()
        shutil.rmtree(database.parent / "log")
        server.start()
        send(server, "HINCRBY item:1 stock -10; HSET item:2 stock 1; APPEND text:changed !")
        await_tried(server)
        server.kill()
        self.record_rows(server, database, retries=True)

    def write_outbox_committed(self) -> None:
        """The server dies between a commit and its answer. Only cobnut_writers tells that the batch is stored."""
        server, database = self.start_with_table()
        with contextlib.closing(sqlite3.connect(database, isolation_level=None)) as reader:
            reader.execute("BEGIN")
            reader.execute("SELECT * FROM items").fetchall()  # its lock holds the commit up
            send(server, "HINCRBY item:1 stock -5")
            until("the transaction has begun", database.with_name(f"{DATABASE}-journal").exists)
            server.pause()
        until("the transaction is committed", lambda: querying(database)("SELECT * FROM journal") == "[[1 35]]")
        server.kill()
        self.record_rows(server, database)

    # -- several servers

    def fill_shards(self, masters: Sequence[Node]) -> None:
        for master, slots in zip(masters, THIRDS):
            tag = tag_of(slots[1])
            send(master, f"SET {tag}text {master.name} PXAT {LATE}; HSET {tag}hash f 1; RPUSH {tag}list a b")

    def record_own_keys(self, server: Server, name: str) -> None:
        with server.connect() as client:
            record(self.sample / name, asking(client), questions_about_keys(client))

    def write_cluster(self) -> None:
        """The first of three masters has a synchronous replica. An empty slot moves from the second to the third."""
        self.configuration = DURABLE + CLUSTER + "backup-count 1\n"
        first, second, third, _ = nodes = self.form(replicas=1)
        wanted = {"cluster_backups_missing": "0", "cluster_roster_settled": "1"}
        until("the master has its backup", lambda: wanted.items() <= first.info("cluster").items())
        self.fill_shards(nodes)
        third.order("CLUSTER", "SETSLOT", THIRDS[1][0], "IMPORTING", second.id)
        second.order("CLUSTER", "SETSLOT", THIRDS[1][0], "MIGRATING", third.id)
        for node in nodes:
            if node.is_master():
                self.record_own_keys(node, f"{node.name}.keys.txt")
            with node.connect() as client:
                client.ok("CLUSTER SAVECONFIG")
                record(self.sample / f"{node.name}.txt", asking(client), ["CLUSTER MYID", "CLUSTER NODES"])
        kill_at_once(nodes)
        for node in nodes:
            self.keep(node, node.name)

    def write_cluster_archive(self) -> None:
        self.configuration = DURABLE + CLUSTER + ARCHIVING
        masters = self.form()
        self.fill_shards(masters)
        for shard, master in enumerate(masters):
            self.record_own_keys(master, f"{shard}.keys.txt")
            await_archived(master)
        for master in masters:
            master.terminate()
        shutil.copytree(pathlib.Path(self.folder, "archive"), self.sample / "archive")

    def write_group(self) -> None:
        peers = " ".join(f"{HOST}:{FIRST_PORT + number}" for number in range(3))
        self.configuration = f'{DURABLE}failover-peers "{peers}"\n'
        if self.has("0.7.0"):
            self.configuration += f"cluster-secret-file secret\n{USERS}"
        members = [self.start_node() for _ in range(3)]
        master = await_group(members)
        send(master, f"SET text value PXAT {LATE}; HSET hash f 1; RPUSH list a b")
        self.record_own_keys(master, "keys.txt")
        if self.has("0.7.0"):
            until("the master shares settings", lambda: not master.info("server")["settings_version"].startswith("0"))
            self.change_settings(master)
            until("all members have the settings",
                  lambda: len({member.info("server")["settings_version"] for member in members}) == 1)
        for member in members:
            with member.connect() as client:
                record(self.sample / f"{member.name}.txt", asking(client), ["INFO failover"])
        kill_at_once(members)
        for member in members:
            self.keep(member, member.name)

    # -- settings

    def change_settings(self, server: Server) -> None:
        send(server, SETTINGS)
        with server.connect() as client:
            record(self.sample / "settings.txt", asking(client), SETTINGS_QUESTIONS)

    def write_settings(self) -> None:
        self.configuration = f'save ""\n{USERS}'
        server = self.start_node()
        self.change_settings(server)
        server.terminate()
        self.keep(server)


# The first release that can write each sample.
SAMPLES = {"keys": "0.1.0-format1", "cluster": "0.1.0-format2", "outbox": "0.1.0", "outbox_dump": "0.2.0",
           "archive": "0.6.0", "cluster_archive": "0.6.0", "group": "0.6.0", "outbox_committed": "0.7.0",
           "outbox_displaced": "0.7.0", "settings": "0.7.0"}


def check_anonymous(folder: pathlib.Path, paths: Sequence[str]) -> None:
    for file in filter(pathlib.Path.is_file, folder.rglob("*")):
        content = zstd.decompress(file.read_bytes()) if file.suffix == ".zst" else file.read_bytes()
        assert not any(path.encode() in content for path in paths), f"{file} holds a path of this machine"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("version", choices=versions())
    version = parser.parse_args().version
    if (KEPT / version).exists():
        parser.error(f"{KEPT / version} exists, and never changes")
    binary = subprocess.check_output([f"{ROOT}/tools/old_binary", version], text=True).strip()

    # The fixed ports are free in a network of our own, and the files get the host name of no machine.
    enter_own_network()
    os.unshare(os.CLONE_NEWUTS)
    socket.sethostname("localhost")
    work = pathlib.Path(tempfile.mkdtemp(prefix="cobnut-released-"))
    print(f"After a failure, the logs are in {work}")
    for name, since in SAMPLES.items():
        if versions().index(version) >= versions().index(since):
            writer = Writer(version, binary, str(work / name), work / version / name)
            with writer.endings:
                getattr(writer, f"write_{name}")()
            print(f"wrote {name}", flush=True)
    check_anonymous(work / version, [str(work), os.path.dirname(binary)])
    shutil.copytree(work / version, KEPT / version)
    shutil.rmtree(work)


if __name__ == "__main__":
    main()
