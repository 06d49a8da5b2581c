# SPDX-License-Identifier: Apache-2.0
"""Builds the site: site.py SCRIPT FOLDER

Every link leads to a page and a place that are there, nothing is loaded from elsewhere, and the
search has an index that works without a server. The reference shows what a user calls, with its
text, and it and the manual link each other.
"""
import html.parser
import pathlib
import re
import shutil
import subprocess
import sys
import urllib.parse

script, folder = sys.argv[1], pathlib.Path(sys.argv[2])
root = pathlib.Path(__file__).resolve().parents[2]
wrong = []


class page(html.parser.HTMLParser):
    def __init__(self, text):
        super().__init__()
        self.ids, self.links, self.loads = set(), [], []
        self.text, self.blocks, self.in_block = "", [], False
        self.feed(text)

    def handle_starttag(self, tag, attributes):
        given = dict(attributes)
        self.ids.add(given.get("id"))
        if tag == "pre":
            self.in_block = True
            self.blocks.append("")
        if tag == "a" and "href" in given:
            self.links.append(given["href"])
        elif tag == "link" and given.get("rel") in ("index", "search", "next", "prev"):
            self.links.append(given["href"])
        else:
            self.loads += [given[name] for name in ("src", "href") if given.get(name)]

    def handle_endtag(self, tag):
        self.in_block &= tag != "pre"

    def handle_data(self, data):
        self.text += data
        if self.in_block:
            self.blocks[-1] += data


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


def built(name):
    return pages.get((folder / f"{name}.html").resolve(), page(""))


def reference(header):
    return built(f"reference/{header}.hpp")


def links_to(read, name):
    return any(link.partition("#")[0].endswith(f"{name}.html") for link in read.links)


def expect(holds, complaint):
    if not holds:
        wrong.append(complaint)


def text_after(header, declaration):
    """The line that follows a declaration, or an empty string if another declaration does."""
    read = reference(header)
    found = re.search(re.escape(declaration) + r".*;\s+(.+)", read.text)
    return found[1] if found and found[1] not in "".join(read.blocks) else ""


def check_declarations():
    hooks = ("locates|next_piece|writes_short|write_short|find_overruling|write_piece|merge_moved|"
             "merge_made|has_floor|hana_accessors_impl|brief_form|key_charge|shown_spans")
    for path in (folder / "reference/crdt").glob("*.html"):
        shown = re.findall(rf"\b(?:Self|Sketch|{hooks})\b", "".join(pages[path.resolve()].blocks))
        expect(not shown, f"{path.name} shows {sorted(set(shown))}")
    register = reference("crdt/lww_register").text
    expect(register.find("lww_register written(") < register.find("const T* value()"),
           "lww_register's members are not in the header's order")
    lattice = reference("crdt/lattice")
    expect(any(re.search(r"^idempotent .*\n^associative ", each, re.M) for each in lattice.blocks),
           "the laws are no block")
    for call in ("bool merge(L& a, const L& b, report* found = nullptr);", "L join(L a,",
                 "void extend(L& delta,", "bool leq(const L& a,", "ordering compare(const L& a,",
                 "L difference(const L& a,"):
        expect(call in lattice.text, f"the page of lattice lacks {call}")


def check_texts():
    for name in ("g_counter", "or_set", "lww_map", "text", "max_register", "top"):
        for call in (f"bool merge(const {name}& other, report", f"bool leq(const {name}& other"):
            expect(text_after(f"crdt/{name}", call), f"{name} has no text for {call}")
    for name in ("or_set", "or_map", "lww_map", "unordered_lww_map", "row_map"):
        for call in ("std::size_t size(", "bool contains("):
            expect(text_after(f"crdt/{name}", call), f"{name} has no text for {call}")


def check_manual():
    """Each type has the first example of its section, and the two pages link each other."""
    headers = {"Vector clocks": "version_vector", "The tree": "ordered_tree"}
    headers |= {path.stem: path.stem for path in (root / "include/crdt").glob("*.hpp")}
    examples = 0
    for path in sorted((root / "docs/core").glob("*.md")):
        name = f"docs/core/{path.stem}"
        for section in re.split(r"^##+ ", path.read_text(), flags=re.M)[1:]:
            header = headers.get(section.partition("\n")[0])
            if not header:
                continue
            read = reference(f"crdt/{header}")
            # The menu links every page, but no section.
            expect(any(f"{name}.html#" in link for link in read.links),
                   f"the page of {header} links no section of {name}")
            expect(links_to(built(name), f"reference/crdt/{header}.hpp"),
                   f"{name} does not link the page of {header}")
            block = re.search(r"^```cpp\n(.*?)^```", section, re.M | re.S)
            if block and path.stem == "how-types-work":
                expect(block[1] not in read.blocks, f"the page of {header} has its model")
            elif block and f"crdt::{header}" in block[1]:
                examples += 1
                expect(block[1] in read.blocks, f"the page of {header} lacks its example")
    expect(examples >= 15, f"only {examples} examples were compared")


def check_indexes():
    for module in ("crdt", "gossip", "merkle", "wire", "stream", "extras"):
        name = f"include/{module}/README"
        expect(links_to(built("docs/README"), name), f"the menu lacks {name}")
        unlinked = [path.stem for path in (folder / "reference" / module).rglob("*.html")
                    if not links_to(built(name), path.relative_to(folder).with_suffix(""))]
        expect(not unlinked, f"{name} does not link {unlinked}")
    expect("any_backend.hpp: " in built("reference/storage").text,
           "the index of a module without a README has only file names")


check_declarations()
check_texts()
check_manual()
check_indexes()
sys.exit("\n".join(wrong) or 0)
