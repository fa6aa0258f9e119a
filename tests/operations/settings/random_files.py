"""A reloaded server is compared with one that starts from the same file."""
from __future__ import annotations

import json
import os
import random
import re
import shutil
from typing import Any, NamedTuple

from tests.harness import manual
from tests.harness.requests import fields_of

from .fixture import Configured, Settings

YES_OR_NO = (True, False)
OPTIONS: dict[str, tuple[Any, ...]] = {
    "timeout": (0, 300, 900), "maxclients": (50, 100), "maxmemory": ("64mb", "1gb"), "appendonly": YES_OR_NO,
    "maxmemory-policy": ("allkeys-lru", "volatile-ttl", "noeviction"), "appendfsync": ("always", "no"),
    "notify-keyspace-events": ("Egx", "KA", ""), "save": ("3600 1", "60 5 900 1", ""), "loglevel": ("debug", "notice"),
    "client-output-buffer-limit": ("normal 256mb 0 0", "pubsub 1mb 1mb 5"), "slowlog-max-len": (1, 128),
    "hash-max-listpack-entries": (0, 512), "latency-tracking": YES_OR_NO, "acl-pubsub-default": ("allchannels",),
    "masterauth": ("one", "two words"), "dbfilename": ("other.rdb",), "activedefrag": YES_OR_NO,
    "min-replicas-to-write": (0, 1), "warm-restart": ("5m", "none"), "proto-max-bulk-len": ("2mb",),
    "databases": (4, 16), "tcp-backlog": (100, 511)}  # These two need a restart.
RULES = ("on", "off", ">one", ">two", "nopass", "~app:*", "allchannels", "+@read", "+@all", "-keys", "(+get ~x)")
FIELDS = {"ttl": ("5m", "1h"), "max-size": ("1000", "2mb"), "max-idle": ("10m",)}
# Each server has its own port and directory, and keeps settings once it has had the AOF. The others are second names of
# OPTIONS.
IGNORED = {"port", "dir", "keep-settings", "primaryauth", "min-slaves-to-write", "hash-max-ziplist-entries",
           "commandlog-slow-execution-max-len"}


class File(NamedTuple):
    options: dict[str, Any]
    users: dict[str, str]
    maps: dict[str, dict[str, str]]


def some_of(choose: random.Random, choices: dict[str, tuple[Any, ...]]) -> dict[str, Any]:
    return {name: choose.choice(values) for name, values in choices.items() if choose.random() < 0.4}


def random_file(choose: random.Random) -> File:
    return File(some_of(choose, OPTIONS),
                {name: " ".join(choose.sample(RULES, 3)) for name in choose.sample(["a", "b", "c"], 2)},
                {name: some_of(choose, FIELDS) or {"ttl": "1d"} for name in choose.sample(["a:*", "a:b*", "c:*"], 2)})


def as_conf(file: File) -> str:
    def word(value: Any) -> str:
        return ("no", "yes")[value] if isinstance(value, bool) else json.dumps(value)

    return "\n".join([*(f"{name} {word(value)}" for name, value in file.options.items()),
                      *(f"user {name} {rules}" for name, rules in file.users.items()),
                      *(f'map "{name}" {field} {value}' for name, fields in file.maps.items()
                        for field, value in fields.items())])


def as_toml(file: File) -> str:
    tables: dict[str, dict[str, Any]] = {"user": file.users} | {f'map."{name}"': of for name, of in file.maps.items()}
    reference = manual.read("conf/reference.toml")
    for name, value in file.options.items():
        place = re.search(rf"(?m)^(# )?{name} = ", reference)
        assert place, name
        tables.setdefault(re.findall(r"(?m)^\[(\w+)\]", reference[:place.start()])[-1], {})[name] = value
    return "".join(f"[{title}]\n" + "".join(f"{name} = {json.dumps(value)}\n" for name, value in table.items())
                   for title, table in tables.items())


def settings_of(server: Configured) -> dict[str, Any]:
    """They have the names that a reload's reply uses."""
    with server.connect() as client:
        options = fields_of(client.call("CONFIG", "GET", "*"))
        users = {f"user {line.split()[1].decode()}": line for line in client.call("ACL", "LIST")}
        maps = {f"map {name.decode()}": client.call("MAP.GET", name) for name in client.call("MAP.LIST")}
    return {name: value for name, value in options.items() if name not in IGNORED} | users | maps


def differences(one: dict[str, Any], other: dict[str, Any]) -> set[str]:
    return {name for name in one.keys() | other.keys() if one.get(name) != other.get(name)}


def test_random_files(fixture: Settings) -> None:
    """a reloaded server equals a new one, but for what its reply names; a wrong file changes nothing"""
    choose = random.Random(fixture.seed)
    for ending, text_of in (("conf", as_conf), ("toml", as_toml)):
        reloaded, control = (fixture.serve(text_of(random_file(choose)), ending=ending) for _ in range(2))
        for _ in range(fixture.pairs):
            file, before = random_file(choose), settings_of(reloaded)
            mistake = {choose.choice(["timeout", "maxmemory", "appendonly"]): "x"}
            reloaded.write(text_of(file._replace(options=file.options | mistake)))
            assert "Nothing was changed" in reloaded.ask("CONFIG", "RELOAD")
            assert settings_of(reloaded) == before
            applied, needs_restart = reloaded.reload(text_of(file))
            control.write(text_of(file))
            control.kill()
            shutil.rmtree(control.folder)  # An AOF of its last run would imply appendonly.
            os.mkdir(control.folder)
            control.restart()
            after = settings_of(reloaded)
            assert differences(after, settings_of(control)) == set(needs_restart) - IGNORED, file
            assert differences(before, after) == set(applied), file
            if choose.random() < 0.3:
                reloaded, control = control, reloaded
