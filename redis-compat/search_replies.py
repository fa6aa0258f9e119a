"""Replays the replies of Redis Stack that valkey-search has recorded. Run alone, it shows examples of each difference:

    PYTHONPATH=. python3 redis-compat/search_replies.py CLONE --files text-search --every 10
"""

import argparse
import collections
import gzip
import itertools
import json
import pickle
import runpy
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NoReturn
from unittest import mock

import suite
from cloned_suite import Verdicts
from search_differences import Case, kind_of_difference
from tests.harness import Server, resp
from tests.harness.client import Client

PART = "integration/compatibility"  # of the clone
FILES = ["text-search", "aggregate", "expr"]
PIPELINE_REQUESTS = 50

Record = dict[str, Any]


class PlainUnpickler(pickle.Unpickler):
    """A pickle that names no class can run no code."""

    def find_class(self, module: str, name: str) -> NoReturn:
        raise pickle.UnpicklingError(f"the recording names the class {module}.{name}")


def read_records(folder: Path, file: str) -> list[Record]:
    """An excluded record has no reply."""
    with gzip.open(folder / f"{file}-answers.pickle.gz") as stream:
        recording = PlainUnpickler(stream).load()
    records = recording["answers"] if isinstance(recording, dict) else recording
    return [record for record in records if not record.get("excluded")]


class DataSets:
    """The keys and indexes of the recordings. A script of the clone makes them."""

    def __init__(self, folder: Path) -> None:
        with mock.patch.dict(sys.modules, valkey=mock.Mock()):  # It imports a client, which is not used here.
            self.script = runpy.run_path(str(folder / "data_sets.py"))
        self.without_text = self.script["compute_data_sets"]()

    def load(self, client: Client, name: str, key_type: str, schema: str) -> None:
        data = self.without_text.get(name) or self.script["compute_text_data_sets"](name, schema_type=schema)[name]
        for line in "FLUSHALL", *data[f"{key_type} creates"]:
            client.expect(line, "OK")
        client.call("FT.SEARCH", f"{key_type}_idx1", "*")  # Waits for the backfill, which has another order.
        for key, fields in data[f"{key_type} sets"]:
            if key_type == "hash":
                client.call("HSET", key, *itertools.chain(*fields.items()))
            else:
                client.call("JSON.SET", key, "$", json.dumps(fields))


def data_set_of(record: Record) -> tuple[str, str, str]:
    return record["data_set_name"], record["key_type"], record.get("schema_type", "default")


def request_of(record: Record) -> tuple[Any, ...]:
    """The default scorer of Redis Stack is TFIDF."""
    words = record["cmd"]
    return (*words, "SCORER", "TFIDF") if words[0].upper() == "FT.SEARCH" else tuple(words)


def replies_to(client: Client, records: Sequence[Record]) -> dict[tuple[Any, ...], Any]:
    """Many requests were recorded several times. Each is sent once."""
    requests = list(dict.fromkeys(map(request_of, records)))
    replies = {}
    for at in range(0, len(requests), PIPELINE_REQUESTS):
        pipeline = requests[at:at + PIPELINE_REQUESTS]
        client.send_requests(pipeline)
        replies.update({request: client.read() for request in pipeline})
    return replies


def replay(folder: Path, records: Sequence[Record], server: Server) -> Verdicts:
    """A reply is named by its kind of difference if that is known, and else by the test that has recorded it."""
    data_sets = DataSets(folder)
    with server.connect() as client:
        for data_set, group in itertools.groupby(sorted(records, key=data_set_of), data_set_of):
            data_sets.load(client, *data_set)
            alike = list(group)
            replies = replies_to(client, alike)
            for record in alike:
                theirs = resp.Error("not recorded") if record["exception"] else record["result"]
                case = Case(record["cmd"], theirs, replies[request_of(record)])
                test = record["testname"].partition("[")[0]
                yield (test, "") if case.is_equal() else (kind_of_difference(case) or test, f"{data_set} {case}")


def run(folder: Path, file: str, server: Server) -> Verdicts:
    return replay(folder, read_records(folder, file), server)


def summary(verdicts: Verdicts, examples: int) -> Iterator[str]:
    faults = collections.defaultdict(list)
    for name, fault in verdicts:
        faults[name if fault else ""].append(fault)
    yield f"{len(faults.pop('', []))} are equal"
    for name, alike in faults.items():
        yield f"{len(alike)} differ: {name}"
        yield from (f"  {fault}" for fault in list(dict.fromkeys(alike))[:examples])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clone", type=Path, help="of valkey-io/valkey-search")
    parser.add_argument("--binary", default="build/cobnut")
    parser.add_argument("--files", nargs="+", choices=FILES, default=FILES)
    parser.add_argument("--only", default="", help="a part of the test's name or of the request")
    parser.add_argument("--every", type=int, default=1, help="take one in so many records")
    parser.add_argument("--examples", type=int, default=2, help="of each kind of difference")
    options = parser.parse_args()
    folder = options.clone / PART
    with suite.TestedServer(str(Path(options.binary).resolve())) as server:
        server.ask("PING")
        for file in options.files:
            records = [one for one in read_records(folder, file) if options.only in f"{one['testname']} {one['cmd']}"]
            print(f"{file}:", "\n".join(summary(replay(folder, records[::options.every], server), options.examples)))


if __name__ == "__main__":
    main()
