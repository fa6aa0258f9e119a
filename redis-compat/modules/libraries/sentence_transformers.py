"""Stands in for the package of this name, which would download a model. Texts are near if they share words."""
import re
import zlib

import numpy

UNRELATED = 0.65  # the cosine distance of texts without a common word


class SentenceTransformer:
    def __init__(self, model: str, **_: object) -> None:
        self.dimensions = 384 if "MiniLM" in model else 768

    def encode(self, texts: list[str], **_: object) -> numpy.ndarray:
        return numpy.array([self.embed(text) for text in texts], dtype=numpy.float32)

    def embed(self, text: str) -> numpy.ndarray:
        """Long words weigh more, and a plural counts as its singular."""
        words = [word.rstrip("s") or word for word in re.findall(r"\w+", text.lower())] or ["?"]
        own = unit(numpy.sum([len(word) * self.direction(word) for word in words], axis=0))
        return unit(UNRELATED**0.5 * own + (1 - UNRELATED)**0.5 * self.direction(""))

    def direction(self, word: str) -> numpy.ndarray:
        return unit(numpy.random.RandomState(zlib.crc32(word.encode())).normal(size=self.dimensions))


def unit(vector: numpy.ndarray) -> numpy.ndarray:
    return vector / numpy.linalg.norm(vector)
