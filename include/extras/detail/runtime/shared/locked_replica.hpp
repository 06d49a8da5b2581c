// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/replica.hpp"
#include "../../../update_handle.hpp"
#include "../../../update_refused.hpp"
#include "../component/component_ref.hpp"
#include "../component/locked_component.hpp"
#include "acknowledgements.hpp"
#include "lifecycle.hpp"
#include "phase_lock.hpp"
#include "reentry.hpp"

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// A replica as a component for a host's loop, and at the same time for the program's threads.
///
/// State      a replica; a mutex for all of it but its state; a readers' lock for the state.
/// Invariant  what writes to the state holds both, in this order. Readers take only the second, so
///            they go on while updates are indexed and encoded. Nobody holds either during I/O.
template <class State>
class locked_replica final : public locked_component {
public:
    using replica = gossip::replica<State>;

    /// `wake` makes the loop take a turn; it is not called after end().
    locked_replica(const gossip::identity& who, const gossip::config& settings, lifecycle& life,
                   std::function<void()> wake)
        : life_(life),
          replica_(std::make_shared<replica>(who, settings)),
          may_undo_(settings.check_updates),
          loop_writes_(who.expect == 0 || who.hand_on_ids ||
                       gossip::detail::has_presence<State>() ||
                       gossip::detail::expiring_field_count<State>() != 0),
          hands_on_ids_(who.hand_on_ids),
          wake_(std::move(wake)),
          acks_(std::make_shared<acknowledgements>(
              [kept = replica_](gossip::ticket of, gossip::by whom) {
                  return kept->acknowledged(of, whom);
              },
              [this] {
                  if (replica_->next_deadline() < planned_) wake_once();
              })) {
        gossip::detail::watch_access::around_undo(*replica_) = [this](auto undo) {
            const auto writing = write_if(!may_undo_);
            undo();
        };
    }

    // For the program's threads

    template <class F>
    auto read(F& f) const {
        return read_replica([&](const replica& it) { return f(it.state()); });
    }
    /// Calls f(replica&), which reads only the state and the views of its presence fields.
    template <class F>
    auto read_replica(F f) const {
        if (reentry::of(acks_.get()) != reentry::in::nothing) return f(*replica_);
        const std::shared_lock reading(state_lock_);
        const reentry mark(acks_.get(), reentry::in::read);
        return f(*replica_);
    }
    /// Calls f(replica&), which does not change the state.
    template <class F>
    auto inspect(F f) const {
        if (reentry::of(acks_.get()) == reentry::in::update) return f(*replica_);
        reentry::refuse(acks_.get());
        const std::lock_guard held(acks_->guard);
        return f(*replica_);
    }
    template <class F>
    update_handle update(std::size_t most, std::chrono::milliseconds timeout, F& f) {
        return write(most, timeout, may_undo_, [&](replica& it) { it.update(under_lock(f)); });
    }
    /// Calls f(replica&) once fewer than `most` updates are unstored. Unless `locks_state`, f takes
    /// the state's lock itself.
    update_handle write(std::size_t most, std::chrono::milliseconds timeout, bool locks_state,
                        containers::function_ref<void(replica&)> f) {
        reentry::refuse(acks_.get());
        std::unique_lock held(acks_->guard);
        if (acks_->unstored().size() >= most) wait_for_room(held, most, timeout);
        if (acks_->failure()) std::rethrow_exception(acks_->failure());
        if (is_closed_) throw update_refused("shared_replica: the replica has stopped");
        // A write that is under way wakes the loop when it is done, and this one has to wait for
        // that anyway. It comes first since f may throw after it has changed something.
        if (writes_ == 0) wake_once();
        const auto throughout = write_if(locks_state);
        const reentry mark(acks_.get(), reentry::in::update);
        const gossip::ticket before = replica_->latest();
        try {
            f(*replica_);
        } catch (const gossip::write_overruled& why) {
            if (replica_->latest() != before) throw; // callers retry after update_refused
            throw update_refused(why.what());
        }
        if (replica_->latest() != latest_) acks_->add(latest_ = replica_->latest());
        // An update that changes nothing may repeat an earlier one that is not durable yet.
        return {acks_, latest_};
    }

    const void* reentry_key() const { return acks_.get(); }

    gossip::feed_cursor follow(std::size_t bytes) {
        reentry::refuse(acks_.get());
        const std::lock_guard held(acks_->guard);
        replica_->keep_changes(bytes);
        return replica_->feed_end();
    }
    /// Waits for changes behind the cursor; gives the whole state if some are no longer kept.
    /// Nothing once the loop has ended and there are none.
    std::vector<State> next_changes(gossip::feed_cursor& cursor) {
        std::unique_lock held(acks_->guard);
        changed_.wait(held, [&] { return has_ended_ || cursor != replica_->feed_end(); });
        std::vector<State> deltas;
        gossip::feed_cursor moved = cursor;
        if (!replica_->for_each_change(moved,
                                       [&](State each) { deltas.push_back(std::move(each)); }))
            deltas.push_back(replica_->state());
        cursor = moved;
        return deltas;
    }

    // For the loop

    gossip::receipt receive(const std::string& from, std::span<const std::byte> datagram,
                            gossip::time_point now) override {
        const auto held = lock();
        const std::lock_guard writing(state_lock_);
        return replica_->receive(from, datagram, now);
    }
    void observe_wall(std::uint64_t ms) override { wall_ms_ = ms; }
    void tick(gossip::time_point now) override {
        const auto held = lock();
        is_woken_ = false;
        const auto writing = write_if(loop_writes_);
        replica_->observe_wall(wall_ms_);
        replica_->tick(now);
    }
    gossip::time_point next_deadline() override {
        const auto held = lock();
        return planned_ = replica_->next_deadline();
    }
    std::optional<gossip::store_request> poll_store() override {
        const auto held = lock();
        auto write = replica_->poll_store();
        if (write) ++writes_;
        return write;
    }
    void stored(std::uint64_t id, std::uint64_t born) override {
        const auto held = lock();
        const auto writing = write_if(loop_writes_);
        --writes_;
        replica_->stored(id, born);
    }
    void failed(std::uint64_t id) override {
        const auto held = lock();
        --writes_;
        replica_->failed(id);
    }
    /// A turn ends when there is no more event, so that is when the other threads are woken.
    std::optional<stream::worker_event> poll_event() override {
        auto held = lock();
        if (auto event = port_.poll_event()) return event;
        const bool has_changed = std::exchange(fed_, replica_->feed_end()) != replica_->feed_end();
        const bool is_caught_up = replica_->caught_up();
        acks_->settle(std::move(held));
        if (has_changed) changed_.notify_all();
        if (std::exchange(was_caught_up_, is_caught_up) != is_caught_up)
            life_.change([&](lifecycle::stage& now) {
                now.has_started = true;
                now.is_caught_up = is_caught_up;
            });
        return std::nullopt;
    }
    bool remove_voter(const std::string& name) override {
        reentry::refuse(acks_.get());
        const std::lock_guard held(acks_->guard);
        if (is_closed_) return false;
        wake_once();
        const std::lock_guard writing(state_lock_);
        return replica_->remove(name);
    }
    void quiesce() override {
        const auto held = lock();
        const auto writing = write_if(hands_on_ids_);
        if (hands_on_ids_) is_closed_ = true; // a later update would add an id to the state
        replica_->quiesce();
    }
    void begin_hand_over(gossip::duration within) override {
        const auto held = lock();
        is_closed_ = true; // the hand-over would not cover a later update
        replica_->leave(within);
    }
    void leave() override {
        const auto held = lock();
        is_closed_ = true;
        replica_->leave();
    }

    /// The loop has ended, with this exception if it is not null.
    void end(const std::exception_ptr& failure) {
        {
            const auto held = lock();
            is_closed_ = has_ended_ = true;
            acks_->end(failure);
        }
        changed_.notify_all();
    }

private:
    /// The lock also covers the merge of a delta that f has made on a copy.
    template <class F>
    auto under_lock(F& f) {
        if constexpr (std::is_invocable_v<F&, State&, crdt::replica_id>) {
            static_assert(gossip::detail::returns_delta<F, State>);
            return crdt::detail::in_place{[this, &f](State& state, crdt::replica_id id) {
                const auto writing = write_if(!may_undo_);
                return crdt::detail::update_call::run(f, state, id);
            }};
        } else {
            return [this, &f](gossip::changes<State>& change) {
                const auto writing = write_if(!may_undo_);
                f(change);
            };
        }
    }

    access hold() override { return {lock(), port_}; }
    std::unique_lock<std::mutex> lock() const { return acks_->guard.lock_for_loop(); }
    std::unique_lock<phase_lock> write_if(bool writes) {
        return writes ? std::unique_lock(state_lock_) : std::unique_lock<phase_lock>();
    }
    void wake_once() {
        if (!std::exchange(is_woken_, true)) wake_();
    }
    void wait_for_room(std::unique_lock<loop_mutex>& held, std::size_t most,
                       std::chrono::milliseconds timeout) {
        const auto deadline = deadline_in(timeout);
        while (!is_closed_ && acks_->unstored().size() >= most) {
            const gossip::ticket oldest = acks_->unstored().front();
            held.unlock();
            const bool is_stored = acks_->wait(oldest, gossip::by::here, deadline);
            held.lock();
            if (is_stored)
                acks_->drop_stored();
            else if (!is_closed_)
                throw update_refused("shared_replica: " + std::to_string(most) +
                                     " updates wait for a disk that fails or does not keep up");
        }
    }

    lifecycle& life_;
    std::shared_ptr<replica> replica_; ///< handles keep it, through acks_
    component_ref<replica> port_{*replica_};
    bool may_undo_;    ///< an update can write to the state after its function has returned
    bool loop_writes_; ///< tick and stored can write: goodbyes, ids, presence, expiry
    bool hands_on_ids_;
    std::function<void()> wake_;
    std::shared_ptr<acknowledgements> acks_;
    mutable phase_lock state_lock_;
    std::condition_variable_any changed_;

    // Under the mutex
    gossip::ticket latest_;
    std::size_t writes_ = 0;                                   ///< that the disk has not answered
    gossip::time_point planned_ = (gossip::time_point::max)(); ///< the next turn
    bool is_woken_ = false;                                    ///< a tick is to come
    bool is_closed_ = false;
    bool has_ended_ = false;

    // Used only by the loop thread
    std::uint64_t wall_ms_ = 0;
    gossip::feed_cursor fed_;
    std::optional<bool> was_caught_up_;
};

} // namespace joinery::extras::detail
