# SPDX-License-Identifier: Apache-2.0
"""Two tabs of Quill edit one rich text: 32_quill.py PROGRAM CHROMIUM FOLDER_OF_QUILL

JOINERY_SEED chooses the random edits at the end, and JOINERY_ROUNDS says how many there are.
"""

import base64
import contextlib
import importlib
import itertools
import json
import os
import random
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "tests/portable"))
StrictBrowser = importlib.import_module("sync_page").StrictBrowser
eventually = importlib.import_module("24_rooms").eventually

OBJECT = "\ufffc"
CONTROL = 2
KEY_CODES = {"Backspace": 8, "Enter": 13, "Delete": 46, "b": 66, "i": 73, "k": 75, "z": 90}
PICTURE = (  # one pixel
    "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGNgAAAAAgABSK+kcQAAAABJRU5ErkJggg=="
)
QUILL = 'Quill.find(document.querySelector("#editor"))'

# Watches a tab's requests. While `gate` is set, a reply that has changes waits in the tab.
PROBE = """{
    const fetchNow = fetch;
    window.probe = {idleExchanges: 0, isHeld: false, isWaiting: false, gate: null};
    window.fetch = async (path, request) => {
        const {ops, hold} = JSON.parse(request.body);
        probe.isHeld = hold;
        if (ops?.length > 0) probe.idleExchanges = 0;
        const response = await fetchNow(path, request);
        if ((await response.clone().json()).length > 0) {
            probe.idleExchanges = 0;
            probe.isWaiting = true;
            await probe.gate?.promise;
            probe.isWaiting = false;
        } else {
            probe.idleExchanges += 1;
        }
        return response;
    };
}"""


def drawn(letters):
    """Pairs of a letter and its formats as a string, such as "a <bold|fox><header:1|\n>"."""
    result = ""
    for formats, run in itertools.groupby(letters, lambda letter: sorted(letter[1])):
        text = "".join(letter for letter, _ in run)
        result += f"<{' '.join(formats)}|{text}>" if formats else text
    return result


def named(name, value):
    if name == "image" and value == f"data:image/png;base64,{PICTURE}":
        return name
    return name if value in (True, "") and name != "header" else f"{name}:{value}"


def native_text(address):
    """The spans of the native process, with the marks that apply to each kind of letter."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"{address}spans", timeout=60) as answer:
        spans = json.load(answer)

    def formats(letter, marks):
        if letter == "\n":
            return [marks["block"]] if "block" in marks else []
        hidden = {"block"} if letter == OBJECT else {"block", "image"}
        return [named(name, marks[name]) for name in marks.keys() - hidden]

    return drawn((each, formats(each, span["marks"])) for span in spans for each in span["text"])


class Tab:
    def __init__(self, browser, address, picture):
        self.browser = browser
        self.picture = picture
        browser.session = {}
        browser.open("about:blank")
        self.session = browser.session
        for domain in ("Runtime", "Log", "Inspector", "Page"):
            self.call(f"{domain}.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)
        self.call("Page.setInterceptFileChooserDialog", enabled=True)
        self.call("Page.addScriptToEvaluateOnNewDocument", source=PROBE)
        self.load(address)

    def load(self, address):
        self.evaluate("window.isOld = true")
        self.call("Page.navigate", url=address)
        is_ready = '!window.isOld && !!document.querySelector(".ql-editor[contenteditable=true]")'
        eventually("a tab opens", lambda: self.evaluate(is_ready), True)

    def call(self, method, **params):
        self.browser.session = self.session
        return self.browser.call(method, **params)

    def evaluate(self, script):
        self.browser.session = self.session
        return self.browser.evaluate(script)

    def letters(self):
        """What the page shows, read from its elements and not from Quill's record of changes."""
        for op in self.evaluate(f"{QUILL}.editor.getDelta().ops"):
            embed = op["insert"] if isinstance(op["insert"], dict) else {}
            formats = [named(*each) for each in (op.get("attributes", {}) | embed).items()]
            yield from ((letter, formats) for letter in (OBJECT if embed else op["insert"]))

    def text(self):
        return "".join(letter for letter, _ in self.letters())

    def shown(self):
        return self.evaluate('document.querySelector("[role=alert]").textContent') or drawn(
            self.letters())

    def select_range(self, start, end):
        text = self.text()
        start, end = (len(text[:each].encode("utf-16-le")) // 2 for each in (start, end))
        self.evaluate(f"{QUILL}.setSelection({start}, {end - start})")
        return self

    def select(self, words):
        start = self.text().index(words)
        return self.select_range(start, start + len(words))

    def after(self, words):
        end = self.text().index(words) + len(words)
        return self.select_range(end, end)

    def press(self, key, modifiers=0):
        event = {"key": key, "windowsVirtualKeyCode": KEY_CODES[key], "modifiers": modifiers}
        self.call("Input.dispatchKeyEvent", type="rawKeyDown", **event)
        self.call("Input.dispatchKeyEvent", type="keyUp", **event)
        return self

    def type(self, letters):
        for letter in letters:
            if letter == "\n":
                self.press("Enter")
            else:
                self.call("Input.dispatchKeyEvent", type="keyDown", key=letter, text=letter)
                self.call("Input.dispatchKeyEvent", type="keyUp", key=letter)
        return self

    def click(self, selector):
        element = f'document.querySelector("{selector}")'
        box = self.evaluate(f"{element}.getBoundingClientRect().toJSON()")
        place = {"x": box["x"] + box["width"] / 2, "y": box["y"] + box["height"] / 2}
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, button="left", clickCount=1, **place)
        return self

    def link(self, address):
        return self.press("k", CONTROL).type(f"{address}\n")

    def add_image(self):
        before = self.text().count(OBJECT)
        self.click("button.ql-image")
        chooser = self.call("Runtime.evaluate", expression='document.querySelector("[type=file]")')
        self.call("DOM.setFileInputFiles", files=[str(self.picture)],
                  objectId=chooser["result"]["objectId"])
        eventually("an image is read", lambda: self.text().count(OBJECT), before + 1)
        return self

    @contextlib.contextmanager
    def delayed_reply(self):
        self.evaluate("probe.gate = Promise.withResolvers()")
        yield
        self.evaluate("probe.gate.resolve()")

    def await_reply(self):
        eventually("a reply is on its way", lambda: self.evaluate("probe.isWaiting"), True)


class Editors:
    def __init__(self, address, *tabs):
        self.address = address
        self.tabs = tabs

    def texts_at_rest(self):
        if any(tab.evaluate("probe.idleExchanges") < 2 for tab in self.tabs):
            return None
        return {native_text(self.address), *(tab.shown() for tab in self.tabs)}

    def all_show(self, what, *allowed):
        """Both tabs and the native process come to rest with one text: any, or an allowed one."""

        def wrong():
            texts = self.texts_at_rest()
            if texts is None:
                return "still busy"
            return None if len(texts) == 1 and (not allowed or texts <= set(allowed)) else texts

        for tab in self.tabs:
            tab.evaluate("probe.idleExchanges = 0")
        eventually(what, wrong, None)

    def begin_with(self, text):
        tab = self.tabs[0]
        tab.evaluate(f"{QUILL}.setText({json.dumps(text)})")
        self.all_show("a new text", f"{text}\n")

    @contextlib.contextmanager
    def apart(self):
        """Neither replica merges, so the edits within are concurrent."""
        for tab in self.tabs:
            tab.evaluate('document.querySelector("#hold").checked = true')
        eventually("deltas are held back",
                   lambda: all(tab.evaluate("probe.isHeld") for tab in self.tabs), True)
        yield
        for tab in self.tabs:
            tab.evaluate('document.querySelector("#hold").checked = false')


def check_typing_at_once(editors, anna, bert):
    editors.begin_with("A\nB")
    with editors.apart():
        anna.after("A").press("b", CONTROL).type(" ")
        bert.after("B").press("i", CONTROL).type(" ")
    for one, other in zip("🦊 jumps", "𝄞 plays", strict=True):
        anna.type(one)
        bert.type(other)
    editors.all_show("both type at once", "A<bold| 🦊 jumps>\nB<italic| 𝄞 plays>\n")


def check_concurrent_marks(editors, anna, bert):
    editors.begin_with("🦉 The fox jumped.")
    with editors.apart():
        anna.select("The fox").press("b", CONTROL)
        anna.select("jumped").link("#up")
        bert.select("fox jumped").press("i", CONTROL)
        bert.after("The").type(" 🦊")
        bert.after("jumped").type(" off")
    editors.all_show(
        "marks overlap, cover concurrent letters, and a link does not grow",
        "🦉 <bold|The 🦊 ><bold italic|fox><italic| ><italic link:#up|jumped><italic| off>.\n")


def check_paragraphs(editors, anna, bert):
    editors.begin_with("Shopping list\nmilk")
    with editors.apart():
        anna.after("Shop").click("button.ql-header")
        bert.after("Shopping").type("\n")
    editors.all_show("a heading meets a split", "Shopping\n list<header:1|\n>milk\n")

    with editors.apart():
        anna.after("milk").click("button.ql-list").type("\neggs\ntea")
        bert.after("Shopping").press("Delete")
    items = "milk<list:bullet|\n>eggs<list:bullet|\n>tea<list:bullet|\n>"
    editors.all_show("a list meets a join", f"Shopping list<header:1|\n>{items}")

    anna.after("tea").type("\n")
    editors.all_show("an empty item", f"Shopping list<header:1|\n>{items[:-1]}\n>")
    with editors.apart():
        anna.type("rice")
        bert.after("tea").click("button.ql-list")
    editors.all_show(
        "typing into an empty item leaves the item above to the other tab",
        "Shopping list<header:1|\n>milk<list:bullet|\n>eggs<list:bullet|\n>"
        "tea\nrice<list:bullet|\n>")

    editors.begin_with("either")
    with editors.apart():
        anna.after("either").click("button.ql-header").type("!")
        bert.after("either").click("button.ql-list").select("e").type("E")
    editors.all_show("a paragraph is a heading or an item, and not both",
                     "Either!<header:1|\n>", "Either!<list:bullet|\n>")


def check_images(editors, anna, bert):
    editors.begin_with("See: .")
    anna.after(": ").add_image().add_image()
    editors.all_show("two equal images", f"See: <image|{OBJECT * 2}>.\n")
    with editors.apart():
        anna.after(OBJECT).type(" and ")
        bert.select("See").press("b", CONTROL).select(f": {OBJECT}").press("Backspace")
    editors.all_show("typing between images meets the erasure of one",
                     f"<bold|See> and <image|{OBJECT}>.\n")


def check_crossing(editors, anna, bert):
    editors.begin_with("one two")
    with anna.delayed_reply():
        bert.after("one").type("🦊")
        anna.await_reply()
        anna.after("two").type("!").select("two").press("b", CONTROL)
        anna.select("o").type("𝄞O")
    editors.all_show("keystrokes cross a remote change", "𝄞One🦊 <bold|two>!\n")

    with anna.delayed_reply():
        bert.after("One").click("button.ql-list")
        anna.await_reply()
        anna.after("One").click("button.ql-header")
    editors.all_show("a format crosses another", "𝄞One🦊 <bold|two>!<header:1|\n>")

    with anna.delayed_reply():
        anna.after("!").call("Input.imeSetComposition", text="ki", selectionStart=2, selectionEnd=2)
        bert.after("One").type("s")
        anna.await_reply()
    anna.call("Input.insertText", text="木")
    editors.all_show("an input method crosses one", "𝄞Ones🦊 <bold|two>!木<header:1|\n>")


def check_last_line_break(editors, anna, bert):
    editors.begin_with("a\nb")
    with editors.apart():
        anna.evaluate(f"{QUILL}.updateContents([{{retain: 2}}, {{delete: 2}}])")
        bert.after("b").type("c")
    editors.all_show("one tab or both restore the last line break", "a\nc\n", "a\nc\n\n")


def edit_at_random(tab, draw):
    last = len(tab.text()) - 1
    start = draw.randint(0, last)
    tab.select_range(start, min(last, start + draw.choice([0, 0, 1, 4])))
    draw.choice([
        lambda: tab.type(draw.choices("ab🦊𝄞\n", k=3)),
        lambda: tab.type(draw.choices("ab🦊𝄞\n", k=3)),
        lambda: tab.press(draw.choice(["Backspace", "Delete"])),
        lambda: tab.press(draw.choice("biz"), CONTROL),
        lambda: tab.click(draw.choice(["button.ql-header", "button.ql-list"])),
    ])()


def check_random_edits(editors, anna, bert):
    draw = random.Random(int(os.environ.get("JOINERY_SEED", "1")))
    editors.begin_with("The fox\njumped over\nthe dog.")
    for _ in range(int(os.environ.get("JOINERY_ROUNDS", "2"))):
        with editors.apart():
            for tab in [anna, bert] * 3:
                edit_at_random(tab, draw)
        with bert.delayed_reply():
            for tab in [anna, bert] * 2:
                edit_at_random(tab, draw)
        editors.all_show("random edits")


def main(program, chromium, quill):
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        picture = folder / "dot.png"
        picture.write_bytes(base64.b64decode(PICTURE))
        command = [program, HERE / "32_quill", quill]
        server = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        stack.callback(server.kill)
        address = server.stdout.readline().strip()
        browser = stack.enter_context(contextlib.closing(StrictBrowser(chromium, folder / "tabs")))

        anna, bert = Tab(browser, address, picture), Tab(browser, address, picture)
        editors = Editors(address, anna, bert)
        for check in (check_typing_at_once, check_concurrent_marks, check_paragraphs, check_images,
                      check_crossing, check_last_line_break, check_random_edits):
            check(editors, anna, bert)
        bert.load(address)
        editors.all_show("a reloaded tab has the text")


if __name__ == "__main__":
    main(*sys.argv[1:])
