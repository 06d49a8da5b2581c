# SPDX-License-Identifier: Apache-2.0
"""Outside extras/, a header uses an extension of the compiler only under a guard.

Attributes need none, since a compiler ignores those that it does not know.
"""

import re
import sys
from pathlib import Path

INCLUDE = Path(__file__).resolve().parents[2] / "include"

# What counts as an extension, and the macro whose guard allows it.
EXTENSIONS = [
    (
        r"__builtin_\w+|__asm\w*|\basm\b *(volatile)? *\(|__attribute__|__restrict\w*"
        r"|__PRETTY_FUNCTION__|__typeof\w*|gnu::vector_size|# *pragma +GCC",
        r"JOINERY_GNU_BUILTINS",
    ),
    (r"__u?int128\w*|__extension__", r"__SIZEOF_INT128__"),
    (r"\b_mm\d*_\w+|\b__m\d+\w*", r"JOINERY_GNU_BUILTINS|__SSE2__"),
]


def requires(condition, macro):
    """Whether a condition of #if can hold only with that macro."""
    terms = (term.strip() for term in condition.split("&&"))
    plain = rf"(defined *\(? *)?({macro}) *\)?"
    return "||" not in condition and any(re.fullmatch(plain, term) for term in terms)


def unguarded(text):
    """The line number and the name of each extension outside its guard."""
    conditions = []
    for number, line in enumerate(text.splitlines(), 1):
        code = line.split("//")[0].strip()
        branch = re.match(r"# *(ifndef|ifdef|if|elif|else|endif)\b(.*)", code)
        if branch:
            word, condition = branch.groups()
            if word in ("elif", "else", "endif"):
                conditions.pop()
            if word != "endif":
                conditions.append("" if word == "ifndef" else condition)
            continue
        for pattern, macro in EXTENSIONS:
            found = re.search(pattern, code)
            if found and not any(requires(each, macro) for each in conditions):
                yield number, found.group()


def check_the_check():
    call = "__builtin_trap();"
    assert not list(unguarded(f"#if JOINERY_GNU_BUILTINS && A\n#if B\n#else\n{call}"))
    for before in (
        "",
        "#if !JOINERY_GNU_BUILTINS",
        "#if JOINERY_GNU_BUILTINS || A",
        "#if JOINERY_GNU_BUILTINS\n#else",
        "#if JOINERY_GNU_BUILTINS\n#endif",
    ):
        assert list(unguarded(f"{before}\n{call}")), before


def main():
    check_the_check()
    headers = [path for path in sorted(INCLUDE.rglob("*.[hi]pp")) if not path.is_symlink()]
    assert headers
    wrong = [
        f"{path.relative_to(INCLUDE)}:{number}: {name} has no guard, "
        "see containers/detail/builtins.hpp"
        for path in headers
        if path.relative_to(INCLUDE).parts[0] not in ("extras", "joinery")
        for number, name in unguarded(path.read_text(encoding="utf-8"))
    ]
    sys.exit("\n".join(wrong) or None)


if __name__ == "__main__":
    main()
