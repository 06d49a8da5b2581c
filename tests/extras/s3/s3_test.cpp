// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../stores/key_value_checks.hpp"
#include "../stores/slow_values.hpp"
#include "../support/dropping_proxy.hpp"
#include "../support/eventually.hpp"
#include "../support/scripted_http.hpp"
#include "aws_environment.hpp"
#include "s3_server.hpp"

#include <extras/backend_of.hpp>
#include <extras/s3/s3.hpp>
#include <gossip/random.hpp>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

namespace s3_test {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
namespace format = extras::detail::s3;
using extras_test::s3_server;
using extras_test::scripted_http;
using std::chrono::milliseconds;
using storage::outcome;
using cause = storage::store_error::cause;

namespace {

constexpr milliseconds ample(60'000);

struct secured {
    extras_test::scratch folder;
    s3_server server{certificate("good", 1), file("good.key")};

    std::string file(const std::string& name) const { return (folder.path() / name).string(); }
    /// It signs itself, for 127.0.0.1.
    std::string certificate(const std::string& name, int days) const {
        const std::string key = file(name + ".key");
        extras_test::write_file(file("names"), "subjectAltName=IP:127.0.0.1");
        const std::string command = "(openssl req -new -nodes -newkey ec -pkeyopt "
                                    "ec_paramgen_curve:P-256 -subj /O=test -keyout " +
                                    key + " | openssl x509 -req -signkey " + key + " -days " +
                                    std::to_string(days) + " -extfile " + file("names") + " -out " +
                                    file(name + ".pem") + ") 2>" + file("log");
        REQUIRE_MESSAGE(std::system(command.c_str()) == 0, extras_test::read_file(file("log")));
        return file(name + ".pem");
    }
};
secured& its() {
    static secured made;
    return made;
}
extras::s3_options under(const std::string& prefix) {
    return {.prefix = prefix, .credentials = {s3_server::access_key, s3_server::secret_key}};
}
std::string url_at(const std::string& host, int port) {
    return host + ":" + std::to_string(port) + "/bucket";
}
storage::get_result get(extras::s3& db, const std::string& key) {
    return db.get(key, {.timeout = ample});
}
storage::apply_result put(extras::s3& db, const std::string& key,
                          storage::expectation expect = {}) {
    return db.apply({{key, "value", expect}}, ample);
}
template <class F>
bool throws(cause why, const std::string& words, F call) {
    try {
        call();
    } catch (const storage::store_error& error) {
        const std::string said = error.what();
        if (error.why == why && said.find(words) != std::string::npos &&
            said.find("-secret") == std::string::npos)
            return true;
        MESSAGE(said);
    }
    return false;
}
bool eventually(const auto& holds) {
    return extras_test::eventually(holds, ample, milliseconds(20));
}
bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
}

} // namespace

TEST_CASE("s3: names are readable, reversible, safe as paths, and keep prefixes") {
    CHECK(format::name_of_key("carts/anna.json") == "carts/anna.json!");
    CHECK(format::name_of_key("/a//../b c!/") == "!2Fa/!2F../b!20c!21/!");
    CHECK(format::object_of({0x0102}, "v") == std::string("JKV1\2\1\0\0\0\0\0\0v", 13));
    for (const char* foreign : {"", "a", "a/", "!41!", "!2f!", "a!!", "a!-/b!", "!probe-1", "a//!"})
        CHECK_FALSE(format::key_of_name(foreign));
    joinery::gossip::random chance(1);
    for (int i = 0; i < 2000; ++i) {
        INFO("seed 1, key ", i);
        std::string key(1 + chance.below(330), 'a');
        const std::string_view letters =
            std::string_view("\xff!a.-/").substr(0, 1 + chance.below(6));
        for (char& each : key) each = letters[chance.below(letters.size())];
        const std::string name = format::name_of_key(key);
        REQUIRE(format::key_of_name(name) == key);
        REQUIRE(name.starts_with(format::spelled(key.substr(0, chance.below(key.size() + 1)))));
        REQUIRE((name.size() <= 1024 && !has('/' + name, "//") && !has('/' + name, "/.") &&
                 !has(name, "!/")));
    }
}

TEST_CASE("s3: a listing that was cut is refused, and mutations do no harm") {
    const std::string whole =
        "<ListBucketResult xmlns=\"x\"><IsTruncated>true</IsTruncated><Contents><Key>a&#33;</Key>"
        "</Contents><Contents><Key>&lt;Key&gt;&#x21;&#999;&</Key></Contents><KeyCount>2</KeyCount>"
        "<NextContinuationToken>t&amp;+=</NextContinuationToken></ListBucketResult>";
    const auto page = format::parse_listing(whole).value_or(format::listing{});
    CHECK(page.names == std::vector<std::string>{"a!", "<Key>!&#999;&"});
    CHECK(page.next == "t&+=");
    for (std::size_t size = 0; size < whole.size(); ++size)
        REQUIRE_FALSE(format::parse_listing(whole.substr(0, size)));
    joinery::gossip::random chance(1);
    std::size_t accepted = 0;
    for (int i = 0; i < 20'000; ++i) {
        INFO("seed 1, mutation ", i);
        std::string text = whole;
        for (auto n = chance.below(3) + 1; n > 0; --n)
            text.replace(chance.below(text.size()), chance.below(12),
                         chance.chance(1, 2)
                             ? whole.substr(chance.below(whole.size()), chance.below(30))
                             : std::string(1, static_cast<char>(chance.next())));
        const std::vector<char> exact(text.begin(), text.end()); // for a sanitizer
        const auto found = format::parse_listing({exact.data(), exact.size()});
        if (!found) continue;
        ++accepted;
        std::size_t size = 0;
        for (const std::string& name : found->names) {
            size += name.size();
            if (const auto key = format::key_of_name(name))
                REQUIRE(format::name_of_key(*key) == name);
        }
        REQUIRE((size < text.size() && !found->next.empty()));
    }
    CHECK(accepted > 1000);
}

TEST_CASE("s3: there is no default host, and options stay out of headers") {
    for (const char* url : {"", "bucket", "s3://bucket", "https://", "http:///b",
                            "http://a:b@127.0.0.1/b", "http://127.0.0.1/b?x"})
        CHECK_THROWS_AS(extras::s3{url}, std::invalid_argument);
    scripted_http server(
        [](const std::string&) { return scripted_http::reply(404, "<Code>NoSuchKey</Code>"); });
    CHECK_THROWS_AS(extras::s3(server.url(), {.region = "a:b"}), std::invalid_argument);
    extras::s3 db(server.url(), {.credentials = {"id", "a-secret", "token\r\nHost: x"}});
    CHECK(throws(cause::denied, "the options", [&] { get(db, "a"); }));
    CHECK(throws(cause::unsupported, "time to live",
                 [&] { db.apply({{.key = "a", .ttl = ample}}); }));
    CHECK(throws(cause::unsupported, "fences",
                 [&] { db.apply({{.key = "a", .fence = {{"f", 1}}}}); }));
    CHECK(server.requests().empty());
}

TEST_CASE("s3: credentials come from the environment or a profile, with a signed session token") {
    scripted_http server(
        [](const std::string&) { return scripted_http::reply(404, "<Code>NoSuchKey</Code>"); });
    const extras_test::aws_environment aws(server.url());
    ::setenv("AWS_ACCESS_KEY_ID", "first", 1);
    ::setenv("AWS_SECRET_ACCESS_KEY", "a-secret", 1);
    ::setenv("AWS_SESSION_TOKEN", "one", 1);
    extras::s3 db(server.url());
    CHECK(get(db, "a").ok());
    ::unsetenv("AWS_ACCESS_KEY_ID");
    CHECK(throws(cause::denied, "AWS_ACCESS_KEY_ID", [&] { get(db, "a"); }));
    const extras_test::scratch folder;
    const std::string file = (folder.path() / "credentials").string();
    extras::s3 other(server.url(), {.credentials_file = file, .profile = "b"});
    CHECK(throws(cause::denied, file, [&] { get(other, "a"); }));
    extras_test::write_file(file, "[b]\r\naws_access_key_id = second\r\naws_secret_access_key=s\n"
                                  "aws_session_token = two==\n[default]\naws_access_key_id = no\n");
    CHECK(get(other, "a").ok());
    const auto seen = server.requests();
    REQUIRE(seen.size() == 2);
    CHECK((has(seen[0], "Credential=first/") && has(seen[0], "x-amz-security-token: one\r")));
    CHECK((has(seen[1], "Credential=second/") && has(seen[1], "x-amz-security-token: two==\r")));
    CHECK(has(seen[1], "=host;x-amz-content-sha256;x-amz-date;x-amz-security-token,"));
}

TEST_CASE("s3: errors that a healthy server does not give") {
    std::atomic<int> status = 0;
    scripted_http server([&](const std::string&) {
        return scripted_http::reply(status, "<Message>a-secret</Message>");
    });
    extras::s3 db(server.url(), {.credentials = {"id", "a-secret"}, .attempts = 2});
    for (const int each : {404, 409, 429, 500, 502, 503}) {
        status = each;
        CHECK(put(db, "a").outcome == (each < 500 ? outcome::unavailable : outcome::unknown));
        CHECK(put(db, "a", storage::absent).outcome ==
              outcome::unavailable); // only the probe was sent
        CHECK(get(db, "a").outcome == outcome::unavailable);
        CHECK(db.scan("").outcome == outcome::unavailable);
    }
    status = 301;
    CHECK(throws(cause::unsupported, "301", [&] { put(db, "a"); }));
    status = 200;
    CHECK(throws(cause::corrupt, "listing", [&] { db.scan("", "", 9, {.timeout = ample}); }));
}

TEST_CASE("s3: a server that ignores a condition is refused before a key is written") {
    for (const std::string ignored :
         {"absent", "If-None-Match", "If-Match", "DELETE", "absent DELETE"}) {
        INFO(ignored);
        bool exists = false;
        scripted_http server([&](const std::string& asked) {
            const bool fails = has(asked, "If-Match:") || (exists && has(asked, "If-None-Match:"));
            const bool ignores = ignored.starts_with("absent")
                                     ? !exists && (ignored == "absent" || has(asked, "DELETE"))
                                     : exists && has(asked, ignored);
            if (fails && !ignores) return scripted_http::reply(412, "");
            exists = asked.starts_with("PUT");
            return scripted_http::reply(200, "");
        });
        extras::s3 db(server.url(), under(""));
        const bool is_erase = ignored.ends_with("DELETE");
        CHECK(throws(cause::unsupported,
                     is_erase              ? "DELETE"
                     : ignored == "absent" ? "If-Match"
                                           : ignored,
                     [&] {
                         if (ignored == "If-None-Match") put(db, "mine", storage::absent);
                         if (!is_erase) put(db, "mine", storage::version{1});
                         db.apply({{.key = "mine",
                                    .expect = storage::version{1},
                                    .action = storage::action::erase}},
                                  ample);
                     }));
        for (const std::string& each : server.requests()) CHECK(has(each, "/%21probe-"));
        if (ignored != "If-None-Match") CHECK(put(db, "mine", storage::absent).ok());
    }
}

TEST_CASE("s3: operations against a model, and racing writers") {
    if (!extras_test::has_s3()) return;
    const auto open = [] {
        return std::make_shared<extras::s3>(its().server.url(), under("suite/"));
    };
    if (std::getenv("JOINERY_OPERATIONS") != nullptr)
        return extras_test::passes_key_value_suite(open);
    // SeaweedFS makes each racing writer wait a second, so after the first round only two race.
    joinery::testing::key_value_suite_options options{.operations = 150};
    std::ptrdiff_t raced = 0;
    options.run_together = [&](const auto& tasks) {
        const auto rest = raced == 0 ? tasks.end() : tasks.begin() + 2;
        extras_test::run_together({tasks.begin(), rest});
        for (auto each = rest; each != tasks.end(); ++each) (*each)();
        raced += rest - tasks.begin();
    };
    for (const auto& broken : joinery::testing::check_key_value(open, options)) FAIL_CHECK(broken);
    MESSAGE(options.operations, " operations of seed ", options.seed, ", ", raced,
            " racing writes");
}

TEST_CASE("s3: names that a server treats as its own, foreign objects, and a missing bucket") {
    if (!extras_test::has_s3()) return;
    extras::s3 db(its().server.url(), under("odd/"));
    const std::vector<std::string> keys{"a.versions/b", ".uploads/c", "a",   "a/b",
                                        "a-",           "a/b/c",      "a0/b"};
    for (const std::string& each : keys) REQUIRE(put(db, each).ok());
    REQUIRE(its().server.put("/bucket/odd/notes.txt", "no key") == 200);
    for (const std::size_t limit : {1U, 2U, 100U}) {
        std::set<std::string> seen;
        storage::scan_result page;
        do {
            page = db.scan("", page.cursor, limit, {.timeout = ample});
            for (const storage::entry& each : page.entries) seen.insert(each.key);
        } while (!page.cursor.empty());
        CHECK(seen == std::set(keys.begin(), keys.end()));
    }
    REQUIRE(its().server.put("/bucket/odd/foreign%21", "of another program") == 200);
    CHECK(throws(cause::corrupt, "odd/foreign!", [&] { get(db, "foreign"); }));
    extras::s3 missing(its().server.endpoint() + "/missing", under(""));
    CHECK(throws(cause::denied, "NoSuchBucket", [&] { get(missing, "a"); }));
    CHECK(throws(cause::denied, "NoSuchBucket", [&] { missing.scan(""); }));
    CHECK(throws(cause::denied, "HTTP 40", [&] { put(missing, "a"); }));
}

TEST_CASE("s3: the prefix begins each name as it is") {
    if (!extras_test::has_s3()) return;
    for (const std::string prefix : {"env=prod/", "a b+c&d%/\xc3\xa4=", ".hidden/"}) {
        CAPTURE(prefix);
        const std::string path = "/bucket/" + format::url_encoded(prefix + "k!3D!", true);
        REQUIRE(its().server.put(path, "JKV112345678there") == 200);
        extras::s3 db(its().server.url(), under(prefix));
        CHECK(get(db, "k=").value == "there");
        CHECK(put(db, "k2", storage::absent).ok());
        CHECK(db.scan("k", "", 9, {ample}).entries.size() == 2);
    }
}

TEST_CASE("s3: what 0.3 has stored under an escaped prefix stays in use") {
    if (!extras_test::has_s3()) return;
    const s3_server& server = its().server;
    const auto open = [&](const char* prefix) { return extras::s3(server.url(), under(prefix)); };
    REQUIRE(server.put("/bucket/env%213Dold/a%21", "JKV112345678of 0.3") == 200);
    REQUIRE(server.put("/bucket/env%3Dold/notes.txt", "no key") == 200);
    extras::s3 db = open("env=old/");
    CHECK(db.scan("", "", 9, {ample}).entries.at(0).value == "of 0.3");
    CHECK(db.apply({{.key = "a", .action = storage::action::erase}}, ample).ok());
    CHECK(open("env=old/").apply({{"b", "later"}}, ample).ok());
    CHECK(get(db, "b").value == "later");

    REQUIRE(server.put("/bucket/env%3Dold/b%21", "JKV112345678another") == 200);
    CHECK(throws(cause::corrupt, "under both", [&] { open("env=old/").get("b", {ample}); }));
    CHECK(open("env!3Dold/").get("b", {ample}).value == "later");
}

TEST_CASE("s3: a page of large values is cut short") {
    if (!extras_test::has_s3()) return;
    extras::s3 db(its().server.url(), under("large/"));
    for (const char* key : {"a", "b", "c"}) {
        const auto made = db.apply({{key, std::string(9U << 20U, 'x')}}, ample);
        REQUIRE_MESSAGE(made.ok(), made.reason, its().server.log());
    }
    const auto page = db.scan("", "", 100, {.timeout = ample});
    CHECK(page.entries.size() == 2);
    CHECK(db.scan("", page.cursor, 100, {.timeout = ample}).entries.size() == 1);
}

TEST_CASE("s3: a write whose reply is lost is unknown, and does not apply twice") {
    if (!extras_test::has_s3()) return;
    extras_test::dropping_proxy proxy("127.0.0.1", its().server.port());
    extras::s3 db(url_at("http://127.0.0.1", proxy.port()), under("lost/"));
    REQUIRE(put(db, "warm", storage::absent).ok());
    proxy.drop_next();
    const auto lost = put(db, "a", storage::absent);
    CHECK(lost.outcome == outcome::unknown);
    CHECK(get(db, "a").version == lost.version);
    proxy.drop_next();
    CHECK(db.apply({{.key = "a", .expect = lost.version, .action = storage::action::erase}}, ample)
              .outcome == outcome::unknown);
    const auto after = get(db, "a");
    CHECK((after.ok() && !after.value));
}

TEST_CASE("s3: a value fills a slow link") {
    if (!extras_test::has_s3()) return;
    extras_test::slow_proxy link(its().server.endpoint(), extras_test::slow_rate);
    extras::s3 db("http://" + link.address() + "/bucket", under("distant/"));
    extras_test::check_slow_values(db, link);
}

TEST_CASE("s3: calls to a stopped server keep their timeout") {
    if (!extras_test::has_s3()) return;
    extras::s3_options options = under("stopped/");
    options.connections = 2;
    extras::s3 db(its().server.url(), options);
    REQUIRE(put(db, "a").ok());
    its().server.freeze();
    const storage::write writes[] = {{"x"}, {"y"}, {"z"}};
    const storage::batch batches[] = {{&writes[0], 1}, {&writes[1], 1}, {&writes[2], 1}};
    const auto began = std::chrono::steady_clock::now();
    const auto results = db.apply_each(batches, milliseconds(1000));
    CHECK(db.get("b", {.timeout = milliseconds(100)}).outcome == outcome::unavailable);
    CHECK(std::chrono::steady_clock::now() - began < milliseconds(15'000));
    its().server.signal(SIGCONT);
    CHECK(results[0].outcome == outcome::unknown);
    CHECK(results[1].outcome == outcome::unknown); // in parallel
    CHECK(results[2].outcome == outcome::unavailable);
    CHECK(get(db, "a").value == "value");
    CHECK_FALSE(get(db, "z").value);
}

TEST_CASE("s3: a wrong name, an expired certificate and a plain server are refused") {
    if (!extras_test::has_s3()) return;
    const s3_server& server = its().server;
    extras::s3_options options = under("tls/");
    options.attempts = 1;
    options.tls.ca_file = its().file("trusted.pem");
    const auto trust = [&](const std::string& file) {
        extras_test::write_file(options.tls.ca_file, extras_test::read_file(file));
    };
    const std::string expired = its().certificate("expired", -1);
    trust(expired);
    extras::s3 db(url_at("https://127.0.0.1", server.tls_port()), options);
    CHECK(throws(cause::denied, "certificate", [&] { put(db, "a"); }));
    trust(its().file("good.pem"));
    CHECK(put(db, "a", storage::absent).ok());
    const extras_test::aws_environment aws(server.endpoint());
    aws.set({{"AWS_ENDPOINT_URL", "https://127.0.0.1:" + std::to_string(server.tls_port())},
             {"AWS_CA_BUNDLE", options.tls.ca_file},
             {"AWS_ACCESS_KEY_ID", s3_server::access_key},
             {"AWS_SECRET_ACCESS_KEY", s3_server::secret_key}});
    CHECK(extras::detail::store_at<extras::s3>("s3://bucket/tls")->get("a", {ample}).value);
    extras::s3 misnamed(url_at("https://localhost", server.tls_port()), options);
    CHECK(throws(cause::denied, "name", [&] { put(misnamed, "a"); }));
    extras::s3 plain(url_at("https://127.0.0.1", server.port()), options);
    CHECK(put(plain, "a").outcome == outcome::unavailable);

    trust(expired);
    const extras_test::child old({"/usr/bin/env", "openssl", "s_server", "-www", "-tls1_2", "-cert",
                                  expired, "-key", its().file("expired.key"), "-accept",
                                  "127.0.0.1:" + std::to_string(server.spare_port())},
                                 its().file("old.log"));
    REQUIRE(
        eventually([&] { return has(extras_test::read_file(its().file("old.log")), "ACCEPT"); }));
    extras::s3 strict(url_at("https://127.0.0.1", server.spare_port()), options);
    CHECK(has(get(strict, "a").reason, "protocol version"));
    options.allow_tls_1_2 = true;
    extras::s3 lenient(url_at("https://127.0.0.1", server.spare_port()), options);
    CHECK(throws(cause::denied, "expired", [&] { get(lenient, "a"); }));
}

TEST_CASE("s3: credentials are rotated under load") {
    if (!extras_test::has_s3()) return;
    const s3_server& server = its().server;
    const std::string file = its().file("credentials");
    const auto hand_out = [&](const std::string& id, const std::string& secret) {
        extras_test::write_file(file + ".new", "[default]\naws_access_key_id=" + id +
                                                   "\naws_secret_access_key=" + secret);
        std::filesystem::rename(file + ".new", file);
    };
    hand_out(s3_server::access_key, s3_server::secret_key);
    std::atomic<int> done = 0, failed = 0;
    std::atomic<bool> stops = false;
    std::thread load([&] {
        extras::s3 db(server.url(), {.prefix = "rotated/", .credentials_file = file});
        for (; !stops; ++done) try {
                if (!put(db, "a").ok()) ++failed;
            } catch (const storage::store_error&) {
                ++failed;
            }
    });
    const auto goes_on = [&] {
        return eventually([&, from = done.load()] { return done > from + 5; });
    };
    CHECK(goes_on());
    hand_out("next", "next-secret");
    CHECK(goes_on());
    CHECK(failed == 0);
    // SeaweedFS cannot revoke a key of its file while it runs. This shows that ours is read again.
    hand_out("next", "wrong-secret");
    CHECK(eventually([&] { return failed > 0; }));
    hand_out("next", "next-secret");
    CHECK(goes_on());
    const int refused = failed;
    CHECK(goes_on());
    stops = true;
    load.join();
    CHECK(failed == refused);
    MESSAGE(done.load(), " writes, of which ", refused, " were refused for a wrong secret");
}

} // namespace s3_test
