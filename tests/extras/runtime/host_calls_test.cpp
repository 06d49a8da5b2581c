// SPDX-License-Identifier: Apache-2.0
#include "../support/scratch.hpp"

#include <doctest/doctest.h>

#include <containers/hex.hpp>
#include <crdt/g_counter.hpp>
#include <extras/detail/runtime/host/voter_service.hpp>
#include <extras/detail/runtime/jobs/feed_pool.hpp>
#include <extras/detail/runtime/shared/locked_node.hpp>
#include <extras/detail/runtime/shared/locked_worker.hpp>
#include <extras/host.hpp>
#include <extras/status.hpp>
#include <extras/voters_tool.hpp>
#include <shards/status.hpp>
#include <stream/worker.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace host_calls_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace shards = joinery::shards;
namespace stream = joinery::stream;
using extras::detail::component_port;
using extras::detail::component_ref;
using extras::detail::status_format;
using names = std::set<std::string>;

/// Only the required calls, with other types than the usual ones.
struct least {
    least() = default;
    least(const gossip::identity&, const shards::options&, const gossip::config&) {}

    gossip::receipt receive(const std::string&, std::span<const std::byte>, gossip::time_point) {
        return {};
    }
    int tick(gossip::time_point&&) { return 0; }
    std::chrono::sys_seconds next_deadline() { return {}; }
    std::nullopt_t poll_outgoing(extras::datagram_buffer&) { return std::nullopt; }
    const gossip::event* poll_event() { return nullptr; }
};

/// Adds every optional call, and notes which were made.
template <class Base>
struct recording : Base {
    using Base::Base;
    struct own_partition {
        int partition = 0, counted = 9, stable = 0, put_out = 0;
        const int* end = nullptr;
        const crdt::replica_id* run = nullptr;
        const stream::partition_failure* stopped = nullptr;
    };

    names seen;
    template <class Result = bool>
    Result note(const char* call, Result result = {}) {
        seen.insert(call);
        return result;
    }

    std::unique_ptr<gossip::store_request> poll_store() {
        if (!seen.insert("poll_store").second) return nullptr;
        return std::make_unique<gossip::store_request>(
            gossip::store_request{1, gossip::store_request::kind::replace, "a", {}});
    }
    auto stored(std::uint64_t, std::uint64_t) { return note("stored"); }
    auto failed(std::uint64_t) { return note("failed"); }
    auto observe_wall(std::uint64_t) { return note("observe_wall"); }
    auto poll_failure() { return note<std::optional<const char*>>("poll_failure"); }
    auto caught_up() { return note("caught_up"); }
    auto drain() { return note("drain"); }
    auto is_drained() { return note<std::optional<int>>("is_drained"); }
    auto quiesce() { return note("quiesce"); }
    auto is_quiet() { return note<int>("is_quiet"); }
    auto leave() { return note("leave"); }
    auto absent_voters() { return note("absent_voters", std::vector<std::string>{"bert", "carl"}); }
    auto remove(const std::string&) { return note("remove", true); }
    auto members() { return note("members", std::vector<gossip::peer>(1)); }
    auto lags() { return note<std::vector<gossip::lag>>("lags"); }
    auto statistics() { return note<gossip::statistics>("statistics"); }
    auto self() { return note<crdt::replica_id>("self"); }
    auto partition_statuses() { return note<std::array<own_partition, 1>>("partition_statuses"); }
    auto live_status() { return note<stream::live_status>("live_status"); }
    auto status() { return note("status", shards::status{.shards = 1}); }
    auto status(std::uint32_t) { return note<shards::shard_status>("status of a shard"); }
};

void check_status_arrives(component_port& port, names& seen) {
    const auto took = [&](const names& expected) { return std::exchange(seen, {}) == expected; };
    CHECK(port.status(status_format::json, "anna").details.find("\"counted\": 9") !=
          std::string::npos);
    CHECK(took({"members", "lags", "statistics", "self", "partition_statuses", "live_status",
                "status", "status of a shard"}));
    port.status(status_format::metrics, "anna");
    CHECK(took({"lags", "statistics", "live_status", "status"}));
}

/// All others but poll_failure, which the wrapper of a job answers itself. A locked component keeps
/// its address.
void check_calls_arrive(component_port& port, names& seen) {
    const auto took = [&](const names& expected) { return std::exchange(seen, {}) == expected; };
    const auto has = port.calls();
    CHECK((has.store && has.observe_wall && has.poll_failure && has.drain && has.quiesce));
    CHECK(port.poll_store().value().name == "a");
    port.stored(1, 0);
    CHECK(took({"poll_store", "stored"}));
    port.failed(1);
    port.observe_wall(1);
    CHECK_FALSE(port.caught_up());
    CHECK(took({"failed", "observe_wall", "caught_up"}));
    port.statistics();
    CHECK(took({"statistics"}));
    CHECK(port.absent_voters().size() == 2);
    CHECK(port.remove_voter("bert"));
    CHECK(took({"absent_voters", "remove"}));
    port.drain();
    CHECK_FALSE(port.is_drained());
    CHECK(took({"drain", "is_drained"}));
    port.quiesce();
    CHECK_FALSE(port.is_quiet());
    CHECK(port.has_live_peer());
    port.leave();
    CHECK(took({"quiesce", "is_quiet", "members", "leave"}));
}

TEST_CASE("a component without optional calls is ready, and holds nothing up") {
    struct : least {
        void drain() { FAIL("without is_drained it means something else, as for a shards::node"); }
    } component;
    component_ref port(component);
    port.drain();
    CHECK((port.caught_up() && port.is_drained() && port.is_quiet()));
    CHECK_FALSE((port.poll_store() || port.poll_failure() || port.has_live_peer()));
}

TEST_CASE("a run makes the optional calls of its turns and of its end") {
    const extras_test::scratch place;
    extras::host host({.name = "anna",
                       .listen = "127.0.0.1:0",
                       .data = place.path(),
                       .linger = {},
                       .farewell = {}},
                      {.logger = [](const extras::log_record&) {}});
    recording<least> component;
    CHECK(host.run(component, [&] { return component.seen.count("stored"); }));
    CHECK(component.seen == names{"poll_store", "stored", "observe_wall", "poll_failure", "drain",
                                  "is_drained", "quiesce", "is_quiet", "members", "leave",
                                  "statistics"});
}

TEST_CASE("each optional call reaches a component, also under a lock") {
    const auto check = [](component_port& port, names& seen) {
        check_calls_arrive(port, seen);
        port.poll_failure();
        CHECK(seen.erase("poll_failure") == 1);
    };
    recording<least> component;
    component_ref plain(component);
    check(plain, component.seen);
    check_status_arrives(plain, component.seen);

    extras::detail::locked_worker worker(component);
    check(worker, component.seen);
    check_status_arrives(worker, component.seen);

    extras::detail::lifecycle life;
    extras::detail::locked_node<recording<least>> node({}, {}, {}, life);
    names& seen = *node.with([](auto& its, bool) { return &its.seen; });
    check(node, seen);
    node.status(status_format::json, "anna");
    CHECK(seen == names{"members", "statistics", "status", "status of a shard"});
}

TEST_CASE("removing a voter takes the secret and a challenge that is valid once") {
    using message = extras::detail::voter_message;
    gossip::identity who;
    who.secret.assign(32, std::byte{1});
    who.accepted_secrets = {std::vector(32, std::byte{2})};
    const extras::detail::host_log log([](const extras::log_record&) {});
    recording<least> component;
    component_ref port(component);
    extras::detail::voter_service service(port, who, log);
    extras::datagram_buffer buffer{};
    const std::span<std::byte> datagram = std::span(buffer).first(message::size);
    const auto is_answered = [&] {
        service.receive("tool", datagram, {});
        return service.poll_outgoing(buffer).has_value();
    };
    const auto ask = [&](const message& request, const std::vector<std::byte>& secret) {
        request.write(buffer, secret);
        return is_answered() ? message::read(datagram, secret) : std::nullopt;
    };

    message request{.nonce = 7, .challenge = 9, .text = "bert"};
    request.write(buffer, who.secret);
    CHECK(joinery::containers::to_hex(datagram.first(31)) ==
          "4a566f74657273310700000000000000090000000000000001046265727400");
    CHECK(joinery::containers::to_hex(datagram.last(8)) == "04adedef7c3c2598");

    CHECK(ask({}, who.accepted_secrets[0]).value().text == "bert\ncarl\n");
    CHECK_FALSE(is_answered()); // its own reply
    request.challenge = ask(request, who.secret).value().challenge;
    request.write(buffer, std::vector(32, std::byte{3}));
    CHECK_FALSE(is_answered());
    request.write(buffer, who.secret);
    for (std::byte& each : datagram) {
        each ^= std::byte{1};
        REQUIRE_FALSE(is_answered());
        each ^= std::byte{1};
    }
    CHECK_FALSE(component.seen.contains("remove"));

    for (const std::size_t removals : {1U, 0U}) {
        CHECK(ask(request, who.secret).value().kind == message::removed);
        CHECK(component.seen.erase("remove") == removals);
    }
}

TEST_CASE("the tool gives up a removal only if the member that offered it has withdrawn") {
    using message = extras::detail::voter_message;
    const gossip::identity who;
    extras::detail::voter_client client{who, {.text = "carl"}};
    const auto is_done_after = [&](const char* from, const message& reply) {
        std::array<std::byte, message::size> datagram{};
        reply.write(datagram, who.secret);
        client.receive(from, datagram, {});
        for (int i = 0; i < 10; ++i) client.tick(client.next_deadline());
        return client.is_done();
    };
    CHECK_FALSE(is_done_after("anna", {.kind = message::confirm, .challenge = 9}));
    CHECK_FALSE(is_done_after("anna", {.kind = message::removed, .nonce = 1}));
    CHECK_FALSE(is_done_after("bert", {.kind = message::list}));
    CHECK(is_done_after("anna", {.kind = message::list}));
}

TEST_CASE("other threads can use a shared node while its status is formatted") {
    struct reporting : recording<least> {
        using recording::recording;
        struct report : shards::status {
            std::shared_ptr<void> on_release;
        };
        std::function<void(void*)> on_release;
        report status() { return {{}, {nullptr, on_release}}; }
        shards::shard_status status(std::uint32_t) { return {}; }
    };
    extras::detail::lifecycle life;
    extras::detail::locked_node<reporting> node({}, {}, {}, life);
    std::future<void> use;
    bool was_free = false;
    const auto try_to_use = [&](void*) {
        use = std::async(std::launch::async, [&] { node.with([](auto&, bool) {}); });
        was_free = use.wait_for(std::chrono::seconds(10)) == std::future_status::ready;
    };
    node.with([&](reporting& its, bool) { its.on_release = try_to_use; });
    node.status(status_format::json, "anna");
    CHECK(was_free);
}

struct count {
    using batch = std::uint64_t;
    using totals = crdt::g_counter;
    static void process(batch&, std::string_view) {}
    static totals fold(const batch&, crdt::replica_id, const totals&) { return {}; }
};
struct no_input {
    std::uint32_t partitions() const { return 1; }
    std::uint64_t generation(std::uint32_t) const { return 0; }
    void seek(std::uint32_t, std::uint64_t) {}
    std::optional<stream::record> poll(std::uint32_t) { return {}; }
    bool ended(std::uint32_t) const { return true; }
};
struct no_output {
    stream::sink_key read_key(stream::sink_slot) { return {}; }
    stream::sink_key commit(const stream::step_head&, auto) { return {}; }
};

TEST_CASE("each optional call reaches a worker that has a source and a sink") {
    gossip::identity who;
    who.name = "anna";
    recording<stream::worker<count>> worker(who);
    no_input input;
    no_output output;
    extras::detail::feed_pool pool(1);

    extras::detail::fed_worker finite(worker, input, {}, {}, pool);
    check_calls_arrive(finite, worker.seen);
    check_status_arrives(finite, worker.seen);

    const auto rows = [](auto&, const auto&) {};
    extras::detail::running_job live(worker, input, output, rows, {}, pool);
    check_calls_arrive(live, worker.seen);
    check_status_arrives(live, worker.seen);
}

} // namespace host_calls_test
