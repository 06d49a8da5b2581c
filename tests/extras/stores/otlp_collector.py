# SPDX-License-Identifier: Apache-2.0
"""Takes OTLP over HTTP on loopback, and reads it with OpenTelemetry's own decoder.

otlp_collector.py FOLDER_OF_THE_DECODER prints its URL, and then a line for each request and span.
"""
import http.server
import importlib
import sys

sys.path.insert(0, sys.argv[1])
service = importlib.import_module("opentelemetry.proto_json.collector.trace.v1.trace_service")
span_ids: set[bytes] = set()


class Collector(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        print("request", self.path, self.headers["Content-Type"], self.headers["Authorization"],
              "leaks" if b"private" in body else "clean")
        (source,) = service.ExportTraceServiceRequest.from_json(body).resource_spans
        for span in source.scope_spans[0].spans:
            assert len(span.trace_id) == 16 and len(span.span_id) == 8
            assert span.span_id not in span_ids
            span_ids.add(span.span_id)
            assert 10**18 < span.start_time_unix_nano < span.end_time_unix_nano
            attributes = (f"{each.key}={each.value.string_value or each.value.int_value}"
                          for each in source.resource.attributes + span.attributes)
            print(f"span {span.name} kind={int(span.kind)}",
                  f"status={int(span.status.code) if span.status else 0}", *attributes,
                  f"parent={span.parent_span_id.hex()} trace={span.trace_id.hex()}")
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"{}")

    def log_request(self, *_: object) -> None:
        pass


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Collector)
print(f"http://127.0.0.1:{server.server_port}")
server.serve_forever()
