"""The commands of docs/operating/users.md, as that page has them."""
import contextlib
import re
import subprocess
from collections.abc import Iterator

from tests.harness import WAIT_SECONDS, Client, Fixture, Server, manual, until

from .rights import NO_KEY

PAGE = "docs/operating/users.md"
PASSWORD = "SECRET"


@contextlib.contextmanager
def set_up(fixture: Fixture, flags: str = "") -> Iterator[tuple[Server, Client]]:
    """A server that a shell has sent all commands of the page to, and its administrator."""
    lines = re.findall(r"^ *redis-cli (.*)$", "".join(manual.blocks(manual.read(PAGE))), re.MULTILINE)
    with fixture.running(["--shutdown-timeout", "0", *flags.split()]) as node:
        for line in sorted(lines, key=lambda line: "--user" in line):  # the one that turns `default` off comes last
            run = subprocess.run(["bash", "-c", f"redis-cli -p {node.port} {line}"], input=PASSWORD + "\n",
                                 capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)
            assert run.stdout.split()[-1:] == ["OK"], f"{line}: {run}"
        yield node, node.client("admin", PASSWORD)


def test_manual_applications(fixture: Fixture) -> None:
    with set_up(fixture) as (node, _):
        node.client().expect("PING", "NOAUTH*")
        shop = node.client("shop", PASSWORD)
        shop.ok("SET shop:1 a")
        shop.expect("GET other", NO_KEY)
        shop.expect("FLUSHALL", "NOPERM*")


def test_manual_replica_and_migrate(fixture: Fixture) -> None:
    with set_up(fixture) as (master, admin), set_up(fixture,
                                                    f"--masteruser replica --masterauth {PASSWORD}") as (_, other):
        other.ok("SET moved 1", f"MIGRATE 127.0.0.1 {master.port} moved 3 60000 AUTH2 mover {PASSWORD}",
                 f"REPLICAOF 127.0.0.1 {master.port}", "SELECT 3")
        until("the replica has synced", lambda: other.text("GET moved") == "1")
        admin.ok("SET late 2")
        admin.expect("WAIT 1 0", "1")
        admin.expect("ACL LOG", "[]")


def test_manual_cluster(fixture: Fixture) -> None:
    with contextlib.ExitStack() as stack:
        nodes, clients, bus_ports = [], [], []
        for _ in range(3):
            bus_ports.append(fixture.free_port())
            flags = f"--cluster-enabled yes --cluster-port {bus_ports[-1]} --masteruser node --masterauth {PASSWORD}"
            node, client = stack.enter_context(set_up(fixture, flags))
            nodes.append(node)
            clients.append(client)
        source, target, replica = clients
        source_id, target_id = source.text("CLUSTER MYID"), target.text("CLUSTER MYID")
        source.ok("CLUSTER ADDSLOTSRANGE 0 16382", "CLUSTER SET-CONFIG-EPOCH 1")
        target.ok("CLUSTER ADDSLOTS 16383", "CLUSTER SET-CONFIG-EPOCH 2")
        for first, second in ((0, 1), (0, 2), (1, 2)):
            clients[first].ok(f"CLUSTER MEET 127.0.0.1 {nodes[second].port} {bus_ports[second]}")
        until("the replica knows its master", lambda: replica.text(f"CLUSTER REPLICATE {target_id}") == "OK")
        until("all serve", lambda: all("cluster_state:ok" in client.text("CLUSTER INFO") for client in clients))
        source.ok("MSET {a}1 1 {a}2 2", "MSET {b}1 1 {b}2 2")  # slots 15495 and 3300

        source.ok(f"CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE {target_id}")
        until("the slot has moved", lambda: target.text("GET {a}1") == "1" or target.text("ACL LOG") != "[]")
        target.expect("ACL LOG", "[]")

        # The source sends the key that MIGRATE has left by itself.
        target.ok(f"CLUSTER SETSLOT 3300 IMPORTING {source_id}")
        source.ok(f"CLUSTER SETSLOT 3300 MIGRATING {target_id}",
                  f"MIGRATE 127.0.0.1 {nodes[1].port} {{b}}1 0 60000 AUTH2 mover {PASSWORD}")
        target.ok(f"CLUSTER SETSLOT 3300 NODE {target_id}")
        until("all keys are at the replica", lambda: replica.text("DBSIZE") == "4" or target.text("ACL LOG") != "[]")
        target.expect("ACL LOG", "[]")
        nodes[1].client("node", PASSWORD).expect("CLUSTER MYID", target_id)
