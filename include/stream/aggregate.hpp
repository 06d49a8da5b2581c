// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/detail/shared/footprint.hpp"
#include "worker.hpp"

#include "collector.hpp"
#include "detail/aggregate/aggregate_state.hpp"
#include "detail/aggregate/window_join.hpp"
#include "fields/best.hpp"
#include "fields/count.hpp"
#include "fields/distinct.hpp"
#include "fields/extremes.hpp"
#include "fields/quantiles.hpp"
#include "fields/sum.hpp"
#include "fields/top.hpp"
#include "message.hpp"
#include "results.hpp"
#include "window_options.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::stream {

/// Adds all that `other` has to `row`, field by field, such as the totals of another partition.
template <class Row>
    requires(detail::is_row<Row>())
void combine(Row& row, const Row& other) {
    wire::for_each_field<Row>([&]<class F>(F) { F::get(row).combine(F::get(other)); });
}

/// The live job that aggregate() and transform() return. Its type does not depend on the function.
template <class Key, class Row, class Emitted = std::monostate>
class aggregate_job {
    static_assert(detail::is_row<Row>(),
                  "a row is a BOOST_HANA_DEFINE_STRUCT of stream::count, sum, min, max, best, "
                  "distinct, quantiles and top");
    static_assert(crdt::element<Key> && !std::same_as<Key, std::string_view>,
                  "a key is a std::string, an integer or another ordered value, and no double");

public:
    using state = detail::aggregate_state<Key, Row, Emitted>;
    using output = results<Key, Row, Emitted>;

    /// Throws std::invalid_argument if an option is wrong. A function that takes `out` by value
    /// stops its partition when it writes to that copy.
    template <class F>
    aggregate_job(const window_options& windows, F function) : windows_(windows.checked()) {
        static_assert(std::invocable<const F&, const message&, collector<Key, Row, Emitted>&>,
                      "the function of a job cannot be mutable: a replay must give the same rows");
        using out = collector<Key, Row, Emitted>;
        using result = std::invoke_result_t<F&, const message&, out&>;
        if constexpr (crdt::detail::has_signature<F, result, const message&, out> ||
                      crdt::detail::has_signature<F, result, message, out>)
            function_ = detail::takes_collector_by_value<F>{std::move(function)};
        else
            function_ = std::move(function);
    }

    const window_options& windows() const { return windows_; }
    void operator()(const message& record, collector<Key, Row, Emitted>& out) const {
        function_(record, out);
    }

    /// Combines the panes of a window in their order. Returns false if one cannot be read.
    bool join(timestamp start, timestamp end, std::uint32_t shard,
              std::span<const std::span<const std::byte>> panes,
              std::optional<output>& joined) const {
        std::vector<detail::pane_view> views;
        for (const auto bytes : panes) views.push_back({bytes});
        return join_views(start, end, shard, views, joined);
    }
    /// Whether a worker passes its own panes to join_views without encoding them. It cannot if a
    /// derived Job may have its own join, if equivalent keys would show the order of their ids, or
    /// if the number of rows says little about their size.
    template <class Job>
    static constexpr bool lends_panes =
        std::same_as<Job, aggregate_job> && detail::prefix_key<Key> &&
        std::is_trivially_copyable_v<Row>;

    bool join_views(timestamp start, timestamp end, std::uint32_t shard,
                    std::span<const detail::pane_view> panes, std::optional<output>& joined) const {
        // Keys that are chosen to collide under one seed give another.
        std::uint64_t seed = 0;
        for (const auto& each : panes)
            seed = wire::mix(seed + each.seed, wire::content_hash64(each.bytes));
        detail::window_join<Key, Row> window(windows_, shard, seed);
        for (const auto& each : panes)
            if (each.table != nullptr)
                window.add(*static_cast<const detail::row_table<Row>*>(each.table));
            else if (!window.add(each.bytes))
                return false;
        joined =
            output{.start = start, .end = end, .shard = shard, .rows = std::move(window).rows()};
        if (joined->rows.empty()) joined.reset();
        return true;
    }
    /// What the operator should know about a joined window.
    static std::optional<std::string> warning_about(const output& window) {
        return detail::top_warning<Row>(window.rows);
    }

private:
    friend state;

    window_options windows_;
    std::function<void(const message&, collector<Key, Row, Emitted>&)> function_;
    std::shared_ptr<detail::key_pool> keys_ = std::make_shared<detail::key_pool>();
};

/// A live job in one function, which is called for each record and depends on nothing else:
///
///     struct traffic {
///         BOOST_HANA_DEFINE_STRUCT(traffic, (stream::count, hits), (stream::sum, bytes));
///     };
///     auto job = stream::aggregate<std::string, traffic>(
///         {.size = 1min, .delay = 5s}, [](const stream::message& r, auto& out) {
///             out.add(r.text("site"), r.time("at"), {1, r.number("bytes")});
///         });
///
/// `out` is a stream::collector, and the sink gets stream::results. Keys are equal if their bytes
/// are. Without a `size` the job keeps running totals for each partition.
template <class Key, class Row, class Emitted = std::monostate, class F>
aggregate_job<Key, Row, Emitted> aggregate(const window_options& windows, F function) {
    return {windows, std::move(function)};
}

/// A live job without state, which filters and maps: its function calls out.emit_row. Times
/// without an offset are in `zone`.
template <class Emitted, class F>
aggregate_job<std::string, detail::no_fields, Emitted> transform(F function,
                                                                 const time_zone* zone = nullptr) {
    return {window_options{.zone = zone}, std::move(function)};
}

} // namespace joinery::stream
