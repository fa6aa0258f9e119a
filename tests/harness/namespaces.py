"""Network namespaces for a whole scenario, and for each of its servers. Without root they need user namespaces.

A `Hub` routes between the servers, so its firewall can drop their packets. It reaches each of them at all times.
"""
from __future__ import annotations

import contextlib
import ctypes
import fcntl
import os
import shutil
import socket
import struct
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path

from . import needs

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
CAPABILITY_VERSION, CAP_NET_ADMIN, CAP_NET_RAW, CAP_SYS_ADMIN = 0x20080522, 12, 13, 21
PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE = 47, 2
HUB_ADDRESS = "10.77.0.1"
OWN_NAMESPACE = "/proc/thread-self/ns/net"

_libc = ctypes.CDLL(None, use_errno=True)


def check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def enter_own_network() -> None:
    """From now on this process and its children reach only each other."""
    user, group = os.geteuid(), os.getegid()
    check(_libc.unshare(CLONE_NEWNET | (CLONE_NEWUSER if user else 0)))
    if user:
        for name, text in ("setgroups", "deny"), ("uid_map", f"{user} {user} 1"), ("gid_map", f"{group} {group} 1"):
            Path("/proc/self", name).write_text(text, encoding="ascii")
    with socket.socket() as control:
        fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sh22x", b"lo", IFF_UP))


def pass_on_capabilities(*numbers: int) -> None:
    """Only root keeps its capabilities when it starts a program. These then last for other users too.

    The process gives up all others, because its children could not open its descriptors in /proc otherwise.
    """
    bits = sum(1 << number for number in numbers)  # the effective, the permitted and the inheritable set
    check(_libc.capset((ctypes.c_uint32 * 2)(CAPABILITY_VERSION, 0), (ctypes.c_uint32 * 6)(bits, bits, bits)))
    for number in numbers:
        check(_libc.prctl(PR_CAP_AMBIENT, *map(ctypes.c_ulong, (PR_CAP_AMBIENT_RAISE, number, 0, 0))))


def program(name: str) -> str:
    """Debian puts some of these programs on the PATH of root only."""
    found = shutil.which(name, path=os.environ.get("PATH", "") + ":/usr/sbin:/sbin")
    needs.require(found, f"the program {name}", in_ci=False)
    return str(found)


def feed(words: Iterable[str], lines: Iterable[str]) -> None:
    run = subprocess.run(list(words), input="".join(f"{line}\n" for line in lines), capture_output=True, text=True,
                         check=False)
    if run.returncode != 0:
        raise OSError(f"{' '.join(run.args)}: {run.stderr.strip()}")


class Hub:
    """The calling process leaves its network for good. It must have no other threads yet."""

    def __init__(self) -> None:
        self.ip, self.nsenter, self.restore = map(program, ("ip", "nsenter", "iptables-restore"))
        self.namespaces: list[int] = []  # each lasts as long as its descriptor
        self.rules: list[str] = []
        try:
            enter_own_network()
            if os.geteuid():
                pass_on_capabilities(CAP_NET_ADMIN, CAP_NET_RAW, CAP_SYS_ADMIN)
            Path("/proc/sys/net/ipv4/ip_forward").write_text("1", encoding="ascii")
            feed([self.ip, "-batch", "-"], [f"address add {HUB_ADDRESS}/32 dev lo", "link add name trial type veth",
                                            "link delete trial"])
            with self.filtering(["-p tcp --dport 1 -j REJECT --reject-with tcp-reset"]):
                pass
        except OSError as error:
            raise needs.Missing(f"it needs network namespaces with veth and a firewall: {error}") from None

    def attach(self) -> tuple[str, list[str]]:
        """Makes a namespace. Returns its address, and the words that run a program in it."""
        with open(OWN_NAMESPACE, "rb") as own:
            check(_libc.unshare(CLONE_NEWNET))
            self.namespaces.append(os.open(OWN_NAMESPACE, os.O_RDONLY))
            check(_libc.setns(own.fileno(), CLONE_NEWNET))
        number, path = len(self.namespaces), f"/proc/{os.getpid()}/fd/{self.namespaces[-1]}"
        gateway, address, wrapper = f"10.77.{number}.1", f"10.77.{number}.2", [self.nsenter, f"--net={path}"]
        feed([self.ip, "-batch", "-"], [f"link add name host{number} type veth peer name eth0 netns {path}",
                                        f"address add {gateway}/24 dev host{number}", f"link set host{number} up"])
        feed([*wrapper, self.ip, "-batch", "-"], ["link set lo up", f"address add {address}/24 dev eth0",
                                                  "link set eth0 up", f"route add default via {gateway}"])
        return address, wrapper

    @contextlib.contextmanager
    def filtering(self, rules: Iterable[str]) -> Iterator[None]:
        """These rules of iptables hold between the servers during the block. All begin and end at one moment."""
        added = list(rules)
        self.rules += added
        self.apply()
        try:
            yield
        finally:
            for rule in added:
                self.rules.remove(rule)
            self.apply()

    def limit_rate(self, address: str, rate: str) -> None:
        """Packets to this server get no more than a rate such as `8mbit`."""
        try:
            feed([program("tc"), "-batch", "-"],
                 [f"qdisc add dev host{address.split('.')[2]} root tbf rate {rate} burst 128kb latency 100ms"])
        except OSError as error:
            raise needs.Missing(f"it needs the queueing discipline tbf: {error}") from None

    def lift_rate(self, address: str) -> None:
        """Undoes `limit_rate`."""
        feed([program("tc"), "-batch", "-"], [f"qdisc delete dev host{address.split('.')[2]} root"])

    def apply(self) -> None:
        feed([self.restore, "--wait"], ["*filter", *(f"-A FORWARD {rule}" for rule in self.rules), "COMMIT"])

    def close(self) -> None:
        while self.namespaces:
            os.close(self.namespaces.pop())
