// SPDX-License-Identifier: Apache-2.0
// Metrics, readiness, traces, access and audit of stores.
#include <doctest/doctest.h>

#include "../../checkout.hpp"
#include "../../coordination/processes.hpp"
#include "../../docs/own_folder.hpp"
#include "../postgres/postgres_server.hpp"
#include "../support/child.hpp"
#include "../support/eventually.hpp"
#include "../support/scripted_http.hpp"
#include "key_value_checks.hpp"

#include <extras/curl/tracer.hpp>
#include <extras/guarded.hpp>
#include <extras/host.hpp>
#include <extras/pool.hpp>
#include <extras/postgres/postgres.hpp>
#include <extras/sodium/audit_log.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <extras/store_monitor.hpp>
#include <testing/memory_store.hpp>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

namespace store_operations_test {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
using namespace std::chrono_literals;
using extras::verb;
using extras_test::postgres_server;
using extras_test::read_file;
using extras_test::scratch;
using extras_test::scripted_http;
using joinery::testing::memory_store;
using std::chrono::steady_clock;
using storage::outcome;

bool eventually(const std::function<bool()>& is_true) {
    return extras_test::eventually(is_true, 120s, 20ms);
}
std::size_t count(const std::string& text, const std::string& part) {
    std::size_t found = 0;
    for (auto at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++found;
    return found;
}
/// The cause and the text of the store_error that `call` throws.
std::string refusal(const std::function<void()>& call) {
    try {
        call();
    } catch (const storage::store_error& refused) {
        return std::string(storage::name_of(refused.why)) + ": " + refused.what();
    }
    return "none";
}
bool anybody(std::string_view, verb, std::string_view) { return true; }
/// A store in memory for many threads.
extras::pool<memory_store> shared_memory() {
    return extras::pool([] { return memory_store(); }, {.size = 1});
}
postgres_server* primary() {
    if (!extras_test::has_postgres()) return nullptr;
    static postgres_server its;
    REQUIRE(eventually([] { return extras::postgres(its.where()).put("ready", "").ok(); }));
    return &its;
}
/// The body of the answer to GET, and then its status.
std::string fetch(const std::string& url) {
    extras::detail::start_curl();
    const std::unique_ptr<CURL, void (*)(CURL*)> easy(curl_easy_init(), curl_easy_cleanup);
    std::string body;
    const curl_write_callback take = [](char* from, std::size_t, std::size_t size, void* to) {
        static_cast<std::string*>(to)->append(from, size);
        return size;
    };
    extras::detail::configure_curl(easy.get(), {}, CURL_SSLVERSION_TLSv1_2);
    curl_easy_setopt(easy.get(), CURLOPT_URL, ("http://" + url).c_str());
    curl_easy_setopt(easy.get(), CURLOPT_TIMEOUT, 60L);
    curl_easy_setopt(easy.get(), CURLOPT_WRITEFUNCTION, take);
    curl_easy_setopt(easy.get(), CURLOPT_WRITEDATA, &body);
    curl_easy_perform(easy.get());
    long status = 0;
    curl_easy_getinfo(easy.get(), CURLINFO_RESPONSE_CODE, &status);
    return body + std::to_string(status);
}

/// A host that serves what a monitor knows.
class serving {
public:
    explicit serving(const extras::store_monitor& stores) {
        host_.add_readiness_check([&stores] { return stores.problem(); });
        host_.add_metrics([&stores] { return stores.metrics("anna"); });
    }
    ~serving() {
        host_.stop();
        loop_.join();
    }
    const std::string& address() const { return address_; }

private:
    struct idle {
        static gossip::receipt receive(std::string_view, std::span<const std::byte>,
                                       gossip::time_point) {
            return {};
        }
        static void tick(gossip::time_point) {}
        static gossip::time_point next_deadline() { return (gossip::time_point::max)(); }
        static std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte>) { return {}; }
        static std::optional<gossip::event> poll_event() { return {}; }
    } component_;
    scratch place_;
    extras::host host_{extras::host_settings{
        .name = "anna", .listen = "127.0.0.1:0", .data = place_.path(), .status = "0"}};
    std::string address_ = host_.status_address();
    std::thread loop_{[this] { host_.run(component_); }};
};

TEST_CASE("a measured, guarded and audited store passes the suite") {
    auto memory = shared_memory(), book = shared_memory();
    extras::audit_log log(book);
    extras::store_monitor stores;
    storage::key_value& measured = stores.watch("all", memory);
    const auto broken = joinery::testing::check_key_value(
        [&] { return std::make_shared<extras::guarded>(measured, "anna", anybody, std::ref(log)); },
        {.operations = 100,
         .largest_value = 1000,
         .pass_time = [&](auto time) { memory.borrow()->advance(time); },
         .run_together = extras_test::run_together});
    for (const std::string& each : broken) FAIL_CHECK(each);
    CHECK(log.verify().ok());
}

TEST_CASE("metrics count each call once, under its worst outcome and in its bucket") {
    auto one = shared_memory(), other = shared_memory();
    extras::guarded slow(other, "", [](std::string_view, verb, std::string_view key) {
        if (key == "slow") std::this_thread::sleep_for(30ms);
        if (key == "odd") throw std::logic_error("odd");
        return key != "private";
    });
    extras::store_monitor stores({.interval = 10ms});
    storage::key_value &db = stores.watch("a\"\n", one), &second = stores.watch("b", slow);
    CHECK_THROWS_WITH_AS(stores.watch("b", one), "store_monitor: duplicate store name: b",
                         std::invalid_argument);
    extras_test::run_together(std::vector<std::function<void()>>(4, [&] {
        for (int i = 0; i < 50; ++i) db.get("private", {60s});
    }));
    const storage::write fine{"private", "1"}, late{"other", "2", storage::version{7}};
    db.apply_each(std::vector<storage::batch>{{&fine, 1}, {&late, 1}});
    second.get("slow");
    CHECK_THROWS(second.scan("private"));
    CHECK_THROWS(second.get("odd"));
    one.borrow()->fail_over();
    CHECK(eventually([&] { return count(stores.metrics("n"), R"(store="a\"?"} 1)") == 2; }));

    const std::string text = stores.metrics("n");
    INFO(text);
    for (const char* line :
         {R"(failovers_total{node="n",store="a\"?"} 1)",
          R"(_count{node="n",store="a\"?",operation="get",outcome="ok"} 200)",
          R"(operation="apply",outcome="conflict",le="+Inf"} 1)",
          R"(store="b",operation="get",outcome="ok",le="0.025"} 0)",
          R"(store="b",operation="get",outcome="ok",le="+Inf"} 1)",
          R"(store="b",operation="get",outcome="ok",le="0.0001"} 0)",
          R"(operation="scan",outcome="denied"} 1)", R"(operation="get",outcome="error"} 1)"})
        CHECK_MESSAGE(count(text, line + std::string("\n")) == 1, std::string(line));
    const std::string sum = R"(_sum{node="n",store="b",operation="get",outcome="ok"} )";
    CHECK(std::stod(text.substr(text.find(sum) + sum.size())) >= 0.03);
    CHECK(count(text, "_count{") == 5);
    CHECK(count(text, "# TYPE") == 4);
    CHECK(count(text, "private") == 0);
}

TEST_CASE("Prometheus scrapes a host's stores, with the lag of a standby") {
    if (primary() == nullptr) return;
    if (!joinery_test::has_program("/usr/bin/prometheus")) return;
    const postgres_server standby(primary());
    const std::string at = extras_test::own_address();
    const std::string hosts = primary()->where() + " host=" + at + "," + at +
                              " port=" + primary()->port() + "," + standby.port();
    extras::detail::postgres_connection direct;
    REQUIRE(eventually([&] {
        direct.reset(PQconnectdb(standby.where().c_str()));
        return PQstatus(direct.get()) == CONNECTION_OK;
    }));
    PQclear(PQexec(direct.get(), "SELECT pg_wal_replay_pause()"));
    extras::pool pool([&] { return extras::postgres(hosts); });
    auto memory = shared_memory();
    extras::store_monitor stores({.interval = 100ms});
    storage::key_value& db = stores.watch("shop", pool, pool);
    for (int i = 0; i < 20; ++i) REQUIRE(db.apply({{"key", "value"}}, 60s).ok());
    stores.watch("odd \"\\\n\xff", memory).get("key");
    const serving host(stores);

    const scratch place;
    const std::string text = stores.metrics("anna"), web = at + ":19090";
    extras_test::write_file(place.path() / "metrics", text);
    CHECK(extras_test::child({"/bin/sh", "-c", "promtool check metrics < metrics"},
                             place.path() / "lint")
              .wait() == 0);
    extras_test::write_file(place.path() / "prometheus.yml",
                            "scrape_configs: [{job_name: it, scrape_interval: 1s, static_configs: "
                            "[{targets: ['" +
                                host.address() + "']}]}]");
    const extras_test::child prometheus({"/usr/bin/prometheus", "--config.file=prometheus.yml",
                                         "--storage.tsdb.path=data", "--web.listen-address=" + web},
                                        place.path() / "log");
    const auto holds = [&](const std::string& query) {
        std::this_thread::sleep_for(100ms);
        return count(fetch(web + "/api/v1/query?query=" + query), "\"value\":") == 1;
    };
    REQUIRE_MESSAGE(eventually([&] { return holds("joinery_store_standby_lag_bytes>0"); }),
                    read_file(place.path() / "log"));
    MESSAGE(fetch(web + "/api/v1/query?query=joinery_store_standby_lag_bytes"));
    CHECK(holds("count(joinery_store_up)==2"));
    CHECK(holds("joinery_store_call_duration_seconds_count==20"));
    CHECK(holds("max(histogram_quantile(0.5,joinery_store_call_duration_seconds_bucket))>0"));
}

TEST_CASE("an idle host is not ready while its store is down or hangs, and stays alive") {
    if (primary() == nullptr) return;
    extras::pool pool([] { return extras::postgres(primary()->where()); });
    extras::store_monitor stores({.interval = 20ms, .timeout = 1s});
    stores.watch("shop", pool);
    const serving host(stores);
    const auto is = [&](const std::string& status) {
        return eventually([&] { return fetch(host.address() + "/readyz").ends_with(status); });
    };
    postgres_server& server = *primary();
    CHECK(is("200"));
    server.kill();
    CHECK(is("503"));
    MESSAGE(stores.problem());
    CHECK(stores.problem().starts_with("store shop: "));
    CHECK(count(stores.problem(), "?") == 0);
    CHECK(fetch(host.address() + "/healthz") == "ok\n200");
    CHECK(count(fetch(host.address() + "/metrics"), R"(up{node="anna",store="shop"} 0)") == 1);
    server.start();
    CHECK(is("200"));

    std::atomic<bool> is_stuck = false;
    auto memory = shared_memory();
    extras::guarded stuck(memory, "", [&](auto...) {
        is_stuck = true;
        return eventually([&] { return !is_stuck; });
    });
    extras::store_monitor others({.interval = 1h});
    others.watch("stuck", stuck);
    REQUIRE(eventually([&] { return is_stuck.load(); }));
    CHECK(others.problem() == "store stuck: not probed yet");
    is_stuck = false;
    CHECK(eventually([&] { return others.problem().empty(); }));
}

TEST_CASE("a probe that throws ends readiness, and the next one can restore it") {
    auto memory = shared_memory();
    std::atomic<int> stage = 0;
    extras::guarded moody(memory, "", [&](auto...) { return stage == 1 ? throw 7 : stage == 2; });
    extras::store_monitor stores({.interval = 1ms});
    stores.watch("a", moody);
    for (const char* problem :
         {"store a: guarded: get is denied", "store a: an unknown exception", ""}) {
        REQUIRE(eventually([&] { return stores.problem() == problem; }));
        ++stage;
    }
}

const std::string trace = "4bf92f3577b34da6a3ce929d0e0e4736", parent = "00f067aa0ba902b7";
const std::string ids = "-" + trace + "-" + parent + "-";

TEST_CASE("a traceparent is read strictly, and scopes nest") {
    const auto read = [](const std::string& header) -> std::string {
        const extras::trace_scope scope(header);
        const auto& its = extras::trace_scope::current();
        return !its ? "none" : its->is_sampled ? "sampled" : "not sampled";
    };
    const extras::trace_scope outer("00" + ids + "01");
    for (const std::string& each : {"00" + ids + "01", "00" + ids + "0b", "cc" + ids + "01-more"})
        CHECK(read(each) == "sampled");
    for (const char* flags : {"00", "02", "0a", "10"})
        CHECK(read("00" + ids + flags) == "not sampled");
    const std::vector<std::string> wrong{std::string(),
                                         "ff" + ids + "01",
                                         "00" + ids + "01-",
                                         "cc" + ids + "01x",
                                         "00" + ids + "1",
                                         "00" + ids + "0A",
                                         "0g" + ids + "01",
                                         "00_" + trace + "-" + parent + "-01",
                                         "00-" + std::string(32, '0') + "-" + parent + "-01",
                                         "00-" + trace + "-" + std::string(16, '0') + "-01"};
    for (const std::string& each : wrong) CHECK_MESSAGE(read(each) == "none", each);
    CHECK(extras::trace_scope::current()->span_id == parent);
}

TEST_CASE("OpenTelemetry's decoder reads the spans, which have no keys or values") {
    const auto here = joinery_test::checkout() / "tests/extras/stores";
    if (!joinery_test::has(std::filesystem::exists(here / "../../../build/otlp"), "build/otlp"))
        return;
    const scratch place;
    const auto log = place.path() / "log";
    const extras_test::child collector({"/usr/bin/env", "python3", "-Bu",
                                        here / "otlp_collector.py", here / "../../../build/otlp"},
                                       log);
    REQUIRE(eventually([&] { return read_file(log).ends_with('\n'); }));
    const std::string url = read_file(log).substr(0, read_file(log).size() - 1);
    REQUIRE_MESSAGE(url.starts_with("http://127.0.0.1:"), url);
    memory_store memory;
    {
        ::unsetenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT");
        ::setenv("OTEL_EXPORTER_OTLP_ENDPOINT", url.c_str(), 1);
        ::setenv("OTEL_SERVICE_NAME", "till \"1\"", 1);
        extras::tracer tracer({.authorization = "Bearer x", .interval = 1h, .timeout = 60s});
        ::unsetenv("OTEL_EXPORTER_OTLP_ENDPOINT");
        extras::observed db(memory, tracer.spans("postgresql", "shop"));
        db.scan("private");
        const extras::trace_scope sampled("00" + ids + "01");
        db.apply({{"private/1", "private"}, {"private/2", "private", storage::version{7}}});
        memory.inject(memory_store::fault::unavailable);
        db.get("private/1");
        const extras::trace_scope ignored("00" + ids + "00");
        db.get("private/1");
    }
    const std::string seen = read_file(log), child = "parent=" + parent + " trace=" + trace + "\n";
    const std::string shared =
        " service.name=till \"1\" db.system.name=postgresql db.namespace=shop db.operation.name=";
    MESSAGE(seen);
    CHECK(count(seen, "request /v1/traces application/json Bearer x clean\n") == 1);
    CHECK(count(seen, "span ") == 3);
    CHECK(count(seen, "scan shop kind=3 status=0" + shared + "scan joinery.outcome=ok parent= ") ==
          1);
    CHECK(count(seen, "apply shop kind=3 status=0" + shared +
                          "apply joinery.outcome=conflict db.operation.batch.size=2 " + child) ==
          1);
    CHECK(count(seen, "get shop kind=3 status=2" + shared +
                          "get joinery.outcome=unavailable error.type=unavailable " + child) == 1);

    extras::tracer tracer(
        {.url = url, .needs_parent = true, .max_queue = 4, .interval = 1h, .timeout = 60s});
    extras::observed db(memory, tracer.spans("redis", "0"));
    db.get("no parent");
    const extras::trace_scope sampled("00" + ids + "01");
    for (std::uint64_t sent = 3; sent <= 6; sent += 3) { // more than half of the queue
        for (int i = 0; i < 3; ++i) db.get("key");
        REQUIRE(eventually([&] { return tracer.statistics().exported >= sent; }));
    }
    CHECK(count(read_file(log), child) == 8);
    CHECK(count(read_file(log), "span ") == 9);
}

TEST_CASE("a collector that hangs or refuses slows no call, and its spans are counted as dropped") {
    std::atomic<bool> hangs = true;
    const scripted_http collector([&](const std::string&) {
        eventually([&] { return !hangs; });
        return scripted_http::reply(500, "");
    });
    memory_store memory;
    const auto calls = [&](extras::tracer& tracer, int times) {
        extras::observed db(memory, tracer.spans("sqlite", "shop"));
        for (int i = 0; i < times; ++i) db.get("key");
    };
    {
        extras::tracer tracer(
            {.url = collector.url(), .max_queue = 8, .interval = 1ms, .timeout = 1h});
        calls(tracer, 1);
        REQUIRE(eventually([&] { return collector.requests().size() == 1; }));
        calls(tracer, 1000);
        MESSAGE("dropped: ", tracer.statistics().dropped);
        CHECK(tracer.statistics().dropped == 992);
        const auto began = steady_clock::now();
        calls(*std::make_unique<extras::tracer>(
                  extras::tracer_options{.url = collector.url(), .timeout = 100ms}),
              1);
        CHECK(steady_clock::now() - began < 60s);
        hangs = false;
        CHECK(eventually([&] { return tracer.statistics().dropped == 1001; }));
        CHECK(tracer.statistics().error == "HTTP status 500");
        CHECK(tracer.statistics().exported == 0);
    }
    for (const char* name : {"OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"})
        ::unsetenv(name);
    extras::tracer off({.max_queue = 1});
    calls(off, 5);
    CHECK(off.statistics().dropped == 0);
    CHECK_THROWS_AS(extras::tracer({.url = "collector:4318"}), std::invalid_argument);
    CHECK_THROWS_AS(extras::tracer({.url = collector.url(), .authorization = "a\r\nb: c"}),
                    std::invalid_argument);
}

TEST_CASE("times that would overflow a clock are refused or clamped") {
    using std::invalid_argument;
    const scripted_http collector([](const std::string&) { return scripted_http::reply(200, ""); });
    for (const auto each : {0ms, std::chrono::milliseconds::max()}) {
        CHECK_THROWS_AS(extras::store_monitor({.interval = each}), invalid_argument);
        CHECK_THROWS_AS(extras::store_monitor({.timeout = each}), invalid_argument);
        CHECK_THROWS_AS(extras::tracer({.url = collector.url(), .interval = each}),
                        invalid_argument);
        CHECK_THROWS_AS(extras::tracer({.url = collector.url(), .timeout = each}),
                        invalid_argument);
    }
    memory_store book;
    CHECK(extras::audit_log(book)("anna", {}, true, std::chrono::milliseconds::max()).ok());
}

TEST_CASE("each key, fence and prefix of a call needs the rule's consent, and denials are logged") {
    memory_store memory, book;
    extras::audit_log log(book);
    const auto own = [](std::string_view who, verb what, std::string_view key) {
        return what == verb::scan ? key != "ben/" : key.starts_with(std::string(who) + "/");
    };
    extras::guarded db(memory, "anna", own, std::ref(log));
    REQUIRE(db.apply({{.key = "anna/1", .fence = {{"anna/lock", 1}}}}).ok());
    REQUIRE(memory.put("ben/1", "private").ok());
    const std::uint64_t calls = memory.calls();
    const auto with = [&](const storage::write& other) {
        return refusal([&] { db.apply({{"anna/2", "x"}, other}); });
    };
    CHECK(with({"ben/1"}) == "denied: guarded: put is denied");
    CHECK(with({.key = "ben/1", .action = storage::action::erase}).ends_with("erase is denied"));
    CHECK(with({.key = "ben/1", .action = storage::action::check}).ends_with("check is denied"));
    CHECK(with({.key = "anna/1", .fence = {{"ben/lock", 9}}}).ends_with("fence is denied"));
    const std::vector<std::string> keys{"anna/1", "ben/1"};
    CHECK(refusal([&] { db.get_each(keys); }).ends_with("get is denied"));
    CHECK(refusal([&] { db.scan("ben/"); }).ends_with("scan is denied"));
    CHECK(memory.calls() == calls);
    CHECK(refusal([&] { db.scan(""); }).ends_with("get is denied"));
    CHECK(db.scan("anna/").entries.size() == 1);

    const auto denied = log.search({.key = "ben/1"}).entries;
    CHECK(denied.size() == 5);
    for (const auto& each : denied) CHECK((!each.is_allowed && each.principal == "anna"));
    const auto all = log.search().entries;
    REQUIRE(all.size() == 11);
    CHECK(all[0].is_allowed);
    CHECK((all[0].accesses == extras::accesses{{verb::put, "anna/1"}, {verb::fence, "anna/lock"}}));
    CHECK(log.search({.from = all[2].time, .until = all[5].time}).entries.size() == 3);
    CHECK(log.verify().entries.empty());

    const storage::write hers{"anna/3"}, his{"ben/3"};
    const std::vector<storage::batch> both{{&hers, 1}, {&his, 1}};
    CHECK(refusal([&] { db.apply_each(both); }).ends_with("put is denied"));
}

TEST_CASE("a call that cannot be logged does not reach the store") {
    memory_store memory, book;
    extras::audit_log log(book);
    extras::guarded db(memory, "anna", anybody, std::ref(log));
    extras::guarded nobody(memory, "ben", [](auto...) { return false; }, std::ref(log));
    book.inject(memory_store::fault::unavailable, 5);
    CHECK(db.put("key", "").outcome == outcome::unavailable);
    CHECK(db.get("key").reason.starts_with("not recorded: "));
    CHECK(!db.scan("").ok());
    CHECK(count(refusal([&] { nobody.get("key"); }), "get is denied; not recorded") == 1);
    CHECK(!log.verify().ok());

    extras::observed lossy(book, [&](const extras::store_call& call) {
        if (call.operation == "get") book.inject(memory_store::fault::lost_reply);
    });
    extras::audit_log doubtful(lossy);
    CHECK(extras::guarded(memory, "anna", anybody, std::ref(doubtful)).put("key", "").outcome ==
          outcome::unavailable);
    CHECK(memory.calls() == 0);
    CHECK(db.put("key", "").ok());
    CHECK(log.verify().head.starts_with("2:"));

    extras::observed scanned(memory,
                             [&](const auto&) { book.inject(memory_store::fault::unavailable); });
    const auto page = extras::guarded(scanned, "anna", anybody, std::ref(log)).scan("");
    CHECK((!page.ok() && page.entries.empty())); // its prefix was logged, but not its keys

    memory_store forgetful(1, {100, 100, 100}), single(1, {100, 100, 1, false, false, true});
    for (memory_store* each : {&forgetful, &single})
        CHECK(refusal([&] { extras::audit_log{*each}; }).starts_with("unsupported"));
    CHECK_THROWS_AS(extras::audit_log(book, {.secret = "short"}), std::invalid_argument);
}

TEST_CASE("a changed byte, a missing entry and a cut-off end of the log are found") {
    memory_store book;
    extras::audit_log log(book);
    const auto add = [](extras::audit_log& to) { return to("anna", {{verb::put, "key"}}, true); };
    const auto is_found = [&](const std::string& anchor = {}) {
        return refusal([&] { log.verify(anchor); }).starts_with("corrupt");
    };
    std::vector<std::string> heads;
    for (int i = 0; i < 3 && add(log).ok(); ++i) heads.push_back(log.verify().head);
    std::size_t changes = 0, found = 0;
    book.for_each("", [&](const storage::entry& each) {
        for (std::size_t bit = 0; bit < 8 * each.value.size(); ++bit, ++changes) {
            std::string changed = each.value;
            changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << bit % 8));
            book.put(each.key, changed);
            if (is_found()) ++found;
        }
        book.erase(each.key);
        CHECK(is_found());
        book.put(each.key, each.value);
    });
    MESSAGE("found ", found, " of ", changes, " flipped bits");
    CHECK((found == changes && changes > 2000));
    for (const std::string& each : heads) CHECK(!is_found(each));
    for (const std::string& each : {heads[0] + "\n", heads[0].substr(2), std::string("none")})
        CHECK_THROWS_AS(log.verify(each), std::invalid_argument); // and no false alarm

    book.put("audit/head", heads[1]);
    CHECK(is_found());
    CHECK(refusal([&] { add(log); }).starts_with("corrupt"));
    book.erase("audit/entry/3");
    CHECK(!is_found()); // only an anchor shows it
    CHECK(is_found(heads[2]));
    REQUIRE(add(log).ok());
    CHECK(is_found(heads[2]));

    extras::audit_log keyed(book, {.secret = std::string(32, 's')});
    CHECK(refusal([&] { keyed.verify(); }).starts_with("corrupt"));
    CHECK(refusal([&] { add(keyed); }).starts_with("corrupt"));
    CHECK(!is_found());
}

TEST_CASE("an audit log with golden bytes verifies, and is continued") {
    const std::string first("\x02"
                            "0:"
                            "\x80\x80\xf2\x81\x83\x89\x85\x06"
                            "\x04"
                            "anna"
                            "\x01\x02"
                            "\x01\x01k"
                            "\x04\x01"
                            "f",
                            24);
    for (const auto& [secret, head] : std::vector<std::pair<std::string, std::string>>{
             {"", "1:25424dc9fdf5bc5b640020aa62458a31c4da9a597b62975c3d7eb2ba8bc72076"},
             {"0123456789abcdef",
              "1:52988121b9465a9bc367a88911b708725e1d9f47a968eeead1a808041b8f27c1"}}) {
        memory_store book;
        book.apply({{"audit/entry/1", first}, {"audit/head", head}});
        extras::audit_log log(book, {.secret = secret});
        const extras::audit_entry read = log.search().entries.at(0);
        CHECK(read.time.time_since_epoch() == 1'700'000'000s);
        REQUIRE(log("anna", {{verb::put, "k"}, {verb::fence, "f"}}, true).ok());
        const std::string second = *book.get("audit/entry/2").value;
        CHECK(second.starts_with("\x42" + head));
        CHECK(second.substr(75) == first.substr(11));
    }
}

TEST_CASE("writers of several connections make one chain, which can be verified meanwhile") {
    if (primary() == nullptr) return;
    extras::pool pool([where = primary()->where()] { return extras::postgres(where); });
    std::atomic<int> conflicts = 0;
    extras::observed book(pool, [&](const auto& call) { conflicts += call.outcome == "conflict"; });
    extras_test::run_together(std::vector<std::function<void()>>(4, [&] {
        extras::audit_log log(book);
        for (int i = 1; i <= 40; ++i) {
            CHECK(log("anna", {{verb::get, "key"}}, true, 60s).ok());
            if (i % 10 == 0) CHECK(refusal([&] { log.verify(); }) == "none");
        }
    }));
    MESSAGE("conflicts: ", conflicts.load());
    CHECK(conflicts > 0);
    CHECK(extras::audit_log(pool).search({.key = "key"}).entries.size() == 160);
}

TEST_CASE("after SIGKILL the log verifies, and has each write that was applied") {
    const scratch place;
    const std::string data = place.path() / "data.db", audit = place.path() / "audit.db";
    for (std::size_t round = 1; round <= 4; ++round) {
        extras_test::child writer([&] {
            extras::sqlite file(data), book(audit);
            std::size_t calls = 0; // it dies after another call of either store in each round
            const auto die = [&](const auto&) {
                if (++calls == 5 + round) ::raise(SIGKILL);
            };
            extras::observed store(file, die), entries(book, die);
            extras::audit_log log(entries);
            extras::guarded db(store, "anna", anybody, std::ref(log));
            while (true) db.put(std::to_string(10 * round + calls), "");
        });
        REQUIRE(writer.wait() == -SIGKILL);
    }
    extras::sqlite file(data), book(audit);
    extras::audit_log log(book);
    const auto applied = file.scan("").entries;
    for (const auto& each : applied) CHECK(log.search({.key = each.key}).entries.size() == 1);
    MESSAGE(applied.size(), " writes; head ", log.verify().head);
    CHECK(applied.size() == 8);
    CHECK(log.verify().head.starts_with("9:")); // the last one was logged and not applied
}

/// What the examples of docs/extras/monitor.md take for granted. They are here since a unit of
/// their own would compile all of the above again.
struct surroundings : docs_test::own_folder {
    surroundings() {
        for (const char* name :
             {"OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"})
            ::unsetenv(name);
    }

    extras::host host{extras::host_settings{.listen = "127.0.0.1:0", .data = folder()}};
};

#if __has_include("monitor_examples.inc")
#include "monitor_examples.inc"
#endif

} // namespace store_operations_test
