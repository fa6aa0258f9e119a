"""Write-behind: the twin gets each write at once, while Cobnut's maps merge theirs and send them at different times."""
from tests.harness import until
from tests.harness.requests import fields_of
from tests.harness.resp import as_text
from tests.harness.runner import Counts

from .databases import CHAIN, MAPS
from .orders import REFUSED, STORED, outcome_of
from .sessions import Refused
from .trial import Action, Trial, nothing
from .writes import Row, Write


class BehindTrial(Trial):
    mode = "behind"

    def events(self) -> list[Action]:
        return [*super().events(), self.broken_constraint]

    def play(self, writes: list[Write], meanwhile: Action = nothing, *, in_order: bool = False) -> Counts:
        counts, left = Counts(), list(writes)
        while left:
            for table in MAPS:
                self.admin.ok(f"MAP.SET {table}:* write-delay {self.dice.choice(['1ms', '1h', '1h'])}")
            deleted = self.write_some(left, counts)
            if not left:
                self.ledger.book_some()
                self.ledger.read_replies()
                meanwhile()
            self.await_sent()
            self.ledger.judge(self.admin)
            for row in deleted:
                if row.table in CHAIN[1:]:
                    self.evict(row)  # the cache does not see a cascade
        return counts

    def write_some(self, left: list[Write], counts: Counts) -> set[Row]:
        """Stops before a write that may replace a DEL, or builds on a key whose row a cascade has taken.

        Returns the rows that were deleted.
        """
        deleted: set[Row] = set()
        cascaded: set[Row] = set()
        before = self.twins_rows()
        while left:
            write = left[0]
            if write.row in deleted or (write.row in cascaded and not write.is_whole):
                break
            counts[self.write(left.pop(0))] += 1
            after = self.twins_rows()
            deleted |= {write.row} if write.name == "DEL" else set()
            cascaded = (cascaded | before) - after
            before = after
        return deleted | cascaded

    def twins_rows(self) -> set[Row]:
        twin = self.databases.twin
        found = twin.run(" UNION ALL ".join(f"SELECT '{table}', id FROM {table}" for table in MAPS))
        return {Row(twin, str(table), int(str(number))) for table, number in found}

    def write(self, write: Write) -> str:
        twin, client = self.databases.twin, self.dice.choice(self.clients)
        twin.run("BEGIN")
        try:
            expected = write.run_on_twin()
        except Refused:
            twin.run("ROLLBACK")
            return "invalid writes left out"
        reply = client.call_all([("MULTI",), *write.commands, ("EXEC",)] if write.commands[1:] else write.commands)[-1]
        self.history.append(f"{write} -> {as_text(reply)}")
        outcome = outcome_of(reply)
        twin.run("COMMIT" if outcome == STORED else "ROLLBACK")
        assert outcome != STORED or expected in (None, as_text(reply)), f"{self.history[-1]}, and not {expected}"
        assert outcome != REFUSED or write.may_be_refused(), f"{self.history[-1]}, but the twin takes it"
        return outcome

    def await_sent(self) -> None:
        self.history.append("the outboxes are sent")
        self.tune("write-delay", "1ms")
        super().await_sent()

    def compare(self) -> None:
        self.databases.run_on_both("UPDATE accounts SET peak = 0 WHERE peak > balance")  # triggers miss merged values
        super().compare()

    def broken_constraint(self) -> None:
        """The write is set aside, and leaves no trace when it is dropped."""
        key = self.writes.any_row("stock").key
        self.admin.ok(f"SET {key} -1")
        until("the write is set aside", lambda: fields_of(self.admin.call("MAP.STORE", "stock:*"))["set-aside"])
        self.admin.call("MAP.STORE", "stock:*", "DROP", key)
        self.await_sent()
