#!/usr/bin/env python3
"""The tools of the build: `build_test.py`. They get a /proc, a /sys and sources that the tests have made."""
import collections
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

TOOLS = pathlib.Path(__file__).resolve().parents[2] / "tools"
GIB = 1 << 30


class InDirectory(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, path: str, text: object) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(f"{text}\n")

    def output(self, *command: object, **environment: str) -> str:
        return subprocess.run(list(map(str, command)), cwd=self.root, env={"PATH": os.environ["PATH"], **environment},
                              stdout=subprocess.PIPE, text=True, check=True).stdout


class Jobs(InDirectory):
    def setUp(self) -> None:
        super().setUp()
        self.write("bin/nproc", "#!/bin/sh\necho 16")
        (self.root / "bin/nproc").chmod(0o755)

    def jobs(self, *arguments: str, **environment: str) -> int:
        return int(self.output(TOOLS / "jobs", *arguments, COBNUT_TEST_ROOT=str(self.root),
                               PATH=f"{self.root}/bin:{os.environ['PATH']}", **environment))

    def test_one_for_each_core(self) -> None:
        self.assertEqual(self.jobs(), 16)

    def test_the_environment_overrides(self) -> None:
        self.assertEqual(self.jobs(JOBS="40"), 40)

    def test_available_memory(self) -> None:
        self.write("proc/meminfo", f"MemTotal: {64 << 20} kB\nMemAvailable: {9 << 20} kB")
        self.assertEqual((self.jobs(), self.jobs("2")), (4, 2))
        self.write("proc/meminfo", "MemAvailable: 1000 kB")
        self.assertEqual(self.jobs(), 1)

    def test_cgroup_2_and_its_ancestors(self) -> None:
        self.write("proc/self/cgroup", "0::/pod/container")
        self.write("sys/fs/cgroup/pod/container/cpu.max", "max 100000")
        self.write("sys/fs/cgroup/pod/container/memory.max", "max")
        self.assertEqual(self.jobs(), 16)
        self.write("sys/fs/cgroup/pod/cpu.max", "450000 100000")
        self.assertEqual(self.jobs(), 5)
        self.write("sys/fs/cgroup/memory.max", 5 * GIB)
        self.assertEqual(self.jobs(), 2)

    def test_cgroup_1_in_a_container(self) -> None:
        self.write("proc/self/cgroup", "4:memory:/docker/1\n3:cpu,cpuacct:/docker/1")
        self.write("sys/fs/cgroup/memory/memory.limit_in_bytes", 9223372036854771712)
        self.write("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", 100000)
        self.write("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", -1)
        self.assertEqual(self.jobs(), 16)
        self.write("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", 800000)
        self.assertEqual(self.jobs(), 8)
        self.write("sys/fs/cgroup/memory/memory.limit_in_bytes", 7 * GIB)
        self.assertEqual(self.jobs(), 3)
        self.write("sys/fs/cgroup/memory/memory.stat", f"cache 0\nhierarchical_memory_limit {5 * GIB}")
        self.assertEqual(self.jobs(), 2)


class Groups(InDirectory):
    def groups(self, *sources: str) -> int:
        for number, source in enumerate(sources):
            self.write(f"{number}.cc", source + "\n")
        paths = ",".join(f"{self.root}/{number}.cc" for number in range(len(sources)))
        return self.output(TOOLS / "lint/groups.py", self.root / "Unity", f"target={paths}").count(";")

    @staticmethod
    def inside(namespace: str, code: str) -> str:
        return f"namespace {namespace} {{\n{code}\n}}  // namespace {namespace}"

    def test_one_name_clashes_only_in_one_namespace(self) -> None:
        first, second = (self.inside(namespace, "constexpr int kMax = 1;") for namespace in "ab")
        self.assertEqual((self.groups(first, second), self.groups(first, first)), (1, 2))

    def test_no_file_hides_what_another_means(self) -> None:
        """Such a group would compile, and use the wrong constant."""
        self.write("shared.h", self.inside("a", "constexpr int kMax = 1;"))
        hides, uses = ('#include "shared.h"\n' + self.inside("a::b", code)
                       for code in ("constexpr int kMax = 2;", "int limit() { return kMax; }"))
        self.assertEqual((self.groups(hides, uses), self.groups(uses, hides)), (2, 2))


@unittest.skipUnless(shutil.which("ccache"), "needs ccache")
class Ccache(InDirectory):
    def build_with(self, value: int) -> int:
        """Precompiles a header as CMake does, and returns the value that a program finds in it."""
        self.write("value.h", f"constexpr int kValue = {value};")
        for options in ("-x c++-header -o all.h.gch -c empty.cc", "-o main.o -c main.cc"):
            self.output(TOOLS / "cmake/compile_with_ccache", self.root, "g++", "-fpch-preprocess", "-include", "all.h",
                        *options.split(), CCACHE_DIR=f"{self.root}/cache")
        self.output("g++", "main.o")
        return subprocess.run([self.root / "a.out"], check=False).returncode

    def test_two_changes_to_the_same_precompiled_header(self) -> None:
        self.write("all.h", '#include "value.h"')
        self.write("empty.cc", "")
        self.write("main.cc", "int main() { return kValue; }")
        for changed in (2, 3):
            (self.root / "all.h.gch").unlink(missing_ok=True)
            self.assertEqual((self.build_with(1), self.build_with(changed)), (1, changed))


class DevBuild(InDirectory):
    """Configures a copy of the sources, and compiles nothing."""

    def test_each_source_is_compiled_alone(self) -> None:
        for name in ("src", "tests", "tools"):
            shutil.copytree(TOOLS.parent / name, self.root / name, ignore=shutil.ignore_patterns("__pycache__"))
        for name in ("CMakeLists.txt", "CMakePresets.json"):
            shutil.copy(TOOLS.parent / name, self.root)
        subprocess.run(["cmake", "--preset", "dev"], cwd=self.root, stdout=subprocess.DEVNULL, check=True)

        commands = json.loads((self.root / "build-dev/compile_commands.json").read_text())
        counts = collections.Counter(pathlib.Path(command["file"]) for command in commands)
        sources = [path for name in ("src", "tests") for path in (self.root.resolve() / name).rglob("*.cc")]
        self.assertEqual([path for path in sources if counts[path] != 1], [])

        # An edit of a source makes one object again. An edit of a source or a header must not run CMake.
        edited = self.output("ninja", "-C", "build-dev", "-t", "query",
                             self.root.resolve() / "src/commands/set/set_commands.cc")
        self.assertRegex(edited, r"outputs:\s+\S+/set_commands\.cc\.o\s*$")
        inputs_of_cmake = self.output("ninja", "-C", "build-dev", "-t", "query", "build.ninja")
        self.assertNotRegex(inputs_of_cmake, r"/(src|tests)/\S+\.(cc|h)\n")


class OldBinary(InDirectory):
    def refusal(self, version: str) -> str:
        shutil.copytree(TOOLS, self.root / "tools", dirs_exist_ok=True)
        run = subprocess.run([self.root / "tools/old_binary", version], capture_output=True, text=True, check=False,
                             env={"PATH": os.environ["PATH"], "COBNUT_CACHE": f"{self.root}/cache"})
        self.assertEqual((run.returncode, run.stdout), (1, ""))
        return run.stderr

    def test_an_unknown_version_lists_the_releases(self) -> None:
        self.assertIn("0.4.0 0.5.0", self.refusal("0.4"))

    def test_a_missing_commit_is_explained(self) -> None:
        self.assertIn("Use a full clone", self.refusal("0.5.0"))


if __name__ == "__main__":
    unittest.main()
