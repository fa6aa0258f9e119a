"""A small tmpfs that only this process and its children see."""
import contextlib
import ctypes
import os
from collections.abc import Iterator
from pathlib import Path

from . import needs
from .namespaces import CLONE_NEWUSER, check

CLONE_NEWNS = 0x20000
MS_REMOUNT, MS_REC, MS_PRIVATE, MNT_DETACH = 0x20, 0x4000, 0x40000, 2

_libc = ctypes.CDLL(None, use_errno=True)


def enter_own_mounts() -> None:
    """It makes a user namespace only if it must, because a `Hub` would lose its rights there."""
    user, group = os.geteuid(), os.getegid()
    if _libc.unshare(CLONE_NEWNS) != 0:
        check(_libc.unshare(CLONE_NEWNS | CLONE_NEWUSER))
        for name, text in ("setgroups", "deny"), ("uid_map", f"{user} {user} 1"), ("gid_map", f"{group} {group} 1"):
            Path("/proc/self", name).write_text(text, encoding="ascii")
    check(_libc.mount(None, b"/", None, ctypes.c_ulong(MS_REC | MS_PRIVATE), None))


class SmallDisk:
    def __init__(self, folder: str) -> None:
        self.folder = folder
        self.filler = Path(folder, "filler")

    @contextlib.contextmanager
    def mounted(self, size: int) -> Iterator["SmallDisk"]:
        """The process must not have started a thread yet."""
        try:
            enter_own_mounts()
            self._mount(size, 0)
        except OSError as error:
            needs.require(False, f"a mount namespace with a tmpfs ({error})", in_ci=False)
        try:
            yield self
        finally:
            _libc.umount2(self.folder.encode(), MNT_DETACH)

    def _mount(self, size: int, flags: int) -> None:
        check(_libc.mount(b"tmpfs", self.folder.encode(), b"tmpfs", ctypes.c_ulong(flags), b"size=%d" % size))

    def resize(self, size: int) -> None:
        self._mount(size, MS_REMOUNT)

    def free(self) -> int:
        disk = os.statvfs(self.folder)
        return disk.f_bavail * disk.f_frsize

    def fill(self, leaving: int = 0) -> None:
        """Takes the free space in one step, as another program could. `filler.unlink()` gives it back."""
        with self.filler.open("ab") as file:
            def take(size: int) -> bool:
                with contextlib.suppress(OSError):  # the server has written meanwhile
                    os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, size)
                    return True
                return False

            while (size := self.free() - leaving) > 0 and not take(size):
                take(size // 2)  # On a busy machine, the server would interrupt each long step.
