"""A server for arm64 beside one for x86-64: each reads the files of the other, and follows it: `make arm64`.

--binary is the server for arm64, or a script that runs it under qemu. --other is the one for x86-64.
"""
import functools
import os
import pathlib
import random
import subprocess
from collections.abc import Iterator, Sequence

from tests.harness import HOST, ROOT, Fixture, Runner, Server, Suite, until
from tests.harness.loads.mixed import Contents, Round, contents, settle
from tests.harness.marks import long
from tests.harness.resp import is_error
from tests.harness.runner import named

FLAGS = ["--enable-debug-command", "yes", "--proto-max-bulk-len", "8mb", "--threads", "2", "--save", ""]
LOGGED = ["--appendonly", "yes"]
REQUESTS = 500  # of each client of a round
PLACES = 300
Request = Sequence[object]


class Pair(Fixture):
    def __init__(self, other: str, build: str, binary: str, folder: str) -> None:
        super().__init__(binary, folder)
        self.other, self.build = other, build

    def both_ways(self) -> list[tuple[str, str]]:
        return [(self.binary, self.other), (self.other, self.binary)]

    def start(self, program: str, flags: Sequence[object] = (), name: str = "") -> Server:
        """A server with the name of an earlier one finds its files."""
        server = self.add(Server(program, [*FLAGS, *flags], name=name or self.next_name(), parent=self.folder))
        server.connect().close()
        return server


def doubles() -> Iterator[Request]:
    """Commands whose results are rounded."""
    dice = random.Random(64)
    for number in range(PLACES):
        yield "GEOADD", "places", dice.uniform(-20, 20), dice.uniform(30, 60), number
        yield "ZINCRBY", "scores", dice.uniform(-1e6, 1e6), number % 100
        yield "PFADD", "visitors", *(dice.random() for _ in range(20))
        yield "PFCOUNT", "visitors"
    yield "ZUNIONSTORE", "weighted", 2, "places", "scores", "WEIGHTS", 1e-10 / 3, 0.7
    yield "ZRANGE", "weighted", 0, -1, "WITHSCORES"
    yield "GEOPOS", "places", *range(PLACES)
    yield "GEOSEARCHSTORE", "distances", "places", "FROMMEMBER", 0, "BYRADIUS", 5000, "km", "STOREDIST"
    yield "GEOSEARCH", "places", "FROMMEMBER", 0, "BYRADIUS", 5000, "km", "ASC", "WITHDIST"


def long_doubles() -> Iterator[Request]:
    """Commands that compute with 80 bits on x86-64, and with 128 on arm64."""
    for number in range(20):
        yield "INCRBYFLOAT", "sum", 1000.1 * number
        yield "HINCRBYFLOAT", "sums", number % 3, 1000.1 * number
        yield "INCREX", "bounded", "BYFLOAT", 1000.1 * number


def large_values() -> Iterator[Request]:
    """One of each kind of memory: in a slab, in a run of pages, and in a mapping that grows."""
    dice = random.Random(64)
    for size in (10_000, 300_000, 2_500_000):
        yield "SET", f"long:{size}", dice.randbytes(size)
        yield "APPEND", f"long:{size}", dice.randbytes(70_000)
        yield "BITCOUNT", f"long:{size}", 3, -3
    members = [dice.randbytes(dice.randrange(1, 40)) for _ in range(3000)]
    pairs = [word for pair in enumerate(members) for word in pair]
    yield from [("SADD", "members", *members), ("RPUSH", "elements", *members), ("HSET", "fields", *pairs),
                ("ZADD", "ranked", *pairs), *(("ZRANK", "ranked", member) for member in members[::30])]


def replies_to(server: Server, requests: Sequence[Request]) -> list[object]:
    with server.connect() as client:
        replies = [client.call(*request) for request in requests]
    assert not any(map(is_error, replies)), list(filter(is_error, replies))
    return replies


def write_everything(server: Server) -> None:
    replies_to(server, [*doubles(), *long_doubles(), *large_values()])


def fill(server: Server) -> Contents:
    """Random commands of all types come first, because they include FLUSHALL."""
    Round(server.port, "arm64", REQUESTS, has_maps=False).run()
    settle(server, has_maps=False)
    write_everything(server)
    return contents_of(server)


def contents_of(server: Server) -> Contents:
    with server.connect() as client:
        return contents(client)


def check_contents(server: Server, wanted: Contents) -> None:
    found = contents_of(server)
    assert found == wanted, [key for key in found.keys() | wanted.keys() if found.get(key) != wanted.get(key)]


@long
def logs(pair: Pair) -> None:
    """each opens the log of the other, goes on writing it, and hands it back"""
    for one, other in pair.both_ways():
        writer = pair.start(one, LOGGED)
        wanted = fill(writer)
        writer.terminate()
        pathlib.Path(writer.folder, "dump.rdb").unlink(missing_ok=True)
        reader = pair.start(other, LOGGED, writer.name)
        check_contents(reader, wanted)
        write_everything(reader)
        wanted = contents_of(reader)
        reader.terminate()
        check_contents(pair.start(one, LOGGED, writer.name), wanted)


@long
def dumps(pair: Pair) -> None:
    """each opens the dump.rdb of the other"""
    for one, other in pair.both_ways():
        writer = pair.start(one)
        wanted = fill(writer)
        writer.order("SAVE")
        writer.terminate()
        reader = pair.start(other)
        reader.terminate()
        os.rename(f"{writer.folder}/dump.rdb", f"{reader.folder}/dump.rdb")
        reader.start()
        check_contents(reader, wanted)


@long
def replicas(pair: Pair) -> None:
    """a replica has the numbers of its master to the last bit, from the snapshot and from the stream"""
    for one, other in pair.both_ways():
        master = pair.start(one, ["--repl-diskless-sync-delay", 0])
        write_everything(master)
        replica = pair.start(other, ["--replicaof", HOST, master.port])
        for is_stream in (False, True):
            if is_stream:
                write_everything(master)
            master.order("SET", "last", int(is_stream))
            until("the replica has the last key", lambda: replica.ask("GET", "last") == b"%d" % is_stream)
            check_contents(replica, contents_of(master))
        assert master.info("stats")["sync_full"] == "1"


@long
def replies(pair: Pair) -> None:
    """both give the same replies, except for the digits that only a wider long double has"""
    arm, x86 = pair.start(pair.binary), pair.start(pair.other)
    requests = [*doubles(), *large_values()]
    for request, one, other in zip(requests, replies_to(arm, requests), replies_to(x86, requests)):
        assert one == other, (request[:2], one, other)
    sums = [server.ask("INCRBYFLOAT", "sum", "1000.1") for server in (arm, x86)]
    assert sums == [b"1000.1", b"1000.09999999999999998"]


@long
def package(pair: Pair) -> None:
    """the Debian package is one for arm64, names its libraries, and has programs that run"""
    os.environ.pop("MAKEFLAGS", None)  # those of the `make arm64` around us
    subprocess.run(["make", "-s", "-C", ROOT, "arm64-package-files", f"ARM64={pair.build}",
                    f"PACKAGE_DIR={pair.folder}"], stdout=subprocess.DEVNULL, check=True)
    [file] = pathlib.Path(pair.folder).glob("cobnut_*_arm64.deb")
    depends = subprocess.check_output(["dpkg-deb", "-f", file, "Depends"], text=True)
    for library in ("libc6", "libjemalloc2", "libuv1", "libpq5", "libmariadb3", "libsqlite3-0", "libsimdjson",
                    "libexpat1"):
        assert library in depends, depends
    subprocess.run(["dpkg-deb", "-x", file, f"{pair.folder}/root"], check=True)
    qemu = ["qemu-aarch64", "-L", f"{pair.build}/sysroot"]
    programs = f"{pair.folder}/root/usr/bin"
    assert subprocess.check_output([*qemu, f"{programs}/cobnut-store", "--version"]).startswith(b"cobnut-store ")
    server = pair.add(Server(f"{programs}/cobnut", parent=pair.folder, wrapper=qemu))
    server.order("SET", "greeting", "hello")
    assert server.ask("GET", "greeting") == b"hello"


SUITE = Suite(__doc__, named([logs, dumps, replicas, replies, package]))


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--other", required=True, metavar="PROGRAM")
    runner.add_argument("--build", default=os.path.join(ROOT, "build-arm64"),
                        help="has the programs and the sysroot for `package`; default: build-arm64")
    options = runner.parse()
    pair = functools.partial(Pair, os.path.abspath(options.other), os.path.abspath(options.build))
    return runner.run(runner.cases(pair))
