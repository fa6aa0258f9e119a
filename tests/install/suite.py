#!/usr/bin/env python3
"""Installs and packages a built server into temporary folders and uses it there: `tests/install_test.py build/cobnut`.

A server is started with the words that the installed service or the image starts it with.
"""
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest

SOURCES = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PROGRAM = os.path.abspath(sys.argv.pop(1)) if len(sys.argv) > 1 else os.path.join(SOURCES, "build/cobnut")
START_SECONDS = 60
# Every Debian system has them, because apt needs them.
PACKAGES_OF_APT = {"libc6", "libgcc-s1", "libstdc++6"}


def output(*words: str) -> str:
    """What a command prints; fails with all of it when the command does."""
    run = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                         check=False)
    if run.returncode != 0:
        raise AssertionError(f"{' '.join(words)}: exit status {run.returncode}\n{run.stdout}")
    return run.stdout


def make(target: str, **variables: str) -> str:
    os.environ.pop("MAKEFLAGS", None)  # those of the `make test` around us
    return output("make", "-C", SOURCES, target, f"PROGRAM={PROGRAM}",
                  *(f"{name}={value}" for name, value in variables.items()))


def read(*path: str) -> str:
    with open(os.path.join(*path), encoding="utf-8") as file:
        return file.read()


def free_port() -> int:
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        return int(taken.getsockname()[1])


class Server:
    """A server on a free loopback port, which tells us as it tells systemd that it is ready."""

    def __init__(self, folder: str, words: list[str]) -> None:
        for _ in range(5):  # another process may take the port before the server does
            self.port = free_port()
            if self._start(folder, words + ["--bind", "127.0.0.1", "--port", str(self.port), "--http-port", "0"]):
                return
        raise AssertionError(f"{words} did not start: {read(folder, 'log')}")

    def _start(self, folder: str, words: list[str]) -> bool:
        path = os.path.join(folder, "notify")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as ready, open(os.path.join(folder, "log"), "w",
                                                                             encoding="utf-8") as log:
            ready.bind(path)
            ready.settimeout(0.1)
            self.process = subprocess.Popen(words + ["--supervised", "systemd"], cwd=folder, stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log, env={**os.environ, "NOTIFY_SOCKET": path})
            said = b""
            for _ in range(START_SECONDS * 10):
                try:
                    said = ready.recv(1024)
                    break
                except TimeoutError:
                    if self.process.poll() is not None:
                        break
        os.unlink(path)
        if not said.startswith(b"READY=1"):
            self.process.kill()
            self.process.wait()
        return said.startswith(b"READY=1")

    def client(self, *words: str) -> str:
        return output("redis-cli", "-p", str(self.port), *words).strip()

    def stop(self) -> int:
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(START_SECONDS)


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


class InstallTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="cobnut-install-")
        self.addCleanup(shutil.rmtree, self.folder)

    def path(self, *names: str) -> str:
        return os.path.join(self.folder, *names)

    def check_server(self, words: list[str]) -> None:
        server = Server(self.folder, words)
        try:
            self.assertEqual(server.client("SET", "greeting", "hello"), "OK")
            self.assertEqual(server.client("GET", "greeting"), "hello")
        finally:
            status = server.stop()
        self.assertEqual(status, 0)

    def check_service(self, service: str, *options: str) -> None:
        """Starts the server as the service does; systemd, where it is installed, finds nothing wrong."""
        started = re.search(r"^ExecStart=(.*)$", read(service), re.MULTILINE)
        assert started is not None
        self.check_server(started.group(1).split())
        if shutil.which("systemd-analyze"):
            os.environ.setdefault("XDG_RUNTIME_DIR", self.folder)
            output("systemd-analyze", *options, "verify", "--man=no", "--recursive-errors=no", service)

    def test_package(self) -> None:
        make("package-files", PACKAGE_DIR=self.folder)
        packages = [name for name in os.listdir(self.folder) if name.endswith(".deb")]
        self.assertEqual(len(packages), 1)
        package = self.path(packages[0])
        output("dpkg-deb", "-x", package, self.path("root"))
        self.check_server([self.path("root/usr/bin/cobnut"), self.path("root/etc/cobnut/cobnut.toml")])

        version = output("dpkg-deb", "-f", package, "Version").strip()
        self.assertRegex(version, r"\+\d{8}\.\d{6}$")
        self.assertEqual(output(PROGRAM, "--version").split()[1], version.split("+")[0],
                         "conf/debian/changelog begins with another version than src/base/version.h has")
        self.assertIn("libuv1", output("dpkg-deb", "-f", package, "Depends"))
        self.assertEqual(output("dpkg-deb", "-I", package, "conffiles"), "/etc/cobnut/cobnut.toml\n")
        self.assertIn("ExecStart=/usr/bin/cobnut /etc/cobnut/cobnut.toml ",
                      read(self.path("root/lib/systemd/system/cobnut.service")))

    def test_time_of_the_sources(self) -> None:
        """Each commit makes a newer package; so does a change that is not committed, and a folder without git."""
        tool = self.path("tools/source_time")
        os.mkdir(self.path("tools"))
        shutil.copy(os.path.join(SOURCES, "tools/source_time"), tool)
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
        run = subprocess.run(["make", "-C", SOURCES, "run"], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                             check=False, env={**os.environ, "PATH": f"{self.folder}:{os.environ['PATH']}"})
        self.assertNotEqual(run.returncode, 0)
        self.assertRegex(run.stderr, r"sudo apt-get install .* redis-tools ")

    def test_completion(self) -> None:
        with open(self.path("cobnut.bash"), "w", encoding="utf-8") as file:
            file.write(output(PROGRAM, "--print-bash-completion"))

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
        tries, pause = int(values_of(unit, "StartLimitBurst")[0]), int(values_of(unit, "RestartSec")[0])
        self.assertGreaterEqual(tries * pause, 60)
        self.assertGreater(int(values_of(unit, "StartLimitIntervalSec")[0]), tries * pause)  # it does end

    def test_services_wait_for_keys_and_network(self) -> None:
        system = read(SOURCES, "conf/systemd/system/cobnut.service")
        self.check_time_for_all_keys(system)
        self.check_time_for_all_keys(read(SOURCES, "conf/systemd/user/cobnut.service"))
        self.assertEqual(values_of(system, "After"), ["network-online.target"])
        self.assertEqual(values_of(system, "Wants"), ["network-online.target"])

    def test_service_allows_the_system_calls_of_the_server(self) -> None:
        unit = read(SOURCES, "conf/systemd/system/cobnut.service")
        filters = values_of(unit, "SystemCallFilter")
        self.assertIn("@chown", filters[filters.index("~@privileged"):])
        self.assertEqual(values_of(unit, "SystemCallErrorNumber"), ["EPERM"])
        if not shutil.which("systemd-analyze"):
            return
        allowed: set[str] = set()
        for value in filters:
            allowed = allowed - calls_of(value[1:]) if value.startswith("~") else allowed | calls_of(value)
        functions = set(re.findall(r" U (\w+)", output("nm", "-D", PROGRAM)))
        functions -= {"syscall", "syslog"}  # these are no system calls, but have names of such
        self.assertIn("chown", functions)
        self.assertEqual(functions & calls_of("@known") - allowed, set())

    def test_service_of_the_system(self) -> None:
        make("install-files", PREFIX=self.path("local"))
        self.check_service(self.path("local/lib/systemd/system/cobnut.service"))

    def test_service_of_one_user(self) -> None:
        make("install-files", PREFIX=self.path(".local"))
        self.check_service(self.path(".local/share/systemd/user/cobnut.service"), "--user")

    def test_only_a_changed_configuration_stays(self) -> None:
        prefix = self.path("local")
        configuration = self.path("local/etc/cobnut/cobnut.toml")
        make("install-files", PREFIX=prefix)
        make("uninstall", PREFIX=prefix)
        self.assertEqual([files for _, _, files in os.walk(prefix) if files], [])

        make("install-files", PREFIX=prefix)
        with open(configuration, "w", encoding="utf-8") as file:
            file.write("[network]\nport = 7000\n")
        make("install-files", PREFIX=prefix)
        make("uninstall", PREFIX=prefix)
        self.assertEqual([files for _, _, files in os.walk(prefix) if files], [["cobnut.toml"]])
        self.assertEqual(read(configuration), "[network]\nport = 7000\n")

    def test_prefix_that_a_service_cannot_name(self) -> None:
        for prefix in ("relative", self.path("a b"), self.path("$(id)"), self.path("100%"), self.path("a'b")):
            with self.assertRaisesRegex(AssertionError, "must be absolute paths of"):
                make("install-files", PREFIX=prefix.replace("$", "$$"))
        self.assertEqual(os.listdir(self.folder), [])

    def test_image(self) -> None:
        text = read(SOURCES, "conf/Containerfile")
        build, image = text.split("\nFROM ")[1:]
        self.assertIn("RUN tools/setup run\n", build)  # the one list of what a build needs
        installed = re.search(r"--no-install-recommends ([^\\]*)", image)
        entry = re.search(r"^ENTRYPOINT (.*)$", image, re.MULTILINE)
        assert installed is not None and entry is not None
        # Debian's /lib is /usr/lib: a package may name either.
        paths = dict(re.findall(r"(\S+) => (?:/usr)?(/\S+)", output("ldd", PROGRAM)))
        needed = re.findall(r"NEEDED +(\S+)", output("objdump", "-p", PROGRAM))  # apt brings what these need
        libraries = [paths[name] for name in needed if name in paths]
        owners = {output("dpkg", "-S", "*" + library).split(":")[0] for library in libraries}
        self.assertEqual(set(installed.group(1).split()), owners - PACKAGES_OF_APT)

        make("install-files", PREFIX="/usr", DESTDIR=self.folder)
        program, *flags = json.loads(entry.group(1))
        self.check_server([self.folder + program, *flags, self.path("etc/cobnut/cobnut.toml"), "--maxmemory", "1gb"])


if __name__ == "__main__":
    unittest.main()
