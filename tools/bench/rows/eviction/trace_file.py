"""Reads a user's trace: a key on each line, with an optional size. docs/benchmarks/eviction.md has the format."""
import bz2
import codecs
import contextlib
import csv
import gzip
import io
import lzma
import re
import zlib
from collections.abc import Iterator, Sequence
from compression import zstd
from pathlib import Path
from typing import Any

from .trace import VALUE_BYTES

LINE_CHARACTERS_MAX = 65_536
VALUE_BYTES_MAX = 64 << 20
REQUESTS_MAX = 100_000_000

SEPARATORS = "\t,; "  # by precedence
KEY_COLUMNS = ("key", "keys", "cachekey", "objectid", "objid", "url", "id")  # by precedence
SIZE_COLUMNS = ("valuesize", "valuebytes", "objectsize", "objsize", "size", "sizebytes", "bytes", "length")
QUOTED = re.compile(r'"[^"]*"')
SIZE = re.compile(r"[0-9]{1,20}(\.00?|(\.[0-9]+)?[eE]\+?[0-9]{1,2})?")  # 1.000 could mean a thousand
ZSTD_MAGIC = (b"\x28\xb5\x2f\xfd", b"\x50\x2a\x4d\x18")  # pzstd begins with a skippable frame


@contextlib.contextmanager
def unpacked(path: Path) -> Iterator[Any]:
    """Yields a buffered binary file. The first bytes tell the compression, whatever the name is."""
    try:
        with path.open("rb") as file:
            head = file.peek()
            content: Any = (gzip.open(file) if head.startswith(b"\x1f\x8b") else
                            lzma.open(file) if head.startswith(b"\xfd7zXZ") else
                            bz2.open(file) if re.match(rb"BZh[1-9]1AY&SY", head) else
                            zstd.open(file) if head.startswith(ZSTD_MAGIC) else file)
            with content as stream:
                yield stream
    except (OSError, EOFError, lzma.LZMAError, zlib.error, zstd.ZstdError) as error:
        raise RuntimeError(f"cannot read {path}: {getattr(error, 'strerror', None) or error}") from None


def size_of(field: str) -> int:
    if not field:
        return VALUE_BYTES
    if not SIZE.fullmatch(field) or not float(field).is_integer():
        raise ValueError(f"the size {field[:40]!r} is not a whole number of bytes. "
                         "Quote a key that has a separator. A header must be the first line, with a column 'key'")
    if float(field) > VALUE_BYTES_MAX:
        raise ValueError(f"the size {field} is above the limit of {VALUE_BYTES_MAX} bytes")
    return int(float(field))


def column_of(header: Sequence[str], known: Sequence[str]) -> int | None:
    names = [re.sub(r"[\s_()-]", "", field.lower()) for field in header]
    return next((names.index(name) for name in known if name in names), None)


class LineParser:
    """The first line may be a header. The first line that has a separator chooses it for the rest."""

    def __init__(self) -> None:
        self.separator = ""
        self.is_first = True
        self.columns = 2
        self.key_column = 0
        self.size_column: int | None = 1

    def split(self, line: str) -> list[str]:
        if not self.separator and self.columns > 1:
            unquoted = QUOTED.sub("_", line).strip(" ")
            self.separator = next((each for each in SEPARATORS if each in unquoted), "")
        separator = self.separator or "\0"  # no line has it
        if '"' in line:
            fields = next(csv.reader([line.strip(" ")], delimiter=separator, skipinitialspace=True, strict=True))
        else:
            fields = [field for field in line.split(separator) if field or separator != " "]
        return [field.strip() for field in fields]

    def parse(self, line: str) -> tuple[str, int] | None:
        """Returns None for a header or an empty line."""
        if "\0" in line:
            raise ValueError("it has a zero byte, but a trace must be text")
        if len(line) > LINE_CHARACTERS_MAX:
            raise ValueError(f"it is longer than {LINE_CHARACTERS_MAX} characters")
        if not line.strip() or not any(fields := self.split(line)):
            return None
        is_first, self.is_first = self.is_first, False
        if is_first and not any(map(str.isdigit, fields)) and (column := column_of(fields, KEY_COLUMNS)) is not None:
            self.columns, self.key_column, self.size_column = len(fields), column, column_of(fields, SIZE_COLUMNS)
            return None
        if any(fields[self.columns:]):
            raise ValueError(f"it has {len(fields)} fields, not {self.columns}. Quote a key that has a separator. "
                             "Further columns need a header in the first line, with a column 'key'")
        fields += [""] * (self.columns - len(fields))
        if not fields[self.key_column]:
            raise ValueError("it has no key")
        return fields[self.key_column], VALUE_BYTES if self.size_column is None else size_of(fields[self.size_column])


def read(path: Path) -> Iterator[tuple[str, int]]:
    """Yields each key with its size. Raises RuntimeError for every fault of the file."""
    parser, number, requests = LineParser(), 1, 0
    with unpacked(path) as stream:
        is_utf16 = stream.peek(2).startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
        text = io.TextIOWrapper(stream, "utf-16" if is_utf16 else "utf-8-sig", errors="surrogateescape")
        try:
            while line := text.readline(LINE_CHARACTERS_MAX + 1):
                if request := parser.parse(line.rstrip("\n")):
                    if (requests := requests + 1) > REQUESTS_MAX:
                        raise ValueError(f"the limit is {REQUESTS_MAX:,} requests; --requests takes the first ones")
                    yield request
                number += 1
        except csv.Error:
            raise RuntimeError(f"{path}, line {number}: a quoted field must end with its quote") from None
        except ValueError as error:
            raise RuntimeError(f"{path}, line {number}: {error}") from None
    if not requests:
        raise RuntimeError(f"{path} has no requests")
