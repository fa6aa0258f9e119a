#!/usr/bin/env python3
"""Checks the include directions of src/: itself and lower layers, never upward or sideways.

The order is the list LAYERS. Also checked: who may include which library.
"""
import os
import re
import sys

import files

LAYERS = [
    ["base"],
    ["memory", "store_protocol"],
    ["io", "resp", "config", "metrics", "acl", "compression", "tier"],
    ["keyspace", "store_program"],
    ["types"],
    ["rdb", "search"],
    ["shard"],
    ["command_api", "peer"],
    ["clients"],
    ["server_state"],
    ["executor"],
    ["persist"],
    ["replication"],
    ["cluster", "store", "settings"],
    ["script", "search_service", "archive"],
    ["commands"],
    ["net", "http", "sentinel"],
    ["cli"],
    ["main"],
]
LEVEL = {folder: level for level, folders in enumerate(LAYERS) for folder in folders}

# header, where it may be included (both regular expressions), and why not elsewhere
TESTS = r"src/.*_(test|fuzz)\.cc|src/.*/testing/.*|tests/.*"
LIBRARIES = [
    (r"uv\.h|uv/.*", r"src/io/.*", "only src/io wraps libuv"),
    (r"openssl/.*", r"src/(io/tls|base/hmac)\.cc", "only io/tls.cc and base/hmac.cc know OpenSSL"),
    (r"backtrace\.h", r"src/main/stack_trace\.cc", "only main/stack_trace.cc knows libbacktrace"),
    (r"microhttpd\.h", r"src/http/http_port\.cc", "only http/http_port.cc knows libmicrohttpd"),
    (r"hiredis/.*|hiredis\.h", r"tests/.*", "hiredis is for tests only"),
    (r"jemalloc/.*", r"src/memory/.*", "only src/memory knows jemalloc"),
    (r"sha1\.h", r"src/base/sha1\.cc", "base/sha1.h is for all"),
    (r"lzf\.h", r"src/rdb/.*", "only src/rdb compresses"),
    (r"zstd\.h|zdict\.h", r"src/compression/(block_codec|dictionary|zstd_frames)\.cc",
     "only src/compression knows zstd"),
    (r"simdjson\.h", r"src/(types/json/pack|store_protocol/cell_equality|store_program/bucket/aws_texts)\.cc",
     "only three files know simdjson"),
    (r"re2/.*", r"src/types/json/path/patterns\.cc", "only types/json/path/patterns.cc knows RE2"),
    (r"libstemmer\.h", r"src/search/text/.*\.cc", "only search/text knows stems"),
    (r"utf8proc\.h", r"src/(search/text/.*|types/json/path/perl_classes|types/string/letter_case)\.cc",
     "only search/text, letter case and the classes of patterns know Unicode's tables"),
    (r"boost/.*", r"src/base/fiber\.cc", "only base/fiber.cc switches stacks"),
    (r"lua\.hpp", r"src/script/lua\.h", "only src/script knows Lua, by its lua.h"),
    (r"(libpq-fe|mysql\w*|errmsg|sqlite3)\.h|curl/.*", r"src/store_program/.*",
     "the server links no driver of a store"),
    (r"expat\.h", r"src/store_program/bucket/xml\.cc", "only store_program/bucket/xml.cc knows expat"),
    (r"store_program/.*", r"src/store_program/.*", "cobnut-store is a program of its own"),
    (r"store/.*", r"(?!src/archive/).*", "the archive needs nothing of the stores"),
    (r"doctest/.*|doctest\.h", TESTS, "doctest is for tests only"),
    (r"toml\+\+/.*|toml\.hpp", r"src/.*", "toml++ is for one file of src"),
]


def layer(path):
    """The layer folder of a path relative to src/, or None when it is not one of ours."""
    parts = path.split("/")
    return parts[0] if len(parts) > 1 else None


def problems_of(path, text):
    for line, _, name in files.includes(text):
        for header, allowed, why in LIBRARIES:
            if re.fullmatch(header, name) and not re.fullmatch(allowed, path):
                yield f"{path}:{line}: includes <{name}>: {why}"
        if not path.startswith("src/") or not os.path.isfile(os.path.join(files.ROOT, "src", name)):
            continue
        mine, other = layer(path[len("src/"):]), layer(name)
        if mine is None or mine not in LEVEL:
            yield f"{path}:{line}: folder '{mine}' is not in the layer list of tools/lint/layers.py"
        elif mine != other and LEVEL.get(other, len(LAYERS)) >= LEVEL[mine]:
            way = "upward" if LEVEL.get(other, len(LAYERS)) > LEVEL[mine] else "sideways"
            yield f'{path}:{line}: {mine} includes "{name}" of {other}: {way}'


def main():
    problems, toml = [], []
    for path in files.ours("src/*.h", "src/*.cc", "tests/*.h", "tests/*.cc"):
        text = files.read(path)
        problems += problems_of(path, text)
        if any(name.startswith("toml++/") for _, _, name in files.includes(text)):
            toml.append(path)
    if len(toml) > 1:
        problems.append("toml++ is included by more than one file: " + ", ".join(toml))
    print("\n".join(problems), end="\n" if problems else "")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
