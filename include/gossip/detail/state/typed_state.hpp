// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/clock_stamp.hpp"
#include "../../../crdt/detail/shared/overruling.hpp"
#include "../../changes.hpp"
#include "../../error.hpp"
#include "../../feed.hpp"
#include "../engine_core.hpp"
#include "../own_bytes.hpp"
#include "auto_expiry.hpp"
#include "deferred_writes.hpp"
#include "delta_reader.hpp"
#include "indexed_state.hpp"
#include "own_writes.hpp"
#include "state_port.hpp"
#include "update_batch.hpp"
#include "whole_entries.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The state of an engine: all that needs its type.
///
/// State      the state with its indexes; the updates that were not cut into items yet.
/// Invariant  received bytes are joined whole or leave the state as it was; nothing is joined that
///            is stamped later than it may be.
/// Cost       a delta O(|δ| log n).
template <crdt::replicated State, class Port = state_port>
class typed_state : public Port {
public:
    using pieces = state_port::pieces;
    using taken = state_port::taken;
    using terms = state_port::terms;
    using seen = state_port::seen;
    using asker = state_port::asker;
    using question = state_port::question;

    typed_state(const wire::keyed_hasher& hasher, const wire::limits& limits)
        : local(hasher), limits_(limits) {}

    indexed_state<State> local;
    recording recorded; ///< of the update under way
    auto_expiry<std::remove_cvref_t<decltype(detail::visible_part(std::declval<State&>()))>> expiry;

    void begin_feed(const engine_core& core, std::uint64_t seed) {
        local.recent = {core.settings().feed_bytes, wire::mix(seed, core.self().value)};
    }
    /// `expiring_fields` is what auto_expiry::running_fields gave when the state was stored.
    void begin_with(engine_core& core, State stored,
                    std::span<const std::uint64_t> expiring_fields = {}) {
        local.assign(std::move(stored));
        expiry.begin_with(detail::visible_part(local.state()), expiring_fields);
        core.note_stamp(crdt::max_stamp(local.state()));
        if (!crdt::is_bottom(local.state())) core.begin_with_state();
    }

    /// See indexed_state::update. The core reports the mistakes of an update.
    auto apply(engine_core& core, crdt::replica_id writer, function_ref<State(State&)> mutate,
               function_ref<void(State&, State&)> finish, std::exception_ptr& thrown) {
        const bool check = core.settings().check_updates;
        const typename decltype(expiry)::update_scope open(expiry);
        std::uint64_t stamp_ms = 0;
        const auto vet = [&](State& state, State& delta) {
            const std::uint64_t latest_ms = core.latest_ms();
            const crdt::stamp_t greatest = crdt::max_stamp(delta);
            stamp_ms = greatest >> 16U;
            if (check && stamp_ms > latest_ms)
                throw std::logic_error("gossip: a stamp is far ahead of the clock: take stamps "
                                       "from next_stamp()");
            core.note_stamp(greatest);
            if (greatest != 0) report_plain_stamps(core, delta);
            // A stamp that is itself far ahead may be in other units, and is reported below.
            const bool is_timely = greatest != 0 && stamp_ms <= latest_ms;
            if (const auto doubted = is_timely ? core.doubted_after() : std::nullopt) {
                crdt::overruling found = overruling_of(delta);
                found.add(deferred_.all(), delta);
                if (found.greatest() > *doubted) {
                    const std::uint64_t winner_ms = found.greatest() >> 16U;
                    if (check) throw write_overruled(winner_ms);
                    if (!thrown) thrown = std::make_exception_ptr(write_overruled(winner_ms));
                    delta = without_dropped(delta);
                }
            }
            finish(state, delta);
        };
        auto made = local.update(writer, check, mutate, vet, thrown);
        if (made.completed) core.emit_event(event_kind::incomplete_delta, 0);
        if (stamp_ms != 0 && stamp_ms > core.latest_ms())
            core.emit_event(event_kind::clock_too_far_ahead, stamp_ms);
        expiry.note_update(detail::visible_part(made.delta));
        return made;
    }

    /// See indexed_state::merge_own. The core reports what is wrong with the delta.
    bool merge_local(engine_core& core, crdt::replica_id writer, const State& delta) {
        crdt::report found;
        const bool grew = local.merge_own(writer, delta, found);
        const std::uint64_t conflicts = found.double_spent.size() + found.conflicting_stamps.size();
        if (conflicts != 0) core.emit_event(event_kind::conflict, conflicts);
        core.note_stamp(crdt::max_stamp(delta));
        report_plain_stamps(core, delta);
        return grew;
    }

    /// See engine::next_stamp. A wrong clock elsewhere could empty an expiring_map, so a state with
    /// one needs a wall time to refuse that.
    crdt::clock_stamp next_stamp(engine_core& core, std::uint64_t wall_ms) const {
        if (expiry.field_count != 0) core.estimate_wall(wall_ms);
        return crdt::clock_stamp{core.next_stamp(wall_ms), core.latest_ms()};
    }

    void report_plain_stamps(engine_core& core, const State& delta) {
        plain_stamps found = std::exchange(recorded.stamps, {});
        found.add(detail::visible_part(local.state()), detail::visible_part(delta));
        if (found.empty()) return;
        const bool knows_wall = core.latest_ms() != ~std::uint64_t{0};
        if (const auto stamp = found.reported_at(knows_wall ? core.latest_ms() : 0))
            core.emit_event(event_kind::stamp_not_hybrid, stamp);
    }

    /// Calls f(State&) for each change from a position on; false, and for none, if one is missing.
    template <class F>
    bool for_each_change(std::uint64_t position, F f) const {
        return local.recent.read(position, [&](bytes_view bytes) {
            State delta = decode_own(bytes);
            f(delta);
        });
    }
    feed<State> changes_since(feed_cursor& cursor) const {
        feed<State> all;
        all.lost = !for_each_change(cursor.position,
                                    [&](const State& delta) { crdt::merge(all.delta, delta); });
        if (all.lost) all.delta = local.state();
        cursor.position = local.recent.end();
        return all;
    }
    gossip::statistics statistics(const engine_core& core) const {
        gossip::statistics all = core.statistics();
        all.entries = local.size();
        all.index_rebuilds = local.rebuilds();
        return all;
    }

    /// Takes a local delta up, to be spread with the others of this turn. Returns its bytes.
    std::size_t spread(const State& delta) {
        const std::size_t bytes = wire::encoded_size(delta);
        unsent_.add(local, delta, bytes);
        return bytes;
    }
    /// The bytes of an irreducible part that exceeds `max_bytes`; 0 if the delta has none.
    std::size_t oversized_bytes(const State& delta, std::size_t max_bytes) const {
        std::size_t found = 0;
        local.for_each_part(delta, max_bytes / 2, [&](bytes_view part) {
            if (part.size() > max_bytes) found = part.size();
        });
        return found;
    }
    void forget_updates() { size_items(unsent_.limits()); }

    std::uint64_t schema() const override { return indexed_state<State>::schema(); }
    wire::digest root() const override { return local.root(); }
    wire::digest context_digest(std::uint32_t field) const override {
        if (field == 0) return local.context_digest();
        return wire::content_digest(wire::encode_nested(local.context_of(field)));
    }
    bool has_dots() const override { return crdt::detail::is_causal<State>(); }
    bool can_expire() const override { return expiry.field_count != 0; }
    std::size_t size() const override { return local.size(); }
    const std::vector<std::uint32_t>& fields() const override {
        return indexed_state<State>::fields();
    }
    const merkle::keyed_index* index(std::uint32_t field) const override {
        return local.index(field);
    }
    bool is_apart(std::uint32_t field) const override { return reading_.apart(field); }
    std::optional<std::uint64_t> number_of(crdt::replica_id id) const override {
        if constexpr (requires { local.state().number_of(id); })
            return local.state().number_of(id);
        else
            return std::nullopt;
    }

    void index_under(const wire::keyed_hasher& hasher) override { local.index_under(hasher); }

    bool can_repair() const override { return local.can_repair(); }
    void suspend_index() override { local.suspend_index(); }
    void resume_index() override { local.resume_index(); }

    taken take(bytes_view bytes, const terms& how) override {
        taken made;
        State delta{};
        if (!read(bytes, delta, made)) return made;
        if constexpr (!is_replica)
            made.has_own_writes =
                how.self && brings_writes_of(*how.self, local.state(), delta, bytes);
        const crdt::stamp_t greatest = crdt::max_stamp(delta);
        made.needed_ms = greatest >> 16U;
        if (made.needed_ms > how.latest_ms) {
            made.what = taken::outcome::ahead;
            take_timely_part(delta, how, made);
            return made;
        }
        if (how.may_wait && crdt::removes(delta) &&
            !detail::has_seen(local.state(), detail::cancellations(delta))) {
            made.what = taken::outcome::early;
            return made;
        }
        const bool is_spent = how.wrong_after_ms == 0 && !how.tells && !how.repairs;
        join(delta, greatest, made, made.partial ? bytes_view{} : bytes, is_spent);
        if (how.wrong_after_ms != 0 && overruling_of(delta).greatest() >> 16U > how.wrong_after_ms)
            made.partial = true;
        if (made.grew && how.tells) made.delta = wire::encode_nested(delta);
        if (how.repairs)
            local.for_each_absent(delta, [&](std::uint32_t field, crdt::entry_id id) {
                made.absent.emplace_back(field, id);
            });
        return made;
    }
    void forget_deferred() override { deferred_ = {}; }
    taken absorb(bytes_view bytes) override {
        taken made;
        State context{};
        if (!read(bytes, context, made)) return made;
        if (crdt::max_stamp(context) != 0) { // dots have none: these are values in disguise
            made.what = taken::outcome::malformed;
            return made;
        }
        crdt::report found;
        made.grew = local.absorb(context, found);
        note(found, made);
        return made;
    }
    seen has_seen(bytes_view guard) const override {
        State dots{};
        if (!decode(guard, dots) || !detail::has_seen(local.state(), dots)) return seen::no;
        return wire::encoded_size(dots) == guard.size() ? seen::yes : seen::in_known_fields;
    }

    void size_items(state_port::sizes limits) override { unsent_ = update_batch<State>(limits); }
    bool has_updates() const override { return !unsent_.empty(); }
    std::size_t unsent_bytes() const override { return unsent_.closed_bytes(); }
    void cut_updates(pieces each) override { unsent_.cut(local, each); }
    std::size_t fields_in(bytes_view item) const override {
        if (!wire::reflected<State> || item.empty()) return 1;
        const auto count = std::to_integer<std::size_t>(item.front());
        return is_replica && count > 1 ? count - 1 : count; // numbers go with any field
    }
    void cut_context(std::uint32_t field, std::size_t room, pieces each) const override {
        local.for_each_part(field == 0 ? crdt::context(local.state()) : local.context_of(field),
                            room, each);
    }
    void cut_piece(crdt::detail::piece_cursor& at, std::size_t entries, std::size_t room,
                   state_port::piece_parts each) const override {
        if (const auto bytes = local.encode_next_piece(at, entries, room))
            return each(*bytes, false);
        const auto give = [&](State& delta, bool cancels) {
            if (crdt::is_bottom(delta)) return;
            if (const auto bytes = local.encode(delta); bytes.size() <= room)
                return each(bytes, cancels);
            local.for_each_part(delta, room, [&](bytes_view part) { each(part, cancels); });
        };
        State piece = crdt::detail::next_piece(local.state(), at, entries);
        State cancelled = detail::cancellations(piece);
        if (!crdt::is_bottom(cancelled)) piece = crdt::difference(piece, cancelled);
        give(piece, false);
        give(cancelled, true);
    }
    std::vector<std::byte> dots_beyond(bytes_view earlier) const override {
        if constexpr (crdt::detail::is_causal<State>()) {
            const State dots = crdt::context(local.state());
            if (earlier.empty()) return wire::encode_nested(dots);
            return wire::encode_nested(crdt::difference(dots, decode_own(earlier)));
        } else {
            return {};
        }
    }
    void cut_cancellations(const std::vector<std::vector<std::byte>>& context, std::size_t room,
                           pieces each) const override {
        if constexpr (crdt::detail::is_causal<State>()) {
            State known{};
            for (const auto& bytes : context)
                if (State part{}; decode(bytes, part)) crdt::merge(known, crdt::context(part));
            const State unknown = crdt::difference(crdt::context(local.state()), known);
            local.for_each_part(detail::cancellations_among(local.state(), unknown), room, each);
        }
    }
    std::vector<std::byte> without_dots_of(std::uint32_t field,
                                           bytes_view cancelled) const override {
        State all{};
        if (!decode(cancelled, all)) return {};
        return wire::encode_nested(
            crdt::difference(all, field_indexes<State>::context_of(all, field)));
    }
    std::vector<std::byte> held(std::span<const crdt::entry_id> ids) const override {
        if (ids.empty()) return wire::encode_nested(State{});
        return wire::encode_nested(
            crdt::held(local.state(), local.locate(ids).ids(), local.path()));
    }
    void held_by_entry(std::span<const crdt::entry_id> ids, pieces each) const override {
        if constexpr (crdt::detail::is_causal<State>()) {
            // Some types are walked for each look-up, so the entries are cut out first.
            const State all = crdt::fragment(local.state(), local.locate(ids).ids(), local.path());
            if (crdt::is_bottom(crdt::context(all))) return;
            for (const crdt::entry_id& id : ids)
                each(wire::encode_nested(
                    crdt::held(all, local.locate({&id, 1}).ids(), local.path())));
        }
    }

    asker read_held(bytes_view bytes) const override {
        State asked{};
        if (!decode(bytes, asked)) return asker::malformed;
        return crdt::is_bottom(asked) ? asker::has_nothing : asker::has_some;
    }
    std::size_t answer(std::span<const question> all, std::size_t room,
                       state_port::answers each) const override {
        std::vector<crdt::entry_id> wanted;
        std::size_t looks = 0;
        for (const question& one : all)
            if (one.held.empty()) wanted.insert(wanted.end(), one.ids.begin(), one.ids.end());
        State found{};
        if (!wanted.empty()) {
            const auto located = local.locate(wanted);
            found = crdt::fragment(local.state(), located.ids(), local.path());
            looks += located.looks();
        }
        for (std::size_t at = 0; at < all.size(); ++at) {
            looks += answer_whole(
                all[at], room, [&](bytes_view part, bytes_view guard) { each(at, part, guard); });
            const auto located = local.locate(all[at].ids);
            const crdt::id_set& ids = located.ids();
            const auto give = [&](bytes_view part) { each(at, part, {}); };
            if (all[at].held.empty()) {
                if (all.size() == 1)
                    local.for_each_part(found, room, give);
                else
                    local.for_each_part(crdt::fragment(found, ids, local.path()), room, give);
                continue;
            }
            State asked{}; // for all its ids together
            for (const auto& bytes : all[at].held)
                if (State one{}; decode(bytes, one)) crdt::merge(asked, one); // contexts alone
            local.for_each_part(crdt::answer(local.state(), ids, asked, local.path()), room, give);
            looks += located.looks();
        }
        return looks;
    }

protected:
    bool decode(bytes_view bytes, State& into) const {
        std::uint64_t skipped = 0;
        delta_reader<State> reading = reading_; // what is apart is known already
        using result = typename delta_reader<State>::outcome;
        return reading.read(bytes, limits_, into, skipped, [](const std::string&) {}) !=
               result::malformed;
    }

    update_batch<State> unsent_;

private:
    static constexpr bool is_replica = !std::same_as<Port, state_port>;

    State decode_own(bytes_view bytes) const {
        wire::reader r(bytes, limits_of_own_bytes(limits_));
        State delta{};
        wire::get(r, delta);
        return delta;
    }
    crdt::overruling overruling_of(const State& delta) const {
        crdt::overruling found;
        found.add(local.state(), delta);
        return found;
    }
    // Members that lack the winning stamp would show a write that has failed here.
    State without_dropped(const State& delta) const {
        State rest{};
        local.split(delta, 0, [&](const State& part) {
            if (overruling_of(part).drops == 0) crdt::merge(rest, part);
        });
        return rest;
    }

    std::size_t answer_whole(const question& asked, std::size_t room,
                             function_ref<void(bytes_view, bytes_view)> give) const {
        if constexpr (crdt::detail::is_causal<State>()) {
            const auto read_dots = [&](bytes_view bytes, State& dots) {
                return decode(bytes, dots);
            };
            const whole_entries<State> cutter{local, {room, asked.max_blob}, read_dots, give};
            if (!asked.entries.empty()) return cutter.answer(local.state(), asked.entries);
        }
        return 0;
    }
    // What is wrong with one entry of a repair must not keep the others away.
    void take_timely_part(const State& delta, const terms& how, taken& made) {
        State timely{};
        bool lacks_dots = false;
        local.split(delta, 0, [&](const State& part) {
            const std::uint64_t ms = crdt::max_stamp(part) >> 16U;
            if (ms <= how.latest_ms) {
                if (how.repairs) crdt::merge(timely, part);
                return;
            }
            lacks_dots = lacks_dots || !crdt::is_bottom(crdt::context(part));
            if (is_replica && deferred_.add(part, ms - how.latest_ms))
                made.deferred_ms = (std::max)(made.deferred_ms, ms);
        });
        if (lacks_dots) timely = crdt::difference(timely, detail::cancellations(timely));
        if (!crdt::is_bottom(timely)) join(timely, crdt::max_stamp(timely), made);
    }

    // What of a delta this program can take; false if it is malformed.
    bool read(bytes_view bytes, State& delta, taken& made) {
        const auto newer = [&](std::string field) { made.newer.push_back(std::move(field)); };
        using result = typename delta_reader<State>::outcome;
        const result taken_as = reading_.read(bytes, limits_, delta, made.skipped, newer);
        made.partial = taken_as != result::whole || made.skipped != 0;
        if (taken_as != result::malformed) return true;
        made.what = taken::outcome::malformed;
        return false;
    }
    /// `greatest` is the delta's greatest stamp.
    void join(State& delta, crdt::stamp_t greatest, taken& made, bytes_view bytes = {},
              bool is_spent = false) {
        made.stamp = (std::max)(made.stamp, greatest);
        const bool is_plain = plain_stamps::is_unix_time(made.stamp);
        crdt::report found;
        const auto merged =
            local.merge(delta, found, bytes, is_spent && !is_plain ? &delta : nullptr);
        note(found, made);
        made.grew = made.grew || merged.grew;
        made.changed += merged.changed;
        if (is_plain)
            made.plain.add(detail::visible_part(local.state()), detail::visible_part(delta));
    }
    static void note(const crdt::report& found, taken& made) {
        made.conflicts += found.double_spent.size() + found.conflicting_stamps.size();
        for (const auto& gap : found.history_gaps) made.missed += gap.to - gap.from + 1;
    }

    wire::limits limits_;
    delta_reader<State> reading_;
    deferred_writes<State> deferred_; ///< only of a replica: an engine acknowledges nothing
};

} // namespace joinery::gossip::detail
