// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/aside.hpp"
#include "../../../containers/column.hpp"
#include "../../../crdt/entries.hpp"
#include "../../../crdt/lattice.hpp"
#include "../../../wire/codec.hpp"
#include "../../../wire/detail/shared/schema_hash.hpp"
#include "../../error.hpp"
#include "../watch/watch_list.hpp"
#include "cancellations.hpp"
#include "feed_log.hpp"
#include "field_indexes.hpp"
#include "intake.hpp"
#include "state_port.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <new>
#include <optional>
#include <span>
#include <stdexcept>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// What the application sees of a state: that of a replica without its numbers.
template <class State>
auto& visible_part(State& state) {
    if constexpr (requires { state.only_numbers(); })
        return state.state;
    else
        return state;
}

/// What a merge is going to do to the entries of an indexed_state.
struct merge_forecast {
    struct change {
        merkle::keyed_index* index;
        crdt::entry_id id;
        wire::digest old, now;
        std::size_t most_bytes; ///< of the merged entry; see key_trail::entry_bytes
    };
    containers::column<change> changes = {};
    std::uint64_t revision = 0; ///< of the state when it was made
};

/// A state with the index of its entries.
///
/// State      the state; an index a field, unless stale; the context digest, unless it has changed.
/// Invariant  an index that is not stale is what for_each_entry would build, whatever threw.
/// Cost       a delta O(|δ| log n), received or local. A local one that takes much away has the
///            index rebuilt when it is next needed, O(n log n).
template <crdt::replicated State>
class indexed_state {
    using visible = std::remove_cvref_t<decltype(detail::visible_part(std::declval<State&>()))>;

public:
    explicit indexed_state(const wire::keyed_hasher& hasher)
        : path_(first_path(hasher)), indexes_(hasher) {
        crdt::detail::require_empty_start<visible>();
    }

    feed_log recent;
    intake<State> received;
    watch_list<visible> watches;

    const State& state() const { return state_; }
    /// Where the ids of its entries begin.
    crdt::entry_id path() const { return path_; }

    void assign(State state) {
        const auto without_delta = watches.begin_change();
        recent.begin();
        ++revision_;
        state_ = std::move(state);
        stale_ = true;
        context_.reset();
    }

    void index_under(const wire::keyed_hasher& hasher) {
        indexes_ = field_indexes<State>(hasher);
        indexes_.hold(); // a survey may still be reading it
        path_ = first_path(hasher);
        ++revision_;
        stale_ = true;
    }

    struct merged {
        bool grew = false;
        std::uint64_t changed = 0; ///< entries, if the index was at hand
    };

    /// What merging the delta would change, in O(|δ| log n).
    merge_forecast foresee(const State& delta) const {
        merge_forecast made{.revision = revision_};
        list_changes(delta, made.changes, false);
        return made;
    }

    /// `bytes` are the nested form of the delta, if that is at hand. `spent` is the delta too, if
    /// the caller only destroys it afterwards: then its entries may be moved. `foreseen` is of a
    /// delta that has the same effect.
    merged merge(const State& delta, crdt::report& found, bytes_view bytes = {},
                 State* spent = nullptr, const merge_forecast* foreseen = nullptr) {
        const bool may_move = watches.empty() && !received.needs_delta(bytes);
        auto news = begin_change(delta, state_);
        received.begin();
        auto watched = watches.begin_change();
        const merged made = join(delta, found, may_move ? spent : nullptr, foreseen);
        if (made.grew) watched.commit(change_by(delta, change_origin::remote));
        watched.dismiss();
        received.end(made.grew, delta, bytes);
        end_change(made.grew, std::move(news));
        return made;
    }

    /// Merges a delta as an update of `self`, which `received` does not get. True if it is new.
    bool merge_own(crdt::replica_id self, const State& delta, crdt::report& found) {
        writer_ = self;
        auto news = begin_change(delta, state_);
        auto watched = watches.begin_change();
        const bool grew = join(delta, found, nullptr, nullptr).grew;
        if (grew) watched.commit(change_by(delta, change_origin::local));
        watched.dismiss();
        end_change(grew, std::move(news));
        return grew;
    }

    /// Learns the dots of a context. Precondition: it was taken under the live entries held here.
    bool absorb(const State& context, crdt::report& found) {
        if constexpr (requires { context.only_numbers(); }) merge(context.only_numbers(), found);
        const bool needs_delta = received.keeps || !watches.empty();
        const State known = recent.keeps() || needs_delta ? crdt::context(state_) : State{};
        auto news = begin_change(context, known);
        received.begin();
        auto watched = watches.begin_change();
        ++revision_;
        const bool grew =
            crdt::absorb(state_, context, &found); // the index is of live entries alone
        if (grew) context_.reset();
        // Joined whole, a context would remove the entries that are live here.
        const State learned = grew && needs_delta ? crdt::difference(context, known) : State{};
        watched.commit(change_by(learned, change_origin::remote));
        received.end(grew, learned);
        end_change(grew, std::move(news));
        return grew;
    }

    struct updated {
        State delta{};
        bool completed = false; ///< the function had returned less than it did
    };

    /// Calls f(state), which writes as `self` and returns its delta; adds what that lacks; then
    /// calls finish(state, delta). If f throws after a change, that change is the update, and the
    /// exception waits in `thrown`. If `check`, a delta that is not what f did is refused instead
    /// (std::logic_error), and after any exception the state is as before.
    template <class F, class Finish>
    updated update(crdt::replica_id self, bool check, F&& f, Finish&& finish,
                   std::exception_ptr& thrown) {
        writer_ = self;
        ++revision_;
        indexes_.suspend_if_due();
        containers::aside<State> before;
        if (check) before = state_;
        const crdt::footprint earlier(detail::visible_part(state_), self);
        const auto explains = [&](const State& delta) {
            return earlier.explains(detail::visible_part(state_), detail::visible_part(delta));
        };
        const bool fresh = !std::exchange(stale_, true);
        context_.reset();
        recent.begin();
        auto watched = watches.begin_change();
        const auto call_off = [&] {
            if (check) state_ = std::move(*before);
            stale_ = !fresh;
            watched.dismiss();
            recent.skip();
        };
        const auto mutate = [&]() -> State {
            try {
                if (!check) return f(state_);
                State delta = f(state_);
                if (!crdt::equal(crdt::join(*before, delta), state_))
                    throw std::logic_error(
                        "gossip: the delta of an update is not what the update did");
                finish(state_, delta);
                return delta;
            } catch (const std::bad_alloc&) { // a mutator may have done a part
                if (check) call_off();
                throw;
            } catch (...) {
                if (check || explains(State{})) {
                    call_off();
                    throw;
                }
                thrown = std::current_exception();
                return State{};
            }
        };
        updated made{mutate(), false};
        if (!check) {
            made.completed = !explains(made.delta);
            if (made.completed) complete(made.delta, earlier, fresh);
            try {
                finish(state_, made.delta);
            } catch (const value_too_large&) { // it has rebuilt the former state
                call_off();
                stale_ = true;
                throw;
            }
        }
        if (!made.completed) watched.commit(change_by(made.delta, change_origin::local));
        // A delta that passes the check may still not know all that the function dropped.
        const bool told = !check || explains(made.delta);
        stale_ = !fresh || made.completed || !told || !follow_own(made.delta);
        if (recent.keeps()) recent.add(wire::encode_nested(made.delta));
        return made;
    }

    /// The nested form of a piece of the state, with all that must not travel without it.
    /// An own item goes without its writer's mark, so that a tiny one can still be pushed.
    std::vector<std::byte> encode(State& piece, bool is_own_item = false) const {
        if constexpr (requires { state_.encode_completed(piece); })
            return state_.encode_completed(piece, is_own_item ? writer_ : crdt::replica_id{});
        else
            return wire::encode_nested(piece);
    }
    /// The same for the next piece of a transfer, unless that must first be made as a value.
    std::optional<std::vector<std::byte>>
    encode_next_piece(crdt::detail::piece_cursor& at, std::size_t entries, std::size_t room) const {
        auto next = at;
        wire::writer w;
        if (!crdt::detail::write_next_piece(w, state_, next, entries)) return std::nullopt;
        std::vector<std::byte> bytes;
        if constexpr (requires { state_.with_named_numbers(w); })
            bytes = state_.with_named_numbers(w);
        else
            bytes = w.take();
        if (bytes.size() > room) return std::nullopt;
        at = std::move(next);
        return bytes;
    }
    /// Calls f(bytes) for parts of a piece of the state, each of at most `room` bytes unless it is
    /// irreducible, and with all that must not travel without it.
    void for_each_part(const State& piece, std::size_t room, state_port::pieces f) const {
        cut(piece, room, room, f);
    }
    /// All calls of crdt::split share one instantiation.
    static void split(const State& whole, std::size_t room, function_ref<void(State&)> f) {
        crdt::split(whole, room, [f](State part) { f(part); });
    }

    /// The digest and the number of the live entries, as they are now.
    wire::digest root() const { return up_to_date().root(); }
    std::size_t size() const { return up_to_date().size(); }
    /// The entries of one field, null if there is no such field. Valid until the state changes.
    const merkle::keyed_index* index(std::uint32_t field) const { return up_to_date().find(field); }

    /// Sessions and locate() need this; see field_indexes. It stays true until suspend_index().
    bool can_repair() const {
        indexes_.hold();
        return up_to_date().is_current();
    }
    void suspend_index() { indexes_.release(); }
    void resume_index() {
        const auto note = [this](merkle::keyed_index&, std::uint32_t, crdt::entry_id id,
                                 const wire::digest&) { indexes_.locate(id); };
        up_to_date();
        indexes_.resume(state_, [&](const State& piece) { visit(piece, note); });
    }

    /// Ids with the keys of their entries: with these, crdt::fragment, held and answer take
    /// O(ids log n) in the containers that are `locating`. Valid until the state changes.
    crdt::detail::known_keys locate(std::span<const crdt::entry_id> ids) const {
        return up_to_date().locator().find(crdt::id_set({ids.begin(), ids.end()}));
    }

    /// Calls f(field, id) for each entry of a part that this state does not have, in O(|part|).
    template <class F>
    void for_each_absent(const State& part, F f) const {
        const auto look = [&](const merkle::keyed_index& index, std::uint32_t field,
                              crdt::entry_id id, const wire::digest&) {
            if (!index.find(id)) f(field, id);
        };
        up_to_date();
        visit(part, look);
    }

    /// How many entries of a part lie under these ids, and are the same in this state. O(|part|).
    std::size_t count_equal(const State& part, const crdt::id_set& ids) const {
        std::size_t count = 0;
        const auto compare = [&](const merkle::keyed_index& index, std::uint32_t, crdt::entry_id id,
                                 const wire::digest& version) {
            if (ids.contains(id) && knows(index, id, version)) ++count;
        };
        up_to_date();
        visit(part, compare);
        return count;
    }

    /// Calls f(id, version) for each entry of a part.
    void for_each_entry(const State& part,
                        function_ref<void(crdt::entry_id, const wire::digest&)> f) const {
        visit(part, [f](const merkle::keyed_index&, std::uint32_t, crdt::entry_id id,
                        const wire::digest& version) { f(id, version); });
    }

    static const std::vector<std::uint32_t>& fields() { return field_indexes<State>::fields(); }
    /// Tells programs apart that know another version of anything in the state.
    static constexpr std::uint64_t schema() { return wire::schema_hash<State>; }

    wire::digest context_digest() const {
        if (!context_) context_ = wire::content_digest(wire::encode_nested(crdt::context(state_)));
        return *context_;
    }
    /// The contexts of one field alone.
    State context_of(std::uint32_t field) const {
        return field_indexes<State>::context_of(state_, field);
    }

    std::uint64_t rebuilds() const { return rebuilds_; }

private:
    static constexpr std::size_t max_kept = 256; // changes' memory, for the next merge
    static constexpr std::size_t least_part = 64;

    using entry_visitor = function_ref<void(merkle::keyed_index&, std::uint32_t, crdt::entry_id,
                                            const wire::digest&)>;
    using change = merge_forecast::change;

    state_change<visible> change_by(const State& delta, change_origin origin) const {
        return {detail::visible_part(delta), detail::visible_part(state_), origin};
    }
    void list_changes(const State& delta, containers::column<change>& into, bool locates) const {
        const auto note = [&](merkle::keyed_index& index, std::uint32_t, crdt::entry_id id,
                              const wire::digest& old, const wire::digest& now) {
            into.push_back({&index, id, old, now, indexes_.entry_bytes()});
            if (locates) indexes_.locate(id, old.zero());
        };
        crdt::changes(state_, delta, indexes_.visitor(note), path_);
    }
    /// Whether the locator has the keys of all its entries.
    bool can_follow(const merge_forecast& foreseen) const {
        const auto is_new = [](const change& each) { return each.old.zero(); };
        return indexes_.is_current() &&
               std::none_of(foreseen.changes.begin(), foreseen.changes.end(), is_new);
    }

    merged join(const State& delta, crdt::report& found, State* spent,
                const merge_forecast* foreseen) {
        merged made;
        if (foreseen != nullptr && foreseen->revision != revision_) foreseen = nullptr;
        ++revision_;
        if (stale_) {
            made.grew = crdt::merge(state_, delta, found);
            if (made.grew) context_.reset();
            return made;
        }
        changes_.clear();
        indexes_.suspend_if_due();
        if (foreseen != nullptr && can_follow(*foreseen))
            changes_.append(foreseen->changes.begin(), foreseen->changes.end());
        else
            list_changes(delta, changes_, true);
        stale_ = true; // until the index has followed
        for (const auto& each : changes_)
            if (!each.old.zero() || !indexes_.is_suspended()) each.index->prefetch(each.id);
        made.grew = spent != nullptr ? crdt::detail::merge_moved(state_, {*spent}, &found)
                                     : crdt::merge(state_, delta, found);
        if (made.grew) {
            context_.reset();
            made.changed = changes_.size();
            for (const auto& each : changes_) follow(each);
            for (const auto& each : changes_)
                if (each.now.zero() && !each.index->find(each.id)) indexes_.forget(each.id);
        }
        stale_ = false;
        if (changes_.capacity() > max_kept) changes_ = {};
        return made;
    }

    /// False if the delta does not know all entries that it has changed.
    bool follow_own(const State& delta) {
        const auto set = [this](merkle::keyed_index& index, std::uint32_t, crdt::entry_id id,
                                const wire::digest& version) { indexes_.set(index, id, version); };
        const State& now = state_;
        if (!crdt::cancelled(now, delta, indexes_.visitor(set), path_)) return false;
        crdt::touched(now, delta, indexes_.visitor(set), path_);
        return true;
    }
    /// Adds to an update's delta what it lacks. O(n).
    void complete(State& delta, const auto& earlier, bool has_index) const {
        // Nothing tells the dots that the update has cancelled from those that were overwritten
        // before, so they need all live dots of their field.
        const auto add_if_cancels = []<class Field>(const Field& whole, Field& part) {
            if (!crdt::is_bottom(detail::cancellations(whole))) crdt::merge(part, whole);
        };
        earlier.for_each_unexplained(detail::visible_part(state_), detail::visible_part(delta),
                                     add_if_cancels);
        crdt::merge(delta, has_index ? beyond_index() : state_);
    }
    static bool knows(const merkle::keyed_index& index, crdt::entry_id id,
                      const wire::digest& version) {
        return index.find(id) == wire::digest{0, merkle::kept_version(version)};
    }
    /// The entries that the index does not know as they are.
    State beyond_index() const {
        indexes_.flush();
        std::vector<crdt::entry_id> ids;
        visit(state_, [&](const merkle::keyed_index& index, std::uint32_t, crdt::entry_id id,
                          const wire::digest& version) {
            if (!knows(index, id, version)) ids.push_back(id);
        });
        return crdt::fragment(state_, crdt::id_set(std::move(ids)), path_);
    }
    /// All walks over entries share one instantiation.
    void visit(const State& of, entry_visitor f) const {
        crdt::for_each_entry(of, indexes_.visitor(f), path_);
    }

    std::vector<std::byte> begin_change(const State& delta, const State& known) {
        recent.begin();
        if (!recent.keeps()) return {};
        return wire::encode_nested(crdt::difference(delta, known));
    }
    void end_change(bool grew, std::vector<std::byte> news) {
        if (!grew)
            recent.skip();
        else if (recent.keeps())
            recent.add(std::move(news));
    }

    void cut(const State& piece, std::size_t fit, std::size_t room, state_port::pieces f) const {
        split(piece, fit, [&](State& part) {
            if constexpr (requires { state_.encode_completed(part); }) {
                const auto bytes = state_.encode_completed(part);
                if (bytes.size() > room && fit > least_part) return cut(part, fit / 2, room, f);
                f(bytes);
            } else {
                f(wire::encode_nested(part));
            }
        });
    }

    // Elements may share an id, so versions are taken away and added, not overwritten.
    void follow(const change& each) {
        if (each.old.zero() && !each.now.zero())
            return indexes_.add(*each.index, each.id, each.now);
        indexes_.flush();
        if (!each.now.zero()) return each.index->replace(each.id, each.old, each.now);
        if (!each.old.zero()) each.index->subtract(each.id, each.old);
    }

    const field_indexes<State>& up_to_date() const {
        if (!stale_ && indexes_.is_flushed()) return indexes_;
        const auto add = [this](merkle::keyed_index& index, std::uint32_t, crdt::entry_id id,
                                const wire::digest& version) {
            indexes_.suspend_if_due();
            indexes_.add(index, id, version);
            indexes_.locate(id);
        };
        if (std::exchange(stale_, true)) {
            indexes_.load([&] { visit(state_, add); });
            ++rebuilds_;
        }
        indexes_.flush();
        stale_ = false;
        return indexes_;
    }

    crdt::entry_id path_;
    State state_{};
    crdt::replica_id writer_;            ///< of the last update
    containers::column<change> changes_; ///< of the merge under way
    mutable field_indexes<State> indexes_;
    mutable bool stale_ = false;
    mutable std::optional<wire::digest> context_;
    mutable std::uint64_t rebuilds_ = 0;
    std::uint64_t revision_ = 0; ///< counts the calls that may have changed the state or its ids
};

} // namespace joinery::gossip::detail
