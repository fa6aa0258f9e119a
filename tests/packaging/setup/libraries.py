"""How CMake finds libraries. A small project includes only libraries.cmake, and finds only empty stand-ins."""
import os
import pathlib
import re
import shutil
import subprocess

from tests.harness import ROOT, Fixture

PROJECT = """cmake_minimum_required(VERSION 4.4)
project(probe CXX)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_FIND_ROOT_PATH ${CMAKE_SOURCE_DIR})
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_PREFIX_PATH ${CMAKE_SOURCE_DIR}/prefix)
include(${COBNUT}/tools/cmake/libraries.cmake)
file(TOUCH empty.cc)
add_library(probe OBJECT empty.cc)
"""
PKG_CONFIG = shutil.which("pkg-config.bin") or str(shutil.which("pkg-config"))  # conda's wrapper adds real libraries
# The required libraries, in another layout than Debian's.
MODULES = "jemalloc libmicrohttpd libuv libzstd openssl re2 simdjson".split()
LIBRARIES = "boost_context lua-5.1 lzf md utf8proc".split()
HEADERS = "boost/context/detail/fcontext.hpp lua-5.1/lua.hpp lzf.h sha1.h toml++/toml.h utf8proc.h xxhash.h".split()


class Project:
    def __init__(self, fixture: Fixture) -> None:
        self.folder = pathlib.Path(fixture.folder, "a project")
        self.folder.mkdir()
        (self.folder / "CMakeLists.txt").write_text(PROJECT)

    def install(self, name: str, text: str = "") -> None:
        path = self.folder / "prefix" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def install_module(self, name: str, version: str = "99", requires: str = "") -> None:
        self.install(f"lib/pkgconfig/{name}.pc",
                     f"Name: {name}\nDescription: none\nVersion: {version}\nRequires.private: {requires}\n")

    def install_required(self, lua_version: int = 501) -> None:
        for name in MODULES:
            self.install_module(name)
        for path in [f"lib/lib{name}.so" for name in LIBRARIES] + [f"include/{name}" for name in HEADERS]:
            self.install(path)
        self.install("include/lua-5.1/lua.h", f"#define LUA_VERSION_NUM\t{lua_version}\n")

    def cmake(self, *arguments: str, succeeds: bool = True) -> str:
        environment = {"PATH": os.environ["PATH"], "PKG_CONFIG": PKG_CONFIG, "PKG_CONFIG_LIBDIR": str(self.folder)}
        run = subprocess.run(["cmake", *arguments], cwd=self.folder, text=True, check=False, capture_output=True,
                             env=environment)
        assert (run.returncode == 0) == succeeds, run
        return run.stderr

    def configure(self, *arguments: str, succeeds: bool = True) -> str:
        return self.cmake("-B", "build", "-G", "Ninja", f"-DCOBNUT={ROOT}", *arguments, succeeds=succeeds)

    def missing(self) -> set[str]:
        """Leaves out those that come with the compiler."""
        return set((self.folder / "build/missing-libraries").read_text().split()) - {"backtrace", "demangler"}

    def compile_commands(self) -> str:
        return (self.folder / "build/compile_commands.json").read_text()


def test_cmake_names_what_is_missing(fixture: Fixture) -> None:
    """one error names all required libraries that it cannot use, and no other"""
    project = Project(fixture)
    project.install_module("openssl")
    project.install_module("simdjson", version="1.0.2")
    told = project.configure(succeeds=False)
    for text in ("libuv", "simdjson >= 3", "1.0.2", "the library lua", "the header xxhash.h", "tools/setup"):
        assert text in told, told
    assert not any(name in told for name in ("openssl", "doctest", "libpq")), told

    project.install_required(lua_version=504)
    told = project.configure("-DBUILD_TESTING=ON", succeeds=False)
    assert "has another version" in told and "doctest" in told and "hiredis" not in told, told


def test_optional_libraries(fixture: Fixture) -> None:
    """CMake tells the reason and the cost of each, and the next build finds what has been installed"""
    project = Project(fixture)
    project.install_required()
    project.install_module("libmariadb")
    project.install_module("libpq", version="13.7")
    project.install_module("libcurl", requires="zlib")
    told = project.configure()
    assert all(text in told for text in ("13.7", "zlib", "VERBATIM")) and "libmariadb" not in told, told
    assert project.missing() == {"stemmer", "static-lua", "postgres", "sqlite", "http", "s3"}
    commands = project.compile_commands()
    assert "COBNUT_HAS_MYSQL" in commands and "COBNUT_HAS_HTTP" not in commands and "include/lua-5.1" in commands

    for name in ("include/doctest/doctest.h", "include/hiredis/hiredis.h", "lib/libhiredis.so"):
        project.install(name)
    project.configure("-DBUILD_TESTING=ON")
    assert project.compile_commands() == commands

    project.cmake("--build", "build")
    for name in ("include/libstemmer.h", "lib/libstemmer.so", "lib/liblua-5.1.a"):
        project.install(name)
    for name in ("libpq", "zlib", "expat"):
        project.install_module(name)
    project.cmake("--build", "build")
    assert project.missing() == {"sqlite"} and "COBNUT_HAS_STATIC_LUA" in project.compile_commands()


def test_s3_needs_two_libraries(fixture: Fixture) -> None:
    """without expat or without libcurl the build lacks S3, and says so"""
    project = Project(fixture)
    project.install_required()
    project.install_module("libcurl")
    assert re.search(r"Not found: expat .*\n  The archive cannot use S3", project.configure())
    assert project.missing() & {"http", "s3"} == {"s3"}

    (project.folder / "prefix/lib/pkgconfig/libcurl.pc").unlink()
    project.install_module("expat")
    assert "Not found: libcurl.\n  The archive cannot use S3" in project.configure()
    assert project.missing() >= {"http", "s3"} and "COBNUT_HAS_S3" not in project.compile_commands()


def test_sources_compile_without_them(_: Fixture) -> None:
    """a build with all libraries never compiles these branches"""
    files = ("search/text/stemmer.cc", "main/stack_trace.cc", "io/child_process.cc",
             "store_program/missing_drivers.cc")
    subprocess.run("g++ -std=c++23 -fsyntax-only -Wall -Werror -Isrc -x c++ -".split(), cwd=ROOT, text=True, check=True,
                   input="".join(f'#include "{name}"\n' for name in files))
