# SPDX-License-Identifier: Apache-2.0
"""The client in a browser, for examples/27_offline_list.py: sync_page.py CHROMIUM MODULE PORT

Opens sync_page.html and prints the list that it shows after its syncs.
"""

import contextlib
import http.client
import http.server
import importlib
import signal
import sys
import tempfile
import threading
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1] / "examples"))
Browser = importlib.import_module("24_rooms").Browser

TIMEOUT = 80  # with the 20 seconds to close the browser, within the 120 of the caller


@contextlib.contextmanager
def site(module, port):
    """Serves the page and forwards /sync, since the example's server sends no CORS headers."""
    files = {
        "/": (HERE / "sync_page.html", "text/html"),
        "/scenario.mjs": (HERE / "scenario.mjs", "text/javascript"),
        "/app/sync_client.mjs": (module, "text/javascript"),
        "/app/sync_client.wasm": (module.with_suffix(".wasm"), "application/wasm"),
    }

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            if self.path in files:
                file, media_type = files[self.path]
                self.answer(200, media_type, file.read_bytes())
            else:
                self.answer(404, "text/plain", b"")

        def do_POST(self):
            request = self.rfile.read(int(self.headers["Content-Length"]))
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as server:
                server.request("POST", self.path, request)
                reply = server.getresponse()
                self.answer(reply.status, "application/octet-stream", reply.read())

        def answer(self, status, media_type, body):
            self.send_response_only(status)
            self.send_header("Content-Type", media_type)
            self.end_headers()
            self.wfile.write(body)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/"
        finally:
            server.shutdown()


class StrictBrowser(Browser):
    """Ends the test at the page's first error."""

    def receive(self):
        message = super().receive()
        match message.get("method"), message.get("params"):
            case "Runtime.exceptionThrown", {"exceptionDetails": details}:
                error = details.get("exception", {}).get("description", details)
                sys.exit(f"the page throws {error}")
            case "Runtime.consoleAPICalled", {"type": "error", "args": arguments}:
                sys.exit(f"the page logs {arguments}")
            case "Log.entryAdded", {"entry": {"level": "error"} as entry}:
                sys.exit(f"the browser logs {entry['text']} {entry.get('url', '')}")
            case "Inspector.targetCrashed", _:
                sys.exit("the page has crashed")
        return message


def items_shown(browser, address):
    browser.open("about:blank")
    for domain in ("Runtime", "Log", "Inspector"):
        browser.call(f"{domain}.enable")
    browser.call("Page.navigate", url=address)
    while browser.evaluate("document.title") != "Synced":
        time.sleep(0.1)
    return browser.evaluate('document.getElementById("items").textContent')


def main(chromium, module, port):
    # A signal, since a call into a page that spins never returns.
    signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"the page has not synced in {TIMEOUT} s"))
    with (
        tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile,
        site(Path(module), int(port)) as address,
        contextlib.closing(StrictBrowser(chromium, profile)) as browser,
    ):
        signal.alarm(TIMEOUT)
        print(items_shown(browser, address), end="")
        signal.alarm(0)


if __name__ == "__main__":
    main(*sys.argv[1:])
