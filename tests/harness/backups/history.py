"""What clients were told, and the checks of it.

A *ledger* is a list to which clients push unique numbers. The reply names the place of each, where it has to stay.

A *register* is a key that gets GET, INCR, and SET of unique multiples of STRIDE. So each value tells from which SET it
comes, and how many INCR have followed. The requests about one SET form a *chain*, whose order is known. The history is
linearizable if no chain contradicts the clock, and the chains can follow each other. That takes no search, however
many requests got no reply. The check raises no false alarm. It can miss one fault: an INCR without a reply that
explains a value, although it was sent after a later chain had begun.
"""
import collections
import itertools
import math
import time
from collections.abc import Sequence
from typing import NamedTuple

STRIDE = 1_000_000  # more than the INCR of one register
NEVER = math.inf
CLOCK_BEGAN = time.time() - time.monotonic()


class Loss(AssertionError):
    """An acknowledged write is missing."""


class NotLinearizable(AssertionError):
    pass


class Request(NamedTuple):
    """A request that was refused is not in a history."""

    command: str
    argument: int  # of SET and RPUSH
    sent: float
    answered: float = NEVER  # NEVER: it may have happened, at any time after it was sent
    result: int = 0  # a missing key reads as 0
    node: str = ""

    def value(self) -> int:
        """Of the register after this request."""
        return self.argument if self.command == "SET" else self.result

    def __str__(self) -> str:
        words = f"{self.command} {self.argument}" if self.argument else self.command
        reply = "no reply" if self.answered == NEVER else f"{self.result or 'OK or nil'} at {clock(self.answered)}"
        return f"[{words} to {self.node} at {clock(self.sent)}: {reply}]"


def now() -> float:
    """Unix time, but from a clock that nobody sets."""
    return CLOCK_BEGAN + time.monotonic()


def clock(moment: float) -> str:
    """Minutes and seconds, as in the logs of the nodes."""
    return f"{int(moment // 60 % 60):02}:{moment % 60:06.3f}"


def check_ledger(key: str, pushes: Sequence[Request], items: Sequence[int], read_at: float) -> None:
    """`items` is the list as a request found it that was sent at `read_at`."""
    lost = [push for push in pushes
            if push.answered < read_at and list(items[push.result - 1:push.result]) != [push.argument]]
    if lost:
        raise Loss(f"{key} has {len(items)} items, and {len(lost)} acknowledged ones are not in their places: "
                   f"{', '.join(map(str, lost[:3]))}")
    extra = collections.Counter(items) - collections.Counter(push.argument for push in pushes)
    assert not extra, f"{key} has items that were refused, or has them twice: {list(extra)[:10]}"


def check_register(key: str, requests: Sequence[Request]) -> None:
    try:
        chains = chains_of(requests)
        for chain in chains:
            check_order(chain)
        check_gaps(chains, [one for one in requests if one.command == "INCR" and one.answered == NEVER])
        check_overlaps(chains)
    except NotLinearizable as error:
        raise NotLinearizable(f"the history of {key} is not linearizable: {error}") from None


def chains_of(requests: Sequence[Request]) -> list[list[Request]]:
    """Each begins with its SET, and has the only order in which its requests can have happened."""
    chains = {one.argument: [one] for one in requests if one.command == "SET"}
    chains[0] = [Request("SET", 0, 0, 0, node="the empty key")]
    answered = [one for one in requests if one.command != "SET" and one.answered != NEVER]
    for one in sorted(answered, key=lambda one: (one.result, one.command == "GET", one.sent)):
        chain = chains.get(one.result - one.result % STRIDE)
        if chain is None:
            raise NotLinearizable(f"{one} shows a SET that was refused or never sent")
        if one.command == "INCR" and chain[-1].value() == one.result:
            raise NotLinearizable(f"{chain[-1]} and {one} have written the same value")
        chain.append(one)
    return list(chains.values())


def check_order(chain: Sequence[Request]) -> None:
    latest = chain[0]
    for one in chain:
        if one.answered < latest.sent:
            raise NotLinearizable(f"{latest} has an older value than {one}")
        latest = max(latest, one, key=lambda request: request.sent)


def check_gaps(chains: Sequence[Sequence[Request]], unanswered: Sequence[Request]) -> None:
    """Each value that no reply accounts for needs an INCR of its own, which was sent before the value showed."""
    witnesses: list[Request] = []
    for chain in chains:
        for at, (before, one) in enumerate(itertools.pairwise(chain), 1):
            if gap := one.value() - before.value() - (one.command == "INCR"):
                witnesses += [min(chain[at:], key=lambda request: request.answered)] * gap
    times = sorted(one.sent for one in unanswered) + [NEVER] * len(witnesses)
    for sent, witness in zip(times, sorted(witnesses, key=lambda request: request.answered)):
        if witness.answered < sent:
            raise NotLinearizable(f"{witness} shows more INCR than can have happened")


def check_overlaps(chains: Sequence[Sequence[Request]]) -> None:
    """A chain comes before another if one of its replies came before one of the other's requests. If that order has
    a circle, it has one of two chains."""
    ends = [(min(chain, key=lambda one: one.answered), max(chain, key=lambda one: one.sent)) for chain in chains]
    for (first, last), (other_first, other_last) in itertools.combinations(ends, 2):
        if first.answered < other_last.sent and other_first.answered < last.sent:
            raise NotLinearizable(f"{first} came before {other_last}, but {other_first} came before {last}")
