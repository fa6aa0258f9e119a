"""Installs and packages a built server into temporary folders, and uses it there.

A server is started with the words that the installed service or the image starts it with.
"""
import json
import os
import pathlib
import pwd
import re
import select
import shutil
import socket
import subprocess
import time
import unittest

from tests.harness import HOST, ROOT, Fixture, Runner, Server, Suite, crashes, manual, resp, until
from tests.harness.marks import needs
from tests.harness.needs import library, program
from tests.harness.runner import tests_in

# Every Debian system has them, because apt needs them.
PACKAGES_OF_APT = {"libc6", "libgcc-s1", "libstdc++6"}


def output(*words: str) -> str:
    """What a command prints; fails with all of it when the command does."""
    run = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                         check=False)
    if run.returncode != 0:
        raise AssertionError(f"{' '.join(words)}: exit status {run.returncode}\n{run.stdout}")
    return run.stdout


def read(*path: str) -> str:
    with open(os.path.join(*path), encoding="utf-8") as file:
        return file.read()


class Service(Server):
    """A server that has the command line of a service, and tells us as it tells systemd that it is ready."""

    def words(self) -> list[str]:
        return [*self.wrapper, self.program, *self.flags, "--bind", HOST, "--port", str(self.port), "--http-port", "0",
                "--supervised", "systemd"]

    def start(self) -> None:
        path = self.environment["NOTIFY_SOCKET"] = os.path.join(self.folder, "notify")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(path)
            os.chmod(path, 0o666)  # The server may run as another user.
            super().start()
            until(f"{self.name} notifies or ends",
                  lambda: select.select([manager], [], [], 0)[0] or not self.is_running())
            self.check_running()
            assert (said := manager.recv(1024)).startswith(b"READY=1"), said
        os.unlink(path)

    def restart(self) -> None:
        self.terminate()
        self.start()

    def option(self, name: str) -> str:
        return self.ask("CONFIG", "GET", name)[1].decode()


def edit(file: pathlib.Path, old: str, new: str) -> None:
    """Changes a read-only file, as its administrator does."""
    text, mode = file.read_text(encoding="utf-8"), file.stat().st_mode
    assert text.count(old) == 1, f"{file} must have `{old}` once"
    file.chmod(0o600)
    file.write_text(text.replace(old, new), encoding="utf-8")
    file.chmod(mode)


def values_of(unit: str, name: str) -> list[str]:
    """What the lines `name=value` of a unit file say, in their order."""
    return re.findall(rf"^{name}=(.*)$", unit, re.MULTILINE)


def calls_of(groups: str) -> set[str]:
    """The system calls that a value of SystemCallFilter names."""
    calls = set()
    for name in groups.split():
        if not name.startswith("@"):
            calls.add(name)
            continue
        lines = output("systemd-analyze", "syscall-filter", name).splitlines()[1:]
        calls |= calls_of(" ".join(line for line in lines if not line.strip().startswith("#")))
    return calls


class InstallTest(Fixture, unittest.TestCase):
    """Each `test_` method is a scenario. TestCase only lends its assertions."""

    def __init__(self, binary: str, folder: str) -> None:
        Fixture.__init__(self, binary, folder)
        unittest.TestCase.__init__(self)

    def programs(self) -> list[str]:
        return [self.binary, os.path.join(os.path.dirname(self.binary), "cobnut-store")]

    def path(self, *names: str) -> str:
        return os.path.join(self.folder, *names)

    def make(self, target: str, **variables: str) -> str:
        os.environ.pop("MAKEFLAGS", None)  # those of the `make check` around us
        return output("make", "-C", ROOT, target, f"PROGRAM={self.binary}",
                      *(f"{name}={value}" for name, value in variables.items()))

    def check_server(self, words: list[str]) -> None:
        with Service(words[0], words[1:]) as server:
            cli = ["redis-cli", "-p", str(server.port)]
            self.assertEqual(output(*cli, "SET", "greeting", "hello").strip(), "OK")
            self.assertEqual(output(*cli, "GET", "greeting").strip(), "hello")

    def check_crash_report(self, program: str) -> None:
        """The program has lost its debug information, but a crash report still names functions."""
        self.assertNotIn(".debug_info", output("readelf", "--sections", program))
        with Server(program, crashes.FLAGS, wrapper=crashes.WITHOUT_CORE) as server:
            crashes.crash(server, "DEBUG", "SEGFAULT")
            self.assertRegex(server.log(), crashes.NAMED_FRAME)

    def check_stores(self, prefix: str) -> None:
        """cobnut-store runs, and the installed example compiles with the installed header."""
        self.assertRegex(output(f"{prefix}/bin/cobnut-store", "--version"), r"^cobnut-store \d")
        output("gcc", "-fsyntax-only", f"-I{prefix}/include", f"{prefix}/share/doc/cobnut/file_store.c")

    def check_service(self, service: str, *options: str) -> None:
        """Starts the server as the service does; systemd, where it is installed, finds nothing wrong."""
        started = re.search(r"^ExecStart=(.*)$", read(service), re.MULTILINE)
        assert started is not None
        self.check_server(started.group(1).split())
        if shutil.which("systemd-analyze"):
            os.environ.setdefault("XDG_RUNTIME_DIR", self.folder)
            output("systemd-analyze", *options, "verify", "--man=no", "--recursive-errors=no", service)

    @needs(library("backtrace"))
    @needs(program("dh"))
    def test_package(self) -> None:
        self.make("package-files", PACKAGE_DIR=self.folder, DPKG_DEB_COMPRESSOR_LEVEL="0")  # which is the quickest
        packages = [name for name in os.listdir(self.folder) if name.endswith(".deb")]
        self.assertEqual(len(packages), 1)
        package = self.path(packages[0])
        output("dpkg-deb", "-x", package, self.path("root"))
        self.check_server([self.path("root/usr/bin/cobnut"), self.path("root/etc/cobnut/cobnut.toml")])
        self.check_stores(self.path("root/usr"))
        self.assertEqual(read(self.path("root/usr/share/doc/cobnut/durable.toml")), read(ROOT, "conf/durable.toml"))
        self.check_crash_report(self.path("root/usr/bin/cobnut"))
        manual.check_installed(self.path("root/usr"))

        version = output("dpkg-deb", "-f", package, "Version").strip()
        self.assertRegex(version, r"\+\d{8}\.\d{6}$")
        self.assertEqual(output(self.binary, "--version").split()[1], version.split("+")[0],
                         "conf/debian/changelog begins with another version than src/base/version.h has")
        for dependency in ("libuv1", "libpq5", "libmariadb3", "libsqlite3-0", "libcurl", "libsimdjson", "libre2",
                           "libstemmer", "libutf8proc", "libexpat1"):
            self.assertIn(dependency, output("dpkg-deb", "-f", package, "Depends"))
        self.assertEqual(output("dpkg-deb", "-I", package, "conffiles"), "/etc/cobnut/cobnut.toml\n")
        [service] = pathlib.Path(self.path("root")).rglob("cobnut.service")  # in /lib, or in /usr/lib
        self.assertIn("ExecStart=/usr/bin/cobnut /etc/cobnut/cobnut.toml ", read(str(service)))

    def test_time_of_the_sources(self) -> None:
        """Each commit makes a newer package; so does a change that is not committed, and a folder without git."""
        tool = self.path("tools/source_time")
        os.mkdir(self.path("tools"))
        shutil.copy(os.path.join(ROOT, "tools/source_time"), tool)
        before = time.strftime("%Y%m%d.%H%M%S", time.gmtime())
        self.assertGreaterEqual(output(tool).strip(), before)
        if not shutil.which("git"):
            return

        def git(*words: str, date: str = "") -> None:
            output("env", f"GIT_COMMITTER_DATE={date}", "git", "-C", self.folder, "-c", "user.name=test", "-c",
                   "user.email=test@test.invalid", *words)

        git("init", "-q")
        git("add", ".")
        git("commit", "-qm", "first", date="2026-01-02T03:04:05+0200")
        self.assertEqual(output(tool).strip(), "20260102.010405")
        git("commit", "-qm", "second", "--allow-empty", date="2026-01-02T02:04:05+0000")
        self.assertEqual(output(tool).strip(), "20260102.020405")
        with open(self.path("changed"), "w", encoding="utf-8"):
            pass
        self.assertGreaterEqual(output(tool).strip(), before)

    def test_run_installs_the_client(self) -> None:
        """On a machine without packages, `make run` asks for redis-cli too, which the front page uses next."""
        for name, text in (("dpkg-query", ""), ("id", "echo 1000")):
            with open(self.path(name), "w", encoding="utf-8") as file:
                file.write(f"#!/bin/sh\n{text}\n")
            os.chmod(self.path(name), 0o700)
        os.environ.pop("MAKEFLAGS", None)
        run = subprocess.run(["make", "-C", ROOT, "run", "MAKE=false"],  # it stops before the build
                             stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                             env={**os.environ, "PATH": f"{self.folder}:{os.environ['PATH']}"})
        self.assertNotEqual(run.returncode, 0)
        self.assertRegex(run.stderr, r"sudo apt-get install .* redis-tools\b")

    def test_completion(self) -> None:
        with open(self.path("cobnut.bash"), "w", encoding="utf-8") as file:
            file.write(output(self.binary, "--print-bash-completion"))

        def complete(*words: str) -> list[str]:
            script = 'source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _cobnut; echo "${COMPREPLY[@]}"'
            return output("bash", "-c", script, self.path("cobnut.bash"), "cobnut", *words).split()

        # bash makes three words of --loglevel=no.
        for words in (("--loglevel", "no"), ("--loglevel", "=", "no")):
            self.assertEqual(complete(*words), ["notice", "nothing"])
        self.assertEqual(complete("--appendonly", "="), ["yes", "no"])
        self.assertEqual(complete("--port", "="), ["6379"])
        self.assertIn("--port", complete("--po"))
        self.assertEqual(complete("--dir", "=", self.path("cob")), [self.path("cobnut.bash")])

    def check_time_for_all_keys(self, unit: str) -> None:
        """Loading and saving may take long, and an address may come late."""
        self.assertEqual(values_of(unit, "TimeoutStartSec"), ["infinity"])
        self.assertEqual(values_of(unit, "TimeoutStopSec"), ["infinity"])
        self.assertEqual(values_of(unit, "KillMode"), ["mixed"])  # the stop needs cobnut-store
        tries, pause = int(values_of(unit, "StartLimitBurst")[0]), int(values_of(unit, "RestartSec")[0])
        self.assertGreaterEqual(tries * pause, 60)
        self.assertGreater(int(values_of(unit, "StartLimitIntervalSec")[0]), tries * pause)  # it does end

    def test_services_wait_for_keys_and_network(self) -> None:
        system = read(ROOT, "conf/systemd/system/cobnut.service")
        self.check_time_for_all_keys(system)
        self.check_time_for_all_keys(read(ROOT, "conf/systemd/user/cobnut.service"))
        self.assertEqual(values_of(system, "After"), ["network-online.target"])
        self.assertEqual(values_of(system, "Wants"), ["network-online.target"])

    def test_service_allows_the_system_calls_of_the_server(self) -> None:
        unit = read(ROOT, "conf/systemd/system/cobnut.service")
        filters = values_of(unit, "SystemCallFilter")
        self.assertIn("@chown", filters[filters.index("~@privileged"):])
        self.assertEqual(values_of(unit, "SystemCallErrorNumber"), ["EPERM"])
        if not shutil.which("systemd-analyze"):
            return
        allowed: set[str] = set()
        for value in filters:
            allowed = allowed - calls_of(value[1:]) if value.startswith("~") else allowed | calls_of(value)
        functions = set(re.findall(r" U (\w+)", output("nm", "-D", *self.programs())))
        functions -= {"syscall", "syslog", "getpagesize"}  # these are no system calls, but have names of such
        self.assertIn("chown", functions)
        self.assertEqual(functions & calls_of("@known") - allowed, set())

    def test_server_links_no_driver(self) -> None:
        self.assertNotRegex(output("ldd", self.binary), r"lib(pq|sqlite|curl|expat)")

    def test_service_of_the_system(self) -> None:
        self.make("install-files", PREFIX=self.path("local"))
        self.check_service(self.path("local/lib/systemd/system/cobnut.service"))
        self.check_stores(self.path("local"))

    def test_service_of_one_user(self) -> None:
        self.make("install-files", PREFIX=self.path(".local"))
        self.check_service(self.path(".local/share/systemd/user/cobnut.service"), "--user")

    def confined_service(self, *lines: str) -> tuple[Service, pathlib.Path]:
        """Starts the installed service with these lines of its configuration uncommented. It cannot write it."""
        self.make("install-files", PREFIX=self.path("local"))
        [command] = values_of(read(self.path("local/lib/systemd/system/cobnut.service")), "ExecStart")
        binary, *flags = command.split()
        file = pathlib.Path(flags[0])
        for line in lines:
            edit(file, f"# {line}", line)
        file.chmod(0o444)
        file.parent.chmod(0o555)
        self.endings.callback(file.parent.chmod, 0o755)
        server = self.adopt(Service(binary, flags, parent=self.folder))
        if os.geteuid() == 0:  # Modes do not hold root back.
            user = pwd.getpwnam("nobody")
            os.chmod(self.folder, 0o755)
            os.chown(server.folder, user.pw_uid, user.pw_gid)
            server.wrapper = ["setpriv", f"--reuid={user.pw_uid}", f"--regid={user.pw_gid}", "--clear-groups",
                              "--no-new-privs", "--pdeathsig=keep"]
        server.start()
        return server, file

    @needs(program("setpriv"))
    def test_service_keeps_settings(self) -> None:
        """A service that cannot rewrite its configuration keeps its changes and reloads an edit."""
        server, file = self.confined_service("keep-settings = true")
        text = file.read_bytes()
        server.order("ACL", "SETUSER", "shop", "on", ">pw", "~*", "+@all")
        server.order("MAP.SET", "page:*", "ttl", "5m")
        server.order("CONFIG", "SET", "maxclients", 500)
        self.assertIn("Permission denied", resp.as_text(server.ask("CONFIG", "REWRITE")))
        self.assertEqual(file.read_bytes(), text)

        def check_changes() -> None:
            with server.client("shop") as client:
                client.ok("SET page:1 text")
                self.assertGreater(client.call("TTL", "page:1"), 0)
            self.assertEqual(server.option("maxclients"), "500")

        server.restart()
        check_changes()
        self.assertEqual(os.stat(os.path.join(server.folder, "settings.kept")).st_mode & 0o777, 0o600)
        edit(file, "# timeout = 300", "timeout = 300")
        self.assertEqual(server.ask("CONFIG", "RELOAD"), [b"applied", [b"timeout"], b"needs-restart", []])
        self.assertEqual(server.option("timeout"), "300")
        check_changes()
        server.terminate()

    @needs(program("setpriv"))
    def test_service_keeps_its_role(self) -> None:
        """The service may rewrite its configuration, so the roles that Sentinel gives it outlive a restart."""
        self.assertIn("chown cobnut:cobnut /etc/cobnut\n", read(ROOT, "conf/debian/postinst"))
        server, file = self.confined_service()
        unit = read(self.path("local/lib/systemd/system/cobnut.service"))
        self.assertEqual(values_of(unit, "ReadWritePaths"), [f"-{file.parent}"])
        os.chown(file.parent, os.stat(server.folder).st_uid, -1)
        file.parent.chmod(0o750)
        for master, role in (((HOST, self.free_port()), "slave"), (("NO", "ONE"), "master")):
            with server.client() as client:  # as Sentinel sends it
                replies = client.call_all([("MULTI",), ("REPLICAOF", *master), ("CONFIG", "REWRITE"), ("EXEC",)])
                self.assertEqual(replies[-1], [b"OK", b"OK"])
            server.restart()
            self.assertEqual(server.info("replication")["role"], role)
        server.terminate()

    @needs(program("setpriv"))
    def test_service_restarts_warm(self) -> None:
        """The keys of the service outlive a stop, and a later crash brings no old value back."""
        server, _ = self.confined_service('maxmemory-policy = "allkeys-lru"', 'warm-restart = "5m"')
        server.order("MSET", "price", "old", "other", "old")
        server.restart()
        self.assertEqual(server.ask("MGET", "price", "other"), [b"old", b"old"])
        server.order("SET", "price", "new")
        server.kill()
        server.start()
        self.assertEqual(server.ask("DBSIZE"), 0)
        server.terminate()

    def test_durable_configuration(self) -> None:
        """With durable.toml, keys and users outlive a crash."""
        self.make("install-files", PREFIX=self.path("local"))
        server = self.add(Service(self.binary, [self.path("local/share/doc/cobnut/durable.toml")], parent=self.folder))
        self.assertEqual(server.option("maxmemory-policy"), "noeviction")
        server.order("SET", "job", "waits")
        server.order("ACL", "SETUSER", "shop", "on", ">pw", "~*", "+@all")
        server.kill()
        server.start()
        with server.client("shop") as client:
            self.assertEqual(client.call("GET", "job"), b"waits")
        server.terminate()

    def test_examples_of_the_durable_configuration(self) -> None:
        """durable.toml passes --check-config with all of its examples uncommented."""
        text = re.sub(r"^# (?=\[|[a-z-]+ = )", "", read(ROOT, "conf/durable.toml"), flags=re.MULTILINE)
        port = self.free_port(4)
        # The check writes to the archive, and may look for the members. So all of them must be on this machine.
        for example, ours in {"/etc/cobnut": self.folder, "s3://bucket/shop": self.path("archive"),
                              "10.0.0.": "127.0.0.", "6379": str(port), "9121": str(port + 2)}.items():
            self.assertIn(example, text)
            text = text.replace(example, ours)
        os.mkdir(self.path("archive"))
        for name, content in {"durable.toml": text, "secret": "the secret of this group\n", "credentials":
                              "[default]\naws_access_key_id = id\naws_secret_access_key = key\n"}.items():
            pathlib.Path(self.path(name)).write_text(content, encoding="utf-8")
            os.chmod(self.path(name), 0o600)
        said = output(self.binary, "--check-config", self.path("durable.toml"), "--dir", self.folder)
        self.assertNotRegex(said, "(?i)warning")

    def test_only_a_changed_configuration_stays(self) -> None:
        prefix = self.path("local")
        configuration = self.path("local/etc/cobnut/cobnut.toml")
        self.make("install-files", PREFIX=prefix)
        self.make("uninstall", PREFIX=prefix)
        self.assertEqual([files for _, _, files in os.walk(prefix) if files], [])

        self.make("install-files", PREFIX=prefix)
        with open(configuration, "w", encoding="utf-8") as file:
            file.write("[network]\nport = 7000\n")
        self.make("install-files", PREFIX=prefix)
        self.make("uninstall", PREFIX=prefix)
        self.assertEqual([files for _, _, files in os.walk(prefix) if files], [["cobnut.toml"]])
        self.assertEqual(read(configuration), "[network]\nport = 7000\n")

    def test_prefix_that_a_service_cannot_name(self) -> None:
        for prefix in ("relative", self.path("a b"), self.path("$(id)"), self.path("100%"), self.path("a'b")):
            with self.assertRaisesRegex(AssertionError, "must be absolute paths of"):
                self.make("install-files", PREFIX=prefix.replace("$", "$$"))
        self.assertEqual(os.listdir(self.folder), [])

    @needs(program("dpkg"))
    def test_image(self) -> None:
        text = read(ROOT, "conf/Containerfile")
        build, image = text.split("\nFROM ")[1:]
        self.assertIn("RUN tools/setup run\n", build)  # the one list of what a build needs
        installed = re.search(r"--no-install-recommends ([^&]*)", image.replace("\\\n", ""))
        entry = re.search(r"^ENTRYPOINT (.*)$", image, re.MULTILINE)
        assert installed is not None and entry is not None
        # Debian's /lib is /usr/lib: a package may name either.
        paths = dict(re.findall(r"(\S+) => (?:/usr)?(/\S+)", output("ldd", *self.programs())))
        needed = re.findall(r"NEEDED +(\S+)", output("objdump", "-p", *self.programs()))  # apt brings the rest
        libraries = [paths[name] for name in needed if name in paths]
        owners = {output("dpkg", "-S", "*" + library).split(":")[0] for library in libraries}
        owners = {"libcurl4" if owner.startswith("libcurl") else owner for owner in owners}  # see tools/setup
        owners = {owner.removesuffix("t64") for owner in owners}  # Debian 13 has renamed some
        self.assertEqual(set(installed.group(1).split()), owners - PACKAGES_OF_APT)

        self.make("install-files", PREFIX="/usr", DESTDIR=self.folder)
        program, *flags = json.loads(entry.group(1))
        self.check_server([self.folder + program, *flags, self.path("etc/cobnut/cobnut.toml"), "--maxmemory", "1gb"])
        self.check_stores(self.path("usr"))


SUITE = Suite(__doc__, tests_in(InstallTest), seconds=60, label="install", allows_sanitizers=False)


def main() -> int:
    runner = Runner(SUITE)
    runner.parse(takes_test_binary=False)
    return runner.run(runner.cases(InstallTest))
