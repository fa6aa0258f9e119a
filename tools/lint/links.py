#!/usr/bin/env python3
"""Checks that links and mentions lead to pages that exist, and that the manual is indexed.

A link is relative to its page, and its #anchor names a heading. A mention is a page's name in any text file, such as
in a comment, an error or the text of a link. It may leave out the first directories of the page's path.
"""
import os
import re
import subprocess
import sys
from collections.abc import Iterator

import files

# Blocks of code first, so that brackets in them are no links.
LINK = re.compile(r"^```.*?^```|`[^`\n]+`|\[[^\]\n]*\]\((?P<target>[^)\s]+)\)", re.MULTILINE | re.DOTALL)
# URLs and the targets of links first, so that they are no mentions.
MENTION = re.compile(r"\w+://\S+|\]\([^)\s]+\)|(?<![\w./*-])(?P<name>[\w./-]*\w\.md)\b(?:#(?P<anchor>[\w-]+))?")
INDEX = "docs/README.md"


def anchors(text: str) -> set[str]:
    """What GitHub and GitLab call the headings of a page; a heading that comes again gets a number."""
    found: set[str] = set()
    text = re.sub(r"^```.*?^```", "", text, flags=re.MULTILINE | re.DOTALL)
    for heading in re.findall(r"^#+ +(.*)$", text, re.MULTILINE):
        name = re.sub(r"[^\w\- ]", "", re.sub(r"\]\(.*?\)", "", heading).lower()).replace(" ", "-")
        again = 0
        while (name if again == 0 else f"{name}-{again}") in found:
            again += 1
        found.add(name if again == 0 else f"{name}-{again}")
    return found


def dead_links(path: str) -> Iterator[str]:
    text = files.read(path)
    for link in LINK.finditer(text):
        target = link["target"]
        if target is None or re.match(r"[a-z]+:", target):
            continue
        name, _, anchor = target.partition("#")
        page = os.path.normpath(os.path.join(os.path.dirname(path), name)) if name else path
        where = f"{path}:{text.count(chr(10), 0, link.start()) + 1}"
        if not os.path.exists(os.path.join(files.ROOT, page)):
            yield f"{where}: there is no {page}"
        elif anchor and anchor not in anchors(files.read(page)):
            yield f"{where}: {page} has no heading #{anchor}"


def dead_mentions(pages: list[str]) -> Iterator[str]:
    found = subprocess.run(["git", "grep", "--untracked", "--no-color", "-InzF", ".md"], cwd=files.ROOT,
                           stdout=subprocess.PIPE, check=True, encoding="utf-8", errors="replace")
    for path, number, line in re.findall(r"(.*)\0(\d+)\0(.*)", found.stdout):
        for name, anchor in MENTION.findall(line):
            if not name:
                continue
            relative = os.path.normpath(os.path.join(os.path.dirname(path), name))
            meant = [page for page in pages if page == relative or f"/{page}".endswith(f"/{name.lstrip('/')}")]
            if not meant:
                yield f"{path}:{number}: there is no page {name}"
            elif anchor and not any(anchor in anchors(files.read(page)) for page in meant):
                yield f"{path}:{number}: {name} has no heading #{anchor}"


def unlisted(manual: list[str]) -> list[str]:
    listed = {f"docs/{target.partition('#')[0]}" for target in LINK.findall(files.read(INDEX))}
    return [f"{INDEX}: there is no link to {page}" for page in manual if page != INDEX and page not in listed]


def main() -> int:
    pages = files.ours("*.md")
    manual = [page for page in pages if page.startswith("docs/")]
    problems = [problem for path in pages for problem in dead_links(path)]
    problems += [*dead_mentions(pages), *unlisted(manual)]
    print("\n".join(problems), end="\n" if problems else "")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
