// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/backoff.hpp"
#include "../stream/live_step.hpp"
#include "../stream/store.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <stdexcept>
#include <string>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::testing {

/// What a reader finds of one slot, in the order in which it was written.
struct sink_contents {
    std::vector<std::string> rows;
    std::vector<std::uint64_t> dead_letters; ///< their offsets

    friend bool operator==(const sink_contents&, const sink_contents&) = default;
};

/// Checks what extras::live_sink promises.
///
///     open()                        another sink on the same output, which is empty at first
///     put(transaction, slot, row)   appends a row: a std::string of decimal digits
///     read(slot)                    the sink_contents that are committed
///
/// Each run returns what does not hold, in words, and may be called once. The runs use partitions 0
/// to 5 and shard 0; only partitions get dead letters. As a worker does, the suite acquires a slot
/// before it commits, and again after a store_failure.
template <class Open, class Put>
class sink_suite {
    using sink_type = std::invoke_result_t<Open&>;
    using slot = stream::sink_slot;
    using key = stream::sink_key;
    using clock = std::chrono::steady_clock;

public:
    /// A sink that throws store_failure for as long as `patience` counts as stuck.
    sink_suite(Open open, Put put, std::function<sink_contents(slot)> read,
               std::chrono::milliseconds patience = std::chrono::seconds(60))
        : open_(std::move(open)),
          put_(std::move(put)),
          read_(std::move(read)),
          patience_(patience) {}

    /// Keys, refusals, exceptions and a takeover. One key has `largest_key` bytes.
    std::vector<std::string> run(std::size_t largest_key = 1'000'000) {
        broken_.clear();
        guarded([&] { keys(largest_key); });
        guarded([&] { refusals(); });
        guarded([&] { exceptions(); });
        guarded([&] { takeover(); });
        return broken_;
    }

    /// Two owners, each in a thread, pass the same numbered rows in steps of different lengths.
    std::vector<std::string> run_rivals(std::uint64_t rows, std::uint64_t rows_per_step) {
        broken_.clear();
        guarded([&] {
            auto first = open_();
            auto second = open_();
            std::array<std::string, 2> thrown;
            const auto own = [&](sink_type& sink, std::uint8_t who) {
                try {
                    pass(sink, slot::partition(4), who, rows, rows_per_step + who);
                } catch (const std::exception& failure) {
                    thrown[who] = failure.what();
                }
            };
            std::thread other([&] { own(second, 1); });
            own(first, 0);
            other.join();
            for (const std::string& each : thrown) expect(each.empty(), "no rival stops: " + each);
            expect(read_(slot::partition(4)) == contents(rows),
                   "of two rivals each row is stored once, in order");
        });
        return broken_;
    }

    /// `disturb()` is called at the end of a step's rows. It makes that commit fail with an unknown
    /// outcome: it has the reply lost, say, or restarts the server.
    std::vector<std::string> run_failure(const std::function<void()>& disturb) {
        broken_.clear();
        guarded([&] {
            const slot at = slot::partition(5);
            auto sink = open_();
            pass(sink, at, 0, 10, 10);
            const auto step = step_of(at, key_of(10), key_of(20));
            try {
                sink.commit(step, [&](auto& transaction) {
                    put(transaction, step);
                    disturb();
                });
            } catch (const stream::store_failure&) {
                // A client that has repeated the request itself need not throw.
            }
            pass(sink, at, 0, 20, 10);
            expect(commit(sink, step) == step.to, "a repeated commit returns its key");
            pass(sink, at, 0, 30, 10);
            expect(read_(at) == contents(30), "a commit of unknown outcome is stored once");
        });
        return broken_;
    }

private:
    void expect(bool holds, const std::string& what) {
        if (!holds && std::ranges::find(broken_, what) == broken_.end()) broken_.push_back(what);
    }
    template <class F>
    void guarded(F check) {
        try {
            check();
        } catch (const std::exception& thrown) {
            expect(false, std::string("a sink that works does not throw: ") + thrown.what());
        }
    }

    // A key says how many rows there are, and who wrote the last of them.
    static key key_of(std::uint64_t rows, std::uint8_t who = 0, std::size_t size = 300) {
        key made(size);
        for (std::size_t i = 0; i < size; ++i) made[i] = static_cast<std::byte>(i);
        made[0] = std::byte{2};
        for (std::size_t i = 0; i < 8; ++i) made[1 + i] = static_cast<std::byte>(rows >> (8 * i));
        made.back() = std::byte{who};
        return made;
    }
    static std::uint64_t rows_at(const key& at) {
        std::uint64_t rows = 0;
        for (std::size_t i = 0; i < 8 && 1 + i < at.size(); ++i)
            rows |= std::to_integer<std::uint64_t>(at[1 + i]) << (8 * i);
        return rows;
    }
    static bool has_dead_letter(std::uint64_t row) { return row % 100 < 2; }
    static sink_contents contents(std::uint64_t rows) {
        sink_contents all;
        for (std::uint64_t row = 0; row < rows; ++row) {
            all.rows.push_back(std::to_string(row));
            if (has_dead_letter(row)) all.dead_letters.push_back(row);
        }
        return all;
    }
    static stream::step_head step_of(slot at, const key& from, const key& to) {
        stream::step_head step{stream::step_kind::commit, at, from, to, {}};
        for (std::uint64_t row = rows_at(from); row < rows_at(to) && !at.is_shard(); ++row)
            if (has_dead_letter(row))
                step.dead_letters.push_back({stream::dead_reason::bad, at.index(), row, "place",
                                             "detail", std::string("\0\xff'", 3)});
        return step;
    }

    static key acquire(sink_type& sink, slot at) {
        if constexpr (requires { sink.acquire(at); })
            return sink.acquire(at);
        else
            return sink.read_key(at);
    }
    template <class Transaction>
    void put(Transaction& transaction, const stream::step_head& step) {
        for (std::uint64_t row = rows_at(step.from); row < rows_at(step.to); ++row)
            put_(transaction, step.slot, std::to_string(row));
    }
    key commit(sink_type& sink, const stream::step_head& step) {
        return sink.commit(step, [&](auto& transaction) { put(transaction, step); });
    }
    // Goes on from the sink's key until there are `rows`. Where sinks fence each other, the pauses
    // grow until one owner has the time for a step.
    void pass(sink_type& sink, slot at, std::uint8_t who, std::uint64_t rows,
              std::uint64_t per_step) {
        auto until = clock::now() + patience_;
        containers::backoff delays(std::chrono::milliseconds(5 + 5 * who),
                                   std::chrono::milliseconds(1000 + 1000 * who));
        for (;;) {
            try {
                for (key has = acquire(sink, at); rows_at(has) < rows;) {
                    const std::uint64_t before = rows_at(has);
                    const key next = key_of((std::min)(rows, before + per_step), who);
                    has = commit(sink, step_of(at, has, next));
                    if (rows_at(has) <= before) throw std::runtime_error("a key does not advance");
                    until = clock::now() + patience_;
                }
                return;
            } catch (const stream::store_failure&) {
                if (clock::now() > until) throw;
            }
            std::this_thread::sleep_for(delays.next());
        }
    }

    void keys(std::size_t largest) {
        const slot part = slot::partition(0), shard = slot::shard(0);
        auto sink = open_();
        expect(sink.read_key(part).empty() && acquire(sink, part).empty(), "a new slot has no key");
        key last;
        for (const key& next : {key_of(2), key_of(3, 0, largest), key_of(3, 1, 10), key_of(5)}) {
            expect(commit(sink, step_of(part, last, next)) == next, "a commit returns its key");
            expect(sink.read_key(part) == next, "a key is read as it was written");
            last = next;
        }
        expect(acquire(sink, shard).empty(), "slots have keys of their own");
        commit(sink, step_of(shard, {}, key_of(1)));
        auto other = open_();
        expect(other.read_key(part) == last && other.read_key(shard) == key_of(1),
               "another sink finds the keys");
        expect(read_(part) == contents(5) && read_(shard).rows == contents(1).rows,
               "rows and dead letters are stored with their key");
    }

    void refusals() {
        const slot at = slot::partition(1);
        auto sink = open_();
        acquire(sink, at);
        const auto refused = [&](const key& from, const key& to, const key& has) {
            bool is_called = false;
            const key found = sink.commit(step_of(at, from, to), [&](auto&) { is_called = true; });
            expect(!is_called, "the rows of a refused step are not asked for");
            expect(found == has && sink.read_key(at) == has, "a refusal returns the stored key");
        };
        refused(key_of(1), key_of(2), {});
        const key first = commit(sink, step_of(at, {}, key_of(1)));
        refused({}, first, first);
        refused({}, key_of(2), first);
        refused(key_of(1, 1), key_of(2), first);
        refused({first.begin(), first.end() - 1}, key_of(2), first);
        expect(read_(at) == contents(1), "a refused step leaves nothing");
    }

    void exceptions() {
        struct own_error {};
        const slot at = slot::partition(2);
        auto sink = open_();
        key last = acquire(sink, at);
        for (std::uint64_t rows = 0; rows < 2; ++rows) {
            const auto step = step_of(at, last, key_of(rows + 1));
            try {
                sink.commit(step, [&](auto& transaction) {
                    put(transaction, step);
                    throw own_error{};
                });
                expect(false, "what the rows throw comes out of commit");
            } catch (const own_error&) {
                expect(sink.read_key(at) == last && read_(at) == contents(rows),
                       "rows that throw leave nothing");
            }
            last = commit(sink, step);
        }
        expect(read_(at) == contents(2), "a step whose rows threw can be made again");
    }

    void takeover() {
        const slot at = slot::partition(3);
        auto old = open_();
        auto next = open_();
        pass(old, at, 0, 1, 1);
        pass(next, at, 1, 2, 1);
        expect(old.read_key(at) == key_of(2, 1), "an owner sees the key of its successor");
        try {
            expect(commit(old, step_of(at, key_of(1), key_of(3))) == key_of(2, 1),
                   "the step of a former owner is refused");
        } catch (const stream::store_failure&) {
            // It is fenced.
        }
        pass(old, at, 0, 4, 1);
        expect(read_(at) == contents(4), "owners take turns, and each row is stored once");
    }

    Open open_;
    Put put_;
    std::function<sink_contents(slot)> read_;
    std::chrono::milliseconds patience_;
    std::vector<std::string> broken_;
};

} // namespace joinery::testing
