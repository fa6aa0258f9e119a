"""Tables of figures that are judged by themselves, and not as a ratio to the peer's."""

peer = "redis"  # heads the column of the other server
judges_ratios = True  # must and aim were chosen for ratios to Debian's redis-server, and say nothing beside others


def verdict(figure: float, must: float | None, aim: float | None) -> str:
    """Less is better."""
    if must is None:
        return ""
    return "aim" if aim is not None and figure <= aim else "must" if figure <= must else "MISSED"


def shown(figure: float) -> str:
    return f"{figure:.2f}" if abs(figure) < 10 else f"{figure:.0f}"


def header(title: str, other: str = "") -> None:
    print(f"\n| {title} | ours | {other or peer} | must | aim | verdict |\n" + "|---" * 6 + "|", flush=True)


def row(label: str, ours: str, redis: str, must: str, aim: str, judged: str) -> None:
    print(f"| {label} | {ours} | {redis} | {must} | {aim} | {judged} |", flush=True)


def line(label: str, ours: float, redis: float, must: float | None, aim: float | None) -> None:
    """Less is better."""
    row(label, shown(ours), shown(redis), str(must or ""), str(aim or ""), verdict(ours, must, aim))


def cost(label: str, ours: float, redis: float, must: float, aim: float) -> None:
    """Less is better; the limits are ratios to the peer's figure."""
    limits = (f"{must}x", f"{aim}x", verdict(ours / redis, must, aim)) if judges_ratios else ("", "", "")
    row(label, f"{shown(ours)} ({ours / redis:.2f}x)", shown(redis), *limits)


def rate(label: str, ours: float, redis: float, must: float, aim: float) -> None:
    """More is better; the limits are ratios to the peer's figure."""
    limits = (f"{must}x", f"{aim}x", verdict(-ours / redis, -must, -aim)) if judges_ratios else ("", "", "")
    row(label, f"{shown(ours)} ({ours / redis:.1f}x)", shown(redis), *limits)
