"""The servers that keep values in a file. Each has it in its temporary directory, so TMPDIR chooses the disk."""
import abc
import os
import time
from collections.abc import Sequence
from pathlib import Path

from tests.harness import until

from ... import memcached
from ...clients import load
from ...kinds import Metered
from ...report.figures import NONE
from .setting import MIB, PIPELINE, VALUE_BYTES, Setting, Work, pinned

WRITERS = 10
QUIET_SECONDS = 0.05


class Tiered(Metered, abc.ABC):
    protocol = "resp"

    def __init__(self, setting: Setting, program: str, title: str, is_pinned: bool = True) -> None:
        super().__init__(program, wrapper=pinned(load.SERVER_CORE if is_pinned else None))
        self.setting, self.title = setting, title
        self.load_core = load.LOAD_CORE if is_pinned else None
        self.keys_set = 0

    @abc.abstractmethod
    def keys_kept(self) -> float:
        """NONE if the server does not tell."""

    @abc.abstractmethod
    def values_demoted(self) -> int:
        """How many values have gone to the file. REQUIRES: the server has only got new keys."""

    def send(self, command: str, order: str, requests: int, pipeline: int = PIPELINE) -> float:
        """Returns the requests a second."""
        clients = WRITERS if command == "set" else load.CLIENTS
        arguments = [self.port, self.protocol, command, order, self.keys_set, requests, clients, pipeline, VALUE_BYTES]
        return self.setting.call("tier_load", arguments, self.load_core)[0]

    def add_keys(self, count: int) -> float:
        """Sets new keys at full speed. Returns the requests a second."""
        rate = self.send("set", "new", count)
        self.keys_set += count
        return rate

    def fill(self) -> None:
        """Sets all keys so that none is lost."""
        self.add_keys(self.setting.work.keys)
        self.settle()

    def disk_bytes(self, direction: str) -> int:
        """The kernel's count for `read` or `write`."""
        lines = Path(f"/proc/{self.pid}/io").read_text(encoding="ascii").splitlines()
        return int(dict(line.split(": ") for line in lines)[f"{direction}_bytes"])

    def settle(self) -> None:
        def is_quiet() -> bool:
            before = self.disk_bytes("write")
            time.sleep(QUIET_SECONDS)
            return self.disk_bytes("write") == before

        until(f"{self.title} has stopped writing", is_quiet)

    def drop_page_cache(self) -> None:
        """A server that uses O_DIRECT has nothing there."""


class Cobnut(Tiered):
    def __init__(self, setting: Setting, flags: Sequence[str] | None = None, is_pinned: bool = True) -> None:
        """`flags` take the place of those that make the default tier."""
        ours = setting.run.ours
        super().__init__(setting, ours.program, ours.name, is_pinned)
        self.flags = [*ours.flags(), *(tier_flags(setting.work) if flags is None else flags)]

    def keys_kept(self) -> float:
        return int(self.ask("DBSIZE"))

    def values_demoted(self) -> int:
        return self.tier("cold_keys")

    def tier(self, field: str) -> int:
        return int(self.info("tier")[f"tier_{field}"])


def tier_flags(work: Work, policy: str = "allkeys-lru") -> list[str]:
    return ["--maxmemory", f"{work.memory_mib}mb", "--maxmemory-policy", policy, "--map", "page:* tier yes",
            "--tier-dir", ".", "--tier-size", f"{work.file_mib}mb", "--tier-segment-size", f"{work.segment_kib}kb"]


class Memcached(Tiered, memcached.Server):
    protocol = "memcached"
    TUNING = "ext_threads=4,ext_item_age=0,ext_max_sleep=10000"

    def __init__(self, setting: Setting) -> None:
        super().__init__(setting, memcached.program(), memcached.version())
        work = setting.work
        self.flags = ["-m", str(work.memory_mib), "-o", f"ext_path=extstore:{work.file_mib}M,{self.TUNING}"]

    def keys_kept(self) -> float:
        return self.stats()["curr_items"]

    def values_demoted(self) -> int:
        return self.stats()["extstore_objects_written"]

    def fill(self) -> None:
        """It evicts if keys come faster than it writes. So each step fills only a sixth of its memory."""
        work = self.setting.work
        while left := work.keys - self.keys_set:
            self.add_keys(min(left, work.memory_mib * MIB // 6 // VALUE_BYTES))
            until("memcached has written all values", lambda: self.values_demoted() >= self.keys_kept(), pause=0.01)
        assert self.keys_kept() == work.keys, "memcached has lost keys in a slow load"
        self.settle()

    def drop_page_cache(self) -> None:
        with open(os.path.join(self.folder, "extstore"), "rb") as file:
            os.fdatasync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def item_bytes(self) -> int:
        """The memory of the hash table and of all chunks in use."""
        slabs = self.stats("slabs")
        return self.stats()["hash_bytes"] + sum(size * slabs[name.replace("chunk_size", "used_chunks")]
                                                for name, size in slabs.items() if name.endswith(":chunk_size"))


class Floor(Tiered):
    """A minimal server for the GET and SET of tier_load.cc: `PROGRAM PORT DIRECTORY FILE_MIB KEYS HOT_VALUES`."""
    STUB_BYTES = 60  # it gets about as many hot values as Cobnut has room for

    def __init__(self, setting: Setting) -> None:
        super().__init__(setting, setting.floor, "the floor")
        self.hot_values = (setting.work.memory_mib * MIB - setting.work.keys * self.STUB_BYTES) // VALUE_BYTES

    def words(self) -> list[str]:
        work = self.setting.work
        return [*self.wrapper, self.program,
                *map(str, [self.port, self.folder, work.file_mib, work.keys, self.hot_values])]

    def terminate(self) -> None:
        self.kill()

    def keys_kept(self) -> float:
        return NONE

    def values_demoted(self) -> int:
        return self.keys_set - self.hot_values
