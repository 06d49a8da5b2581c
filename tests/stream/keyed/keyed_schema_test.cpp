// SPDX-License-Identifier: Apache-2.0
// Programs with different types take turns on table 1 of one checkpoint.
#include "../support/journal_keeper.hpp"

#include <containers/hex.hpp>
#include <crdt/lww_register.hpp>
#include <gossip/random.hpp>

#include <boost/hana/define_struct.hpp>
#include <cereal/types/chrono.hpp>
#include <cereal/types/complex.hpp>
#include <cereal/types/deque.hpp>
#include <cereal/types/list.hpp>
#include <cereal/types/queue.hpp>
#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace keyed_schema_test {

using namespace keyed_support;
using namespace std::chrono_literals;
using doctest::Contains;
using std::chrono::milliseconds;
using std::chrono::seconds;
namespace keyed = stream::detail::keyed;

template <class T>
struct box {
    BOOST_HANA_DEFINE_STRUCT(box, (T, content));
    bool operator==(const box&) const = default;
};
struct item {
    BOOST_HANA_DEFINE_STRUCT(item, (int, count));
    bool operator==(const item&) const = default;
};
struct priced_item {
    BOOST_HANA_DEFINE_STRUCT(priced_item, (int, count), (int, price));
    bool operator==(const priced_item&) const = default;
};
struct open_item {
    BOOST_HANA_DEFINE_STRUCT(open_item, (int, count), (wire::unknown_members, others));
    bool operator==(const open_item&) const = default;
};
template <class Duration>
struct timed_item {
    BOOST_HANA_DEFINE_STRUCT(timed_item, (int, count), (Duration, delay));
    bool operator==(const timed_item&) const = default;
};
template <class Duration>
struct tree {
    BOOST_HANA_DEFINE_STRUCT(tree, (Duration, delay), (std::vector<tree>, children));
    bool operator==(const tree&) const = default;
};

/// Each call is a run of another program, which uses the key 1 of key group 0.
struct versions : journal_keeper {
    template <class Value>
    void write(const Value& value) {
        run<Value>([&](const auto& table) { table.put(0, 1, value); });
    }
    template <class Value>
    Value rewrite() {
        Value value;
        run<Value>([&](const auto& table) { value = table.update(0, 1); });
        return value;
    }
    /// The error of the restore; empty if there is none.
    template <class Value>
    doctest::String refusal(const stream::keyed_state_options& options = {}) try {
        stream::keyed_state state(options);
        state.table<int, Value>(1);
        restore(state);
        return "";
    } catch (const stream::keyed_state_error& error) {
        return error.what();
    }
    template <class Value>
    void run(auto change) {
        stream::keyed_state state;
        const auto table = state.table<int, Value>(1);
        restore(state);
        change(table);
        run_epoch(state);
    }

    /// Appends a record to key group 0, in an epoch of its own.
    void append(const keyed::record& record) {
        std::string bytes;
        keyed::append_header(bytes, 0);
        keyed::append(bytes, record);
        auto& [about, stored] = journals.at(0);
        const std::vector added(keyed::bytes_of(bytes).begin(), keyed::bytes_of(bytes).end());
        stored.insert(stored.end(), added.begin(), added.end());
        about.append(++epoch, added, about.begin);
    }
    static inline const std::string layout_key{110, 1};
};

template <class New, class Old>
doctest::String refusal_after(const Old& value) {
    versions job;
    job.write(value);
    return job.refusal<New>();
}
template <class New, class Old>
New read_as(const Old& value) {
    versions job;
    job.write(value);
    return job.rewrite<New>();
}
/// Why a value of `Old` would be misread as `New`; empty if it would not. It compiles no table.
template <class Old, class New>
doctest::String conflict_of(const Old& value) {
    const auto stored = keyed::value_layout::decode(keyed::layout_of<Old>().encode());
    const keyed::part_messages conflicts = stored.conflicts_with(keyed::layout_of<New>());
    const std::string* found = conflicts.find_in(keyed::text_of(wire::encode_nested(value)));
    return found != nullptr ? found->c_str() : "";
}
template <class New, class Old>
doctest::String field_conflict(const Old& content) {
    return conflict_of<box<Old>, box<New>>({content});
}

TEST_CASE_FIXTURE(versions, "a changed unit of time is refused at the restore") {
    write(timed_item<seconds>{1, 90s});
    CHECK(refusal<timed_item<milliseconds>>() ==
          Contains("table 1 of key group 0 has values of another type: the field \"delay\" is "
                   "stored as signed integer in units of 1 s, but this program expects signed "
                   "integer in units of 1/1000 s"));
    SUBCASE("also after a program without the field has written") {
        rewrite<item>();
        CHECK(refusal<timed_item<milliseconds>>() == Contains("\"delay\""));
    }
    CHECK(rewrite<timed_item<seconds>>().delay == 90s);
}

TEST_CASE_FIXTURE(versions, "a changed unit of time is refused in an expiring table") {
    stream::keyed_state first, second;
    restore(first);
    first.expiring_table<int, timed_item<seconds>>(1).update(0, 1, {}).delay = 90s;
    run_epoch(first);
    restore(second);
    CHECK_THROWS_WITH((second.expiring_table<int, timed_item<milliseconds>>(1)),
                      Contains("\"delay\""));
}

TEST_CASE("a changed unit of time is found wherever it is in a value") {
    using std::deque, std::map, std::optional, std::pair, std::variant, std::vector;
    using ms = milliseconds;
    CHECK(field_conflict<box<ms>>(box<seconds>{1s}) == Contains("\"content.content\""));
    CHECK(field_conflict<vector<ms>>(vector{1s}) == Contains("\"content[]\""));
    CHECK(field_conflict<std::set<ms>>(std::set{1s}) == Contains("\"content[]\""));
    CHECK(field_conflict<std::array<ms, 1>>(std::array{1s}) == Contains("\"content[]\""));
    CHECK(field_conflict<optional<ms>>(optional(1s)) == Contains("\"content\""));
    CHECK(field_conflict<pair<int, ms>>(pair(1, 1s)) == Contains("\"content<1>\""));
    CHECK(field_conflict<map<ms, int>>(map<seconds, int>{{1s, 1}}) == Contains("content[]<0>"));
    CHECK(field_conflict<map<int, ms>>(map<int, seconds>{{1, 1s}}) == Contains("content[]<1>"));
    CHECK(field_conflict<variant<ms, seconds>>(variant<seconds, ms>(1s)) == Contains("content<0>"));
    CHECK(field_conflict<deque<box<ms>>>(deque{box<seconds>{1s}}) == Contains("content[].content"));
    CHECK(field_conflict<std::queue<ms>>(std::queue(deque{1s})) == Contains("\"content[]\""));
    CHECK(field_conflict<stream::timestamp>(std::chrono::sys_seconds(1s)) == Contains("1/1000 s"));
    CHECK(field_conflict<tree<ms>>(tree<seconds>{0s, {{1s, {}}}}) == Contains("content.delay"));
    CHECK(conflict_of<crdt::lww_register<seconds>, crdt::lww_register<ms>>({}) ==
          Contains("1/1000 s"));
}

TEST_CASE("other types without a name are not mistaken for each other") {
    using std::deque;
    using std::chrono::duration;
    using steady_time = std::chrono::time_point<std::chrono::steady_clock, milliseconds>;
    CHECK(field_conflict<steady_time>(stream::timestamp(1s)) == Contains("steady clock"));
    CHECK(field_conflict<duration<unsigned>>(1s) == Contains("expects unsigned integer"));
    CHECK(field_conflict<duration<double>>(1s) == Contains("expects float64"));
    CHECK(field_conflict<item>(1s) == Contains("expects struct"));
    CHECK(field_conflict<deque<int>>(1s) == Contains("expects list"));
    CHECK(field_conflict<deque<unsigned>>(deque{1}) == Contains("expects unsigned integer"));
    CHECK(field_conflict<deque<std::uint32_t>>(deque<std::uint8_t>{200}) == Contains("byte"));
    CHECK(field_conflict<std::complex<double>>(std::complex(1.0F)) == Contains("float32"));
    CHECK(field_conflict<deque<std::vector<std::int64_t>>>(deque<std::vector<int>>{{1}}) ==
          Contains("int32"));
}

TEST_CASE("a type without a name may become one that reads the same bytes right") {
    using std::deque;
    CHECK(field_conflict<seconds>(std::chrono::duration<std::int32_t>(1)) == "");
    CHECK(field_conflict<stream::timestamp>(1ms) == "");
    CHECK(field_conflict<deque<seconds>>(deque{1}) == "");
    CHECK(field_conflict<deque<deque<std::string>>>(deque<std::vector<std::string>>{{"a"}}) == "");
    CHECK(read_as<box<std::list<std::int64_t>>>(box<deque<int>>{{-7}}).content.front() == -7);
}

/// Its bytes are milliseconds, whatever it keeps in memory.
template <class Duration>
struct interval {
    using value_type = Duration;
    Duration length = {};

    void save(auto& archive) const { archive(milliseconds(length)); }
    void load(auto& archive) {
        milliseconds stored{};
        archive(stored);
        length = std::chrono::duration_cast<Duration>(stored);
    }
    bool operator==(const interval&) const = default;
};

TEST_CASE("the member types of a class with its own cereal functions may change") {
    CHECK(field_conflict<interval<milliseconds>>(interval<seconds>{90s}) == "");
}

template <int Id>
struct entity {
    template <int Other>
    using links = std::vector<entity<Other>>;
    BOOST_HANA_DEFINE_STRUCT(entity, (links<0>, a), (links<1>, b), (links<2>, c), (links<3>, d),
                             (links<4>, e), (links<5>, f), (seconds, age));
};

TEST_CASE("the layout of structs that all contain each other stays small") {
    const keyed::value_layout layout = keyed::layout_of<entity<0>>();
    CHECK(layout.parts.size() < 1100);
    CHECK(layout.parts.at("age").unit == "1 s");
}

TEST_CASE_FIXTURE(versions, "a unit may change while no entry has a value in that field") {
    write(timed_item<seconds>{1, 0s});
    SUBCASE("the field is zero") {}
    SUBCASE("the table is empty") {
        write(timed_item<seconds>{1, 90s});
        run<timed_item<seconds>>([](const auto& table) { table.erase(0, 1); });
    }
    write(timed_item<milliseconds>{1, 5ms});
    CHECK(rewrite<timed_item<milliseconds>>().delay == 5ms);
    CHECK(refusal<timed_item<seconds>>() == Contains("\"delay\""));
}

TEST_CASE_FIXTURE(versions, "a table that has no stored layout gets one with its next change") {
    write(timed_item<seconds>{1, 90s});
    append({layout_key}); // as a worker of 0.6 leaves the group
    CHECK(refusal<priced_item>() == Contains("the field \"price\" is new or retyped"));
    CHECK(refusal<timed_item<milliseconds>>() == "");
    CHECK(rewrite<timed_item<seconds>>().delay == 90s);
    CHECK(refusal<timed_item<milliseconds>>() == Contains("\"delay\""));
}

TEST_CASE("an older program keeps a new field of the value, of a member, or of an open element") {
    const auto survives = []<class Old, class New>(const Old&, const New& value) {
        versions job;
        job.write(Old{});
        job.write(value);
        CHECK(job.refusal<Old>({.checks_newer_values = true}) == "");
        job.rewrite<Old>();
        return job.rewrite<New>() == value;
    };
    const priced_item priced{1, 2};
    CHECK(survives(item{}, priced));
    CHECK(survives(box<item>{}, box<priced_item>{priced}));
    CHECK(survives(std::vector<open_item>{}, std::vector{priced}));
}

TEST_CASE_FIXTURE(versions, "an older program names a new field that an element cannot keep") {
    write(std::vector<priced_item>{{1, 0}});
    CHECK(refusal<std::vector<item>>({.checks_newer_values = true}) == "");
    CHECK(rewrite<std::vector<item>>().at(0).count == 1);

    write(std::vector<priced_item>{{1, 2}});
    CHECK(refusal<std::vector<item>>() == "");
    const doctest::String early = refusal<std::vector<item>>({.checks_newer_values = true});
    CHECK(early == Contains("table 1 of key group 0 has a value that this program cannot read"));
    CHECK(early == Contains("the field \"[].price\""));
    CHECK(early == Contains("wire::unknown_members"));
    CHECK_THROWS_WITH_AS(rewrite<std::vector<item>>(), early.c_str(), stream::keyed_state_error);
}

TEST_CASE_FIXTURE(versions, "an optional member cannot keep a new field either") {
    write(box<std::optional<priced_item>>{priced_item{1, 2}});
    CHECK_THROWS_WITH(rewrite<box<std::optional<item>>>(), Contains("\"content.price\""));
}

TEST_CASE_FIXTURE(versions, "an older program reads a variant until it has a new alternative") {
    using older = std::variant<int>;
    using newer = std::variant<int, std::string>;
    write(older(7));
    CHECK(rewrite<newer>() == newer(7));
    CHECK(rewrite<older>() == older(7));
    write(newer("text"));
    CHECK_THROWS_AS(rewrite<older>(), stream::keyed_state_error);
    CHECK(refusal<older>({.checks_newer_values = true}) == Contains("cannot read"));
}

TEST_CASE_FIXTURE(versions, "a struct that gains a field must have all that were ever stored") {
    write(priced_item{1, 2});
    write(item{1});
    const doctest::String message = refusal<timed_item<seconds>>();
    CHECK(message == Contains("table 1 of key group 0"));
    CHECK(message == Contains("this program lacks the field \"price\""));
    CHECK(message == Contains("each field that was ever stored"));
}

TEST_CASE("an integer widens from 16 bits on, but not in a vector, an array or a key") {
    using narrow = std::uint16_t;
    using wide = std::uint64_t;
    CHECK(read_as<wide>(narrow{300}) == 300);
    CHECK(read_as<box<wide>>(box<narrow>{300}).content == 300);
    CHECK(read_as<std::map<wide, std::set<wide>>>(std::map<narrow, std::set<narrow>>{{1, {300}}})
              .at(1)
              .contains(300));
    CHECK_THROWS_WITH(read_as<narrow>(wide{1} << 16U), Contains("cannot read"));
    CHECK_THROWS_WITH(read_as<box<narrow>>(box<wide>{1U << 16U}), Contains("a wider type"));

    CHECK(refusal_after<box<wide>>(box<std::uint8_t>{7}) ==
          Contains("the field \"content\" is stored with another type"));
    CHECK(refusal_after<int>(narrow{7}) == Contains("values of another type"));
    CHECK(refusal_after<box<std::int64_t>>(box<narrow>{7}) == Contains("signedness"));
    CHECK(refusal_after<std::vector<wide>>(std::vector<narrow>{7}) == Contains("may widen only"));
    CHECK(refusal_after<std::array<wide, 1>>(std::array<narrow, 1>{7}) == Contains("may widen"));
}

TEST_CASE_FIXTURE(versions, "a key keeps its type") {
    write(7);
    stream::keyed_state state;
    restore(state);
    CHECK_THROWS_WITH((state.table<std::int64_t, int>(1)),
                      Contains("stored as i32, but this program expects i64"));
    state.table<std::int64_t, int>(2).put(0, 90, 1);
    run_epoch(state);
    stream::keyed_state other;
    restore(other);
    CHECK_THROWS_WITH((other.table<stream::timestamp, int>(2)), Contains("keys of another type"));
}

TEST_CASE("a table of optional values tells an absent key from an empty value") {
    journal_keeper job;
    stream::keyed_state state;
    job.restore(state);
    const auto plain = state.table<int, std::optional<int>>(1);
    const auto expiring = state.expiring_table<int, std::optional<int>>(2);
    plain.put(0, 1);
    expiring.update(0, 1, {});
    job.run_epoch(state);
    CHECK((plain.find(0, 1).has_value() && expiring.find(0, 1).has_value()));
    CHECK_FALSE(plain.find(0, 2).has_value());
    CHECK_FALSE(expiring.find(0, 2).has_value());
}

TEST_CASE("a layout keeps its bytes") {
    CHECK(containers::to_hex(keyed::layout_of<box<stream::timestamp>>().encode()) ==
          "00"
          "0000000000000000"
          "00"
          "06737472756374"
          "00"
          "00" // the struct
          "07636f6e74656e74"
          "5bc1be90be18dc9d" // its field's path and ids
          "067369676e6564"
          "07696e7465676572"
          "08312f313030302073"
          "0c73797374656d20636c6f636b");
}

TEST_CASE("any bytes as a layout or as the marker of a drop are read or refused") {
    const std::string layout = keyed::layout_of<timed_item<seconds>>().encode();
    std::size_t refused = 0;
    for (std::uint64_t seed = 0; seed < 400; ++seed) {
        CAPTURE(seed);
        gossip::random random(seed);
        const bool is_layout = seed % 2 == 0;
        std::string key = is_layout ? versions::layout_key : std::string{112, 2};
        std::string bytes = is_layout ? layout : std::string{1, 0};
        std::string& damaged = !is_layout && random.below(2) == 0 ? key : bytes;
        if (random.below(4) == 0) damaged.resize(1 + random.below(damaged.size() + 2));
        damaged[random.below(damaged.size())] = static_cast<char>(random.below(256));

        versions job;
        job.write(timed_item<seconds>{1, 90s});
        job.append({key, bytes});
        try {
            const seconds delay = job.rewrite<timed_item<seconds>>().delay;
            CHECK(delay == 90s);
        } catch (const stream::keyed_state_error&) {
            ++refused;
        }
    }
    CHECK((refused > 0 && refused < 400));
}

TEST_CASE_FIXTURE(versions, "a table can be reopened as an ordered table, and scanned") {
    run<int>([](const auto& table) {
        for (const int key : {300, -7, 5, 0, 2}) table.put(0, key, 10 * key);
    });
    run<int>([](const auto& table) { table.erase(0, 5); });

    stream::keyed_state state;
    const auto ordered = state.ordered_table<int, int>(1);
    restore(state);
    std::vector<int> keys;
    ordered.scan(0, {}, {}, [&](int key, int value) {
        CHECK(value == 10 * key);
        keys.push_back(key);
    });
    CHECK(keys == std::vector{-7, 0, 2, 300});
}

} // namespace keyed_schema_test
