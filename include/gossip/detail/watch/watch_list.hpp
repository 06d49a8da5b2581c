// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../presence/presence_fields.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace joinery::gossip::detail {

enum class change_origin : std::uint8_t { local, remote };

/// A change that a state has just undergone.
template <class State>
struct state_change {
    const State& delta;
    const State& after;
    change_origin origin;
};

/// A watch, as the state sees it.
template <class State>
class watcher {
public:
    virtual ~watcher() = default;
    /// Null if no delta describes the change.
    virtual void record(const state_change<State>* change) noexcept = 0;
    /// True if a callback may have run.
    virtual bool poll(const State& now) = 0;
    virtual bool has_ended() const = 0;
};

/// What follows the changes of a state: its watches, and the keepers of its presence fields. They
/// move with it; a copy has no watches.
///
/// Invariant  each watcher learns of each change, whatever threw. Callbacks never nest.
template <class State>
class watch_list {
public:
    /// A change under way. Without commit() or dismiss(), the watches resync.
    class change {
    public:
        explicit change(watch_list& of) : of_(&of) {}
        change(const change&) = delete;
        change& operator=(const change&) = delete;
        ~change() {
            if (of_ != nullptr) of_->record(nullptr);
        }

        void commit(const state_change<State>& done) { std::exchange(of_, nullptr)->record(&done); }
        void dismiss() { of_ = nullptr; }

    private:
        watch_list* of_;
    };

    watch_list() = default;
    watch_list(const watch_list& other) : presence(other.presence) {}
    watch_list(watch_list&&) noexcept = default;
    watch_list& operator=(const watch_list& other) {
        if (this == &other) return *this;
        all_.clear();
        presence = other.presence;
        return *this;
    }
    watch_list& operator=(watch_list&&) noexcept = default;

    presence_fields<State> presence;

    bool empty() const { return all_.empty() && !has_presence<State>(); }
    /// Whether any watch has not ended.
    bool has_running() const {
        for (const auto& each : all_)
            if (!each->has_ended()) return true;
        return false;
    }
    change begin_change() { return change(*this); }
    void add(std::shared_ptr<watcher<State>> one) {
        if (!is_polling_) remove_ended();
        all_.push_back(std::move(one));
    }

    /// Polls until no watcher has anything left. Callbacks may update the state and add watches.
    void poll(const State& now) {
        if (all_.empty() || std::exchange(is_polling_, true)) return;
        try {
            for (bool again = true; std::exchange(again, false);)
                for (std::size_t i = 0; i < all_.size(); ++i) again |= all_[i]->poll(now);
        } catch (...) {
            is_polling_ = false;
            throw;
        }
        is_polling_ = false;
        remove_ended();
    }

private:
    void record(const state_change<State>* done) noexcept {
        presence.record(done != nullptr ? &done->delta : nullptr);
        for (const auto& each : all_) each->record(done);
    }
    void remove_ended() {
        all_.erase_if([](const auto& each) { return each->has_ended(); });
    }

    containers::column<std::shared_ptr<watcher<State>>> all_;
    bool is_polling_ = false;
};

/// Lets extras::shared_replica add watchers that deliver in another thread, and lock readers out.
struct watch_access {
    static auto& watches(auto& replica) { return replica.state_.local.watches; }
    static auto& around_undo(auto& replica) { return replica.around_undo_; }
};

} // namespace joinery::gossip::detail
