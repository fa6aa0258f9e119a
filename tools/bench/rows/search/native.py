"""Calls native.cc, and makes two sets of vectors with it."""
import ctypes
import functools
import gzip
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

FASHION = Path("/usr/share/datasets/fashion-mnist")
FASHION_HEADER_BYTES = 16
FLOAT_BYTES = 4


@functools.cache
def library() -> ctypes.CDLL:
    with tempfile.TemporaryDirectory() as folder:
        words = ["g++", "-std=c++23", "-O3", "-march=native", "-DNDEBUG", "-shared", "-fPIC", "-o",
                 f"{folder}/native.so", str(Path(__file__).with_suffix(".cc"))]
        if subprocess.run(words, check=False).returncode != 0:
            raise RuntimeError("native.cc does not compile: run tools/setup bench")
        return ctypes.CDLL(f"{folder}/native.so")


def call(name: str, *arguments: object) -> int:
    """An int stands for a size_t or a pointer."""
    function = library()[name]
    function.restype = ctypes.c_size_t
    return int(function(*(ctypes.c_size_t(each) if isinstance(each, int) else each for each in arguments)))


class Vectors(NamedTuple):
    """Each is FLOAT32, and has the length 1 unless the metric is L2. No query is among the documents."""
    title: str
    dimensions: int
    documents: list[bytes]
    queries: list[bytes]
    metric: str = "COSINE"


def made_by(function: str, count: int, dimensions: int, *more: object) -> list[bytes]:
    size = dimensions * FLOAT_BYTES
    floats = ctypes.create_string_buffer(count * size)
    call(function, floats, count, dimensions, *more)
    return [ctypes.string_at(ctypes.addressof(floats) + i * size, size) for i in range(count)]


def generated(documents: int, queries: int) -> Vectors:
    dimensions = 768
    vectors = made_by("generate", queries + documents, dimensions)
    return Vectors(f"{documents:,} generated vectors", dimensions, vectors[queries:], vectors[:queries])


def fashion(documents: int, queries: int) -> Vectors:
    """It has at most 60,000 documents."""
    dimensions = 28 * 28

    def images(part: str, count: int) -> list[bytes]:
        with gzip.open(FASHION / f"{part}-images-idx3-ubyte.gz") as file:
            file.seek(FASHION_HEADER_BYTES)
            pixels = file.read(count * dimensions)
        return made_by("from_pixels", len(pixels) // dimensions, dimensions, pixels)

    vectors = images("train", documents)
    return Vectors(f"{len(vectors):,} images of Fashion-MNIST", dimensions, vectors, images("t10k", queries))
