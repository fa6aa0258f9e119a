"""Tools that use `tests.harness` run as modules, from the root of the repository: `python3 -m tools.bench`."""
