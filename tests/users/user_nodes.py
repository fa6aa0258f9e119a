"""Users between servers, and changes that are repeated whatever the users may do."""
import tempfile

from talk import Node, eventually

LOCKED = "--user default off --user admin on >pw +@all ~* &*".split()


def test_replica(binary: str) -> None:
    with Node(binary, LOCKED + "--user copy on >pw +psync +replconf +ping".split()) as master:
        admin = master.client("admin")
        admin.ok("SET early 1")
        follows = f"--masteruser copy --masterauth pw --replicaof 127.0.0.1 {master.port}".split()
        with Node(binary, LOCKED + follows) as replica:
            reader = replica.client("admin")
            eventually(lambda: reader.ask("GET early") == "1", "the full sync")
            admin.ok("SET late 2")
            admin.expect("WAIT 1 0", "1")
            reader.expect("GET late", "2")
            admin.expect("CLIENT LIST TYPE replica", "* user=copy *")
            admin.expect("ACL LOG", "[]")
            reader.expect("ACL USERS", "[admin default]")
            admin.expect("ACL DELUSER copy", "1")
            admin.expect("CLIENT LIST TYPE replica", "")
            admin.ok("SET unseen 3")
            eventually(lambda: "master_link_status:down" in reader.ask("INFO replication"), "the link ends")
            reader.expect("GET unseen", "None")


def test_migrate(binary: str) -> None:
    with Node(binary) as source, Node(binary, LOCKED + "--user mover on >pw +select +restore ~m*".split()) as target:
        client = source.client()
        client.ok("MSET m 1 x 2")
        move = f"MIGRATE 127.0.0.1 {target.port} %s 0 60000 AUTH2 mover %s"
        client.expect(move % ("m", "wrong"), "ERR Target instance replied with error: WRONGPASS*")
        client.expect(move % ("x", "pw"), "ERR Target instance replied with error: NOPERM*")
        client.ok(move % ("m", "pw"))
        client.expect("MGET m x", "[None 2]")
        target.client("admin").expect("MGET m x", "[1 None]")


def test_data_log(binary: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        flags = ["--dir", folder, "--appendonly", "yes", "--min-free-disk", "0"]
        with Node(binary, flags) as node:
            node.client().expect("RPUSH list a b", "2")
        with Node(binary, flags + LOCKED) as node:
            node.client("admin").expect("LRANGE list 0 -1", "[a b]")
