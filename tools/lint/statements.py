"""Finds statements of C++ that have two effects, and errors that are passed on by hand. style.py reports them."""
import re
from collections.abc import Iterator

import files

RETURN = re.compile(r"\breturn\b")
CONDITION = re.compile(r"\b(if( constexpr)?|while|for) \(")
BY_HAND = re.compile(r"\bif \((?:[^;{}]*; )?!(\w+)(?:\.ok\(\))?\)\s+return Error\{\1\.error\(\)\};"
                     r"|\bif \((?:const )?Status (\w+) = [^;{}]*;\s+!\2(?:\.ok\(\))?\)\s+return \2;")
CHOICE_OF_EFFECTS = re.compile(r"[?:]\s+void\(")


def scan(code: str, at: int) -> tuple[list[int], int]:
    """Returns the commas of the expression that begins here, and its end: a semicolon, or a bracket that closes.

    clang-format puts blanks around a comparison, so a `<` right after a name opens the arguments of a template.
    """
    commas: list[int] = []
    depth = angles = 0
    for end in range(at, len(code)):
        char = code[end]
        depth += (char in "([{") - (char in ")]}")
        if depth < 0 or (depth == 0 and char == ";"):
            return commas, end
        if depth > 0:
            continue
        if char == "<" and re.match(r"\w", code[end - 1]):
            angles += 1
        elif char == ">" and angles > 0 and code[end - 1] != "-":
            angles -= 1
        elif char == "," and angles == 0:
            commas.append(end)
    return commas, len(code)


def has_comma_operator(code: str, at: int) -> bool:
    """Also looks into parentheses that belong to no call. A fold over a pack may have a comma."""
    commas, end = scan(code, at)
    groups = (at + found.end() for found in re.finditer(r"(^|[?:&|=])\s+\(", code[at:end]))
    return bool(commas) or any(commas and "..." not in code[begin:closing]
                               for begin in groups for commas, closing in [scan(code, begin)])


def bodies_without_braces(code: str) -> Iterator[int]:
    for found in CONDITION.finditer(code):
        end = found.end() - 1
        while code[end:end + 1] not in (")", ""):
            end = scan(code, end + 1)[1]
        if not re.match(r"\s*(\[\[\w+\]\]\s*)?([{;]|(if|for|while|return)\b)", code[end + 1:end + 200]):
            yield end + 1


def check(path: str, text: str) -> Iterator[str]:
    code = files.code_only(text)
    begins = [*(found.end() for found in RETURN.finditer(code)), *bodies_without_braces(code)]
    problems = [(at, "a comma operator: write one statement for each effect")
                for at in begins if has_comma_operator(code, at)]
    problems += [(found.start(), "`? void(`: write if and else") for found in CHOICE_OF_EFFECTS.finditer(code)]
    problems += [(found.start(), "pass the error on with RETURN_IF_ERROR") for found in BY_HAND.finditer(code)]
    for at, why in sorted(problems):
        yield f"{path}:{code.count(chr(10), 0, at) + 1}: {why}"
