#!/usr/bin/env python3
"""Checks that a thing has one name, and that a name has one meaning.

- Code uses the term of Redis's source or of a textbook, and none of the synonyms in USUAL_TERMS.
- No two headers of a layer define a type of the same name at the level of a namespace.
"""
import re
import sys
from collections.abc import Iterator

import files
from layers import layer

# An identifier as a regular expression, and what to write instead.
USUAL_TERMS = {
    r"await_letter|letter_came|\w*[a-z]{2}Letter": "defer_reply, resume or Message",
    r"\w*[Tt]ravelling\w*|Completion": "DeferredCommand",
    r"kRests|may_rest": "yield",
    r"try_enter\w*|\w*(enter|leave)_shards|kAlone": "lock, unlock or kExclusive",
    r"EnteredShards": "BatchLocks",
    r"HeldShards": "ShardGuard",
    r"ShardsHold": "AllShardsLock",
    r"Hold|HoldSet": "PauseReason",
    r"HeldRequests": "PostponedRequests",
    r"Patience|kImpatient": "SpinBackoff or kTimedOut",
    r"ScriptLine|TokenTaker|has_token": "ScriptQueue or script lock",
    r"LoopPort": "Mailbox",
    r"Bell": "WakeEvent",
    r"Meetings": "Rendezvous",
    r"Way|WaitWay": "CallSite or DispatchStage",
    r"StoreWait": "RequestWait",
    r"OwnedWords": "OwnedArgs",
    r"k?NothingDue|expire_due": "expired",
    r"Moment\w*|moment_at": "Timestamp or snapshot",
    r"\w*Facts|\w*_facts": "stats",
    r"\w*_doubts": "warnings",
    r"\w*[Ff]olders?(_\w*)?": "directory",
    r"Log(Collector|Cycle)|(begin|finish_first)_cycle": "compactor or compaction",
    r"data_log": "aof",
    r"Mover|MoveBoard": "SlotMigrator or MigrationStatus",
    r"ClusterOrder": "AdminRequest",
    r"ShortWay": "InlineSender",
    r"Pulse": "InterruptCheck",
    r"Ending": "Shutdown",
    r"\w*Tender": "a name that says what it does",
    r"Reach": "Coordinator",
    r"Walker": "DocIterator",
    r"\w*Scene|Play|Dial": "fixture, case or fault switch",
}
SYNONYM = re.compile("|".join(USUAL_TERMS))
TYPE = re.compile(r"^(?:class|struct|enum class) (?:alignas\(\w+\) )?(\w+)(?: final)? (?::[^;{]*)?{", re.MULTILINE)


def check_terms(path: str, code: str) -> Iterator[str]:
    for name in sorted(filter(SYNONYM.fullmatch, set(re.findall(r"\w+", code)))):
        usual = next(term for synonym, term in USUAL_TERMS.items() if re.fullmatch(synonym, name))
        yield f"{path}: {name}: the usual term is {usual}"


def check_types(sources: dict[str, str]) -> Iterator[str]:
    first: dict[tuple[str, str], str] = {}
    for path, code in sources.items():
        if not (path.startswith("src/") and path.endswith(".h")):
            continue
        for name in TYPE.findall(code):
            other = first.setdefault((layer(path.removeprefix("src/")), name), path)
            if other != path:
                yield f"{path}: {other} defines {name} too: give each a specific name"


def main() -> int:
    sources = {path: files.code_only(files.read(path)) for path in files.ours("*.h", "*.cc")}
    problems = [problem for path, code in sources.items() for problem in check_terms(path, code)]
    problems += check_types(sources)
    print("\n".join(problems), end="\n" if problems else "")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
