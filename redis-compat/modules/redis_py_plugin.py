"""A pytest plugin for redis-py's tests: none is skipped for a version. INFO says 7.2, but these commands are 8.8's."""
import pytest


def pytest_itemcollected(item: pytest.Item) -> None:
    item.own_markers[:] = [mark for mark in item.own_markers if mark.name != "skipif"]
