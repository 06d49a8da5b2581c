// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Deep and wide ordered trees.
#include "../../cases.hpp"
#include "../support/ordered_tree_steps.hpp"
#include "../support/outlines.hpp"

#include <crdt/json.hpp>
#include <crdt/print.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <exception>
#include <functional>
#include <optional>
#include <pthread.h>
#include <utility>
#include <vector>

namespace ordered_tree_large_test {

using namespace outlines_test;
namespace testing = joinery::testing;

/// A node that counts how often nodes are compared.
struct counted {
    BOOST_HANA_DEFINE_STRUCT(counted, (std::uint32_t, n));
    static inline std::uint64_t comparisons = 0;

    friend bool operator==(const counted& a, const counted& b) { return (a <=> b) == 0; }
    friend std::strong_ordering operator<=>(const counted& a, const counted& b) {
        ++comparisons;
        return a.n <=> b.n;
    }
};

/// Runs f on a stack of 256 KB, which a recursion over the nodes overflows.
void on_small_stack(std::function<void()> f) {
    std::exception_ptr thrown;
    std::function<void()> guarded = [&] {
        try {
            f();
        } catch (...) {
            thrown = std::current_exception();
        }
    };
    const auto run = [](void* function) -> void* {
        (*static_cast<std::function<void()>*>(function))();
        return nullptr;
    };
    pthread_attr_t attributes;
    REQUIRE(pthread_attr_init(&attributes) == 0);
    REQUIRE(pthread_attr_setstacksize(&attributes, std::size_t{256} << 10U) == 0);
    pthread_t thread{};
    REQUIRE(pthread_create(&thread, &attributes, run, &guarded) == 0);
    pthread_join(thread, nullptr);
    pthread_attr_destroy(&attributes);
    if (thrown) std::rethrow_exception(thrown);
}

/// The nodes 0, 1, ..., each below the one before it if `is_chain`, or else all at the top.
class large_tree {
public:
    using tree = crdt::ordered_tree<counted>;

    explicit large_tree(bool is_chain) : is_chain_(is_chain) {}

    void check() {
        measure("insert", [&] { insert_all(); });
        measure("children", [&] { walk(); });
        measure("move forwards", [&] { move_all(false); });
        measure("move backwards", [&] { move_all(true); });
        measure("encode and decode", [&] { check_shape(wire::decode<tree>(wire::encode(all_))); });
        measure("print", [&] { CHECK(crdt::printed(all_).size() > std::size_t{10} * size_); });
        measure("JSON", [&] { check_shape(crdt::from_json<tree>(crdt::to_json(all_))); });
        measure("merge_reporting", [&] { report_all(); });
        merge_in_several_orders();
        measure("erase", [&] { erase_all(); });
    }

private:
    /// f may compare nodes O(n log n) times.
    template <class F>
    void measure(const string& what, F f) const {
        counted::comparisons = 0;
        f();
        const std::uint64_t each = counted::comparisons / size_;
        CHECK_MESSAGE(each <= 50U * static_cast<unsigned>(std::bit_width(size_)), what);
    }
    tree::parent_type parent_of(std::uint32_t n) const {
        return is_chain_ && n != 0 ? tree::parent_type(counted{n - 1}) : std::nullopt;
    }
    void check_shape(const tree& made) const {
        const auto nodes = made.value();
        std::uint32_t n = 0;
        while (n < nodes.size() && nodes[n] == std::pair(counted{n}, parent_of(n))) ++n;
        CHECK(n == size_);
        CHECK(made.size() == size_);
    }

    void insert_all() {
        for (std::uint32_t n = 0; n < size_; ++n)
            deltas_.push_back(all_.insert(anna, {n}, all_.gap(parent_of(n))));
        check_shape(all_);
    }
    void walk() const {
        std::uint32_t visited = 0;
        for (std::vector<counted> waiting = all_.children(); !waiting.empty(); ++visited) {
            const std::vector<counted> below = all_.children(waiting.back());
            waiting.pop_back();
            waiting.insert(waiting.end(), below.begin(), below.end());
        }
        CHECK(visited == size_);
    }
    /// Builds it from a list in the opposite order.
    void move_all(bool is_backwards) const {
        tree made;
        for (std::uint32_t n = 0; n < size_; ++n) made.insert(anna, {n}, made.gap({}, 0));
        for (std::uint32_t i = 0; i < size_; ++i) {
            const std::uint32_t n = is_backwards ? size_ - 1 - i : i;
            made.move(bert, {n}, is_backwards ? made.gap(parent_of(n), 0) : made.gap(parent_of(n)));
        }
        check_shape(made);
    }
    void report_all() const {
        tree reader;
        std::size_t reports = 0;
        const auto count = [&](crdt::change_kind, const counted&) { ++reports; };
        for (const tree& delta : deltas_) crdt::merge_reporting(reader, delta, count);
        CHECK(reports == size_);
    }
    void merge_in_several_orders() {
        measure("merge in order", [&] { merge_all(true); });
        std::reverse(deltas_.begin(), deltas_.end());
        measure("merge backwards", [&] { merge_all(true); });

        // In a chain, each delta of the second half then hangs a subtree below the deepest node.
        std::reverse(deltas_.begin(), deltas_.end());
        std::stable_partition(deltas_.begin(), deltas_.end(), [](const tree& delta) {
            return delta.context().last(anna) % 4 == 0;
        });
        measure("merge every other one first", [&] { merge_all(false); });

        testing::rng random(1);
        for (std::size_t left = deltas_.size(); left > 1; --left)
            std::swap(deltas_[left - 1], deltas_[wire::as_size(random.below(left))]);
        measure("merge shuffled with seed 1", [&] { merge_all(true); });
    }
    void merge_all(bool reads_each_time) const {
        tree reader;
        CHECK(reader.empty()); // builds the index
        for (const tree& delta : deltas_) {
            reader.merge(delta);
            if (reads_each_time) reader.contains({0});
        }
        check_shape(reader);
    }
    void erase_all() {
        tree reader = all_;
        CHECK_FALSE(reader.empty());
        for (const counted& node : all_.children()) reader.merge(all_.erase(bert, node));
        CHECK((all_.empty() && all_.hidden().empty()));
        CHECK((reader.empty() && reader == all_));
    }

    bool is_chain_;
    std::uint32_t size_ = std::max(joinery_test::share_of(100'000U), 3000U);
    tree all_;
    std::vector<tree> deltas_; ///< of the insertions
};

TEST_CASE("a long chain needs no recursion, and O(n log n) comparisons") {
    on_small_stack([] { large_tree(true).check(); });
}

TEST_CASE("a long list needs no recursion, and O(n log n) comparisons") {
    on_small_stack([] { large_tree(false).check(); });
}

// Walks along parents compare no nodes, so these compare the time of a chain with that of a list.

using numbers = crdt::ordered_tree<std::uint32_t>;

/// Nodes below node 0, as a chain or as a list.
struct history {
    static constexpr std::uint32_t size = 20'000;
    numbers all;
    std::vector<numbers> deltas;

    explicit history(bool is_chain) {
        deltas.push_back(all.insert(anna, 0, all.gap({})));
        for (std::uint32_t n = 1; n < size; ++n)
            deltas.push_back(all.insert(anna, n, all.gap(is_chain ? n - 1 : 0)));
    }
};

/// How many times as long f(history) takes for a chain as for a list.
template <class F>
double cost_of_depth(F f) {
    const auto time_of = [&](history made) {
        const std::clock_t start = std::clock();
        f(made);
        return static_cast<double>(std::clock() - start);
    };
    const double of_list = time_of(history(false));
    return time_of(history(true)) / of_list;
}

TEST_CASE("a subtree that arrives below a deep node costs no walk to the top") {
    const double ratio = cost_of_depth([](const history& made) {
        numbers reader;
        for (const std::uint32_t first : {1U, 2U})
            for (std::uint32_t n = first; n < history::size; n += 2) {
                reader.merge(made.deltas[n]);
                REQUIRE(reader.empty());
            }
    });
    CHECK(ratio < 4);
}

TEST_CASE("insertions below the nodes of a received chain share one walk to the top") {
    const double ratio = cost_of_depth([](const history& made) {
        numbers reader = made.all;
        for (std::uint32_t n = history::size; n-- > 0;)
            reader.insert(bert, history::size + n, reader.gap(n));
    });
    CHECK(ratio < 4);
}

/// The comparisons of nodes that a reporting merge takes.
std::uint64_t cost_of_reporting(large_tree::tree& state, const large_tree::tree& delta) {
    counted::comparisons = 0;
    crdt::merge_reporting(state, delta, [](crdt::change_kind, const counted&) {});
    return counted::comparisons;
}

TEST_CASE("reporting one node does not visit its subtree, if that stays in view or stays hidden") {
    constexpr std::uint32_t size = 2000;
    large_tree::tree writer, reader;
    std::vector<large_tree::tree> deltas{writer.insert(anna, {0}, writer.gap({}))};
    for (std::uint32_t n = 1; n < size; ++n)
        deltas.push_back(writer.insert(anna, {n}, writer.gap(counted{n - 1})));

    for (; deltas.size() > 1; deltas.pop_back())
        REQUIRE(cost_of_reporting(reader, deltas.back()) < size / 2);
    reader.merge(deltas.back());
    REQUIRE(reader.size() == size);
    CHECK(cost_of_reporting(reader, writer.move(anna, {1}, writer.gap({}))) < size / 2);
}

} // namespace ordered_tree_large_test
