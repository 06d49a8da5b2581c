// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/aggregate/keys.hpp"
#include "detail/aggregate/row_of_views.hpp"
#include "detail/aggregate/row_table.hpp"
#include "detail/aggregate/row_values.hpp"
#include "detail/aggregate/running_digest.hpp"
#include "detail/text/program_fault.hpp"
#include "timestamp.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::stream {

namespace detail {
template <class Key, class Row, class Emitted>
class aggregate_state;
template <class F>
struct takes_collector_by_value;

template <class T>
concept no_timestamp = !std::convertible_to<T, timestamp>;
} // namespace detail

/// What the function of an aggregate gets as `out`. It copies what it is given, and nothing takes
/// effect unless the function returns. A value that does not fit its key or field throws.
template <class Key, class Row, class Emitted = std::monostate>
class collector {
public:
    /// Adds one value to each field of the key's row, in the windows that contain `time`. If one
    /// add of a record is late or in the future, none counts. Without windows the time has no
    /// effect.
    [[gnu::flatten]] void add(const detail::key_input<Key>& key, timestamp time,
                              detail::row_input<Row> values) {
        static_assert(!std::same_as<Row, detail::no_fields>,
                      "a transform has no rows to add to: use emit_row, or stream::aggregate");
        if (used_ == room_) make_room();
        staged_add& next = adds_[used_];
        if constexpr (detail::word_key<Key>) {
            next.key = detail::packed_key::of_word(key.word());
        } else if constexpr (std::same_as<Key, std::string>) {
            set_key(next, key.text());
        } else if constexpr (detail::word_tuple<Key>) {
            key.with_text([&](std::string_view text) { set_key(next, text); });
        } else {
            set_encoded_key(next, key);
        }
        next.time = time;
        next.items.assign(values);
        bounds_.add(time, next.items.magnitude());
        ++used_;
    }

    template <detail::no_timestamp Time>
    void add(const detail::key_input<Key>&, Time&&, const detail::row_input<Row>&) {
        static_assert(!detail::no_timestamp<Time>,
                      "a time is a stream::timestamp: write r.time(name) or r.timestamp.value()");
    }

    /// Adds to the running totals of a job without windows.
    void add(const detail::key_input<Key>& key, detail::row_input<Row> values) {
        if (has_windows_)
            throw std::logic_error("this job has windows, so it needs add(key, time, values)");
        add(key, timestamp{}, std::move(values));
    }

    /// Passes a row to the sink with this batch, also if the record is late or in the future.
    template <class = void> // so that the overload below wins if both match
    void emit_row(Emitted row) {
        static_assert(!std::same_as<Emitted, std::monostate>,
                      "name the type of emitted rows: stream::aggregate<Key, Row, Emitted>");
        check_writable();
        emitted_.push_back(std::move(row));
    }
    void emit_row(detail::row_of_views<Emitted> given) {
        check_writable();
        emitted_.push_back(std::move(given.row));
    }

    /// Lets a record that adds nothing move the watermark. Such a record is never late.
    void observe(timestamp time) {
        check_writable();
        observed_ = time;
    }

    /// Processing time: the wall clock when the batch began, which is the same in a replay.
    timestamp clock() const { return clock_; }

private:
    friend detail::aggregate_state<Key, Row, Emitted>;
    template <class F>
    friend struct detail::takes_collector_by_value;

    struct staged_add : detail::key_lookup {
        timestamp time;
        detail::row_items<Row> items;
        detail::row_place place; ///< in its pane, once it is looked up
    };

    /// Of the adds of one record.
    struct bounds {
        timestamp least = (timestamp::max)();
        std::uint64_t headroom = 0; ///< that they leave to each sum
        /// Apart from `least`: one wide load of both would stall on their two stores.
        timestamp greatest = (timestamp::min)();

        void add(timestamp time, std::uint64_t magnitude) {
            least = time < least ? time : least;
            greatest = time > greatest ? time : greatest;
            headroom -= (std::min)(headroom, magnitude);
        }
    };

    collector(bool has_windows, std::uint64_t seed) : hash_(seed), has_windows_(has_windows) {}

    void check_writable() const {
        if (is_copy_)
            throw detail::program_fault("the function of a job takes `out` by value, so its rows "
                                        "are lost: write `auto& out`");
    }
    void set_key(staged_add& next, std::string_view text) {
        next.key = hash_.pack(text);
        if (!next.key.is_short()) keep_long_key(next, text);
    }
    [[gnu::noinline]] static void keep_long_key(staged_add& next, std::string_view text) {
        // Such keys often have one length, and assign() is much slower than a copy.
        if (next.long_key.size() != text.size()) next.long_key.resize(text.size());
        text.copy(next.long_key.data(), text.size());
    }
    [[gnu::noinline]] void set_encoded_key(staged_add& next, const detail::key_input<Key>& key) {
        wire::writer& w = scratch_.cleared();
        key.write(w);
        set_key(next, detail::key_text(w.bytes()));
    }
    [[gnu::noinline]] void make_room() {
        check_writable(); // a copy has no room
        adds_.emplace_back();
        ++room_;
    }

    detail::key_hasher hash_;
    detail::scratch_writer scratch_;
    std::vector<staged_add> adds_; ///< the first used_ are not in a row yet; all keep their memory
    std::size_t used_ = 0;
    std::size_t room_ = 0; ///< adds_.size(), which would take a division
    bounds bounds_;
    std::optional<timestamp> observed_;
    std::vector<Emitted> emitted_; ///< of the batch
    timestamp clock_;
    bool has_windows_;
    bool is_copy_ = false;
};

namespace detail {
/// Calls a job's function with a copy of the collector that throws if it is written to.
template <class F>
struct takes_collector_by_value {
    F function;

    template <class Collector>
    void operator()(const auto& record, const Collector& out) const {
        Collector copy(false, 0);
        copy.clock_ = out.clock_;
        copy.is_copy_ = true;
        function(record, std::move(copy));
    }
};
} // namespace detail

} // namespace joinery::stream
