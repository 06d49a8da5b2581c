// SPDX-License-Identifier: Apache-2.0
// Options, snapshots and programs that do not fit a job.
#include "../support/stored_cluster.hpp"

#include <crdt/max_register.hpp>

namespace checkpointer_refusals_test {

using namespace stored_cluster;

inline gossip::config alone() {
    gossip::config settings;
    settings.name = settings.address = "alone";
    return settings;
}

/// One worker, whose processor is the test.
template <class Summary>
struct single {
    storage::key_value& store;
    stream::checkpointer_options options;
    stream::checkpointer<Summary> its{alone(), 99, options};
    gossip::time_point now = {};

    template <class Event>
    Event next() {
        for (int i = 0; i < 200; ++i) {
            its.tick(now += 100ms);
            while (auto asked = its.poll_request()) {
                asked->perform(store);
                its.answered(std::move(*asked));
            }
            if (const auto event = its.poll()) return std::get<Event>(*event);
        }
        throw std::runtime_error("no event");
    }
    doctest::String error() { return next<stream::checkpoint_stopped>().error.c_str(); }
};

TEST_CASE("each option out of range is refused with its limits") {
    const auto refuses = [](const char* message, const stream::checkpointer_options& given) {
        CHECK_THROWS_WITH_AS(checkpointer(alone(), 1, given), Contains(message),
                             std::invalid_argument);
    };
    for (const std::string& name : {std::string(), std::string("a/b"), std::string(101, 'a')})
        refuses("a job's name has 1 to 100", {.job = name});
    for (const std::uint32_t groups : {0U, 32'769U})
        refuses("key_groups is 1 to 32,768", {.job = "j", .key_groups = groups});
    for (const std::size_t size : {0U, (16U << 20U) + 1})
        refuses("object_bytes is 1 byte to 16 MiB", {.job = "j", .object_bytes = size});
    refuses("min_members", {.job = "j", .min_members = 0});
    refuses("keep", {.job = "j", .keep = 0});
    refuses("metadata has at most 512", {.job = "j", .metadata = std::string(513, 'm')});
    for (const gossip::duration time : {gossip::duration(999us), gossip::duration(24h + 1ms)}) {
        refuses("1 ms to 24 hours", {.job = "j", .interval = time});
        refuses("1 ms to 24 hours", {.job = "j", .epoch_timeout = time});
        refuses("1 ms to 24 hours", {.job = "j", .head_timeout = time});
        refuses("1 ms to 24 hours", {.job = "j", .join_delay = time});
        refuses("1 ms to 24 hours", {.job = "j", .roll_call = time});
    }
    CHECK_NOTHROW(checkpointer(alone(), 1,
                               {.job = std::string(100, 'a'),
                                .key_groups = 32'768,
                                .metadata = std::string(512, 'm'),
                                .interval = 24h,
                                .object_bytes = 16U << 20U}));
}

TEST_CASE("two starts from an identity without entropy greet as different members") {
    gossip::identity who;
    who.name = who.address = "anna";
    who.seeds = {"bert"};
    const auto greeting = [&] {
        checkpointer started(who, {.job = "j"});
        started.tick({});
        std::vector<std::byte> buffer(2048);
        buffer.resize(started.poll_outgoing(buffer).value().size);
        return buffer;
    };
    CHECK((greeting() != greeting()));
}

TEST_CASE("a refused snapshot says why, and leaves its epoch open") {
    testing::memory_store store;
    single<crdt::g_counter> one{store, {.job = "job", .key_groups = 2, .inputs = {"a"}}};
    const checkpointer::snapshot good{.inputs = {{"a", {"1"}}}};
    const auto refuses = [&](const char* why, unsigned epoch, const checkpointer::snapshot& given) {
        CHECK_THROWS_WITH_AS(one.its.submit(1, epoch, given), Contains(why), std::invalid_argument);
    };
    CHECK_FALSE(one.its.submit(1, 1, good));
    one.its.confirm_restore(one.next<checkpointer::restore>().generation);
    one.next<checkpointer::begin>();
    refuses("epoch 2 comes before that epoch has begun", 2, good);
    refuses("key group 2, which is not", 1, {.groups = {{2, {}}}, .inputs = good.inputs});
    refuses("key group 3, which is not", 1, {.inputs = good.inputs, .summaries = {{3, {}}}});
    refuses("lacks the input a", 1, {});
    refuses("has the input b, which is not", 1, {.inputs = {{"a", {}}, {"b", {}}}});
    for (const unsigned generation : {0U, 2U}) CHECK_FALSE(one.its.submit(generation, 1, good));

    CHECK(one.its.submit(1, 1, good));
    refuses("epoch 1 was submitted before", 1, good);
    refuses("epoch 2 comes before that epoch has begun", 2, good);
    CHECK(one.next<checkpointer::committed>().epoch == 1);
    one.its.fail(1, "a test");
    CHECK_FALSE(one.its.submit(1, 2, good));
    CHECK(one.next<checkpointer::restore>().inputs == good.inputs);
}

TEST_CASE_FIXTURE(cluster, "a worker that does not fit the stored job stops and writes nothing") {
    start();
    commit();
    contents before = contents_of(data);
    auto other = options;
    other.inputs.emplace_back("c");
    CHECK(single<std::monostate>{data, other}.error() == Contains("this program has none"));
    CHECK(single<crdt::max_register<std::uint64_t>>{data, other}.error() ==
          Contains("the summary has another type"));
    other.key_groups = 8;
    CHECK(single<crdt::g_counter>{data, other}.error() == Contains("with 4 key groups, not 8"));
    CHECK(contents_of(data) == before);

    input_length = 0;
    run_until([&] { return last().has_finished; });
    before = contents_of(data);
    other.key_groups = 4;
    CHECK(single<crdt::g_counter>{data, other}.error() == Contains("has finished without c"));
    CHECK(contents_of(data) == before);
}

TEST_CASE_FIXTURE(cluster, "a worker that stands by has a problem only while no member answers") {
    options.head_timeout = 2s;
    options.join_delay = 10s;
    start();
    commit();
    start();
    net.cut(0, 1);
    net.cut(1, 0);
    run_for(4s);
    CHECK(problems() == Contains("another secret, cluster label or job name, or blocked UDP"));
    net.heal();
    run_for(4s);
    CHECK(status().phase == stream::checkpointer_phase::standby);
    CHECK(problems() == "");

    gossip::config stranger = alone();
    stranger.secret = {std::byte{2}};
    workers.emplace_back();
    net.add(stranger.name, checkpointer(stranger, 99, options));
    run_for(4s);
    CHECK(problems() == Contains("no member answers this worker"));
}

TEST_CASE("calls for generation 0 do not make a running worker count as hung") {
    testing::memory_store store;
    single<crdt::g_counter> one{store, {.job = "job", .interval = 3s, .epoch_timeout = 1s}};
    one.its.confirm_restore(one.next<checkpointer::restore>().generation);
    one.its.submit(1, one.next<checkpointer::begin>().epoch, {});
    one.next<checkpointer::committed>();
    one.its.confirm_restore(0);
    one.its.fail(0, "before the first restore");
    one.next<checkpointer::begin>();
    CHECK(one.its.status().problems.empty());
}

TEST_CASE_FIXTURE(cluster, "a member says that its positions are too large to report") {
    start(2);
    commit();
    checkpointer& second = net.engine(head().members.at(1).name == "w0" ? 0 : 1);
    checkpointer::snapshot huge;
    const inner::head at = head();
    for (const auto& [name, owner] : at.inputs)
        if (owner == 1) huge.inputs[name].position.resize(16U << 20U);
    REQUIRE(second.submit(1, 2, std::move(huge)));
    net.run_for(200ms);
    const auto problems = second.status().problems;
    REQUIRE(problems.size() == 1);
    CHECK(doctest::String(problems[0].c_str()) == Contains("positions and summary exceed 16 MiB"));
}

} // namespace checkpointer_refusals_test
