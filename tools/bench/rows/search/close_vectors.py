"""Sets of vectors that lie close together, compared with their length. Each function makes `count` of them."""
import array
import ctypes
import pickle
import random
import zipfile
from collections.abc import Iterable
from pathlib import Path

from . import native

SCIPY_DATA = Path("/usr/lib/python3/dist-packages/scipy/misc")
DIMENSIONS = 128
TIE_BREAKER = 0.01  # noise for whole numbers, so that only one set of neighbours is right


def packed(numbers: Iterable[float]) -> bytes:
    return array.array("f", list(numbers)).tobytes()


def changed(function: str, vectors: list[bytes], *more: object) -> list[bytes]:
    size = len(vectors[0])
    floats = ctypes.create_string_buffer(b"".join(vectors))
    native.call(function, floats, len(vectors), size // native.FLOAT_BYTES, *more)
    return [ctypes.string_at(ctypes.addressof(floats) + i * size, size) for i in range(len(vectors))]


def around(centres: list[bytes], deviation: float, is_unit: bool = False) -> list[bytes]:
    return changed("scatter", centres, ctypes.c_double(deviation), is_unit)


def normal(count: int, dimensions: int = DIMENSIONS) -> list[bytes]:
    return around([packed([0] * dimensions)] * count, 1)


def texts(count: int, dimensions: int = DIMENSIONS, prompt_words: int = 400) -> list[bytes]:
    """Each is the sum of random word vectors: a common prompt, and 8 words of its own. Words follow Zipf's law."""
    dice, table = random.Random(1), normal(5000, dimensions)
    weights = [1 / (rank + 1) for rank in range(len(table))]

    def add_words(vectors: list[bytes], words: int) -> list[bytes]:
        rows = array.array("I", dice.choices(range(len(table)), weights, k=len(vectors) * words))
        return changed("add_rows", vectors, b"".join(table), rows.tobytes(), words)

    prompt = add_words([packed([0] * dimensions)], prompt_words)
    return around(add_words(prompt * count, 8), 0, is_unit=True)


def near_duplicates(count: int, groups: int = 20) -> list[bytes]:
    return around(random.Random(1).choices(normal(groups), k=count), 0.02, is_unit=True)


def outliers(count: int) -> list[bytes]:
    """Two elements are 100 standard deviations away from 0."""
    return around([packed([100, -100] + [0] * (DIMENSIONS - 2))] * count, 1)


def years(count: int) -> list[bytes]:
    dice = random.Random(1)
    return [features + packed([dice.randint(1990, 2025)]) for features in normal(count, DIMENSIONS - 1)]


def heartbeats(count: int) -> list[bytes]:
    """Windows of an ECG. There are at most 107,872."""
    length = 108_000
    with zipfile.ZipFile(SCIPY_DATA / "ecg.dat") as archive:
        samples = array.array("H", archive.read("ecg.npy")[-2 * length:])
    starts = random.Random(1).sample(range(length - DIMENSIONS), min(count, length - DIMENSIONS))
    return around([packed(samples[at:at + DIMENSIONS]) for at in starts], TIE_BREAKER)


def patches(count: int) -> list[bytes]:
    """Squares of a grey photograph. There are at most 250,000."""
    side, rows = 12, [packed(row) for row in pickle.loads((SCIPY_DATA / "ascent.dat").read_bytes())]
    span = len(rows) - side
    corners = [divmod(at, span) for at in random.Random(1).sample(range(span * span), min(count, span * span))]
    return around([b"".join(row[x * native.FLOAT_BYTES:(x + side) * native.FLOAT_BYTES] for row in rows[y:y + side])
                   for y, x in corners], TIE_BREAKER)
