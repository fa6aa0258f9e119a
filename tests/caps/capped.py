"""A server under the limits of `ulimit`, and what the kernel knows of it."""
import os
import time
from collections.abc import Callable, Sequence

import resp
import servers

MB = 1 << 20
PATIENCE_SECONDS = 60.0


class Capped(servers.Program):
    def __init__(self, binary: str, flags: Sequence[str] = (), addresses_mb: int = 512, files: int = 1024) -> None:
        super().__init__(binary, ["--threads", "2", "--save", "", *flags])
        self.limits = f"ulimit -v {addresses_mb * 1024} && ulimit -n {files}"

    def arguments(self) -> list[str]:
        return ["/bin/sh", "-c", self.limits + ' && exec "$@"', "sh", *super().arguments()]

    def __enter__(self) -> "Capped":
        super().__enter__()
        eventually(lambda: "Ready to accept connections" in self.log(), "the server has read its data")
        self.admin = self.client()
        return self

    def client(self) -> resp.Client:
        return resp.Client(self.port, timeout=PATIENCE_SECONDS)

    def ok(self, *words: object) -> None:
        reply = self.admin.call(*words)
        assert not isinstance(reply, resp.Error), f"{words[0]}: {reply}"

    def info(self, field: str) -> str:
        lines = self.admin.call("INFO", "everything").decode().splitlines()
        return next(line.partition(":")[2] for line in lines if line.startswith(field + ":"))

    def peak_mb(self) -> float:
        """The most that was resident at any moment."""
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmHWM:")) / 1024

    def open_files(self) -> int:
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))


def eventually(holds: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not holds():
        assert time.monotonic() < deadline, f"waited in vain: {what}"
        time.sleep(0.002)


def read_to_end(client: resp.Client) -> int:
    """Returns how many bytes came before the server closed the connection."""
    count = 0
    try:
        while piece := client.file.read1(MB):
            count += len(piece)
    except ConnectionError:
        pass
    return count
