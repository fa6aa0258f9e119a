"""The tarball in a root that has only /proc and /tmp besides: no shell, no libraries, no /etc and no /dev."""
import concurrent.futures
import contextlib
import re
import signal
import socket
import struct
import subprocess
import threading
from pathlib import Path

from tests.harness import HOST, WAIT_SECONDS, manual, until
from tests.harness.certificates import Authority
from tests.harness.http_store import HttpStore
from tests.harness.postgres import Postgres

from .chroot import Chroot

HOME = "/opt/it's my cache: $1; \"new\""
COBNUT, STORE = f"{HOME}/bin/cobnut", f"{HOME}/bin/cobnut-store"


def unpack(chroot: Chroot) -> None:
    chroot.outside(HOME).mkdir(exist_ok=True)
    subprocess.run(["tar", "-xf", chroot.archives["tarball"], "--strip-components=1"], cwd=chroot.outside(HOME),
                   check=True)


def install(chroot: Chroot) -> None:
    chroot.isolate()
    unpack(chroot)
    chroot.outside("/proc").mkdir()
    chroot.working_directory = chroot.make_writable_directory("/tmp")


def test_starts(chroot: Chroot) -> None:
    """By a relative path, and by a link on PATH. The process has its own name, and passes no libraries on."""
    install(chroot)
    assert chroot.run(f"..{STORE}", "--version").startswith("cobnut-store ")
    chroot.outside("/bin/cache").symlink_to(COBNUT)
    chroot.environment["PATH"] = "/bin"
    server = chroot.serve("cache", f"{HOME}/etc/cobnut/cobnut.toml")
    assert server.ask("EVAL", "return redis.call('INCR', KEYS[1])", 1, "count") == 1
    server.order("SAVE")
    assert chroot.outside("/tmp/dump.rdb").stat().st_uid != 0
    assert Path(f"/proc/{server.pid}/comm").read_bytes() == b"cobnut\n"
    assert b"LD_" not in Path(f"/proc/{server.pid}/environ").read_bytes()
    assert server.info("server")["executable"] == COBNUT
    server.terminate()


def test_manual(chroot: Chroot) -> None:
    """The tarball has the manual, with the pages that it links to."""
    unpack(chroot)
    manual.check_installed(chroot.outside(HOME))


def test_lone_launcher(chroot: Chroot) -> None:
    """A launcher without its libraries, or without /proc, says what it lacks."""
    install(chroot)
    chroot.outside(STORE).rename(chroot.outside("/usr/bin/cobnut-store"))
    assert "must stay together" in chroot.run("/usr/bin/cobnut-store", status=127)
    chroot.mounts = []
    assert "/proc/self/exe" in chroot.run(COBNUT, "--version", status=127)


def answer_dns(listener: socket.socket) -> None:
    """Every name has the address HOST, and no address of IPv6."""
    record = struct.pack("!HHHIH", 0xC00C, 1, 1, 60, 4) + socket.inet_aton(HOST)
    with contextlib.suppress(OSError):
        while True:
            query, client = listener.recvfrom(512)
            count = int(query.endswith(b"\0\1\0\1"))
            header = query[:2] + struct.pack("!5H", 0x8180, 1, count, 0, 0)
            listener.sendto(header + query[12:] + record * count, client)


def test_tls_and_dns(chroot: Chroot) -> None:
    """A replica finds its master by DNS and follows it over TLS, though the host's files name foreign plugins."""
    install(chroot)
    chroot.write("/etc/nsswitch.conf", "hosts: myhostname resolve\n")
    chroot.write("/etc/resolv.conf", f"nameserver {HOST}\n")
    chroot.write("/usr/lib/ssl/openssl.cnf", "openssl_conf=a\n[a]\nalg_section=b\n[b]\ndefault_properties=fips=yes\n")
    dns = chroot.endings.enter_context(socket.socket(type=socket.SOCK_DGRAM))
    dns.bind((HOST, 53))
    threading.Thread(target=answer_dns, args=[dns], daemon=True).start()
    authority = Authority(f"{chroot.folder}/tls")
    identity, port = authority.sign("master", "DNS:master.test"), chroot.free_port()
    tls = ["--tls-cert-file", chroot.copy(identity.cert, "/tls.crt"), "--tls-key-file",
           chroot.copy(identity.key, "/tls.key"), "--tls-ca-cert-file", chroot.copy(authority.own.cert, "/ca.crt")]
    chroot.serve(COBNUT, *tls, "--tls-port", port, "--repl-diskless-sync-delay", 0).order("SET", "key", "value")
    replica = chroot.serve(COBNUT, *tls, "--tls-replication", "yes", "--replicaof", "master.test", port)
    until("the replica has the key", lambda: replica.ask("GET", "key") == b"value")


def test_postgres(chroot: Chroot) -> None:
    """A map reads and writes a table on a host that /etc/hosts names."""
    install(chroot)
    chroot.write("/etc/hosts", f"{HOST} database.test\n")
    database = chroot.endings.enter_context(Postgres())
    database.sql("CREATE TABLE users (id text PRIMARY KEY, body text); INSERT INTO users VALUES ('user:1', 'Ada')")
    address, password = database.address().replace(HOST, "database.test"), chroot.copy(database.password_file, "/pw")
    server = chroot.serve(COBNUT, "--map", f'user:* store postgres store-address "{address}" '
                                           f"store-password-file {password} table users columns id,body write through")
    until("the row is loaded", lambda: server.ask("GET", "user:1") == b"Ada")
    until("a row is written", lambda: server.ask("SET", "user:2", "Grace") == b"OK")
    assert database.sql("SELECT body FROM users ORDER BY id") == ["Ada", "Grace"]


def test_https(chroot: Chroot) -> None:
    """A store trusts the host's authorities, wherever its distribution keeps them, and no others."""
    install(chroot)
    authority, stranger = Authority(f"{chroot.folder}/tls"), Authority(f"{chroot.folder}/stranger")
    store = chroot.endings.enter_context(HttpStore(authority.server))
    store.values[b"page:1"] = b"text"
    check = [STORE, "http", "--check", "--address", store.address]
    for path in "/etc/ssl/ca-bundle.pem", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/certs/ca-certificates.crt":
        chroot.copy(stranger.own.cert, path)
        assert "certificate" in chroot.run(*check, status=1)
        chroot.copy(authority.own.cert, path)
        server = chroot.serve(COBNUT, "--map", f"page:* store http store-address {store.address}")
        until("the page is loaded", lambda: server.ask("GET", "page:1") == b"text")
    chroot.environment["SSL_CERT_FILE"] = chroot.copy(stranger.own.cert, "/chosen.crt")
    assert "certificate" in chroot.run(*check, status=1)


def greet_as_mysql_8(listener: socket.socket) -> bytes:
    """Returns the client's login, and hangs up."""
    abilities = struct.pack("<HBHHB10x", 0x8209, 45, 2, 0x0008, 21)  # protocol 4.1 with plugins, 21 bytes of salt
    greeting = b"\n8.4.0\0\1\0\0\0saltsalt\0" + abilities + b"saltsaltsalt\0caching_sha2_password\0"
    listener.settimeout(WAIT_SECONDS)
    with listener, listener.accept()[0] as client, client.makefile("rb") as packets:
        client.sendall(struct.pack("<I", len(greeting)) + greeting)
        return packets.read(int.from_bytes(packets.read(4)[:3], "little"))


def test_mysql_login(chroot: Chroot) -> None:
    """The login of MySQL 8 needs a plugin of MariaDB's library."""
    install(chroot)
    with socket.create_server((HOST, 0)) as listener, concurrent.futures.ThreadPoolExecutor() as pool:
        address = f"mysql://user@{HOST}:{listener.getsockname()[1]}/app?tls=no"
        login = pool.submit(greet_as_mysql_8, listener)
        chroot.run(STORE, "mysql", "--check", "--address", address, "--table", "users", "--columns", "id,*", status=2)
        assert b"caching_sha2_password" in login.result()


def test_try_cluster(chroot: Chroot) -> None:
    """The program starts itself as the nodes."""
    install(chroot)
    trial = chroot.serve(COBNUT, "--try-cluster", 3, port=chroot.free_port(3), host="", ready="The cluster is ready")
    assert {"cluster_state:ok", "cluster_size:3"} <= set(trial.text("CLUSTER", "INFO").split())
    trial.terminate()


def test_crash_report(chroot: Chroot) -> None:
    """It has the names of functions, also after an upgrade has replaced the files."""
    install(chroot)
    server = chroot.serve(COBNUT, "--enable-debug-command", "yes")
    unpack(chroot)
    chroot.write(f"{HOME}/lib/cobnut", "another version")
    assert server.info("server")["executable"] == COBNUT
    with contextlib.suppress(OSError):
        server.ask("DEBUG", "SEGFAULT")
    assert server.await_exit() == -signal.SIGSEGV
    assert re.search(r"#\d+ .*debug_segfault.* \[cobnut\+0x", server.log())
