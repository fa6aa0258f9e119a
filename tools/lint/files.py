"""What the checks share: our files, their includes, C++ without comments and strings."""
import functools
import hashlib
import os
import re
import subprocess

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
CACHE = os.environ.get("COBNUT_CACHE", os.path.expanduser("~/.cache/cobnut"))  # all clones share it
INCLUDE = re.compile(r'^\s*#\s*include\s+([<"])([^>"]+)[>"]', re.MULTILINE)
# Whatever opens first wins, so that a quote in a comment or // in a string is not misread.
TOKENS = re.compile(
    r'//[^\n]*|/\*.*?\*/|R"(?P<mark>[^()\\\s]{0,16})\(.*?\)(?P=mark)"|"(?:\\.|[^"\\\n])*"'
    r"|(?<![0-9a-fA-F])'(?:\\.|[^'\\\n])+'", re.DOTALL)


def library_flag() -> str:
    """Makes clang use the C++ library of g++, because the system's own may lack much of C++23."""
    libgcc = subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True)
    return f"--gcc-install-dir={os.path.dirname(libgcc)}"


def ours(*patterns):
    """Tracked and new files below ROOT that match the git patterns, sorted."""
    run = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", "--"] + list(patterns),
                         cwd=ROOT, stdout=subprocess.PIPE, check=True, text=True)
    return sorted({path for path in run.stdout.splitlines()
                   if os.path.exists(os.path.join(ROOT, path))})


def without_line_comments(text: str) -> list[str]:
    """The words of C++ that a compiler or clang-tidy reads. NOLINT comments are among them."""
    return TOKENS.sub(lambda found: "" if found[0].startswith("//") and "NOLINT" not in found[0] else found[0],
                      text).split()


def has_same_code(path: str, commit: str) -> bool:
    old = subprocess.run(["git", "show", "--end-of-options", f"{commit}:{path}"], cwd=ROOT, capture_output=True,
                         check=False, text=True)
    return old.returncode == 0 and without_line_comments(old.stdout) == without_line_comments(read(path))


def to_lint(*patterns: str) -> list[str]:
    """Like `ours`. If LINT_SINCE names a commit that this clone has, only the files whose code differs."""
    since = os.environ.get("LINT_SINCE", "")
    command = ["git", "diff", "--name-only", "--no-renames", "--end-of-options", f"{since}^{{commit}}", "--"]
    diff = subprocess.run(command, cwd=ROOT, capture_output=True, check=False, text=True)
    changed = set(diff.stdout.splitlines())
    if not since or diff.returncode != 0 or ".clang-tidy" in changed:
        return list(ours(*patterns))
    tracked = subprocess.check_output(["git", "ls-files"], cwd=ROOT, text=True).splitlines()
    unchanged = set(tracked) - changed
    return [path for path in ours(*patterns) if path not in unchanged and not has_same_code(path, since)]


def jobs() -> int:
    """How many compilers may run at once."""
    return int(subprocess.run([os.path.join(ROOT, "tools/jobs")], stdout=subprocess.PIPE, check=True).stdout)


@functools.cache
def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


@functools.cache
def includes(text):
    """(line number, '<' or '"', path) of every include."""
    return [(text.count("\n", 0, found.start(1)) + 1, found.group(1), found.group(2))
            for found in INCLUDE.finditer(text)]


def code_only(text):
    """The text with comments and literals blanked out; lines stay where they are."""
    def blank(found):
        word = found.group(0)
        if word.startswith("/"):
            return re.sub(r"[^\n]", " ", word)
        return '"' + re.sub(r"[^\n]", " ", word[1:-1]) + '"'
    return TOKENS.sub(blank, text)


@functools.cache
def headers_of(path: str) -> list[str]:
    """Our headers that the file includes directly."""
    headers = []
    for _, _, name in includes(read(path)):
        for candidate in ("src/" + name, name, os.path.join(os.path.dirname(path), name)):
            if os.path.isfile(os.path.join(ROOT, candidate)):
                headers.append(os.path.normpath(candidate))
                break
    return headers


def closure(path, seen=None):
    """The file and all of our headers that it includes, directly or not."""
    seen = {} if seen is None else seen
    if path not in seen:
        seen[path] = read(path)
        for header in headers_of(path):
            closure(header, seen)
    return seen


def fingerprint(path: str, *settings: str) -> str:
    """Changes with the file, with our headers that it includes, and with the settings of a check."""
    texts = [text for name_and_text in sorted(closure(path).items()) for text in name_and_text]
    return hashlib.sha256("\0".join([*settings, *texts]).encode()).hexdigest()
