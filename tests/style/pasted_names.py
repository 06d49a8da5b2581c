# SPDX-License-Identifier: Apache-2.0
"""A page's C++ block declares each name that it shares with the C library.

Usage: pasted_names.py COMPILER [PAGE...]

A block may take a name from its fixture, from an earlier block, or from the page's prose. If the
C library has that name too, such as random or send, the block can still compile after a reader has
pasted it, but calls the wrong function. So the block must declare such a name, or use another.
A block that means the C library includes the header, or writes std::time or ::close.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

# The headers of C and POSIX. Without grp.h: its struct group cannot pass for a block's variable.
HEADERS = """
    aio arpa/inet ctype dirent dlfcn err errno error fcntl fenv fnmatch ftw glob iconv inttypes
    langinfo libgen libintl locale math monetary mqueue net/if netdb netinet/in netinet/tcp nl_types
    poll pthread pwd regex sched search semaphore setjmp signal spawn stdio stdlib string strings
    sys/file sys/ioctl sys/ipc sys/mman sys/msg sys/random sys/resource sys/select sys/sem sys/shm
    sys/socket sys/stat sys/statvfs sys/time sys/times sys/uio sys/un sys/utsname sys/wait syslog
    termios time uchar unistd utime utmpx wchar wctype wordexp
""".split()

FENCED = re.compile(r"^ *```(\S*)\n(.*?)^ *```", re.MULTILINE | re.DOTALL)
INDENTED = re.compile(r"(?<=\n\n)(?: {4}.*\n+)+")
STATEMENT = re.compile(r"([)}]| = .*);( +//.*)?$", re.MULTILINE)

COMMENT = r"//[^\n]*|/\*.*?\*/"
DIRECTIVE = r"^ *#[^\n]*"
LITERAL = r"""R"\(.*?\)"|"(?:\\.|[^"\n])*"|'(?:\\.|[^'\n])'"""
FIELDS = r"BOOST_HANA_\w+\(.*?\);"
IGNORED = re.compile("|".join((COMMENT, DIRECTIVE, LITERAL, FIELDS)), re.MULTILINE | re.DOTALL)

# Punctuation, or a name that is no member, is not qualified, and has no template arguments.
TOKEN = re.compile(r"[(){};]|(?<![\w.])(?<!->)(?<!::)[A-Za-z_]\w*\b(?!<)")

# What precedes a name that is being declared. The pages write `T& name`, but `a & b`.
AFTER_TYPE = re.compile(r"[\w)]>+[&*]* +$|\w[&*]* +$|\bauto&* \[[\w, ]*$")
AFTER_KEYWORD = re.compile(r"\b(case|co_await|co_return|const|do|else|new|return|sizeof|throw) +$")


@dataclass
class Scope:
    """What is between a pair of braces or parentheses."""

    names: set[str] = field(default_factory=set)
    parameters: set[str] = field(default_factory=set)  # of the current function, lambda or loop


def blank(found: re.Match[str]) -> str:
    """Spaces in place of a match, so that offsets and line numbers stay."""
    return re.sub(r".", " ", found.group())


def blocks(text: str) -> Iterator[tuple[int, str]]:
    """The offset and the code of each block: those marked as C++, and indented statements."""
    for found in FENCED.finditer(text):
        if found.group(1) in ("cpp", "c++"):
            yield found.start(2), found.group(2)
    for found in INDENTED.finditer(FENCED.sub(blank, text)):
        if STATEMENT.search(found.group()):
            yield found.start(), found.group()


def undeclared(block: str) -> Iterator[tuple[int, str]]:
    """The offset and the name of each unqualified use that has no declaration in scope."""
    code = IGNORED.sub(blank, block)
    scopes = [Scope()]
    for found in TOKEN.finditer(code):
        token = found.group()
        before = code[: found.start()].rpartition("\n")[2]
        if token in ("(", "{"):
            scopes.append(Scope())
        elif token in (")", "}"):
            closed = scopes.pop() if len(scopes) > 1 else Scope()
            if token == ")":
                scopes[-1].parameters |= closed.names
            elif code.startswith("\n", found.end()):
                scopes[-1].parameters.clear()
        elif token == ";":
            scopes[-1].parameters.clear()
        elif AFTER_TYPE.search(before) and not AFTER_KEYWORD.search(before):
            scopes[-1].names.add(token)
        elif not any(token in scope.names | scope.parameters for scope in scopes):
            yield found.start(), token


def declared_by(compiler: str, names: set[str], headers: list[str]) -> set[str]:
    """The names for which `using ::name;` compiles after those headers."""

    def run(source: str, *options: str) -> subprocess.CompletedProcess[str]:
        command = [compiler, "-std=c++23", "-D_GNU_SOURCE", *options, "-xc++", "-"]
        return subprocess.run(command, input=source, capture_output=True, text=True)

    includes = "".join(
        f"#if __has_include(<{name}.h>)\n#include <{name}.h>\n#endif\n" for name in headers
    )
    candidates = names & set(re.findall(r"\w+", run(includes, "-E", "-P").stdout))
    probes = "".join(
        f'#undef {name}\n#line 1 "probe {name}"\nnamespace probes {{ using ::{name}; }}\n'
        for name in sorted(candidates)
    )
    no_limit = "-ferror-limit=0" if "__clang__" in run("", "-E", "-dM").stdout else "-fmax-errors=0"
    errors = run(includes + probes, "-fsyntax-only", no_limit).stderr
    return candidates - set(re.findall(r"^probe (\w+):.* error: ", errors, re.MULTILINE))


def borrowed(compiler: str, text: str) -> set[tuple[int, str]]:
    """The line and the name of each use that neither its block nor that block's headers declare."""
    uses = set()
    for start, block in blocks(text):
        found = list(undeclared(block))
        headers = [name for name in HEADERS if f"#include <{name}.h>" in block]
        meant = declared_by(compiler, {name for _, name in found}, headers) if headers else set()
        for offset, name in found:
            if name not in meant:
                uses.add((text.count("\n", 0, start + offset) + 1, name))
    return uses


def check_the_check(compiler: str) -> None:
    def borrows_send(code: str) -> bool:
        return any(name == "send" for _, name in borrowed(compiler, f"```cpp\n{code}\n```"))

    for code in (
        "if (a && send(b)) {}",
        "return send(b);",
        "in >> send;",
        "f([](auto send) { send(); }); send();",
        "void f(int send) {}\nint a = send;",
        "int send;\n```\n```cpp\nsend = 1;",
        "```\n\n    send(b);\n\n```cpp",
        "#include <time.h>\nsend(b);",
    ):
        assert borrows_send(code), code
    for code in (
        "const auto send = f; send();",
        "for (auto& [a, send] : b) send();",
        "void f(std::function<void()> send) { send(); }",
        'a.send(); b->send(); ::send("send"); // send',
        "#include <sys/socket.h>\nsend(b);",
    ):
        assert not borrows_send(code), code

    theirs = set("clock index link log random read remove send stat sync time y1".split())
    assert declared_by(compiler, theirs | {"int", "post", "std", "tv_sec"}, HEADERS) == theirs


def main() -> str | None:
    compiler, *named = sys.argv[1:]
    check_the_check(compiler)
    pages = [Path(name) for name in named] or [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")]
    uses = sorted(
        (page, line, name)
        for page in pages
        for line, name in borrowed(compiler, page.read_text("utf-8"))
    )
    taken = declared_by(compiler, {name for _, _, name in uses}, HEADERS)
    wrong = [
        f"{page}:{line}: pasted, `{name}` is the C library's. Declare it in the block, or rename it"
        for page, line, name in uses
        if name in taken
    ]
    return "\n".join(wrong) or None


if __name__ == "__main__":
    sys.exit(main())
