"""Write-through: many clients write at once, and the twin has to explain each reply."""
from __future__ import annotations

import collections
import contextlib
import dataclasses
import itertools
import select
from collections.abc import Iterator
from typing import Any, NamedTuple

from tests.harness import WAIT_SECONDS, Client
from tests.harness.requests import Request
from tests.harness.resp import Error
from tests.harness.runner import Counts

from .orders import NOT_RUN, REFUSED, Answered, judge, outcome_of
from .trial import CLIENTS, LONG_TIMEOUT, Action, Trial, nothing
from .writes import Write, add_to_field, as_one, unless_deleted

SCRIPT = "return redis.pcall(ARGV[1], KEYS[1], unpack(ARGV, 2))"
SCRIPT_SHARE = PAIR_SHARE = 0.1


class Sent(NamedTuple):
    """A command, a script or a transaction."""

    writes: list[Write]
    requests: list[Request]
    client: Client
    number: int  # of the client

    def read(self, place: int, is_alone: bool) -> Iterator[Answered]:
        reply: Any = Error("INDETERMINATE the server has ended")
        with contextlib.suppress(ConnectionError):
            reply = [self.client.read() for _ in self.requests][-1]
        commands = 0
        for write in self.writes:
            commands += len(write.commands)
            own = reply[commands - 1] if isinstance(reply, list) else reply
            outcome = outcome_of(own)
            if outcome == REFUSED and own is reply and len(self.writes) > 1:
                outcome = NOT_RUN  # `refusals_of()` stands for the whole request
            elif outcome == REFUSED and self.requests[0][0] == "EVAL" and "has no column" in own:
                outcome = NOT_RUN  # a script cannot wait until the server knows a new column
            yield Answered(write, self.number, place, own, outcome, is_alone and self.requests == write.commands)


def refusals_of(request: list[Answered]) -> list[Answered]:
    """A refused transaction of several writes fails as one, in the scope of any of them. Other requests have none."""
    if len(request) == 1 or any(each.outcome != NOT_RUN or outcome_of(each.reply) != REFUSED for each in request):
        return []
    writes = [each.write for each in request]
    return [dataclasses.replace(each, write=as_one(each.write.row, writes), outcome=REFUSED) for each in request]


class ThroughTrial(Trial):
    mode = "through"

    def events(self) -> list[Action]:
        return [*super().events(), self.deleted_by_sql, self.timeouts]

    def play(self, writes: list[Write], meanwhile: Action = nothing, *, in_order: bool = False) -> Counts:
        sent = self.send(writes, in_order)
        self.ledger.book_some()
        select.select([self.dice.choice(sent).client.socket], [], [], WAIT_SECONDS)  # until some have their replies
        meanwhile()
        return self.judge(self.receive(sent))

    def send(self, writes: list[Write], in_order: bool) -> list[Sent]:
        left, sent = collections.deque(writes), []
        while left:
            together = [left.popleft()]
            if left and not in_order and left[0].row != together[0].row and self.dice.random() < PAIR_SHARE:
                together.append(left.popleft())
            number = 0 if in_order else self.dice.randrange(CLIENTS)
            sent.append(Sent(together, self.requests_for(together), self.clients[number], number))
        for each in sent:
            each.client.send_requests(each.requests)
        return sent

    def requests_for(self, writes: list[Write]) -> list[Request]:
        commands = [words for write in writes for words in write.commands]
        if len(commands) > 1:
            return [("MULTI",), *commands, ("EXEC",)]
        name, key, *rest = commands[0]
        return [("EVAL", SCRIPT, 1, key, name, *rest)] if self.dice.random() < SCRIPT_SHARE else commands

    def receive(self, sent: list[Sent]) -> list[Answered]:
        requests = collections.Counter(each.number for each in sent)
        answers = [answer for place, each in enumerate(sent) for answer in each.read(place, requests[each.number] == 1)]
        self.ledger.read_replies()
        self.history += map(str, answers)
        return answers

    def judge(self, answers: list[Answered]) -> Counts:
        self.await_sent()
        self.ledger.judge(self.admin)
        requests = [list(request) for _, request in itertools.groupby(answers, lambda answer: answer.place)]
        judge(self.databases, answers, list(filter(None, map(refusals_of, requests))))
        return Counts(outcome_of(answer.reply) for answer in answers)

    def deleted_by_sql(self) -> None:
        row = self.cached_account()
        self.databases.run_on_both(f"DELETE FROM accounts WHERE id = {row.id}")
        self.play_calmly(unless_deleted(add_to_field(row, "balance", 1)))
        self.evict(row)

    def timeouts(self) -> None:
        """The database gets no request until all clients have given up."""
        writes = self.random_writes()
        self.admin.call("EXISTS", *(write.row.key for write in writes))
        with self.databases.relay.holding():
            self.tune("store-timeout", "20ms")
            answers = self.receive(self.send(writes, in_order=False))
            self.tune("store-timeout", LONG_TIMEOUT)
        self.counts.update(self.judge(answers))
        self.await_health()
