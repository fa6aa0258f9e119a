"""Tests the requests that are made from COMMAND DOCS: `python3 -m tests.differ.grammar_test`."""
import random
import re
import unittest

from .generators import sets
from .generators.arguments import Arguments
from .generators.grammar import Grammar


class GrammarTest(unittest.TestCase):
    def test_no_spoilt_request_asks_for_a_huge_sample(self) -> None:
        """It would hold a server for minutes, which looks like a deadlock."""
        grammar = Grammar(Arguments(random.Random(1), sets.KEYS), "set", sets)
        key = {b"name": b"key", b"type": b"key"}
        requests = [grammar.request([b"srandmember"], [key]) for _ in range(200_000)]
        counts = [int(words[2]) for words in requests if len(words) == 3 and re.fullmatch(rb"-\d+", words[2])]
        self.assertEqual([count for count in counts if -2**63 < count < -100_000], [])


if __name__ == "__main__":
    unittest.main()
