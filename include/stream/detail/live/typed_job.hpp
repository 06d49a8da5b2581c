// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../live_step.hpp"
#include "job_port.hpp"
#include "job_state.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The job_port of a stateful_job.
///
/// Invariant  the rows and steps that it is given were made by a typed_job of the same type.
template <stateful_job Job>
class typed_job final : public job_port {
public:
    using step = live_step<typename Job::output>;

    explicit typed_job(Job what) : job_(std::move(what)) {}

    /// Not virtual, so that the loop over the records inlines it.
    [[gnu::always_inline]] std::optional<dead_reason>
    process(rows_port& rows, const message& record, event_clock& clock) const {
        return static_cast<typed_rows&>(rows).state.process(job_, record, clock);
    }
    static std::shared_ptr<rows_port> copy_rows(const rows_port& rows) {
        return std::make_shared<typed_rows>(static_cast<const typed_rows&>(rows));
    }

    window_options windows() const override { return job_.windows(); }
    std::shared_ptr<rows_port> make_rows(const state_settings& settings) const override {
        return std::make_shared<typed_rows>(job_, settings);
    }
    std::shared_ptr<step_head> make_step() const override { return std::make_shared<step>(); }
    std::optional<std::size_t> join(timestamp start, timestamp end, std::uint32_t shard,
                                    std::span<const pane_view> panes,
                                    step_head& into) const override {
        std::optional<typename Job::output> window;
        if constexpr (lends_panes) {
            if (!job_.join_views(start, end, shard, panes, window)) return std::nullopt;
        } else {
            std::vector<std::span<const std::byte>> encoded;
            for (const pane_view& each : panes) encoded.push_back(each.bytes);
            if (!job_.join(start, end, shard, encoded, window)) return std::nullopt;
        }
        auto& outputs = static_cast<step&>(into).outputs;
        if (window) outputs.push_back(std::move(*window));
        return outputs.size();
    }
    std::optional<std::string>
    warning_about([[maybe_unused]] const step_head& made) const override {
        if constexpr (requires { &Job::warning_about; })
            for (const auto& window : static_cast<const step&>(made).outputs)
                if (auto text = Job::warning_about(window)) return text;
        return std::nullopt;
    }

private:
    static constexpr bool has_rows = requires(typename Job::state& of) { of.skip_increment(); };
    static constexpr bool lends_panes = requires { requires Job::template lends_panes<Job>; };

    struct typed_rows final : rows_port {
        typed_rows(const Job& job, const state_settings& settings) : state(job, settings) {}

        std::uint64_t batch_rows(std::uint64_t records) const override {
            if constexpr (has_rows) return state.batch_rows();
            return records;
        }
        std::uint64_t end_batch(const job_port& job, crdt::replica_id actor,
                                step_head& into) override {
            auto [output, digest] = state.end_batch(static_cast<const typed_job&>(job).job_, actor);
            if (output) static_cast<step&>(into).outputs.push_back(std::move(*output));
            return digest;
        }
        std::optional<timestamp> least_time(const job_port& job,
                                            [[maybe_unused]] const message& record,
                                            [[maybe_unused]] timestamp clock) override {
            [[maybe_unused]] const Job& own = static_cast<const typed_job&>(job).job_;
            if constexpr (requires { state.least_time(own, record, clock); })
                return state.least_time(own, record, clock);
            return start_of_time;
        }
        bool drop_batch() override {
            if constexpr (requires { state.drop_batch(); }) return state.drop_batch();
            return false;
        }
        std::optional<std::string> take_warning() override {
            if constexpr (requires { state.take_warning(); }) return state.take_warning();
            return std::nullopt;
        }

        std::size_t write_increment(wire::writer& w, [[maybe_unused]] bool is_needed) override {
            if constexpr (has_rows) {
                if (is_needed) return state.write_increment(w);
                state.skip_increment();
            } else {
                state.write_increment(w);
            }
            return 0;
        }
        void write_image(wire::writer& w) override { state.write_image(w); }
        bool restore(std::span<const std::byte> bytes, bool is_image) override {
            return state.restore(bytes, is_image);
        }

        std::uint64_t rows() override { return state.rows(); }
        std::optional<timestamp> pane_after(timestamp time) const override {
            return state.pane_after(time);
        }
        void drop_panes(timestamp end) override { state.drop_panes(end); }
        sealed_pane pane(timestamp end, std::uint32_t shard,
                         [[maybe_unused]] bool may_lend) const override {
            if constexpr (lends_panes)
                if (may_lend) return state.lend_pane(end);
            return {state.pane_bytes(end, shard)};
        }

        typename Job::state state;
    };

    Job job_;
};

} // namespace joinery::stream::detail
