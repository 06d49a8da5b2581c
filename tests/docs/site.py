# SPDX-License-Identifier: Apache-2.0
"""Builds the site: site.py SCRIPT FOLDER

Every link leads to a page and a place that are there, nothing is loaded from elsewhere, and the
search has an index that works without a server.
"""
import html.parser
import pathlib
import re
import shutil
import subprocess
import sys
import urllib.parse

script, folder = sys.argv[1], pathlib.Path(sys.argv[2])
wrong = []


class page(html.parser.HTMLParser):
    def __init__(self, text):
        super().__init__()
        self.ids, self.links, self.loads = set(), [], []
        self.feed(text)

    def handle_starttag(self, tag, attributes):
        given = dict(attributes)
        self.ids.add(given.get("id"))
        if tag == "a" and "href" in given:
            self.links.append(given["href"])
        elif tag == "link" and given.get("rel") in ("index", "search", "next", "prev"):
            self.links.append(given["href"])
        else:
            self.loads += [given[name] for name in ("src", "href") if given.get(name)]


def is_elsewhere(address):
    return re.match(r"([a-z]+:)?//", address) is not None


shutil.rmtree(folder, ignore_errors=True)
ran = subprocess.run([script, folder], capture_output=True, text=True)
if ran.returncode != 0 or "WARNING" in ran.stderr:
    wrong.append(ran.stderr)

pages = {path.resolve(): page(path.read_text()) for path in folder.rglob("*.html")}
for path, read in pages.items():
    for address in read.links + read.loads:
        if is_elsewhere(address) or address.startswith("mailto:"):
            if address in read.loads:
                wrong.append(f"{path} loads {address}")
            continue
        where, _, place = urllib.parse.unquote(address).partition("#")
        target = (path.parent / where.partition("?")[0]).resolve() if where else path
        if not target.exists():
            wrong.append(f"{path} links {address}, which is not there")
        elif place and target in pages and place not in pages[target].ids:
            wrong.append(f"{path} links {address}, a place that is not there")
for path in folder.rglob("*.css"):
    for address in re.findall(r"(?:url\(|@import )[\"']?([^\"')]+)", path.read_text()):
        if is_elsewhere(address):
            wrong.append(f"{path} loads {address}")
for header, inherited in (("text", "parts"), ("list", "for_each"), ("max_register", "assign")):
    if inherited not in (folder / f"reference/crdt/{header}.hpp.html").read_text():
        wrong.append(f"the page of {header} lacks the inherited {inherited}")
if len(pages) < 100 or "Search.setIndex" not in (folder / "searchindex.js").read_text():
    wrong.append(f"{len(pages)} pages, or no index")
sys.exit("\n".join(wrong) or 0)
