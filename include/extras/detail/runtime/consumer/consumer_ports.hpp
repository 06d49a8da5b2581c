// SPDX-License-Identifier: Apache-2.0
#pragma once

// What a consumer's loop calls of a checkpointer and an outbox, whatever their types. Each may be
// the form without I/O, or the one with threads.

#include "../../../../stream/checkpointer_events.hpp"
#include "../../../../stream/dead_letter.hpp"
#include "../../../../stream/keyed_state.hpp"

#include <any>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::extras::detail {

// The std::any holds the checkpointer's summary.
using consumer_event = stream::checkpoint_event<std::any>;
using consumer_restore = stream::checkpoint_restore<std::any>;
using consumer_commit = stream::checkpoint_committed<std::any>;
using consumer_snapshot = stream::checkpoint_snapshot<std::any>;

class checkpoints_port {
public:
    using seconds = std::chrono::duration<double>;

    virtual ~checkpoints_port() = default;
    // A checkpointer without threads ignores the timeouts.
    virtual std::optional<consumer_event> poll(seconds timeout) = 0;
    virtual std::optional<stream::checkpoint_part> poll_part(std::uint64_t generation,
                                                             seconds timeout) = 0;
    virtual void fetch(std::uint64_t generation, const std::vector<std::uint32_t>& groups) = 0;
    virtual void submit(std::uint64_t generation, std::uint64_t epoch, consumer_snapshot state) = 0;
    virtual void confirm_restore(std::uint64_t generation) = 0;
    virtual void confirm_commit(std::uint64_t generation, std::uint64_t epoch) = 0;
    virtual void fail(std::uint64_t generation, std::string reason) = 0;
    virtual void request_epoch() = 0;
    virtual void add_tied_input(std::string name, std::uint32_t group) = 0;
    virtual stream::detail::checkpointing::copy_source* source_of_copies() = 0;
};

template <class Checkpointer>
class checkpoints_ref final : public checkpoints_port {
    using snapshot = typename Checkpointer::snapshot;
    using summary = typename decltype(snapshot::summaries)::mapped_type;
    static constexpr bool can_wait = requires(Checkpointer& it) { it.poll(seconds()); };

public:
    explicit checkpoints_ref(Checkpointer& checkpoints) : checkpoints_(checkpoints) {}

    std::optional<consumer_event> poll([[maybe_unused]] seconds timeout) override {
        std::optional<typename Checkpointer::event> event;
        if constexpr (can_wait)
            event = checkpoints_.poll(timeout);
        else
            event = checkpoints_.poll();
        if (!event) return std::nullopt;
        return std::visit([](auto& each) { return consumer_event(erase_type(each)); }, *event);
    }
    std::optional<stream::checkpoint_part> poll_part(std::uint64_t generation,
                                                     [[maybe_unused]] seconds timeout) override {
        if constexpr (can_wait)
            return checkpoints_.poll_part(generation, timeout);
        else
            return checkpoints_.poll_part(generation);
    }
    void fetch(std::uint64_t generation, const std::vector<std::uint32_t>& groups) override {
        checkpoints_.fetch(generation, groups);
    }
    void submit(std::uint64_t generation, std::uint64_t epoch, consumer_snapshot state) override {
        snapshot typed{.inputs = std::move(state.inputs),
                       .watermark = state.watermark,
                       .journals = std::move(state.journals)};
        for (auto& [group, value] : state.summaries)
            typed.summaries[group] = std::any_cast<summary>(std::move(value));
        checkpoints_.submit(generation, epoch, std::move(typed));
    }
    void confirm_restore(std::uint64_t generation) override {
        checkpoints_.confirm_restore(generation);
    }
    void confirm_commit(std::uint64_t generation, std::uint64_t epoch) override {
        checkpoints_.confirm_commit(generation, epoch);
    }
    void fail(std::uint64_t generation, std::string reason) override {
        checkpoints_.fail(generation, std::move(reason));
    }
    void request_epoch() override { checkpoints_.request_epoch(); }
    void add_tied_input(std::string name, std::uint32_t group) override {
        checkpoints_.add_tied_input(std::move(name), group);
    }
    stream::detail::checkpointing::copy_source* source_of_copies() override {
        return stream::detail::checkpointing::find_copy_source(checkpoints_);
    }

private:
    /// Leaves out the summaries of single groups, which the consumer rebuilds from its tables.
    static consumer_restore erase_type(stream::checkpoint_restore<summary>& event) {
        return {.generation = event.generation,
                .epoch = event.epoch,
                .members = std::move(event.members),
                .self = event.self,
                .owners = std::move(event.owners),
                .input_owners = std::move(event.input_owners),
                .groups = std::move(event.groups),
                .inputs = std::move(event.inputs),
                .summaries = {},
                .watermark = event.watermark,
                .summary = std::move(event.summary),
                .token = event.token,
                .is_after_end = event.is_after_end,
                .last_watermark = event.last_watermark,
                .journals = std::move(event.journals),
                .input_groups = std::move(event.input_groups),
                .first_position = std::move(event.first_position)};
    }
    static consumer_commit erase_type(stream::checkpoint_committed<summary>& event) {
        return {event.generation, event.epoch, event.kind, event.watermark,
                std::move(event.summary)};
    }
    static stream::checkpoint_finished<std::any>
    erase_type(stream::checkpoint_finished<summary>& event) {
        return {event.epoch, std::move(event.summary)};
    }
    static auto erase_type(auto& without_summary) { return std::move(without_summary); }

    Checkpointer& checkpoints_;
};

class outbox_port {
public:
    virtual ~outbox_port() = default;
    virtual void reject(std::uint32_t group, const stream::dead_letter& letter) = 0;
    virtual bool is_full() const = 0;
    virtual std::size_t undelivered_bytes() const = 0;
    virtual void restore(const consumer_restore& from, std::vector<std::uint32_t> groups) = 0;
    virtual bool is_restored() const = 0;
    virtual void suspend() = 0;
    virtual void commit(std::uint64_t epoch) = 0;
    virtual std::uint64_t delivered_epoch() const = 0;
    /// Goes on with the delivery, and reports to the checkpointer.
    virtual void advance(checkpoints_port& checkpoints) = 0;
    /// An outbox with threads refuses rows while they are not allowed.
    virtual void allow_rows(bool are_allowed) = 0;
    /// The error of a step that is being retried, or empty.
    virtual std::string failure() const = 0;
    /// A key group for which another thread is inside the program's write function.
    virtual std::optional<std::uint32_t> writing_group() const = 0;
};

template <class Outbox>
class outbox_ref final : public outbox_port {
    static constexpr bool has_threads =
        requires(Outbox& it, checkpoints_port& to) { it.advance(to); };

public:
    explicit outbox_ref(Outbox& output) : output_(output) {}

    void reject(std::uint32_t group, const stream::dead_letter& letter) override {
        output_.reject(group, letter);
    }
    bool is_full() const override { return output_.is_full(); }
    std::size_t undelivered_bytes() const override { return output_.undelivered_bytes(); }
    void restore(const consumer_restore& from, std::vector<std::uint32_t> groups) override {
        output_.restore(from, std::move(groups));
    }
    bool is_restored() const override { return output_.is_restored(); }
    void suspend() override { output_.suspend(); }
    void commit(std::uint64_t epoch) override { output_.commit(epoch); }
    std::uint64_t delivered_epoch() const override { return output_.delivered_epoch(); }
    void advance(checkpoints_port& checkpoints) override {
        if constexpr (has_threads)
            output_.advance(checkpoints);
        else
            output_.report_to(checkpoints);
    }
    void allow_rows([[maybe_unused]] bool are_allowed) override {
        if constexpr (has_threads) output_.is_between_steps_ = !are_allowed;
    }
    std::string failure() const override {
        if constexpr (has_threads) return output_.failure_;
        return {};
    }
    std::optional<std::uint32_t> writing_group() const override {
        if constexpr (has_threads) return output_.writes_.writing_group();
        return std::nullopt;
    }

private:
    Outbox& output_;
};

} // namespace joinery::extras::detail
