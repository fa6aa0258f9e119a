"""Tables of figures that are judged by themselves, and not as a ratio to the peer's."""
import os
import platform
import re
from pathlib import Path

from .figures import Limits

peer_name = ""  # heads the column of the other server
judges_ratios = True  # must and aim were chosen for ratios to Debian's redis-server, and say nothing beside others


def machine() -> str:
    """`a 2-core AMD EPYC VM (x86_64, Linux 6.1)`, for example."""
    cpuinfo = Path("/proc/cpuinfo").read_text(encoding="utf-8")
    model = re.search(r"^model name\s*: (.*)", cpuinfo, re.MULTILINE)
    kind = "VM" if re.search(r"\bhypervisor\b", cpuinfo) else "machine"
    linux = ".".join(platform.release().split(".")[:2])
    return f"a {os.cpu_count()}-core {model[1] if model else 'unknown'} {kind} ({platform.machine()}, Linux {linux})"


def verdict(figure: float, must: float | None, aim: float | None) -> str:
    """Less is better."""
    if must is None:
        return ""
    return "aim" if aim is not None and figure <= aim else "must" if figure <= must else "MISSED"


def shown(figure: float) -> str:
    return f"{figure:.2f}" if abs(figure) < 10 else f"{figure:.0f}"


def header(title: str, other: str = "") -> None:
    print(f"\n| {title} | ours | {other or peer_name} | must | aim | verdict |\n" + "|---" * 6 + "|", flush=True)


def row(label: str, ours: str, peer: str, must: str, aim: str, judged: str) -> None:
    print(f"| {label} | {ours} | {peer} | {must} | {aim} | {judged} |", flush=True)


def line(label: str, ours: float, peer: float, must: float | None, aim: float | None) -> None:
    """Less is better."""
    row(label, shown(ours), shown(peer), str(must or ""), str(aim or ""), verdict(ours, must, aim))


def cost(label: str, ours: float, peer: float, must: float, aim: float) -> None:
    """Less is better; the limits are ratios to the peer's figure."""
    limits = (f"{must}x", f"{aim}x", verdict(ours / peer, must, aim)) if judges_ratios else ("", "", "")
    row(label, f"{shown(ours)} ({ours / peer:.2f}x)", shown(peer), *limits)


def beside_any(label: str, ours: float, peer: float, limits: Limits) -> None:
    """Like `cost`, for limits that hold beside every peer."""
    row(label, f"{shown(ours)} ({ours / peer:.2f}x)", shown(peer), f"{limits.must}x", f"{limits.aim}x",
        verdict(ours / peer, limits.must, limits.aim))


def rate(label: str, ours: float, peer: float, must: float, aim: float) -> None:
    """More is better; the limits are ratios to the peer's figure."""
    limits = (f"{must}x", f"{aim}x", verdict(-ours / peer, -must, -aim)) if judges_ratios else ("", "", "")
    row(label, f"{shown(ours)} ({ours / peer:.1f}x)", shown(peer), *limits)
