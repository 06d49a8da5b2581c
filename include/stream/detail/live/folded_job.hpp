// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/lattice.hpp"
#include "../../../wire/codec.hpp"
#include "../../partition.hpp"
#include "../worker/batch_check.hpp"
#include "../worker/batch_undo.hpp"
#include "../worker/expiring_windows.hpp"
#include "../worker/job_checkpoint.hpp"
#include "../worker/whole_counters.hpp"
#include "job_state.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Like a stream::job, but its process takes a message.
template <class J>
concept message_job = std::copy_constructible<J> && std::default_initializable<typename J::batch> &&
                      crdt::join_semilattice<typename J::totals> &&
                      requires(const J& what, typename J::batch& batch, const message& record,
                               crdt::replica_id actor, const typename J::totals& before) {
                          what.process(batch, record);
                          {
                              what.fold(batch, actor, before)
                          } -> std::convertible_to<typename J::totals>;
                      };

/// Lets batch_undo, which keeps bytes, process the messages of a job again.
template <class Job>
struct repeated_job {
    using batch = typename Job::batch;
    const Job& what;

    static std::string_view pack(const message& record, [[maybe_unused]] std::string& into) {
        if constexpr (job<Job>) {
            return record.bytes;
        } else {
            into.assign(reinterpret_cast<const char*>(&record), sizeof record);
            into.append(reinterpret_cast<const char*>(record.headers.data()),
                        record.headers.size_bytes());
            into.append(record.bytes).append(record.key);
            for (const header& each : record.headers) into.append(each.name).append(each.value);
            return into;
        }
    }
    void process(batch& into, std::string_view packed) const {
        if constexpr (job<Job>) {
            what.process(into, packed);
        } else {
            const auto take = [&](std::size_t size) {
                return std::exchange(packed, packed.substr(size)).substr(0, size);
            };
            // Of the copied views only the sizes are used.
            message record;
            std::memcpy(&record, take(sizeof record).data(), sizeof record);
            std::vector<header> headers(record.headers.size());
            for (header& each : headers) std::memcpy(&each, take(sizeof each).data(), sizeof each);
            record.bytes = take(record.bytes.size());
            record.key = take(record.key.size());
            for (header& each : headers) each = {take(each.name.size()), take(each.value.size())};
            record.headers = headers;
            what.process(into, record);
        }
    }
};

/// Adapts a job of batch, process and fold to a stateful_job without windows. Its checkpoints
/// encode the totals as those of a finite job do.
template <class Job>
struct folded_job {
    using output = typename Job::totals;
    Job what;

    window_options windows() const {
        if constexpr (requires {
                          { *what.zone } -> std::convertible_to<const time_zone&>;
                      })
            return {.zone = what.zone};
        return {};
    }
    static bool join(timestamp, timestamp, std::uint32_t,
                     std::span<const std::span<const std::byte>>, std::optional<output>&) {
        return false;
    }

    class state {
    public:
        state(const folded_job&, const state_settings& settings)
            : first_actor_(crdt::replica_id::of(std::to_string(settings.partition), 0)) {
            check_batch<Job, std::conditional_t<job<Job>, std::string_view, const message>>();
        }

        std::optional<dead_reason> process(const folded_job& of, const message& record,
                                           event_clock&) {
            try {
                if constexpr (job<Job>)
                    of.what.process(batch_, record.bytes);
                else
                    of.what.process(batch_, record);
            } catch (...) {
                repeated_job<Job> again{of.what};
                undo_.restore(again, batch_);
                throw;
            }
            undo_.keep(repeated_job<Job>::pack(record, packed_));
            has_records_ = true;
            return std::nullopt;
        }

        batch_result<output> end_batch(const folded_job& of, crdt::replica_id actor) {
            if (!has_records_) return {};
            output delta = of.what.fold(batch_, actor, totals_);
            refuse_expiry(delta);
            drop_batch(); // now, while it is in the cache
            is_intact_ = false;
            crdt::merge(totals_, delta);
            make_counters_whole(delta, totals_);
            add_to_increment(delta);
            const std::uint64_t digest = wire::content_hash64(wire::encode_nested(delta));
            // After a loss the partition has a new actor, whose count alone is not the total.
            if (actor != first_actor_) make_counters_whole<crdt::g_counter>(delta, totals_);
            is_intact_ = true;
            return {std::move(delta), digest};
        }
        bool drop_batch() {
            clear_batch(batch_);
            undo_.clear();
            has_records_ = false;
            return is_intact_;
        }

        void write_increment(wire::writer& w) {
            w.raw(wire::encode_nested(increment_ ? *increment_ : totals_));
            increment_ = output{};
        }
        void write_image(wire::writer& w) const { w.raw(wire::encode_nested(totals_)); }
        bool restore(std::span<const std::byte> bytes, bool is_image) {
            if (is_image) return read_totals(bytes, totals_);
            output delta{};
            if (!read_totals(bytes, delta)) return false;
            crdt::merge(totals_, delta);
            return true;
        }

        static std::uint64_t rows() { return 0; }
        static std::optional<timestamp> pane_after(timestamp) { return std::nullopt; }
        static void drop_panes(timestamp) {}
        static std::vector<std::byte> pane_bytes(timestamp, std::uint32_t) { return {}; }

    private:
        // Once most keys have changed, the next checkpoint is an image anyway: a second map of them
        // would only cost time and memory.
        void add_to_increment(const output& delta) {
            if (!increment_) return;
            crdt::merge(*increment_, delta);
            if constexpr (is_map_of_counters<output>)
                if (increment_->size() > 1024 && 2 * increment_->size() > totals_.size())
                    increment_.reset();
        }

        crdt::replica_id first_actor_;
        output totals_{};
        /// Since the last checkpoint; none: all the totals.
        std::optional<output> increment_ = output{};
        typename Job::batch batch_{};
        batch_undo<repeated_job<Job>> undo_;
        std::string packed_;
        bool has_records_ = false;
        bool is_intact_ = true; ///< the totals are those after a whole batch
    };
};

/// What a live worker runs for a job.
template <class Job>
using as_stateful = std::conditional_t<stateful_job<Job>, Job, folded_job<Job>>;

} // namespace joinery::stream::detail
