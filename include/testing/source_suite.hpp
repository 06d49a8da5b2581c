// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/source.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::testing {

/// Checks what stream::source promises. `open()` opens the source anew, on an input that ends and
/// does not change. It needs two partitions with at least three records each, and an empty one.
///
/// run() returns what does not hold, in words; records() what the source gave, to be compared with
/// what was put in. run_removal() checks that a source reports what its input loses.
template <class Open>
    requires stream::source<std::invoke_result_t<Open&>>
class source_suite {
    using source_type = std::invoke_result_t<Open&>;
    using clock = std::chrono::steady_clock;

public:
    struct item {
        std::uint64_t offset = 0;
        std::string bytes;
        friend bool operator==(const item&, const item&) = default;
    };
    using items = std::vector<item>;

    /// A partition that gives nothing for as long as `patience` counts as stuck.
    explicit source_suite(Open open, std::chrono::milliseconds patience = std::chrono::seconds(10))
        : open_(std::move(open)), patience_(patience) {}

    std::vector<std::string> run() {
        all_.clear();
        broken_.clear();
        guarded([&] { whole(); });
        if (broken_.empty() && !is_enough())
            broken_.emplace_back("this input checks little: two partitions need three records, and "
                                 "a third one must be empty");
        if (!broken_.empty()) return broken_;
        guarded([&] { again(); });
        guarded([&] { offsets(); });
        guarded([&] { other_partitions(); });
        guarded([&] { threads(); });
        guarded([&] { waiting(); });
        return broken_;
    }

    /// Checks that nothing is skipped silently, and returns what does not hold. Partition p has
    /// `count` records, at least six, and need not end. `remove(p, end)` removes those before the
    /// offset `end` from the input, as retention does; in the end none is left.
    std::vector<std::string>
    run_removal(std::uint32_t p, std::size_t count,
                const std::function<void(std::uint32_t, std::uint64_t)>& remove) {
        broken_.clear();
        guarded([&] {
            auto slow = open_();
            slow.seek(p, 0);
            const items before = read(slow, p, count);
            if (before.size() < (std::max)(count, std::size_t{6}))
                return expect(false, "this input checks little: the partition needs six records");
            slow.seek(p, 0);
            read(slow, p, 1);
            for (const std::uint64_t end : {before[count / 2].offset, before.back().offset + 1}) {
                remove(p, end);
                if (end <= before.back().offset)
                    account(slow, p, {before.begin() + 1, before.end()}, end, "while it reads");
                auto source = open_();
                source.seek(p, 0);
                account(source, p, before, end, "after seek(0)");
                source.seek(p, before[1].offset);
                account(source, p, {before.begin() + 1, before.end()}, end, "after a seek to one");
            }
        });
        return broken_;
    }

    /// Of each partition, after run().
    const std::vector<items>& records() const { return all_; }

private:
    static constexpr std::size_t unlimited = (std::numeric_limits<std::size_t>::max)();
    static constexpr const char* continues = "poll continues behind a loss that it has reported";

    void expect(bool holds, const std::string& what) {
        if (!holds && std::ranges::find(broken_, what) == broken_.end()) broken_.push_back(what);
    }
    template <class F>
    void guarded(F check) {
        try {
            check();
        } catch (const std::exception& thrown) {
            expect(false,
                   std::string("a source that can be read does not throw: ") + thrown.what());
        }
    }

    bool is_enough() const {
        const auto filled = std::ranges::count_if(all_, [](auto& each) { return each.size() > 2; });
        return filled >= 2 && std::ranges::any_of(all_, &items::empty);
    }

    // The next record, or nothing once the partition has ended. Lets records_lost through.
    std::optional<item> next_or_loss(source_type& from, std::uint32_t p) {
        const auto until = clock::now() + patience_;
        for (;;) {
            if (const auto found = from.poll(p))
                return item{found->offset, std::string(found->bytes)};
            if (from.ended(p)) return std::nullopt;
            if (clock::now() > until)
                throw stream::source_failure("partition " + std::to_string(p) +
                                             " gives nothing and does not end");
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
    }
    // The same, behind what the input had lost before the suite began.
    std::optional<item> next(source_type& from, std::uint32_t p) {
        for (std::uint64_t behind = 0;;) {
            try {
                auto found = next_or_loss(from, p);
                if (found && found->offset < behind) throw stream::source_failure(continues);
                return found;
            } catch (const stream::records_lost& gone) {
                if (gone.first() < behind || gone.end() <= gone.first())
                    throw stream::source_failure(continues);
                behind = gone.end();
            }
        }
    }

    // Each of `wanted` must come or be reported. Those from `kept` on are still in the input.
    void account(source_type& from, std::uint32_t p, const items& wanted, std::uint64_t kept,
                 const std::string& when) {
        const std::string silent = "removed records are reported by records_lost " + when;
        std::uint64_t behind = 0;
        for (auto at = wanted.begin(); at != wanted.end();) {
            try {
                const auto found = next_or_loss(from, p);
                if (!found || found->offset > at->offset) return expect(false, silent);
                if (*found != *at++) return expect(false, "a removal changes no other record");
            } catch (const stream::records_lost& gone) {
                if (gone.first() < behind || gone.end() <= gone.first())
                    return expect(false, continues);
                if (gone.first() > at->offset) return expect(false, silent);
                for (behind = gone.end(); at != wanted.end() && at->offset < behind; ++at)
                    expect(at->offset < kept, "records_lost names no record that is there");
            } catch (const stream::source_failure& thrown) {
                return expect(false, silent + ": " + thrown.what());
            }
        }
    }

    items read(source_type& from, std::uint32_t p, std::size_t most = unlimited) {
        items found;
        while (found.size() < most) {
            auto one = next(from, p);
            if (!one) break;
            found.push_back(std::move(*one));
        }
        return found;
    }

    void whole() {
        auto source = open_();
        all_.resize(source.partitions());
        for (std::uint32_t p = 0; p < all_.size(); ++p) {
            source.seek(p, 0);
            bool ended = source.ended(p);
            while (auto one = next(source, p)) {
                expect(!ended, "no record follows once a partition has ended");
                expect(all_[p].empty() || all_[p].back().offset < one->offset, "offsets ascend");
                all_[p].push_back(std::move(*one));
                ended = source.ended(p);
            }
            expect(!source.poll(p), "no record follows once a partition has ended");
            expect(source.ended(p), "what has ended stays so");
            optional_calls(source, p);
        }
    }

    void optional_calls(source_type& source, std::uint32_t p) {
        if constexpr (requires { source.end_offset(p); }) {
            const std::optional<std::uint64_t> end = source.end_offset(p);
            expect(!end || all_[p].empty() || *end > all_[p].back().offset,
                   "end_offset is behind the newest record");
        }
        if constexpr (requires { source.poll_warning(p); }) {
            int left = 10'000;
            while (left > 0 && source.poll_warning(p)) --left;
            expect(left > 0, "each warning comes once");
        }
    }

    void again() {
        auto first = open_();
        auto second = open_();
        expect(second.partitions() == all_.size(), "the number of partitions stays the same");
        for (std::uint32_t p = 0; p < all_.size(); ++p) {
            expect(first.generation(p) == second.generation(p),
                   "the generation of an input stays the same");
            second.seek(p, 0);
            expect(read(second, p) == all_[p], "everybody gets the same records in the same order");
        }
    }

    // What follows `offset` in the records that came first.
    items rest(std::uint32_t p, std::uint64_t offset, std::size_t most) const {
        const auto from = std::ranges::lower_bound(all_[p], offset, {}, &item::offset);
        const auto left = static_cast<std::size_t>(all_[p].end() - from);
        return {from, from + static_cast<std::ptrdiff_t>((std::min)(left, most))};
    }
    void from_offset(source_type& source, std::uint32_t p, std::uint64_t offset, const char* what) {
        source.seek(p, offset);
        expect(read(source, p, 3) == rest(p, offset, 3), what);
    }

    // From the end to the start, so that each seek but the first one goes back.
    void offsets() {
        auto source = open_();
        for (std::uint32_t p = 0; p < all_.size(); ++p) {
            const items& of = all_[p];
            const std::size_t stride = of.size() / 100 + 1;
            if (!of.empty())
                from_offset(source, p, of.back().offset + 1, "after the last record there is none");
            for (std::size_t i = of.size(); i > 0; i -= (std::min)(i, stride)) {
                const std::uint64_t offset = of[i - 1].offset;
                from_offset(source, p, offset + 1, "seeking into a gap finds the record after it");
                from_offset(source, p, offset, "seeking finds the record at the offset");
            }
        }
    }

    // The two partitions with most records.
    std::array<std::uint32_t, 2> longest() const {
        std::vector<std::uint32_t> order(all_.size());
        for (std::uint32_t p = 0; p < all_.size(); ++p) order[p] = p;
        std::ranges::stable_sort(order, std::greater<>(), [&](auto p) { return all_[p].size(); });
        return {order[0], order[1]};
    }

    void other_partitions() {
        auto source = open_();
        const auto [a, b] = longest();
        for (const auto p : {a, b}) source.seek(p, 0);
        std::optional<stream::record> held;
        for (const auto until = clock::now() + patience_; !held && clock::now() < until;) {
            try {
                held = source.poll(a);
            } catch (const stream::records_lost&) {
                continue; // the beginning of the input is gone
            }
        }
        expect(read(source, b) == all_[b], "partitions do not disturb each other");
        expect(held && held->bytes == all_[a].front().bytes,
               "the bytes of a record stay until its own partition is used again");
    }

    void threads() {
        auto source = open_();
        const auto both = longest();
        std::array<items, 2> found;
        std::array<std::string, 2> thrown;
        const auto reading = [&](std::size_t i) {
            try {
                for (int round = 0; round < 3; ++round) {
                    source.seek(both[i], 0);
                    found[i] = read(source, both[i]);
                    if (found[i] != all_[both[i]]) return;
                }
            } catch (const std::exception& failure) {
                thrown[i] = failure.what();
            }
        };
        std::thread other(reading, 1);
        reading(0);
        other.join();
        for (std::size_t i = 0; i < 2; ++i)
            expect(thrown[i].empty() && found[i] == all_[both[i]],
                   "two threads read two partitions at the same time");
    }

    // A slow machine may hold up some calls, but not each of them.
    void waiting() {
        auto source = open_();
        const std::uint32_t p = longest()[0];
        source.seek(p, all_[p].back().offset);
        read(source, p);
        auto quickest = (clock::duration::max)();
        for (int i = 0; i < 10; ++i) {
            const auto before = clock::now();
            source.poll(p);
            quickest = (std::min)(quickest, clock::now() - before);
        }
        expect(quickest < std::chrono::milliseconds(5), "poll does not wait for records");
    }

    Open open_;
    std::chrono::milliseconds patience_;
    std::vector<items> all_;
    std::vector<std::string> broken_;
};

} // namespace joinery::testing
