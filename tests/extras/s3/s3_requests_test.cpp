// SPDX-License-Identifier: Apache-2.0
// Buckets that throttle, fail, are slow, or lack a feature.
#include <doctest/doctest.h>

#include "../support/scripted_http.hpp"

#include <extras/detail/stores/archive_objects.hpp>
#include <extras/s3/s3.hpp>
#include <storage/key_value_backend.hpp>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace s3_requests_test {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
using extras_test::scripted_http;
using storage::outcome;
using namespace std::chrono_literals;

namespace {

std::string between(const std::string& text, const std::string& begin, const char* ends) {
    std::size_t at = text.find(begin);
    if (at == std::string::npos) return "";
    at += begin.size();
    return text.substr(at, text.find_first_of(ends, at) - at);
}
std::string decoded(std::string text) {
    for (std::size_t at = 0; (at = text.find('%', at)) != std::string::npos; ++at)
        text.replace(at, 3, 1, static_cast<char>(std::stoi(text.substr(at + 1, 2), nullptr, 16)));
    return text;
}
std::string error(int status, const std::string& code) {
    return scripted_http::reply(status, "<Code>" + code + "</Code>");
}

/// As much of S3 as the adapter uses.
struct bucket {
    std::map<std::string, std::string> objects;
    bool checks_missing = true;

    std::string operator()(const std::string& asked) {
        const std::string name = decoded(between(asked, " /", "? "));
        if (name.empty()) return list(decoded(between(asked, "&prefix=", " ")));
        const std::string match = between(asked, "If-Match: ", "\r");
        const auto tag = [&] { return std::to_string(std::hash<std::string>()(objects[name])); };
        if (!objects.contains(name)) {
            if (asked.starts_with("GET") || (checks_missing && !match.empty()))
                return error(404, "NoSuchKey");
        } else if (between(asked, "If-None-Match: ", "\r") == "*" ||
                   (!match.empty() && match != tag())) {
            return error(412, "PreconditionFailed");
        }
        if (asked.starts_with("PUT")) objects[name] = asked.substr(asked.find("\r\n\r\n") + 4);
        std::string made = scripted_http::reply(200, asked.starts_with("GET") ? objects[name] : "");
        made.insert(made.find("Connection"), "ETag: " + tag() + "\r\n");
        if (asked.starts_with("DELETE")) objects.erase(name);
        return made;
    }
    std::string list(const std::string& prefix) const {
        std::string xml = "<ListBucketResult><IsTruncated>false</IsTruncated>";
        for (const auto& each : objects)
            if (each.first.starts_with(prefix))
                xml += "<Contents><Key>" + each.first + "</Key></Contents>";
        return scripted_http::reply(200, xml + "</ListBucketResult>");
    }
};

/// The reply with quotes around its ETag.
std::string quoting(std::string reply) {
    const std::string etag = between(reply, "ETag: ", "\r");
    if (!etag.empty()) reply.replace(reply.find("ETag: ") + 6, etag.size(), '"' + etag + '"');
    return reply;
}

std::shared_ptr<extras::s3> store_on(const scripted_http& server, const std::string& prefix = "") {
    return std::make_shared<extras::s3>(
        server.url(), extras::s3_options{.prefix = prefix, .credentials = {"id", "secret"}});
}
void check_archive(storage::key_value& store) {
    using enum joinery::stream::archive_request::kind;
    const std::vector bytes(100, std::byte{'a'});
    for (const auto what : {put, list, get, erase}) {
        joinery::stream::archive_request asked{
            what, {0, {}, {1, joinery::wire::content_digest(bytes)}}, bytes};
        extras::detail::archive_objects(store, "job").perform(asked);
        CHECK(asked.problem == "");
    }
}

} // namespace

TEST_CASE("s3: a backend and an archive work although every second request fails") {
    for (const std::string fault : {"SlowDown", "500 before", "500 after", "lost reply"}) {
        CAPTURE(fault);
        bucket its;
        std::map<std::string, int> seen;
        const scripted_http server([&](const std::string& asked) {
            if (++seen[between(asked, "", "\r")] % 2 == 0) return its(asked);
            if (fault == "SlowDown") return error(503, fault);
            if (fault != "500 before") its(asked);
            return fault == "lost reply" ? "" : error(500, "InternalError");
        });
        const auto db = store_on(server);
        if (fault == "SlowDown") CHECK(db->put("plain", "value").ok());
        check_archive(*db);
        storage::key_value_backend first(db, "a/"), next(db, "a/");
        first.read_all();
        const storage::store_request one{
            0, storage::store_request::kind::replace, "r", {std::byte{1}}};
        for (int i = 0; i < 2; ++i) first.perform({&one, 1});
        CHECK(next.read_all().at(0).bytes == one.bytes);
    }
}

TEST_CASE("s3: a throttled request is repeated, whatever its status") {
    bucket its;
    std::atomic<int> refusals = 0, status = 0;
    std::atomic<const char*> code = "";
    const scripted_http server([&](const std::string& asked) {
        return refusals-- > 0 ? error(status, code.load()) : its(asked);
    });
    extras::s3 db(server.url(), {.credentials = {"id", "secret"}, .attempts = 2});
    const auto put_after = [&](int count) {
        refusals = count;
        return db.put("a", "value").outcome;
    };
    for (const char* each : {"Throttling", "ThrottlingException", "RequestThrottled", "SlowDown",
                             "TooManyRequestsException", "RequestLimitExceeded"})
        for (const int number : {400, 403, 503}) {
            INFO(number, " ", std::string(each));
            code = each;
            status = number;
            CHECK(put_after(1) == outcome::ok);
            CHECK(put_after(2) == outcome::unavailable);
            refusals = 1;
            CHECK(db.get("a").value == "value");
        }
    code = "PriorRequestNotComplete";
    CHECK(put_after(1) == outcome::unknown); // a 503 that does not say that nothing was written
    status = 400;
    CHECK(put_after(1) == outcome::ok);
    code = "InvalidRequest";
    CHECK_THROWS_AS(put_after(1), storage::store_error);
}

TEST_CASE("s3: a write that may have happened never applies twice, and is never a conflict") {
    bucket its;
    std::atomic<bool> fails = false, denies = false;
    const scripted_http server([&](const std::string& asked) {
        if (!fails.exchange(false)) return denies ? error(403, "AccessDenied") : its(asked);
        its.objects["a!"] = "JKV112345678of a later writer";
        its.objects.erase("b!");
        return error(500, "InternalError");
    });
    const auto db = store_on(server);
    const auto put_in_doubt = [&](const char* key, storage::expectation expect) {
        fails = true;
        return db->put(key, "mine", expect).outcome;
    };
    CHECK(put_in_doubt("a", db->put("a", "first", storage::absent).version) == outcome::unknown);
    CHECK(put_in_doubt("a", storage::anything) == outcome::unknown);
    CHECK(put_in_doubt("b", storage::absent) == outcome::unknown);
    CHECK_FALSE(db->get("b").value);
    const auto seen = db->get("a");
    CHECK(seen.value == "of a later writer");
    denies = true;
    CHECK(put_in_doubt("a", seen.version) == outcome::unknown);
}

TEST_CASE("s3: a transfer may take longer than the timeout while data flows") {
    const scripted_http server(bucket{}, 20ms);
    const auto db = store_on(server);
    const std::string value(1'000'000, 'x'); // at least 1.2 s each way
    CHECK(db->apply({{"a", value}}, 1s).ok());
    CHECK((db->get("a", {1s}).value == value));
}

TEST_CASE("s3: an archive runs on a server that ignores If-Match for a missing object") {
    const scripted_http server(bucket{{}, false});
    const auto db = store_on(server);
    check_archive(*db);
    const auto made = db->put("a", "first");
    CHECK_THROWS_WITH(db->put("a", "second", made.version),
                      "s3: the server does not enforce If-Match on PUT for a missing object");
}

TEST_CASE("s3: compare-and-set works on a server that takes an ETag only without its quotes") {
    bucket objects;
    const scripted_http server(
        [&](const std::string& request) { return quoting(objects(request)); });
    const auto db = store_on(server);
    const auto first = db->put("a", "first");
    CHECK(db->put("a", "second", first.version).ok());
    CHECK(store_on(server)->put("a", "third", db->get("a").version).ok());
    CHECK(db->put("a", "late", first.version).outcome == outcome::conflict);
    CHECK(objects.objects.size() == 1);
}

TEST_CASE("s3: a server that refuses every ETag is unsupported, which no conflict would show") {
    bucket objects;
    const scripted_http server([&](const std::string& request) {
        const bool has_etag = !between(request, "If-Match: ", "\r").empty();
        return has_etag ? error(412, "PreconditionFailed") : objects(request);
    });
    const auto db = store_on(server);
    const auto first = db->put("a", "first", storage::absent);
    REQUIRE(first.ok());
    CHECK_THROWS_WITH(db->put("a", "second", first.version),
                      "s3: the server refuses If-Match with the right ETag");
}

TEST_CASE("s3: each request of the probe has the whole timeout") {
    bucket objects;
    const scripted_http server([&](const std::string& request) {
        std::this_thread::sleep_for(400ms);
        return objects(request);
    });
    CHECK(store_on(server)->apply({{"a", "value", storage::absent}}, 2s).ok());
    CHECK(objects.objects.size() == 1);
}

TEST_CASE("s3: a policy may allow only one spelling of the prefix") {
    for (const std::string allowed : {"env=prod/", "env!3Dprod/"}) {
        bucket its;
        const scripted_http server([&](const std::string& asked) {
            const bool is_allowed = decoded(between(asked, "", "\r")).find(allowed) != asked.npos;
            return is_allowed ? its(asked) : error(403, "AccessDenied");
        });
        CHECK(store_on(server, "env=prod/")->put("a", "value", storage::absent).ok());
        CHECK(store_on(server, "env=prod/")->scan("").entries.size() == 1);
        CHECK_THROWS_AS(store_on(server, "env=test/")->get("a"), storage::store_error);
    }
}

} // namespace s3_requests_test
