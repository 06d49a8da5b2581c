# SPDX-License-Identifier: Apache-2.0
"""Finds places in C++ headers where a small change alters behaviour, and writes all the changes into
the text at once, each switched on by its number (see switch.hpp).

It reads tokens and knows no types. It relies on the layout that clang-format gives our sources:
operators with two operands have white space on both sides, brackets of templates do not. What does
not compile all the same is dropped by run.py."""

import re
from bisect import bisect_right
from collections import Counter, namedtuple

TOKEN = re.compile(
    r"""(?P<space>\s+|//[^\n]*|/\*.*?\*/|^\#(?:[^\n]*\\\n)*[^\n]*)
    |(?P<string>(?:u8|[uUL])?"(?:[^"\\\n]|\\.)*"|(?:u8|[uUL])?'(?:[^'\\\n]|\\.)*')
    |(?P<number>\d(?:'?[\w.])*)
    |(?P<word>[A-Za-z_]\w*)
    |(?P<sign><=>|->\*|\.\.\.|<<=|>>=|::|->|\+\+|--|&&|\|\||[-+*/%&|^!=<>]=|<<|>>|.)""",
    re.VERBOSE | re.MULTILINE | re.DOTALL,
)
LEVEL = {
    "||": 0, "&&": 1, "|": 2, "^": 3, "&": 4, "==": 5, "!=": 5, "<": 6, ">": 6, "<=": 6, ">=": 6,
    "<=>": 7, "<<": 8, ">>": 8, "+": 9, "-": 9, "*": 10, "/": 10, "%": 10,
}  # fmt: skip
OTHER = {
    "<": "<=", "<=": "<", ">": ">=", ">=": ">", "==": "!=", "!=": "==", "&&": "||", "||": "&&",
    "+": "-", "-": "+", "*": "/", "/": "*", "%": "/", "<<": ">>", ">>": "<<", "&": "|", "|": "&",
}  # fmt: skip
FUNCTION = {
    "<": "std::less<>", "<=": "std::less_equal<>", ">": "std::greater<>",
    ">=": "std::greater_equal<>", "+": "std::plus<>", "-": "std::minus<>",
    "*": "std::multiplies<>", "/": "std::divides<>", "%": "std::modulus<>",
    "&": "std::bit_and<>", "|": "std::bit_or<>", "<<": "joinery_mutate::shift_left",
    ">>": "joinery_mutate::shift_right",
}  # fmt: skip
ASSIGN = {"=", "+=", "-=", "*=", "/=", "%=", "&=", "|=", "^=", "<<=", ">>="}
ENDS = ASSIGN | {";", ",", "?", ":"}
NO_EXPRESSION = {"return", "throw", "case", "else", "do", "co_return", "co_yield"}
DECLARES = {
    "using", "static_assert", "assert", "typedef", "template", "struct", "class", "union", "enum",
    "static", "constexpr", "const", "auto", "namespace", "extern", "friend", "throw", "goto", "asm",
}  # fmt: skip
COMPILE_TIME = {
    "static_assert", "assert", "decltype", "sizeof", "alignas", "alignof", "noexcept", "explicit",
}  # fmt: skip
UNTESTED = {"describe"}  # functions that make text for people

Change = namedtuple("Change", "file line code what key")


class Token:
    __slots__ = ("kind", "text", "start", "end", "before", "after", "mate", "block", "around")

    def __init__(self, kind, text, start, end, before):
        self.kind, self.text, self.start, self.end = kind, text, start, end
        self.before, self.after = before, False  # white space beside it
        self.mate = None  # the other bracket
        self.around = None  # the nearest bracket that is open here
        self.block = False  # a brace around statements or declarations

    def is_binary(self):
        return self.kind == "sign" and self.text in LEVEL and self.before and self.after


def tokens_of(text):
    made, space = [], True
    for found in TOKEN.finditer(text):
        if found.lastgroup == "space":
            space = True
            if made:
                made[-1].after = True
            continue
        pieces = [found.group()]
        if pieces[0] == ">>" and not space:  # two ends of templates
            pieces = [">", ">"]
        at = found.start()
        for piece in pieces:
            made.append(Token(found.lastgroup, piece, at, at + len(piece), space))
            at, space = at + len(piece), False
    return made


class Header:
    """One header: its tokens, and the changes found in it."""

    def __init__(self, file, text):
        self.file, self.text = file, text
        self.all = tokens_of(text)
        self.lines = [0] + [at.end() for at in re.finditer("\n", text)]
        self.same = Counter()
        self.found = []  # (Change, first token, last token, how to write it)
        self.fixed = [False] * len(self.all)  # known when compiled, or no code at all
        self.types = set()  # the braces of classes and namespaces
        self.pair_brackets()
        self.fix()
        self.functions()
        self.expressions()

    # Structure
    def pair_brackets(self):
        open_ones = []
        for at, token in enumerate(self.all):
            token.around = open_ones[-1] if open_ones else None
            if token.kind != "sign":
                continue
            named = at > 0 and self.all[at - 1].text == "operator"
            if token.text in ("(", "[", "{"):
                open_ones.append(at)
            elif token.text == "<" and not named and not token.is_binary():
                open_ones.append(at)
            elif token.text in (")", "]", "}") or (
                token.text == ">" and open_ones and self.all[open_ones[-1]].text == "<"
            ):
                if token.text != ">":
                    while self.all[open_ones[-1]].text == "<":
                        open_ones.pop()
                mate = open_ones.pop()
                self.all[mate].mate, token.mate = at, mate
        for at, token in enumerate(self.all):
            if token.text == "{" and token.before and at > 0:
                last = self.all[at - 1].text
                token.block = last not in ASSIGN | {",", "(", "{", "return"} or (
                    last == "{" and self.all[at - 1].block
                )
                self.all[token.mate].block = token.block

    def cover(self, first, last):
        for at in range(first, last + 1):
            self.fixed[at] = True

    def end_of(self, at, ends=(";",)):
        """The first of the ends from here on that no bracket of its own hides."""
        while at < len(self.all) and self.all[at].text not in ends:
            token = self.all[at]
            if token.text in (")", "]", "}"):
                return at
            at = token.mate + 1 if token.mate is not None and token.mate > at else at + 1
        return at

    def fix(self):
        for at, token in enumerate(self.all):
            after = self.all[at + 1] if at + 1 < len(self.all) else token
            if token.text == "<" and token.mate is not None:
                self.cover(at, token.mate)
            elif token.text in COMPILE_TIME and after.text == "(":
                self.cover(at, after.mate)
            elif token.text == "[" and after.text == "[":
                self.cover(at, token.mate)
            elif token.text in ("using", "concept", "typedef"):
                self.cover(at, self.end_of(at))
            elif token.text == "case":
                self.cover(at, self.end_of(at, (":",)))
            elif token.text == "enum":
                opening = self.end_of(at, ("{", "(", "=", ";"))
                if self.all[opening].text == "{":
                    self.cover(at, self.all[opening].mate)
            elif token.text == "requires":
                self.cover(at, self.end_of_clause(at))
            elif token.text == "constexpr":
                if self.all[at - 1].text == "if":
                    self.cover(at, after.mate)
                    continue
                stop = self.end_of(at, ("(", "=", "{", ";"))
                if self.all[stop].text in ("=", "{") and self.all[stop - 1].text != "operator":
                    self.cover(at, self.end_of(stop))
            elif token.text == "=" and self.all[at - 1].text in (")", "const", "override"):
                self.cover(at, at + 1)  # = 0, = default

    def end_of_clause(self, at):
        """The last token of a constraint, which has lines of its own."""
        while True:
            token = self.all[at]
            at = token.mate if token.mate is not None and token.mate > at else at
            gap = self.text[self.all[at].end : self.all[at + 1].start]
            if "\n" in gap and not self.all[at].is_binary():
                return at
            at += 1

    def range_around(self, at, level):
        """The operands of an operator: first and last token."""
        first = at - 1
        while first >= 0:
            token = self.all[first]
            if token.mate is not None and token.mate < first and not token.block:
                first = token.mate - 1
            elif token.mate is not None or token.text in ENDS or token.text in NO_EXPRESSION:
                break
            elif token.is_binary() and LEVEL[token.text] < level:
                break
            else:
                first -= 1
        last = at + 1
        while last < len(self.all):
            token = self.all[last]
            if token.mate is not None and token.mate > last:
                last = token.mate + 1
            elif token.mate is not None or token.text in ENDS:
                break
            elif token.is_binary() and LEVEL[token.text] <= level:
                break
            else:
                last += 1
        return first + 1, last - 1

    def is_comparison(self, first, last):
        """Whether == or != is what is done last: changing that is the same as denying all."""
        weakest = 99
        at = first
        while at <= last:
            token = self.all[at]
            if token.is_binary():
                weakest = min(weakest, LEVEL[token.text])
            at = token.mate + 1 if token.mate is not None and token.mate > at else at + 1
        return weakest == LEVEL["=="]

    # Changes
    def says(self, first, last, limit=70):
        said = " ".join(self.text[self.all[first].start : self.all[last].end].split())
        return said if len(said) <= limit else said[: limit - 3] + "..."

    def add(self, at, first, last, what, write):
        """`write` makes of a number the text before and after the tokens first to last, and those
        that replace single tokens."""
        line = bisect_right(self.lines, self.all[at].start)
        end = self.lines[line] if line < len(self.lines) else len(self.text)
        code = " ".join(self.text[self.lines[line - 1] : end].split())
        self.same[code, what] += 1
        if self.same[code, what] > 1:
            what += f" ({self.same[code, what]})"
        key = f"{self.file}: {what}\n    {code}"
        self.found.append((Change(self.file, line, code, what, key), first, last, write))

    def deny(self, first, last):
        if first > last or self.fixed[first] or self.is_comparison(first, last):
            return
        if last == first and self.all[first].text in ("true", "false"):
            return
        self.add(
            first, first, last, f"`{self.says(first, last)}` is denied",
            lambda n: ([(first, last, f"(joinery_mutate::on({n}) != static_cast<bool>(", "))")], {}),
        )  # fmt: skip

    def expressions(self):
        for at, token in enumerate(self.all):
            if self.fixed[at] or at == 0:
                continue
            last, after = self.all[at - 1], self.all[min(at + 1, len(self.all) - 1)]
            if token.text in ("0", "false") and self.is_member(at):
                continue  # most are written before they are read
            if token.kind == "number":
                self.add(
                    at, at, at, f"`{token.text}` becomes another number",
                    lambda n, at=at: ([(at, at, f"joinery_mutate::constant({n}, ", ")")], {}),
                )  # fmt: skip
            elif token.text in ("true", "false"):
                other = "false" if token.text == "true" else "true"
                self.add(
                    at, at, at, f"`{token.text}` becomes `{other}`",
                    lambda n, at=at: ([(at, at, f"(joinery_mutate::on({n}) != ", ")")], {}),
                )  # fmt: skip
            elif token.text in ("min", "max") and last.text == "::" and after.text in ("(", "<"):
                if self.all[at - 2].text == "std":
                    other = "max" if token.text == "min" else "min"
                    self.add(
                        at, at - 2, at, f"`std::{token.text}` becomes `std::{other}`",
                        lambda n, at=at: ([], {at - 2: f"joinery_mutate::bound<{n}>"}),
                    )  # fmt: skip
            elif token.text == "?":
                self.deny(self.range_around(at, -1)[0], at - 1)
            elif token.is_binary() and token.text in OTHER:
                if "..." not in (last.text, after.text) and last.text != "operator":
                    self.operator(at, token.text)

    def is_member(self, at):
        """Whether this initialises a member of a class."""
        around = self.all[at].around
        if around is not None and self.all[around].text == "{" and not self.all[around].block:
            around = self.all[around].around
        return around in self.types

    def operator(self, at, sign):
        first, last = self.range_around(at, LEVEL[sign])
        if first >= at or last <= at:
            return
        if sign in ("==", "!="):
            write = lambda n: ([(first, last, f"(joinery_mutate::on({n}) != (", "))")], {})
        elif sign in ("&&", "||"):
            # a || b is !(!a && !b), and the right side is still looked at only if need be.
            def write(n):
                on = f"joinery_mutate::on({n}) != "
                side = f"({on}static_cast<bool>("
                return (
                    [(first, last, f"({on}(", "))"), (first, at - 1, side, "))"),
                     (at + 1, last, side, "))")], {},
                )  # fmt: skip
        else:
            call = f"joinery_mutate::either<{FUNCTION[sign]}, {FUNCTION[OTHER[sign]]}>"
            write = lambda n: ([(first, last, f"{call}({n}, ", ")")], {at: ","})
        left, right = self.says(first, at - 1, 999), self.says(at + 1, last, 30)
        left = left if len(left) <= 30 else "..." + left[-27:]
        self.add(at, first, last, f"`{left} {sign} {right}` becomes `{OTHER[sign]}`", write)

    def functions(self):
        """All that has statements: functions in classes and namespaces, and lambdas."""
        inside = []  # what each open block is
        for at, token in enumerate(self.all):
            if token.text == "}" and token.block:
                inside.pop()
            if token.text != "{" or not token.block:
                continue
            start = self.lambda_before(at)
            if start is not None:
                inside.append("code")
                self.body(at, "lambda", "")
            elif inside and inside[-1] == "code":
                inside.append("code")
            else:
                head = self.head_before(at)
                words = {self.all[i].text for i in head}
                if words & {"namespace", "class", "struct", "union", "enum"} and "(" not in words:
                    inside.append("types")
                    self.types.add(at)
                    continue
                inside.append("code")
                name, result = self.signature(head)
                if name not in UNTESTED:
                    self.body(at, name, result)

    def lambda_before(self, at):
        at -= 1
        while self.all[at].kind == "word" or self.all[at].text in ("->", "::", "&", "*", ">"):
            if self.all[at].text in ("else", "do", "try"):
                return None
            at = self.all[at].mate - 1 if self.all[at].text == ">" else at - 1
        if self.all[at].text == ")":
            at = self.all[at].mate - 1
        if self.all[at].text == "]" and self.all[self.all[at].mate - 1].kind != "word":
            return self.all[at].mate
        return None

    def head_before(self, at):
        """The tokens of a declaration that stand in no bracket, up to the opening brace."""
        head = []
        at -= 1
        while at >= 0:
            token = self.all[at]
            if token.text == ";" or token.block or token.text == "{":
                break
            if token.text == ":" and self.all[at - 1].text in ("public", "private", "protected"):
                break
            if token.mate is not None and token.mate < at:
                if token.text == ")":
                    head.append(token.mate)
                at = token.mate - 1
            else:
                head.append(at)
                at -= 1
        return head[::-1]

    def signature(self, head):
        """Name and result of a function; the result is empty if it is none that can be made."""
        for place, at in enumerate(head):
            if self.all[at].text == "(" and self.all[at - 1].text not in COMPILE_TIME | {"requires"}:
                name = self.all[at - 1].text
                words = [self.all[i].text for i in head[: place - 1]]
                if "operator" in words or not words:
                    return name, ""
                if words[-1] in ("&", "::", "~") or "auto" in words:
                    return name, ""
                plain = set(words) - {"static", "constexpr", "inline", "friend", "virtual", "explicit"}
                return name, words[-1] if plain - {"template"} and words[-1] != "(" else ""
        return "", ""

    def body(self, opening, name, result):
        closing = self.all[opening].mate
        if result == "void" and opening + 1 < closing and self.end_of(opening + 1) + 1 < closing:
            self.add(
                opening, opening + 1, closing - 1, f"`{name}` does nothing",
                lambda n: ([(opening + 1, closing - 1, f"if (joinery_mutate::on({n})) return; ", "")], {}),
            )  # fmt: skip
        at = opening + 1
        while at < closing:
            at = self.statement(at, result)

    def statement(self, at, result):
        """Finds the changes of one statement; returns where the next begins."""
        token = self.all[at]
        if token.text == "{":
            inner = at + 1
            while inner < token.mate:
                inner = self.statement(inner, result)
            return token.mate + 1
        if token.text in ("if", "for", "while", "switch", "catch"):
            opening = at + 1 if self.all[at + 1].text == "(" else at + 2
            closing = self.all[opening].mate
            if token.text in ("if", "while") and opening == at + 1:
                self.condition(opening + 1, closing - 1)
            if self.all[closing + 1].text == ";":  # of do
                return closing + 2
            return self.statement(closing + 1, result)
        if token.text in ("else", "do", "try"):
            return self.statement(at + 1, result)
        if token.text in ("case", "default"):
            return self.end_of(at, (":",)) + 1
        if token.text == ";":
            return at + 1
        end = self.end_of(at)
        if not self.fixed[at]:
            self.simple_statement(at, end, result)
        return end + 1

    def condition(self, first, last):
        at = first
        while at <= last:
            token = self.all[at]
            if token.text == ";":
                first = at + 1
            if token.text == "=":
                following = self.end_of(at)
                if following > last:
                    return  # it declares what it asks for
            at = token.mate + 1 if token.mate is not None and token.mate > at else at + 1
        self.deny(first, last)

    def simple_statement(self, at, end, result):
        said = self.says(at, end - 1) if end > at else ""
        left_out = f"`{said}` is left out"
        first = self.all[at].text
        if first in ("break", "continue") or (first == "return" and end == at + 1):
            self.leave_out(at, end, left_out)
        elif first == "return":
            self.result(at, end, result, said)
        elif self.is_expression(at, end):
            self.leave_out(at, end, left_out)

    def leave_out(self, at, end, what):
        self.add(
            at, at, end, what,
            lambda n: ([(at, end, f"{{ if (!joinery_mutate::on({n})) {{ ", " } }")], {}),
        )  # fmt: skip

    def result(self, at, end, result, said):
        if result == "void":
            self.add(
                at, at, end, f"`{said}` only returns",
                lambda n: ([(at, end, f"{{ if (joinery_mutate::on({n})) return; ", " }")], {}),
            )  # fmt: skip
        elif result == "bool":
            self.deny(at + 1, end - 1)
        elif result and self.all[at + 1].kind != "number" and self.all[end - 1].text != "{":
            if self.says(at + 1, end - 1) in ("{}", "nullptr", "std::nullopt", result + "{}"):
                return
            self.add(
                at, at, end, f"`{said}` returns an empty value",
                lambda n: ([(at, end, f"{{ if (joinery_mutate::on({n})) return {{}}; ", " }")], {}),
            )  # fmt: skip

    def is_expression(self, at, end):
        """Neither a declaration nor something else."""
        if self.all[at].text in DECLARES or self.all[at + 1].text == "void":
            return False
        named = False  # a type could end here
        while at < end:
            token = self.all[at]
            if token.text in ASSIGN or token.text in ("(", "++", "--", "<<"):
                return True
            if token.kind == "word" and named:
                return False
            if token.kind == "word" or token.text in ("&", "*", "&&") and not token.before:
                named = True
            elif token.text == "<" and token.mate is not None:
                at, named = token.mate, True
            elif token.text == "[":
                at, named = token.mate, False
            elif token.text == "{":
                return False
            else:
                named = False
            at += 1
        return False

    # Text
    def written(self, numbers):
        """The text with the changes that have a number, by key."""
        before, after = [[] for _ in self.all], [[] for _ in self.all]
        instead = {}
        parts = []
        for change, _, _, write in self.found:
            number = numbers.get(change.key)
            if number is None:
                continue
            around, single = write(number)
            parts += around
            instead.update(single)
        # What is around more comes first, and ends last; a comma needs its call next to it.
        parts.sort(key=lambda part: (part[0] - part[1], "either" in part[2]))
        for first, last, opening, closing in parts:
            before[first].append(opening)
            after[last].append(closing)
        made, done = [], 0
        for at, token in enumerate(self.all):
            if not before[at] and not after[at] and at not in instead:
                continue
            made.append(self.text[done : token.start])
            made += before[at]
            made.append(instead.get(at, token.text))
            made += reversed(after[at])
            done = token.end
        made.append(self.text[done:])
        return "".join(made)
