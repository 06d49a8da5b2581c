// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace extras_test {

struct server_line {
    std::string_view format;
    std::string_view line;
    std::string_view fields; ///< some that follow each other
};

/// As nginx 1.22.1 and Apache 2.4.72 logged requests over 127.0.0.1 in standard time, and over ::1
/// in a zone that had summer time.
// clang-format off
inline constexpr server_line server_lines[] = {
    {R"($remote_addr:$remote_port $server_addr:$server_port [$time_local] "$request" $status)",
     R"(127.0.0.1:41502 127.0.0.1:60213 [29/Dec/2026:21:00:59 +0100] "GET / HTTP/1.1" 200)",
     "client=127.0.0.1|remote_port=41502|"},
    {R"($remote_addr:$remote_port $server_addr:$server_port [$time_local] "$request" $status)",
     R"(::1:37812 ::1:40229 [29/Dec/2026:22:01:02 +0200] "GET /annual%20report.pdf?y=2 )"
     R"(HTTP/1.1" 404)",
     "client=::1|remote_port=37812|server_addr=::1|port=40229|"},
    {R"($remote_addr [$time_local] "$request_method $uri $server_protocol" $status)",
     R"(127.0.0.1 [29/Dec/2026:21:00:59 +0100] "GET /a 404 1 b? HTTP/1.1" 404)",
     "path=/a 404 1 b?|protocol=HTTP/1.1|"},
    {R"($remote_addr [$time_local] "$request_method $uri $server_protocol" $status)",
     R"(127.0.0.1 [29/Dec/2026:21:00:59 +0100] "- - -" 400)",
     "method=-|path=-|protocol=-|"},
    {R"($remote_addr [$time_local] "$request_method $uri $server_protocol" $status)",
     R"(::1 [29/Dec/2026:22:01:02 +0200] "GET /annual report.pdf HTTP/1.1" 404)",
     "path=/annual report.pdf|protocol=HTTP/1.1|"},
    {"$time_iso8601 $remote_addr $remote_user $request_method $uri $status $body_bytes_sent "
     "$request_time",
     "2026-12-29T21:00:59+01:00 127.0.0.1 - GET /a 404 1 b? 404 153 0.000",
     "path=/a 404 1 b?|status=404|bytes=153|"},
    {"$time_iso8601 $remote_addr $remote_user $request_method $uri $status $body_bytes_sent "
     "$request_time",
     "2026-12-29T22:01:02+02:00 ::1 Ann Lee GET /annual report.pdf 404 153 0.000",
     "user=Ann Lee|method=GET|path=/annual report.pdf|"},
    {"$http_host:$server_port $remote_addr $request $status $http_user_agent $request_time",
     "127.0.0.1:60213:60213 127.0.0.1 GET /a%20404%201%20b%3F?x=|1 HTTP/1.1 404 a|b "
     R"(\x22c\x22 7 0.000)",
     R"(status=404|agent=a|b \x22c\x22 7|ms=0)"},
    {"$http_host:$server_port $remote_addr $request $status $http_user_agent $request_time",
     "-:60213 127.0.0.1 no http at all 400 - 0.000",
     "request=no http at all|status=400|"},
    {"$http_host:$server_port $remote_addr $request $status $http_user_agent $request_time",
     "[::1]:40229:40229 ::1 GET /annual%20report.pdf?y=2 HTTP/1.1 404 Mozilla/5.0 (X11; "
     "Linux) 0.000",
     "site=[::1]:40229|port=40229|client=::1|method=GET|"},
    {"$host:$server_port:$remote_addr:$status:$msec",
     ":60213:127.0.0.1:400:1798574459.400",
     "site=|port=60213|client=127.0.0.1|"},
    {"$host:$server_port:$remote_addr:$status:$msec",
     "[::1]:40229:::1:404:1798574462.019",
     "site=[::1]|port=40229|client=::1|status=404|"},
    {"$remote_addr $uri $args $status",
     "127.0.0.1 /a 404 1 b? x=|1 404",
     "path=/a 404 1 b?|query=x=|1|status=404"},
    {"$remote_addr $uri $args $status",
     "::1 /annual report.pdf y=2 404",
     "path=/annual report.pdf|query=y=2|"},
    {"$remote_addr|$time_local|$request_uri|$status|$http_user_agent|$request_length",
     R"(127.0.0.1|29/Dec/2026:21:00:59 +0100|/a%20404%201%20b%3F?x=|1|404|a|b \x22c\x22 7|106)",
     R"(query=x=|1|status=404|agent=a|b \x22c\x22 7|request_length=106)"},
    {R"($remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent )"
     R"("$http_referer" "$http_user_agent")",
     R"(::1 - Ann Lee [29/Dec/2026:22:01:02 +0200] "GET /annual%20report.pdf?y=2 HTTP/1.1" )"
     R"~(404 153 "-" "Mozilla/5.0 (X11; Linux)")~",
     "client=::1|user=Ann Lee|"},
    {R"(%a:%{remote}p %A:%{local}p %t \"%r\" %>s)",
     R"(127.0.0.1:51026 127.0.0.1:46687 [29/Dec/2026:21:01:00 +0100] "GET / HTTP/1.1" 404)",
     "client=127.0.0.1|%{remote}p=51026|"},
    {R"(%a:%{remote}p %A:%{local}p %t \"%r\" %>s)",
     R"(::1:43778 ::1:40507 [29/Dec/2026:22:01:03 +0200] "GET /annual%20report.pdf?y=2 )"
     R"(HTTP/1.1" 404)",
     "client=::1|%{remote}p=43778|%A=::1|%{local}p=40507|"},
    {"%h %l %u %t %m %U %>s %b %D",
     "127.0.0.1 - - [29/Dec/2026:21:01:00 +0100] GET /a 404 1 b? 404 236 78",
     "path=/a 404 1 b?|status=404|bytes=236|ms=0.078"},
    {"%h %l %u %t %m %U %>s %b %D",
     "127.0.0.1 - - [29/Dec/2026:21:01:00 +0100] no http 400 266 30",
     "method=no|path=http|"},
    {"%h %l %u %t %m %U %>s %b %D",
     "::1 - - [29/Dec/2026:22:01:03 +0200] GET /annual report.pdf 404 236 439",
     "path=/annual report.pdf|status=404|"},
    {"%{c}a %m %U%q %H %>s %X %k %I %{ms}Tms",
     "::1 GET /annual report.pdf?y=2 HTTP/1.1 404 - 0 152 0ms",
     "path=/annual report.pdf|query=y=2|protocol=HTTP/1.1|"},
    {"%a %U %q %>s",
     "127.0.0.1 /  404",
     "path=/|query=|"},
    {"%a %U %q %>s",
     "127.0.0.1 /a 404 1 b? ?x=|1 404",
     "path=/a 404 1 b?|query=x=|1|"},
    {"%a %U %q %>s",
     "::1 /annual report.pdf ?y=2 404",
     "path=/annual report.pdf|query=y=2|"},
};
// clang-format on

} // namespace extras_test
