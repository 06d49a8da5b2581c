// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/cloned.hpp"
#include "../crdt/clock_stamp.hpp"
#include "../crdt/entries.hpp"
#include "../crdt/replica_id.hpp"
#include "../wire/codec.hpp"
#include "changes.hpp"
#include "config.hpp"
#include "detail/durable/numbered.hpp"
#include "detail/durable/replica_core.hpp"
#include "detail/durable/replica_state.hpp"
#include "detail/state/assign_fields.hpp"
#include "detail/state_name.hpp"
#include "engine.hpp"
#include "error.hpp"
#include "event.hpp"
#include "feed.hpp"
#include "identity.hpp"
#include "peer.hpp"
#include "random.hpp"
#include "statistics.hpp"
#include "storage.hpp"
#include "ticket.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <new>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::gossip {

/// Not for programs: tests switch these safety rules off, to show that each one is needed.
struct replica_rules {
    static constexpr bool tells_what_is_stored = true; ///< and nothing else
    static constexpr bool asks_first = true;           ///< what others know of it, after a start
    static constexpr bool heeds_news = true; ///< that somebody knows more of it than it does
    static constexpr std::uint64_t least_log = 64 * 1024; ///< bytes before a new one is begun
};

/// An engine whose updates survive crashes, and which never uses a dot twice, whatever has happened
/// to its disk. It has no I/O; the program around it does these, in any order and at any time:
///
///     replica.receive(from, datagram, now);
///     replica.tick(now);                                              // at next_deadline()
///     while (auto out = replica.poll_outgoing(buffer)) send(out->to, buffer.first(out->size));
///     while (auto write = replica.poll_store()) disk.push(*write);    // later stored(), failed()
///     while (auto event = replica.poll_event()) log(*event);
///
/// State      an engine; the journal of all changes; after a start, what the members have said of
///            its id.
/// Invariant  an update is sent only once it is stored. After a restart it writes under a
///            new id, until all members have said that they know no more of the old one than the
///            disk does. One that awaits no peer keeps its id, and asks before it tells anything.
/// Cost       as an engine; an update, own or received, is logged once; a snapshot when the log is
///            as long as the last one, of a large state in pieces, one for each write.
/// Source     riak_kv#679, and output commit: Strom and Yemini 1985.
template <class State, class Rules = replica_rules>
class replica {
    static_assert(crdt::replicated<crdt::checked_lattice<State>>);
    using shared = detail::numbered<State>;
    static constexpr bool has_expiring_field = detail::expiring_field_count<State>() != 0;

public:
    /// Takes over what `who.stored` has; `settings` are config_of(who), changed as one likes.
    /// Throws wire::decode_error if the disk has values that this version of the program does not
    /// know: nothing is changed then; and std::invalid_argument as an engine.
    explicit replica(const identity& who) : replica(who, config_of(who)) {}
    replica(const identity& who, config settings)
        : state_(settings),
          core_(detail::replica_core::make(who, detail::with_state_name<State>(std::move(settings)),
                                           rules(), state_)) {}

    const State& state() const { return state_.local.state().state; }
    /// The id that it writes under now. After a restart it is a new one until all members have
    /// answered. With identity::hand_on_ids it can change before caught_up(), and at quiesce().
    crdt::replica_id self() const { return core_->self(); }

    /// Either f(State&, replica_id), which makes exactly one mutator call and returns its delta; or
    /// f(changes<State>&), whose changes travel as one. What f has changed before it throws stands.
    /// Throws write_overruled; and value_too_large, which undoes the whole update in O(n).
    /// An update that changes nothing returns latest(): it may repeat one that is not durable yet.
    template <class F>
    ticket update(F f) {
        const auto other = [&] { return core_->draw_id(); };
        std::exception_ptr thrown;
        crdt::replica_id id = self();
        const ticket made = write(id, thrown, [&](State& state) {
            return detail::run_update(f, state, id, other, thrown, state_.recorded);
        });
        if (thrown) std::rethrow_exception(thrown);
        return made;
    }
    /// One change of one field.
    template <class Field, class F>
    ticket update(Field State::* field, F f) {
        return update(detail::on_field(field, f));
    }

    /// Joins a delta that the application has got elsewhere. It is stored and spread as an update
    /// even if the state had it already, so the ticket covers all of it. Throws value_too_large,
    /// and changes nothing then.
    ticket merge_local(State delta) {
        if (crdt::equal(delta, bottom_)) return latest();
        shared made{std::move(delta), {}};
        const std::uint64_t own = begin_update(self(), made);
        const auto bytes = state_.local.state().complete(made, self(), own);
        if (const std::size_t oversized = oversized_part(made, bytes.size()))
            throw value_too_large(oversized);
        try {
            state_.merge_local(core_->engine(), self(), made);
            return commit_update(self(), made, bytes, 0);
        } catch (const std::bad_alloc&) {
            core_->abandon_update(true);
            throw;
        }
    }

    /// The last update that has changed something, also if its function has thrown.
    ticket latest() const { return core_->latest(); }

    /// Whether the update is there. To know it of others they have to be asked, which begins with
    /// the first call.
    bool acknowledged(ticket of, by whom) { return core_->acknowledged(of, whom); }

    /// Whether this process has everything that another member had at some moment after its start.
    /// Once true, it stays true. That member has to be the best witness among those it reaches: one
    /// that has caught up, else one that started with a stored state. The latter does not count for
    /// an empty replica, until it has caught up itself. Members that started empty count only when
    /// all of identity.expect are there; without that number, as many as there are seeds, or after
    /// 300 intervals any. A process that awaits nobody else is caught up.
    bool caught_up() const { return core_->caught_up(); }

    /// The state as wire::encode writes it. Takes one pass over the state.
    std::vector<std::byte> snapshot() const { return wire::encode(state()); }

    /// See engine::put. Entries end with the run, so there is no ticket to wait for.
    template <class Select, class Field = detail::selected_field<State, Select>>
    void put(Select field, const typename Field::key_type& key,
             const typename Field::mapped_type& value) {
        presence().write(field, *this, core_->engine(),
                         [&](auto& keeper, const auto& on) { keeper.put(on, key, value); });
    }
    template <class Select, class Field = detail::selected_field<State, Select>>
    void erase(Select field, const typename Field::key_type& key) {
        presence().write(field, *this, core_->engine(),
                         [&](auto& keeper, const auto& on) { keeper.erase(on, key); });
    }
    template <class Select>
    const auto& present(Select field) const {
        return state_.local.watches.presence.keeper_of(field, state()).table.view();
    }

    /// See engine::watch. Like state(), it shows an update before that is stored.
    template <class Select, class F>
    watch_handle watch(Select field, F f, const watch_options& options = {}) {
        return detail::polled_watch<State, Select>::start(state_.local.watches, state(),
                                                          std::move(field), std::move(f), options);
    }

    /// See engine::changes_since.
    feed<State> changes_since(feed_cursor& cursor) const {
        auto all = state_.changes_since(cursor);
        return {std::move(all.delta.state), all.lost};
    }
    /// Keeps the latest changes from now on, as config.feed_bytes does, unless they are kept.
    void keep_changes(std::size_t bytes) {
        if (!state_.local.recent.keeps()) state_.local.recent = {bytes, core_->draw()};
    }
    /// The cursor that has seen all changes so far.
    feed_cursor feed_end() const { return {state_.local.recent.end()}; }
    /// As changes_since, but calls f(State) for each change in order. False, and no call, if some
    /// are missing.
    template <class F>
    bool for_each_change(feed_cursor& cursor, F f) const {
        return state_.for_each_change(std::exchange(cursor, feed_end()).position,
                                      [&](shared& delta) { f(std::move(delta.state)); });
    }

    /// See engine::receive.
    receipt receive(std::string_view from, std::span<const std::byte> datagram,
                    time_point now) noexcept {
        const receipt made = core_->receive(state_, from, datagram, now);
        presence().follow(core_->engine(), state());
        return made;
    }
    void tick(time_point now) noexcept {
        core_->tick(state_, now);
        presence().maintain(*this, core_->engine());
        if constexpr (has_expiring_field) maintain_expiry();
    }
    time_point next_deadline() const noexcept { return core_->next_deadline(state_); }
    std::optional<outgoing> poll_outgoing(std::span<std::byte> buffer) {
        return core_->poll_outgoing(state_, buffer);
    }
    std::optional<event> poll_event() {
        state_.local.watches.poll(state());
        return core_->engine().poll_event(state_);
    }

    /// See engine::seal. Messages wait neither for the disk nor for any answer after a start.
    std::optional<outgoing> seal(crdt::replica_id to, std::span<const std::byte> bytes,
                                 std::span<std::byte> buffer) {
        return core_->engine().seal(to, bytes, buffer);
    }
    std::size_t room(crdt::replica_id to) { return core_->engine().room(to); }
    void search_path(crdt::replica_id to) { core_->engine().search_path(to); }
    std::optional<application_message> poll_message() { return core_->engine().poll_message(); }

    /// The next write; see store_request.
    std::optional<store_request> poll_store() { return core_->poll_store(state_); }
    /// A write is durable; `born` is when the file was born, in nanoseconds, 0 if that is not
    /// known.
    void stored(std::uint64_t id, std::uint64_t born = 0) { core_->stored(state_, id, born); }
    /// A write has failed. It is asked for again in a while.
    void failed(std::uint64_t id) { core_->failed(id); }
    /// To undo an oversized update, a replica keeps its snapshot and log in memory. With a reader
    /// it keeps only what is not stored, and update() calls read() for the current records.
    void set_record_reader(std::function<std::vector<stored_record>()> read) {
        core_->set_record_reader(std::move(read));
    }

    /// Call before leave(). With identity::hand_on_ids, offers its id and its spare ids to the
    /// others. Later updates are safe, but add an id to the state.
    void quiesce() {
        core_->quiesce(state_, [&] { return state_.encode_estate(self(), nullptr); });
    }
    /// After quiesce(): whether leaving now loses no id that another member could take.
    bool is_quiet() const { return core_->is_quiet(); }

    /// The members that count towards a majority and are not live. None with identity.expect, and
    /// none in the first 25 intervals.
    std::vector<std::string> absent_voters() const { return core_->absent_voters(); }
    /// Removes one of those in the whole cluster, until any member finds it alive; false for other
    /// names. If both sides of a partition remove each other, each is a majority.
    bool remove(const std::string& name) { return core_->remove(state_, name); }

    /// Says goodbye and saves; once nothing is left to poll, the program can end.
    void leave() {
        core_->engine().leave(state_);
        core_->leave(state_);
    }
    /// See engine: says goodbye once another member has everything, or after this time.
    void leave(duration within) {
        core_->engine().leave(state_, within);
        core_->leave(state_);
    }
    /// Replaces the seeds and greets the new ones. Members stay members.
    void set_seeds(std::vector<std::string> seeds) { core_->engine().set_seeds(std::move(seeds)); }
    /// See engine::set_address.
    announcement set_address(const std::string& address) {
        return core_->engine().set_address(address);
    }
    std::vector<peer> members() const { return core_->engine().members(); }
    std::size_t live_count() const { return core_->engine().live_count(); }
    /// How far this replica is behind each live peer.
    std::vector<lag> lags() { return core_->engine().lags(); }
    gossip::statistics statistics() const {
        auto all = state_.statistics(core_->engine());
        all.replica = core_->statistics(state_);
        return all;
    }
    /// See engine: two replicas are equal if both digests are.
    wire::digest root() const { return state_.root(); }
    wire::digest context_digest() const { return state_.local.context_digest(); }
    crdt::clock_stamp next_stamp(std::uint64_t wall_ms) {
        return state_.next_stamp(core_->engine(), wall_ms);
    }
    /// See engine::observe_wall: it may update the state.
    void observe_wall(std::uint64_t ms) {
        core_->engine().observe_wall(state_, ms);
        state_.expiry.maintain(*this, core_->engine());
    }

private:
    friend detail::watch_access;
    /// For extras::host, which finds it by argument-dependent lookup.
    friend const detail::engine_core& joinery_core_of(const replica& of) {
        return of.core_->engine();
    }
    /// For shards, likewise. Unlike self(), it changes only if the disk is new, copied or outdated.
    friend crdt::replica_id joinery_stored_id_of(const replica& of) {
        return of.core_->stored_id();
    }

    detail::presence_fields<State>& presence() { return state_.local.watches.presence; }
    static detail::replica_core::rules rules() {
        return {Rules::tells_what_is_stored, Rules::asks_first, Rules::heeds_news,
                Rules::least_log};
    }

    void maintain_expiry() noexcept {
        state_.expiry.maintain(*this, core_->engine());
        try {
            state_.store_expiry_numbers(
                [&](crdt::version_vector more) { core_->add_numbers(state_, std::move(more)); });
        } catch (const std::bad_alloc&) {
            return; // the next tick tries again
        }
    }

    /// f writes under `id`, which it may replace.
    ticket write(const crdt::replica_id& id, std::exception_ptr& thrown,
                 detail::function_ref<State(State&)> f) {
        detail::replica_core& core = *core_;
        detail::engine_core& inner = core.engine();
        bool changed = false;
        std::size_t oversized = 0;
        std::vector<std::byte> bytes;
        const auto mutate = [&](shared& all) { return shared{f(all.state), {}}; };
        const auto number = [&](shared& all, shared& made) {
            if (crdt::equal(made.state, bottom_)) return;
            changed = true;
            const std::uint64_t own = begin_update(id, made);
            if constexpr (has_expiring_field) state_.add_expiry_numbers(made, inner);
            bytes = all.complete(made, id, own, std::move(buffer_));
            oversized = oversized_part(made, bytes.size());
            if (oversized != 0 && (inner.settings().check_updates || undo(all)))
                throw value_too_large(oversized);
            all.numbers.merge(made.numbers);
        };
        try {
            auto made = state_.apply(inner, id, mutate, number, thrown);
            if (!changed) {
                inner.count_update(true);
                return latest();
            }
            const ticket logged = commit_update(id, made.delta, bytes, oversized);
            if (bytes.capacity() <= 4096) buffer_ = std::move(bytes);
            return logged;
        } catch (const std::bad_alloc&) {
            core.abandon_update(changed);
            throw;
        }
    }

    /// Returns the update's number, and leaves the delta no numbers but the mark of this run.
    std::uint64_t begin_update(crdt::replica_id id, shared& delta) {
        const auto [own, mark] = core_->begin_update(state_, id);
        if (delta.numbers.size() != 0) delta.numbers = {};
        if (mark.counter != 0) delta.numbers = crdt::version_vector::of(mark.replica, mark.counter);
        return own;
    }
    /// The size of a part that no peer would take, in a delta of so many bytes; 0 if there is none.
    std::size_t oversized_part(const shared& delta, std::size_t bytes) const {
        // In transit, a part may carry more numbers than it does here.
        const std::size_t most = core_->engine().settings().max_blob;
        return bytes > most - most / 8 ? state_.oversized_part(delta, most) : 0;
    }
    ticket commit_update(crdt::replica_id id, shared& delta, std::span<const std::byte> bytes,
                         std::size_t oversized) {
        const auto spread = [&] { state_.spread_update(delta, bytes.size()); };
        const auto withhold = [&] { state_.withhold(delta); };
        return core_->commit_update(state_, {bytes, delta.numbers.get(id), oversized}, spread,
                                    withhold);
    }

    /// Rebuilds the state as it was before the open update. False if the disk or the memory fails.
    bool undo(shared& all) {
        bool is_whole = false;
        around_undo_([&] {
            detail::stored_state<State> former;
            is_whole = core_->replay(state_, former) &&
                       former.content.number_of(self()) == all.number_of(self());
            if (is_whole) detail::assign_fields(all.state, former.content.state);
        });
        return is_whole;
    }

    detail::replica_state<State> state_;
    containers::cloned<detail::replica_core> core_;
    State bottom_{};
    std::vector<std::byte> buffer_; ///< for the next update's bytes
    std::function<void(detail::function_ref<void()>)> around_undo_ = [](auto f) { f(); };
};

} // namespace joinery::gossip
