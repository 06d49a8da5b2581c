// SPDX-License-Identifier: Apache-2.0
// What tables cost, counted in steps and bytes.
#include "../support/journal_keeper.hpp"

#include <crdt/g_set.hpp>
#include <crdt/or_set.hpp>
#include <gossip/random.hpp>

#include <boost/hana/define_struct.hpp>
#include <doctest/doctest.h>

#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace keyed_costs_test {

using namespace keyed_support;
using namespace std::chrono_literals;
using stream::timestamp;
namespace keyed = stream::detail::keyed;

/// A step is a read, or a record that a scan visits.
class counting_store final : public keyed::local_store {
public:
    explicit counting_store(std::size_t& steps) : steps_(steps) {}

    std::optional<std::string_view> get(std::uint32_t group, std::string_view key) override {
        ++steps_;
        return inner_.get(group, key);
    }
    void scan(std::uint32_t group, std::string_view from, std::string_view to,
              keyed::visitor visit) override {
        ++steps_;
        inner_.scan(group, from, to, [&](const keyed::record& entry) {
            ++steps_;
            return visit(entry);
        });
    }
    void apply(std::uint32_t group, std::span<const keyed::record> records) override {
        inner_.apply(group, records);
    }
    void clear(std::uint32_t group) override { inner_.clear(group); }
    void stage(std::uint32_t group, std::uint64_t offset, std::string_view bytes) override {
        inner_.stage(group, offset, bytes);
    }
    void read_staged(std::uint32_t group, std::uint64_t offset, std::span<char> into) override {
        inner_.read_staged(group, offset, into);
    }
    void drop_staged(std::uint32_t group) override { inner_.drop_staged(group); }

private:
    std::size_t& steps_;
    keyed::block_store inner_;
};

constexpr std::size_t max_pending_bytes = 1'000'000;

struct counted : journal_keeper {
    counted() { restore(state); }

    std::size_t steps = 0;
    stream::keyed_state state{std::make_unique<counting_store>(steps), {max_pending_bytes}};
};

struct with_lists : counted {
    using list_key = std::pair<int, int>;
    static constexpr int list_count = 3, length = 600;

    with_lists() {
        for (int list = 0; list < list_count; ++list)
            for (int index = 0; index < length; ++index)
                lists.put(0, {list, index}, std::string(100, 'v'));
        run_epoch(state);
        steps = 0;
    }
    /// The index of the list's first item, or -1.
    int front(int list) const {
        int index = -1;
        lists.scan(0, {list, 0}, {list + 1, 0}, [&](const list_key& key, const std::string&) {
            index = key.second;
            return false;
        });
        return index;
    }

    stream::ordered_table<list_key, std::string> lists =
        state.ordered_table<list_key, std::string>(1);
};

TEST_CASE_FIXTURE(with_lists, "a scan reads nothing beyond its end") {
    lists.scan(0, {1, 5}, {1, 7}, [](const list_key&, const std::string&) {});
    CHECK(steps <= 3);
}

TEST_CASE_FIXTURE(with_lists, "taking the first item of a list does not pass those taken before") {
    int first_list = 0;
    SUBCASE("of one list") { first_list = list_count - 1; }
    SUBCASE("of several lists in turns") {}
    std::size_t taken = 0;
    for (int index = 0; index < length; ++index) {
        for (int list = first_list; list < list_count; ++list, ++taken) {
            REQUIRE(front(list) == index);
            lists.erase(0, {list, index});
        }
    }
    CHECK(steps < 10 * taken);
}

TEST_CASE_FIXTURE(with_lists, "scans pass a run of erased items once, before and after its seal") {
    int kept = 0;
    SUBCASE("the run ends the list") { kept = 0; }
    SUBCASE("the run begins the list") { kept = length - 1; }
    for (int list = 0; list < list_count; ++list)
        for (int index = 0; index < length; ++index)
            if (index != kept) lists.erase(0, {list, index});

    for (const bool is_sealed : {false, true}) {
        CAPTURE(is_sealed);
        if (is_sealed) commit(state.seal(epoch + 1));
        steps = 0;
        for (int round = 0; round < 30; ++round) {
            for (int list = 0; list < list_count; ++list) {
                std::vector<int> found;
                lists.scan(0, {list, 0}, {list + 1, 0},
                           [&](const list_key& key, const auto&) { found.push_back(key.second); });
                REQUIRE(found == std::vector{kept});
            }
        }
        CHECK(steps < 2 * list_count * length);
    }
    lists.put(0, {1, 300});
    lists.erase(0, {1, kept});
    CHECK(front(1) == 300);
    run_epoch(state);
    CHECK(front(1) == 300);
}

TEST_CASE_FIXTURE(with_lists, "adding or erasing a key that was just read asks the store once") {
    for (const bool is_present : {false, true, false}) {
        steps = 0;
        REQUIRE(lists.contains(0, {9, 9}) == is_present);
        if (is_present)
            CHECK(lists.erase(0, {9, 9}));
        else
            lists.put(0, {9, 9});
        CHECK(steps == 1);
        run_epoch(state);
        CHECK(lists.erase(0, {9, 9}) != is_present);
        restore(state);
        lists.contains(0, {0, 0}); // reads the table's type
    }
}

/// How often change(count) runs until the state is full.
std::size_t changes_until_full(const stream::keyed_state& state, auto change) {
    int count = 0;
    while (!state.is_full() && count < 11'000) change(count++);
    return static_cast<std::size_t>(count);
}

TEST_CASE_FIXTURE(counted, "a large value does not hide the growth of others from is_full") {
    constexpr std::size_t size = 10'000;
    const auto texts = state.table<int, std::string>(1);
    texts.put(0, -1, std::string(max_pending_bytes / 2, 'v'));
    run_epoch(state);
    int key_count = 1000;
    SUBCASE("of new values") {}
    SUBCASE("of values that have changed before") { key_count = 5; }
    texts.update(0, -1) += 'v';
    const auto append = [&](int count) { texts.update(0, count % key_count).append(size, 'v'); };
    CHECK(changes_until_full(state, append) * size < max_pending_bytes * 6 / 10);
}

TEST_CASE_FIXTURE(counted, "is_full sees large values that alternate with small ones") {
    constexpr std::size_t size = 10'000;
    const auto texts = state.table<int, std::string>(1);
    const auto put_seven = [&](int count) {
        for (int index = 0; index < 7; ++index)
            texts.put(0, 7 * count + index, std::string(index == 3 ? size : 0, 'v'));
    };
    CHECK(changes_until_full(state, put_seven) * size < max_pending_bytes * 11 / 10);
}

using number_set = std::set<std::uint32_t>;
struct profile {
    using page_map = std::map<std::string, std::vector<std::optional<number_set>>>;
    BOOST_HANA_DEFINE_STRUCT(profile, (page_map, pages));
};

/// Each value gets 200 elements of a set, which take about 40 bytes each.
template <class Value>
void check_nodes_count(auto insert) {
    counted job;
    const auto table = job.state.table<int, Value>(1);
    const auto check_bound = [&](auto change) {
        const std::size_t node_bytes = changes_until_full(job.state, change) * 200 * 40;
        CHECK(node_bytes < max_pending_bytes * 13 / 10);
        CHECK(node_bytes > max_pending_bytes / 3);
        job.run_epoch(job.state);
    };
    check_bound([&](int key) {
        for (std::uint32_t number = 0; number < 200; ++number) insert(table.update(0, key), number);
    });
    check_bound([&](int key) {
        if (table.contains(0, key)) return static_cast<void>(table.update(0, key));
        Value& value = table.update(0, key);
        for (std::uint32_t number = 0; number < 200; ++number) insert(value, number);
    });
}

TEST_CASE("is_full counts the nodes of sets, in new values and in decoded ones") {
    SUBCASE("alone") {
        check_nodes_count<number_set>([](auto& set, std::uint32_t number) { set.insert(number); });
    }
    SUBCASE("nested") {
        check_nodes_count<profile>([](profile& value, std::uint32_t number) {
            auto& sets = value.pages["home"];
            sets.resize(2, number_set());
            sets[number % 2]->insert(number);
        });
    }
    SUBCASE("in CRDTs") {
        const auto add = [](auto& set, std::uint32_t number) { set.add({1}, number); };
        check_nodes_count<crdt::g_set<std::uint32_t>>(add);
        check_nodes_count<crdt::or_set<std::uint32_t>>(add);
    }
}

TEST_CASE_FIXTURE(counted, "is_full leaves out the decoding of the largest value, and no more") {
    constexpr std::uint32_t stored = 30'000; // above the limit once they are decoded
    const auto sets = state.table<int, number_set>(1);
    for (const int key : {0, 1})
        for (std::uint32_t number = 0; number < stored; ++number)
            sets.update(0, key).insert(number);
    run_epoch(state);

    std::uint32_t next = stored;
    for (int epoch_count = 0; epoch_count < 2; ++epoch_count) {
        const auto add_ten = [&](int /*count*/) {
            for (int left = 10; left > 0; --left) sets.update(0, 0).insert(next++);
        };
        const std::size_t node_bytes = changes_until_full(state, add_ten) * 10 * 40;
        CHECK(node_bytes > max_pending_bytes / 2);
        CHECK(node_bytes < max_pending_bytes);
        run_epoch(state);
    }
    CHECK(changes_until_full(state, [&](int key) { sets.update(0, key % 2); }) <= 3);

    run_epoch(state);
    const auto texts = state.table<int, std::string>(2);
    const auto add_text = [&](int key) { texts.put(0, key, std::string(10'000, 'v')); };
    CHECK(changes_until_full(state, add_text) * 10'000 < max_pending_bytes * 11 / 10);
}

TEST_CASE_FIXTURE(counted, "a plain value counts as its bytes and a small overhead") {
    constexpr std::size_t key_bytes = 5, overhead = sizeof(std::string) + 56 + key_bytes;
    const auto numbers = state.table<int, std::uint64_t>(1);
    const auto texts = state.table<int, std::string>(2);
    CHECK(changes_until_full(state, [&](int key) { numbers.put(0, key, 1); }) >=
          max_pending_bytes / (overhead + sizeof(std::uint64_t)));
    run_epoch(state);
    CHECK(changes_until_full(state, [&](int key) { texts.put(0, key, std::string(100, 'v')); }) >=
          max_pending_bytes / (overhead + sizeof(std::string) + 100));
}

/// A value with its own codec, which counts the bytes that it writes.
struct blob {
    static constexpr const char* schema_name = "blob";
    static inline std::size_t written_bytes = 0;
    std::string text;

    void write(wire::writer& writer) const {
        written_bytes += text.size();
        wire::put(writer, text);
    }
    void read(wire::reader& reader) { wire::get(reader, text); }
};

TEST_CASE_FIXTURE(counted, "a large value is not measured at each change") {
    const auto blobs = state.table<int, blob>(1);
    blobs.put(0, 0, {std::string(100'000, 'v')});
    for (int left = 10'000; left > 0; --left) blobs.update(0, 0).text += 'v';
    CHECK(blob::written_bytes < 10'000 * 200);
}

struct with_carts : counted {
    static timestamp day(int number) { return timestamp(number * 24h); }

    /// Fires all timers.
    std::size_t count_timers() const {
        std::size_t count = 0;
        while (carts.expire_next(0, stream::end_of_time, [](auto&&...) {})) ++count;
        return count;
    }

    stream::expiring_table<std::string, int> carts = state.expiring_table<std::string, int>(1);
};

TEST_CASE_FIXTURE(with_carts, "erased entries of an expiring table leave no timers") {
    bool is_extended = false, is_endless = false;
    SUBCASE("with their first deadlines") {}
    SUBCASE("with later deadlines") { is_extended = true; }
    SUBCASE("without deadlines") { is_endless = true; }
    SUBCASE("with deadlines that were lifted") { is_extended = is_endless = true; }
    for (int count = 0; count < 300; ++count) {
        const std::string key = std::to_string(is_endless ? count : count % 10);
        if (is_extended) carts.update(0, key, day(count));
        if (count % 7 == 0) run_epoch(state);
        carts.update(0, key, is_endless ? timestamp::max() : day(count + 1));
        if (count % 5 == 0) run_epoch(state);
        REQUIRE(carts.erase(0, key));
    }
    CHECK(count_timers() == 0);
}

TEST_CASE_FIXTURE(with_carts, "stale timers stay few beside a stream of entries that expire") {
    for (int count = 0; count < 3000; ++count) {
        carts.update(0, std::to_string(count), timestamp(count * 1s + 100s));
        carts.expire(0, timestamp(count * 1s));
        if (count % 10 != 0) continue;
        for (const int days : {30, 31}) carts.update(0, "cart", day(days) + count * 1s);
        carts.erase(0, "cart");
    }
    carts.expire(0, day(1));
    CHECK(count_timers() < 50);
}

TEST_CASE("an expiring table equals a plain map, whichever timers it has cancelled or moved") {
    for (std::uint64_t seed = 0; seed < 3; ++seed) {
        CAPTURE(seed);
        gossip::random random(seed);
        with_carts job;
        std::map<std::string, timestamp> deadlines;
        for (timestamp now; now < timestamp(2s); now += 1ms) {
            const std::string key = std::to_string(random.below(60));
            const timestamp deadline = now + 1ms * static_cast<int>(random.below(300));
            if (random.below(3) == 0) {
                REQUIRE(job.carts.erase(0, key) == (deadlines.erase(key) != 0));
            } else {
                job.carts.update(0, key, deadline);
                deadlines[key] = (std::max)(deadlines[key], deadline);
            }
            job.carts.expire(0, now, [&](timestamp time, const std::string& expired, int) {
                REQUIRE((time == now && deadlines.extract(expired).mapped() == now));
            });
            const auto is_due = [&](const auto& entry) { return entry.second <= now; };
            REQUIRE(std::ranges::none_of(deadlines, is_due));
            if (random.below(50) != 0) continue;
            job.run_epoch(job.state);
            if (random.below(5) == 0) job.restore(job.state);
        }
    }
}

TEST_CASE_FIXTURE(with_carts, "a key that leaves no room for its timer makes no entry") {
    const std::string longest(keyed::max_key_bytes - 8, 'k'), too_long = longest + 'k';
    CHECK_THROWS_AS(carts.update(0, too_long, day(1)), std::length_error);
    CHECK_FALSE(carts.contains(0, too_long));
    CHECK_FALSE(carts.erase(0, too_long));
    carts.update(0, longest, day(1));
    carts.expire(0, day(1));
    CHECK_FALSE(carts.contains(0, longest));
}

TEST_CASE_FIXTURE(counted, "the key of an erasure may lie in the value that it erases") {
    const auto names = state.expiring_table<std::string, std::string>(1);
    const std::string key(100, 'k');
    // These keep the check for stale timers from hiding one that was missed.
    for (int other = 0; other < 100; ++other) names.update(0, std::to_string(other), timestamp(1s));
    const std::string& name = names.update(0, key, timestamp(2s)) = key;
    CHECK(names.erase(0, name));
    names.expire(0, timestamp(1s));
    CHECK_FALSE(names.next_due(0, stream::end_of_time));
}

/// Only a text that is not null has an encoding.
struct shared_text {
    std::shared_ptr<std::string> text;

    void write(wire::writer& writer) const {
        if (!text) throw std::logic_error("no text");
        wire::put(writer, *text);
    }
    void read(wire::reader& reader) {
        wire::get(reader, *(text = std::make_shared<std::string>()));
    }
    bool operator==(const shared_text&) const = default;
};
struct note {
    BOOST_HANA_DEFINE_STRUCT(note, (int, count), (shared_text, text));
};

TEST_CASE_FIXTURE(counted, "a field that is zero is not encoded to measure it") {
    const auto notes = state.table<int, note>(1);
    for (int left = 20; left > 0; --left) CHECK_NOTHROW(++notes.update(0, 1).count);
}

} // namespace keyed_costs_test
