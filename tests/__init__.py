"""The test suites in Python. `tests/run` runs them, and `tests.harness` has what they share."""
