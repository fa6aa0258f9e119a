"""A trace in the form that the programs replay and cache_models read. clients/trace.h is the other side."""
import array
import tempfile
from collections.abc import Hashable, Iterable

from ...kinds import KEY_BYTES

VALUE_BYTES = 1000  # where a trace has no sizes

Request = tuple[Hashable, int]  # a key and the bytes of its value


class Trace:
    """Has a temporary file for as long as it lives. Numbers replace the names of the keys."""

    def __init__(self, requests: Iterable[Request]) -> None:
        numbers: dict[Hashable, int] = {}
        records = array.array("I")
        self.bytes = 0  # of all keys, each with its first value
        for key, value_bytes in requests:
            if key not in numbers:
                numbers[key] = len(numbers)
                self.bytes += KEY_BYTES + value_bytes
            records.append(numbers[key])
            records.append(value_bytes)
        self.requests, self.keys = len(records) // 2, len(numbers)
        self.value_bytes_max = max(records[1::2], default=0)
        self._file = tempfile.NamedTemporaryFile(prefix="cobnut-trace-")
        self._file.write(records.tobytes())
        self._file.flush()
        self.path = self._file.name
