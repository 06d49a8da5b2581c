// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "checkpointer_thread.hpp"

#include <atomic>
#include <cstdint>
#include <optional>

namespace joinery::extras::detail {

/// A checkpointer's source of copies, for any thread. A poll that finds nothing takes no lock.
class locked_copy_source final : public copy_source {
    using journal_offsets = stream::detail::checkpointing::journal_offsets;
    using copy_event = stream::detail::checkpointing::copy_event;

public:
    locked_copy_source(checkpointer_thread& thread, copy_source& source)
        : thread_(thread), source_(source) {}

    /// Updates can_poll_copy() and returns it. Precondition: the checkpointer's lock is held.
    bool publish() { return can_poll_ = source_.can_poll_copy(); }

    std::uint64_t lineage_of(std::uint64_t generation) override {
        std::uint64_t lineage = 0;
        call([&] { lineage = source_.lineage_of(generation); });
        return lineage;
    }
    void fetch_from(std::uint64_t generation, const journal_offsets& offsets) override {
        call([&] { source_.fetch_from(generation, offsets); });
    }
    bool can_poll_copy() const override { return can_poll_; }
    std::optional<copy_event> poll_copy() override {
        std::optional<copy_event> next;
        if (can_poll_) call([&] { next = source_.poll_copy(); });
        return next;
    }
    void fetch_copies(std::uint64_t generation, const journal_offsets& offsets) override {
        call([&] { source_.fetch_copies(generation, offsets); });
    }

private:
    void call(containers::function_ref<void()> f) {
        thread_.call_until({}, [&] {
            f();
            publish();
            return true;
        });
    }

    checkpointer_thread& thread_;
    copy_source& source_;
    std::atomic<bool> can_poll_ = true;
};

} // namespace joinery::extras::detail
