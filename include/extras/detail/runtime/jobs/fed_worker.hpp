// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/peer.hpp"
#include "../../../../stream/archive_request.hpp"
#include "../../../../stream/source.hpp"
#include "../../../../stream/worker_event.hpp"
#include "../component/component_ref.hpp"
#include "feed_schedule.hpp"
#include "step_writer.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// A stream::worker with its input and its output, as one component.
///
/// State      which partitions have ended; whether there was more to read at the last tick; the
///            steps that are being written.
/// Invariant  a tick reads for some milliseconds at most, so that the others get their answers.
template <class Worker, stream::source Source>
class fed_worker final : public component_ref<Worker> {
public:
    using step = typename Worker::step;

    /// Without a sink there is no output. `on_idle`: see step_writer.
    fed_worker(Worker& worker, Source& source, std::function<void(const step&)> sink,
               std::function<void()> on_idle, feed_schedule pool)
        : component_ref<Worker>(worker), worker_(worker), source_(source), pool_(pool) {
        expect_source();
        if (sink) writer_.emplace(std::move(sink), std::move(on_idle));
    }

    optional_calls calls() override {
        optional_calls all = component_ref<Worker>::calls();
        all.poll_failure = true;
        return all;
    }
    void tick(gossip::time_point now) override {
        worker_.tick(now);
        stream::serve_archive(worker_);
        if (!has_source_ && !await_source()) return;
        while (const auto start = worker_.poll_start()) {
            source_.seek(start->partition, start->begin);
            worker_.at(start->partition).generation(generation_of(start->partition));
            has_ended_[start->partition] = false;
        }
        has_more_ = feed();
        for (const std::uint32_t p : worker_.partitions()) forward_source_status(p);
        // Polling for the next steps acknowledges that the previous ones were emitted.
        if (writer_) {
            if (writer_->is_idle()) writer_->write(worker_.poll_stable());
            if (writer_->is_failing()) note_wait({stream::wait_reason::sink});
        } else if constexpr (requires { worker_.skip_stable(); }) {
            worker_.skip_stable();
        } else {
            worker_.poll_stable();
        }
    }
    gossip::time_point next_deadline() override {
        return has_more_ ? (gossip::time_point::min)() : worker_.next_deadline();
    }
    /// Adds the source position, such as a file name, at which a partition has stopped.
    std::optional<stream::worker_event> poll_event() override {
        auto next = worker_.poll_event();
        if constexpr (requires { source_.place(0U, std::uint64_t{0}); }) {
            if (next && next->kind == stream::worker_event_kind::stopped && next->evidence &&
                next->partition < source_.partitions()) {
                const std::string place = source_.place(next->partition, next->evidence->at.last);
                if (next->text.find(place) == std::string::npos)
                    next->text += (next->text.empty() ? "" : ", ") + place;
            }
        }
        return next;
    }
    std::optional<std::string> poll_failure() override {
        return writer_ ? writer_->poll_failure() : std::nullopt;
    }

private:
    /// Such a source has no partitions until its server has answered and refresh() was called.
    static constexpr bool can_wait = requires(Source& from) {
        from.refresh();
        from.is_unreachable(0U);
        from.poll_warning(0U);
    };

    void expect_source() {
        try {
            has_source_ = source_.partitions() != 0;
        } catch (const stream::source_failure&) {
            if constexpr (!can_wait) throw;
            return;
        }
        worker_.expect_partitions(source_.partitions());
        for (std::uint32_t p = 0; p < source_.partitions(); ++p) {
            if constexpr (requires { source_.set_rules(p, worker_.input_rules()); })
                source_.set_rules(p, worker_.input_rules());
            worker_.expect_input(p, source_.generation(p));
        }
    }
    bool await_source() {
        if constexpr (can_wait) source_.refresh();
        expect_source();
        if (has_source_) return true;
        if constexpr (can_wait)
            if (auto text = source_.poll_warning(0U)) outage_ = std::move(*text);
        note_wait({stream::wait_reason::source, {}, outage_});
        return false;
    }
    void note_wait([[maybe_unused]] const stream::job_wait& what) {
        if constexpr (requires { worker_.note_wait(what); }) worker_.note_wait(what);
    }

    /// Cuts of 0.2 have a generation for NATS, and later cuts of that job must have the same one.
    std::uint64_t generation_of(std::uint32_t p) {
        const std::uint64_t own = source_.generation(p);
        if (own != 0 || worker_.at(p).next() != 0) return own;
        const auto* known = worker_.state().inputs.find(worker_.at(p).track());
        return known != nullptr && known->size() == 1 ? *known->elements().begin() : 0;
    }

    /// One turn of all partitions. Returns whether there may be more.
    bool feed() {
        std::vector<std::uint32_t> active;
        for (const std::uint32_t p : worker_.partitions())
            if (!has_ended_[p] && !worker_.full(p)) active.push_back(p);
        return pool_(active.size(), [&](std::size_t i) { return feed(active[i]); });
    }

    /// Processes a batch of one partition's records, in any thread.
    bool feed(std::uint32_t p) {
        auto& counts = worker_.at(p);
        for (int left = 64; left > 0; --left) {
            if (counts.stopped()) return false;
            if (read(p, counts)) continue;
            if (source_.ended(p)) {
                counts.end();
                has_ended_.at(p) = true;
            }
            return false;
        }
        return true;
    }

    /// Passes the source's next record or notice to a partition. False if there is none.
    bool read(std::uint32_t p, auto& counts) {
        try {
            const auto record = source_.poll(p);
            if (!record) return false;
            if (counts.takes(record->offset)) counts.process(record->offset, record->bytes);
        } catch (const stream::records_lost& gone) {
            counts.lost(gone.first(), gone.end());
        } catch (const stream::unreadable_record& bad) {
            counts.unreadable(bad.offset(), bad.what());
            if (!counts.stopped()) source_.seek(p, bad.offset() + 1);
        }
        return true;
    }

    /// What else the source knows of a partition.
    void forward_source_status([[maybe_unused]] std::uint32_t p) {
        if constexpr (requires { source_.poll_warning(p); })
            while (auto text = source_.poll_warning(p)) worker_.at(p).warn(std::move(*text));
        if constexpr (requires { source_.is_unreachable(p); }) {
            if (source_.is_unreachable(p)) {
                note_wait({stream::wait_reason::source, p});
                return worker_.at(p).forget_end_offset();
            }
        }
        if constexpr (requires {
                          {
                              source_.end_offset(p)
                          } -> std::convertible_to<std::optional<std::uint64_t>>;
                      })
            if (const std::optional<std::uint64_t> end = source_.end_offset(p))
                worker_.at(p).end_offset(*end);
    }

    Worker& worker_;
    Source& source_;
    feed_schedule pool_;
    std::map<std::uint32_t, bool> has_ended_;
    bool has_more_ = false;
    bool has_source_ = false;
    std::string outage_; ///< why not
    std::optional<step_writer<step>> writer_;
};

} // namespace joinery::extras::detail
