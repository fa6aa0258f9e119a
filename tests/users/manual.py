"""The commands of docs/USERS.md, as that page has them."""
import contextlib
import pathlib
import re
import subprocess
from collections.abc import Iterator

import servers
from talk import NO_KEY, PATIENCE_SECONDS, Client, Node, eventually

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/USERS.md"
PASSWORD = "SECRET"


@contextlib.contextmanager
def set_up(binary: str, flags: str = "") -> Iterator[tuple[Node, Client]]:
    """A server that a shell has sent all commands of the page to, and its administrator."""
    lines = re.findall(r"^ +redis-cli (.*)$", PAGE.read_text(encoding="utf-8"), re.MULTILINE)
    with Node(binary, ["--shutdown-timeout", "0", *flags.split()]) as node:
        for line in sorted(lines, key=lambda line: "--user" in line):  # the one that turns `default` off comes last
            run = subprocess.run(["bash", "-c", f"redis-cli -p {node.port} {line}"], input=PASSWORD + "\n",
                                 capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
            assert run.stdout.split()[-1:] == ["OK"], f"{line}: {run}"
        yield node, node.client("admin", PASSWORD)


def test_manual_applications(binary: str) -> None:
    with set_up(binary) as (node, _):
        node.client().expect("PING", "NOAUTH*")
        shop = node.client("shop", PASSWORD)
        shop.ok("SET shop:1 a")
        shop.expect("GET other", NO_KEY)
        shop.expect("FLUSHALL", "NOPERM*")


def test_manual_replica_and_migrate(binary: str) -> None:
    with set_up(binary) as (master, admin), set_up(binary, f"--masteruser replica --masterauth {PASSWORD}") as (_, other):
        other.ok("SET moved 1", f"MIGRATE 127.0.0.1 {master.port} moved 3 60000 AUTH2 mover {PASSWORD}",
                 f"REPLICAOF 127.0.0.1 {master.port}", "SELECT 3")
        eventually(lambda: other.ask("GET moved") == "1", "the full sync")
        admin.ok("SET late 2")
        admin.expect("WAIT 1 0", "1")
        admin.expect("ACL LOG", "[]")


def test_manual_cluster(binary: str) -> None:
    with contextlib.ExitStack() as stack:
        nodes, clients, bus_ports = [], [], []
        for _ in range(3):
            bus_ports.append(servers.free_port())
            node, client = stack.enter_context(set_up(
                binary, f"--cluster-enabled yes --cluster-port {bus_ports[-1]} --masteruser node --masterauth {PASSWORD}"))
            nodes.append(node)
            clients.append(client)
        source, target, replica = clients
        source_id, target_id = source.ask("CLUSTER MYID"), target.ask("CLUSTER MYID")
        source.ok("CLUSTER ADDSLOTSRANGE 0 16382", "CLUSTER SET-CONFIG-EPOCH 1")
        target.ok("CLUSTER ADDSLOTS 16383", "CLUSTER SET-CONFIG-EPOCH 2")
        for first, second in ((0, 1), (0, 2), (1, 2)):
            clients[first].ok(f"CLUSTER MEET 127.0.0.1 {nodes[second].port} {bus_ports[second]}")
        eventually(lambda: replica.ask(f"CLUSTER REPLICATE {target_id}") == "OK", "the replica knows its master")
        eventually(lambda: all("cluster_state:ok" in client.ask("CLUSTER INFO") for client in clients), "all serve")
        source.ok("MSET {a}1 1 {a}2 2", "MSET {b}1 1 {b}2 2")  # slots 15495 and 3300

        source.ok(f"CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE {target_id}")
        eventually(lambda: target.ask("GET {a}1") == "1" or target.ask("ACL LOG") != "[]", "the slot has moved")
        target.expect("ACL LOG", "[]")

        # The source sends the key that MIGRATE has left by itself.
        target.ok(f"CLUSTER SETSLOT 3300 IMPORTING {source_id}")
        source.ok(f"CLUSTER SETSLOT 3300 MIGRATING {target_id}",
                  f"MIGRATE 127.0.0.1 {nodes[1].port} {{b}}1 0 60000 AUTH2 mover {PASSWORD}")
        target.ok(f"CLUSTER SETSLOT 3300 NODE {target_id}")
        eventually(lambda: replica.ask("DBSIZE") == "4" or target.ask("ACL LOG") != "[]", "all keys are at the replica")
        target.expect("ACL LOG", "[]")
        nodes[1].client("node", PASSWORD).expect("CLUSTER MYID", target_id)
