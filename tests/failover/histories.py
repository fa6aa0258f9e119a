"""Shows that the check of transactions can fail, and that it raises no false alarm."""
from __future__ import annotations

import contextlib
import random
from collections.abc import Sequence

from tests.harness.backups.history import NEVER
from tests.harness.backups.transactions import Ledgers, Step, Transaction, check_transactions

KEYS = ["a", "b"]
READ_AT = 100
RANDOM_HISTORIES = 2000


def passes(transactions: Sequence[Transaction], ledgers: Ledgers) -> bool:
    with contextlib.suppress(AssertionError):
        check_transactions(transactions, ledgers, READ_AT)
        return True
    return False


def run(one: Transaction, ledgers: Ledgers) -> tuple[list[Step], Ledgers]:
    """Its steps with their right results, and the ledgers after it."""
    after = {key: [*items, *[one.number] * (key in one.keys("RPUSH"))] for key, items in ledgers.items()}
    return [step._replace(result=len(after[step.key]) if step.command == "RPUSH" else [0, *after[step.key]][-1])
            for step in one.steps], after


def has_order(transactions: Sequence[Transaction], ledgers: Ledgers, final: Ledgers) -> bool:
    """The definition of linearizability: it tries all orders."""
    deadline = min((one.answered for one in transactions), default=NEVER)
    if deadline == NEVER and ledgers == final:
        return True
    for at, one in enumerate(transactions):
        steps, after = run(one, ledgers)
        if (one.sent <= deadline and (one.answered == NEVER or steps == one.steps) and
                has_order([*transactions[:at], *transactions[at + 1:]], after, final)):
            return True
    return False


def random_history(chance: random.Random) -> tuple[list[Transaction], Ledgers]:
    """Its server sometimes works on an older state of one ledger, and then may keep that."""
    transactions = []
    states: list[Ledgers] = [dict.fromkeys(KEYS, [])]
    for number in range(10, 16):
        commands = {key: chance.choice(["RPUSH", "LINDEX"]) for key in chance.sample(KEYS, chance.randint(1, 2))}
        steps = [Step(command, key, number * (command == "RPUSH")) for key, command in commands.items()]
        answered = NEVER if chance.random() < 0.25 else number + chance.uniform(0, 2)
        one = Transaction(number, steps, number - chance.uniform(0, 2), answered)
        seen = {key: (chance.choice(states) if chance.random() < 0.2 else states[-1])[key] for key in KEYS}
        steps, after = run(one, seen)
        states.append({key: (after if key in one.keys("RPUSH") else states[-1])[key] for key in KEYS})
        transactions.append(one._replace(steps=steps))
    return transactions, states[-1]


def test_check_of_transactions(_: object) -> str:
    """the check of transactions agrees with a search through all orders"""
    chance = random.Random(1)
    wrong = 0
    for transactions, final in (random_history(chance) for _ in range(RANDOM_HISTORIES)):
        is_right = has_order(transactions, dict.fromkeys(KEYS, []), final)
        assert passes(transactions, final) == is_right, f"{final} after {', '.join(map(str, transactions))}"
        wrong += not is_right
    assert 0 < wrong < RANDOM_HISTORIES
    return f"all {wrong} wrong histories found, no false alarm in {RANDOM_HISTORIES - wrong}"
