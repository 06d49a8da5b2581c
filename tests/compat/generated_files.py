# SPDX-License-Identifier: Apache-2.0
"""The input of readers.py. Each format yields the lines of one file, without their ends.

A line comes with the name of the change that may affect it, or None. A file's head passes its
name on to all rows.
"""

import json

NGINX_FIRST = "a request time before a number with a unit"
TRAEFIK = "a line of Traefik"
STRAY_QUOTE = "a number before a stray quote"
DIRECTIVES = "a blank line or the names among the directives"
DOUBTFUL_POINT = "a point that need not be the decimal mark"
UNKNOWN_ESCAPE = "an unknown escape"

# What each value of job_rules may change in a record that the value before it accepts.
CHANGES = {
    "v0_6": {NGINX_FIRST, TRAEFIK, STRAY_QUOTE, DIRECTIVES},
    "v1_0": {DOUBTFUL_POINT, UNKNOWN_ESCAPE},
}

CLIENTS = ["203.0.113.7", "::1", "2001:db8:85a3:8d3:1319:8a2e:370:7348", "host.example", "unix:"]
USERS = ["-", "-", "-", "-", "anna", "a b", "a [b] c", '""']
PATHS = ["/", "/a/b.png", "/s?q=a+b&p=2", "/a b", "/a?", "/\\x22", '/\\"a\\"', "*", "/ü", "/a%20b"]
AGENTS = ["-", "curl/8.4.0", "Mozilla/5.0 (X11; Linux x86_64) Firefox/120.0", "", 'a \\"b\\" 5s']
ODD = ['"', '\\"', "\\", " ", "  ", "\t", "[", "]", '] "', ",", ";", "#", "-", "0", "\0", "é", ":"]


def damaged(line, chance):
    """Most lines stay as they are."""
    if chance.random() < 0.8:
        return line
    at = chance.randrange(len(line) + 1)
    return chance.choice(
        [
            line[:at],
            line[:at] + line[at + 1 :],
            line[:at] + chance.choice(ODD) + line[at:],
            line[:at] + chance.choice(ODD) + line[at + 1 :],
            line[:at] + line,
            chance.choice(["", " ", "\ufeff", "# "]) + line + chance.choice(["", " ", "\t"]),
        ]
    )


def local_time(chance):
    usual = f"{chance.randint(1, 31):02}/{chance.choice(['Feb', 'Nov'])}/2023:12:00:07 +0100"
    others = ["2023-11-14T12:00:00.123456", "Tue Nov 14 12:00:00.000000 2023", "1700000000"]
    return usual if chance.random() < 0.9 else chance.choice(others)


def request(chance):
    method = chance.choice(["GET", "GET", "POST", "MKCALENDAR", "A" * 17])
    protocol = chance.choice([" HTTP/1.1", " HTTP/1.1", " HTTP/2.0", " HTTP/3", " RTSP/1.0", ""])
    usual = f"{method} {chance.choice(PATHS)}{protocol}"
    return usual if chance.random() < 0.9 else chance.choice(["-", "", "\\x16\\x03\\x01"])


def access(chance):
    tails = ["", "", "", ' "-"', ' "10.0.0.1, ::1"', ' "TLSv1.3"', " 1234", " 0.250", " 2ms"]
    tails += [" 0.250 0.125", " 30s 0.250", ' rt=0.250 uct="0.001" ua="a b"', " 1700000000.123"]
    tails += [' 0.250 q="a\\"b"', ' "10.0.0.9" 512 "-" "-" 5ms']
    tails = [(each, None) for each in tails]
    tails += [(" 0.250 30s", NGINX_FIRST), (' 7 "shop@file" "http://10.0.0.2:80" 3ms', TRAEFIK)]
    tails += [(' 7 "-" "-" 0ms', TRAEFIK), (' Build 5s (x)"', STRAY_QUOTE)]
    while True:
        site = chance.choice(["", "", "", "shop.example:443 ", "shop.example "])
        size = chance.choice(["-", "0", "512", "512", "123456789012345"])
        line = f"{site}{chance.choice(CLIENTS)} - {chance.choice(USERS)} [{local_time(chance)}] "
        line += f'"{request(chance)}" {chance.choice([200, 404])} {size}'
        tail, change = chance.choice(tails)
        if chance.random() < 0.9:
            line += f' "{chance.choice(["-", "https://a.example/"])}" "{chance.choice(AGENTS)}"'
        whole = line + tail
        line = damaged(whole, chance)
        if line != whole and line.count('"') != whole.count('"'):
            change = change or STRAY_QUOTE
        yield line, change


LOG_FORMAT = (
    "$remote_addr:$remote_port $remote_user [$time_local] $request_method $uri $server_protocol "
    '$status|$http_host|"$http_user_agent" $request_time'
)


def custom(chance):
    while True:
        line = f"{chance.choice(CLIENTS)}:443 {chance.choice(USERS)} [{local_time(chance)}] "
        line += f"{request(chance)} 200|{chance.choice(['a.example', 'a b', '-'])}|"
        line += f'"{chance.choice(AGENTS)}" {chance.choice(["0.250", "-", "2ms"])}'
        yield damaged(line, chance), None


def rows(chance, separator, values, change=None):
    while True:
        row = separator.join(chance.choice(values) for _ in range(3))
        yield (
            damaged(chance.choice([row] * 20 + ["", "# a comment", "#general,1,2"]), chance),
            change,
        )


def csv(chance):
    separator = chance.choice(",,;\t|")
    titles = [
        [],
        [],
        [],
        ["Sales"],
        ["Exported,2026-04-03", ""],
        ["# by hand"],
        ["sep=" + separator],
    ]
    header = separator.join(chance.choice([["day", "shop", "price"], ["#id", "a", "a"]]))
    yield from ((line, None) for line in [*chance.choice(titles), header])
    values = [
        "12",
        "12.5",
        '"12,5"',
        "1.234",
        "2026-04-03",
        "tea",
        "",
        " a ",
        '"a ""b"""',
        '"a\nb"',
    ]
    yield from rows(chance, separator, values, None if separator == "," else DOUBTFUL_POINT)


def w3c(chance):
    separator = chance.choice("   \t,")
    names = separator.join(["date", "cs-uri-query", "sc-status"])
    software, fields = "#Software: Web Server", "#Fields: " + names
    head, change = chance.choice(
        [
            ([software, "#Version: 1.0", fields], None),
            ([software, "", fields, "#Remark: x"], None),
            ([fields], None),
            ([names, "#general"], None),
            ([software, "  ", fields], DIRECTIVES),
            ([names, software, fields], DIRECTIVES),
        ]
    )
    yield from ((line, change) for line in head)
    values = ["2026-04-03", "200", "-", "a+b", '"a b"', '"red+shoes"&p=2', '"Mozilla', " 1.234"]
    yield from rows(chance, separator, values, change)


def json_lines(chance):
    values = [1, -0.25, 1e300, "a", "Zürich", 'a"b\n', True, None, [1, {"b": []}], float("nan")]
    raw = [r'"C:\Users\new"', r'"\x22"', r'"\ud83d"', "000", "-"]
    while True:
        members = [f'"{name}":{json.dumps(chance.choice(values))}' for name in ("at", "n")]
        members.append('"p":' + chance.choice([*raw, *["7"] * 20]))
        line = damaged("{" + ",".join(members) + "}", chance)
        yield line, UNKNOWN_ESCAPE if "\\" in line else None


def lines(chance):
    while True:
        parts = [chance.choice(["annabella", "bert", "12", "é"]) for _ in range(3)]
        zeros = ["\0" * chance.randint(1, 9) if chance.random() < 0.03 else "" for _ in parts]
        yield damaged(" ".join(a + b for a, b in zip(zeros, parts, strict=True)), chance), None


# name: the generator, and the format and option of read_files.cpp
FORMATS = {
    "lines": (lines, "lines", ""),
    "CSV": (csv, "csv", ""),
    "CSV with comments": (csv, "csv", "#"),
    "W3C logs": (w3c, "csv", ""),
    "JSON Lines": (json_lines, "json", ""),
    "access logs": (access, "access", ""),
    "a log_format": (custom, "access", LOG_FORMAT),
}
